/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of options (options.c), for the reading of the command line (options_read.c). Constant.
 */
#ifndef GTM_CTL_OPTIONS_INT_H
#define GTM_CTL_OPTIONS_INT_H

#include "gtm/ctl/options.h"

#define SECOND_MS   1000u
#define OPTIONS_MAX 256

enum kind { SWITCH, TEXT, TIME, OPTIONAL_TIME, COUNT, FORM, HELP, VERSION };

struct option {
    struct ctl_option_row row;
    enum kind kind;
    size_t at;          /* offset in struct ctl */
    uint64_t low, high; /* of TIME in ms, of COUNT */
};

extern const struct option *const ctl__options;
extern const size_t ctl__options_count;

#endif
