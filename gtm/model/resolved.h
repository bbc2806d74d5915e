/* SPDX-License-Identifier: Apache-2.0
 *
 * The addresses of an endpoint that are looked up in DNS. A set is immutable and counted, so any
 * thread may hold one. To change a set, copy it into a draft. Nodes share it as this document:
 *
 *     {"v":1,"by":NODE,"addresses":[["192.0.2.1","up",SINCE_MS]],
 *      "faults":{"4":{"text":"…","since":MS,"partial":false,"absent":false,"denied":false,
 *                     "incomplete":false}}}
 */
#ifndef GTM_MODEL_RESOLVED_H
#define GTM_MODEL_RESOLVED_H

#include "gtm/model/states.h"

#define GTM_RESOLVED_MAX         GTM_ANSWERS_MAX /* addresses of one family in a document */
#define GTM_RESOLVED_ROOM        (2 * GTM_FAMILY_COUNT * GTM_RESOLVED_MAX) /* old and new ones */
#define GTM_RESOLVED_FAULT_BYTES 200

enum gtm_resolved_state { GTM_RESOLVED_NEW = 0, GTM_RESOLVED_UP, GTM_RESOLVED_DOWN };
extern const char *const gtm_resolved_state_words[3];

struct gtm_resolved_address {
    struct gtm_network ip;
    uint8_t state;    /* enum gtm_resolved_state; new until its first check has decided */
    int64_t since_ms; /* when it joined the set, Unix time; 0 = unknown */
    /* These are one node's own, and not in the document. */
    bool ready;       /* its records are signed wherever they have to be */
    bool seen_up;     /* a node votes for it, though perhaps no quorum */
    bool answered;    /* it is part of the endpoint's answers */
    uint64_t keep_ms; /* until when it stays although lookups miss it; monotonic, 0 = unknown */
};

/* What was wrong with the last lookup of a family. */
struct gtm_resolved_fault {
    char text[GTM_RESOLVED_FAULT_BYTES]; /* "" = nothing */
    int64_t since_ms;                    /* Unix time */
    bool partial;                        /* the lookup succeeded, but some addresses are left out */
    bool absent;                         /* the name exists, and has no record of the family */
    bool denied;     /* the last reply had no usable address; a lost reply does not change that */
    bool incomplete; /* some SRV targets could not be looked up, and the others are used */
};

struct gtm_resolved {
    int refs;
    char by[GTM_NAME_MAX + 1]; /* the node that looks the name up; "" = none yet */
    struct gtm_resolved_fault faults[GTM_FAMILY_COUNT];
    size_t count;
    struct gtm_resolved_address *at; /* sorted; IPv4 first */
};

/* --- sets --- */

struct gtm_resolved_draft {
    struct gtm_resolved set;
    struct gtm_resolved_address room[GTM_RESOLVED_ROOM];
};
/* Returns the draft's set, filled like `from`, or empty if that is NULL. */
struct gtm_resolved *gtm_resolved_draft(struct gtm_resolved_draft *draft,
                                        const struct gtm_resolved *from);
/* Adds to a draft's set, unless it has the address or is full. */
void gtm_resolved_add(struct gtm_resolved *draft, const struct gtm_resolved_address *address);
/* Returns a copy with one reference, or NULL when memory runs out. */
struct gtm_resolved *gtm_resolved_copy(const struct gtm_resolved *set);
/* NULL is fine for these three. */
struct gtm_resolved *gtm_resolved_ref(const struct gtm_resolved *set);
void gtm_resolved_unref(struct gtm_resolved *set);
const struct gtm_resolved_address *gtm_resolved_find(const struct gtm_resolved *set,
                                                     const struct gtm_network *ip);
size_t gtm_resolved_count(const struct gtm_resolved *set,
                          enum gtm_family family); /* NULL has none */
/* Would the two have the same document? NULL equals only NULL. */
bool gtm_resolved_same(const struct gtm_resolved *a, const struct gtm_resolved *b);

static inline enum gtm_family gtm_family_of(const struct gtm_network *ip)
{
    return ip->family == 4 ? GTM_FAMILY_V4 : GTM_FAMILY_V6;
}
/* Returns out. */
const char *gtm_address_text(const struct gtm_network *ip, char out[INET6_ADDRSTRLEN]);
/* The name that is looked up for a resolved endpoint. */
static inline const char *gtm_resolved_name(const struct gtm_endpoint *endpoint)
{
    return endpoint->srv ? endpoint->srv : endpoint->host;
}
/* Does the monitor check each address? A heartbeat speaks for the whole endpoint. */
static inline bool gtm_monitor_by_address(const struct gtm_monitor *monitor)
{
    return gtm_monitor_active(monitor) && monitor->kind != GTM_MONITOR_PUSH;
}

/* --- the document --- */

char *gtm_resolved_print(const struct gtm_resolved *set); /* new; NULL when memory runs out */
/* Returns one reference; NULL if the text is no such document, or memory runs out. */
struct gtm_resolved *gtm_resolved_parse(const char *text, size_t len);

/* --- in states --- */

/* From now on a resolved endpoint serves only with an address that is answered. States that only
 * ask "what if" do without this, and there such an endpoint serves by its health alone. Clones and
 * gtm_states_carry pass it on. */
void gtm_states_track_addresses(struct gtm_states *states);
/* Takes a reference. GTM_ENOMEM, or GTM_EINVAL if there is no such endpoint. */
int gtm_states_set_resolved(struct gtm_states *states, size_t pool, size_t endpoint,
                            const struct gtm_resolved *set,
                            struct gtm_touched *touched) GTM_MUST_CHECK;
/* Borrowed until the next change; NULL if the endpoint has none. */
const struct gtm_resolved *gtm_states_resolved(const struct gtm_states *states, size_t pool,
                                               size_t endpoint);
/* Has any endpoint ever had a set? False is the common case. */
bool gtm_states_any_resolved(const struct gtm_states *states);
/* Is this a resolved endpoint that has no address to answer with in the family? Never true for
 * GTM_FAMILY_ANY, whose answers name the host. */
bool gtm_states_unresolved(const struct gtm_states *states, size_t pool, size_t endpoint,
                           enum gtm_family family);
/* Has the endpoint lost all its addresses, because they were down and its name denied them? */
bool gtm_states_deleted(const struct gtm_states *states, size_t pool, size_t endpoint);
/* Is it unresolved in the family only because its name has just the other one? For IPv4 a lookup
 * must have said so: an empty A answer would be cached, and keep most users away. */
bool gtm_states_lacks(const struct gtm_states *states, size_t pool, size_t endpoint,
                      enum gtm_family family);

#endif
