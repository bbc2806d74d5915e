/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may change a zone's records, a key by DNS updates (RFC 2136) or an operator through the API:
 * zones[].updates. Part of the intent, and immutable with it. dns/update/rules.h applies them.
 */
#ifndef GTM_MODEL_UPDATE_H
#define GTM_MODEL_UPDATE_H

#include "gtm/model/intent.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_UPDATE_RULES_MAX 64  /* of a zone */
#define GTM_UPDATE_NAMES_MAX 100 /* of a rule */

/* A list that was left out has the count 0, and allows all. */
struct gtm_update_rule {
    char *operator_name; /* "*" = every one; NULL: the rule is for the key */
    unsigned key;        /* index into keys */
    char **names;        /* relative to the zone: "www", "@", "*", "*.k8s", "_acme-challenge.*" */
    size_t names_count;
    uint16_t *types;
    size_t types_count;
    struct gtm_network *networks;
    size_t networks_count;
    struct gtm_srcpos pos;
};

#endif
