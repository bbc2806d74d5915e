/* SPDX-License-Identifier: Apache-2.0
 *
 * Limits of the modules that run a configuration, which no single key of it shows. The loader
 * refuses a new configuration beyond them (tables/intent_check_totals.c). The modules still keep to
 * them, because earlier releases have stored such configurations.
 */
#ifndef GTM_MODEL_TOTALS_H
#define GTM_MODEL_TOTALS_H

#define GTM_AGENT_MEMBERS_MAX 32           /* of a database cluster with agents */
#define GTM_FLEET_SITES_MAX   5000         /* of all fleets together */
#define GTM_RECEIVERS_MAX     256          /* different ones, of all alert routes together */
#define GTM_PLAN_BYTES_MAX    (250u << 10) /* as JSON; a run stores it with its parameters */

#endif
