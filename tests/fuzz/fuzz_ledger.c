/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of what is good: whatever is read of it can be judged after each kind of death, loaded
 * on, and told.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/kept_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_kept kept = {.lock = PTHREAD_MUTEX_INITIALIZER,
                            .clock = gtm_clock_system(),
                            .entries = gtm_map_new(),
                            .fd = -1};
    struct gtm_problem_list problems;
    struct kept__entry *entry;
    if (!kept.entries)
        return 0;
    kept__parse(&kept, (const char *)data, size);
    for (size_t it = 0; (entry = kept__next(&kept, &it)) != NULL;)
        for (unsigned end = 0; end < POLICY_END_COUNT; end++) {
            struct policy_thing *thing = &entry->thing;
            const struct policy_sight observation = {.print = end + 1, .load = kept.load};
            policy_probation_start(
                &thing, 1,
                &(struct policy_death){.end = (enum policy_end)(POLICY_END_COUNT - 1 - end)});
            if (policy_probation_read(thing, &observation))
                policy_probation_serves(thing, &observation);
        }
    gtm_problems_begin(&problems, 0);
    gtm_kept_problems(&kept, true, &problems);
    gtm_json_free(gtm_problems_end(&problems, NULL));
    gtm_json_free(gtm_kept_json(&kept));
    gtm_map_free(kept.entries, gtm_free);
    return 0;
}
