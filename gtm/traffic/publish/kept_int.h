/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the ledger (gtm/traffic/publish/kept*.c) share and nobody else includes. All
 * under the lock.
 */
#ifndef GTM_TRAFFIC_PUBLISH_KEPT_INT_H
#define GTM_TRAFFIC_PUBLISH_KEPT_INT_H

#include "gtm/base/buf.h"
#include "gtm/base/map.h"
#include "gtm/traffic/publish/kept.h"
#include "policies/config/probation.h"

#include <pthread.h>

#define KEPT__NAME_MAX    255 /* no file has a longer one */
#define KEPT__WORDS_BYTES 200

struct kept__entry {
    enum gtm_kept_kind kind;
    struct policy_thing thing;
    bool met;        /* by a load of this process */
    bool judged;     /* this start has found a suspect in it */
    uint64_t pass;   /* the last of gtm_kept_serves that named it */
    uint64_t served; /* the print that it named */
    bool read;       /* the thing may have changed since */
    char name[];
};

struct gtm_kept {
    pthread_mutex_t lock;
    const struct gtm_clock *clock;
    char *data_dir, *dir;
    struct gtm_map *entries; /* struct kept__entry by the path of its file, from data_dir */
    uint64_t load, pass;
    uint64_t served_ms, looked_ms, due_ms; /* see policy_probation_clock, policy_probation_earn */
    bool coming;                           /* something has been read since the last load ended */
    bool inherits;     /* what comes into force first was served by an earlier gtmd */
    bool ours, paused; /* may it write? */
    int fd;            /* of the ledger, to append to; -1: it must be written anew */
    size_t lines;
    struct gtm_buf unwritten;
    struct gtm_error fault; /* why the last write failed; code 0: it did not */
    int64_t fault_ms;
    uint64_t tried_ms; /* served_ms when it was written anew last */
};

struct kept__kind {
    const char *word;           /* in the ledger */
    const char *folder;         /* of its file, from data_dir, with the slash */
    const char *name;           /* of the only one; NULL: there are many */
    const char *subject, *noun; /* in problems */
};
extern const struct kept__kind kept__kinds[GTM_KEPT_KINDS];

/* kept.c. NULL: there is none and none is to be made, or no memory, or the name is no file's. */
struct kept__entry *kept__entry(struct gtm_kept *kept, enum gtm_kept_kind kind, const char *name,
                                bool make);
struct kept__entry *kept__next(const struct gtm_kept *kept, size_t *it);

/* kept_file.c */
/* Takes the lines that can be understood. */
void kept__parse(struct gtm_kept *kept, const char *text, size_t len);
/* False: there is no ledger. */
bool kept__read(struct gtm_kept *kept);
/* The entry was so before: notes the difference, and removes copies that are not needed any more.
 */
void kept__changed(struct gtm_kept *kept, const struct kept__entry *entry,
                   const struct policy_thing *was);
void kept__flush(struct gtm_kept *kept);
/* Writes the ledger anew, and removes the copies that it does not name. sure: waits for the disk.
 */
void kept__rewrite(struct gtm_kept *kept, bool sure);
void kept__fault(struct gtm_kept *kept, const struct gtm_error *err);
/* Gives the entry's file a second name, as that version. */
bool kept__copy(const struct gtm_kept *kept, const struct kept__entry *entry, uint64_t print);
/* Makes the entry's file the version in force; without one there is no file. */
void kept__restore(const struct gtm_kept *kept, const struct kept__entry *entry);
/* When the entry's file was written, Unix time; 0: it is not there. */
int64_t kept__written_ms(const struct gtm_kept *kept, const struct kept__entry *entry);
/* The print of the sealed text (gtm/traffic/publish/good.h) in the entry's file, if it has only
 * that one name; else 0. */
uint64_t kept__stranger(const struct gtm_kept *kept, const struct kept__entry *entry);

/* kept_told.c */
/* "gtmd died of SIGSEGV at …, 3 s after it was loaded"; returns out. */
const char *kept__death_words(const struct policy_version *suspect, char out[KEPT__WORDS_BYTES]);
void kept__log_suspect(const struct kept__entry *entry, const struct policy_version *suspect);

#endif
