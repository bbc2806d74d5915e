/* SPDX-License-Identifier: Apache-2.0
 *
 * There are no sockets or certificates here; the linker takes these in place of the real ones.
 */
#include "gtm/failover/kv/kv_int.h"

struct kv_preflight *kv_preflight_new(const struct kv_group *g, char *const files[3])
{
    return NULL;
}

void kv_preflight_free(struct kv_preflight *s)
{
}

void kv_preflight_problems(const struct kv_preflight *s, struct gtm_problem_list *list)
{
}
