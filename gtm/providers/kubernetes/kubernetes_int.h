/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `kubernetes`: its state, and requests to the API server, one at a time. kubernetes.c
 * finds the way there, kubernetes_steps.c says what is asked, kubernetes_ask.c asks. The loop's
 * thread.
 */
#ifndef GTM_PROVIDERS_KUBERNETES_KUBERNETES_INT_H
#define GTM_PROVIDERS_KUBERNETES_KUBERNETES_INT_H

#include "gtm/base/http.h"
#include "gtm/model/tables/kubernetes_object.h"
#include "gtm/providers/kubernetes/kubernetes_read.h"
#include "gtm/providers/provider_int.h"

#define KUBE_NAME_BYTES (GTM_KUBERNETES_NAME_MAX + 1)

struct kube;

struct kube_resource {
    const char *group, *version, *plural, *kind;
};

/* answer: an object, which the callee owns; NULL for a failure that is borne. */
typedef void kube_then_fn(struct kube *k, int status, struct gtm_json *answer);
typedef void kube_item_fn(struct kube *k, const struct gtm_json *item);
typedef void kube_listed_fn(struct kube *k, bool whole);

enum kube_verb { KUBE_GET = 0, KUBE_LIST, KUBE_DISCOVER, KUBE_CREATE, KUBE_PATCH, KUBE_DELETE };
enum kube_mode { KUBE_LOOK = 0, KUBE_CHECK, KUBE_ORDER, KUBE_RELEASE };

struct kube_ask {
    enum kube_verb verb;
    const struct kube_resource *resource;
    const char *name;  /* copied; NULL for lists, discovery and creation */
    bool scale;        /* its subresource */
    char *body;        /* owned, with create and patch; NULL there is a lack of memory */
    const char *after; /* a list's `continue` */
    int bears;         /* a status that is an answer like any other */
    /* What is lost without it, when the call can go on: then a failure is a remark. A constant. */
    const char *spare;
    kube_then_fn *then;
};

struct kube {
    struct gtm_act act;

    /* the way */
    struct gtm_http *http;
    char *url, *token_file, *namespace_file; /* the files may be NULL */
    const char *source;                      /* where the way is written, for messages */
    char namespace[KUBE_NAME_BYTES], name[KUBE_NAME_BYTES];
    const struct kube_resource *workload;

    /* the call */
    enum kube_mode mode;
    bool thorough; /* nothing is taken from earlier calls */
    int64_t floor, warm;
    char why[GTM_ACT_TEXT_BYTES];
    char *authorization; /* the header, or NULL */
    unsigned conflicts;
    struct gtm_kube_objects objects;

    /* the request */
    struct gtm_http_request *request;
    struct kube_ask ask;
    char asked_name[KUBE_NAME_BYTES];
    struct {
        kube_item_fn *item; /* NULL: the list begins, also again */
        kube_listed_fn *listed;
        unsigned pages, starts;
    } list;

    /* from call to call */
    char hpa_name[KUBE_NAME_BYTES], second_hpa[KUBE_NAME_BYTES];
    bool rollout; /* an autoscaler aims at a Rollout with the workload's name */
    char template_of[KUBE_NAME_BYTES];   /* the Rollout whose workloadRef it is, or "" */
    char template_next[KUBE_NAME_BYTES]; /* the same, while Rollouts are listed */
    bool hpa_gone;                       /* since the last call that succeeded */
    struct gtm_act_ceiling quota, quota_next;
    char lasting_remark[GTM_ACT_TEXT_BYTES]; /* until the next thorough call */
    bool buffers_known, buffers;
};

/* A failure that is neither borne nor spare ends the call, and `then` is not called. Writes of a
 * check are dry runs. */
void gtm_kube_ask(struct kube *k, const struct kube_ask *ask);
/* Page by page; item gets NULL first, and again when an expired list starts over. Only a spare list
 * may end not whole. */
void gtm_kube_list(struct kube *k, const struct kube_resource *resource, const char *spare,
                   kube_item_fn *item, kube_listed_fn *listed);
/* The call, from its first request to its end. */
void gtm_kube_steps(struct kube *k);
/* Frees the objects. */
void gtm_kube_forget(struct kube *k);

#endif
