/* SPDX-License-Identifier: Apache-2.0
 *
 * The one short sentence that says whether users are served, and what is wrong. gtmd puts it into
 * the overview for the web UI and for gtmctl status; gtmctl computes it for a gtmd that sends none.
 * It says "served" and "well" only of what is known to be so. Pure.
 */
#ifndef GTM_MODEL_HEADLINE_H
#define GTM_MODEL_HEADLINE_H

#include "gtm/base/json.h"

/* overview is an Overview of deploy/openapi.yaml, from any version: any member may be missing.
 * Returns a new Headline, {state, text, short, more}, or NULL without memory. */
struct gtm_json *gtm_headline(const struct gtm_json *overview);

#endif
