/* SPDX-License-Identifier: Apache-2.0
 *
 * Forms in an intent's files that came with GTM_FEATURE_SIGNALS. An older node would not
 * load such a zone, and would take a monthly price for an hourly one. Pure.
 */
#ifndef GTM_CONFIG_OLDER_FILES_H
#define GTM_CONFIG_OLDER_FILES_H

/* Each returns what the text has, for people; NULL: nothing. The text ends with a zero. */
const char *gtm_zone_beyond_older(const char *text);
const char *gtm_prices_beyond_older(const char *text);

#endif
