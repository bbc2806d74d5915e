/* SPDX-License-Identifier: Apache-2.0
 *
 * A node answers from its copy of the store, which lags behind etcd by the network's delay. A
 * command that follows another through a different node may therefore not find the operation that
 * has just begun, or still find one that has ended. A handler that would refuse for such a reason
 * catches up first. Control thread.
 */
#ifndef GTM_API_OPERATIONS_CATCH_UP_H
#define GTM_API_OPERATIONS_CATCH_UP_H

#include "gtm/api/api.h"

/* Calls handler once this node's copy has every operation as etcd had it at the time of this call,
 * or newer; on a standalone node that is at once. It answers 503 instead if etcd does not answer or
 * the copy does not follow within a few seconds, and at once if the node has lost etcd already. */
void gtm_api_catch_up(struct gtm_api_req *req, void (*handler)(struct gtm_api_req *req));
#endif
