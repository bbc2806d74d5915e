/* SPDX-License-Identifier: Apache-2.0
 *
 * See lost.h.
 */
#include "gtm/traffic/state/lost.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"

#include <stdio.h>

#define KEY      "lost/state"
#define KEPT_MS  (30 * INT64_C(86400000))
#define RETRY_MS 5000

const char *gtm_lost_name(const struct gtm_lost *lost)
{
    if (!lost->said)
        return NULL;
    return gtm_json_is(lost->said, "severity", "note") ? "StateDamaged" : "StateLost";
}

static void find_earlier(struct gtm_lost *lost)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(lost->store, KEY, &entry) != GTM_OK)
        return;
    lost->said = gtm_json_parse(entry.value, entry.value_len, NULL);
    lost->saved = true;
    if (!*gtm_json_str(lost->said, "detail", "")) { /* damaged by itself */
        gtm_json_free(lost->said);
        lost->said = NULL;
    }
}

void gtm_lost_begin(struct gtm_lost *lost, struct gtm_store *store, const struct gtm_clock *clock,
                    int64_t started_ms, const struct gtm_error *damage)
{
    struct gtm_store_status status;
    char detail[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 256], time[GTM_TIME_TEXT_BYTES];
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    gtm_invariant(!lost->said, "what was lost is looked for once");
    *lost = (struct gtm_lost){.store = store, .clock = clock};
    gtm_store_status(store, &status);
    find_earlier(lost);
    if (status.begun == GTM_STORE_BEGUN_WHOLE && (!damage->code || lost->said))
        return;
    gtm_error_format(damage, why, sizeof(why));
    if (status.begun == GTM_STORE_BEGUN_WHOLE)
        snprintf(detail, sizeof(detail),
                 "nothing is lost, but check the disk. The saved state was damaged: %s", why);
    else if (status.begun == GTM_STORE_BEGUN_EARLIER)
        snprintf(
            detail, sizeof(detail),
            "overrides that were set or removed after %s are lost: the saved state was damaged: %s",
            gtm_time_format(status.earlier_ms, time), why);
    else
        snprintf(detail, sizeof(detail),
                 "all overrides from before %s are lost, and so is who set them: the saved state "
                 "was damaged: %s",
                 gtm_time_format(started_ms, time), why);
    gtm_json_free(lost->said);
    lost->said = gtm_json_object();
    lost->saved = false;
    gtm_json_add_i64(lost->said, "since", started_ms);
    gtm_json_add_str(lost->said, "severity",
                     status.begun == GTM_STORE_BEGUN_EMPTY     ? "critical"
                     : status.begun == GTM_STORE_BEGUN_EARLIER ? "warning"
                                                               : "note");
    gtm_json_add_str(lost->said, "detail", detail);
}

static void on_saved(void *arg, const struct gtm_store_result *result)
{
    struct gtm_lost *lost = arg;
    lost->saving = false;
    lost->saved = result->code == GTM_OK;
}

/* lint: late — a standalone node's store has one writer, in order. */
void gtm_lost_second(struct gtm_lost *lost)
{
    if (!lost->said || lost->saving)
        return;
    bool over = gtm_json_i64(lost->said, "since", 0) + KEPT_MS < gtm_wall_ms(lost->clock);
    uint64_t now_ms = gtm_mono_ms(lost->clock);
    if ((lost->saved && !over) || now_ms < lost->retry_ms)
        return;
    lost->retry_ms = now_ms + RETRY_MS;
    const struct gtm_doc_write write = {
        .key = KEY, .json = over ? NULL : lost->said, .remove = over, .expect = GTM_STORE_ANY};
    lost->saving = gtm_doc_commit(lost->store, &write, on_saved, lost) == GTM_OK;
    if (over) {
        gtm_json_free(lost->said);
        lost->said = NULL;
    }
}

/* lint: late — a standalone node's store has one writer, in order. */
int gtm_lost_acknowledge(struct gtm_lost *lost, const struct gtm_lost_word *word,
                         gtm_store_done_fn *done, void *arg)
{
    if (!lost->said)
        return GTM_ENOTFOUND;
    char *text = gtm_json_print(lost->said, false);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(lost->clock),
                                          .who = word->who,
                                          .role = word->role,
                                          .verb = "acknowledge",
                                          .subject = gtm_lost_name(lost),
                                          .why = word->why,
                                          .before = text};
    const struct gtm_doc_write write = {
        .key = KEY, .remove = true, .expect = GTM_STORE_ANY, .audit = &entry};
    int rc = gtm_doc_commit(lost->store, &write, done, arg);
    gtm_free(text);
    if (rc == GTM_OK) {
        gtm_json_free(lost->said);
        lost->said = NULL;
    }
    return rc;
}

void gtm_lost_fini(struct gtm_lost *lost)
{
    gtm_json_free(lost->said);
    *lost = (struct gtm_lost){0};
}
