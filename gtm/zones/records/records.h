/* SPDX-License-Identifier: Apache-2.0
 *
 * Records that programs and people write into a zone, beside its file: RFC 2136, external-dns and
 * `gtmctl record` all end here. Control thread, but for the texts at the end.
 *
 *   change ► decide (pure) ► records/<zone>/… in the store, with an audit entry
 *                                   │ every node
 *                                   ▼
 *                            overlay ► laid over the zone, signed (gtm/config) ► answers ► done
 *
 * The file and the policies come first: a set that they claim is refused, or, if it was there
 * before, kept and not answered. Each set has one owner.
 *
 * Failure modes: without the store nothing changes, and what was known is answered. What is damaged
 * there replaces nothing. What cannot be laid over a zone or signed leaves that zone as it was.
 */
#ifndef GTM_ZONES_RECORDS_RECORDS_H
#define GTM_ZONES_RECORDS_RECORDS_H

#include "gtm/base/loop.h"
#include "gtm/coord/module.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_RECORDS_STEPS_MAX    5000u        /* of one change */
#define GTM_RECORDS_CHANGE_BYTES (512u << 10) /* of the sets that one change writes, as stored */
#define GTM_RECORDS_SETS_MAX     100000u      /* of one zone */
#define GTM_RECORDS_BYTES_MAX    (16u << 20)  /* of all zones, as stored */
#define GTM_RECORDS_SET_RECORDS  100u
#define GTM_RECORDS_SET_BYTES    16384u /* of its rdata */
#define GTM_RECORDS_OWNER_MAX    255u   /* bytes of UTF-8, as the next */
#define GTM_RECORDS_NOTE_MAX     2048u
#define GTM_RECORDS_WAITING_MAX  256u   /* changes at one node */
#define GTM_RECORDS_WAIT_MS      10000u /* for a change's turn; as long again for its answers */

struct gtm_records;
struct gtm_signer;

/* --- the module --- */

/* All borrowed until gtm_records_free. */
struct gtm_records_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_in_force *now; /* has its node file */
    const struct gtm_signer *signer;
    bool (*acts)(void *ctx);    /* it serves, and is not being replaced */
    void (*changed)(void *ctx); /* gtm_records_overlay says something else than is in force */
    const char *(*fault)(void *ctx, size_t zone); /* why that did not come into force, or NULL */
    /* What a canary answers from instead of `now`, or NULL. May be NULL. */
    const struct gtm_compiled *(*tried)(void *ctx);
    void *ctx;
};
struct gtm_records *gtm_records_new(const struct gtm_records_opts *opts); /* NULL: out of memory */
/* Before a hand-over, while the store is another process's: reads what that has saved. */
void gtm_records_peek(struct gtm_records *records);
/* The store is borrowed until the module stops. GTM_ENOMEM. */
int gtm_records_start(struct gtm_records *records, struct gtm_store *store) GTM_MUST_CHECK;
/* What is to be laid over the zone; borrowed until the loop goes on. NULL: nothing. */
struct gtm_overlay *gtm_records_overlay(const struct gtm_records *records, const char *zone);
void gtm_records_installed(struct gtm_records *records); /* other zones are in force */
/* Once the module has stopped and the store is closed, every change has been told how it ended. */
extern const struct gtm_module gtm_records_module;
/* Call this after that, and before the loop is freed. records may be NULL. */
void gtm_records_free(struct gtm_records *records);

/* --- reading; zones are named as in the intent --- */

struct gtm_record_set {
    struct dns_overlay_set dns; /* name, type, TTL, rdata */
    const char *owner;
    const char *note; /* the owner's own; "" = none */
    int64_t changed_ms;
};

/* The sets that this node knows of a zone, also of one that has left the intent, by name (RFC 4034
 * 6.1), then type. Borrowed until the loop goes on. */
size_t gtm_records_count(const struct gtm_records *records, const char *zone);
const struct gtm_record_set *gtm_records_at(const struct gtm_records *records, const char *zone,
                                            size_t i);
/* The place of the first set that is not before this name and type. */
size_t gtm_records_seek(const struct gtm_records *records, const char *zone, const uint8_t *name,
                        uint16_t type);
/* Why the set is kept but not answered; static. NULL: it is answered. */
const char *gtm_records_hidden(const struct gtm_records *records, const char *zone,
                               const struct gtm_record_set *set);
/* Can the zone be written to? Else GTM_ENOTFOUND or GTM_EUNSUPPORTED, and err says why. */
int gtm_records_takes(const struct gtm_records *records, const char *zone,
                      struct gtm_error *err) GTM_MUST_CHECK;

/* --- changing --- */

enum gtm_records_op {
    /* Prerequisites (RFC 2136 2.4): of the zone as it is answered, file and policies included,
     * before any step. Type DNS_TYPE_ANY: of the name. */
    GTM_RECORDS_IF_PRESENT = 0, /* with rdatas: the set is exactly these */
    GTM_RECORDS_IF_ABSENT,
    /* Steps, in their order. What is so already, or not there to be removed, is fine. */
    GTM_RECORDS_ADD,    /* to the set, which takes the TTL; a CNAME takes the place of a CNAME */
    GTM_RECORDS_SET,    /* the set is these */
    GTM_RECORDS_REMOVE, /* these; without rdatas the set; with DNS_TYPE_ANY all sets of the name */
    GTM_RECORDS_CLEAR   /* all of the owner's sets in the zone; has no name. The only step then */
};

struct gtm_records_step {
    enum gtm_records_op op;
    const uint8_t *name; /* wire, any case */
    uint16_t type;
    uint32_t ttl_s;
    const struct dns_rdata *rdatas; /* names not compressed; checked here */
    size_t count;
    const char *note; /* ADD, SET; NULL: it stays */
};

struct gtm_records_change {
    const char *zone;
    const char *owner;            /* whose the sets are, or become */
    const char *who, *role, *why; /* for the audit log; role and why may be NULL */
    bool take_over;               /* an admin's word: also sets of other owners */
    bool dry_run;
    const struct gtm_records_step *steps;
    size_t count;
};

/* How a change ended. Only after the first two is anything changed, and perhaps after the third. */
enum gtm_records_end {
    GTM_RECORDS_DONE = 0,    /* stored, and this node answers by it; also when nothing differs */
    GTM_RECORDS_LATE,        /* stored, but this node does not answer by it yet */
    GTM_RECORDS_UNAVAILABLE, /* the store, memory, too many that wait: try again */
    GTM_RECORDS_MALFORMED,   /* FORMERR */
    GTM_RECORDS_NO_ZONE,     /* NOTAUTH */
    GTM_RECORDS_OUTSIDE,     /* NOTZONE */
    GTM_RECORDS_NO_NAME,     /* NXDOMAIN */
    GTM_RECORDS_HAS_NAME,    /* YXDOMAIN */
    GTM_RECORDS_NO_SET,      /* NXRRSET */
    GTM_RECORDS_HAS_SET,     /* YXRRSET */
    /* REFUSED, all of them */
    GTM_RECORDS_STEERED,  /* a policy, group or alias answers there */
    GTM_RECORDS_OF_FILE,  /* the zone file has it */
    GTM_RECORDS_OF_OTHER, /* another owner has it */
    GTM_RECORDS_CLASH,    /* a CNAME beside other data; at or below a delegation or DNAME */
    GTM_RECORDS_RESERVED, /* SOA, NS at the top, DNAME, types of DNSSEC */
    GTM_RECORDS_CLOSED,   /* the zone takes none; what is stored is damaged */
    GTM_RECORDS_TOO_MUCH,
    GTM_RECORDS_NO_RULE, /* never the module's own word */
    GTM_RECORDS_ENDS
};
const char *gtm_records_end_word(enum gtm_records_end end); /* "done", "steered", "other_owner" … */

/* Borrowed for the call. */
struct gtm_records_result {
    enum gtm_records_end end;
    const struct gtm_error *err; /* unless DONE: a GTM_E* code, why, and what to do */
    size_t step;                 /* the one that is refused; SIZE_MAX: none in particular */
    uint32_t serial;             /* DONE: the zone's now, as in its text plus the changes */
    /* DONE, LATE: what differs, or in a dry run would. before NULL: it is new; after NULL: gone. */
    const struct gtm_records_diff {
        const struct gtm_record_set *before, *after;
    } * diffs;
    size_t diffs_count;
};
typedef void gtm_records_done_fn(void *arg, const struct gtm_records_result *result);

/* Whole or not at all. Copies everything. done comes once, perhaps from inside. */
void gtm_records_change(struct gtm_records *records, const struct gtm_records_change *change,
                        gtm_records_done_fn *done, void *arg);

/* Counts a change that the caller has refused by itself. */
void gtm_records_note_refusal(struct gtm_records *records, enum gtm_records_end end);

/* --- texts; any thread --- */

/* Rdata as a zone file has it, on one line; names without a final dot get origin (wire). Appends
 * the wire form to out. GTM_EPARSE, GTM_ENOMEM. */
int gtm_records_rdata_parse(uint16_t type, const char *text, const uint8_t *origin,
                            struct gtm_buf *out, struct gtm_error *err) GTM_MUST_CHECK;
/* Appends a text that the function above takes back. */
void gtm_records_rdata_text(uint16_t type, const struct dns_rdata *rdata, struct gtm_buf *out);
/* "A", "txt", "TYPE65280". False: there is no such type in zones. */
bool gtm_records_type_parse(const char *text, uint16_t *ret_type);

#endif
