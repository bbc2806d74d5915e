/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of gtm/config/trial share and nobody else includes.
 *
 * The child reads the parts below from standard input, each behind its length, and writes lines of
 * JSON, each before it does what the line says. Both sides are the same program.
 *
 *     {"is":"begun"}                                  {"is":"work","bytes":…}: limits grow by that
 *     {"is":"file","path":…,"sha256":…,"spare":true}  {"is":"phase","text":…,"file":…}
 *     {"is":"loaded","seconds":…}                     {"is":"ask","question":…}
 *     {"is":"said","rcode":…,"records":…,"hash":…,"ns":…,"text":…,"decides":true,
 *      "hollow":false}
 *     {"is":"end","broken":why or null,"untried":false}
 *
 * After an order with "shared" the child writes only "end", and waits for the next order.
 */
#ifndef GTM_CONFIG_TRIAL_TRIAL_INT_H
#define GTM_CONFIG_TRIAL_TRIAL_INT_H

#include "gtm/base/clock.h"
#include "gtm/base/fs_witness.h"
#include "gtm/base/map.h"
#include "gtm/base/sha.h"
#include "gtm/config/trial/trial.h"

enum gtm__part {
    GTM__PART_ORDER = 0, /* JSON */
    GTM__PART_INTENT,    /* the text of the one in force */
    GTM__PART_TEXT,
    GTM__PART_LOCATIONS, /* the geography in force */
    GTM__PART_V4,
    GTM__PART_V6,
    GTM__PARTS
};
struct gtm__bytes {
    const void *data;
    uint64_t len;
};

/* 0 = by the size of what is loaded. */
struct gtm__limits {
    unsigned time_ms, memory_mb;
};

enum gtm__outcome {
    GTM__PASSED = 0,
    GTM__UNTRIED,
    GTM__CRASHED,
    GTM__TIME,
    GTM__MEMORY,
    GTM__BROKEN,
    GTM__OUTCOMES
};

/* --- heard.c: pure --- */

/* What a child has said so far. Zero-initialise, then gtm__heard_fini. */
struct gtm__heard {
    bool begun, ended, untried, nomem;
    uint64_t work_bytes;
    struct gtm_map *files; /* path → its hash, "" when it could not be read; NULL: none */
    char *file;            /* that it is busy with, or NULL */
    bool spare;            /* that is a zone file or table */
    char *question;        /* that it is answering, or NULL */
    char phase[64], broken[128];
    double load_s;
    struct gtm_json *answers; /* the lines "said", with their "question"; NULL: none */
    struct gtm_buf line;      /* not whole yet */
    size_t bytes;
};
#define GTM__HEARD_BYTES_MAX (256u << 20) /* what comes beyond is dropped */
/* Takes any bytes; what is no such line is left out. */
void gtm__heard_add(struct gtm__heard *heard, const char *data, size_t len);
void gtm__heard_fini(struct gtm__heard *heard);

/* --- watch.c --- */

struct gtm__run {
    enum gtm__outcome outcome;
    bool by_chance; /* the host's doing rather than the text's */
    struct gtm__heard heard;
    uint64_t memory_bytes;
    struct gtm_error why; /* unless it passed */
};
/* One child, from its start to its end. name: what is blamed when it is busy with no file. */
void gtm__run(const struct gtm__bytes parts[GTM__PARTS], struct gtm__limits limits,
              const char *name, struct gtm__run *ret);
/* The same in the shared child, for an order with "shared". False: it did not pass there, for
 * whatever reason, and *ret is empty. */
bool gtm__run_shared(const struct gtm__bytes parts[GTM__PARTS], struct gtm__limits limits,
                     struct gtm__run *ret);

/* --- memory.c: of the process, under a lock --- */

const char *gtm__program(void); /* NULL: there are no trials */
struct gtm__limits gtm__limits(const struct gtm_node *node);
uint64_t gtm__load_cpu_ns(void);
bool gtm__stopping(void);
void gtm__count(const struct gtm__run *run, uint64_t wall_ns);

/* What is known of bytes, under the limits of then. A failure is forgotten after some minutes. */
struct gtm__verdict {
    char key[GTM_SHA256_HEX_BYTES]; /* of an order or a text; with `path` of that file */
    struct gtm__limits limits;
    const char *path;      /* a file that is left out, or NULL */
    struct gtm_map *files; /* as in struct gtm__heard: it holds while they are the same; or NULL */
    bool by_chance;
    struct gtm_error why; /* code 0: it passed */
};
void gtm__remember(const struct gtm__verdict *verdict); /* copies */
/* Of no file. Reads those that it goes by. */
bool gtm__recall(const char *key, struct gtm__limits limits, struct gtm_error *ret_why);
/* Appends {"path","sha256","why"} for each file that is left out. */
void gtm__recall_files(struct gtm__limits limits, struct gtm_json *list);
void gtm__forget_files(void);

/* --- report.c --- */

/* The questions of what is in force: text → double, how often it was really asked. NULL: out of
 * memory. Free its values with gtm_free. */
struct gtm_map *gtm__questions(const struct gtm_trial_order *order);
/* questions NULL: nothing is compared. New, or NULL. */
struct gtm_json *gtm__report(const struct gtm__run *run, struct gtm_compiled *in_force,
                             const struct gtm_map *questions);

/* --- child.c --- */

struct gtm__child {
    struct gtm__bytes parts[GTM__PARTS];
    struct gtm_json *order;
    const char *text_path; /* the file that GTM__PART_TEXT stands for, or NULL */
    bool spare;            /* files that are read now are zones and tables */
    struct dns_view *view;
    const struct gtm_compiled *compiled; /* NULL: a zone by itself */
    struct gtm_map *asked;
    /* Large zones that are in force as they are get their dynamic names only. */
    struct gtm_map *large;  /* path → its struct gtm_zone_conf; NULL: none */
    struct gtm_map *hollow; /* by name, those that did; NULL: none */
    const char *broken;
    bool untried; /* the intent in force does not load here */
};
/* Writes {"is":is,…} at once, and frees it. */
void gtm__say(const char *is, struct gtm_json *line);
void gtm__say_phase(const char *text, const char *file);
void gtm__say_work(uint64_t bytes);
void gtm__ask(void *child, const char *question, double asked);
/* trial.c: NULL if the order's list does not leave that file out. */
const char *gtm__why_left_out(const struct gtm_json *left_out, const char *path,
                              const char *sha256);
/* child_load.c */
/* Replaces the text of such a zone. */
void gtm__load_hollow(struct gtm__child *child, struct gtm_fs_seen *seen);
void gtm__load_text(const struct gtm__child *child);
void gtm__load_zones(struct gtm__child *child);
void gtm__load_whole(struct gtm__child *child);

#endif
