/* SPDX-License-Identifier: Apache-2.0
 *
 * What is to come into force is first loaded and asked by a child process, so that a file which
 * crashes whoever loads it, never ends or eats all memory costs no query.
 *
 *     order, questions of what is in force ► `gtmd --trial`: loads, compiles, asks ► lines of JSON
 *     its time and memory are watched ◄┘          which file, which phase, each answer ◄┘
 *     ► refused, in words · passed: the caller loads the same bytes itself · answers are compared
 *
 * A trial judges nothing but that: what is merely wrong passes, and is found by the caller's load.
 * Where no child can be started everything passes, and a problem says so.
 *
 * There is one program and one set of limits, so the state is the process's: what failed lately,
 * and counters. Any thread; whatever tries waits for the child, so never the control thread, and
 * of its helpers only those of gtm/base/loop_long.h.
 *
 * A changed zone file is tried alone, unless the configuration has aliases. A transferred zone and
 * a pushed latency table are tried before they are saved. The child's queries are those of
 * gtm/traffic/publish/sample.h. It leaves no core file, and ends when gtmd ends.
 *
 * Starting a child costs a hundred times as much as a small zone. So small transferred zones go to
 * one shared child, one after another. That child can only pass a zone: after any other outcome,
 * and while it is stuck, the zone gets a child of its own, whose verdict counts.
 */
#ifndef GTM_CONFIG_TRIAL_TRIAL_H
#define GTM_CONFIG_TRIAL_TRIAL_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_TRIAL_OPTION "--trial"
#define GTM_TRIAL_SELF   "/proc/self/exe" /* also after an upgrade has replaced the file */
#define GTM_TRIAL_ASKERS 256

/* --- the process --- */

/* program: a constant; run with GTM_TRIAL_OPTION it calls gtm_trial_main. Until this is called
 * nothing is tried. Forgets all. SIGPIPE must be ignored. */
void gtm_trial_setup(const char *program);
/* The limits of this node file hold from now on. */
void gtm_trial_follow(const struct gtm_node *node);
/* A load of the process's own took so much processor time: a trial may take several times that. */
void gtm_trial_note_load(uint64_t cpu_ns);
/* What a trial has refused may still be on disk at the next start, so a refusal leaves a mark in
 * data_dir from now on. Before other threads start. */
void gtm_trial_marks_in(const char *data_dir);
/* Was there one? Then the start is to be tried. */
bool gtm_trial_marked(void);
/* The start has loaded all: the mark goes, unless something was refused again. */
void gtm_trial_started(void);
/* The process ends: trials are refused, those under way within moments. */
void gtm_trial_stop(void);
/* Ends the shared child if it has been idle for a second; with `now`, if it is idle. Whoever tries
 * transferred zones calls this regularly, and also after the threads that did so have ended: a
 * child dies with the thread that started it. The control thread may call it. */
void gtm_trial_end_shared(bool now);
/* The child's whole life; the exit code. */
int gtm_trial_main(void);

void gtm_trial_problems(struct gtm_problem_list *list);
void gtm_trial_metrics(struct gtm_metrics *m);

/* --- one text --- */

enum gtm_trial_text {
    GTM_TRIAL_YAML = 0, /* a cluster.yaml, as far as differences and lists of files read it */
    GTM_TRIAL_INTENT,   /* and as an intent, without the files that it names */
    GTM_TRIAL_NODE
};
/* May it be parsed? 0, or GTM_EPARSE with the words in err, whose file is `name`. Both are
 * remembered by the text's hash. */
int gtm_trial_text(enum gtm_trial_text kind, const char *name, const char *text, size_t len,
                   struct gtm_error *err) GTM_MUST_CHECK;

/* --- a load --- */

/* All borrowed until gtm_trial_end. */
struct gtm_trial_order {
    struct gtm_compiled *in_force;
    const struct gtm_intent *first; /* instead, at a start: then no zones, and no report */
    const char *data_dir;           /* NULL is fine with `zones` */
    const struct gtm_node *node;    /* its limits instead of those in force; or NULL */
    const char *intent_path;        /* NULL: the intent in force */
    /* Only these zones of the intent in force, each by itself. */
    const size_t *zones;
    size_t zones_count;
    /* Instead of what is on disk: the copy of the one zone, or the pushed table of `policy`. */
    const char *text, *policy;
    size_t len;
    const struct gtm_geo *geo; /* in force; or NULL */
    char *const *databases;    /* to be loaded instead */
    size_t databases_count;
    /* A zone file or table that fails is left out, and the rest tried without it; not one
     * beside intent_path. Databases always are. */
    bool spares;
    bool anew;                      /* somebody asks for it: also what failed lately is tried */
    bool compares;                  /* the answers, for the report */
    const struct dns_asker *askers; /* who asked lately */
    size_t askers_count;
};

struct gtm_trial;
/* Tries it. NULL with GTM_EPARSE or GTM_ENOMEM in err: refused. Else, until gtm_trial_end, the
 * calling thread can read none of the files that were left out (the error of the read has the
 * words), and one that has changed since is tried first. *ret_report (ret_report may be NULL) is
 * new in either case, or NULL: Trial in deploy/openapi.yaml. */
struct gtm_trial *gtm_trial_begin(const struct gtm_trial_order *order, struct gtm_json **ret_report,
                                  struct gtm_error *err);
/* May the order's databases be loaded? False with the words in err. */
bool gtm_trial_databases(const struct gtm_trial *trial, struct gtm_error *err);
void gtm_trial_end(struct gtm_trial *trial); /* on the same thread; NULL is fine */
/* Both, for who only wants to know: 0, or the code in err. */
int gtm_trial_once(const struct gtm_trial_order *order, struct gtm_error *err) GTM_MUST_CHECK;

#endif
