/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the module of alerts share. See alerts.h.
 */
#ifndef GTM_MONITORING_ALERTS_ALERTS_INT_H
#define GTM_MONITORING_ALERTS_ALERTS_INT_H

#include "gtm/base/loop.h"
#include "gtm/base/rand.h"
#include "gtm/coord/docs.h"
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/monitoring/alerts/message.h"

/* Not "alert…": keys below "c" are not mirrored. */
#define ALERTS__PREFIX    "notice/"
#define ALERTS__BOOK_KEY  ALERTS__PREFIX "book"
#define ALERTS__SAID      ALERTS__PREFIX "said/" /* parts of a book, until it has them */
#define ALERTS__LINES_MAX ALERT_TOLD_MAX
#define ALERTS__WHY_BYTES 400

struct alerts__post;
struct alerts__reading;
struct alerts__said;

/* What files of a receiver hold. */
struct alerts__secrets {
    char *webhook, *key;         /* NULL: there is no such file, or it was never read */
    char why[ALERTS__WHY_BYTES]; /* what is wrong with them now; "" = nothing */
};

/* A receiver as this node reaches it. */
struct alerts__line {
    struct gtm_alerts *alerts;
    const struct gtm_receiver *to; /* of alerts->intent */
    char label[GTM_NAME_MAX + 8];
    enum gtm_problem_severity test_severity;
    bool read; /* its files were, well or not */
    struct alerts__secrets secrets;
    struct alerts__post *post; /* under way, or NULL */
    struct alert_due sending;
    bool refreshing;     /* … and it only repeats */
    uint64_t next_ms;    /* monotonic: no message before */
    uint64_t refresh_ms; /* Alertmanager hears all again then, … */
    size_t refresh_at;   /* … from this alert on */
    size_t lacking;
    unsigned failures; /* in a row */
    bool refused;      /* the last of them is final */
    int64_t failing_ms, failed_ms,
        taken_ms; /* Unix time: the first and last of them; the last yes */
    char why[ALERTS__WHY_BYTES];
    uint64_t taken_total, failed_total;
};

struct gtm_alerts {
    const struct gtm_host *host;
    struct gtm_alerts_opts opts;
    struct gtm_timer *soon;
    struct gtm_rand rand;
    struct alert_book book;
    struct alert_sights *sights;
    struct gtm_map *alive;
    int64_t blind_ms; /* see struct alert_here */
    uint64_t back_ms;
    uint64_t second_ms, look_ms; /* monotonic: the last second; the next look */
    /* lines.c */
    struct gtm_intent *intent; /* a reference */
    struct alerts__line **lines;
    size_t lines_count;
    struct alerts__reading *reading; /* under way, or NULL */
    uint64_t read_ms;                /* files are read again then */
    /* post.c */
    struct gtm_http *http;
    struct alerts__post *posts;
    /* share.c */
    struct gtm_docs docs;
    struct gtm_doc_conflicts conflicts;
    struct gtm_store_watch *watch;
    bool unread, asked;        /* the store has news; another node lacks the store */
    bool foreign;              /* its book is of a later version */
    uint64_t save_ms;          /* not before */
    int save_code;             /* of the last commit */
    struct alerts__said *said; /* waiting for the store, the oldest first */
    /* arrivals.c */
    struct gtm_docs arrivals_docs;
    struct gtm_doc arrivals;
};

/* alerts.c */
struct alert_here alerts__here(const struct gtm_alerts *alerts);

/* lines.c */
void alerts__lines_renew(struct gtm_alerts *alerts); /* by the intent in force */
void alerts__lines_read(struct gtm_alerts *alerts);  /* their files, if it is time to */
void alerts__lines_send(struct gtm_alerts *alerts);  /* what is due */
void alerts__lines_free(struct gtm_alerts *alerts);
/* Keeps how a message fared. */
void alerts__line_note(struct alerts__line *line, enum alert_outcome outcome, const char *why);

/* post.c: one message. why has no secret, and is borrowed. */
typedef void alerts__post_fn(void *arg, enum alert_outcome outcome, const char *why,
                             uint64_t retry_after_ms);
/* done comes once, later, unless it is cancelled. NULL: it cannot go; ret_why says why. */
struct alerts__post *alerts__post(const struct alerts__line *line, struct alert_message *message,
                                  alerts__post_fn *done, void *arg,
                                  char ret_why[ALERTS__WHY_BYTES]);
void alerts__post_cancel(struct alerts__post *post); /* NULL is fine */
void alerts__posts_end(struct gtm_alerts *alerts);   /* those under way fail */
/* Helper thread. */
void alerts__secrets_read(const struct gtm_receiver *to, const char *exec_dir,
                          struct alerts__secrets *ret);
void alerts__secrets_fini(struct alerts__secrets *secrets);

/* share.c */
bool alerts__share_begin(struct gtm_alerts *alerts); /* false: out of memory */
void alerts__share_end(struct gtm_alerts *alerts);
void alerts__share_read(struct gtm_alerts *alerts);
void alerts__share_save(struct gtm_alerts *alerts);
/* An operator's word with its audit entry. Takes part (a book, or NULL) and item, which goes to
 * order->done with "saved", if there is one. Ask alerts__can_say first: not too many may wait. */
struct alerts__word {
    const char *verb, *subject;
    struct gtm_json *part, *item;
};
bool alerts__can_say(const struct gtm_alerts *alerts);
void alerts__say(struct gtm_alerts *alerts, const struct alerts__word *word,
                 const struct gtm_alerts_order *order);

/* arrivals.c */
void alerts__arrivals_begin(struct gtm_alerts *alerts);
void alerts__arrivals_end(struct gtm_alerts *alerts);
void alerts__arrivals_second(struct gtm_alerts *alerts);
/* When the receiver last accepted a message from any node, as Unix time; 0 = never. */
int64_t alerts__arrived_ms(const struct alerts__line *line);

/* show.c */
void alerts__add_alert(const struct gtm_alerts *alerts, const struct alert *alert,
                       struct gtm_json *list);
void alerts__add_silence(const struct alert_silence *silence, struct gtm_json *object);

/* Hooks of gtm_alerts_module. */
void alerts__metrics(void *self, struct gtm_metrics *m);
void alerts__problems_own(void *self, struct gtm_problem_list *list);

#endif
