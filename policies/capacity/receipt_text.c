/* SPDX-License-Identifier: Apache-2.0
 *
 * Recovery results as they are stored, and as people see them. See recovery_result.h.
 */
#include "policies/capacity/loss_table_int.h"
#include "policies/capacity/receipt.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define VERSION     1
#define TIME_MAX_MS INT64_C(253402300799000) /* the end of the year 9999 */

static const char *const kind_words[POLICY_RECEIPT_KINDS] = {"loss", "evacuation", "drill"};
static const char *const verdict_words[] = {"open", "kept", "broken", "not_promised", "unknown"};

static void add_name(struct gtm_json *to, const char *key, const char *name)
{
    gtm_json_add_str(to, key, name[0] ? name : NULL);
}

/* Adds kind, place and objective. Returns the objective's object, which still lacks its time. */
static struct gtm_json *add_common(struct gtm_json *to, const struct policy_receipt *r)
{
    gtm_json_add_str(to, "kind", kind_words[r->kind]);
    gtm_json_add_str(to, "region", r->region);
    gtm_json_add_str(to, "pool", r->pool);
    struct gtm_json *promised = gtm_json_add_object(to, "promised");
    gtm_json_add_bool(promised, "survive", r->promised.survive);
    gtm_json_add_str(promised, "fit", policy_fit_words[r->promised.fit]);
    add_name(promised, "fullest", r->promised.fullest);
    policy__add_figure(promised, "utilisation", r->promised.utilisation);
    gtm_json_add_str(promised, "room",
                     r->promised.room < 0 ? NULL : policy_room_words[r->promised.room]);
    return promised;
}

/* ---- stored ---- */

char *policy_receipts_print(const struct policy_receipts *receipts)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", VERSION);
    struct gtm_json *list = gtm_json_add_array(root, "receipts");
    for (size_t i = 0; i < receipts->count; i++) {
        const struct policy_receipt *r = &receipts->all[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_i64(add_common(one, r), "within_ms", r->promised.within_ms);
        gtm_json_add_i64(one, "began", r->began_ms);
        gtm_json_add_i64(one, "seen", r->seen_ms);
        gtm_json_add_i64(one, "unwatched_ms", r->unwatched_ms);
        gtm_json_add_bool(one, "ended", r->ended);
        struct gtm_json *kept = gtm_json_add_object(one, "kept");
        add_name(kept, "fullest", r->kept.fullest);
        policy__add_figure(kept, "utilisation", r->kept.utilisation);
        policy__add_figure(kept, "turned_away", r->kept.turned_away);
        gtm_json_add_i64(kept, "over_ms", r->kept.over_ms);
        gtm_json_add_i64(kept, "lacked_ms", r->kept.lacked_ms);
        gtm_json_add_bool(kept, "lacks", r->kept.lacks);
        gtm_json_add_bool(kept, "arrived", r->kept.arrived);
    }
    char *text = gtm_json_print(root, false);
    gtm_json_free(root);
    return text;
}

static int word_at(const struct gtm_json *from, const char *key, const char *const *words,
                   int count)
{
    while (count-- > 0 && strcmp(gtm_json_str(from, key, ""), words[count]) != 0)
        continue;
    return count;
}

static int64_t ms_at(const struct gtm_json *from, const char *key)
{
    int64_t ms = gtm_json_i64(from, key, -1);
    return ms >= 0 && ms <= TIME_MAX_MS ? ms : -1;
}

static double figure_at(const struct gtm_json *from, const char *key, double most)
{
    double value = gtm_json_num(from, key, -1);
    return value >= 0 ? fmin(value, most) : -1;
}

static bool name_at(const struct gtm_json *from, const char *key, char out[POLICY_RECEIPT_NAME])
{
    const char *name = gtm_json_str(from, key, "");
    snprintf(out, POLICY_RECEIPT_NAME, "%s", strlen(name) < POLICY_RECEIPT_NAME ? name : "");
    return out[0] != '\0';
}

static bool parse_one(const struct gtm_json *one, struct policy_receipt *r)
{
    const struct gtm_json *promised = gtm_json_get(one, "promised");
    const struct gtm_json *kept = gtm_json_get(one, "kept");
    int kind = word_at(one, "kind", kind_words, POLICY_RECEIPT_KINDS);
    int fit = word_at(promised, "fit", policy_fit_words, 3);
    *r = (struct policy_receipt){
        .kind = kind < 0 ? POLICY_RECEIPT_LOSS : (enum policy_receipt_kind)kind,
        .began_ms = ms_at(one, "began"),
        .seen_ms = ms_at(one, "seen"),
        .unwatched_ms = ms_at(one, "unwatched_ms"),
        .ended = gtm_json_bool(one, "ended", true),
        .promised = {.survive = gtm_json_bool(promised, "survive", false),
                     .fit = fit < 0 ? POLICY_FIT_UNKNOWN : (enum policy_fit)fit,
                     .room = word_at(promised, "room", policy_room_words, POLICY_ROOMS),
                     .within_ms = ms_at(promised, "within_ms"),
                     .utilisation = figure_at(promised, "utilisation", POLICY_LEVEL_MAX)},
        .kept = {.utilisation = figure_at(kept, "utilisation", POLICY_LEVEL_MAX),
                 .turned_away = figure_at(kept, "turned_away", 1e18),
                 .over_ms = ms_at(kept, "over_ms"),
                 .lacked_ms = ms_at(kept, "lacked_ms"),
                 .lacks = gtm_json_bool(kept, "lacks", false),
                 .arrived = gtm_json_bool(kept, "arrived", false)}};
    name_at(promised, "fullest", r->promised.fullest);
    name_at(kept, "fullest", r->kept.fullest);
    return name_at(one, "pool", r->pool) && name_at(one, "region", r->region) && r->began_ms > 0 &&
           r->seen_ms >= r->began_ms && r->unwatched_ms >= 0 && r->kept.over_ms >= 0;
}

int policy_receipts_parse(const char *text, size_t len, struct policy_receipts *ret)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    const struct gtm_json *list = gtm_json_get(root, "receipts");
    int64_t version = gtm_json_i64(root, "v", 0);
    int rc = version > VERSION                                             ? GTM_ESTATE
             : version == VERSION && gtm_json_type(list) == GTM_JSON_ARRAY ? GTM_OK
                                                                           : GTM_EPARSE;
    ret->count = 0;
    for (const struct gtm_json *one = gtm_json_first(rc ? NULL : list);
         one && ret->count < POLICY_RECEIPTS_MAX; one = gtm_json_next(one)) {
        if (parse_one(one, &ret->all[ret->count]))
            ret->count++;
        else
            rc = GTM_EPARSE;
    }
    gtm_json_free(root);
    return rc;
}

/* ---- for people ---- */

static double seconds_of(int64_t ms)
{
    return ms < 0 ? -1 : ceil((double)ms / 1000);
}

static void say_promised(const struct policy_receipt *r, struct gtm_buf *out)
{
    gtm_buf_adds(out, r->promised.survive && r->promised.fit == POLICY_FITS ? "Objective: "
                                                                            : "No objective: ");
    if (r->promised.fit == POLICY_FIT_UNKNOWN)
        gtm_buf_adds(out, "whether it would fit was not known");
    else if (r->promised.room < 0)
        gtm_buf_adds(out, "it would not fit");
    else if (r->promised.room == POLICY_HOT)
        gtm_buf_adds(out, "capacity at once");
    else
        gtm_buf_addf(out, "%s within %.0f s",
                     r->promised.room == POLICY_WARM ? "capacity" : "capacity (not guaranteed)",
                     seconds_of(r->promised.within_ms));
    if (r->promised.utilisation >= 0)
        gtm_buf_addf(out, ", %s at %.0f %%", r->promised.fullest, r->promised.utilisation * 100);
    gtm_buf_adds(out, r->promised.survive ? "." : ", but `survive` was not set.");
}

static void say_kept(const struct policy_receipt *r, struct gtm_buf *out)
{
    gtm_buf_adds(out, r->ended ? " Seen: " : " So far: ");
    if (r->kept.utilisation < 0)
        gtm_buf_adds(out, "no load figure of a remaining region");
    else
        gtm_buf_addf(out, "%s at %.0f %%", r->kept.fullest, r->kept.utilisation * 100);
    if (r->kept.over_ms > 0)
        gtm_buf_addf(out, ", %.0f s above 100 %%", seconds_of(r->kept.over_ms));
    if (r->kept.lacks)
        gtm_buf_addf(out, ", capacity still lacking after %.0f s", seconds_of(r->kept.lacked_ms));
    else if (r->kept.lacked_ms > 0)
        gtm_buf_addf(out, ", enough capacity after %.0f s", seconds_of(r->kept.lacked_ms));
    if (r->kept.turned_away > 0)
        gtm_buf_addf(out, ", about %.0f requests turned away", ceil(r->kept.turned_away));
    gtm_buf_addc(out, '.');
    if (r->ended && !r->kept.arrived && r->kept.utilisation >= 0)
        gtm_buf_adds(out, " It ended before all users were seen to arrive.");
    if (r->unwatched_ms > 0)
        gtm_buf_addf(out, " For %.0f s figures are missing.", seconds_of(r->unwatched_ms));
}

static void add_difference(struct gtm_json *to, const char *key, double kept, double promised)
{
    if (kept < 0 || promised < 0)
        gtm_json_add_null(to, key);
    else
        gtm_json_add_num(to, key, round(kept * 1000 - promised * 1000) / 1000);
}

struct gtm_json *policy_receipt_json(const struct policy_receipt *r)
{
    struct gtm_json *one = gtm_json_object();
    struct gtm_buf text = {0};
    char id[2 * POLICY_RECEIPT_NAME + 24];
    double room_s = r->kept.lacks ? -1 : seconds_of(r->kept.lacked_ms);
    snprintf(id, sizeof(id), "%s/%s/%" PRId64, r->pool, r->region, r->began_ms);
    gtm_json_add_str(one, "id", id);
    policy__add_figure(add_common(one, r), "seconds", seconds_of(r->promised.within_ms));
    gtm_json_add_time(one, "began", r->began_ms);
    gtm_json_add_time(one, "ended", r->ended ? r->seen_ms : 0);
    gtm_json_add_str(one, "verdict", verdict_words[policy_receipt_verdict(r)]);
    policy__add_figure(one, "unwatched_seconds", seconds_of(r->unwatched_ms));
    struct gtm_json *kept = gtm_json_add_object(one, "kept");
    add_name(kept, "fullest", r->kept.fullest);
    policy__add_figure(kept, "utilisation", r->kept.utilisation);
    policy__add_figure(kept, "over_seconds",
                       r->kept.utilisation < 0 ? -1 : seconds_of(r->kept.over_ms));
    policy__add_figure(kept, "room_seconds", room_s);
    policy__add_figure(kept, "turned_away", ceil(r->kept.turned_away));
    struct gtm_json *by = gtm_json_add_object(one, "by");
    add_difference(by, "utilisation", r->kept.utilisation, r->promised.utilisation);
    add_difference(by, "seconds", room_s, seconds_of(r->promised.within_ms));
    say_promised(r, &text);
    say_kept(r, &text);
    gtm_json_add_str(one, "text", text.failed ? "" : text.data);
    gtm_buf_fini(&text);
    return one;
}
