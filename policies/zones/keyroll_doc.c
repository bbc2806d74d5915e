/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a zone's keys as JSON. See keyroll.h. Unknown members are ignored.
 */
#include "gtm/base/hex.h"
#include "policies/zones/keyroll_int.h"

#include <string.h>

#define VERSION   1
#define COUNT_MAX (INT64_C(1) << 52) /* sums of them do not wrap */

struct gtm_json *policy_keyroll_json(const struct policy_keyroll *roll)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", VERSION);
    gtm_json_add_i64(json, "step", (int64_t)roll->step);
    gtm_json_add_i64(json, "since", roll->since_s);
    gtm_json_add_i64(json, "moved", roll->moved_s);
    gtm_json_add_i64(json, "key_ttl", roll->key_ttl_s);
    gtm_json_add_str(json, "phase", policy_keyroll_phase_words[roll->phase]);
    gtm_json_add_str(json, "was", policy_keyroll_phase_words[roll->was]);
    struct gtm_json *keys = gtm_json_add_array(json, "keys");
    for (size_t i = 0; i < roll->keys_count; i++) {
        const struct policy_keyroll_key *key = &roll->keys[i];
        char hex[2 * POLICY_KEYROLL_DS_BYTES + 1];
        gtm_hex(key->ds, sizeof key->ds, hex);
        struct gtm_json *one = gtm_json_append_object(keys);
        gtm_json_add_str(one, "ds", hex);
        gtm_json_add_str(one, "job", policy_keyroll_job_words[key->job]);
        gtm_json_add_str(one, "part", policy_keyroll_part_words[key->part]);
        gtm_json_add_i64(one, "made", key->made_s);
    }
    gtm_json_add_i64(json, "clock_ms", (int64_t)roll->clock_ms);
    gtm_json_add_i64(json, "served_ms", (int64_t)roll->served_ms);
    gtm_json_add_i64(json, "parent_ms", (int64_t)roll->parent_ms);
    gtm_json_add_bool(json, "vouched", roll->vouched);
    gtm_json_add_bool(json, "forced", roll->forced);
    if (roll->others_waived)
        gtm_json_add_bool(json, "others_waived", true);
    gtm_json_add_i64(json, "ttl", roll->ttl_s);
    gtm_json_add_i64(json, "cached_ms", (int64_t)roll->cached_ms);
    gtm_json_add_i64(json, "ds_ttl", roll->ds_ttl_s);
    gtm_json_add_bool(json, "ds_known", roll->ds_known);
    return json;
}

/* Readers go on after a fault; *bad names the last one. */
static uint64_t read_count(const struct gtm_json *json, const char *key, int64_t most,
                           const char **bad)
{
    int64_t n = gtm_json_i64(json, key, -1);
    if (n >= 0 && n <= most)
        return (uint64_t)n;
    *bad = key;
    return 0;
}

static unsigned read_word(const struct gtm_json *json, const char *key, const char *const *words,
                          unsigned count, const char **bad)
{
    for (unsigned i = 0; i < count; i++)
        if (words[i][0] && strcmp(gtm_json_str(json, key, ""), words[i]) == 0)
            return i;
    *bad = key;
    return 0;
}

static void read_key(const struct gtm_json *json, struct policy_keyroll_key *key, const char **bad)
{
    size_t len = 0;
    if (!gtm_hex_read(gtm_json_str(json, "ds", ""), key->ds, sizeof key->ds, &len) ||
        len != sizeof key->ds) {
        *bad = "ds";
        return;
    }
    key->job = read_word(json, "job", policy_keyroll_job_words, POLICY_KEYROLL_CSK + 1, bad);
    key->part = read_word(json, "part", policy_keyroll_part_words, POLICY_KEYROLL_GOES + 1, bad);
    key->made_s = gtm_json_i64(json, "made", 0);
}

static void read_keys(const struct gtm_json *json, struct policy_keyroll *roll, const char **bad)
{
    const struct gtm_json *keys = gtm_json_get(json, "keys");
    if (gtm_json_count(keys) > POLICY_KEYROLL_KEYS_MAX) {
        *bad = "keys";
        return;
    }
    for (const struct gtm_json *one = gtm_json_first(keys); one; one = gtm_json_next(one))
        read_key(one, &roll->keys[roll->keys_count++], bad);
}

bool policy__keyroll_keys_fit(const struct policy_keyroll *roll)
{
    enum policy_keyroll_phase phase = policy_keyroll_wants_no_ds(roll) ? roll->was : roll->phase;
    if (phase == POLICY_KEYROLL_UNSIGNED || phase == POLICY_KEYROLL_WITHDRAWING)
        return !policy_keyroll_signs(roll) && roll->keys_count == 0;
    unsigned jobs[POLICY_KEYROLL_GOES + 1] = {0};
    for (size_t i = 0; i < roll->keys_count; i++) {
        if (jobs[roll->keys[i].part] & roll->keys[i].job)
            return false;
        for (size_t k = 0; k < i; k++)
            if (roll->keys[k].part == roll->keys[i].part &&
                policy_keyroll_algorithm(roll->keys[k].ds) !=
                    policy_keyroll_algorithm(roll->keys[i].ds))
                return false;
        jobs[roll->keys[i].part] |= roll->keys[i].job;
    }
    bool rolls = phase > POLICY_KEYROLL_SIGNED, other = policy__keyroll_changes_algorithm(roll);
    if (other ? jobs[POLICY_KEYROLL_STAYS] != 0
              : phase == POLICY_KEYROLL_PREPARING || phase == POLICY_KEYROLL_RETIRING)
        return false;
    return roll->step > 0 && jobs[POLICY_KEYROLL_COMES] == jobs[POLICY_KEYROLL_GOES] &&
           (jobs[POLICY_KEYROLL_STAYS] ^ jobs[POLICY_KEYROLL_COMES]) == POLICY_KEYROLL_CSK &&
           rolls == (jobs[POLICY_KEYROLL_COMES] != 0);
}

int policy_keyroll_read(const struct gtm_json *json, struct policy_keyroll *ret,
                        struct gtm_error *err)
{
    *ret = (struct policy_keyroll){0};
    int64_t version = gtm_json_i64(json, "v", 0);
    if (version > VERSION)
        return gtm_error_set(
            err, GTM_EUNSUPPORTED,
            "the record of its keys is of a later version of gtm; upgrade this node");
    const char *bad = version == VERSION ? NULL : "v";
    struct policy_keyroll roll = {.since_s = gtm_json_i64(json, "since", 0),
                                  .moved_s = gtm_json_i64(json, "moved", 0),
                                  .vouched = gtm_json_bool(json, "vouched", false),
                                  .forced = gtm_json_bool(json, "forced", false),
                                  .others_waived = gtm_json_bool(json, "others_waived", false),
                                  .ds_known = gtm_json_bool(json, "ds_known", false)};
    roll.step = read_count(json, "step", COUNT_MAX, &bad);
    roll.key_ttl_s = (uint32_t)read_count(json, "key_ttl", UINT32_MAX, &bad);
    roll.phase = read_word(json, "phase", policy_keyroll_phase_words, POLICY_KEYROLL_PHASES, &bad);
    roll.was = read_word(json, "was", policy_keyroll_phase_words, POLICY_KEYROLL_PHASES, &bad);
    roll.clock_ms = read_count(json, "clock_ms", COUNT_MAX, &bad);
    roll.served_ms = read_count(json, "served_ms", (int64_t)roll.clock_ms, &bad);
    roll.parent_ms = read_count(json, "parent_ms", (int64_t)roll.clock_ms, &bad);
    roll.ttl_s = (uint32_t)read_count(json, "ttl", POLICY_KEYROLL_TTL_MAX_S, &bad);
    roll.cached_ms = read_count(json, "cached_ms", COUNT_MAX, &bad);
    roll.ds_ttl_s = (uint32_t)read_count(json, "ds_ttl", POLICY_KEYROLL_TTL_MAX_S, &bad);
    read_keys(json, &roll, &bad);
    if (!bad && !policy__keyroll_keys_fit(&roll))
        bad = "keys";
    if (bad)
        return gtm_error_set(err, GTM_ECORRUPT, "the record of its keys is damaged, at \"%s\"",
                             bad);
    *ret = roll;
    return 0;
}
