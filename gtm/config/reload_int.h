/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of reloading (gtm/config/reload*.c) share and nobody else includes.
 */
#ifndef GTM_CONFIG_RELOAD_INT_H
#define GTM_CONFIG_RELOAD_INT_H

#include "gtm/config/reload.h"
#include "gtm/config/trial/trial.h"
#include "gtm/traffic/signer/signer.h"

struct gtm__waiter {
    struct gtm__waiter *next;
    bool dry, canary, again;
    bool stored; /* an earlier revision, which was accepted then */
    bool allow;  /* a mass delete */
    size_t most;
    char *path; /* of the intent; NULL: the usual one */
    gtm_reload_done_fn done;
    void *arg;
};

enum gtm__job_kind {
    GTM__JOB_FIRST = 0, /* the start */
    GTM__JOB_CONFIG,    /* node file, intent and what they name */
    GTM__JOB_AGAIN,     /* the same once more: another pushed table */
    GTM__JOB_GEO,       /* a changed database */
    GTM__JOB_ZONES,     /* changed zone files */
    GTM__JOB_OVERLAYS   /* changed records beside them */
};

/* All fields are the job's own while it is worked on. Of the reload a helper thread reads what
 * never changes (opts, the pointers in parts), and the node in force, which only the install of a
 * job replaces: one runs at a time. */
struct gtm__job {
    struct gtm_reload *reload;
    bool first, config, again, dry, canary, allow, stored;
    size_t most;                  /* of them */
    struct gtm_json *diff, *mass; /* see struct gtm_reload_result */
    bool blocked;                 /* too much would go */
    bool strict; /* what is wrong stops it; else it goes on without, and faults has what it is */
    char *node_path, *data_dir;
    const char *intent_path;   /* the first waiter's: to read instead of the usual, or NULL */
    struct gtm_node *node;     /* read again, or NULL */
    struct gtm_intent *intent; /* read again, or a reference on the present one */
    struct gtm_settings *settings;
    struct gtm_settings *settings_now; /* a reference on those in force, or NULL */
    struct gtm_cookie_secrets cookies; /* what the nodes shared when the job began */
    struct gtm_reload_beside *beside;  /* of `accept` */
    struct gtm_geo *geo; /* a reference on the present one, then what the compile used */
    bool geo_new, geo_failed;
    struct gtm_error geo_error;
    struct gtm_geo_print print; /* of the files that this job saw */
    struct gtm_geo_print faults_print;
    struct gtm_compiled *shown;    /* in force when it began, or NULL */
    struct gtm_compiled *previous; /* that without overlays */
    struct gtm_compiled *compiled;
    bool overlays_only;
    bool laid;                     /* overlays have been asked for, for compiled */
    bool spared;                   /* some have been exchanged for those in force */
    struct gtm_overlay **overlays; /* those, by zone */
    size_t overlays_count;
    struct gtm_map *signed_zones; /* see struct gtm_compile_opts */
    struct gtm_signing *signing;  /* of compiled, or NULL */
    char **refused;               /* the start, by zone: see gtm_compile_accepted; or NULL */
    bool compile_due;             /* since that has changed */
    unsigned recompiles;
    struct gtm_state_next *outline; /* of the state, for the same intent */
    size_t *zones;                  /* GTM__JOB_ZONES: indexes of the intent's zones, ascending */
    bool *zones_loaded;
    size_t zones_count;
    struct gtm_diags diags, faults;
    struct gtm_trial *trial; /* while it is worked on, or NULL */
    struct gtm_json *report; /* of that */
    char *tried_path;        /* these two are lent to it */
    size_t *tried_zones;
    struct dns_asker askers[GTM_TRIAL_ASKERS];
    size_t askers_count;
    char *intent_fault; /* the start: why the intent is the one that was good last */
    struct gtm__waiter *waiters;
};

/* What is wrong with a zone's file, by index of the intent's zones. */
struct gtm__zone_note {
    bool due;  /* its file changed */
    bool held; /* the error is that it lost too much */
    char *error, *warning;
    int64_t error_ms, warning_ms;
    bool overlay_due;
    char *overlay_error;
};

struct gtm_zonewatch;

struct gtm_reload {
    struct gtm_reload_opts opts;
    struct gtm_reload_parts parts; /* all NULL before gtm_reload_first */
    struct gtm_in_force *now;      /* opts.now */
    struct gtm_timer *watch;
    struct gtm_timer *zones_soon; /* so that zones that become due together share a job */
    struct gtm_reload_status status;
    bool geo_due;              /* a changed database was seen */
    struct gtm_geo_print seen; /* of the last load, also a failed one */
    struct gtm_geo_print pending;
    struct gtm_geo_print faults_seen, faults_pending; /* of secrets and tables */
    uint64_t kept_ms;                 /* monotonic: when keeping copies was tried again last */
    struct gtm_geo_print config_seen; /* the cluster_file, when it was looked at last */
    struct gtm__waiter *waiting;
    unsigned waiting_count;
    struct gtm__zone_note *zones; /* of the intent in force */
    size_t zones_count, zones_due;
    bool overlays_due;
    struct gtm_zonewatch *zonewatch; /* NULL: no inotify */
    struct gtm__job *signs;          /* the job whose signing is on a helper thread, or NULL */
    struct gtm__job *prepared;       /* worked on before gtm_reload_first, or NULL */
};

/* reload_job.c */
struct gtm__job *gtm__job_new(struct gtm_reload *reload, enum gtm__job_kind kind);
void gtm__job_free(struct gtm__job *job); /* NULL is fine */
void gtm__job_work(void *job);            /* helper thread */
/* What the node file may not change without a restart. */
void gtm__job_check_node(struct gtm__job *job, const struct gtm_node *now);
void gtm__job_note_geo(struct gtm__job *job);
void gtm__job_note_config(struct gtm__job *job, int code);
/* Puts what the job made in force: all of it or nothing. */
int gtm__job_install(struct gtm__job *job);

/* reload_trial.c: helper thread. False: it is not to be loaded, and diags says why. */
bool gtm__job_load_node(struct gtm__job *job);
/* Also sets `print`, and geo_failed when the databases are not to be loaded. */
bool gtm__job_try(struct gtm__job *job, const struct gtm_node *node, const char *path);
bool gtm__job_try_zones(struct gtm__job *job);

/* reload_overlays.c */
bool gtm__job_lay_due(struct gtm__job *job); /* whenever it has another compile */
void gtm__job_lay(void *job);                /* helper thread */
/* When its signing is through: a zone that cannot be signed with its new overlay gets the one in
 * force, which holds up nothing. True: it is to be laid and signed again. */
bool gtm__job_spare_overlays(struct gtm__job *job);
void gtm__job_not_laid(struct gtm__job *job);
void gtm__job_drop_overlays(struct gtm__job *job);
void gtm__overlays_done(struct gtm__job *job);

/* reload_sign.c */
/* Of a job of zones, those that are wrong have stayed as they were. */
bool gtm__job_goes_on(const struct gtm__job *job);
bool gtm__job_sign_due(struct gtm__job *job);  /* after the work, and after each round of: */
void gtm__job_recompile(struct gtm__job *job); /* helper thread: by `refused` */
void gtm__job_sign(void *job);                 /* helper thread */
/* When no more is due. False: it is not to come into force, and diags says why. */
bool gtm__job_signed(struct gtm__job *job);
void gtm__job_offer(const struct gtm__job *job); /* right before the publisher gets it */

/* reload_losses.c */
/* Helper thread: compares with what is in force, and blocks what removes too much. */
void gtm__job_compare(struct gtm__job *job);
/* Every few seconds: a file that was held and is as before again is no problem any more. */
void gtm__config_look(struct gtm_reload *reload);

/* reload_zones.c */
/* Moves the zones that are due into the job; false: out of memory. */
bool gtm__zones_take(struct gtm_reload *reload, struct gtm__job *job);
/* Helper thread: loads them. */
void gtm__zones_work(struct gtm__job *job);
/* Puts the loaded ones in force and notes what is wrong with the others. */
void gtm__zones_done(struct gtm__job *job);
/* Another intent or compile is in force: forgets notes, compares serials with those before, and
 * watches the files it names. */
void gtm__zones_follow(struct gtm_reload *reload, const struct gtm_compiled *before);
void gtm__zones_free(struct gtm_reload *reload);
/* Every few seconds: have files of wrong zones changed? */
void gtm__zones_look(struct gtm_reload *reload);
/* reload_job.c */
void gtm__reload_event(const struct gtm_reload *reload, enum gtm_event_type type,
                       enum gtm_log_level level, const char *subject, const char *cause);
/* reload_faults.c */
/* Tells which secrets and tables of what is in force now are not what their files say. */
void gtm__faults_tell(struct gtm_reload *reload);
/* Some are not, and files have changed since they were read? Called every few seconds. */
bool gtm__faults_changed(struct gtm_reload *reload);
/* Tells one state of those files from another. Any thread. */
struct gtm_geo_print gtm__faults_print(const struct gtm_intent *intent,
                                       const struct gtm_node *node);
/* reload.c: starts what is due, if nothing runs. */
void gtm__reload_next(struct gtm_reload *reload);

#endif
