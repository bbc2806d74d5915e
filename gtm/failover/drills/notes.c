/* SPDX-License-Identifier: Apache-2.0
 *
 * What people add to a report. See drills.h.
 *
 *     archive/drill-notes/<id>   {"v": 1, "notes": [{"kind", "at", "by", "role", "sha256", …}]}
 *
 * A report is never written here. Each note names the SHA-256 of the report's stored text, and is
 * committed together with an entry of the audit chain that holds all of it.
 */
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/failover/drills/drills.h"

#include <string.h>

#define NOTES_MAX 100

static bool has_signed(const struct gtm_drill_stored *stored, const char *signer)
{
    EACH_ITEM(n, gtm_json_get(stored->notes, "notes"))
        if (gtm_json_is(n, "kind", "signature") && gtm_json_is(n, "by", signer) &&
            gtm_json_is(n, "sha256", stored->sha256))
            return true;
    return false;
}

const char *gtm_drill_note_refusal(const struct gtm_drill_stored *stored, const char *sha256,
                                   const char *signer)
{
    const struct gtm_json *notes = gtm_json_get(stored->notes, "notes");
    if (sha256 && strcmp(sha256, stored->sha256) != 0)
        return "it has another SHA-256 than the one that you have read";
    if (stored->notes_revision &&
        (gtm_json_type(notes) != GTM_JSON_ARRAY || gtm_json_i64(stored->notes, "v", 0) != 1))
        return "its notes are damaged, or of a later gtmd; the audit chain has them";
    if (gtm_json_count(notes) >= NOTES_MAX)
        return "it has 100 notes and signatures, which is the most";
    return signer && has_signed(stored, signer) ? "you have signed it already" : NULL;
}

int gtm_drills_add_note(const struct gtm_drills *drills, struct gtm_store *store,
                        struct gtm_drill_stored *stored, const struct gtm_json *note,
                        const struct gtm_audit_entry *entry, gtm_store_done_fn *done, void *arg)
{
    if (!drills)
        return GTM_ESTATE;
    if (!stored->notes) {
        stored->notes = gtm_codec_document();
        gtm_json_add_array(stored->notes, "notes");
    }
    gtm_json_append(gtm_json_get(stored->notes, "notes"), gtm_json_copy(note));
    char *all = gtm_json_print(stored->notes, false);
    const char *drill = gtm_json_str(stored->report, "drill", "");
    struct gtm_drill_change change = {0};
    int rc =
        all ? gtm_drills_note_change(drills, drill, stored->id, strlen(all), &change) : GTM_ENOMEM;
    if (!rc) {
        const struct gtm_store_change changes[] = {
            {.kind = GTM_STORE_CHECK, .key = stored->report_key, .expect = stored->report_revision},
            {GTM_STORE_PUT, stored->notes_key, all, strlen(all), stored->notes_revision, false},
            gtm_drill_change_step(&change)};
        rc = gtm_audit_commit(store, entry, changes, 3, done, arg);
    }
    gtm_free(change.text);
    gtm_free(all);
    return rc;
}
