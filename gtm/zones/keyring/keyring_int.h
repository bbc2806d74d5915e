/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of keyring.h share. Control thread.
 */
#ifndef GTM_ZONES_KEYRING_KEYRING_INT_H
#define GTM_ZONES_KEYRING_KEYRING_INT_H

#include "gtm/base/map.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/secret.h"
#include "gtm/zones/keyring/keyring.h"
#include "gtm/zones/keyring/record_int.h"

#define KEYRING__ZONE_PREFIX   "zone/"
#define KEYRING__SIGNED_PREFIX "signed/"
#define KEYRING__SECRET_NAME   GTM_SECRET_OF_ZONE
#define KEYRING__KEY_BYTES     (GTM_STORE_KEY_MAX + 1)
#define KEYRING__NAME_MAX      400 /* of a zone, with its escapes */
#define KEYRING__ZONES_MAX     (2 * (size_t)GTM_ZONES_MAX)
#define KEYRING__ALONE_MAX     ((size_t)1000) /* standalone: a commit rewrites all the store */
#define KEYRING__PAGES         16             /* of a node's report */
#define KEYRING__DS_MAX        20

/* What the store has of a zone, against this node's record. */
enum keyring__stored {
    KEYRING__SAME = 0,
    KEYRING__BEHIND,  /* nothing, something earlier, or something damaged: it is put back */
    KEYRING__FOREIGN, /* keys of another origin */
    KEYRING__LATER    /* what a later version wrote */
};

/* What a name server serves of a zone. */
struct keyring__word {
    bool answers, whole;
    uint64_t step;
    uint32_t longest_ttl_s;
    int64_t first_end_s;
    bool keyless; /* it cannot sign */
    uint32_t cached_s;
};

/* Lives as long as the keyring. Texts are owned; NULL = none. */
struct keyring__zone {
    char *name;
    struct keyring__record *record; /* NULL: none was ever read */
    uint64_t got_ms;                /* monotonic, as all times here that do not say otherwise */
    uint64_t stepped_ms;            /* when this node got the record's step */

    /* keys.c */
    bool opened;
    struct dns_key *keys[POLICY_KEYROLL_KEYS_MAX]; /* in the record's order once opened */
    const struct dns_keyset *keyset;
    bool could_sign; /* in this process */
    char *unusable;

    /* store.c */
    enum keyring__stored stored;
    const char *lacks; /* of KEYRING__BEHIND; constant */
    bool apart; /* of it: this node's later record may come from a time as a standalone node */
    bool held;  /* and is not put back, for others sign by the store's */
    int64_t record_revision, secret_revision;
    bool followed;
    struct keyring__write *writing;
    uint64_t write_after_ms;
    unsigned write_failures;

    /* disk.c */
    bool unsaved, keep_file; /* keep_file: it is put aside, not replaced */
    int64_t file_bytes;
    char *damage, *save_error, *mended;
    uint64_t mended_ms;

    /* steps.c, reports.c */
    enum policy_keyroll_for waits_for;
    uint64_t waits_since_ms;
    struct keyring__word told;
};

struct keyring__server {
    char name[POLICY_KEYROLL_NAME_BYTES], secret_key[16]; /* its id; "" = it has none */
    bool here, reports, public_only;
    struct keyring__page {
        int64_t revision;
        struct gtm_map *words;
    } pages[KEYRING__PAGES];
};

struct gtm_keyring {
    struct gtm_keyring_opts opts;
    struct gtm_keyring_parts parts; /* store NULL: not started, or stopped */
    char *folder;
    struct gtm_map *by_name;
    struct keyring__zone **zones;
    size_t zones_count, zones_cap;
    struct gtm_store_watch *watches[4];
    struct gtm_timer *soon;
    bool changed; /* the signer is to be told */

    struct gtm_secret_key secret_key;
    struct gtm_error secret_key_error; /* code 0: it is loaded */
    uint64_t secret_key_look, retried_ms;

    bool saving, probing;
    unsigned save_failures, writes;
    uint64_t save_after_ms, probed_ms;
    size_t round_at, check_at;

    struct gtm_map *roster; /* of struct keyring__server */
    bool roster_stale, report_stale, reporting;
    unsigned reports_in_a_row;
    uint64_t report_after_ms, ends_told_ms;
    struct policy_keyroll_server *servers; /* room for one world */
    size_t servers_cap;

    /* ready.c */
    bool unready;
    size_t faulty_zones;
    uint64_t faulty_ms; /* since when it is that many */

    struct keyring__job *waiting; /* orders that are tried again */
    uint64_t steps, put_back;
};

/* --- keyring.c --- */

uint64_t keyring__now_ms(const struct gtm_keyring *k);
/* make: NULL only without memory or room. */
struct keyring__zone *keyring__zone(struct gtm_keyring *k, const char *name, bool make);
const struct gtm_zone_conf *keyring__conf(const struct gtm_keyring *k, const char *zone);
/* Does the zone have another signer's signatures, and no `dnssec`? NULL: no. */
bool keyring__comes_signed(const struct gtm_keyring *k, const struct gtm_zone_conf *conf);
bool keyring__signs(const struct keyring__zone *z); /* NULL: no */
bool keyring__has_key(const struct policy_keyroll *roll, const uint8_t *ds);
bool keyring__is_name_server(const struct gtm_keyring *k);
void keyring__soon(struct gtm_keyring *k);
void keyring__set_text(char **at, const char *text);
/* Takes record, which is this node's from now on. */
void keyring__adopt(struct gtm_keyring *k, struct keyring__zone *z, struct keyring__record *record);
/* Something was lost, and is had again from elsewhere. */
void keyring__mended(struct gtm_keyring *k, struct keyring__zone *z, const char *text);

/* --- keys.c --- */

void keyring__load_secret_key(struct gtm_keyring *k);
/* Makes z->keys and z->keyset, or z->unusable; nothing when that is done. */
void keyring__open(struct gtm_keyring *k, struct keyring__zone *z);
void keyring__close(struct keyring__zone *z);
/* The record's secret is not the one for this node to keep, and its keys can make that one. */
bool keyring__needs_secret(struct gtm_keyring *k, struct keyring__zone *z);
struct keyring__fresh {
    struct dns_key *key;
    const char *hook;
};
struct keyring__change {
    struct policy_keyroll roll;
    bool begun;
    const struct keyring__fresh *fresh;
    size_t fresh_count;
};
/* The record that follows z's. NULL with err. */
struct keyring__record *keyring__compose(struct gtm_keyring *k, struct keyring__zone *z,
                                         const struct keyring__change *change,
                                         struct gtm_error *err);

/* --- disk.c --- */

void keyring__read_files(struct gtm_keyring *k);
/* The zone's file, if it is better than what is in memory. */
void keyring__read_again(struct gtm_keyring *k, struct keyring__zone *z);
void keyring__save(struct gtm_keyring *k);
void keyring__check_a_file(struct gtm_keyring *k);
char *keyring__file_path(const struct gtm_keyring *k, const char *zone); /* new */

/* --- store.c --- */

bool keyring__store_fresh(const struct gtm_keyring *k);
/* Takes what the store has, if that is newer. NULL: there is no such zone. */
struct keyring__zone *keyring__follow(struct gtm_keyring *k, const char *zone);
int keyring__watch(struct gtm_keyring *k);
void keyring__put_back(struct gtm_keyring *k, struct keyring__zone *z);
void keyring__probe(struct gtm_keyring *k);

struct keyring__write {
    struct gtm_keyring *keyring;
    struct keyring__zone *zone;
    struct keyring__record *record; /* taken */
    bool as_leader, on_its_way;
    const char *verb, *who, *role, *why; /* for the audit chain; verb NULL: no entry */
    void (*done)(void *arg, const struct gtm_error *err); /* or NULL; code 0: it is in force */
    void *arg;
};
/* One at a time for a zone. done comes once, perhaps from inside. */
void keyring__write(const struct keyring__write *write);
/* Standalone: the file of zone->writing is written, or err says why not. */
void keyring__filed(struct keyring__zone *z, const struct gtm_error *err);

/* --- reports.c --- */

void keyring__report(struct gtm_keyring *k);
void keyring__read_roster(struct gtm_keyring *k);
void keyring__free_roster(struct gtm_keyring *k);
struct keyring__word keyring__word_of(struct gtm_keyring *k, struct keyring__server *server,
                                      const struct keyring__zone *z);
/* Deletes what a node has reported, as it is seen. */
int keyring__forget(struct gtm_keyring *k, const char *node, const struct gtm_audit_entry *entry,
                    gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* --- steps.c --- */

struct keyring__world {
    struct policy_keyroll_world world; /* its servers are good until the next one is made */
    struct policy_keyroll_ds ds[KEYRING__DS_MAX];
    bool watches, seen;  /* the parent */
    const char *failure; /* of the last look at it */
    bool own_parent;     /* what was seen is the parent zone as this node serves it */
    char other[300];     /* world.others.who */
};
int keyring__world(struct gtm_keyring *k, const struct keyring__zone *z,
                   struct keyring__world *ret) GTM_MUST_CHECK; /* GTM_ENOMEM */
void keyring__ask_parent(struct gtm_keyring *k, const struct keyring__zone *z);
void keyring__round(struct gtm_keyring *k);

/* --- others.c --- */

/* Sets w->world.others, when the rest of the world is made. */
void keyring__add_others(const struct gtm_keyring *k, const struct keyring__zone *z,
                         struct keyring__world *w);

/* --- show.c --- */

/* What a zone waits for, in words. */
struct keyring__outlook {
    struct policy_keyroll_wait wait;
    bool ds_ready;
    char waits_for[GTM_ERROR_TEXT_BYTES], next[2 * GTM_ERROR_TEXT_BYTES];
};
void keyring__outlook(struct gtm_keyring *k, const struct keyring__zone *z,
                      const struct keyring__world *w, struct keyring__outlook *ret);
/* Will the parent have to change its DS, and has not been seen or said to? */
bool keyring__needs_registrar(const struct policy_keyroll *roll);
const char *keyring__key_phase(const struct policy_keyroll *roll, size_t key);
struct gtm_json *keyring__show(struct gtm_keyring *k, const struct keyring__zone *z);

/* --- orders.c, order_*.c --- */

struct keyring__job {
    struct keyring__job *next;
    struct gtm_keyring *keyring;
    struct gtm_keyring_order order;
    gtm_keyring_done_fn *done;
    void *arg;
    unsigned tries;
    uint64_t again_ms;
    uint8_t apex[255];
    /* The keys that it brings: those given, then those made. */
    struct keyring__fresh fresh[GTM_KEYRING_GIVEN_MAX + 2];
    enum policy_keyroll_job jobs[GTM_KEYRING_GIVEN_MAX + 2];
    size_t fresh_count, to_make;
    unsigned algorithm;
    unsigned tags[POLICY_KEYROLL_KEYS_MAX]; /* that the zone has */
    size_t tags_count;
    bool has_keys;
    char *folder; /* of a backup */
    char said[GTM_ERROR_TEXT_BYTES];
    struct gtm_error err;
};
/* Answers with job->err, or else with item (taken), and frees. */
void keyring__finish(struct keyring__job *job, struct gtm_json *item, bool changed);
void keyring__try_again(struct gtm_keyring *k);
/* Each returns 0 or the code of job->err. */
int keyring__take_given(struct keyring__job *job);
/* Sets to_make, jobs and algorithm. */
int keyring__plan_keys(struct keyring__job *job, const struct keyring__zone *z);
void keyring__make_keys(void *job); /* any thread */
int keyring__may_seal(struct keyring__job *job);
void keyring__backup(struct keyring__job *job, struct keyring__zone *z);

/* Hooks of gtm_keyring_module. */
void keyring__problems(void *self, struct gtm_problem_list *list);
void keyring__problems_own(void *self, struct gtm_problem_list *list);
void keyring__metrics(void *self, struct gtm_metrics *m);

#endif
