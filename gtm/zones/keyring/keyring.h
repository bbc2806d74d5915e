/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the keys of signed zones, the same on every node, and moves them through the phases of
 * policies/zones/keyroll.h. Control thread.
 *
 *   orders, the leader's steps ► zone/<name>/keys, secret/dnssec-<name> ► data_dir/keys ► signer
 *                       ▲                                                                   │
 *                       └──────────── signed/<node>: what each name server serves ◄─────────┘
 *
 * On a standalone node the file comes first, and the store gets no secret.
 *
 * Failure modes: a node never goes back to an earlier record. What the store has lost, the nodes
 * put back; what a node has lost, it takes from the store. Keys of another origin replace nothing,
 * nor do steps that a node took alone. Each of these is a problem.
 */
#ifndef GTM_ZONES_KEYRING_KEYRING_H
#define GTM_ZONES_KEYRING_KEYRING_H

#include "gtm/base/json.h"
#include "gtm/coord/module.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"

#define GTM_KEYRING_FOLDER "keys" /* of data_dir */

struct gtm_events;
struct gtm_keyring;
struct gtm_parents;

/* All borrowed until gtm_keyring_free. */
struct gtm_keyring_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;               /* has its node file */
    bool public_only;                             /* this node opens no secret, and makes no key */
    bool (*acts)(void *ctx);                      /* it serves, and is not being replaced */
    bool (*drained)(void *ctx, const char *node); /* asked only in a cluster */
    /* As gtm_signer_serves and gtm_signer_keys_changed. */
    bool (*serves)(void *ctx, const char *zone, struct gtm_signer_serves *ret);
    void (*changed)(void *ctx);
    void *ctx;
};
/* Reads data_dir, so that keys are there before anything is compiled. NULL: out of memory. */
struct gtm_keyring *gtm_keyring_new(const struct gtm_keyring_opts *opts);
/* For the signer. A node that starts with keys which it cannot open gives their public halves, so
 * that saved signatures are served on. */
struct gtm_signer_keys gtm_keyring_keys(struct gtm_keyring *keyring);

/* For gtm_publisher_raises: above every serial that the zone had signed, and below the next. */
uint32_t gtm_keyring_serial_add(void *keyring, const char *zone);

/* All borrowed until the module stops. */
struct gtm_keyring_parts {
    struct gtm_store *store;
    struct gtm_events *events;
    struct gtm_parents *parents; /* or NULL */
    struct gtm_lead lead;
    bool in_cluster;
};
int gtm_keyring_start(struct gtm_keyring *keyring,
                      const struct gtm_keyring_parts *parts) GTM_MUST_CHECK; /* GTM_ENOMEM */
/* Is each zone that should be signed answered so, as far as can be known soon? */
bool gtm_keyring_caught_up(struct gtm_keyring *keyring);
/* Should this node get no queries? Yes, with why, when another node that is not drained can sign
 * more zones; and, while it has never been ready (starting), when none of its zones would validate,
 * or it knows no other name server and a zone fails for lack of its keys. NULL: no. */
bool gtm_keyring_unready(struct gtm_keyring *keyring, bool starting, char *why, size_t why_bytes);
extern const struct gtm_module gtm_keyring_module;
/* Call this after the module has stopped and the loop was freed. keyring may be NULL. */
void gtm_keyring_free(struct gtm_keyring *keyring);

/* --- showing; zones are named as in the intent --- */

/* A new ZoneKeys (deploy/openapi.yaml). NULL: GTM_ENOTFOUND, GTM_ECORRUPT or GTM_ENOMEM. */
struct gtm_json *gtm_keyring_show(struct gtm_keyring *keyring, const char *zone,
                                  struct gtm_error *err);
/* The zones that have or had keys, by name: a new array (gtm_free) of borrowed texts, or NULL. */
const char **gtm_keyring_zones(const struct gtm_keyring *keyring, size_t *ret_count);
struct gtm_json *gtm_keyring_brief(struct gtm_keyring *keyring, const char *zone); /* new */

/* --- orders --- */

enum gtm_keyring_verb {
    GTM_KEYRING_SIGN = 0,
    GTM_KEYRING_ROLL,
    GTM_KEYRING_UNSIGN,
    GTM_KEYRING_CANCEL,
    GTM_KEYRING_VOUCH,
    GTM_KEYRING_BACKUP,
    GTM_KEYRING_FORGET, /* its subject is a node */
    GTM_KEYRING_VERBS
};
#define GTM_KEYRING_GIVEN_MAX 8

/* Its texts are borrowed until done is called. */
struct gtm_keyring_order {
    enum gtm_keyring_verb verb;
    const char *subject, *who, *role, *reason;
    bool dry_run;
    /* Of sign and roll. */
    struct gtm_keyring_given {
        const char *public_text, *private_text, *hook; /* one of the last two */
    } given[GTM_KEYRING_GIVEN_MAX];
    size_t given_count;
    unsigned algorithm; /* 0 = the present one, or the default */
    unsigned job;       /* enum policy_keyroll_job; 0 = the usual one */
    bool split;
    bool cds;          /* unsign: although a DS is seen */
    bool anyway;       /* vouch: against what is seen; unsign: at once, for the keys are lost */
    bool name_servers; /* vouch: for the servers in the NS set, not for the parent */
    uint32_t ds_ttl_s; /* vouch */
};
/* item (new: the subject as it is afterwards, with "changed" and "done"), or NULL and err:
 * GTM_EINVAL, GTM_ENOTFOUND, GTM_EBLOCKED, GTM_ECONFLICT, or how a write failed. */
typedef void gtm_keyring_done_fn(void *arg, struct gtm_json *item, const struct gtm_error *err);
/* done comes once, perhaps from inside. */
void gtm_keyring_order(struct gtm_keyring *keyring, const struct gtm_keyring_order *order,
                       gtm_keyring_done_fn *done, void *arg);

#endif
