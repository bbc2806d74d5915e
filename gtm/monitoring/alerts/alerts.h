/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells people of problems, as the section `alerts` says.
 *
 *   problems ► look.c ► the book ► due.c ► message.c ► a line for each receiver ► HTTP, a command
 *                        ▲    ▲
 *        notice/… in the store    other nodes' answers, while the store is away
 *
 * Every node does all of this, and they take turns (decide.h): neither a leader nor etcd is needed.
 * Keys and addresses are in no log line, problem or answer. The control thread.
 */
#ifndef GTM_MONITORING_ALERTS_ALERTS_H
#define GTM_MONITORING_ALERTS_ALERTS_H

#include "gtm/base/map.h"
#include "gtm/coord/module.h"
#include "gtm/traffic/publish/publish.h"

struct gtm_alerts;

/* Everything is borrowed. */
struct gtm_alerts_opts {
    /* Returns a new list of all problems, with their titles and causes. */
    struct gtm_json *(*problems)(void *ctx);
    bool (*is_problem)(const char *name); /* does this version know a problem of that name? */
    bool (*hears_store)(void *ctx);       /* is this node's copy of the store up to date? */
    /* Has this node's host been removed? It then raises and sends nothing, since it will lose the
     * cluster, and could never send the end of that alert. */
    bool (*is_removed)(void *ctx);
    /* Puts the names of the nodes that live and can send into the map, with any value but NULL. */
    void (*alive)(void *ctx, struct gtm_map *names);
    /* Calls gtm_alerts_hear with what each other node has answered last. */
    void (*listen)(void *ctx);
    void *ctx;
};
/* Returns NULL when memory runs out. */
struct gtm_alerts *gtm_alerts_new(const struct gtm_host *host, const struct gtm_alerts_opts *opts);
extern const struct gtm_module gtm_alerts_module;

/* For this node's answer to other nodes: its book while any of them lacks the store; else NULL.
 * New, and at most 24 KiB. alerts may be NULL. */
struct gtm_json *gtm_alerts_word(const struct gtm_alerts *alerts);
void gtm_alerts_hear(struct gtm_alerts *alerts, const struct gtm_json *word); /* NULL is fine */

/* {active, alerts, silences, receivers}: see deploy/openapi.yaml. New. */
struct gtm_json *gtm_alerts_json(struct gtm_alerts *alerts);

/* --- what operators say --- */

/* Borrowed for the call. */
struct gtm_alerts_order {
    const char *who, *role, *why; /* why may be NULL */
    bool dry_run;
    /* Called once when 0 was returned, perhaps at once, and at the latest when the module stops or
     * the store closes. Takes item (see deploy/openapi.yaml). */
    void (*done)(void *arg, struct gtm_json *item);
    void *arg;
};
/* All are audited, and hold at once. While the store is away they are passed on by the nodes and
 * audited when it is back: "saved" is false. GTM_ENOTFOUND, GTM_EINVAL, GTM_ELIMIT, GTM_ENOMEM.
 *
 * which: an alert's id, its first four digits or more, or a name, which means all of that name. */
int gtm_alerts_acknowledge(struct gtm_alerts *alerts, const char *which,
                           const struct gtm_alerts_order *order,
                           struct gtm_error *err) GTM_MUST_CHECK;
/* which: as above, or a pattern of names; subject: a pattern, or NULL. for_ms 0 ends the silence.
 */
#define GTM_ALERTS_SILENCE_MAX_MS (UINT64_C(30) * 86400000)
int gtm_alerts_silence(struct gtm_alerts *alerts, const char *which, const char *subject,
                       uint64_t for_ms, const struct gtm_alerts_order *order,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Sends an alert named Test from this node, once, to the receiver of that name or (NULL) to all. */
int gtm_alerts_test(struct gtm_alerts *alerts, const char *receiver,
                    const struct gtm_alerts_order *order, struct gtm_error *err) GTM_MUST_CHECK;

#endif
