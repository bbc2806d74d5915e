/* SPDX-License-Identifier: Apache-2.0
 *
 * See sim_options.h.
 */
#include "tests/support/sim_options.h"

#include <stdlib.h>
#include <string.h>

static bool number(const char *text, uint64_t *ret)
{
    char *end;
    *ret = strtoull(text, &end, 10);
    return *text >= '1' && *text <= '9' && !*end;
}

bool sim_options_read(int argc, char **argv, struct sim_options *options)
{
    bool understood = true;
    for (int i = 1; i < argc && understood; i++) {
        bool more = i + 1 < argc;
        if (strcmp(argv[i], "--trace") == 0)
            options->trace = true;
        else if (more && strcmp(argv[i], "--seeds") == 0)
            understood = number(argv[++i], &options->seeds);
        else if (more && strcmp(argv[i], "--from") == 0)
            understood = number(argv[++i], &options->from);
        else if (more && strcmp(argv[i], "--mutant") == 0)
            options->mutant = argv[++i];
        else
            understood = false;
    }
    return understood;
}
