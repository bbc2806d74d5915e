/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share. Whatever happens sets a timer, and gtm_emergency__look then
 * does all that is due: so it sees whole transactions of the store.
 */
#ifndef GTM_OPERATIONS_EMERGENCY_EMERGENCY_INT_H
#define GTM_OPERATIONS_EMERGENCY_EMERGENCY_INT_H

#include "gtm/base/rand.h"
#include "gtm/cluster/cluster.h"
#include "gtm/operations/emergency/emergency.h"

#define GTM_EMERGENCY_RECEIPTS "emergency/"
#define GTM_EMERGENCY_ORDERS   "override/region/"

/* Another node. Times are monotonic. */
struct gtm_contact {
    struct gtm_contact *next; /* by name */
    struct gtm_emergency *emergency;
    char name[GTM_NAME_MAX + 1], region[GTM_NAME_MAX + 1];
    char api[128];    /* HOST:PORT as it says; "" = it has none */
    char address[80]; /* … as it was connected to, in numbers; "" = never */
    bool dns;         /* it steers users, by DNS or by status endpoints */
    int64_t started_ms;
    uint64_t known_ms; /* when it was last heard, listed, or could not be missed */
    struct gtm_http *http;
    struct gtm_http_request *request;
    bool by_name;             /* the address has failed in this attempt */
    uint64_t asked_ms;        /* when the last attempt began */
    uint64_t sending;         /* the version of the words in the request */
    uint64_t tried, told;     /* … of the last attempt that ended; that went well */
    char error[160];          /* of the last attempt; "" = none */
    struct gtm_json *has;     /* what it said of young words: spread.c */
    struct gtm_json *relayed; /* … and what others had said to it */
};

/* What lies in the state for a region. */
struct gtm_emergency__laid {
    struct gtm_emergency__laid *next;
    char region[GTM_NAME_MAX + 1], id[POLICY_WORD_ID_BYTES];
    bool drain;
};

/* A commit or a write under way outlives the module. */
struct gtm_emergency__job {
    struct gtm_emergency *emergency; /* NULL: freed */
    char *path, *text;
    uint64_t version;
    struct gtm_error err;
};

struct gtm_emergency {
    const struct gtm_host *host;
    struct gtm_emergency_opts opts;
    struct gtm_timer *timer;
    struct gtm_store_watch *watches[4];
    struct gtm_rand rand;
    struct policy_words *words;
    uint64_t version; /* of the words: grows with news */
    struct gtm_emergency__laid *laid;
    uint64_t changes;
    struct gtm_contact *contacts;
    struct gtm_spread *spreads;

    struct gtm_emergency__job *commit;
    uint64_t commit_from_ms; /* monotonic; 0 = nothing is due */

    struct gtm_emergency__job *write;
    char boot[GTM_NODE_PROCESS_BYTES];
    bool contacts_changed;
    uint64_t saved, saved_ms; /* the version on the disk; monotonic, the last attempt */
    struct gtm_error unsaved;

    char first_asked[GTM_SHA256_HEX_BYTES], first[GTM_ORDER_OWNER_BYTES]; /* of two people */
    uint64_t first_ms;
};

/* emergency.c */
struct policy_moment gtm_emergency__now(const struct gtm_emergency *e);
uint64_t gtm_emergency__mono_ms(const struct gtm_emergency *e);
void gtm_emergency__soon(struct gtm_emergency *e);
/* For gtm_words_parse. */
void gtm_emergency__take(void *e, struct policy_urgency *word);
/* The words that count go into the state. Returns the time until the next one ends. */
uint64_t gtm_emergency__apply(struct gtm_emergency *e);
void gtm_emergency__order_of(const struct policy_urgency *word, struct policy_moment now,
                             struct gtm_order *ret);

/* stored.c */
void gtm_emergency__stored(const struct gtm_emergency *e, const struct policy_urgency *word,
                           struct policy_stored *ret);
bool gtm_emergency__audited(const struct gtm_emergency *e, const struct policy_urgency *word);
/* Has the store an order whose time is over, made from a word that this node was never told? */
bool gtm_emergency__overdue(const struct gtm_emergency *e, const char *region,
                            char ret_id[POLICY_WORD_ID_BYTES]);
bool gtm_emergency__store_takes(const struct gtm_emergency *e);
/* One commit of what the store lacks, when that is due. */
void gtm_emergency__enter(struct gtm_emergency *e);

/* nodes.c. Finds it or adds it; api "" is none. NULL: no such names, too many, out of memory. */
struct gtm_contact *gtm_emergency__contact(struct gtm_emergency *e, const char *name,
                                           const char *region, const char *api);
void gtm_emergency__on_node(void *e, const struct gtm_store_entry *entry);
bool gtm_emergency__listed(const struct gtm_emergency *e, const char *name);
/* Begins the exchanges that are due, and forgets nodes that are gone. */
void gtm_emergency__tell(struct gtm_emergency *e);
void gtm_emergency__contacts_free(struct gtm_emergency *e);

/* spread.c. "has" and "others" of a message. */
void gtm_emergency__add_has(const struct gtm_emergency *e, struct gtm_json *message);
struct gtm_spread *gtm_emergency__spread_new(gtm_emergency_done_fn *done, void *arg);
void gtm_emergency__spread(struct gtm_emergency *e, struct gtm_spread *spread,
                           const struct policy_urgency *word);
/* Reports those that are over, or all. */
void gtm_emergency__report(struct gtm_emergency *e, bool all);

/* disk.c */
void gtm_emergency__load(struct gtm_emergency *e);
void gtm_emergency__save(struct gtm_emergency *e);

/* show.c. "in_force", "held", "overtaken" or "ended". */
const char *gtm_emergency__state(const struct gtm_emergency *e, const struct policy_urgency *word);
struct gtm_json *gtm_emergency__item(const struct gtm_emergency *e,
                                     const struct policy_urgency *word);

/* Hooks of gtm_emergency_module. */
void gtm_emergency__problems(void *self, struct gtm_problem_list *list);
void gtm_emergency__problems_own(void *self, struct gtm_problem_list *list);
void gtm_emergency__metrics(void *self, struct gtm_metrics *m);

/* What the member "dns" says of this node in messages and reports. */
static inline bool gtm_emergency__steers(const struct gtm_node *node)
{
    return (node->roles & GTM_ROLE_DNS) || node->status.token_file;
}

#endif
