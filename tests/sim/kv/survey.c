/* SPDX-License-Identifier: Apache-2.0
 *
 * There are no sockets or certificates here; the linker takes these in place of the real ones.
 */
#include "gtm/failover/kv/kv_int.h"

struct kv_survey *kv_survey_new(const struct kv_group *g, char *const files[3])
{
    return NULL;
}

void kv_survey_free(struct kv_survey *s)
{
}

void kv_survey_problems(const struct kv_survey *s, struct gtm_problem_list *list)
{
}
