/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a zone's keys. What is read has a key for each job, can be driven to its end, and
 * is read again after each step.
 */
#include "policies/zones/keyroll.h"
#include "tests/support/must.h"

static void check_roll(const struct policy_keyroll *roll)
{
    struct policy_keyroll again;
    bool signs_zone = false, signs_keys = false;
    for (size_t i = 0; i < roll->keys_count; i++) {
        struct policy_keyroll_duty duty = policy_keyroll_duty(roll, i);
        signs_zone |= duty.published && duty.signs_zone;
        signs_keys |= duty.published && duty.signs_keys;
    }
    check(policy_keyroll_signs(roll) == (signs_zone && signs_keys));
    struct gtm_json *json = policy_keyroll_json(roll);
    check(policy_keyroll_read(json, &again, NULL) == 0 && again.phase == roll->phase);
    gtm_json_free(json);
}

/* Each of an operator's commands, on a copy: none may break an assertion. */
static void try_commands(const struct policy_keyroll *roll,
                         const struct policy_keyroll_world *world)
{
    for (unsigned i = 0; i < 9; i++) {
        struct policy_keyroll copy = *roll;
        const struct policy_keyroll_key key = {.ds = {0xfe, 0xfe, i < 3 ? roll->keys[0].ds[2] : 15},
                                               .job = (enum policy_keyroll_job)(1 + i % 3)};
        int rc = i < 6    ? policy_keyroll_roll(&copy, world, &key, 1, NULL)
                 : i == 6 ? policy_keyroll_unsign(&copy, world, NULL)
                 : i == 7 ? policy_keyroll_cancel(&copy, world, NULL)
                          : policy_keyroll_begin(&copy, world, &key, 1, 0, NULL);
        check(rc != 0 || copy.step > roll->step);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_error err = {0};
    struct policy_keyroll roll;
    struct gtm_json *json = gtm_json_parse(size ? (const char *)data : "", size, &err);
    int rc = policy_keyroll_read(json, &roll, &err);
    gtm_json_free(json);
    /* At the reader's bounds, which no life reaches, a step leads beyond them. */
    if (rc != 0 || (roll.step | roll.clock_ms) >> 50)
        return 0;
    for (unsigned i = 0; i < 12; i++) {
        const struct policy_keyroll_server server = {"a", false, true, true, roll.step, 60, 90};
        const struct policy_keyroll_world world = {
            .age_ms = 1000000000, .servers = &server, .servers_count = 1};
        check_roll(&roll);
        try_commands(&roll, &world);
        if (policy_keyroll_vouch(&roll, &world, 0, false, NULL) != 0 || i % 2)
            (void)policy_keyroll_step(&roll, &world, NULL);
    }
    return 0;
}
