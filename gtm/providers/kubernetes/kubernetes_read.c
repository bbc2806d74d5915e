/* SPDX-License-Identifier: Apache-2.0
 *
 * See kubernetes_read.h; quotas are in kubernetes_quota.c.
 */
#include "gtm/providers/kubernetes/kubernetes_read.h"

#include "gtm/providers/provider_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OWN_FLOOR        "gtm/own-floor"
#define WHY              "gtm/why"
#define MANAGED_BY       "app.kubernetes.io/managed-by"
#define KEDA_MAX_DEFAULT 100

/* Kubernetes leaves out what has its default. */
static int64_t count_at(const struct gtm_json *object, const char *pointer, int64_t absent)
{
    const struct gtm_json *value = gtm_json_pointer(object, pointer);
    int64_t count = gtm_json_type(value) == GTM_JSON_NULL ? absent : gtm_json_as_i64(value, -1);
    return count >= 0 && count <= GTM_KUBE_REPLICAS_MAX ? count : GTM_ACT_UNKNOWN;
}

static const char *annotation(const struct gtm_json *object, const char *key)
{
    return gtm_json_str(gtm_json_pointer(object, "/metadata/annotations"), key, "");
}

/* The condition of that type when it has that status, or NULL. */
static const struct gtm_json *condition(const struct gtm_json *object, const char *type,
                                        const char *status)
{
    const struct gtm_json *c = gtm_json_first(gtm_json_pointer(object, "/status/conditions"));
    while (c && !(gtm_json_is(c, "type", type) && gtm_json_is(c, "status", status)))
        c = gtm_json_next(c);
    return c;
}

const char *gtm_kube_meta(const struct gtm_json *object, const char *key)
{
    return gtm_json_str(gtm_json_get(object, "metadata"), key, "");
}

enum gtm_kube_scaler gtm_kube_scaler(const struct gtm_kube_objects *objects)
{
    return objects->scaled ? GTM_KUBE_KEDA : objects->hpa ? GTM_KUBE_HPA : GTM_KUBE_NOBODY;
}

bool gtm_kube_targets(const struct gtm_json *scaler, const char *kind, const char *name)
{
    const struct gtm_json *ref = gtm_json_pointer(scaler, "/spec/scaleTargetRef");
    const char *api = gtm_json_str(ref, "apiVersion", ""), *said = gtm_json_str(ref, "kind", "");
    /* Others have kinds of the same names; old HPAs say `extensions`, and KEDA's may say nothing.
     */
    bool ours =
        !strchr(api, '/') || strncmp(api, "apps/", 5) == 0 || strncmp(api, "extensions/", 11) == 0;
    return ours && gtm_json_is(ref, "name", name) &&
           strcasecmp(said[0] ? said : "Deployment", kind) == 0;
}

bool gtm_kube_targets_rollout(const struct gtm_json *scaler, const char *name)
{
    const struct gtm_json *ref = gtm_json_pointer(scaler, "/spec/scaleTargetRef");
    return gtm_json_is(ref, "name", name) &&
           strcasecmp(gtm_json_str(ref, "kind", ""), "Rollout") == 0;
}

bool gtm_kube_is_template(const struct gtm_json *rollout, const char *kind, const char *name)
{
    const struct gtm_json *ref = gtm_json_pointer(rollout, "/spec/workloadRef");
    return gtm_json_is(ref, "name", name) && gtm_json_is(ref, "kind", kind);
}

const char *gtm_kube_keda_owner(const struct gtm_json *hpa)
{
    const struct gtm_json *o = gtm_json_first(gtm_json_pointer(hpa, "/metadata/ownerReferences"));
    while (o && !gtm_json_is(o, "kind", "ScaledObject"))
        o = gtm_json_next(o);
    return gtm_json_str(o, "name", NULL);
}

int64_t gtm_kube_noted(const struct gtm_json *object)
{
    const char *text = annotation(object, OWN_FLOOR);
    size_t len = strlen(text);
    if (len == 0 || len > 10 || strspn(text, "0123456789") != len)
        return GTM_ACT_UNKNOWN;
    int64_t floor = strtoll(text, NULL, 10);
    return floor <= GTM_KUBE_REPLICAS_MAX ? floor : GTM_ACT_UNKNOWN;
}

/* Who wrote a field last, or NULL. Others own it beside us only by applying our value. */
static const char *writer(const struct gtm_json *object, const char *field)
{
    const struct gtm_json *e = gtm_json_first(gtm_json_pointer(object, "/metadata/managedFields"));
    const char *who = NULL, *when = "";
    for (; e; e = gtm_json_next(e)) {
        if (!gtm_json_get(gtm_json_pointer(e, "/fieldsV1/f:spec"), field))
            continue;
        if (gtm_json_is(e, "manager", GTM_KUBE_MANAGER))
            return GTM_KUBE_MANAGER;
        if (strcmp(gtm_json_str(e, "time", ""), when) >= 0) {
            who = gtm_json_str(e, "manager", NULL);
            when = gtm_json_str(e, "time", "");
        }
    }
    return who;
}

bool gtm_kube_count_ours(const struct gtm_json *workload)
{
    const char *who = writer(workload, "f:replicas");
    return who && strcmp(who, GTM_KUBE_MANAGER) == 0;
}

/* The note counts only while the floor is ours: who has written one since has said what the own
 * floor is now, and a release must not undo that. */
static void read_floor(const struct gtm_kube_objects *objects, struct gtm_act_seen *seen)
{
    static const struct {
        const char *pointer, *field;
        int64_t absent;
    } floors[] = {[GTM_KUBE_NOBODY] = {"/spec/replicas", "f:replicas", GTM_ACT_UNKNOWN},
                  [GTM_KUBE_HPA] = {"/spec/minReplicas", "f:minReplicas", 1},
                  [GTM_KUBE_KEDA] = {"/spec/minReplicaCount", "f:minReplicaCount", 0}};
    enum gtm_kube_scaler scaler = gtm_kube_scaler(objects);
    const struct gtm_json *object = objects->scaled ? objects->scaled
                                    : objects->hpa  ? objects->hpa
                                                    : objects->workload;
    const char *who = writer(object, floors[scaler].field);
    int64_t noted = gtm_kube_noted(object);
    bool ours = who ? strcmp(who, GTM_KUBE_MANAGER) == 0
                    : noted >= 0 && gtm_json_pointer(object, floors[scaler].pointer);
    bool others = who && !ours && strcmp(who, GTM_KUBE_MANAGER_RELEASED) != 0;
    seen->floor = count_at(object, floors[scaler].pointer, floors[scaler].absent);
    seen->own_floor = ours ? noted : seen->floor;
    gtm_utf8_format(seen->changed_by, sizeof(seen->changed_by), "%s", others ? who : "");
}

static void read_scaler(const struct gtm_kube_objects *objects, struct gtm_act_seen *seen)
{
    const struct gtm_json *scaler = objects->scaled ? objects->scaled : objects->hpa;
    int64_t most = objects->scaled ? count_at(scaler, "/spec/maxReplicaCount", KEDA_MAX_DEFAULT)
                                   : count_at(scaler, "/spec/maxReplicas", GTM_ACT_UNKNOWN);
    seen->autoscaler[0] = '\0';
    seen->ceilings_count = 0;
    if (scaler)
        gtm_utf8_format(seen->autoscaler, sizeof(seen->autoscaler), "%s %s/%s",
                        objects->scaled ? "ScaledObject" : "HPA",
                        gtm_kube_meta(scaler, "namespace"), gtm_kube_meta(scaler, "name"));
    if (most >= 0) {
        struct gtm_act_ceiling *ceiling = &seen->ceilings[seen->ceilings_count++];
        gtm_utf8_format(ceiling->what, sizeof(ceiling->what), "%s maximum",
                        objects->scaled ? "KEDA" : "HPA");
        ceiling->replicas = most;
    }
}

/* KEDA takes every value for true that is not one of Go's words for false, also an empty one. */
static bool keda_is_on(const char *value)
{
    static const char *const off[] = {"0", "f", "F", "false", "False", "FALSE"};
    for (size_t i = 0; value && i < sizeof(off) / sizeof(off[0]); i++)
        if (strcmp(value, off[i]) == 0)
            return false;
    return value != NULL;
}

/* The condition Paused would not do: paused-scale-in sets it too, and hinders no minimum. */
static const char *keda_pause(const struct gtm_json *scaled)
{
    static const char *const switches[] = {"autoscaling.keda.sh/paused",
                                           "autoscaling.keda.sh/paused-scale-out"};
    static const char replicas[] = "autoscaling.keda.sh/paused-replicas";
    const struct gtm_json *all = gtm_json_pointer(scaled, "/metadata/annotations");
    for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++)
        if (keda_is_on(gtm_json_str(all, switches[i], NULL)))
            return switches[i];
    return gtm_json_str(all, replicas, NULL) ? replicas : NULL;
}

static void read_hindrance(const struct gtm_kube_objects *objects, struct gtm_act_seen *seen)
{
    const struct gtm_json *failure = condition(objects->workload, "ReplicaFailure", "True"),
                          *unable = condition(objects->hpa, "AbleToScale", "False"),
                          *unready = condition(objects->scaled, "Ready", "False");
    const char *pause = keda_pause(objects->scaled);
    char *out = seen->hindrance;
    size_t bytes = sizeof(seen->hindrance);
    out[0] = '\0';
    if (pause)
        gtm_utf8_format(out, bytes,
                        "%s is paused, so a minimum has no effect; remove its annotation %s",
                        seen->autoscaler, pause);
    else if (gtm_kube_scaler(objects) == GTM_KUBE_HPA && seen->wanted == 0 && seen->floor > 0)
        gtm_utf8_format(out, bytes,
                        "%s is off while its workload has 0 replicas, so a minimum has no effect; "
                        "kubectl scale it to 1",
                        seen->autoscaler);
    else if (count_at(objects->scaled, "/spec/idleReplicaCount", GTM_ACT_UNKNOWN) >= 0 &&
             condition(objects->scaled, "Active", "False"))
        gtm_utf8_format(out, bytes,
                        "%s is idle, and then has no minimum; remove its idleReplicaCount",
                        seen->autoscaler);
    else if (failure && !gtm_json_is(failure, "reason", "FailedDelete"))
        gtm_utf8_format(out, bytes, "pods cannot be created: %.330s; see kubectl describe",
                        gtm_json_str(failure, "message", "no reason is given"));
    else if (unable || unready)
        gtm_utf8_format(out, bytes, "%s cannot scale: %.220s; see kubectl describe",
                        seen->autoscaler,
                        gtm_json_str(unable ? unable : unready, "message", "no reason is given"));
}

void gtm_kube_read(const struct gtm_kube_objects *objects, struct gtm_act_seen *seen)
{
    /* Before its controller has seen it, no word of ready pods does not mean none. */
    bool observed = gtm_json_pointer(objects->workload, "/status/observedGeneration");
    seen->wanted = count_at(objects->workload, "/spec/replicas", GTM_ACT_UNKNOWN);
    seen->ready =
        count_at(objects->workload, "/status/readyReplicas", observed ? 0 : GTM_ACT_UNKNOWN);
    read_floor(objects, seen);
    read_scaler(objects, seen);
    read_hindrance(objects, seen);
}

/* The memo is "OWN FLOOR" of the workload, then "OWN FLOOR NAME" of its last autoscaler. A floor
 * that has not moved is no new choice of the user, whoever is named as its writer after a `kubectl
 * replace` or a restore from a backup. */
void gtm_kube_recall(char memo[GTM_ACT_MEMO_BYTES], struct gtm_act_seen *seen)
{
    char *rest = memo, name[GTM_ACT_NAME_BYTES];
    int64_t own[2], floor[2];
    for (size_t i = 0; i < 2; i++) {
        own[i] = *rest ? strtoll(rest, &rest, 10) : GTM_ACT_UNKNOWN;
        floor[i] = strtoll(rest, &rest, 10);
    }
    size_t at = seen->autoscaler[0] != '\0';
    bool applies = own[at] >= 0 && own[at] <= GTM_KUBE_REPLICAS_MAX && rest[0] == ' ' &&
                   (!at || strcmp(rest + 1, seen->autoscaler) == 0);
    if (applies &&
        (seen->own_floor < 0 || (seen->own_floor == seen->floor && seen->floor == floor[at])))
        seen->own_floor = own[at];
    else if (seen->own_floor < 0 && at)
        seen->own_floor = seen->floor;
    if (seen->own_floor < 0)
        return;
    own[0] = GTM_ACT_UNKNOWN; /* under an autoscaler, the count is no longer the user's */
    own[at] = seen->own_floor;
    floor[at] = seen->floor;
    gtm_utf8_format(name, sizeof(name), "%s", at ? seen->autoscaler : rest + (*rest == ' '));
    snprintf(memo, GTM_ACT_MEMO_BYTES, "%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %s", own[0],
             floor[0], own[1], floor[1], name);
}

int64_t gtm_kube_warm(const struct gtm_json *buffer)
{
    /* `Provisioning` alone may only mean that the node autoscaler has heard of it. */
    bool fits =
        gtm_json_is(condition(buffer, "Provisioning", "True"), "reason", "FitsExistingCapacity");
    int64_t asked = count_at(buffer, "/spec/replicas", GTM_ACT_UNKNOWN);
    int64_t held = count_at(buffer, "/status/readyReplicas",
                            fits ? count_at(buffer, "/status/replicas", 0) : 0);
    return held < 0 ? 0 : asked >= 0 && asked < held ? asked : held;
}

/* --- what is sent --- */

char *gtm_kube_patch(const struct gtm_kube_patch *patch)
{
    struct gtm_json *root = gtm_json_object(), *meta = gtm_json_add_object(root, "metadata");
    char own[24];
    if (patch->version)
        gtm_json_add_str(meta, "resourceVersion", patch->version);
    if (patch->forget || patch->own_floor >= 0) {
        struct gtm_json *notes = gtm_json_add_object(meta, "annotations");
        snprintf(own, sizeof(own), "%" PRId64, patch->own_floor);
        gtm_json_add_str(notes, OWN_FLOOR, patch->forget ? NULL : own);
        gtm_json_add_str(notes, WHY, patch->forget ? NULL : patch->why);
    }
    if (patch->field && patch->value >= 0)
        gtm_json_add_i64(gtm_json_add_object(root, "spec"), patch->field, patch->value);
    return gtm_json_take(root);
}

char *gtm_kube_buffer(const char *name, const struct gtm_json *workload, int64_t replicas)
{
    struct gtm_json *root = gtm_json_object(), *meta = gtm_json_add_object(root, "metadata");
    struct gtm_json *spec = gtm_json_add_object(root, "spec");
    struct gtm_json *ref = gtm_json_add_object(spec, "scalableRef");
    struct gtm_json *owner = gtm_json_append_object(gtm_json_add_array(meta, "ownerReferences"));
    gtm_json_add_str(root, "apiVersion", "autoscaling.x-k8s.io/v1beta1");
    gtm_json_add_str(root, "kind", "CapacityBuffer");
    gtm_json_add_str(meta, "name", name);
    gtm_json_add_str(gtm_json_add_object(meta, "labels"), MANAGED_BY, GTM_KUBE_MANAGER);
    gtm_json_add_str(owner, "apiVersion", "apps/v1");
    gtm_json_add_str(owner, "kind", gtm_json_str(workload, "kind", ""));
    gtm_json_add_str(owner, "name", gtm_kube_meta(workload, "name"));
    gtm_json_add_str(owner, "uid", gtm_kube_meta(workload, "uid"));
    gtm_json_add_str(ref, "apiGroup", "apps");
    gtm_json_add_str(ref, "kind", gtm_json_str(workload, "kind", ""));
    gtm_json_add_str(ref, "name", gtm_kube_meta(workload, "name"));
    /* Never `percentage` beside it: node autoscalers disagree on which of the two counts. */
    gtm_json_add_i64(spec, "replicas", replicas);
    return gtm_json_take(root);
}

bool gtm_kube_buffer_ours(const struct gtm_json *buffer)
{
    return gtm_json_is(gtm_json_pointer(buffer, "/metadata/labels"), MANAGED_BY, GTM_KUBE_MANAGER);
}
