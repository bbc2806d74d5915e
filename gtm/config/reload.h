/* SPDX-License-Identifier: Apache-2.0
 *
 * From files to answers: reads the node file, the intent and the geography, compiles them on a
 * helper thread, and installs the result whole or not at all. The start uses it too. One runs at a
 * time; requests that come meanwhile share the next. Databases and zone files are watched: a
 * changed file is loaded by itself, a zone file without anything else. The control thread only.
 *
 * All but the start is tried by a child process first (gtm/config/trial); what that does not
 * survive counts as a wrong file.
 *
 * Failure modes: an operator's reload is whole or not at all: a wrong file keeps everything as it
 * is. The start, a revision of the cluster, and what changes by itself take what is fine, and each
 * thing that is wrong as it was good last (gtm/traffic/publish/good.h). All findings are kept for
 * `problems`. A geography database that is missing or broken keeps the last good one; with none,
 * every client is at the unknown place, and the policies' default order decides.
 */
#ifndef GTM_CONFIG_RELOAD_H
#define GTM_CONFIG_RELOAD_H

#include "gtm/base/clock.h"
#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/base/faults.h"
#include "gtm/base/loop.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"

#include <stdbool.h>
#include <stdint.h>

struct gtm_reload;
struct gtm_json;
struct gtm_signer;
struct gtm_signing;

/* --- what it needs --- */

/* What else a node reads for its node file, such as certificates: only the owner knows it. */
struct gtm_reload_beside;

/* How a job of configuration ended. */
struct gtm_reload_end {
    bool first; /* that of the start; else an operator's, or a revision */
    int code;   /* 0: in force */
    /* With code 0 what it goes on without; else why it is not in force. */
    const struct gtm_diags *findings;
};

enum gtm_reload_news {
    GTM_RELOAD_NEWS_ZONES = 0, /* other texts of zones */
    GTM_RELOAD_NEWS_ALL        /* another intent, geography or node file, or a compile anew */
};

/* What the owner does about it, in the order of a job. `accept` runs on a helper thread, all else
 * on the loop's. */
struct gtm_reload_calls {
    /* Only while this is true a job begins: not while starting, stopping or handing over. */
    bool (*serves)(void *ctx);
    /* The configuration is being read again. */
    void (*begins)(void *ctx);
    /* Reads what belongs to the node file beside it. refused: takes errors, which keep the whole
     * configuration from coming into force; NULL: nothing is refused. */
    struct gtm_reload_beside *(*accept)(void *ctx, const struct gtm_node *node,
                                        struct gtm_diags *refused);
    /* `now` is the new one. Puts in force what accept read (NULL: it was not asked), before anybody
     * is told. node_read: the node file was read again. */
    void (*use)(void *ctx, struct gtm_reload_beside *beside, bool node_read);
    /* All is in force: for those who go by it. */
    void (*installed)(void *ctx, enum gtm_reload_news news);
    /* Of the start, an operator's reload or a revision, unless it was dry. After a start with code
     * 0 the node is to serve; with another it cannot. */
    void (*ended)(void *ctx, const struct gtm_reload_end *end);
    /* Any job but one of zones is over, and who waited for it has been told. */
    void (*told)(void *ctx);
    void (*drop)(struct gtm_reload_beside *beside); /* NULL is fine */
    /* Who asked lately, for a trial; returns how many. May be NULL. */
    size_t (*askers)(void *ctx, struct dns_asker *ret, size_t most);
    /* What is to be laid over the zone, borrowed; or NULL. May be NULL. */
    struct gtm_overlay *(*overlay)(void *ctx, const char *zone);
};

/* All borrowed until gtm_reload_free. */
struct gtm_reload_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    struct gtm_faults *faults;
    /* Replaced whole by each install; its owner exchanges no more of it than the settings. The node
     * is there, the intent before the first job. */
    struct gtm_in_force *now;
    const struct gtm_cookie_secrets *cookies; /* what the nodes share now; the loop's thread */
    struct gtm_signer *signer;                /* NULL: nothing is signed */
    const char *node_path;
    const struct gtm_reload_calls *calls;
    void *ctx;
};

/* Where a configuration comes into force, and what is told of it. Borrowed as well; they come with
 * gtm_reload_first, because a store is opened only after gtm_reload_prepare. */
struct gtm_reload_parts {
    struct gtm_state *state;
    struct gtm_publisher *publisher;
    struct gtm_events *events;
    struct gtm_copies *copies;
};

/* --- what comes of it --- */

struct gtm_reload_result {
    int code;                        /* 0 = installed (or would be), GTM_EPARSE = findings, … */
    bool changed;                    /* the intent differs from the one before */
    const struct gtm_diags *diags;   /* all findings */
    const char *sha256;              /* of the intent read; "" when it could not be */
    const struct gtm_intent *intent; /* that one, borrowed; or NULL */
    struct gtm_compiled *compiled;   /* of it, the same */
    struct gtm_signing *signing;     /* of that, for a canary; the same */
    /* Of an operator's reload: what differs (gtm_intent_compare, with what zones and tables lost),
     * and of that what needs `allow`: then the code is GTM_EBLOCKED unless it is dry. Borrowed. */
    const struct gtm_json *diff, *mass;
    const struct gtm_json *trial; /* its report (gtm/config/trial/trial.h), borrowed; or NULL */
};
typedef void (*gtm_reload_done_fn)(void *arg, const struct gtm_reload_result *result);

/* What the last attempts came to. */
struct gtm_reload_status {
    bool config_ok;         /* the last reload of the configuration went well */
    int64_t config_ok_ms;   /* Unix time of the last that did */
    int64_t config_fail_ms; /* since when not */
    char config_error[512]; /* its first finding */
    bool config_held;       /* … is that too much would go */
    bool geo_ok;            /* the databases as they are now are in force */
    int64_t geo_fail_ms;
    char geo_error[512];
    bool running;
};

/* NULL: out of memory. */
struct gtm_reload *gtm_reload_new(const struct gtm_reload_opts *opts);
void gtm_reload_free(struct gtm_reload *reload); /* NULL is fine */
/* A job is on a helper thread. */
bool gtm_reload_running(const struct gtm_reload *reload);

/* Would a job begin now? */
bool gtm_reload_serves(const struct gtm_reload *reload);

/* The start: compiles the intent in `now` with the geography, and puts it in force. The call
 * `ended` says later how that went, or at once when there is no memory for it. */
void gtm_reload_first(struct gtm_reload *reload, const struct gtm_reload_parts *parts);
/* The start of a process that replaces another: does the work of gtm_reload_first at once, waiting
 * for it; gtm_reload_first then only puts it in force. False: it cannot work; the findings are
 * new in *ret_why. */
bool gtm_reload_prepare(struct gtm_reload *reload, struct gtm_diags *ret_why);
/* The start goes on with the intent that was good last, because the one in cluster_file is wrong
 * (why). A problem until a reload goes well. */
void gtm_reload_intent_fault(struct gtm_reload *reload, const char *why);
/* The same because too much would go. */
void gtm_reload_intent_held(struct gtm_reload *reload, const char *why);
/* The text of the intent's zone has changed: loads just that zone, soon. What is wrong with it is
 * kept for `problems`, and the old zone stays. */
void gtm_reload_zone(struct gtm_reload *reload, size_t zone);
/* What is wrong with the text of the zone as it is now, or what is doubtful (*ret_warning); NULL =
 * nothing. since: Unix time. */
const char *gtm_reload_zone_error(const struct gtm_reload *reload, size_t zone, bool *ret_warning,
                                  int64_t *ret_since_ms);
/* Is that because the zone's file lost too much? */
bool gtm_reload_zone_held(const struct gtm_reload *reload, size_t zone);
/* The call `overlay` may say something else than is in force: lays that over its zones, soon.
 * Nothing is read, compiled or tried for it. What failed before is tried again. */
void gtm_reload_overlays(struct gtm_reload *reload);
/* Why the last one for the intent's zone did not come into force; NULL: it did. */
const char *gtm_reload_overlay_error(const struct gtm_reload *reload, size_t zone);
/* An operator's: reads everything again. */
struct gtm_reload_order {
    bool dry;    /* only checks */
    bool allow;  /* also when very much is removed */
    size_t most; /* of the differences that are told; 0 = the usual */
};
int gtm_reload_order(struct gtm_reload *reload, const struct gtm_reload_order *order,
                     gtm_reload_done_fn done, void *arg) GTM_MUST_CHECK;
/* Reads everything again; dry = only checks. done (may be NULL) is called once, later. GTM_ELIMIT
 * when too many wait, GTM_ENOMEM. */
int gtm_reload_request(struct gtm_reload *reload, bool dry, gtm_reload_done_fn done,
                       void *arg) GTM_MUST_CHECK;
/* The same with the intent of this path (copied) instead of the one in force: a revision that came
 * from the cluster, or a proposal (dry). */
int gtm_reload_intent(struct gtm_reload *reload, const char *path, bool dry,
                      gtm_reload_done_fn done, void *arg) GTM_MUST_CHECK;
/* In dry, for a rollback: what earlier versions let pass is only a warning. */
int gtm_reload_stored(struct gtm_reload *reload, const char *path, gtm_reload_done_fn done,
                      void *arg) GTM_MUST_CHECK;
/* In dry, but with its zones signed: a canary is to answer from it. */
int gtm_reload_canary(struct gtm_reload *reload, const char *path, gtm_reload_done_fn done,
                      void *arg) GTM_MUST_CHECK;
/* Serving again after a hand-over that failed: begins what came meanwhile. */
void gtm_reload_resume(struct gtm_reload *reload);
/* Compiles what is in force again: for what the compile reads besides the configuration, the pushed
 * tables of latencies. done and errors as in gtm_reload_request. */
int gtm_reload_again(struct gtm_reload *reload, gtm_reload_done_fn done, void *arg) GTM_MUST_CHECK;
const struct gtm_reload_status *gtm_reload_status(const struct gtm_reload *reload);
/* What is wrong with configuration, geography and zone files. */
void gtm_reload_problems(const struct gtm_reload *reload, const struct gtm_in_force *now,
                         struct gtm_problem_list *list);

#endif
