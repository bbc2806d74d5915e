/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `aws`: its settings, its calls, and what groups and services have in common. See
 * aws_int.h. Both have a least and a greatest size and a count. With an owner of the count, gtm's
 * floor is the least size; without one it is the count too, since nothing else would ever lower it.
 */
#include "gtm/base/http.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/providers/aws/aws_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOK_MS \
    60000 /* AWS's limit on requests is the account's, and its own autoscalers need it */
#define REREADS 3

/* --- groups and services --- */

bool aws__orders(const struct aws *aws)
{
    return aws->call == AWS_ORDER || aws->call == AWS_RELEASE;
}

const char *const aws__own_tags[] = {AWS_TAG_FLOOR, AWS_TAG_COUNT,   AWS_TAG_MIX,      AWS_TAG_WARM,
                                     AWS_TAG_OURS,  AWS_TAG_OUR_MIX, AWS_TAG_OUR_WARM, NULL};

/* Terraform removes tags that it does not know. A damaged value is not kept, so that deleting its
 * tag is a fix. */
static bool remember_tags(struct aws *aws)
{
    char *memo = aws->act.provider.memo;
    struct gtm_json *tags = gtm_json_object();
    gtm_json_free(aws->recalled);
    aws->recalled = gtm_json_parse(memo, strlen(memo), NULL);
    if (!gtm_json_is(aws->recalled, "of", aws->object)) {
        gtm_json_free(aws->recalled); /* the selector has found another group */
        aws->recalled = NULL;
    }
    gtm_json_add_str(tags, "of", aws->object);
    for (const char *const *key = aws__own_tags; *key; key++) {
        const char *value = aws__tag(aws, *key);
        size_t numbers = value ? strspn(value, "0123456789 ") : 0;
        if (!numbers || (strcmp(*key, AWS_TAG_MIX) == 0 ? numbers < 3 : value[numbers] != '\0'))
            value = gtm_json_str(aws->recalled, *key, NULL);
        if (value)
            gtm_json_add_str(tags, *key, value);
    }
    char *text = gtm_json_print(tags, false);
    bool printed = text != NULL;
    if (text && strlen(text) < GTM_ACT_MEMO_BYTES)
        snprintf(memo, GTM_ACT_MEMO_BYTES, "%s", text);
    gtm_free(text);
    gtm_json_free(tags);
    return printed;
}

bool aws__keep(struct aws *aws, const struct gtm_json *described)
{
    gtm_json_free(aws->described);
    aws->described = gtm_json_copy(described);
    if (aws->described && remember_tags(aws))
        return true;
    gtm_act_fail(&aws->act, GTM_ENOMEM, 0, "out of memory");
    return false;
}

const char *aws__tag(const struct aws *aws, const char *key)
{
    bool ecs = aws->cluster != NULL;
    const struct gtm_json *tag =
        gtm_json_first(gtm_json_get(aws->described, ecs ? "tags" : "Tags"));
    for (; tag; tag = gtm_json_next(tag))
        if (gtm_json_is(tag, ecs ? "key" : "Key", key))
            return gtm_json_str(tag, ecs ? "value" : "Value", "");
    return gtm_json_str(aws->recalled, key, NULL);
}

bool aws__is_ours(const struct aws *aws, const char *key, int64_t number)
{
    const char *text = aws__tag(aws, key);
    for (; text && *text; text += strcspn(text, " ")) {
        text += strspn(text, " ");
        if (aws__digits(text, NULL) == number)
            return true;
    }
    return !text;
}

/* What others have set last: `now`, unless gtm has written that. */
static int64_t own(const struct aws *aws, const char *key, int64_t now)
{
    const char *text = aws__is_ours(aws, AWS_TAG_OURS, now) ? aws__tag(aws, key) : NULL, *end = "";
    int64_t count = text ? aws__digits(text, &end) : now;
    return *end ? GTM_ACT_UNKNOWN : count;
}

static size_t own_tag(const struct aws *aws, const char *key, int64_t now, struct aws_tag *ret)
{
    int64_t size = own(aws, key, now);
    ret->key = key;
    snprintf(ret->value, sizeof(ret->value), "%" PRId64, size);
    return size >= 0;
}

/* A tag and a size cannot be written at once, so the old sizes stay ours beside the new one. */
size_t aws__way_back(const struct aws *aws, struct aws_tag ret[3])
{
    size_t count = 0;
    int64_t next = aws->new_least >= 0 ? aws->new_least : aws->new_count;
    if (aws->call != AWS_ORDER || next < 0)
        return 0;
    if (aws->least >= 0)
        count += own_tag(aws, AWS_TAG_FLOOR, aws->least, &ret[count]);
    if (!aws->owner[0])
        count += own_tag(aws, AWS_TAG_COUNT, aws->count, &ret[count]);
    ret[count].key = AWS_TAG_OURS;
    snprintf(ret[count].value, sizeof(ret->value), "%" PRId64 " %" PRId64 " %" PRId64, next,
             aws->least >= 0 ? aws->least : aws->count, aws->owner[0] ? aws->least : aws->count);
    return count + 1;
}

/* Afresh before a count could be lowered; a floor that rises does not wait for it. */
bool aws__owner_is_due(const struct aws *aws)
{
    return !aws->owner_read || aws->ceilings || aws->call == AWS_RELEASE ||
           (aws->call == AWS_ORDER && !aws->owner[0] && aws->floor < aws->count);
}

static const struct gtm_json *either(const struct gtm_json *policy, const char *of_group,
                                     const char *of_service)
{
    const struct gtm_json *part = gtm_json_get(policy, of_service);
    return part ? part : of_group ? gtm_json_get(policy, of_group) : policy;
}

/* A predictive policy only forecasts, unless its mode says otherwise. */
bool aws__policy_scales(const struct gtm_json *policy)
{
    const struct gtm_json *predictive =
        either(policy, "PredictiveScalingConfiguration", "PredictiveScalingPolicyConfiguration");
    return !aws__is(policy, "Enabled", "false") &&
           (!aws__is(policy, "PolicyType", "PredictiveScaling") ||
            aws__is(predictive, "Mode", "ForecastAndScale"));
}

bool aws__policy_scales_in(const struct gtm_json *policy)
{
    const struct gtm_json *steps = either(policy, NULL, "StepScalingPolicyConfiguration");
    const struct gtm_json *tracking =
        either(policy, "TargetTrackingConfiguration", "TargetTrackingScalingPolicyConfiguration");
    const struct gtm_json *step = gtm_json_first(gtm_json_get(steps, "StepAdjustments"));
    bool adds = step || aws__count(policy, "ScalingAdjustment") >= 0;
    for (; step; step = gtm_json_next(step))
        adds &= aws__count(step, "ScalingAdjustment") >= 0;
    return aws__policy_scales(policy) && !aws__is(policy, "PolicyType", "PredictiveScaling") &&
           !aws__is(tracking, "DisableScaleIn", "true") &&
           !gtm_json_bool(tracking, "DisableScaleIn", false) &&
           (!adds || aws__is(steps, "AdjustmentType", "ExactCapacity"));
}

static int64_t allowed(const struct aws *aws, int64_t count)
{
    int64_t most = aws->most >= 0 ? aws->most : AWS_COUNT_MAX;
    return count < most ? count : most;
}

void aws__step_plan(struct aws *aws)
{
    int64_t least = aws->floor, count = aws->floor;
    bool has_least = aws->least >= 0, counts = !aws->owner[0];
    aws->new_least = aws->new_count = GTM_ACT_UNKNOWN;
    if (!aws__orders(aws))
        return;
    if (aws->call == AWS_RELEASE) {
        least = own(aws, AWS_TAG_FLOOR, aws->least);
        count = own(aws, AWS_TAG_COUNT, aws->count);
    }
    if ((has_least && least < 0) || (counts && count < 0)) {
        gtm_act_fail(&aws->act, GTM_EINVAL, 0,
                     "the tag %s of %s in %s is no number: write the size that is to come back, or "
                     "delete it",
                     has_least && least < 0 ? AWS_TAG_FLOOR : AWS_TAG_COUNT, aws->object,
                     aws->region);
        return;
    }
    least = allowed(aws, least);
    count = allowed(aws, has_least && count < least ? least : count);
    if (has_least && least != aws->least)
        aws->new_least = least;
    /* A group's least size raises the count by itself. */
    if (counts && count != aws->count && (count < aws->count || aws->cluster || count > least))
        aws->new_count = count;
}

void aws__read_back(struct aws *aws)
{
    bool shown = (aws->new_least < 0 || aws->least == aws->new_least) &&
                 (aws->new_count < 0 || aws->count == aws->new_count);
    if (aws->wrote && !shown && aws->rereads++ < REREADS)
        aws__ask_again(aws);
}

void aws__sum_up(struct aws *aws, const char *most_name)
{
    struct gtm_act_seen *seen = &aws->act.seen;
    seen->floor = aws->owner[0] ? aws->least : aws->count;
    seen->own_floor = seen->floor;
    if (aws->call == AWS_RELEASE)
        aws->act.provider.memo[0] = '\0';
    else
        seen->own_floor = own(aws, aws->owner[0] ? AWS_TAG_FLOOR : AWS_TAG_COUNT, seen->floor);
    seen->wanted = aws->count;
    gtm_utf8_format(seen->autoscaler, sizeof(seen->autoscaler), "%s", aws->owner);
    if (aws->most >= 0) {
        gtm_utf8_format(seen->ceilings[0].what, sizeof(seen->ceilings[0].what), "%s", most_name);
        seen->ceilings[seen->ceilings_count++].replicas = aws->most;
    }
    aws__quota_ceilings(aws);
    if (!seen->hindrance[0])
        aws__tell_shortage(aws);
    gtm_utf8_format(seen->remark, sizeof(seen->remark), "%s",
                    aws->declined[0] ? aws->declined : aws->untold);
    if (aws->only_grows && aws->owner[0] && !seen->remark[0])
        gtm_utf8_format(
            seen->remark, sizeof(seen->remark),
            "replicas that gtm adds will stay, because no policy of the %s scales in: add one",
            aws->cluster ? "service" : "group");
}

/* --- calls --- */

static int begin(struct aws *aws, enum aws_call call, bool ceilings, gtm_act_done_fn *done,
                 void *arg)
{
    int rc = gtm_act_begin(&aws->act, done, arg);
    if (rc != GTM_OK)
        return rc;
    aws->call = call;
    aws->ceilings = ceilings;
    aws->wrote = false;
    aws->rereads = 0;
    aws->began_ms = gtm_mono_ms(aws->act.clock);
    aws->step = aws->cluster ? aws__service_steps : aws__group_steps;
    gtm_act_seen_clear(&aws->act.seen);
    return GTM_OK;
}

static int look(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done, void *arg)
{
    int rc = begin((struct aws *)provider, AWS_LOOK, ceilings, done, arg);
    if (rc == GTM_OK)
        aws__go_on((struct aws *)provider);
    return rc;
}

static int check(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg)
{
    int rc = begin((struct aws *)provider, AWS_CHECK, true, done, arg);
    if (rc == GTM_OK)
        aws__go_on((struct aws *)provider);
    return rc;
}

static int order(struct gtm_provider *provider, const struct gtm_act_order *order,
                 gtm_act_done_fn *done, void *arg)
{
    struct aws *aws = (struct aws *)provider;
    int rc = begin(aws, order->release ? AWS_RELEASE : AWS_ORDER, false, done, arg);
    if (rc != GTM_OK)
        return rc;
    aws->floor = order->floor;
    aws->warm = order->warm;
    aws->declined[0] = '\0';
    aws->mix_count = 0;
    for (size_t i = 0; order->mix && i < order->mix_count && i < GTM_ACT_POOLS_MAX; i++)
        if (order->mix[i].count > 0 && order->mix[i].count <= AWS_COUNT_MAX)
            aws->mix[aws->mix_count++] = order->mix[i];
    if (!order->release && order->floor < 0)
        gtm_act_fail(&aws->act, GTM_EINVAL, 0, "a minimum that is unknown is not requested");
    aws__go_on(aws);
    return GTM_OK;
}

/* --- open and close --- */

static void aws_close(struct gtm_provider *provider)
{
    struct aws *aws = (struct aws *)provider;
    aws__stop(&aws->act);
    gtm_http_free(aws->http);
    gtm_timer_free(aws->pause);
    gtm_json_free(aws->described);
    gtm_json_free(aws->recalled);
    gtm_map_free(aws->instances, gtm_free);
    gtm_aws_free(aws->session);
    for (size_t i = 0; i < aws->types_count; i++)
        gtm_free(aws->types[i].name);
    gtm_free(aws->types);
    gtm_free(aws->body);
    gtm_free(aws->new_mix);
    gtm_act_fini(&aws->act);
    gtm_free(aws);
}

static bool copy_types(struct aws *aws, const struct gtm_fleet *fleet)
{
    aws->types = gtm_calloc(fleet->types_count + 1, sizeof(*aws->types));
    for (size_t i = 0; aws->types && i < fleet->types_count; i++) {
        aws->types[i].vcpu = fleet->types[i].vcpu;
        if (!gtm_strdup_optional(&aws->types[aws->types_count++].name, fleet->types[i].name))
            return false;
    }
    return aws->types != NULL;
}

static int find_place(struct aws *aws, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    const struct gtm_act *act = &aws->act;
    const char *cloud = opts->intent->regions[opts->region].cloud;
    const char *region = gtm_json_str(act->settings, "region",
                                      cloud && strncmp(cloud, "aws/", 4) == 0 ? cloud + 4 : NULL);
    aws->object = gtm_json_str(act->settings, "object", NULL);
    aws->cluster = gtm_json_str(act->settings, "cluster", NULL);
    if (!aws->cluster && aws->object && strncmp(aws->object, "tag:", 4) == 0 &&
        strchr(aws->object, '='))
        aws->selector = aws->object + 4;
    if (!region)
        return gtm_error_set(
            err, GTM_EINVAL,
            "fleet %s: which region of AWS is %s? Give it a 'cloud' such as aws/us-east-1, "
            "or write provider.in.%s.region",
            act->fleet, act->region, act->region);
    if (!gtm_aws_region_good(region))
        return gtm_error_set(err, GTM_EINVAL,
                             "fleet %s in %s: '%.60s' is no region of AWS, as us-east-1 is",
                             act->fleet, act->region, region);
    if (!aws->object)
        return gtm_error_set(err, GTM_EINVAL,
                             "fleet %s has no group or service in %s: add provider.in.%s.object",
                             act->fleet, act->region, act->region);
    snprintf(aws->region, sizeof(aws->region), "%s", region);
    return GTM_OK;
}

static int set_up(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    struct aws *aws = (struct aws *)act;
    int rc = find_place(aws, opts, err);
    if (rc != GTM_OK)
        return rc;
    aws->act.provider.look_ms = LOOK_MS;
    gtm_rand_seed_os(&aws->rand);
    aws->pause = gtm_timer_new(opts->loop, aws__on_pause, aws);
    aws->instances = gtm_map_new();
    aws->http = gtm_http_new(
        &(struct gtm_http_opts){
            .loop = opts->loop, .connect_ms = 3000, .http1_only = true, .proxy = true},
        err);
    aws->session = gtm_aws_new(opts->loop, opts->clock, aws->region);
    if (!aws->pause || !aws->instances || !aws->http || !aws->session ||
        !copy_types(aws, &opts->intent->fleets[opts->fleet]))
        return gtm_error_nomem(err);
    return gtm_aws_configure(aws->session, opts->node, err);
}

const struct gtm_provider_type gtm_aws_type = {.bytes = sizeof(struct aws),
                                               .ops = {look, check, order, aws_close},
                                               .stop = aws__stop,
                                               .set_up = set_up};
