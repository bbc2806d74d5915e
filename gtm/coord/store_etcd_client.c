/* SPDX-License-Identifier: Apache-2.0
 *
 * A client of etcd by the node file. See store_etcd.h.
 */
#include "gtm/coord/store_etcd.h"
#include "gtm/model/tables/node.h"

#define CALL_MS     1000u /* on a LAN; etcdc adds what it measures, up to PATIENT_MS */
#define PATIENT_MS  4000u
#define CONNECTIONS 16u /* calls that wait for an election must leave some for those after it */

struct etcdc *gtm_store_etcd_client(const struct gtm_node_etcd *etcd, struct gtm_loop *loop,
                                    const struct gtm_clock *clock, bool files_later,
                                    struct gtm_error *err)
{
    return etcdc_new(&(struct etcdc_opts){.loop = loop,
                                          .files_later = files_later,
                                          .clock = clock,
                                          .endpoints = (const char *const *)etcd->endpoints,
                                          .endpoints_count = etcd->endpoints_count,
                                          .ca = etcd->ca,
                                          .cert = etcd->cert,
                                          .key = etcd->key,
                                          .call_ms = CALL_MS,
                                          .patient_ms = PATIENT_MS,
                                          .connections = CONNECTIONS,
                                          .user = etcd->user,
                                          .password_file = etcd->password_file},
                     err);
}
