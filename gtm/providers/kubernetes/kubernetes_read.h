/* SPDX-License-Identifier: Apache-2.0
 *
 * What Kubernetes' objects say about a workload, and the patches that move its floor: apps/v1,
 * autoscaling/v2, keda.sh/v1alpha1, autoscaling.x-k8s.io/v1beta1, ResourceQuota. Pure. Any JSON may
 * be given, also NULL: what is not as it should be is unknown.
 */
#ifndef GTM_PROVIDERS_KUBERNETES_KUBERNETES_READ_H
#define GTM_PROVIDERS_KUBERNETES_KUBERNETES_READ_H

#include "gtm/base/json.h"
#include "gtm/providers/provider.h"

/* Our names in managedFields. A floor that was given back is its owners' again. */
#define GTM_KUBE_MANAGER          "gtm"
#define GTM_KUBE_MANAGER_RELEASED "gtm-release"
#define GTM_KUBE_REPLICAS_MAX     INT32_MAX

/* Who owns the count. */
enum gtm_kube_scaler { GTM_KUBE_NOBODY = 0, GTM_KUBE_HPA, GTM_KUBE_KEDA };

/* The objects as they were read; each may be NULL. */
struct gtm_kube_objects {
    struct gtm_json *workload, *hpa, *scaled, *buffer;
};

enum gtm_kube_scaler gtm_kube_scaler(const struct gtm_kube_objects *objects);
/* metadata.KEY, or "". */
const char *gtm_kube_meta(const struct gtm_json *object, const char *key);
/* Is this HPA or ScaledObject for the workload of that kind ("Deployment") and name? */
bool gtm_kube_targets(const struct gtm_json *scaler, const char *kind, const char *name);
/* Or for an Argo Rollout of that name, whose Deployment is only a template and must stay at 0? */
bool gtm_kube_targets_rollout(const struct gtm_json *scaler, const char *name);
/* Does this Argo Rollout take its pods' template from that workload? */
bool gtm_kube_is_template(const struct gtm_json *rollout, const char *kind, const char *name);
/* The name of the ScaledObject that owns an HPA, or NULL. */
const char *gtm_kube_keda_owner(const struct gtm_json *hpa);

/* The counts but `warm`, autoscaler, changed_by, hindrance, and the autoscaler's ceiling. own_floor
 * is unknown where gtm wrote the floor and the annotation is missing. */
void gtm_kube_read(const struct gtm_kube_objects *objects, struct gtm_act_seen *seen);
/* After that: restores own_floor from the provider's memo, and brings the memo up to date. */
void gtm_kube_recall(char memo[GTM_ACT_MEMO_BYTES], struct gtm_act_seen *seen);
/* The room that a CapacityBuffer is known to hold. */
int64_t gtm_kube_warm(const struct gtm_json *buffer);
/* The own floor that is noted on an object; unknown: none is. */
int64_t gtm_kube_noted(const struct gtm_json *object);
/* Was gtm the last to write the replicas of a workload? */
bool gtm_kube_count_ours(const struct gtm_json *workload);

/* "500m", "1.5Gi", "2e3"; negative: it is no quantity. */
double gtm_kube_quantity(const char *text);
/* Lowers *ceiling (replicas unknown: there is none yet) to what this ResourceQuota allows. */
void gtm_kube_quota(const struct gtm_json *quota, const struct gtm_json *workload,
                    struct gtm_act_ceiling *ceiling);

/* A merge patch (RFC 7386). Unknown counts and NULLs are left out. */
struct gtm_kube_patch {
    const char *version; /* the resourceVersion that it is meant for */
    const char *field;   /* of spec */
    int64_t value;
    int64_t own_floor; /* to be noted */
    const char *why;
    bool forget; /* our notes are removed */
};
/* New texts (gtm_free); NULL: out of memory. */
char *gtm_kube_patch(const struct gtm_kube_patch *patch);
/* A CapacityBuffer that goes when its workload does. */
char *gtm_kube_buffer(const char *name, const struct gtm_json *workload, int64_t replicas);
/* Did gtm make it? */
bool gtm_kube_buffer_ours(const struct gtm_json *buffer);

#endif
