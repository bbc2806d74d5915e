/* SPDX-License-Identifier: Apache-2.0
 *
 * `gtmd --check`: all that a start would look at, without serving. Stricter than a start, which
 * goes on without what is wrong. See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "gtm/api/status/status.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/coord/secret.h"
#include "gtm/coord/store_file.h"
#include "gtm/model/tables/intent_compare.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"
#include "policies/failover/domain.h"

#include <stdio.h>
#include <unistd.h>

#define HELD "a start or a reload holds that, unless by gtmctl reload --allow-mass-delete"

/* What the node would go on without: listeners of a wrong certificate, a shared key. */
static void check_keys(const struct gtm_node *node, struct gtm_diags *diags)
{
    struct gtm_certificate_files certificates = {0};
    struct gtm_error err = {0};
    gtm_certificates_read(&certificates, node, ~0u);
    gtm_certificates_check(NULL, &certificates, node->path, diags);
    gtm_certificates_fini(&certificates);
    struct gtm_secret_key key = {.id = ""};
    if (node->secret_key && gtm_secret_key_load(node->secret_key, &key, &err) != GTM_OK)
        gtm_diags_add(diags, GTM_SEV_WARNING, node->path, 0, 0, "secret_key: %s", err.text);
    gtm_secret_key_clear(&key);
}

/* A signed zone is refused unless it is in force. A cluster's has been decided on; where a
 * version ran that kept no copies of zones nobody knows. */
static enum gtm_signed if_signed(const struct gtm_node *node, const char *good)
{
    char *ran = gtm_fs_join(node->data_dir, GTM_STORE_FILE_LOCK);
    bool unknown = ran && good && access(ran, F_OK) == 0 && access(good, F_OK) != 0;
    gtm_free(ran);
    return node->has_etcd || unknown ? GTM_SIGNED_WARNED : GTM_SIGNED_NEW_REFUSED;
}

/* What a start or a reload would hold. It may be meant, so it is no error. */
static void check_losses(const struct gtmd *d, struct gtm_diags *diags)
{
    struct gtm_intent *good = gtm_intent_source_good(d->now.node);
    char *lost = good ? gtm_intent_lost(good, d->now.intent) : NULL;
    if (lost)
        gtm_diags_add(diags, GTM_SEV_WARNING, d->now.intent->path, 0, 0, "%s: " HELD, lost);
    for (size_t z = 0; d->now.compiled && z < d->now.intent->zones_count; z++) {
        struct dns_zone_loss loss = gtm_compiled_zone_loss(d->now.compiled, z);
        if (gtm_intent_mass_records(loss.lost, loss.had))
            gtm_diags_add(diags, GTM_SEV_WARNING, d->now.intent->zones[z].file, 0, 0,
                          "%zu of its %zu records are gone: " HELD, loss.lost, loss.had);
    }
    gtm_free(lost);
    gtm_intent_unref(good);
}

static int check_agent(const struct gtm_node *node)
{
    struct gtm_diags diags = {0};
    check_keys(node, &diags);
    gtm_diags_print(&diags, stderr);
    int rc = diags.errors ? GTMD_USAGE : GTMD_OK;
    gtm_diags_fini(&diags);
    return rc;
}

int gtmd_check(const char *node_path)
{
    gtmd__prepare_process();
    struct gtmd d = {.clock = gtm_clock_system()};
    int rc = gtmd__load_node(&d, node_path);
    bool agent = !rc && gtm_node_is_agent(d.now.node);
    if (!rc)
        rc = agent ? check_agent(d.now.node) : gtmd__load_intent(&d, NULL, NULL);
    if (!rc && !agent) {
        struct gtm_diags diags = {0};
        struct gtm_error err = {0};
        size_t count = d.now.node->geo_databases_count;
        d.now.geo = count ? gtm_geo_load(d.now.node->geo_databases, count, NULL, &err) : NULL;
        if (count && !d.now.geo)
            gtm_diags_add(&diags, GTM_SEV_WARNING, err.file[0] ? err.file : node_path, 0, 0,
                          "%s; without a GeoIP database the policies' default order decides",
                          err.text);
        char *copies = gtm_fs_join(d.now.node->data_dir, "zones");
        char *good = gtm_fs_join(d.now.node->data_dir, GTM_GOOD_FOLDER);
        d.now.settings = gtm_settings_load(
            &(struct gtm_settings_opts){.node = d.now.node, .intent = d.now.intent}, &diags);
        d.now.compiled =
            gtm_compile_with(d.now.intent,
                             &(struct gtm_compile_opts){.geodb = d.now.geo ? d.now.geo->db : NULL,
                                                        .copies_dir = copies,
                                                        .if_signed = if_signed(d.now.node, good),
                                                        .if_shrunk = GTM_SHRUNK_COUNTED,
                                                        .known_dir = good},
                             &diags);
        check_losses(&d, &diags);
        policy_fates_warn(d.now.intent, &diags);
        gtm_free(copies);
        gtm_free(good);
        if (d.now.compiled)
            gtm_compiled_warn_routes(d.now.compiled, "of this node", &diags);
        if (d.now.compiled)
            gtm_signing_check(d.now.compiled, &diags);
        check_keys(d.now.node, &diags);
        gtm_status_check(d.now.node, &diags);
        rc = d.now.compiled && d.now.settings && !diags.errors ? GTMD_OK : GTMD_USAGE;
        gtm_diags_print(&diags, stderr);
        gtm_diags_fini(&diags);
    }
    gtmd__free_parts(&d);
    return rc;
}
