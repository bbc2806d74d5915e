/* SPDX-License-Identifier: Apache-2.0
 *
 * What differs between two intents, object by object: pools, policies, zones, …, the dynamic names
 * of zones ("names", as ZONE/NAME), and the lines of the files around cluster.yaml. It compares the
 * texts as YAML by names and paths and knows no meaning, so that it also works on what another
 * version wrote. Pure; takes up to seconds for a large intent: worker threads.
 *
 *     {"changed":true,"endpoints":{"before":9,"removed":0},
 *      "kinds":[{"kind":"pools","added":1,"changed":0,"removed":0,"before":12}],
 *      "objects":[{"kind":"pools","name":"www","change":"changed",
 *                  "fields":[{"path":"failback/hold","before":"30s","after":"1m"}]}],
 *      "objects_more":0,
 *      "files":[{"name":"example.com.zone","change":"changed","added":2,"removed":1,"before":40,
 *                "lines_added":[…],"lines_removed":[…]}]}
 */
#ifndef GTM_MODEL_REVISION_INTENT_DIFF_H
#define GTM_MODEL_REVISION_INTENT_DIFF_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"
#include "gtm/model/revision/intent_files.h"

#include <stdbool.h>
#include <stddef.h>

#define GTM_DIFF_OBJECTS_MAX 500  /* named; the others are only counted */
#define GTM_DIFF_FIELDS_MAX  50   /* of one object */
#define GTM_DIFF_VALUE_MAX   200  /* bytes of a value shown */
#define GTM_DIFF_LONG_MAX    4096 /* bytes of a line of a file */
#define GTM_DIFF_LINES_MAX   10   /* of one file, added and removed each */

struct gtm_diff_side {
    const struct gtm_intent_text *files; /* none: before the first intent */
    size_t files_count;
};
/* A new object as above; NULL when out of memory, or a main file that is no YAML (err). */
struct gtm_json *gtm_intent_diff(const struct gtm_diff_side *before,
                                 const struct gtm_diff_side *after, struct gtm_error *err);
/* With up to `most` objects, and lines of each file, instead of the bounds above; 0 = those. Above
 * GTM_DIFF_OBJECTS_MAX it also bounds the fields of an object, and values may have
 * GTM_DIFF_LONG_MAX. */
#define GTM_DIFF_MOST 100000u
struct gtm_json *gtm_intent_diff_upto(const struct gtm_diff_side *before,
                                      const struct gtm_diff_side *after, size_t most,
                                      struct gtm_error *err);

/* For reading. cluster.yaml is the first of "files" if it differs, and each file has its changed
 * lines in their places, with three around them, comments too:
 *     "lines":[{"sign":"-","number":44,"text":…},{"sign":"+","number":44,…}],"lines_more":0
 * number: of a line that was removed its old one, else its new one. lines_more: changed ones that
 * are left out. Not for gtm_intent_diff_mass. */
#define GTM_DIFF_HUNKS_FILE_MAX 400u  /* lines of one file */
#define GTM_DIFF_HUNKS_MAX      4000u /* of all */
#define GTM_DIFF_LINE_BYTES     400u  /* longer ones end with "…" */
struct gtm_json *gtm_intent_diff_shown(const struct gtm_diff_side *before,
                                       const struct gtm_diff_side *after, struct gtm_error *err);
/* Takes out of such a diff what only an admin may see (gtm_scrub_settings). If either cluster.yaml
 * may hold a secret, all its lines go, since a line alone does not show whose value it is. */
void gtm_intent_diff_conceal(struct gtm_json *diff, const struct gtm_diff_side *before,
                             const struct gtm_diff_side *after);

/* Adds what differs in the lines of a file of both; without texts there is just its name. Returns
 * the new member of "files". */
struct gtm_json *gtm_intent_diff_file(struct gtm_json *diff, const struct gtm_intent_text *before,
                                      const struct gtm_intent_text *after, size_t most);
/* Tells its records, by which then is judged whether too much goes, instead of its lines:
 * {…,"records":{"added":0,"removed":40,"before":41}}. */
void gtm_intent_diff_records(struct gtm_json *file, size_t added, size_t removed, size_t before);

/* Does it remove or change anything that was there (not only add)? */
bool gtm_intent_diff_hurts(const struct gtm_json *diff);
/* What counts as a mass delete, as a list of texts: more than 30 % of a kind (two or more, or all
 * of them), or more than 10 of it (of lines in a file: more than 30 % only). Of names, of endpoints
 * that pools lose which stay, and of records: more than 30 %, and five or more, or all of them.
 * Empty: none. */
struct gtm_json *gtm_intent_diff_mass(const struct gtm_json *diff);
/* The same for the records of one zone. */
bool gtm_intent_mass_records(size_t removed, size_t before);
/* Appends it for people, a line for each object, field and file. */
void gtm_intent_diff_text(const struct gtm_json *diff, struct gtm_buf *out);
/* How many objects of each kind a text has: {"pools":12,…}; NULL when out of memory or no YAML. */
struct gtm_json *gtm_intent_summary(const char *text, size_t len);

#endif
