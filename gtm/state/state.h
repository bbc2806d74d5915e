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
 *                          live.h: published ──► gtm/publish ──► answers
 *
 * A standalone node decides; its store is its memory. In a cluster everybody follows, and the
 * leader also has a second state that decides for all: what comes out of it are the verdicts.
 *
 * The control thread calls everything, but for gtm_state_on_change and gtm_state_on_load. Errors
 * are codes of gtm/base/err.h. A store that cannot be written delays nothing.
 */
#ifndef GTM_STATE_STATE_H
#define GTM_STATE_STATE_H

#include "gtm/state/decide.h"
#include "gtm/state/events.h"
#include "gtm/state/facts.h"
#include "gtm/state/follow.h"
#include "gtm/state/history.h"
#include "gtm/state/laid.h"
#include "gtm/state/live.h"
#include "gtm/state/lost.h"
#include "gtm/state/practised.h"
#include "gtm/state/split.h"

#endif
