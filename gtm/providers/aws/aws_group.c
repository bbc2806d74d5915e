/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps for a group of EC2 Auto Scaling. See aws_int.h. UpdateAutoScalingGroup leaves what it
 * does not name, and a MinSize above the count raises that at once. MaxSize is never written.
 */
#include "gtm/base/mem.h"
#include "gtm/providers/aws/aws_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ASK(...) ((struct aws_ask){.service = AWS_AUTOSCALING, __VA_ARGS__})

static struct gtm_buf form_of(const struct aws *aws)
{
    struct gtm_buf form = {0};
    aws__form_add(&form, aws->object, "AutoScalingGroupName");
    return form;
}

/* --- what is there --- */

static bool has_weight(const struct gtm_json *list)
{
    EACH_ITEM(item, list)
        if (aws__count(item, "WeightedCapacity") > 1)
            return true;
    return false;
}

static bool counts_instances(const struct gtm_json *group)
{
    return strcmp(gtm_json_str(group, "DesiredCapacityType", "units"), "units") == 0 &&
           !has_weight(gtm_json_pointer(group, "/MixedInstancesPolicy/LaunchTemplate/Overrides"));
}

/* The one group with the selector's tag; of several, the one that had it before, so that an
 * emergency is not blocked. NULL: the call has ended. */
static const struct gtm_json *select_group(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *group = NULL,
                          *g = gtm_json_first(gtm_json_get(result, "AutoScalingGroups"));
    size_t count = 0;
    for (; g; g = gtm_json_next(g)) {
        if (!gtm_json_str(g, "Status", "")[0]) {
            group = group && aws__is(group, "AutoScalingGroupName", aws->selected) ? group : g;
            count++;
        }
    }
    bool alone = count == 1 && !gtm_json_str(result, "NextToken", "")[0];
    if (!alone && group && aws__is(group, "AutoScalingGroupName", aws->selected)) {
        gtm_utf8_format(
            aws->act.seen.hindrance, GTM_ACT_TEXT_BYTES,
            "more than one group has the tag %s, and only %s is scaled: give the tag only "
            "to the group that serves",
            aws->selector, aws->selected);
    } else if (!alone) {
        gtm_act_fail(&aws->act, count ? GTM_ECONFLICT : GTM_ENOTFOUND, 0,
                     "nothing is written, because %s in %s has the tag %s: give it only to the "
                     "group that serves",
                     count ? "more than one group" : "no group", aws->region, aws->selector);
        return NULL;
    }
    const char *name = gtm_json_str(group, "AutoScalingGroupName", "");
    aws->owner_read &= strcmp(name, aws->selected) == 0;
    snprintf(aws->selected, sizeof(aws->selected), "%s", name);
    aws->object = aws->selected;
    return group;
}

static void on_group(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *groups = gtm_json_get(result, "AutoScalingGroups");
    const struct gtm_json *group =
        aws->selector ? select_group(aws, result) : gtm_json_first(groups);
    if (aws->selector && !group)
        return;
    aws->least = aws__count(group, "MinSize");
    aws->most = aws__count(group, "MaxSize");
    aws->count = aws__count(group, "DesiredCapacity");
    if (groups && (!group || gtm_json_str(group, "Status", "")[0])) /* only while it is deleted */
        gtm_act_fail(&aws->act, GTM_ENOTFOUND, 0,
                     "DescribeAutoScalingGroups: there is no group %s in %s; see to the provider's "
                     "'object', and for an ECS service give 'cluster'",
                     aws->object, aws->region);
    else if (aws->least < 0 || aws->most < 0 || aws->count < 0)
        gtm_act_fail(&aws->act, GTM_EPARSE, 0,
                     "DescribeAutoScalingGroups of %s in %s: the answer has no sizes", aws->object,
                     aws->region);
    else if (!counts_instances(group))
        gtm_act_fail(&aws->act, GTM_EINVAL, 0,
                     "the group %s in %s counts weights, and gtm's minimum counts instances: take "
                     "the weights away, or use a provider of kind exec",
                     aws->object, aws->region);
    else if (aws__keep(aws, group))
        aws__read_back(aws);
}

static void describe(struct aws *aws)
{
    struct gtm_buf form = {0};
    if (aws->selector) {
        char filter[AWS_TAG_BYTES + 1];
        size_t key_len = strcspn(aws->selector, "=");
        snprintf(filter, sizeof(filter), "tag:%.*s", (int)key_len, aws->selector);
        aws__form_add(&form, filter, "Filters.member.1.Name");
        aws__form_add(&form, aws->selector + key_len + 1, "Filters.member.1.Values.member.1");
    } else {
        aws__form_add(&form, aws->object, "AutoScalingGroupNames.member.1");
    }
    aws__ask_form(aws, ASK(.action = "DescribeAutoScalingGroups", .answered = on_group), &form);
}

static const struct gtm_json *list_in(struct aws *aws, const struct gtm_json *result,
                                      const char *key)
{
    const struct gtm_json *list = gtm_json_get(result, key);
    if (!list) /* not the same as an empty one: gtm would take the count for its own */
        gtm_act_fail(&aws->act, GTM_EPARSE, 0, "%s of %s in %s: the answer has no %s",
                     aws->ask.action, aws->object, aws->region, key);
    return list;
}

static void on_schedules(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *list = list_in(aws, result, "ScheduledUpdateGroupActions");
    if (gtm_json_first(list))
        gtm_utf8_format(aws->owner, sizeof(aws->owner), "scheduled action %s",
                        gtm_json_str(gtm_json_first(list), "ScheduledActionName", ""));
    aws->owner_read = list != NULL;
}

static void on_policies(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *list = list_in(aws, result, "ScalingPolicies");
    if (!list)
        return;
    aws->owner[0] = '\0';
    bool scales_in = false;
    EACH_ITEM(p, list) {
        if (aws__policy_scales(p) && !aws->owner[0])
            gtm_utf8_format(aws->owner, sizeof(aws->owner), "scaling policy %s",
                            gtm_json_str(p, "PolicyName", ""));
        scales_in |= aws__policy_scales_in(p);
    }
    aws->only_grows = aws->owner[0] && !scales_in;
    if (!aws->owner[0] && aws__tag(aws, "k8s.io/cluster-autoscaler/enabled"))
        gtm_utf8_format(aws->owner, sizeof(aws->owner), "cluster-autoscaler");
    aws->owner_read = aws->owner[0] != '\0';
    if (aws->owner_read)
        return;
    struct gtm_buf form = form_of(aws);
    aws__ask_form(aws, ASK(.action = "DescribeScheduledActions", .answered = on_schedules), &form);
}

static void find_owner(struct aws *aws)
{
    if (!aws__owner_is_due(aws))
        return;
    struct gtm_buf form = form_of(aws);
    aws__ask_form(aws, ASK(.action = "DescribePolicies", .answered = on_policies), &form);
}

static void find_suspension(struct aws *aws)
{
    char *hindrance = aws->act.seen.hindrance;
    const struct gtm_json *p = gtm_json_first(gtm_json_get(aws->described, "SuspendedProcesses"));
    for (; p; p = gtm_json_next(p))
        if (aws__is(p, "ProcessName", "Launch") ||
            (aws__is(p, "ProcessName", "AddToLoadBalancer") && !hindrance[0]))
            gtm_utf8_format(
                hindrance, GTM_ACT_TEXT_BYTES,
                "%s is suspended for the group %.60s (%.100s), so a higher minimum adds "
                "nothing that serves: aws autoscaling resume-processes --region %s "
                "--auto-scaling-group-name %.60s",
                gtm_json_str(p, "ProcessName", ""), aws->object,
                gtm_json_str(p, "SuspensionReason", "no reason"), aws->region, aws->object);
    if (hindrance[0] && aws->call == AWS_CHECK)
        gtm_act_fail(&aws->act, GTM_EINVAL, 0, "%s", hindrance);
}

/* --- the warm pool --- */

/* Only one whose instances run: a stopped instance holds no machine. */
static const struct gtm_json *warm_pool(const struct aws *aws)
{
    const struct gtm_json *pool = gtm_json_get(aws->described, "WarmPoolConfiguration");
    return aws__is(pool, "PoolState", "Running") && !aws__is(pool, "Status", "PendingDelete")
               ? pool
               : NULL;
}

static int64_t warm_least(const struct aws *aws)
{
    int64_t least = aws__count(warm_pool(aws), "MinSize");
    return least < 0 ? 0 : least;
}

static int64_t own_warm(const struct aws *aws)
{
    const char *tag = aws__tag(aws, AWS_TAG_WARM);
    return tag && aws__is_ours(aws, AWS_TAG_OUR_WARM, warm_least(aws)) ? aws__digits(tag, NULL)
                                                                       : warm_least(aws);
}

/* Its least size to be written, never below its own; or unknown. */
static int64_t new_warm(const struct aws *aws)
{
    int64_t least = own_warm(aws);
    if (!aws__orders(aws) || !warm_pool(aws) || (aws->call == AWS_ORDER && aws->warm < 0))
        return GTM_ACT_UNKNOWN;
    if (aws->call == AWS_ORDER && aws->warm > least)
        least = aws->warm < AWS_COUNT_MAX ? aws->warm : AWS_COUNT_MAX;
    return least == warm_least(aws) ? GTM_ACT_UNKNOWN : least;
}

/* A release must not forget what it could not put back. */
static bool declines(struct aws *aws, const struct aws_fault *fault, const char *what)
{
    if (aws->call == AWS_RELEASE || (fault->code != GTM_EINVAL && fault->code != GTM_EDENIED)) {
        aws__fail(aws, fault);
        return false;
    }
    gtm_utf8_format(aws->declined, sizeof(aws->declined), "the minimum is set, but not %s: %s: %s",
                    what, aws->ask.action, fault->text);
    return true;
}

static void on_warm_refused(struct aws *aws, const struct aws_fault *fault)
{
    declines(aws, fault, "the warm pool");
}

static void write_warm(struct aws *aws)
{
    const struct gtm_json *pool = warm_pool(aws);
    if (new_warm(aws) < 0)
        return;
    struct gtm_buf form = form_of(aws); /* all of it: what is not named gets its default */
    aws__form_count(&form, new_warm(aws), "MinSize");
    aws__form_count(&form, aws__count(pool, "MaxGroupPreparedCapacity"),
                    "MaxGroupPreparedCapacity");
    aws__form_add(&form, "Running", "PoolState");
    if (aws__is(gtm_json_get(pool, "InstanceReusePolicy"), "ReuseOnScaleIn", "true"))
        aws__form_add(&form, "true", "InstanceReusePolicy.ReuseOnScaleIn");
    aws->wrote = true;
    aws__ask_form(aws, ASK(.action = "PutWarmPool", .refused = on_warm_refused), &form);
}

static void on_warm(struct aws *aws, const struct gtm_json *result)
{
    const char *more = gtm_json_str(result, "NextToken", "");
    if (aws->pages == 0 && result)
        aws->act.seen.warm = 0;
    const struct gtm_json *one = gtm_json_first(gtm_json_get(result, "Instances"));
    for (; one; one = gtm_json_next(one))
        aws->act.seen.warm += aws__is(one, "LifecycleState", "Warmed:Running") &&
                              aws__is(one, "HealthStatus", "Healthy");
    if (!more[0] || ++aws->pages == AWS_PAGES_MAX)
        return;
    struct gtm_buf form = form_of(aws);
    aws__form_add(&form, more, "NextToken");
    aws__ask_form(aws, aws->ask, &form);
}

static void count_warm(struct aws *aws)
{
    if (!warm_pool(aws))
        return;
    struct gtm_buf form = form_of(aws);
    aws->pages = 0;
    aws__ask_form(aws, ASK(.action = "DescribeWarmPool", .answered = on_warm, .informs = true),
                  &form);
}

/* --- tags --- */

/* value is NULL for deleting. */
static void add_tag(const struct aws *aws, struct gtm_buf *form, unsigned *count, const char *key,
                    const char *value)
{
    unsigned n = ++*count;
    aws__form_add(form, aws->object, "Tags.member.%u.ResourceId", n);
    aws__form_add(form, "auto-scaling-group", "Tags.member.%u.ResourceType", n);
    aws__form_add(form, key, "Tags.member.%u.Key", n);
    if (!value)
        return;
    aws__form_add(form, value, "Tags.member.%u.Value", n);
    aws__form_add(form, "false", "Tags.member.%u.PropagateAtLaunch", n);
}

static void keep_own(struct aws *aws)
{
    struct gtm_buf form = {0};
    struct aws_tag tags[3];
    char warm[48];
    unsigned count = 0;
    if (aws->call != AWS_ORDER)
        return;
    for (size_t i = 0, due = aws__way_back(aws, tags); i < due; i++)
        add_tag(aws, &form, &count, tags[i].key, tags[i].value);
    if (new_warm(aws) >= 0) {
        snprintf(warm, sizeof(warm), "%" PRId64, own_warm(aws));
        add_tag(aws, &form, &count, AWS_TAG_WARM, warm);
        snprintf(warm, sizeof(warm), "%" PRId64 " %" PRId64, new_warm(aws), warm_least(aws));
        add_tag(aws, &form, &count, AWS_TAG_OUR_WARM, warm);
    }
    for (int i = 0; aws->new_mix && i < 2; i++) {
        struct gtm_buf mix = {0};
        (i ? aws__mix_marks : aws__mix_own)(aws, &mix);
        add_tag(aws, &form, &count, i ? AWS_TAG_OUR_MIX : AWS_TAG_MIX, mix.data ? mix.data : "");
        form.failed = form.failed || mix.failed;
        gtm_buf_fini(&mix);
    }
    if (count > 0)
        aws__ask_form(aws, ASK(.action = "CreateOrUpdateTags"), &form);
}

static void forget_own(struct aws *aws)
{
    struct gtm_buf form = {0};
    unsigned count = 0;
    for (const char *const *key = aws__own_tags; aws->call == AWS_RELEASE && *key; key++)
        if (aws__tag(aws, *key))
            add_tag(aws, &form, &count, *key, NULL);
    if (aws->call == AWS_CHECK)
        add_tag(aws, &form, &count, AWS_TAG_CHECK, NULL);
    if (count > 0)
        aws__ask_form(aws, ASK(.action = "DeleteTags"), &form);
}

/* AWS has no dry run for these: a tag that forget_own takes away again. */
static void try_tag(struct aws *aws)
{
    struct gtm_buf form = {0};
    unsigned count = 0;
    if (aws->call != AWS_CHECK)
        return;
    add_tag(aws, &form, &count, AWS_TAG_CHECK, "rights");
    aws__ask_form(aws, ASK(.action = "CreateOrUpdateTags"), &form);
}

/* --- the order --- */

static void plan_mix(struct aws *aws)
{
    struct gtm_buf now = {0}, next = {0};
    gtm_free(aws->new_mix);
    aws->new_mix = NULL;
    if (!aws__orders(aws) || !gtm_json_get(aws->described, "MixedInstancesPolicy"))
        return;
    aws__mix_now(aws, &now);
    aws__mix_own(aws, &next);
    if (aws->call == AWS_ORDER && !next.failed) {
        bool restorable = next.len <= AWS_TAG_BYTES;
        gtm_buf_clear(&next);
        if (aws->mix_count > 0 && restorable)
            aws__mix_ordered(aws, &next);
    }
    if (now.failed || next.failed)
        gtm_act_fail(&aws->act, GTM_ENOMEM, 0, "out of memory");
    else if (now.len && next.len && strcmp(now.data, next.data) != 0)
        aws->new_mix = gtm_buf_take(&next);
    gtm_buf_fini(&now);
    gtm_buf_fini(&next);
}

static void write_sizes(struct aws *aws);

static void on_mix_refused(struct aws *aws, const struct aws_fault *fault)
{
    gtm_free(aws->new_mix);
    aws->new_mix = NULL;
    if (declines(aws, fault, "the mix"))
        write_sizes(aws);
}

/* With the mix, so that new instances follow it. A check names the group alone. */
static void write_sizes(struct aws *aws)
{
    if (aws->call != AWS_CHECK && aws->new_least < 0 && aws->new_count < 0 && !aws->new_mix)
        return;
    struct gtm_buf form = form_of(aws);
    aws__form_count(&form, aws->new_least, "MinSize");
    aws__form_count(&form, aws->new_count, "DesiredCapacity");
    if (aws->new_mix && !aws__mix_form(aws, aws->new_mix, &form)) {
        gtm_buf_fini(&form);
        gtm_act_fail(&aws->act, GTM_EINVAL, 0,
                     "the tag %s of %s in %s is not as gtm wrote it: delete it", AWS_TAG_MIX,
                     aws->object, aws->region);
        return;
    }
    aws->wrote = aws__orders(aws);
    aws__ask_form(
        aws,
        ASK(.action = "UpdateAutoScalingGroup", .refused = aws->new_mix ? on_mix_refused : NULL),
        &form);
}

static void read_back(struct aws *aws)
{
    if (aws->wrote)
        describe(aws);
}

static void sum_up(struct aws *aws)
{
    aws__sum_up(aws, "MaxSize of the group");
}

aws_step_fn *const aws__group_steps[] = {
    aws__step_keys,
    describe,
    find_owner,
    find_suspension,
    aws__step_plan,
    plan_mix,
    keep_own,
    write_sizes,
    write_warm,
    read_back,
    try_tag,
    forget_own,
    aws__step_instances,
    aws__step_pools,
    aws__step_activities,
    count_warm,
    aws__step_quotas,
    sum_up,
    NULL,
};
