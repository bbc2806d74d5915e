/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `aws`. A call walks a list of steps, one list for groups and one for ECS services;
 * a step that has nothing to do in this call returns, any other asks one thing and is waited for:
 *
 *     keys ► describe ► the way back, in tags ► write ► read back ► what only informs ► sum up
 *
 * What only informs may fail, and is left out when time is short: no floor depends on it.
 * The loop's thread.
 */
#ifndef GTM_PROVIDERS_AWS_AWS_INT_H
#define GTM_PROVIDERS_AWS_AWS_INT_H

#include "gtm/base/rand.h"
#include "gtm/providers/aws/aws_read_int.h"
#include "gtm/providers/aws/client/aws.h"

#define AWS_TAG_FLOOR    "gtm:own-floor"
#define AWS_TAG_COUNT    "gtm:own-count"
#define AWS_TAG_MIX      "gtm:own-mix"
#define AWS_TAG_WARM     "gtm:own-warm"
#define AWS_TAG_OURS     "gtm:written"     /* sizes that are not somebody else's doing */
#define AWS_TAG_OUR_MIX  "gtm:written-mix" /* the same of the mix, as hashes of its parts */
#define AWS_TAG_OUR_WARM "gtm:written-warm"
#define AWS_TAG_BYTES    256
#define AWS_TAG_CHECK    "gtm:check"
#define AWS_PAGES_MAX    40
#define AWS_RECENT_MS    1800000 /* of a failed start: AWS tries again within that */

enum aws_service { AWS_AUTOSCALING = 0, AWS_EC2, AWS_CLOUDWATCH, AWS_ECS, AWS_SCALING, AWS_QUOTAS };
enum aws_call { AWS_LOOK = 0, AWS_CHECK, AWS_ORDER, AWS_RELEASE };

struct aws;
typedef void aws_step_fn(struct aws *aws);

struct aws_ask {
    enum aws_service service;
    const char *action;
    /* result is borrowed; it may ask again, or end the call. May be NULL. */
    void (*answered)(struct aws *aws, const struct gtm_json *result);
    /* The same. NULL: the call fails, unless this only informs. */
    void (*refused)(struct aws *aws, const struct aws_fault *fault);
    bool informs;
};

/* A vCPU quota of the account in this region, as read last. */
struct aws_quota {
    const char *code;  /* NULL: none applies */
    double vcpu, used; /* negative = unknown */
    int64_t ours;      /* replicas that were a part of `used` */
    char why_not[64];  /* it cannot be read */
};

/* How what runs counts against quotas: `base` replicas on demand, and `percent` of the others. */
struct aws_use {
    const char *service;  /* "ec2", "fargate" */
    const char *codes[2]; /* on demand, spot; or NULL */
    double vcpu_each;     /* 0 = unknown */
    int64_t base, percent, running[2];
};

/* The last start that failed. */
struct aws_shortage {
    char message[GTM_ACT_TEXT_BYTES]; /* "" = none */
    bool quota, spot;
    int64_t missing; /* replicas */
};

struct aws {
    struct gtm_act act;
    /* From the configuration. */
    char region[32];
    const char *object, *cluster; /* in the settings; cluster NULL = a group */
    struct gtm_fleet_type *types;
    size_t types_count;

    /* The call. */
    enum aws_call call;
    bool ceilings, waiting, wrote;
    int64_t floor, warm;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX];
    size_t mix_count;
    aws_step_fn *const *step; /* the next; NULL = there is no call */
    uint64_t began_ms;
    unsigned rereads;

    /* aws_ask.c's */
    struct gtm_http *http;
    struct gtm_http_request *request;
    struct gtm_aws *session;
    struct gtm_aws_waiter waiter;
    struct gtm_timer *pause;
    struct gtm_rand rand;
    struct aws_ask ask;
    char *body;
    unsigned tries;
    char untold[GTM_ACT_TEXT_BYTES]; /* what only informs and has failed; begins with its action */

    /* What was read; it stays from call to call. */
    struct gtm_json *described; /* the group or service */
    struct gtm_json *recalled;  /* gtm's tags as they were seen last, by key */
    const char *selector;       /* "KEY=VALUE" of a group that is named by a tag, or NULL */
    char selected[256];         /* then `object` points here */
    int64_t least, most, count; /* unknown: the first two, of a service without a target */
    char owner[GTM_ACT_NAME_BYTES];
    bool owner_read;
    bool idle_target;             /* a service's target has no policy and no scheduled action */
    bool only_grows;              /* none of its policies lowers the count */
    int64_t new_least, new_count; /* to be written; unknown = not */
    char declined[GTM_ACT_TEXT_BYTES]; /* a part of the last order, and why */
    struct aws_shortage shortage;
    struct aws_use use;
    struct aws_quota quotas[2]; /* on demand, spot */
    unsigned quota_at;
    uint64_t quotas_read_ms;   /* 0 = never */
    struct gtm_map *instances; /* groups: id → struct aws_instance */
    unsigned pages;
    char *new_mix; /* groups: to be written, or NULL */
};

/* --- aws_ask.c --- */
/* Goes on with the steps, until one waits or the call has ended. */
void aws__go_on(struct aws *aws);
void aws__step_keys(struct aws *aws);
/* Both take the parameters. */
void aws__ask_form(struct aws *aws, struct aws_ask ask, struct gtm_buf *form);
void aws__ask_json(struct aws *aws, struct aws_ask ask, struct gtm_json *json);
/* From `answered`: the same request once more, in a moment. */
void aws__ask_again(struct aws *aws);
void aws__form_add(struct gtm_buf *form, const char *value, const char *key_fmt, ...)
    GTM_PRINTF(3, 4);
void aws__form_count(struct gtm_buf *form, int64_t value, const char *key); /* unless unknown */
/* Ends the call with the fault of the last request. */
void aws__fail(struct aws *aws, const struct aws_fault *fault);
void aws__on_pause(void *arg);
void aws__stop(struct gtm_act *act);

/* --- aws.c: the same for groups and services --- */
bool aws__orders(const struct aws *aws); /* an order or a release */
/* Keeps a copy as `described`; false: the call has ended. */
bool aws__keep(struct aws *aws, const struct gtm_json *described);
extern const char *const aws__own_tags[]; /* all that gtm leaves on an object; ends with NULL */
/* Its value, or NULL. One of gtm's that another tool has removed comes from the memo. */
const char *aws__tag(const struct aws *aws, const char *key);
/* Is the number in the list of that tag, so that gtm has written it? Without the tag: yes. */
bool aws__is_ours(const struct aws *aws, const char *key, int64_t number);
/* Must the owner of the count be read in this call? */
bool aws__owner_is_due(const struct aws *aws);
/* Of a scaling policy of either API. */
bool aws__policy_scales(const struct gtm_json *policy);
bool aws__policy_scales_in(const struct gtm_json *policy);
void aws__step_plan(struct aws *aws); /* sets new_least and new_count */
struct aws_tag {
    const char *key;
    char value[64];
};
/* The tags that are due before an order writes what is planned; returns how many. */
size_t aws__way_back(const struct aws *aws, struct aws_tag ret[3]);
/* After a write: AWS may show the old values for a moment, which would look like a rival's. */
void aws__read_back(struct aws *aws);
/* Fills the counts but `ready`, the ceilings, the remark, and the hindrance unless there is one. */
void aws__sum_up(struct aws *aws, const char *most_name);

/* --- aws_quota.c --- */
void aws__step_quotas(struct aws *aws); /* by `use` */
void aws__quota_ceilings(struct aws *aws);
void aws__tell_shortage(struct aws *aws);

/* --- aws_group.c and its helpers; aws_service.c. The lists end with NULL --- */
extern aws_step_fn *const aws__group_steps[], *const aws__service_steps[];
/* aws_instances.c: pools, `use` and `shortage` of a group. */
void aws__step_instances(struct aws *aws);
void aws__step_pools(struct aws *aws);
void aws__step_activities(struct aws *aws);
/* aws_mix.c. A mix is the text "BASE PERCENT TYPE…", as its tag has it. */
void aws__mix_now(const struct aws *aws, struct gtm_buf *out);
/* The user's: each part that gtm has written comes from the tag, and the others are as now. */
void aws__mix_own(const struct aws *aws, struct gtm_buf *out);
/* The value of AWS_TAG_OUR_MIX before new_mix is written. */
void aws__mix_marks(const struct aws *aws, struct gtm_buf *out);
void aws__mix_ordered(const struct aws *aws, struct gtm_buf *out);
bool aws__mix_form(const struct aws *aws, const char *mix,
                   struct gtm_buf *form); /* false: no mix */

#endif
