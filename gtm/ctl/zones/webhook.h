/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the documents of external-dns' webhook protocol, version 1, and gtmd's record sets.
 * Pure. For operators: deploy/docs/reference/records.md.
 */
#ifndef GTM_CTL_ZONES_WEBHOOK_H
#define GTM_CTL_ZONES_WEBHOOK_H

#include "dns/wire/name.h"
#include "gtm/base/json.h"
#include "gtm/base/map.h"

#define CTL_WEBHOOK_TARGETS_MAX 100 /* as a set has */
#define CTL_WEBHOOK_TTL_S       300 /* of an endpoint that names none */

/* Of one request: enough to change all sets of a full zone, each as it was and as it is to be. */
#define CTL_WEBHOOK_ENDPOINTS_MAX   200000u
#define CTL_WEBHOOK_ALL_TARGETS_MAX 400000u
#define CTL_WEBHOOK_VALUES_MAX      2000000u /* of JSON: each takes some 100 bytes, however short */

/* --- one endpoint (webhook_endpoint.c) --- */

/* In its one spelling, whether it came from external-dns or from gtmd: external-dns compares
 * texts, and would mend any difference with every sync. */
struct ctl_endpoint {
    char name[DNS_NAME_TEXT_MAX]; /* lower case, ASCII, no final dot */
    const struct ctl_endpoint_type *kind;
    const char *type; /* static */
    int64_t ttl_s;
    struct {
        char *target, *data;            /* as external-dns writes it, and as a zone file does */
    } records[CTL_WEBHOOK_TARGETS_MAX]; /* by target, none twice */
    size_t count;
};

/* GTM_EPARSE. */
int ctl_endpoint_name(const char *text, char out[DNS_NAME_TEXT_MAX],
                      struct gtm_error *err) GTM_MUST_CHECK;
/* From an Endpoint, and from a set of the API. GTM_EPARSE, GTM_EUNSUPPORTED, GTM_ELIMIT,
 * GTM_ENOMEM; ctl_endpoint_fini follows in any case. */
int ctl_endpoint_read(const struct gtm_json *json, struct ctl_endpoint *ret,
                      struct gtm_error *err) GTM_MUST_CHECK;
int ctl_endpoint_of_set(const struct gtm_json *set, struct ctl_endpoint *ret,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* Appends it to an array of Endpoint. labels may be NULL. */
void ctl_endpoint_append(struct gtm_json *list, const struct ctl_endpoint *endpoint,
                         const struct gtm_json *labels);
void ctl_endpoint_fini(struct ctl_endpoint *endpoint);

/* --- the documents (webhook_plan.c) --- */

/* What gtmd has. The maps own their values, which are JSON. */
struct ctl_held {
    struct gtm_map *zones; /* by name: Zone */
    struct gtm_map *sets;  /* of the owner, by name and type: RecordSet */
};
int ctl_held_init(struct ctl_held *held) GTM_MUST_CHECK; /* GTM_ENOMEM, as the next two */
int ctl_held_add_zone(struct ctl_held *held, const struct gtm_json *zone) GTM_MUST_CHECK;
/* After all zones. A set whose name belongs to a zone further down is left out. */
int ctl_held_add_set(struct ctl_held *held, const char *zone,
                     const struct gtm_json *set) GTM_MUST_CHECK;
void ctl_held_fini(struct ctl_held *held);

/* A request's body, which is changed. NULL: GTM_EPARSE, GTM_ELIMIT, GTM_ENOMEM. */
struct gtm_json *ctl_webhook_parse(char *body, size_t len, struct gtm_error *err);

/* These give the answer's text, new. NULL: err says why. */
/* GTM_ENOTFOUND when no zone takes records: to external-dns an empty filter means all. */
char *ctl_webhook_filter(const struct ctl_held *held, struct gtm_error *err);
char *ctl_webhook_records(const struct ctl_held *held, struct gtm_error *err);
/* What cannot be written stays as it is, to be refused later: left out, it would be deleted. */
char *ctl_webhook_adjust(const struct gtm_json *endpoints, struct gtm_error *err);

enum ctl_name_state { CTL_NAME_WAITS = 0, CTL_NAME_DONE, CTL_NAME_REFUSED, CTL_NAME_PUT_OFF };

/* All that a sync asks for one name, with its ownership records: done whole or not at all. */
struct ctl_name_change {
    enum ctl_name_state state;
    const char *zone;     /* held's; NULL only when it is refused */
    struct gtm_buf steps; /* as the API takes them, each behind a comma */
    size_t count;         /* of steps */
    char *why;            /* when refused; NULL: out of memory */
    char name[];
};
/* The first reason stays. */
void ctl_name_refuse(struct ctl_name_change *change, const char *fmt, ...) GTM_PRINTF(2, 3);

/* Changes → a map of struct ctl_name_change by name. NULL: GTM_EPARSE, GTM_ENOMEM. */
struct gtm_map *ctl_webhook_plan(const struct ctl_held *held, const struct gtm_json *changes,
                                 struct gtm_error *err);
void ctl_webhook_plan_free(struct gtm_map *plan); /* NULL is fine */

#endif
