/* SPDX-License-Identifier: Apache-2.0
 *
 * What another node says of who asks it: refused, or finite rates of askers for which a policy can
 * choose, whatever regions they name.
 */
#include "gtm/model/states.h"
#include "gtm/traffic/users/users_int.h"
#include "tests/support/must.h"
#include "tests/support/parse.h"

#include <math.h>

static const char intent_text[] =
    "regions: [{name: us, location: [1, 1]}, {name: eu, location: [9, 9]}, {name: ap}]\n"
    "pools: [{name: p, endpoints: [{name: a, region: us, addresses: 192.0.2.1},\n"
    "                              {name: b, region: eu, addresses: 192.0.2.2}]}]\n"
    "policies:\n"
    "  - {name: near, pool: p, steer: nearest}\n"
    "  - {name: all, pool: p, steer: multivalue}\n"
    "  - {name: geo, pool: p, steer: geo, routes: [{match: {country: IE}, policy: near}]}\n"
    "  - {name: mix, steer: weighted, to: [{policy: geo, weight: 1}, {policy: all, weight: 1}]}\n";

static void follow(const struct gtm_states *states, const char *text)
{
    struct gtm__asker asker;
    struct policy_choice choice = {0};
    if (!gtm__asker_parse(gtm_states_intent(states), text, &asker) || !asker.steered.policy)
        return;
    const struct policy_env env = {.intent = gtm_states_intent(states),
                                   .states = states,
                                   .family = GTM_FAMILY_V4,
                                   .alone = asker.steered.alone};
    check(policy_choose(&env, asker.steered.index,
                        &(struct policy_class){&asker.parts, asker.lists, asker.steered.place},
                        &choice) != GTM_ENOMEM);
    for (size_t m = 0; m < choice.members_count; m++)
        check(choice.members[m].pool == 0 && choice.members[m].endpoint < 2);
    policy_choice_fini(&choice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct gtm_states *states;
    struct gtm__askers rates = {.map = NULL};
    struct gtm__counted counted;
    double questions = 0, per_s = 0;
    const char *text = NULL;
    if (!states)
        states = gtm_states_new(cluster_parse(intent_text));
    struct gtm_json *word = gtm_json_parse((const char *)data, size, NULL);
    check(!gtm__word_counted(word, &counted) || counted.sum.failed <= counted.sum.questions);
    if (gtm__word_add(word, "key", &rates, &questions) != GTM_OK)
        check(gtm__askers_count(&rates) == 0);
    check(gtm__askers_thin(&rates, 3, 1) && isfinite(rates.total) && isfinite(questions));
    for (size_t it = 0; gtm__askers_next(&rates, &it, &text, &per_s);) {
        check(isfinite(per_s) && per_s >= 0);
        follow(states, text);
    }
    gtm__askers_fini(&rates);
    gtm_json_free(word);
    return 0;
}
