/* SPDX-License-Identifier: Apache-2.0
 *
 * How a module reads, writes and cleans up its JSON documents in the store.
 *
 * Two rules hold for every commit to a key that keys.c marks as a document, whoever makes it:
 * - A value that is no JSON does not block a writer. The node's copy of etcd does not show such a
 *   value, so the commit replaces it if it expects the revision that the copy does show.
 * - A document with a later "v" is neither replaced nor deleted: the commit is refused with
 *   GTM_EUNSUPPORTED.
 * A key whose damaged value must not pass for an absent one gets only the second rule, or none.
 *
 * All functions belong to the store's thread.
 */
#ifndef GTM_COORD_DOCS_H
#define GTM_COORD_DOCS_H

#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/coord/store.h"

struct gtm_audit_entry;
struct gtm_clock;
struct gtm_lead;

/* --- reading --- */

/* Returns the document as new JSON, or NULL if it is absent, is no JSON or has a later "v".
 * ret_revision (may be NULL) receives the revision that a write has to expect. */
struct gtm_json *gtm_doc_read(const struct gtm_store *store, const char *key,
                              int64_t *ret_revision);

/* The revision that a write of key has to expect: GTM_STORE_ABSENT if the key is not there. */
int64_t gtm_doc_revision(const struct gtm_store *store, const char *key);
/* One whole number of a document, without the cost of parsing the rest. 0 if there is none. */
int64_t gtm_doc_number(const char *text, size_t len, const char *member);

/* A document that is parsed once for each revision. All-zero means absent. The owner frees `json`.
 */
struct gtm_doc {
    struct gtm_json *json; /* as gtm_doc_read returns it */
    int64_t revision;
};
/* Brings doc up to date with the store. Returns true if `json` was replaced. */
bool gtm_doc_follow(struct gtm_doc *doc, const struct gtm_store *store, const char *key);

/* Whether a later version of gtm wrote this value. */
bool gtm_doc_is_later(const char *text, size_t len);

/* --- writing --- */

#define GTM_DOC_SEEN (-2) /* expect: the revision that the node's copy shows now */

struct gtm_doc_write {
    const char *key;
    /* The new value is `text` or `json`. If both are NULL, building it has run out of memory. */
    const char *text;
    const struct gtm_json *json;
    bool remove;                         /* delete the key instead */
    int64_t expect;                      /* as in struct gtm_store_change, or GTM_DOC_SEEN */
    bool leased;                         /* as in struct gtm_store_change */
    const struct gtm_lead *lead;         /* if set, the commit holds only while this node leads */
    const struct gtm_audit_entry *audit; /* if set, it is part of the commit */
    const struct gtm_store_change *more; /* further changes of the same commit */
    size_t more_count;
};

/* For a commit of several keys. Borrows key and text. */
struct gtm_store_change gtm_doc_put(const char *key, const char *text, int64_t expect);

/* Makes one commit, and copies everything. Errors and done are those of gtm_store_commit;
 * GTM_ESTATE also means that this node does not lead. Use it when done must be called in any case,
 * for example to answer a request. */
int gtm_doc_commit(struct gtm_store *store, const struct gtm_doc_write *write,
                   gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* Removes from `changes` those that would replace or delete a later document, and returns how many
 * are left. Use it for changes that must not hold up their commit and that guard nothing else. */
size_t gtm_doc_spare_later(const struct gtm_store *store, struct gtm_store_change *changes,
                           size_t count);

/* The node's copy can hide a value that no rule replaces: when the copy is full, or when etcd holds
 * more junk than the node keeps track of. Every write that expects a revision then conflicts. A
 * writer that tries again calls this after each conflict, with a struct that began as all zero. It
 * returns true once several writes have conflicted although the copy showed no change of key. */
struct gtm_doc_conflicts {
    int64_t revision;
    unsigned count;
};
bool gtm_doc_is_stuck(struct gtm_doc_conflicts *conflicts, const struct gtm_store *store,
                      const char *key);

/* The requests that one module has under way. The module embeds it and sets `store` and `module`.
 * It must not move while a request is under way. */
struct gtm_docs {
    struct gtm_store *store;
    const char *module; /* for the log; static */
    /* Optional: after a failed write its key stays busy for pause_ms of this clock. */
    uint64_t pause_ms;
    const struct gtm_clock *clock;
    struct coord__request *requests;
    struct gtm_map *writes; /* key → its last write, while that makes it busy */
    struct gtm_map *strays; /* key → when a sweep first found it unwanted */
    struct gtm_log_limit failures;
};
/* Nobody is called back after this, while commits under way go on. It may be called before or
 * after gtm_store_close, and with a struct that is all zero. */
void gtm_docs_close(struct gtm_docs *docs);

/* As gtm_doc_commit, but done is not called after gtm_docs_close. If done is NULL, failures other
 * than conflicts are logged. */
int gtm_docs_write(struct gtm_docs *docs, const struct gtm_doc_write *write,
                   gtm_store_done_fn *done, void *arg);
/* As gtm_store_fetch, but done is not called after gtm_docs_close. */
int gtm_docs_fetch(struct gtm_docs *docs, const char *from, const char *to, size_t limit,
                   gtm_store_fetch_fn *done, void *arg) GTM_MUST_CHECK;
/* Whether the last write of key is unanswered, or failed less than pause_ms ago, and the key has
 * not changed since, so that another write would be in vain. With a NULL key: whether any request
 * is unanswered. */
bool gtm_docs_busy(const struct gtm_docs *docs, const char *key);

/* --- cleaning up --- */

struct gtm_docs_sweep {
    const char *prefix;
    bool (*stays)(void *ctx, const struct gtm_store_entry *entry); /* asked about every key */
    void *ctx;
    /* If grace_ms is set, a key goes only when sweeps have found it unwanted for so long. */
    uint64_t grace_ms, now_ms;              /* monotonic */
    const struct gtm_lead *lead;            /* as in struct gtm_doc_write */
    const struct gtm_store_change *only_if; /* a further guard, or NULL */
};
/* Deletes the keys that do not stay, each only at the revision that was seen, and as many as fit
 * into one commit. It does nothing while the last sweep of the prefix is unanswered. A failure is
 * logged, also after gtm_docs_close, and the next sweep finds the keys again. */
void gtm_docs_sweep(struct gtm_docs *docs, const struct gtm_docs_sweep *sweep);

#endif
