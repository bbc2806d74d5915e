/* SPDX-License-Identifier: Apache-2.0
 *
 * The level of this release: one integer that rises with each release, and that every node and
 * agent publishes. Only neighbouring levels run together. Whatever a release adds that the previous
 * one cannot read or do waits until nobody is below GTM_LEVEL, and the next release deletes that
 * test. The levels are 1 for 0.1.0, 2 for 0.2.0, and so on.
 */
#ifndef GTM_MODEL_LEVEL_H
#define GTM_MODEL_LEVEL_H

#define GTM_LEVEL          4
#define GTM_LEVEL_PREVIOUS 3

/* For messages: the release of GTM_LEVEL_PREVIOUS. */
#define GTM_PREVIOUS_RELEASE "0.3.0"

/* The levels from which the sections and groups, and the monitors of databases, act
 * (tables/intent_waiting.h). The earliest builds of 0.1.0 have level 0. */
#define GTM_LEVEL_SECTIONS    1
#define GTM_LEVEL_DB_MONITORS 2

#endif
