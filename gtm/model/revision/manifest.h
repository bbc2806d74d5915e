/* SPDX-License-Identifier: Apache-2.0
 *
 * The intent as a cluster keeps it: the operator's own files, byte for byte, cut into chunks that
 * are named by their hash ("blob/<sha256>"), and a manifest that lists which chunks make up which
 * file ("intent/rev/<n>"). Where a file is cut depends on what stands there, not on how far it is
 * from the start, so that a changed line changes one or two chunks.
 *
 *     {"v":1,"rev":7,"parent":6,"level":4,"time":MS,"who":…,"why":…,"summary":{…},
 *      "files":[{"name":"cluster.yaml","bytes":…,"sha256":HEX,"blobs":[{"sha256":HEX,"bytes":…}]}]}
 *
 * A file without "blobs" is one chunk, named by the file's own hash.
 *
 * About 2,000 files fill a value of the store. A longer "files" is therefore cut into chunks like a
 * file, and the stored manifest names those instead. Level 3 takes such a manifest for damaged, and
 * so deletes no chunks while it is there. With a higher "v" it would not see the manifest at all.
 *
 *     {"v":1,"rev":7,…,"list":{"name":…,"sha256":HEX,…,"blobs":[…]},"files_count":…,"bytes":…}
 *
 * Such a manifest has no files until gtm_manifest_read_list. Pure; a manifest belongs to one thread
 * at a time.
 */
#ifndef GTM_MODEL_REVISION_MANIFEST_H
#define GTM_MODEL_REVISION_MANIFEST_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/sha.h"
#include "gtm/model/intent.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_BLOB_MIN_BYTES     (8u << 10) /* but for the last of a file */
#define GTM_BLOB_MAX_BYTES     (256u << 10)
#define GTM_MANIFEST_MAIN      "cluster.yaml" /* the first file; the others are named in it */
#define GTM_MANIFEST_FILES_MAX 20000u
#define GTM_MANIFEST_FILE_MAX  (512u << 20)                          /* bytes of one file */
#define GTM_MANIFEST_BYTES_MAX (1ull << 30)                          /* of all files */
#define GTM_MANIFEST_BLOBS_MAX (GTM_MANIFEST_FILES_MAX + (1u << 17)) /* if all are the shortest */
#define GTM_MANIFEST_TEXT_MAX  (40u << 20) /* of a manifest with all its files, and of a list */
#define GTM_MANIFEST_NAME_MAX  255u
#define GTM_MANIFEST_WHO_MAX   128u
#define GTM_MANIFEST_WHY_MAX   1024u
#define GTM_MANIFEST_KEY_BYTES 32
#define GTM_INTENT_CUR_KEY     "intent/cur"
#define GTM_INTENT_REV_PREFIX  "intent/rev/"
#define GTM_BLOB_PREFIX        "blob/"
#define GTM_BLOB_KEY_BYTES     (sizeof(GTM_BLOB_PREFIX) + GTM_SHA256_HEX_BYTES)

struct gtm_map;

struct gtm_blob_ref {
    char sha256[GTM_SHA256_HEX_BYTES];
    uint32_t bytes;
};

struct gtm_manifest_file {
    char *name; /* relative, with "/" between folders, never out of the intent's own */
    uint64_t bytes;
    char sha256[GTM_SHA256_HEX_BYTES];
    struct gtm_blob_ref *blobs; /* in order; none for an empty file */
    size_t blobs_count, blobs_cap;
};

struct gtm_manifest {
    int64_t rev, parent; /* parent 0 = the first */
    int64_t time_ms;     /* Unix time */
    char *who, *why;     /* NULL = unknown, none */
    char *taken_back;    /* why it never came into force; NULL: it did, or is on its way */
    bool has_level;      /* releases before 0.4.0 state none */
    unsigned level;      /* at which it is read (config/stored_level.h) */
    bool db_monitors;    /* for level 3: it has monitors of databases, and they act */
    struct gtm_manifest_file *files;
    size_t files_count, files_cap;
    struct gtm_manifest_file list; /* the text of "files"; without chunks if it is not cut */
    size_t listed_count;           /* the files in that list, read or not */
    uint64_t listed_bytes;
    struct gtm_json *summary; /* objects by kind; NULL = none */
};

/* Iterates over the chunks of a manifest: those of the files that it has, then those of its list.
 * A chunk may come more than once. The cursor begins as zeros; NULL is the end. */
struct gtm_blob_cursor {
    size_t file, blob;
};
const struct gtm_blob_ref *gtm_manifest_next_blob(const struct gtm_manifest *manifest,
                                                  struct gtm_blob_cursor *at);
/* Adds the hashes of those chunks to a set. GTM_ENOMEM. */
int gtm_manifest_note_blobs(const struct gtm_manifest *manifest,
                            struct gtm_map *set) GTM_MUST_CHECK;

/* The length of the next chunk of what is left of a file: GTM_BLOB_MIN_BYTES to GTM_BLOB_MAX_BYTES,
 * less only when that is all; behind a line's end wherever there is one. The text must be UTF-8. */
size_t gtm_blob_cut(const char *text, size_t len);

/* A new empty manifest; NULL when out of memory. gtm_manifest_free takes NULL. */
struct gtm_manifest *gtm_manifest_new(void);
void gtm_manifest_free(struct gtm_manifest *manifest);
/* A copy of its files and its list only: for the same content under another revision. NULL when out
 * of memory. */
struct gtm_manifest *gtm_manifest_copy_files(const struct gtm_manifest *manifest);

/* Whether a file may have this name. */
bool gtm_manifest_name_ok(const char *name);
/* Cuts and hashes a text and adds it as a file. GTM_EINVAL (its name; not UTF-8, or NUL),
 * GTM_ELIMIT, GTM_ENOMEM; err says what and, for text, the line. */
int gtm_manifest_add(struct gtm_manifest *manifest, const char *name, const char *text, size_t len,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* Checks the files together. GTM_EINVAL (a name comes twice), GTM_ELIMIT, GTM_ENOMEM. */
int gtm_manifest_check(const struct gtm_manifest *manifest, struct gtm_error *err) GTM_MUST_CHECK;
/* A new map from names to files, which borrows them. NULL when out of memory. */
struct gtm_map *gtm_manifest_index(const struct gtm_manifest *manifest);
/* The bytes of all files, also if the list has not been read. */
uint64_t gtm_manifest_bytes(const struct gtm_manifest *manifest);

/* Makes the list from the files. The caller stores the chunks of *ret_text, and frees it.
 * GTM_ENOMEM. */
int gtm_manifest_make_list(struct gtm_manifest *manifest, char **ret_text,
                           struct gtm_error *err) GTM_MUST_CHECK;
void gtm_manifest_drop_list(struct gtm_manifest *manifest);
/* Takes the files from the list's text, whose chunks the caller has checked. GTM_ECORRUPT or
 * GTM_ENOMEM leave the manifest without files. */
int gtm_manifest_read_list(struct gtm_manifest *manifest, const char *text,
                           struct gtm_error *err) GTM_MUST_CHECK;

/* Calls fn for each chunk of a text as the file's list has it. Checks lengths and hashes:
 * GTM_ECORRUPT; or what fn returned when not 0. */
typedef int gtm_blob_fn(void *arg, const struct gtm_blob_ref *blob, const char *text);
int gtm_manifest_walk(const struct gtm_manifest_file *file, const char *text, size_t len,
                      gtm_blob_fn *fn, void *arg) GTM_MUST_CHECK;

/* The files' list as JSON, and back: for requests as well as for the stored text. */
struct gtm_json *gtm_manifest_files_json(const struct gtm_manifest *manifest);
/* GTM_EINVAL: no such list; GTM_ELIMIT, GTM_ENOMEM. Lengths add up; hashes look like hashes. */
int gtm_manifest_files_parse(struct gtm_manifest *manifest, const struct gtm_json *files,
                             struct gtm_error *err) GTM_MUST_CHECK;
/* The stored text; NULL when out of memory. And back: GTM_ECORRUPT with what is wrong; a newer
 * format is GTM_EUNSUPPORTED. */
char *gtm_manifest_print(const struct gtm_manifest *manifest);
/* The text for a node's disk, which has the files beside the list. */
char *gtm_manifest_print_whole(const struct gtm_manifest *manifest);
int gtm_manifest_parse(const char *text, size_t len, struct gtm_manifest **ret_manifest,
                       struct gtm_error *err) GTM_MUST_CHECK;

/* The level that a manifest's JSON states or implies; -1: only intent/cur tells. */
int gtm_manifest_stated_level(const struct gtm_json *root);

/* "intent/rev/0000000042"; returns out. */
const char *gtm_manifest_key(int64_t rev, char out[GTM_MANIFEST_KEY_BYTES]);
/* What intent/cur holds. The text is new (NULL: out of memory); sha256 is of the manifest's.
 * From level 1 on it has the marks without which level 3 starts no alert, drill or group. */
char *gtm_intent_cur_print(int64_t rev, const char *sha256, unsigned level);
/* 1 if it has those marks, else 0. The revision's level is at least that. */
unsigned gtm_intent_cur_level(const char *text, size_t len);
int gtm_intent_cur_parse(const char *text, size_t len, int64_t *ret_rev,
                         char ret_sha256[GTM_SHA256_HEX_BYTES],
                         struct gtm_error *err) GTM_MUST_CHECK;

#endif
