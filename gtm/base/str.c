/* SPDX-License-Identifier: Apache-2.0
 *
 * See str.h.
 */
#include "gtm/base/str.h"

#include <string.h>

int gtm_str_index(const char *const *words, size_t count, const char *word)
{
    for (size_t i = 0; word && i < count; i++)
        if (strcmp(words[i], word) == 0)
            return (int)i;
    return -1;
}

bool gtm_str_skip(const char **s, char c)
{
    if (**s != c)
        return false;
    (*s)++;
    return true;
}

void gtm_str_append(char *out, size_t out_bytes, const char *fmt, ...)
{
    size_t len = strlen(out);
    GTM_VSNPRINTF(out + len, out_bytes - len, fmt);
}

bool gtm_str_path(char *out, size_t out_bytes, const char *const *parts)
{
    for (char *at = out, *end = out + out_bytes; (at = memccpy(at, *parts, 0, (size_t)(end - at)));
         at[-1] = '/')
        if (!*++parts)
            return true;
    out[out_bytes - 1] = '\0';
    return false;
}
