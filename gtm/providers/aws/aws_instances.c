/* SPDX-License-Identifier: Apache-2.0
 *
 * The instances of a group: which serve, how they were bought, and why others do not come. See
 * aws_int.h. Auto Scaling does not say which are spot, so EC2 is asked when there are new ones. No
 * order ever fails for lack of machines or quota: only the group's activities tell, in prose.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/providers/aws/aws_int.h"

#include <string.h>

struct aws_instance {
    bool spot;
    double vcpu; /* 0 = unknown */
};

static const struct gtm_json *instances(const struct aws *aws)
{
    return gtm_json_first(gtm_json_get(aws->described, "Instances"));
}

static const struct gtm_json *overrides(const struct aws *aws)
{
    return gtm_json_first(
        gtm_json_pointer(aws->described, "/MixedInstancesPolicy/LaunchTemplate/Overrides"));
}

static bool serves(const struct gtm_json *one)
{
    return aws__is(one, "LifecycleState", "InService") && aws__is(one, "HealthStatus", "Healthy");
}

static bool is_counted(const struct gtm_json *one)
{
    return aws__is(one, "LifecycleState", "InService") ||
           strncmp(gtm_json_str(one, "LifecycleState", ""), "Pending", 7) == 0;
}

static const struct aws_instance *known(const struct aws *aws, const struct gtm_json *one)
{
    return gtm_map_get(aws->instances, gtm_json_str(one, "InstanceId", ""));
}

/* --- EC2 --- */

static bool learn(struct aws *aws, const struct gtm_json *one)
{
    const struct gtm_json *cpu = gtm_json_get(one, "cpuOptions");
    int64_t cores = aws__count(cpu, "coreCount"), threads = aws__count(cpu, "threadsPerCore");
    struct aws_instance *instance = gtm_calloc(1, sizeof(*instance));
    void *old = NULL;
    if (!instance || gtm_map_put(aws->instances, gtm_json_str(one, "instanceId", ""), instance,
                                 &old) != GTM_OK) {
        gtm_free(instance);
        return false;
    }
    gtm_free(old);
    instance->spot = aws__is(one, "instanceLifecycle", "spot");
    instance->vcpu = cores > 0 && threads > 0 ? (double)(cores * threads) : 0;
    return true;
}

static void ask_ec2(struct aws *aws, const char *more);

static void on_instances(struct aws *aws, const struct gtm_json *result)
{
    const char *more = gtm_json_str(result, "nextToken", "");
    const char *id;
    void *old;
    for (size_t it = 0; aws->pages == 0 && gtm_map_next(aws->instances, &it, &id, &old);)
        gtm_free(gtm_map_remove(aws->instances, id));
    const struct gtm_json *set = gtm_json_first(gtm_json_get(result, "reservationSet"));
    for (; set; set = gtm_json_next(set))
        EACH_ITEM(one, gtm_json_get(set, "instancesSet"))
            if (!learn(aws, one))
                return; /* unknown, and asked for again */
    if (more[0] && ++aws->pages < AWS_PAGES_MAX)
        ask_ec2(aws, more);
}

static void ask_ec2(struct aws *aws, const char *more)
{
    struct gtm_buf form = {0};
    aws__form_add(&form, "tag:aws:autoscaling:groupName", "Filter.1.Name");
    aws__form_add(&form, aws->object, "Filter.1.Value.1");
    aws__form_add(&form, "instance-state-name", "Filter.2.Name");
    aws__form_add(&form, "pending", "Filter.2.Value.1");
    aws__form_add(&form, "running", "Filter.2.Value.2");
    aws__form_add(&form, "200", "MaxResults"); /* a page is read on the loop */
    if (more)
        aws__form_add(&form, more, "NextToken");
    aws__ask_form(aws, (struct aws_ask){AWS_EC2, "DescribeInstances", on_instances, NULL, true},
                  &form);
}

void aws__step_instances(struct aws *aws)
{
    const struct gtm_json *one = instances(aws);
    while (one && (!serves(one) || known(aws, one)))
        one = gtm_json_next(one);
    aws->pages = 0;
    if (one)
        ask_ec2(aws, NULL);
}

/* --- pools --- */

static struct gtm_act_pool *pool_of(struct gtm_act_seen *seen, const char *type, bool spot,
                                    int64_t count)
{
    for (size_t i = 0; i < seen->pools_count; i++)
        if (seen->pools[i].spot == spot && strcmp(seen->pools[i].type, type) == 0)
            return &seen->pools[i];
    if (seen->pools_count == GTM_ACT_POOLS_MAX || !type[0])
        return NULL;
    struct gtm_act_pool *pool = &seen->pools[seen->pools_count++];
    *pool = (struct gtm_act_pool){.spot = spot, .count = count};
    gtm_utf8_format(pool->type, sizeof(pool->type), "%s", type);
    return pool;
}

static double vcpu_of(const struct aws *aws, const char *type, double otherwise)
{
    for (size_t i = 0; i < aws->types_count; i++)
        if (strcmp(aws->types[i].name, type) == 0 && aws->types[i].vcpu > 0)
            return aws->types[i].vcpu;
    return otherwise;
}

/* One that stands for the group's; "" = none is known. */
static const char *some_type(const struct aws *aws)
{
    const char *type =
        gtm_json_str(overrides(aws), "InstanceType", aws->types_count ? aws->types[0].name : "");
    return gtm_json_str(instances(aws), "InstanceType", type);
}

static void find_use(struct aws *aws)
{
    struct aws_use *use = &aws->use;
    const struct gtm_json *shares =
        gtm_json_pointer(aws->described, "/MixedInstancesPolicy/InstancesDistribution");
    double vcpu = 0, with_vcpu = 0;
    *use = (struct aws_use){
        .service = "ec2",
        .codes = {aws__quota_code(some_type(aws), false), aws__quota_code(some_type(aws), true)},
        .base = aws__count(shares, "OnDemandBaseCapacity"),
        .percent = aws__count(shares, "OnDemandPercentageAboveBaseCapacity")};
    for (const struct gtm_json *one = instances(aws); one; one = gtm_json_next(one)) {
        const struct aws_instance *instance = known(aws, one);
        double each =
            vcpu_of(aws, gtm_json_str(one, "InstanceType", ""), instance ? instance->vcpu : 0);
        if (!is_counted(one))
            continue;
        use->running[instance && instance->spot]++;
        vcpu += each;
        with_vcpu += each > 0;
    }
    use->vcpu_each = with_vcpu > 0 ? vcpu / with_vcpu : vcpu_of(aws, some_type(aws), 0);
    use->base = use->base < 0 ? 0 : use->base;
    if (use->percent < 0 || use->percent > 100) /* a launch template can ask for spot, too */
        use->percent = !shares && use->running[1] > 0 ? 0 : 100;
}

void aws__step_pools(struct aws *aws)
{
    struct gtm_act_seen *seen = &aws->act.seen;
    bool whole = true;
    seen->ready = 0;
    for (const struct gtm_json *one = instances(aws); one; one = gtm_json_next(one)) {
        const struct aws_instance *instance = known(aws, one);
        if (!serves(one))
            continue;
        struct gtm_act_pool *pool =
            instance ? pool_of(seen, gtm_json_str(one, "InstanceType", ""), instance->spot, 0)
                     : NULL;
        seen->ready++;
        whole = whole && pool;
        if (pool)
            pool->count++;
    }
    if (!whole) /* a part would pass for all */
        seen->pools_count = 0;
    find_use(aws);
}

/* --- starts that failed --- */

static bool says(const char *message, const char *const *parts)
{
    for (; *parts; parts++)
        if (strcasestr(message, *parts))
            return true;
    return false;
}

static void close_pool(struct aws *aws, const char *type, bool spot)
{
    struct gtm_act_seen *seen = &aws->act.seen;
    bool counted = seen->ready == 0 || (seen->pools_count > 0 && seen->pools[0].count >= 0);
    struct gtm_act_pool *pool = pool_of(seen, type, spot, counted ? 0 : GTM_ACT_UNKNOWN);
    if (pool)
        pool->closed = true;
}

/* "We currently do not have sufficient m5.large capacity": that type; else all that it could use.
 */
static void close_pools(struct aws *aws, const char *message, bool spot)
{
    const char *named = strstr(message, "sufficient ");
    char type[GTM_NAME_MAX + 1] = "";
    if (named) {
        named += strlen("sufficient ");
        gtm_utf8_format(type, sizeof(type), "%.*s", (int)strcspn(named, " "), named);
    }
    if (strchr(type, '.')) {
        close_pool(aws, type, spot);
        return;
    }
    for (const struct gtm_json *o = overrides(aws); o; o = gtm_json_next(o))
        close_pool(aws, gtm_json_str(o, "InstanceType", ""), spot);
    close_pool(aws, some_type(aws), spot);
}

static void read_failure(struct aws *aws, const char *message)
{
    static const char *const quota[] = {"vCPU limit",
                                        "VcpuLimitExceeded",
                                        "spot instance count",
                                        "MaxSpotInstanceCount",
                                        "instance limit",
                                        "InstanceLimitExceeded",
                                        NULL};
    static const char *const machines[] = {"sufficient",         "no Spot capacity",
                                           "Unfulfillable",      "capacity-not-available",
                                           "SpotMaxPriceTooLow", NULL};
    struct aws_shortage *shortage = &aws->shortage;
    bool by_quota = says(message, quota);
    bool spot = strcasestr(message, "spot") || (aws->use.percent == 0 && aws->use.base == 0);
    if (by_quota || (says(message, machines) && !strcasestr(message, "subnet")))
        close_pools(aws, message, spot);
    if (shortage->message[0] && (shortage->quota || !by_quota)) /* the newest; a quota goes first */
        return;
    gtm_utf8_format(shortage->message, sizeof(shortage->message), "%s", message);
    shortage->quota = by_quota;
    shortage->spot = spot;
}

static void on_activities(struct aws *aws, const struct gtm_json *result)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(result, "Activities"));
    for (; one; one = gtm_json_next(one)) {
        int64_t start_ms;
        bool failed =
            aws__is(one, "StatusCode", "Failed") || aws__is(one, "StatusCode", "Cancelled");
        if (failed && strncmp(gtm_json_str(one, "Description", ""), "Terminating", 11) != 0 &&
            gtm_time_parse(gtm_json_str(one, "StartTime", ""), &start_ms) == GTM_OK &&
            gtm_wall_ms(aws->act.clock) - start_ms < AWS_RECENT_MS)
            read_failure(aws, gtm_json_str(one, "StatusMessage", "no reason is given"));
    }
}

/* Not right after a write: nothing has been tried yet, and what failed before may be mended. */
void aws__step_activities(struct aws *aws)
{
    struct gtm_buf form = {0};
    bool was_short = aws->shortage.message[0] != '\0';
    aws->shortage =
        (struct aws_shortage){.missing = aws->count - aws->use.running[0] - aws->use.running[1]};
    if (aws->shortage.missing <= 0 || (aws->wrote && !was_short))
        return;
    aws__form_add(&form, aws->object, "AutoScalingGroupName");
    aws__form_add(&form, "20", "MaxRecords");
    aws__ask_form(
        aws,
        (struct aws_ask){AWS_AUTOSCALING, "DescribeScalingActivities", on_activities, NULL, true},
        &form);
}
