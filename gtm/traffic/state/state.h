/* SPDX-License-Identifier: Apache-2.0
 *
 * What this node knows now, and what happened lately. Two machines fill the same facts:
 *
 *      own probes, or what vantages agree on              verdicts of the leader, from the store
 *                    │                                                   │
 *                    ▼                                                   ▼
 *      decide.h   monitors, panic, recovery, balance      follow.h   and own probes beside them
 *                    └──────────────────► facts.h ◄──────────────────────┘
 *      operators' orders (gtm/operations) ──►│
 *                                            ▼
 *                          live.h: published ──► gtm/traffic/publish ──► answers
 *
 * A standalone node decides; its store is its memory. In a cluster everybody follows, and the
 * leader also has a second state that decides for all: what comes out of it are the verdicts.
 *
 * The control thread calls everything, but for gtm_state_on_change and gtm_state_on_load. Errors
 * are codes of gtm/base/err.h. A store that cannot be written delays nothing.
 */
#ifndef GTM_TRAFFIC_STATE_STATE_H
#define GTM_TRAFFIC_STATE_STATE_H

#include "gtm/traffic/state/decide.h"
#include "gtm/traffic/state/diversion.h"
#include "gtm/traffic/state/events.h"
#include "gtm/traffic/state/events_file.h"
#include "gtm/traffic/state/facts.h"
#include "gtm/traffic/state/follow.h"
#include "gtm/traffic/state/history.h"
#include "gtm/traffic/state/laid.h"
#include "gtm/traffic/state/live.h"
#include "gtm/traffic/state/lost.h"
#include "gtm/traffic/state/practised.h"
#include "gtm/traffic/state/rehearsal.h"
#include "gtm/traffic/state/roles.h"
#include "gtm/traffic/state/split.h"

#endif
