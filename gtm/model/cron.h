/* SPDX-License-Identifier: Apache-2.0
 *
 * Five cron fields as sets (POSIX crontab, with names and steps). When they fire is in
 * policies/schedule.h. Pure, thread-safe.
 */
#ifndef GTM_MODEL_CRON_H
#define GTM_MODEL_CRON_H

#include "gtm/base/err.h"

#include <stdint.h>

/* Bit n: the value n. Sunday is 0, also where it was written as 7. */
struct gtm_cron {
    uint64_t minutes, hours, days, months, weekdays;
    bool either_day; /* neither day field begins with '*': one of the two is enough */
};

/* "5/10" is 5, 15, 25 … up to the field's end. GTM_EINVAL; err has a text if one field is wrong. */
int gtm_cron_parse(const char *text, struct gtm_cron *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* False if no year has its day, as with 31 February. */
bool gtm_cron_ever_fires(const struct gtm_cron *cron);
/* The fifth field alone: "MON-FRI". */
bool gtm_cron_weekdays(const char *text, uint64_t *ret);

#endif
