/* SPDX-License-Identifier: Apache-2.0
 *
 * Works out what the loss of each failure domain would take with it: majorities, databases, DNS
 * answers and headroom. A failure domain is a key and a value that regions share, such as
 * account=prod, or one region by itself; the configuration calls it `fate` (gtm/model/fate.h). gtmd
 * and gtmctl both use this, so that they report the same.
 *
 *     domain.c          the domains of a configuration, caveats about their keys, what is accepted
 *     domain_losses.c   majorities, groups, answers and headroom against each domain
 *     domain_text.c     sentences, warnings, JSON (Fates in deploy/openapi.yaml)
 *
 * Names that cover the same regions are one domain. A subject (a group, pool, policy or service) is
 * checked only against the domains of its own regions, so the time grows with the configuration and
 * not with domains × pools. Pure, for any thread; a finished table may have any number of readers.
 */
#ifndef GTM_POLICIES_FAILOVER_DOMAIN_H
#define GTM_POLICIES_FAILOVER_DOMAIN_H

#include "gtm/base/diag.h"
#include "gtm/model/fate.h"
#include "policies/capacity/load_survey.h"

#define POLICY_DOMAIN_KINDS    GTM_FATE_UNKNOWN /* of findings; the others are caveats */
#define POLICY_DOMAIN_SUBJECTS 5                /* named in one finding; the others are counted */
#define POLICY_DOMAIN_CAVEATS  100
#define POLICY_DOMAIN_LISTED   100 /* the default limit of domains in JSON */
#define POLICY_DOMAIN_WARNINGS 40  /* about one file */
/* Bounds the simulated losses of several regions: the sum of the squares of their services' site
 * counts. Further losses count as unknown. */
#define POLICY_DOMAIN_WORK_MAX 4000000u

/* What only a running node knows. */
struct policy_domain_running {
    bool in_cluster; /* else nothing is known of other nodes, and there is no etcd */
    unsigned etcd_endpoints;
    uint16_t controllers[GTM_REGIONS_MAX], name_servers[GTM_REGIONS_MAX]; /* registered there */
    int8_t primaries[GTM_FATE_GROUPS_MAX]; /* by group: 1 + its member; 0 = not known */
};

/* What a table is computed from. All is borrowed for the life of the table. */
struct policy_domain_input {
    const struct gtm_intent *intent;
    const struct policy_domain_running *running; /* NULL: only a file is checked */
    const struct policy_survey *survey;          /* of that intent; NULL: no load is known */
    /* The study of a load file to which `survey` belongs, or NULL. Computing changes its
     * figures. */
    struct policy_study *study;
    /* If set, no other group is checked, and no pool, policy or headroom. */
    const struct gtm_group *only;
};

/* How serious a finding or a caveat is. */
enum policy_domain_level {
    POLICY_DOMAIN_NONE = 0,
    POLICY_DOMAIN_NOTE,     /* it follows from another finding, or harms nobody by itself */
    POLICY_DOMAIN_ACCEPTED, /* by accepted_fates */
    POLICY_DOMAIN_WARNING
};

/* One name of a domain, key=value, with the regions that have it. */
struct policy_domain_name {
    const char *key, *value;
    struct gtm_srcpos pos; /* where the configuration first has it */
    bool stated;           /* under `fate`, not derived from other keys */
    uint32_t accepted;     /* by accepted_fates: bits of enum gtm_fate_kind */
    const char *reason;    /* given there; may be NULL */
    struct policy_regionset regions;
    unsigned regions_count;
    struct policy_domain_name *next; /* of the same domain */
};

/* Everything of one kind that is lost with a domain. */
struct policy_domain_finding {
    enum policy_domain_level level;
    uint32_t count; /* groups, pools, policies or services; 1 of the other kinds */
    uint32_t alone; /* further ones, which one of its regions takes by itself */
    /* The first few of `count`, or of `alone` if that is 0, as indexes of groups, policies or
     * pools. */
    uint32_t subjects[POLICY_DOMAIN_SUBJECTS];
    /* Of the first subject. */
    struct policy_domain_detail {
        unsigned lost, of; /* members, probing regions, nodes or voters; headroom: regions */
        int primary;       /* the member that must be the primary for this to happen */
        bool now;          /* … and it is now. Other kinds: only a running cluster knows this */
        bool guessed;      /* headroom: no load is known, and more is lost than is kept for */
        double level;      /* headroom: the utilisation of the fullest site that is left */
    } first;
};

/* A failure domain, and its findings by enum gtm_fate_kind. */
struct policy_domain {
    const struct policy_domain_name *names; /* a region's own first */
    bool unsure; /* a region does not state its key, or a load that it moves is not known */
    struct policy_domain_finding findings[POLICY_DOMAIN_KINDS];
};

/* Something that makes the table less certain: a fact that is unknown, or a likely misspelling. */
struct policy_domain_caveat {
    enum gtm_fate_kind kind; /* unknown or spelling */
    enum policy_domain_level level;
    const char *key; /* NULL: it is about etcd, nodes or loads */
    struct gtm_srcpos pos;
    struct policy_regionset regions; /* that it is about */
    bool now;                        /* only a running cluster knows this */
    char *text;
    const char *hint; /* what to do; static */
};

/* The table of all domains of a configuration. */
struct policy_domains {
    struct policy_domain_input input;
    struct policy_domain_name *names;
    size_t names_count;
    struct policy_domain *domains; /* the regions first, in their order */
    size_t count;
    struct policy_domain_caveat caveats[POLICY_DOMAIN_CAVEATS];
    size_t caveats_count;
    /* Each region's indexes into `domains`, without a domain that has all regions. */
    struct {
        uint16_t count, domain[GTM_FATE_WORDS_MAX + 1];
    } of_region[GTM_REGIONS_MAX];
    size_t losses_skipped; /* beyond POLICY_DOMAIN_WORK_MAX */
    bool failed;           /* memory ran out */
};

/* Computes a table. Returns NULL when memory runs out. With input->only that takes 20 ms at the
 * limits (tests/bench/bench_fate.c); otherwise it belongs on a helper thread. */
struct policy_domains *policy_domains_new(const struct policy_domain_input *input);
void policy_domains_free(struct policy_domains *table); /* NULL is fine */

/* For the table of a single database: whether the finding is a warning under today's primary. A
 * failover depends on etcd, probing regions and a controller as much as on the members. */
bool policy_domain_endangers_failover(const struct policy_domains *table, enum gtm_fate_kind kind,
                                      const struct policy_domain_finding *finding);

/* Appends a sentence such as "account=prod (us-east, eu-west) takes 2 of the 3 members of etcd: …",
 * and returns what to do, as a static text. The domain must have a finding of that kind. */
const char *policy_domain_describe(const struct policy_domains *table,
                                   const struct policy_domain *domain, enum gtm_fate_kind kind,
                                   struct gtm_buf *out);
/* Appends "account=prod": the domain's first name for which that kind is not accepted, or else its
 * first name. */
void policy_domain_title(const struct policy_domain *domain, enum gtm_fate_kind kind,
                         struct gtm_buf *out);
/* Returns the table as JSON that the caller frees, with at most `limit` domains, the worst first
 * (0 = POLICY_DOMAIN_LISTED). When memory runs out, it is NULL or incomplete. */
struct gtm_json *policy_domains_json(const struct policy_domains *table, size_t limit);
/* Adds warnings for what the configuration alone shows. It adds none unless the configuration uses
 * `fate`, etcd_members or accepted_fates. */
void policy_fates_warn(const struct gtm_intent *intent, struct gtm_diags *diags);

#endif
