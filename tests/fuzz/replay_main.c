/* SPDX-License-Identifier: Apache-2.0
 *
 * Feeds a corpus to a fuzz target without libFuzzer, so that every compiler and sanitizer replays
 * what fuzzing found: the empty input, then each input whole, then cut at up to 64 places (a cut
 * input is the commonest bad one). Inputs lie in blocks of their exact size, so that
 * AddressSanitizer sees the first byte read too far.
 *
 *     replay_x CORPUS.txt|INPUT...    exit 1 if an argument holds no input at all: a corpus that
 * vanished must be noticed
 */
#include "tests/support/corpus.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPLAY_MAX_BYTES     (4u << 20)
#define REPLAY_CUTS          64
#define REPLAY_CUT_MAX_BYTES 65536

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
/* Targets that prepare something once define it, as they do for libFuzzer. */
__attribute__((weak)) int LLVMFuzzerInitialize(int *argc, char ***argv);

static unsigned long replay_inputs;

static void replay_bytes(const uint8_t *data, size_t size)
{
    uint8_t *exact = malloc(size ? size : 1);
    if (!exact) {
        fprintf(stderr, "out of memory\n");
        exit(1);
    }
    if (size)
        memcpy(exact, data, size);
    LLVMFuzzerTestOneInput(exact, size);
    free(exact);
    replay_inputs++;
}

static void replay_input(void *ctx, const char *name, const uint8_t *data, size_t size)
{
    (void)ctx;
    (void)name;
    replay_bytes(data, size);
    if (size > REPLAY_CUT_MAX_BYTES)
        return;
    size_t step = size / REPLAY_CUTS + 1;
    for (size_t cut = step; cut < size; cut += step)
        replay_bytes(data, cut);
}

static int replay_file(const char *path)
{
    static uint8_t buf[REPLAY_MAX_BYTES];
    FILE *f = fopen(path, "rb");
    if (!f) {
        fprintf(stderr, "%s: cannot be opened\n", path);
        return -1;
    }
    size_t size = fread(buf, 1, sizeof(buf), f);
    int bad = ferror(f) || fgetc(f) != EOF;
    fclose(f);
    if (bad) {
        fprintf(stderr, "%s: cannot be read, or larger than %u bytes\n", path, REPLAY_MAX_BYTES);
        return -1;
    }
    replay_input(NULL, path, buf, size);
    return 1;
}

int main(int argc, char **argv)
{
    if (LLVMFuzzerInitialize)
        LLVMFuzzerInitialize(&argc, &argv);
    if (argc < 2) {
        fprintf(stderr, "usage: %s CORPUS.txt|INPUT...\n", argv[0]);
        return 2;
    }
    int files = 0, bad = 0;
    replay_bytes(NULL, 0);
    for (int i = 1; i < argc; i++) {
        const char *ending = strrchr(argv[i], '.');
        int n = ending && !strcmp(ending, ".txt") ? corpus_each(argv[i], replay_input, NULL)
                                                  : replay_file(argv[i]);
        if (n <= 0)
            bad = 1;
        else
            files += n;
    }
    printf("%d files, %lu inputs\n", files, replay_inputs);
    return bad;
}
