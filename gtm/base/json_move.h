/* SPDX-License-Identifier: Apache-2.0
 *
 * Joins JSON arrays (json.h) without copying their items. A value belongs to one thread.
 */
#ifndef GTM_BASE_JSON_MOVE_H
#define GTM_BASE_JSON_MOVE_H

#include "gtm/base/json.h"

/* Appends the items of the array `from` to the array `to`, as gtm_json_append does, and leaves
 * `from` empty. If `from` is NULL or no array, nothing happens. It must not be part of a read-only
 * tree. */
void gtm_json_move_items(struct gtm_json *to, struct gtm_json *from);

#endif
