/* SPDX-License-Identifier: Apache-2.0
 *
 * The intent that a start begins with: the file's, or the one that was good last. See daemon.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/spare.h"
#include "gtm/config/trial/trial.h"
#include "gtm/daemon/daemon.h"
#include "gtm/model/schema/yaml.h"
#include "gtm/model/tables/intent_compare.h"

#include <stdio.h>

/* After a trial has refused something. A file that cannot be read is for the load to tell. */
static bool passes_trial(const struct gtm_node *node, struct gtm_diags *diags)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    bool refused =
        gtm_trial_marked() && !node->has_etcd &&
        gtm_fs_read(node->cluster_file, GTM_YAML_MAX_BYTES, &text, &len, NULL) == GTM_OK &&
        gtm_trial_text(GTM_TRIAL_INTENT, node->cluster_file, text, len, &err) != GTM_OK;
    if (refused)
        gtm_diags_add(diags, GTM_SEV_ERROR, node->cluster_file, 0, 0, "%s", err.text);
    gtm_free(text);
    return !refused;
}

int gtmd__load_intent(struct gtmd *d, const char *taken, char **ret_why)
{
    struct gtm_diags diags = {0}, none = {0};
    if (passes_trial(d->now.node, &diags))
        d->now.intent = gtm_intent_source_noted(d->now.node, NULL, taken, d->now.kept,
                                                GTM_INTENT_START, &diags);
    /* A sound file may have notes, and its log must stay one JSON object a line. */
    bool is_sound = !diags.errors && !diags.warnings;
    for (size_t i = 0; is_sound && i < diags.count; i++)
        gtm_log(GTM_LOG_INFO, "config", "a note on the configuration",
                gtm_kv_str("file", diags.items[i].file), gtm_kv_int("line", diags.items[i].line),
                gtm_kv_str("note", diags.items[i].text));
    if (!is_sound)
        gtmd__say_findings(&diags);
    char *why = gtm_diags_move(&diags, &none);
    gtm_diags_fini(&none);
    if (ret_why)
        *ret_why = why;
    else
        gtm_free(why);
    return d->now.intent ? GTMD_OK : GTMD_USAGE;
}

/* A file that removes most of the world would have been held by a reload: the one that was good
 * last goes on. Beside a process that serves nothing is gained by that. */
static int guard_intent(struct gtmd *d)
{
    static const char nothing[] = "it names no zone, and the one before did: is it cut off?";
    struct gtm_intent *good = gtm_intent_source_good(d->now.node);
    char *lost = NULL, why[512] = "";
    int rc = GTMD_OK;
    if (good && good->zones_count && !d->now.intent->zones_count)
        snprintf(why, sizeof(why), "%s", nothing);
    else if (good && (lost = gtm_intent_lost(good, d->now.intent)) != NULL)
        snprintf(why, sizeof(why), "%s: %s", d->now.node->cluster_file, lost);
    if (why[0] && d->takeover) {
        gtmd__say(GTMD_USAGE, why);
        rc = gtmd__say(
            GTMD_USAGE,
            "if that is intended, tell the running gtmd first: gtmctl reload --allow-mass-delete");
    } else if (why[0]) {
        gtm_reload_intent_held(d->reload, why);
        gtm_intent_unref(d->now.intent);
        d->now.intent = gtm_intent_ref(good);
    }
    gtm_free(lost);
    gtm_intent_unref(good);
    return rc;
}

/* What is in the file, or was good last. Beside a process that serves nothing is gained by going on
 * with less than that one has. */
int gtmd__find_intent(struct gtmd *d)
{
    char *why = NULL;
    bool last = true; /* what was in force last */
    char taken[GTM_SHA256_HEX_BYTES];
    gtm_trial_marks_in(d->now.node->data_dir);
    gtm_spare_set(d->now.node->api_socket);
    gtm_intent_source_taken(d->now.node, taken);
    int rc = gtmd__load_intent(d, taken, &why);
    if (rc && d->now.node->has_etcd) {
        d->now.intent = gtm_intent_source_mend(d->now.node, d->now.kept, &last);
        rc = d->now.intent ? GTMD_OK : GTMD_FAILED;
    } else if (rc && !d->takeover &&
               (d->now.intent = gtm_intent_source_good(d->now.node)) != NULL) {
        gtm_reload_intent_fault(d->reload, why ? why : "out of memory");
        rc = GTMD_OK;
    } else if (!rc && !d->now.node->has_etcd) {
        rc = guard_intent(d);
    }
    gtm_free(why);
    /* A data_dir with a store but without a level would pass for one of the first release. */
    if (!rc && !taken[0])
        gtm_standalone_level_raise(d->now.node, d->now.intent);
    if (!rc && d->takeover && !last)
        rc = gtmd__say(GTMD_USAGE,
                       "the running gtmd goes on: it has in memory what is damaged here");
    return rc;
}
