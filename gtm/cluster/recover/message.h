/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node says of its copy (GET /api/v1/peer/copy), and reading it. Times are told as ages, so
 * that a wrong clock does not matter. Pure.
 */
#ifndef GTM_CLUSTER_RECOVER_MESSAGE_H
#define GTM_CLUSTER_RECOVER_MESSAGE_H

#include "gtm/cluster/recover/choice.h"

/* New; NULL: out of memory. */
struct gtm_json *gtm_copy_word(const struct gtm_copy *copy, int64_t now_ms);
/* Sets card and at_work. False: it is no such word, or not of copy->node. */
bool gtm_copy_word_read(const struct gtm_json *word, int64_t now_ms, struct gtm_copy *copy);

#endif
