/* SPDX-License-Identifier: Apache-2.0
 *
 * Questions that stand for a compiled intent, and what the code that answers says to them. A
 * question is text, so that it can go to another process and be a key: "www.example.com. 1
 * 192.0.2.0" (name, type, client). Worker threads. Without memory there are fewer questions.
 */
#ifndef GTM_TRAFFIC_PUBLISH_SAMPLE_H
#define GTM_TRAFFIC_PUBLISH_SAMPLE_H

#include "dns/answer/tally.h"
#include "gtm/traffic/publish/publisher.h"

#define GTM_SAMPLE_DYNAMIC 2000 /* questions for dynamic names */
#define GTM_SAMPLE_STATIC  200  /* for records of zone files, beside SOA and NS of every zone */
#define GTM_QUESTION_BYTES (DNS_NAME_TEXT_MAX + 64)

/* asked: how many real questions it stands for; 0 = it is made up. One may come more than once. */
typedef void gtm_question_fn(void *ctx, const char *question, double asked);

/* SOA and NS of every zone, some of its records, and dynamic names from a client of every region:
 * first one of each bunch (tables.h), then the others. */
void gtm_compiled_sample(const struct gtm_compiled *compiled, gtm_question_fn *fn, void *ctx);
/* SOA, NS, and up to `most` other records. */
void gtm_zone_sample(const struct dns_zone *zone, size_t most, gtm_question_fn *fn, void *ctx);
/* What DNS workers noted, as questions: a name of that table, from a client of that class. Notes
 * of another compile are left out. */
void gtm_compiled_sample_asked(const struct gtm_compiled *compiled, const struct dns_asker *askers,
                               size_t count, gtm_question_fn *fn, void *ctx);

struct gtm_question_place {
    int zone; /* of the intent; -1 = none */
    bool dynamic;
    bool decided; /* by the compile alone: not so names of groups, and zones without a text */
};
struct gtm_question_place gtm_compiled_place(const struct gtm_compiled *compiled,
                                             const char *question);

/* The same for the same text with the same dynamic names, wherever its file is; never 0. */
uint64_t gtm_zone_print(const struct gtm_zone_conf *conf, const char *text, size_t len);
/* That of what is loaded; 0: it includes other files. */
uint64_t gtm_compiled_zone_print(const struct gtm_compiled *compiled, size_t zone);

/* The view of a calm day: all endpoints serve, there are no orders. One reference; NULL: err. */
struct dns_view *gtm_compiled_calm_view(struct gtm_compiled *compiled, struct gtm_error *err);

struct gtm_said {
    unsigned rcode, records; /* of the answer section */
    uint32_t hash; /* of both, in any order; without an SOA's data, which every edit changes */
    bool leads_on; /* by a CNAME that was not asked for */
    uint64_t cpu_ns;
    char text[120]; /* "192.0.2.1, 192.0.2.2 (TTL 30)", "NXDOMAIN" */
};
/* Chance falls alike for the same question. GTM_EPARSE: it is none; GTM_ECORRUPT: there is no
 * reply, or one that cannot be read; GTM_ENOMEM. Without ret, it only checks the reply. */
int gtm_view_ask(struct dns_view *view, const char *question, struct gtm_said *ret) GTM_MUST_CHECK;
/* Adds "name", "type" and "client" for people; nothing when it is no question. */
void gtm_question_add(struct gtm_json *object, const char *question);

#endif
