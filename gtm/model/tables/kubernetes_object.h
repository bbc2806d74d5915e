/* SPDX-License-Identifier: Apache-2.0
 *
 * What `provider.object` names in Kubernetes, in the spellings that kubectl takes. Pure.
 */
#ifndef GTM_MODEL_TABLES_KUBERNETES_OBJECT_H
#define GTM_MODEL_TABLES_KUBERNETES_OBJECT_H

#define GTM_KUBERNETES_NAME_MAX    253
#define GTM_KUBERNETES_OBJECT_FORM "deployments/NAME or statefulsets/NAME"

/* A name of an object or a namespace (RFC 1123); it can stand in a path as it is. */
bool gtm_kubernetes_name_ok(const char *name);
/* "deployments/www", "sts/db", "www" (a deployment) → the name inside text; NULL: it is none. */
const char *gtm_kubernetes_object(const char *text, bool *ret_stateful);

#endif
