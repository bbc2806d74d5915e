/* SPDX-License-Identifier: Apache-2.0
 *
 * What a call asks of the API server, in order:
 *
 *     workload ► who scales it ► the floor is written ► quotas ► the buffer ► the end
 *
 * Every call reads before it writes, and a write names the version that was read: so two nodes, or
 * a node that died half-way, leave nothing wrong. The count itself is written only after a whole
 * list has shown that no autoscaler owns it. What follows the floor cannot fail the call.
 * The functions stand in the reverse order.
 */
#include "gtm/providers/kubernetes/kubernetes_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CONFLICTS_MAX 3 /* controllers write the status of the same objects all the time */
#define NO_ROLLOUTS   "an Argo Rollout that uses this workload would not be seen"
#define NO_WARM_ROOM  "no warm capacity"

static const struct kube_resource hpas = {"autoscaling", "v2", "horizontalpodautoscalers",
                                          "HorizontalPodAutoscaler"},
                                  scaled_objects = {"keda.sh", "v1alpha1", "scaledobjects",
                                                    "ScaledObject"},
                                  rollouts = {"argoproj.io", "v1alpha1", "rollouts", "Rollout"},
                                  quotas = {"", "v1", "resourcequotas", "ResourceQuota"},
                                  buffers = {"autoscaling.x-k8s.io", "v1beta1", "capacitybuffers",
                                             "CapacityBuffer"};

static void keep(struct gtm_json **at, struct gtm_json *object)
{
    gtm_json_free(*at);
    *at = object;
}

void gtm_kube_forget(struct kube *k)
{
    keep(&k->objects.workload, NULL);
    keep(&k->objects.hpa, NULL);
    keep(&k->objects.scaled, NULL);
    keep(&k->objects.buffer, NULL);
}

static bool offers(const struct gtm_json *discovery, const struct kube_resource *resource)
{
    const struct gtm_json *r = gtm_json_first(gtm_json_get(discovery, "resources"));
    while (r && !gtm_json_is(r, "name", resource->plural))
        r = gtm_json_next(r);
    return r != NULL;
}

static void read_objects(struct kube *k)
{
    struct gtm_act_seen *seen = &k->act.seen;
    gtm_kube_read(&k->objects, seen);
    gtm_kube_recall(k->act.provider.memo, seen);
    if (k->template_of[0] && gtm_kube_scaler(&k->objects) == GTM_KUBE_NOBODY)
        gtm_utf8_format(
            seen->hindrance, sizeof(seen->hindrance),
            "nothing is written to %s %s/%s, because it is the template of the Rollout %s; "
            "use the provider `metric` with an autoscaler of that Rollout",
            k->workload->kind, k->namespace, k->name, k->template_of);
    if (k->rollout && gtm_kube_scaler(&k->objects) == GTM_KUBE_NOBODY)
        gtm_utf8_format(seen->hindrance, sizeof(seen->hindrance),
                        "nothing is written to %s %s/%s, because an autoscaler scales a Rollout of "
                        "that name; use the provider `metric` with that autoscaler",
                        k->workload->kind, k->namespace, k->name);
}

/* --- the end --- */

static void finish(struct kube *k, int64_t warm)
{
    struct gtm_act_seen *seen = &k->act.seen;
    read_objects(k);
    seen->warm = warm;
    k->hpa_gone = false;
    if (k->quota.replicas >= 0)
        seen->ceilings[seen->ceilings_count++] = k->quota;
    if (!seen->remark[0])
        memcpy(seen->remark, k->lasting_remark, sizeof(seen->remark));
    /* Unlike a deployment, a stateful set has no condition that would tell. */
    if (!seen->hindrance[0] && k->thorough && k->quota.replicas >= 0 &&
        seen->wanted > k->quota.replicas)
        gtm_utf8_format(seen->hindrance, sizeof(seen->hindrance),
                        "pods cannot be created: %s allows %" PRId64 " of %" PRId64 "; raise it",
                        k->quota.what, k->quota.replicas, seen->wanted);
    if (k->second_hpa[0])
        gtm_utf8_format(seen->hindrance, sizeof(seen->hindrance),
                        "the HPAs %s and %s both scale %s %s/%s, and undo each other; delete one",
                        k->hpa_name, k->second_hpa, k->workload->kind, k->namespace, k->name);
    if (k->second_hpa[0] && k->mode == KUBE_CHECK)
        gtm_act_fail(&k->act, GTM_EINVAL, 0, "%s", seen->hindrance);
    else
        gtm_act_succeed(&k->act);
}

/* --- warm room --- */

static void buffer_name(const struct kube *k, char out[KUBE_NAME_BYTES])
{
    snprintf(out, KUBE_NAME_BYTES, "gtm-%s%.240s", k->workload->kind[0] == 'S' ? "sts-" : "",
             k->name);
}

static void on_buffer_written(struct kube *k, int status, struct gtm_json *answer)
{
    /* 409: a second node has just made it. Its status is as before the write. */
    bool taken = answer || status == k->ask.bears, gone = k->ask.verb == KUBE_DELETE;
    bool fewer = k->mode == KUBE_ORDER && k->warm < gtm_kube_warm(k->objects.buffer);
    gtm_json_free(answer);
    if (!taken) { /* who is told of room that cannot be had would go on counting on it */
        k->buffers = gtm_http_code_of_status(status) != GTM_EDENIED;
        if (!k->buffers)
            memcpy(k->lasting_remark, k->act.seen.remark, sizeof(k->lasting_remark));
        finish(k, GTM_ACT_UNKNOWN);
    } else {
        finish(k, gone ? 0 : fewer ? k->warm : gtm_kube_warm(k->objects.buffer));
    }
}

static void on_buffer(struct kube *k, int status, struct gtm_json *buffer)
{
    char name[KUBE_NAME_BYTES];
    int64_t asked = gtm_json_as_i64(gtm_json_pointer(buffer, "/spec/replicas"), 0);
    int64_t warm = k->mode == KUBE_CHECK ? (asked > 0 ? asked : 1) : k->warm;
    struct kube_ask ask = {
        .resource = &buffers, .name = name, .spare = NO_WARM_ROOM, .then = on_buffer_written};
    buffer_name(k, name);
    keep(&k->objects.buffer, buffer);
    if (buffer && !gtm_kube_buffer_ours(buffer))
        gtm_utf8_format(k->act.seen.remark, sizeof(k->act.seen.remark),
                        NO_WARM_ROOM ": CapacityBuffer %s/%s is not gtm's; give it another name",
                        k->namespace, name);
    if (buffer ? !gtm_kube_buffer_ours(buffer) : status != 404) {
        finish(k, GTM_ACT_UNKNOWN);
        return;
    }
    if (k->mode == KUBE_LOOK || (k->mode != KUBE_CHECK && warm == asked)) {
        finish(k, gtm_kube_warm(buffer));
        return;
    }
    if (warm == 0) {
        ask.verb = KUBE_DELETE;
        ask.bears = 404;
    } else if (buffer) {
        ask.verb = KUBE_PATCH;
        ask.body = gtm_kube_patch(&(struct gtm_kube_patch){
            .field = "replicas", .value = warm, .own_floor = GTM_ACT_UNKNOWN});
    } else {
        ask.verb = KUBE_CREATE;
        ask.name = NULL;
        ask.bears = 409;
        ask.body = gtm_kube_buffer(name, k->objects.workload, warm);
    }
    gtm_kube_ask(k, &ask);
}

static void get_buffer(struct kube *k)
{
    char name[KUBE_NAME_BYTES];
    buffer_name(k, name);
    if (k->buffers)
        gtm_kube_ask(k, &(struct kube_ask){.resource = &buffers,
                                           .name = name,
                                           .bears = 404,
                                           .spare = NO_WARM_ROOM,
                                           .then = on_buffer});
    else
        finish(k, GTM_ACT_UNKNOWN);
}

static void on_buffers_offered(struct kube *k, int status, struct gtm_json *discovery)
{
    k->buffers_known = discovery || status == 404;
    k->buffers = offers(discovery, &buffers);
    gtm_json_free(discovery);
    get_buffer(k);
}

static void find_buffer(struct kube *k)
{
    if (k->buffers_known && !k->thorough && k->mode != KUBE_RELEASE)
        get_buffer(k);
    else
        gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_DISCOVER,
                                           .resource = &buffers,
                                           .bears = 404,
                                           .spare = NO_WARM_ROOM,
                                           .then = on_buffers_offered});
}

/* --- quotas --- */

static void on_quota(struct kube *k, const struct gtm_json *quota)
{
    if (quota)
        gtm_kube_quota(quota, k->objects.workload, &k->quota_next);
    else
        k->quota_next.replicas = GTM_ACT_UNKNOWN;
}

static void on_quotas(struct kube *k, bool whole)
{
    if (whole)
        k->quota = k->quota_next;
    gtm_utf8_format(k->lasting_remark, sizeof(k->lasting_remark), "%s",
                    whole ? "" : k->act.seen.remark);
    find_buffer(k);
}

static void after_floor(struct kube *k)
{
    if (k->thorough)
        gtm_kube_list(k, &quotas, "quotas are not known", on_quota, on_quotas);
    else
        find_buffer(k);
}

/* --- the floor --- */

static int conflict(const struct kube *k)
{
    return k->conflicts < CONFLICTS_MAX ? 409 : 0;
}

/* True: somebody was faster, and the call has begun again. */
static bool again(struct kube *k, int status)
{
    if (status != 409 || k->ask.bears != 409)
        return false;
    k->conflicts++;
    gtm_kube_steps(k);
    return true;
}

/* What is to stand there; needs read_objects. */
static int64_t floor_to_write(const struct kube *k)
{
    const struct gtm_act_seen *seen = &k->act.seen;
    int64_t floor = k->mode == KUBE_ORDER                             ? k->floor
                    : k->mode == KUBE_RELEASE && seen->own_floor >= 0 ? seen->own_floor
                                                                      : seen->floor;
    if (seen->ceilings_count > 0 && floor > seen->ceilings[0].replicas)
        floor = seen->ceilings[0].replicas;
    /* An HPA takes 0 only where a feature gate allows it, which an own floor of 0 shows. */
    return floor == 0 && gtm_kube_scaler(&k->objects) == GTM_KUBE_HPA && seen->own_floor != 0
               ? 1
               : floor;
}

/* A dry run must not fail for a version: it asks for the right. */
static const char *version_of(const struct kube *k, const struct gtm_json *object)
{
    return k->mode == KUBE_CHECK ? NULL : gtm_kube_meta(object, "resourceVersion");
}

static void keep_written(struct kube *k, struct gtm_json **at, struct gtm_json *answer)
{
    if (answer && k->mode != KUBE_CHECK)
        keep(at, answer);
    else
        gtm_json_free(answer);
}

static void on_bound_written(struct kube *k, int status, struct gtm_json *answer)
{
    if (again(k, status))
        return;
    keep_written(k, k->objects.scaled ? &k->objects.scaled : &k->objects.hpa, answer);
    after_floor(k);
}

static void write_bound(struct kube *k)
{
    const struct gtm_json *scaler = k->objects.scaled ? k->objects.scaled : k->objects.hpa;
    int64_t floor = floor_to_write(k);
    bool moves = floor != k->act.seen.floor || k->mode == KUBE_CHECK;
    if (!moves && !(k->mode == KUBE_RELEASE && gtm_kube_noted(scaler) >= 0)) {
        after_floor(k);
        return;
    }
    const struct gtm_kube_patch patch = {.version = version_of(k, scaler),
                                         .field =
                                             k->objects.scaled ? "minReplicaCount" : "minReplicas",
                                         .value = moves ? floor : GTM_ACT_UNKNOWN,
                                         .own_floor = k->act.seen.own_floor,
                                         .why = k->why[0] ? k->why : NULL,
                                         .forget = k->mode == KUBE_RELEASE};
    gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_PATCH,
                                       .resource = k->objects.scaled ? &scaled_objects : &hpas,
                                       .name = gtm_kube_meta(scaler, "name"),
                                       .body = gtm_kube_patch(&patch),
                                       .bears = conflict(k),
                                       .then = on_bound_written});
}

/* Without an autoscaler: note ► count ► read back, and for a release count ► read back ► note. The
 * subresource takes no annotations, and the right to patch a whole workload need not be given. */

static void write_note(struct kube *k, kube_then_fn *then)
{
    const struct gtm_kube_patch patch = {.version = version_of(k, k->objects.workload),
                                         .own_floor = k->act.seen.own_floor,
                                         .forget = k->mode == KUBE_RELEASE};
    gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_PATCH,
                                       .resource = k->workload,
                                       .name = k->name,
                                       .body = gtm_kube_patch(&patch),
                                       .bears = conflict(k),
                                       .spare = "the own count is not noted",
                                       .then = then});
}

static void on_note_removed(struct kube *k, int status, struct gtm_json *workload)
{
    if (again(k, status))
        return;
    keep_written(k, &k->objects.workload, workload);
    after_floor(k);
}

static void on_count_read(struct kube *k, int status, struct gtm_json *workload)
{
    (void)status;
    keep_written(k, &k->objects.workload, workload);
    /* A count that needed no write still bears our name; without the note it would be unknown. */
    if (k->mode == KUBE_RELEASE && gtm_kube_noted(k->objects.workload) >= 0 &&
        !gtm_kube_count_ours(k->objects.workload))
        write_note(k, on_note_removed);
    else
        after_floor(k);
}

static void on_count_written(struct kube *k, int status, struct gtm_json *scale)
{
    gtm_json_free(scale);
    if (!again(k, status))
        gtm_kube_ask(
            k, &(struct kube_ask){.resource = k->workload, .name = k->name, .then = on_count_read});
}

static void on_noted(struct kube *k, int status, struct gtm_json *workload)
{
    if (again(k, status))
        return;
    keep_written(k, &k->objects.workload, workload);
    const struct gtm_kube_patch patch = {.version = version_of(k, k->objects.workload),
                                         .field = "replicas",
                                         .value = floor_to_write(k),
                                         .own_floor = GTM_ACT_UNKNOWN};
    gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_PATCH,
                                       .resource = k->workload,
                                       .name = k->name,
                                       .scale = true,
                                       .body = gtm_kube_patch(&patch),
                                       .bears = conflict(k),
                                       .then = on_count_written});
}

static void write_count(struct kube *k)
{
    const struct gtm_act_seen *seen = &k->act.seen;
    bool noted = seen->own_floor < 0 || seen->own_floor == gtm_kube_noted(k->objects.workload);
    noted |= k->mode == KUBE_CHECK && seen->remark[0]; /* that remark matters more than this one */
    if (k->mode != KUBE_CHECK && floor_to_write(k) == seen->floor)
        on_count_read(k, 0, NULL);
    else if (k->mode == KUBE_RELEASE || noted)
        on_noted(k, 0, NULL);
    else
        write_note(k, on_noted);
}

static void found(struct kube *k)
{
    read_objects(k);
    bool alone = gtm_kube_scaler(&k->objects) == GTM_KUBE_NOBODY;
    /* What was meant as an HPA's minimum must not cut the count. */
    bool outdated = k->hpa_gone && k->mode == KUBE_ORDER && k->floor < k->act.seen.floor;
    if (k->act.seen.floor < 0)
        gtm_act_fail(&k->act, GTM_EPARSE, 0,
                     "the answer about %s %s/%s has no count that can be read; check %s",
                     k->workload->kind, k->namespace, k->name, k->source);
    else if (alone && (k->rollout || k->template_of[0]) &&
             (k->mode == KUBE_ORDER || k->mode == KUBE_CHECK))
        gtm_act_fail(&k->act, GTM_EINVAL, 0, "%s", k->act.seen.hindrance);
    else if (k->mode == KUBE_LOOK || (alone && outdated))
        after_floor(k);
    else if (alone)
        write_count(k);
    else
        write_bound(k);
}

/* --- who scales it --- */

/* Keeps the first that is for our workload. True: this is a further one. */
static bool take(struct kube *k, struct gtm_json **at, const struct gtm_json *item)
{
    if (!item)
        keep(at, NULL);
    k->rollout |= item && gtm_kube_targets_rollout(item, k->name);
    if (!item || !gtm_kube_targets(item, k->workload->kind, k->name))
        return false;
    if (*at)
        return true;
    *at = gtm_json_copy(item);
    if (!*at)
        gtm_act_fail(&k->act, GTM_ENOMEM, 0, "out of memory");
    return false;
}

static void on_scaled_item(struct kube *k, const struct gtm_json *item)
{
    take(k, &k->objects.scaled, item);
}

static void on_rollout(struct kube *k, const struct gtm_json *item)
{
    if (!item || gtm_kube_is_template(item, k->workload->kind, k->name))
        gtm_utf8_format(k->template_next, sizeof(k->template_next), "%s",
                        gtm_kube_meta(item, "name"));
}

static void on_rollouts_listed(struct kube *k, bool whole)
{
    if (whole)
        memcpy(k->template_of, k->template_next, sizeof(k->template_of));
    found(k);
}

static void on_argo_offered(struct kube *k, int status, struct gtm_json *discovery)
{
    bool offered = offers(discovery, &rollouts), known = discovery || status == 404;
    gtm_json_free(discovery);
    k->template_next[0] = '\0';
    if (offered)
        gtm_kube_list(k, &rollouts, NO_ROLLOUTS, on_rollout, on_rollouts_listed);
    else
        on_rollouts_listed(k, known);
}

/* A Rollout scales its template to 0, so Rollouts are also read before a count rises from there. */
static void on_scaled_listed(struct kube *k, bool whole)
{
    const struct gtm_json *count = gtm_json_pointer(k->objects.workload, "/spec/replicas");
    bool starts = k->mode == KUBE_ORDER && gtm_json_as_i64(count, 0) == 0;
    (void)whole;
    if (k->objects.scaled || !(k->thorough || starts))
        found(k);
    else
        gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_DISCOVER,
                                           .resource = &rollouts,
                                           .bears = 404,
                                           .spare = NO_ROLLOUTS,
                                           .then = on_argo_offered});
}

static void on_keda_offered(struct kube *k, int status, struct gtm_json *discovery)
{
    bool offered = offers(discovery, &scaled_objects);
    (void)status;
    gtm_json_free(discovery);
    if (offered)
        gtm_kube_list(k, &scaled_objects, NULL, on_scaled_item, on_scaled_listed);
    else
        on_scaled_listed(k, true);
}

static void on_scaled(struct kube *k, int status, struct gtm_json *scaled)
{
    (void)status;
    keep(&k->objects.scaled, scaled);
    found(k);
}

static void after_hpa(struct kube *k, bool whole)
{
    const char *owner = gtm_kube_keda_owner(k->objects.hpa);
    (void)whole;
    k->hpa_gone |= k->hpa_name[0] && !k->objects.hpa;
    gtm_utf8_format(k->hpa_name, sizeof(k->hpa_name), "%s", gtm_kube_meta(k->objects.hpa, "name"));
    if (owner) /* KEDA would put its HPA back */
        gtm_kube_ask(
            k, &(struct kube_ask){.resource = &scaled_objects, .name = owner, .then = on_scaled});
    else if (k->objects.hpa)
        found(k);
    else /* a ScaledObject that is paused or new has no HPA, and owns the count all the same */
        gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_DISCOVER,
                                           .resource = &scaled_objects,
                                           .bears = 404,
                                           .then = on_keda_offered});
}

static void on_hpa_item(struct kube *k, const struct gtm_json *item)
{
    if (take(k, &k->objects.hpa, item) || !item)
        gtm_utf8_format(k->second_hpa, sizeof(k->second_hpa), "%s", gtm_kube_meta(item, "name"));
}

static void on_hpa(struct kube *k, int status, struct gtm_json *hpa)
{
    (void)status;
    keep(&k->objects.hpa, hpa);
    if (gtm_kube_targets(hpa, k->workload->kind, k->name))
        after_hpa(k, true);
    else
        gtm_kube_list(k, &hpas, NULL, on_hpa_item, after_hpa);
}

static void on_workload(struct kube *k, int status, struct gtm_json *workload)
{
    (void)status;
    keep(&k->objects.workload, workload);
    if (gtm_kubernetes_name_ok(k->hpa_name) && !k->second_hpa[0] && !k->thorough)
        gtm_kube_ask(k, &(struct kube_ask){
                            .resource = &hpas, .name = k->hpa_name, .bears = 404, .then = on_hpa});
    else
        gtm_kube_list(k, &hpas, NULL, on_hpa_item, after_hpa);
}

void gtm_kube_steps(struct kube *k)
{
    gtm_kube_forget(k);
    k->act.seen.remark[0] = '\0';
    k->rollout = false;
    gtm_kube_ask(k,
                 &(struct kube_ask){.resource = k->workload, .name = k->name, .then = on_workload});
}
