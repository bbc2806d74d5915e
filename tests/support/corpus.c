/* SPDX-License-Identifier: Apache-2.0
 *
 * See corpus.h.
 */
#include "tests/support/corpus.h"

#include "gtm/base/base64.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Decodes in place. Returns the number of bytes, or -1 if the text is no base64. */
static long decode(char *text)
{
    unsigned char *out = (unsigned char *)text;
    unsigned bits = 0, have = 0;
    const char *at = text;
    for (int value; (value = gtm_base64_value(*at)) >= 0; at++) {
        bits = bits << 6 | (unsigned)value;
        if ((have += 6) >= 8)
            *out++ = (unsigned char)(bits >> (have -= 8));
    }
    return at[strspn(at, "=\r\n")] ? -1 : (char *)out - text;
}

int corpus_each(const char *path, corpus_fn *visit, void *ctx)
{
    FILE *file = fopen(path, "r");
    if (!file) {
        fprintf(stderr, "%s: cannot be opened\n", path);
        return -1;
    }
    char *line = NULL;
    size_t bytes = 0;
    int count = 0;
    while (getline(&line, &bytes, file) > 0) {
        char *data = line + strcspn(line, " \r\n");
        if (*data)
            *data++ = '\0';
        long size = decode(data);
        if (size < 0) {
            fprintf(stderr, "%s:%d: a line must be a name, a blank and base64\n", path, count + 1);
            count = -1;
            break;
        }
        visit(ctx, line, (const uint8_t *)data, (size_t)size);
        count++;
    }
    free(line); /* lint: libc free - getline allocated it */
    fclose(file);
    return count;
}
