/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps for an ECS service. See aws_int.h. Where Application Auto Scaling has it as a target,
 * the floor is that target's MinCapacity; the service's count is written only where nothing scales
 * it.
 */
#include "gtm/providers/aws/aws_int.h"

#include <stdio.h>
#include <string.h>

#define CPU_UNITS 1024.0 /* of a vCPU */

static const char *const fargate_codes[2] = {"L-3032A538", "L-36FBB829"};

/* --- what is there --- */

static bool read_service(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *services = gtm_json_get(result, "services");
    const struct gtm_json *service = gtm_json_first(services);
    aws->count = aws__count(service, "desiredCount");
    if (services && !aws__is(service, "status", "ACTIVE"))
        gtm_act_fail(&aws->act, GTM_ENOTFOUND, 0,
                     "DescribeServices: the cluster %s in %s has no active service %s; see to the "
                     "provider's 'object'",
                     aws->cluster, aws->region, aws->object);
    else if (aws__is(service, "schedulingStrategy", "DAEMON"))
        gtm_act_fail(&aws->act, GTM_EINVAL, 0,
                     "the service %s in %s is a daemon, and has no count: name its Auto Scaling "
                     "group instead",
                     aws->object, aws->region);
    else if (aws->count < 0 || !gtm_json_str(service, "clusterArn", NULL) ||
             !gtm_json_str(service, "serviceName", NULL))
        gtm_act_fail(&aws->act, GTM_EPARSE, 0,
                     "DescribeServices of %s in %s: the answer is not whole", aws->object,
                     aws->region);
    else
        return aws__keep(aws, service);
    return false;
}

static void on_service(struct aws *aws, const struct gtm_json *result)
{
    if (read_service(aws, result) && aws->new_count >= 0 && aws->count != aws->new_count)
        aws__read_back(aws);
}

static struct gtm_json *in_cluster(const struct aws *aws)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_str(json, "cluster", aws->cluster);
    return json;
}

static void describe(struct aws *aws)
{
    struct gtm_json *json = in_cluster(aws);
    gtm_json_append_str(gtm_json_add_array(json, "services"), aws->object);
    gtm_json_append_str(gtm_json_add_array(json, "include"), "TAGS");
    aws__ask_json(aws, (struct aws_ask){AWS_ECS, "DescribeServices", on_service, NULL, false},
                  json);
}

/* From the answer: `cluster` and `object` may be ARNs. */
static struct gtm_json *target_of(const struct aws *aws, bool as_list)
{
    struct gtm_json *json = gtm_json_object();
    const char *cluster = gtm_json_str(aws->described, "clusterArn", ""),
               *name = strrchr(cluster, '/');
    char id[600];
    snprintf(id, sizeof(id), "service/%s/%s", name ? name + 1 : cluster,
             gtm_json_str(aws->described, "serviceName", ""));
    gtm_json_add_str(json, "ServiceNamespace", "ecs");
    gtm_json_add_str(json, "ScalableDimension", "ecs:service:DesiredCount");
    if (as_list)
        gtm_json_append_str(gtm_json_add_array(json, "ResourceIds"), id);
    else
        gtm_json_add_str(json, "ResourceId", id);
    return json;
}

static void set_owner(struct aws *aws, bool idle_target)
{
    aws->idle_target = idle_target && aws->least >= 0;
    gtm_utf8_format(aws->owner, sizeof(aws->owner), "%s",
                    aws->least >= 0 && !idle_target ? "Application Auto Scaling" : "");
}

static void on_target(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *targets = gtm_json_get(result, "ScalableTargets");
    const struct gtm_json *target = gtm_json_first(targets);
    aws->least = aws__count(target, "MinCapacity");
    aws->most = aws__count(target, "MaxCapacity");
    set_owner(aws, aws->idle_target);
    if (gtm_json_type(targets) != GTM_JSON_ARRAY || (target && (aws->least < 0 || aws->most < 0)))
        gtm_act_fail(&aws->act, GTM_EPARSE, 0,
                     "DescribeScalableTargets of %s in %s: the answer is not whole", aws->object,
                     aws->region);
    else if (aws->least != aws->new_least && aws->new_least >= 0)
        aws__read_back(aws);
}

static void find_target(struct aws *aws)
{
    aws__ask_json(aws,
                  (struct aws_ask){AWS_SCALING, "DescribeScalableTargets", on_target, NULL, false},
                  target_of(aws, true));
}

/* Floors work without the rights for this. But once gtm owns the count, it must know when it no
 * longer does. */
static void ask_about_target(struct aws *aws, const char *action,
                             void (*answered)(struct aws *aws, const struct gtm_json *result))
{
    bool owned = aws->idle_target || (aws->call == AWS_RELEASE && aws__tag(aws, AWS_TAG_COUNT));
    aws__ask_json(aws, (struct aws_ask){AWS_SCALING, action, answered, NULL, !owned},
                  target_of(aws, false));
}

static void on_schedules(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *list = gtm_json_get(result, "ScheduledActions");
    set_owner(aws, list && !gtm_json_first(list));
}

static void on_policies(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *list = gtm_json_get(result, "ScalingPolicies");
    bool scales = false, scales_in = false;
    EACH_ITEM(p, list) {
        scales |= aws__policy_scales(p);
        scales_in |= aws__policy_scales_in(p);
    }
    aws->only_grows = scales && !scales_in;
    if (scales || !list || gtm_json_str(result, "NextToken", "")[0])
        set_owner(aws, false);
    else
        ask_about_target(aws, "DescribeScheduledActions", on_schedules);
}

static void find_owner(struct aws *aws)
{
    if (aws->least < 0 || !aws__owner_is_due(aws))
        return;
    aws->owner_read = true;
    ask_about_target(aws, "DescribeScalingPolicies", on_policies);
}

/* --- tags --- */

static struct gtm_json *tagging(const struct aws *aws, const char *key, struct gtm_json **ret_list)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_str(json, "resourceArn", gtm_json_str(aws->described, "serviceArn", ""));
    *ret_list = gtm_json_add_array(json, key);
    return json;
}

/* AWS has no dry run for these: a check makes a tag that forget_own takes away again. */
static void keep_own(struct aws *aws)
{
    struct aws_tag due[3] = {{AWS_TAG_CHECK, "rights"}};
    struct gtm_json *tags;
    size_t count = aws->call == AWS_CHECK ? 1 : aws__way_back(aws, due);
    if (count == 0)
        return;
    struct gtm_json *json = tagging(aws, "tags", &tags);
    for (size_t i = 0; i < count; i++) {
        struct gtm_json *tag = gtm_json_append_object(tags);
        gtm_json_add_str(tag, "key", due[i].key);
        gtm_json_add_str(tag, "value", due[i].value);
    }
    aws__ask_json(aws, (struct aws_ask){.service = AWS_ECS, .action = "TagResource"}, json);
}

static void forget_own(struct aws *aws)
{
    static const char *const own_tags[] = {AWS_TAG_FLOOR, AWS_TAG_COUNT, AWS_TAG_OURS};
    struct gtm_json *keys;
    if (aws->call != AWS_CHECK && (aws->call != AWS_RELEASE || !aws__tag(aws, AWS_TAG_OURS)))
        return;
    struct gtm_json *json = tagging(aws, "tagKeys", &keys);
    if (aws->call == AWS_CHECK)
        gtm_json_append_str(keys, AWS_TAG_CHECK);
    for (size_t i = 0; aws->call == AWS_RELEASE && i < sizeof(own_tags) / sizeof(own_tags[0]); i++)
        gtm_json_append_str(keys, own_tags[i]);
    aws__ask_json(aws, (struct aws_ask){.service = AWS_ECS, .action = "UntagResource"}, json);
}

/* --- the order --- */

/* A check names no number, and so changes none. */
static void write_size(struct aws *aws, bool target)
{
    int64_t count = target ? aws->new_least : aws->new_count;
    if (aws->call != AWS_CHECK && count < 0)
        return;
    struct gtm_json *json = target ? target_of(aws, false) : in_cluster(aws);
    if (!target)
        gtm_json_add_str(json, "service", aws->object);
    if (count >= 0)
        gtm_json_add_i64(json, target ? "MinCapacity" : "desiredCount", count);
    aws->wrote = count >= 0;
    aws__ask_json(aws,
                  (struct aws_ask){.service = target ? AWS_SCALING : AWS_ECS,
                                   .action = target ? "RegisterScalableTarget" : "UpdateService"},
                  json);
}

static void write_least(struct aws *aws)
{
    if (aws->least >= 0)
        write_size(aws, true);
}

static void write_count(struct aws *aws)
{
    if (!aws->owner[0])
        write_size(aws, false);
}

static void read_target_back(struct aws *aws)
{
    if (aws->wrote && aws->least >= 0)
        find_target(aws);
}

static void read_service_back(struct aws *aws)
{
    if (aws->wrote)
        describe(aws);
}

/* --- what informs --- */

static void find_use(struct aws *aws)
{
    struct aws_use *use = &aws->use;
    int64_t weights[2] = {aws__is(aws->described, "launchType", "FARGATE"), 0}, base = 0;
    const struct gtm_json *p =
        gtm_json_first(gtm_json_get(aws->described, "capacityProviderStrategy"));
    for (; p; p = gtm_json_next(p)) {
        bool spot = aws__is(p, "capacityProvider", "FARGATE_SPOT");
        if (!spot && !aws__is(p, "capacityProvider", "FARGATE"))
            continue;
        weights[spot] += aws__count(p, "weight") > 0 ? aws__count(p, "weight") : 0;
        base = !spot && aws__count(p, "base") > 0 ? aws__count(p, "base") : base;
    }
    *use = (struct aws_use){.service = "fargate", .vcpu_each = use->vcpu_each, .base = base};
    if (weights[0] + weights[1] == 0)
        return; /* on the user's own instances */
    int64_t running = aws__count(aws->described, "runningCount");
    running = running < 0 ? 0 : running;
    memcpy((void *)use->codes, (const void *)fargate_codes, sizeof(use->codes));
    use->percent = weights[0] * 100 / (weights[0] + weights[1]);
    use->running[0] = running < base ? running : base + (running - base) * use->percent / 100;
    use->running[1] = running - use->running[0];
}

/* Events come newest first; one that says that all is well ends the search. */
static void find_shortage(struct aws *aws)
{
    struct aws_shortage *shortage = &aws->shortage;
    int64_t running = aws__count(aws->described, "runningCount"),
            pending = aws__count(aws->described, "pendingCount");
    aws->act.seen.ready = running;
    *shortage =
        (struct aws_shortage){.missing = aws->count - running - (pending > 0 ? pending : 0)};
    const struct gtm_json *event = gtm_json_first(gtm_json_get(aws->described, "events"));
    for (; event && running >= 0 && shortage->missing > 0; event = gtm_json_next(event)) {
        const char *message = gtm_json_str(event, "message", "");
        double age_ms =
            (double)gtm_wall_ms(aws->act.clock) - gtm_json_num(event, "createdAt", 0) * 1000;
        if (age_ms > AWS_RECENT_MS || strstr(message, "steady state"))
            return;
        if (!strstr(message, "unable to") && !strstr(message, "failed to launch"))
            continue;
        gtm_utf8_format(shortage->message, sizeof(shortage->message), "%s", message);
        shortage->quota = strstr(message, "limit on the number of vCPUs") != NULL;
        shortage->spot = aws->use.percent == 0 && aws->use.running[0] >= aws->use.base;
        return;
    }
}

static void on_task(struct aws *aws, const struct gtm_json *result)
{
    int64_t units = aws__count(gtm_json_get(result, "taskDefinition"), "cpu");
    aws->use.vcpu_each = units > 0 ? (double)units / CPU_UNITS : 0;
}

static void find_task_size(struct aws *aws)
{
    const char *task = gtm_json_str(aws->described, "taskDefinition", NULL);
    if (!task || !aws->use.codes[0] ||
        !(aws->ceilings || (aws->shortage.quota && aws->use.vcpu_each <= 0)))
        return;
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_str(json, "taskDefinition", task);
    aws__ask_json(aws, (struct aws_ask){AWS_ECS, "DescribeTaskDefinition", on_task, NULL, true},
                  json);
}

static void sum_up(struct aws *aws)
{
    aws__sum_up(aws, "MaxCapacity of the service");
}

aws_step_fn *const aws__service_steps[] = {
    aws__step_keys, describe,    find_target,   find_owner,       aws__step_plan,
    keep_own,       write_least, write_count,   read_target_back, read_service_back,
    forget_own,     find_use,    find_shortage, find_task_size,   aws__step_quotas,
    sum_up,         NULL,
};
