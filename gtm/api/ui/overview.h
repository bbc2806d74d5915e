/* SPDX-License-Identifier: Apache-2.0
 *
 * The overview: all that the operators' page shows first, in one document of bounded size that is
 * the same for every reader. Control thread.
 */
#ifndef GTM_API_UI_OVERVIEW_H
#define GTM_API_UI_OVERVIEW_H

#include "gtm/api/api.h"

/* New. It walks all endpoints a few times. */
struct gtm_json *gtm_api_overview(const struct gtm_api_parts *d);
/* Another number when something has happened that an overview may show; walks nothing. Problems
 * may come and go without it. */
uint64_t gtm_api_overview_mark(const struct gtm_api_parts *d);

#endif
