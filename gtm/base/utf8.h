/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8 as RFC 3629 has it (no overlong forms, no surrogates, nothing above U+10FFFF), for what
 * writes or checks text from outside. Pure, thread-safe, no allocation.
 */
#ifndef GTM_BASE_UTF8_H
#define GTM_BASE_UTF8_H

#include "gtm/base/buf.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The length (1 to 4) of the well-formed sequence at s, or 0 when the first of n bytes starts none;
 * n may be 0. */
size_t gtm_utf8_len(const char *s, size_t n);

/* Appends s with every byte that is in no well-formed sequence replaced by U+FFFD. */
void gtm_utf8_repair(struct gtm_buf *buf, const char *s, size_t n);

/* The character of a well-formed sequence of len bytes at s. */
uint32_t gtm_utf8_code(const char *s, size_t len);

/* Does this character steer a terminal (controls), or make people read something else than what
 * stands there (marks of direction, odd line ends)? None of these is above U+FFFF. */
bool gtm_utf8_steers(uint32_t code);

/* Appends s for people's eyes: what steers, and bytes of no sequence, become '?'. With `lines` the
 * line ends and tabs stay. */
void gtm_utf8_clean(struct gtm_buf *buf, const char *s, size_t n, bool lines);

/* Formats one such line of up to 1,023 bytes into a field. No character is cut in two. */
void gtm_utf8_format(char *out, size_t out_bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
void gtm_utf8_vformat(char *out, size_t out_bytes, const char *fmt, va_list args) GTM_PRINTF(3, 0);

#endif
