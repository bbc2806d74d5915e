/* SPDX-License-Identifier: Apache-2.0
 *
 * Strings in tables and in fields of a fixed size. Pure; any thread.
 */
#ifndef GTM_BASE_STR_H
#define GTM_BASE_STR_H

#include "gtm/base/err.h"

#include <stdarg.h>
#include <stdio.h>

/* The first place of word in the table; -1 when it is not there, or NULL. */
int gtm_str_index(const char *const *words, size_t count, const char *word);
#define GTM_STR_INDEX(array, word) gtm_str_index(array, sizeof(array) / sizeof((array)[0]), word)

/* Steps over c if it stands at *s. */
bool gtm_str_skip(const char **s, char c);

/* As snprintf, but behind the text that out holds. */
void gtm_str_append(char *out, size_t out_bytes, const char *fmt, ...) GTM_PRINTF(3, 4);

/* Joins the parts, up to the first NULL, with slashes. Returns false if that is cut to fit. It is
 * for keys that are made for each of many items, where snprintf would cost more than the look-up.
 */
bool gtm_str_path(char *out, size_t out_bytes, const char *const *parts);
#define GTM_STR_PATH(out, out_bytes, ...) \
    gtm_str_path(out, out_bytes, (const char *const[]){__VA_ARGS__, NULL})

/* In a function whose parameters end in `fmt, ...`: formats them into out, as snprintf would. It
 * is a macro because only that function can call va_start. */
#define GTM_VSNPRINTF(out, out_bytes, fmt)     \
    do {                                       \
        va_list args_;                         \
        va_start(args_, fmt);                  \
        vsnprintf(out, out_bytes, fmt, args_); \
        va_end(args_);                         \
    } while (0)

#endif
