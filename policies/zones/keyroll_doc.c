/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a zone's keys as JSON. See keyroll.h. Unknown members are ignored.
 */
#include "gtm/base/hex.h"
#include "gtm/model/codec.h"
#include "policies/zones/keyroll_int.h"

#define VERSION   1
#define COUNT_MAX (INT64_C(1) << 52) /* sums of them do not wrap */

static void print_ds(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                     const void *ctx)
{
    (void)ctx;
    char hex[2 * POLICY_KEYROLL_DS_BYTES + 1];
    gtm_hex(at, POLICY_KEYROLL_DS_BYTES, hex);
    gtm_json_add_str(object, field->key, hex);
}

static int parse_ds(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                    const void *ctx, struct gtm_error *err)
{
    (void)ctx;
    const char *hex = gtm_json_as_str(value);
    size_t len = 0;
    if (!hex || !gtm_hex_read(hex, at, field->bytes, &len) || len != field->bytes)
        return gtm_error_set(err, GTM_EPARSE, "is no DS record");
    return GTM_OK;
}

static const struct gtm_codec_kind ds_kind = {print_ds, parse_ds, false};

static const struct gtm_codec_field key_fields[] = {
    {GTM_CODEC(policy_keyroll_key, ds, ds_kind), .required = true},
    {GTM_CODEC_WORD(policy_keyroll_key, job, policy_keyroll_job_words), .required = true},
    {GTM_CODEC_WORD(policy_keyroll_key, part, policy_keyroll_part_words), .required = true},
    {GTM_CODEC_AS("made", policy_keyroll_key, made_s, gtm_codec_integer), .lenient = true,
     .always = true},
    {0},
};

#define AT(key, member, kind) GTM_CODEC_AS(key, policy_keyroll, member, gtm_codec_##kind)
static const struct gtm_codec_field roll_fields[] = {
    {AT("step", step, number), .max = COUNT_MAX, .required = true},
    {AT("since", since_s, integer), .lenient = true, .always = true},
    {AT("moved", moved_s, integer), .lenient = true, .always = true},
    {AT("key_ttl", key_ttl_s, number), .required = true},
    {GTM_CODEC_WORD(policy_keyroll, phase, policy_keyroll_phase_words), .required = true},
    {GTM_CODEC_WORD(policy_keyroll, was, policy_keyroll_phase_words), .required = true},
    {GTM_CODEC_LIST(policy_keyroll, keys, keys_count, key_fields), .always = true},
    {AT("clock_ms", clock_ms, number), .max = COUNT_MAX, .required = true},
    {AT("served_ms", served_ms, number), .required = true},
    {AT("parent_ms", parent_ms, number), .required = true},
    {AT("vouched", vouched, bool), .lenient = true, .always = true},
    {AT("forced", forced, bool), .lenient = true, .always = true},
    {AT("others_waived", others_waived, bool), .lenient = true},
    {AT("ttl", ttl_s, number), .max = POLICY_KEYROLL_TTL_MAX_S, .required = true},
    {AT("cached_ms", cached_ms, number), .max = COUNT_MAX, .required = true},
    {AT("ds_ttl", ds_ttl_s, number), .max = POLICY_KEYROLL_TTL_MAX_S, .required = true},
    {AT("ds_known", ds_known, bool), .lenient = true, .always = true},
    {0},
};

struct gtm_json *policy_keyroll_json(const struct policy_keyroll *roll)
{
    struct gtm_json *json = gtm_codec_document();
    gtm_codec_add(json, roll_fields, roll, NULL);
    return json;
}

bool policy__keyroll_keys_fit(const struct policy_keyroll *roll)
{
    enum policy_keyroll_phase phase = policy_keyroll_wants_no_ds(roll) ? roll->was : roll->phase;
    if (phase == POLICY_KEYROLL_UNSIGNED || phase == POLICY_KEYROLL_WITHDRAWING)
        return !policy_keyroll_signs(roll) && roll->keys_count == 0;
    unsigned jobs[POLICY_KEYROLL_GOES + 1] = {0};
    for (size_t i = 0; i < roll->keys_count; i++) {
        if (!roll->keys[i].job || jobs[roll->keys[i].part] & roll->keys[i].job)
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

static int damaged(struct gtm_error *err, const char *why)
{
    return gtm_error_set(err, GTM_ECORRUPT, "the record of its keys is damaged, at %s", why);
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
    if (version != VERSION)
        return damaged(err, "\"v\"");
    struct policy_keyroll roll = {0};
    struct gtm_error why = {0};
    if (gtm_codec_read(json, roll_fields, &roll, NULL, &why) != GTM_OK)
        return damaged(err, why.text);
    if (roll.served_ms > roll.clock_ms || roll.parent_ms > roll.clock_ms)
        return damaged(err, "\"clock_ms\"");
    if (!policy__keyroll_keys_fit(&roll))
        return damaged(err, "\"keys\"");
    *ret = roll;
    return 0;
}
