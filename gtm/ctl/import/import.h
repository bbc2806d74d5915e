/* SPDX-License-Identifier: Apache-2.0
 *
 * The door of gtm/ctl/import: the configuration of another name server becomes the files of an
 * intent, and findings about all that has no counterpart. Pure: files come through struct
 * import_files, and nothing is written. One thread at a time.
 */
#ifndef GTM_CTL_IMPORT_IMPORT_H
#define GTM_CTL_IMPORT_IMPORT_H

#include "gtm/base/buf.h"
#include "gtm/base/diag.h"
#include "gtm/base/map.h"

#define IMPORT_FILE_MAX_BYTES (256u << 20)
#define IMPORT_MAX_BYTES      (1u << 30) /* of all files that are read */
#define IMPORT_READS_MAX      50000
#define IMPORT_DEPTH_MAX      32 /* of brackets, includes and references */

enum import_source { IMPORT_GDNSD, IMPORT_ROUTE53, IMPORT_BIND, IMPORT_POWERDNS };
enum import_entry { IMPORT_ABSENT, IMPORT_FILE, IMPORT_FOLDER };

struct import_files {
    /* As gtm_fs_read. */
    int (*read)(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                struct gtm_error *err);
    enum import_entry (*look)(const char *path);
    /* Appends the paths that match a pattern of the shell, sorted, each with its NUL. */
    int (*match)(const char *pattern, struct gtm_buf *out);
};

enum import_level {
    IMPORT_ERROR, /* there is no result */
    IMPORT_LOST,  /* a record, server, name or zone that the source answers is missing */
    IMPORT_HAND,  /* the result needs a hand before it serves */
    IMPORT_NOTE,  /* it behaves differently, or was left out and needs nothing */
    IMPORT_LEVELS
};
const char *import_level_word(enum import_level level);

struct import_finding {
    const char *file, *text; /* one line of printable text each */
    unsigned line;           /* 0: the whole file */
    struct import_finding *next;
};

struct import_output {
    const char *path; /* cluster.yaml, IMPORT.txt, zones/… or secrets/… */
    const struct gtm_buf *text;
    bool secret;
    struct import_output *next;
};

struct import_result {
    struct import_finding *findings[IMPORT_LEVELS];
    size_t counts[IMPORT_LEVELS];
    struct import_output *outputs; /* none after an error; the first is IMPORT.txt */
    size_t zones, names;
};

/* args: of gdnsd its folder or config; of BIND named.conf and maybe a view; else files and folders;
 * at least one. refused: the entries to leave out; empty at first, filled by import_review, and
 * freed by the caller with gtm_free for its values. NULL: out of memory. */
struct import_result *import_read(enum import_source source, const char *const *args, size_t count,
                                  const struct import_files *files, struct gtm_map *refused);

enum import_verdict {
    IMPORT_VALID,   /* warnings have become notes, and IMPORT.txt is filled */
    IMPORT_AGAIN,   /* entries were added to `refused`: read again */
    IMPORT_INVALID, /* no single entry is at fault; the result has the errors */
    IMPORT_NO_MEMORY
};
/* Takes what the validator has found in the outputs. */
enum import_verdict import_review(struct import_result *result, const struct gtm_diags *diags);
void import_free(struct import_result *result);

/* Where a region of AWS such as us-east-1 is, roughly. False: there is no such region. */
bool import_aws_location(const char *region, double *ret_latitude, double *ret_longitude);

#endif
