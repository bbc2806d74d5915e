/* SPDX-License-Identifier: Apache-2.0
 *
 * The DNSSEC keys of one zone, from its first signature to its last: what each key does now, what a
 * rollover waits for, and which commands are refused (RFC 6781, 7583, 7344, 8078). Pure; any
 * thread.
 *
 *     first signing       unsigned ► signing ► signed
 *     key rollover        signed ► publishing ► switching ► signed
 *     algorithm rollover  signed ► preparing ► publishing ► switching ► retiring ► signed
 *     unsigning           any phase ► withdrawing ► unsigned
 *
 * A cancel leads from preparing or publishing back to signed (through retiring, if another
 * algorithm was published), and from withdrawing to the phase before it.
 *
 * A phase ends when every name server has served it, and the records of the phase before have
 * expired from caches. Only a command leaves `signed`. The record is in etcd, and is changed by
 * compare-and-set. It has a clock of its own, fed by monotonic time, so that a jump in the time of
 * day cannot cut a wait short. keyroll_invariants.c asserts that no step makes the zone bogus.
 */
#ifndef GTM_POLICIES_ZONES_KEYROLL_H
#define GTM_POLICIES_ZONES_KEYROLL_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"

#define POLICY_KEYROLL_KEYS_MAX   4
#define POLICY_KEYROLL_DS_BYTES   36 /* rdata of a DS record with SHA-256 */
#define POLICY_KEYROLL_NAME_BYTES 64
#define POLICY_KEYROLL_KEY_TTL_S  3600u
#define POLICY_KEYROLL_DS_TTL_S   86400u       /* assumed if the parent's was never seen */
#define POLICY_KEYROLL_TTL_MAX_S  (7 * 86400u) /* no cache keeps anything longer (RFC 8767 4) */
#define POLICY_KEYROLL_FRESH_MS   600000u      /* an older answer from the parent proves nothing */
#define POLICY_KEYROLL_NOTE_MS    300000u      /* a change of leader adds at most this to a wait */

enum policy_keyroll_phase {
    POLICY_KEYROLL_UNSIGNED = 0,
    POLICY_KEYROLL_SIGNING,
    POLICY_KEYROLL_SIGNED,
    POLICY_KEYROLL_PREPARING,
    POLICY_KEYROLL_PUBLISHING,
    POLICY_KEYROLL_SWITCHING,
    POLICY_KEYROLL_RETIRING,
    POLICY_KEYROLL_WITHDRAWING,
    POLICY_KEYROLL_PHASES
};
extern const char *const policy_keyroll_phase_words[POLICY_KEYROLL_PHASES];

enum policy_keyroll_job { POLICY_KEYROLL_ZSK = 1, POLICY_KEYROLL_KSK = 2, POLICY_KEYROLL_CSK = 3 };
extern const char *const policy_keyroll_job_words[POLICY_KEYROLL_CSK + 1];

enum policy_keyroll_part { POLICY_KEYROLL_STAYS = 0, POLICY_KEYROLL_COMES, POLICY_KEYROLL_GOES };
extern const char *const policy_keyroll_part_words[POLICY_KEYROLL_GOES + 1];

struct policy_keyroll_key {
    /* identifies it, even a ZSK; begins with tag, algorithm */
    uint8_t ds[POLICY_KEYROLL_DS_BYTES];
    enum policy_keyroll_job job;
    enum policy_keyroll_part part; /* set by the machine */
    int64_t made_s;                /* Unix time, for people */
};
static inline unsigned policy_keyroll_tag(const uint8_t *ds)
{
    return (unsigned)ds[0] << 8 | ds[1];
}
static inline unsigned policy_keyroll_algorithm(const uint8_t *ds)
{
    return ds[2];
}

/* The state of a zone's keys; all zero if it was never signed. Keep it after `unsigned`, so that
 * `step` goes on rising. */
struct policy_keyroll {
    uint64_t step;      /* rises whenever name servers are to serve something else */
    int64_t since_s;    /* Unix time from which the serial counts days; first signing */
    int64_t moved_s;    /* when this step began; only shown */
    uint32_t key_ttl_s; /* of DNSKEY, CDS and CDNSKEY, at most */
    enum policy_keyroll_phase phase;
    enum policy_keyroll_phase was; /* while withdrawing: keys go on doing what they did then */
    struct policy_keyroll_key keys[POLICY_KEYROLL_KEYS_MAX];
    size_t keys_count;

    /* The machine's own. Times are on the record's clock; 0 = not yet. */
    uint64_t clock_ms;    /* when this was written */
    uint64_t served_ms;   /* since when all name servers serve the step */
    uint64_t parent_ms;   /* since when the parent is as the phase wants it */
    bool vouched, forced; /* an operator has asserted that; even against what is seen */
    bool others_waived;   /* an operator said not to wait for world.others, until the keys rest */
    uint32_t ttl_s;       /* the longest TTL in the zone */
    uint64_t cached_ms;   /* until when caches may hold records with a longer TTL */
    uint32_t ds_ttl_s;    /* the longest TTL seen on the parent's DS */
    bool ds_known;        /* else it is taken for POLICY_KEYROLL_DS_TTL_S */
};

/* --- what is to be served (as in dns/key/keyset.h) --- */

struct policy_keyroll_duty {
    bool published, signs_keys, signs_zone, wants_ds;
};
struct policy_keyroll_duty policy_keyroll_duty(const struct policy_keyroll *roll, size_t key);
static inline bool policy_keyroll_signs(const struct policy_keyroll *roll)
{
    return roll->phase != POLICY_KEYROLL_UNSIGNED;
}
static inline bool policy_keyroll_wants_no_ds(const struct policy_keyroll *roll)
{
    return roll->phase == POLICY_KEYROLL_WITHDRAWING;
}
/* A DS may be shown to people exactly when its key's duty has wants_ds. */

/* --- what the machine is told --- */

/* Every name server that is registered, or was and is not forgotten. */
struct policy_keyroll_server {
    const char *node;
    /* Unreachable, but it may still answer with what it had. The fields below are then its last
     * report, or zero. */
    bool away;
    bool answers;  /* it serves the zone */
    bool whole;    /* no signature is missing */
    uint64_t step; /* 0 = it answers unsigned */
    uint32_t longest_ttl_s;
    uint32_t cached_s; /* for so long, caches may hold its answers with an earlier, longer TTL */
};

/* What the servers in the zone's NS set answer, whoever runs them. */
struct policy_keyroll_others {
    enum {
        POLICY_KEYROLL_OTHERS_FINE = 0, /* or they cannot be asked */
        POLICY_KEYROLL_OTHERS_UNASKED,  /* not since this step began */
        POLICY_KEYROLL_OTHERS_SILENT,
        POLICY_KEYROLL_OTHERS_BEHIND
    } state;
    const char *who; /* of the last two: "ns2.example.com., which lacks key 4711" */
};

struct policy_keyroll_ds {
    uint8_t rdata[POLICY_KEYROLL_DS_BYTES]; /* cut; other digests count by tag and algorithm */
    bool everywhere;                        /* else only at some of the parent's servers */
};

/* The result of the last query for the DS at the parent's servers; all zero if there was none. */
struct policy_keyroll_parent {
    bool answered;   /* by all of its servers; else ds has what the others said */
    uint64_t age_ms; /* since the look began */
    uint32_t ttl_s;  /* of the DS set, the longest */
    const struct policy_keyroll_ds *ds;
    size_t ds_count;
};

struct policy_keyroll_world {
    /* For how long this process has known this revision of the record, by a monotonic clock. */
    uint64_t age_ms;
    int64_t now_s; /* Unix time; only for people, and for since_s */
    const struct policy_keyroll_server *servers;
    size_t servers_count;
    uint32_t lag_s; /* of secondaries behind us: the SOA's refresh and retry; 0 = there are none */
    bool shared;    /* others publish our key, too: other_signers, or mode keep */
    struct policy_keyroll_parent parent;
    struct policy_keyroll_others others;
};

/* --- advancing with time --- */

enum policy_keyroll_for {
    POLICY_KEYROLL_FOR_NOTHING = 0,
    POLICY_KEYROLL_FOR_SERVER,  /* `node` does not serve the step, or not whole */
    POLICY_KEYROLL_FOR_AWAY,    /* `node` is away; until it is back or forgotten */
    POLICY_KEYROLL_FOR_SIGNERS, /* other signers lack the new key */
    POLICY_KEYROLL_FOR_CACHES,  /* left_s */
    POLICY_KEYROLL_FOR_LOOK,    /* the parent has not been asked since, or did not answer */
    POLICY_KEYROLL_FOR_NEW_DS,  /* `tag` is not at all of its servers */
    POLICY_KEYROLL_FOR_OLD_DS,  /* `tag` is still there */
    POLICY_KEYROLL_FOR_DS_TTL,  /* left_s */
    POLICY_KEYROLL_FORS
};
extern const char *const policy_keyroll_for_words[POLICY_KEYROLL_FORS];

struct policy_keyroll_wait {
    enum policy_keyroll_for what;
    char node[POLICY_KEYROLL_NAME_BYTES];
    unsigned tag;
    uint32_t left_s;                 /* 0 = time alone does not end it */
    bool asks_parent;                /* look at the parent soon, and again and again */
    bool for_others;                 /* the server is one of world.others: ask them again */
    char text[GTM_ERROR_TEXT_BYTES]; /* "waits for …", with the next step; "" = for nothing */
};

/* Advances the record; call it about once a second. Returns true if *roll has changed and is to be
 * written; most such changes keep the step. The caller destroys keys that have left roll->keys.
 * ret_wait (may be NULL) says what the record waits for afterwards. To learn only that, pass a
 * copy. */
bool policy_keyroll_step(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         struct policy_keyroll_wait *ret_wait);

/* Operators' commands (keyroll_orders.c). After 0, *roll is to be written. After GTM_ESTATE,
 * GTM_EINVAL or GTM_EBLOCKED it is unchanged, and err says why and what to do, without naming the
 * zone. */

/* Signs the zone. keys are one CSK, or a KSK and a ZSK, generated or imported. A key_ttl_s of 0
 * means POLICY_KEYROLL_KEY_TTL_S. */
int policy_keyroll_begin(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         const struct policy_keyroll_key *keys, size_t count, uint32_t key_ttl_s,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* Says which keys a rollover needs, and returns their number (1 or 2) or an error. job 0 means the
 * CSK, or else the ZSK; POLICY_KEYROLL_CSK means all keys. algorithm 0 means the present one;
 * another one replaces all keys. */
int policy_keyroll_needs(const struct policy_keyroll *roll, unsigned job, unsigned algorithm,
                         enum policy_keyroll_job ret_jobs[2], struct gtm_error *err) GTM_MUST_CHECK;
/* Begins a rollover, in which `keys` replace those that have their jobs. */
int policy_keyroll_roll(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                        const struct policy_keyroll_key *keys, size_t count,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* Begins to unsign the zone, even during a rollover. It stays signed until no DS is left in any
 * cache. */
int policy_keyroll_unsign(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                          struct gtm_error *err) GTM_MUST_CHECK;
/* Cancels the unsigning, or a rollover that has not reached `switching`. */
int policy_keyroll_cancel(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                          struct gtm_error *err) GTM_MUST_CHECK;
/* The operator asserts that the parent has made the awaited change. The TTL of the DS is still
 * waited for; a ds_ttl_s of 0 means the one that was seen. Without force, this is refused or
 * revoked when the parent shows the opposite. */
int policy_keyroll_vouch(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         uint32_t ds_ttl_s, bool force, struct gtm_error *err) GTM_MUST_CHECK;

/* A step that changes no key, and makes the serial count its days from lead_s earlier. */
void policy_keyroll_raise_serial(struct policy_keyroll *roll,
                                 const struct policy_keyroll_world *world, int64_t lead_s);
/* The operator says that this rollover need not wait for the name servers in world.others. */
int policy_keyroll_waive(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         struct gtm_error *err) GTM_MUST_CHECK;

/* --- for alerts --- */

enum policy_keyroll_trust {
    POLICY_KEYROLL_TRUST_UNKNOWN = 0,    /* no fresh answer */
    POLICY_KEYROLL_TRUST_NONE,           /* no DS: validators take the zone for unsigned */
    POLICY_KEYROLL_TRUST_GOOD,           /* all of its servers have a DS of a key that signs */
    POLICY_KEYROLL_TRUST_SOME,           /* its servers disagree */
    POLICY_KEYROLL_TRUST_OTHER_KEY,      /* each DS is for a key that we lack: bogus */
    POLICY_KEYROLL_TRUST_OTHER_ALGORITHM /* and none has an algorithm that we sign with */
};
enum policy_keyroll_trust policy_keyroll_trust(const struct policy_keyroll *roll,
                                               const struct policy_keyroll_parent *parent);
/* The parent's DS for a key, preferably one that all its servers have; NULL: there is none. */
const struct policy_keyroll_ds *policy_keyroll_ds_of(const struct policy_keyroll_parent *parent,
                                                     const struct policy_keyroll_key *key);

/* --- in the store and on disk (keyroll_doc.c) --- */

struct gtm_json *policy_keyroll_json(const struct policy_keyroll *roll); /* new */
/* GTM_EUNSUPPORTED: of a later version; GTM_ECORRUPT. Then *ret is all zero. */
int policy_keyroll_read(const struct gtm_json *json, struct policy_keyroll *ret,
                        struct gtm_error *err) GTM_MUST_CHECK;

#endif
