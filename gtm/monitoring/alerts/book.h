/* SPDX-License-Identifier: Apache-2.0
 *
 * The book: which alerts there are, who has been told what, and what is silenced. Every node has
 * one, and nodes merge each other's in any order and any number of times: what was told, what was
 * acknowledged and what has ended is never taken back.
 *
 *   {"v":1,"alerts":[{"id","name","subject","severity",…,"since":MS,
 *              "told":{RECEIVER:{"level","fired":MS,"calmed":MS}}}],
 *    "silences":[{"name","subject","until":MS,"who","why","changed":MS}]}
 *
 * Pure; a book belongs to one thread. Texts are cleaned of controls and cut to fit. Times of the
 * book are Unix times; those that only this node knows are monotonic.
 */
#ifndef GTM_MONITORING_ALERTS_BOOK_H
#define GTM_MONITORING_ALERTS_BOOK_H

#include "gtm/base/json.h"
#include "gtm/base/problems.h"
#include "gtm/model/alert.h"

#define ALERT_BOOK_MAX     400 /* alerts; those that ended make room */
#define ALERT_SILENCES_MAX 100
#define ALERT_TOLD_MAX     256              /* receivers of one alert */
#define ALERT_KEPT_MS      INT64_C(3600000) /* after its end, an alert or a silence */
#define ALERT_NAME_BYTES   64
#define ALERT_TEXT_BYTES   320

extern const char *const alert_severity_words[GTM_PROBLEM_SEVERITIES];

/* How far a receiver is; it only rises. */
enum alert_level {
    ALERT_UNTOLD = 0,
    ALERT_TRIED,  /* a message left, and no yes came: it may have arrived */
    ALERT_FIRING, /* one more for each time that it is told again */
    ALERT_ACKNOWLEDGED = 100,
    ALERT_RESOLVED = 200
};

struct alert_told {
    char receiver[GTM_ALERT_ID_BYTES];
    int level;
    /* When it last took a message that this fires, and that it is over; of any time of the alert.
     * Messages of two nodes may cross, and the receiver believes the last. */
    int64_t fired_ms, calmed_ms;
    /* This node's own. */
    int wanted, refused; /* levels */
    bool crossed;
    uint64_t wanted_ms; /* since when */
};

struct alert {
    char id[GTM_ALERT_ID_BYTES]; /* of name, subject and severity */
    char name[ALERT_NAME_BYTES], subject[ALERT_TEXT_BYTES];
    enum gtm_problem_severity severity;
    int64_t since_ms, ended_ms; /* ended 0 = it fires */
    int64_t after_ms;           /* the end of the time before, if that was known; else 0 */
    int64_t acked_ms;           /* 0 = not */
    char acked_by[ALERT_NAME_BYTES], acked_why[ALERT_TEXT_BYTES];
    /* Of two books, the one that changed these last is right. */
    int64_t changed_ms;
    char keeper[ALERT_NAME_BYTES]; /* the node that ends it, and sends first */
    char title[ALERT_TEXT_BYTES], detail[512], hint[ALERT_TEXT_BYTES], nodes[128];
    char cause[GTM_ALERT_ID_BYTES]; /* the alert that it follows from; "" = none */
    char *members;                  /* of a storm: ids of its problems, a blank behind each */
    struct alert_told *told;
    size_t told_count;
    /* This node's own. */
    bool stored;        /* it was seen in the store */
    uint64_t known_ms;  /* since when it is in this book; 0 = not looked at yet */
    uint64_t seen_ms;   /* its problem, last; 0 = never */
    uint64_t orphan_ms; /* since when its keeper is missed; 0 = it is not */
};

struct alert_silence {
    char name[ALERT_NAME_BYTES], subject[ALERT_TEXT_BYTES]; /* patterns */
    char who[ALERT_NAME_BYTES], why[ALERT_TEXT_BYTES];
    int64_t until_ms, changed_ms;
};

/* Zero-initialise, then alert_book_fini. */
struct alert_book {
    struct alert *alerts[ALERT_BOOK_MAX];
    size_t count;
    struct alert_silence *silences;
    size_t silences_count, silences_cap;
    bool unsaved; /* it has what the store may lack */
};
void alert_book_fini(struct alert_book *book);

/* Copies text without its controls, cut between characters. NULL counts as "". */
void alert_copy(char *out, size_t size, const char *text);
#define ALERT_COPY(member, text) alert_copy((member), sizeof(member), (text))
/* A * at the end of the pattern stands for any rest. */
bool alert_fits(const char *pattern, const char *text);
/* False: out of memory. */
bool alert_id(const char *name, const char *subject, enum gtm_problem_severity severity,
              char ret[GTM_ALERT_ID_BYTES]);

struct alert *alert_find(const struct alert_book *book, const char *id); /* or NULL */
/* An empty one with that id, in the place of the one that had it. NULL: no room or no memory. */
struct alert *alert_add(struct alert_book *book, const char *id);
/* Made if need be; NULL: no room or no memory. Valid until the next call for that alert. */
struct alert_told *alert_told(struct alert *alert, const char *receiver);
/* Takes in how far a receiver is by another's word. earlier: with an earlier time of the alert; if
 * it has not heard of that one's end, it will of this one's. True: that is news. */
bool alert_learn(struct alert *alert, const struct alert_told *word, bool earlier);
int alert_level(const struct alert *alert, const char *receiver);

/* Of two with the same patterns the one that changed last stays. GTM_EEXIST: that is the one in
 * the book; GTM_ELIMIT, GTM_ENOMEM. */
int alert_silence(struct alert_book *book, const struct alert_silence *silence);
/* NULL: none does. A storm is only silenced whole: by any subject, or by its own. */
const struct alert_silence *alert_silenced(const struct alert_book *book, const char *name,
                                           const char *subject, bool storm, int64_t now_ms);

/* Forgets what has been over for ALERT_KEPT_MS. */
void alert_book_sweep(struct alert_book *book, int64_t now_ms);
/* Forgets alerts that the store had, and has no more: this node has missed their end. */
void alert_book_follow(struct alert_book *book, const struct gtm_json *stored);

/* New. brief: without details and hints, for a book that does not fit with them. */
struct gtm_json *alert_book_json(const struct alert_book *book, bool brief);
/* A book with just this alert, or (alert NULL) this silence; new. */
struct gtm_json *alert_book_part(const struct alert *alert, const struct alert_silence *silence);
/* Takes in what is sound of another book. True: this one changed. whole: this one would know
 * of an alert that fires and is older than ALERT_KEPT_MS; the other has missed its end. */
bool alert_book_merge(struct alert_book *book, const struct gtm_json *other, int64_t now_ms,
                      bool whole);

#endif
