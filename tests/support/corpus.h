/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the inputs of a fuzz target from tests/fuzz/corpus/TARGET.txt. Each line is "NAME BASE64";
 * an input that a fuzzer found has the name "-". tests/fuzz/corpus.py writes these files.
 */
#ifndef GTM_SUPPORT_CORPUS_H
#define GTM_SUPPORT_CORPUS_H

#include <stddef.h>
#include <stdint.h>

/* The bytes are valid during the call only. */
typedef void corpus_fn(void *ctx, const char *name, const uint8_t *data, size_t size);

/* Returns the number of inputs, or -1 after it has printed what is wrong with the file. */
int corpus_each(const char *path, corpus_fn *visit, void *ctx);

#endif
