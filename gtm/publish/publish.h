/* SPDX-License-Identifier: Apache-2.0
 *
 * From what is configured, known and wanted to the view that answers questions.
 *
 *   intent ─► gtm_compile (seconds, on a helper thread): zones, class maps
 *                    │                                        geo.h: databases
 *                    ▼                                        good.h, copies.h: files as they were
 * good last states ─► publisher.h (microseconds, at every change) ─► view ─► dns/answer │ └►
 * explain: why a client gets what it gets, from the code that answers
 *
 * Everything that a view needs is in it, so that nobody waits for this room while answering.
 * in_force.h is what a node goes by now. Threads and errors: see each header.
 */
#ifndef GTM_PUBLISH_PUBLISH_H
#define GTM_PUBLISH_PUBLISH_H

#include "gtm/publish/accepted.h"
#include "gtm/publish/clients.h"
#include "gtm/publish/copies.h"
#include "gtm/publish/geo.h"
#include "gtm/publish/good.h"
#include "gtm/publish/group_names.h"
#include "gtm/publish/in_force.h"
#include "gtm/publish/includes.h"
#include "gtm/publish/kept.h"
#include "gtm/publish/overlay.h"
#include "gtm/publish/preview.h"
#include "gtm/publish/publisher.h"
#include "gtm/publish/sample.h"
#include "gtm/publish/settings.h"
#include "gtm/publish/signed.h"
#include "gtm/publish/tables.h"
#include "gtm/publish/variants.h"

#endif
