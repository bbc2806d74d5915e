/* SPDX-License-Identifier: Apache-2.0
 *
 * The file host.json, in which gtmctl join describes a host and its cluster to the host's services.
 * It has the format of a cluster's hosts.json, but lists only this host, and holds no secret. Hosts
 * with hand-written node files do not have it. Any thread.
 */
#ifndef GTM_MODEL_TABLES_HOST_FILE_H
#define GTM_MODEL_TABLES_HOST_FILE_H

#include "gtm/base/json.h"

#define GTM_HOST_FILE         "host.json"
#define GTM_HOST_MEMBERS_FILE "etcd-members.json" /* in data_dir: gtm/coord/membership.h */
#define GTM_HOST_NODE_PREFIX  "gtm-" /* before a host's name, it names the host's node */
#define GTM_HOST_ETCD_PREFIX  "etcd-"

/* Reads the file from the folder of the node file, or from the folder above that. Returns new JSON,
 * or NULL if there is no such file, if it is damaged, or if the node's name does not end with the
 * host's. Blocks for the disk. */
struct gtm_json *gtm_host_file_read(const char *node_path, const char *node_name);
/* The host's entry in that JSON. NULL is fine. */
static inline struct gtm_json *gtm_host_file_entry(const struct gtm_json *file)
{
    return gtm_json_first(gtm_json_get(file, "hosts"));
}

#endif
