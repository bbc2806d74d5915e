/* SPDX-License-Identifier: Apache-2.0
 *
 * A configuration's way into force: read, checked, compiled and installed, whole or not at all.
 *
 *     gtmctl apply ► apply.h (tried here first) ► STORE ► sync.h ► disk.h ─┐
 *     cluster_file of a node that stands alone ──── reload, or the start ──┤
 *     zone files, copies of zones, databases ───────── when they change ───┤
 *                                                                          ▼
 *     reload.h: read (source.h), accept, compile in a worker ► install, all or nothing ► its owner
 *               tells whom it concerns (struct gtm_reload_calls)
 *
 * Chunks of intents in the store are chunks.h's. The control thread, but for what says otherwise.
 */
#ifndef GTM_CONFIG_CONFIG_H
#define GTM_CONFIG_CONFIG_H

#include "gtm/config/apply.h"
#include "gtm/config/chunks.h"
#include "gtm/config/disk.h"
#include "gtm/config/fetch.h"
#include "gtm/config/next.h"
#include "gtm/config/pair.h"
#include "gtm/config/reload.h"
#include "gtm/config/source.h"
#include "gtm/config/stored_level.h"
#include "gtm/config/sync.h"

#endif
