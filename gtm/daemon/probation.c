/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells the ledger of what is good (gtm/traffic/publish/kept.h) how the process fares. See
 * daemon.h.
 */
#include "gtm/base/death.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/daemon/daemon.h"

int gtmd__open_kept(struct gtmd *d)
{
    const struct gtm_node *node = d->now.node;
    char taken[GTM_SHA256_HEX_BYTES], *current = gtm_intent_source_path(node);
    gtm_intent_source_taken(node, taken);
    d->now.kept = gtm_kept_open(node->data_dir, d->clock, current && taken[0]);
    gtm_free(current);
    if (!d->now.kept)
        return gtmd__say(GTMD_FAILED, "out of memory");
    gtm_intent_source_begin(node, d->now.kept);
    return GTMD_OK;
}

void gtmd__kept_installed(struct gtmd *d)
{
    gtm_kept_serves(d->now.kept, &d->now,
                    gtm_intent_disk_rev(d->now.node->data_dir, d->now.intent->path));
}

/* Helper thread. */
static void look(void *arg)
{
    (void)arg;
    gtm_death_look();
}

static void looked(void *arg)
{
    struct gtmd *d = arg;
    d->looking = false;
}

/* As after a backup of etcd was restored. */
static bool cluster_wants(const struct gtmd *d, int64_t rev)
{
    return rev && gtm_store_etcd_is_fresh(d->store) && gtm_intent_cur_rev(d->store) == rev;
}

void gtmd__kept_second(struct gtmd *d)
{
    if (gtm_kept_second(d->now.kept, !gtm_reload_running(d->reload)) && !d->looking)
        d->looking = gtm_loop_work(d->loop, look, looked, d) == GTM_OK;
    struct gtm_kept_revisions revs = gtm_kept_revisions(d->now.kept);
    if (d->cluster && revs.shunned && cluster_wants(d, revs.served))
        gtm_kept_unwanted(d->now.kept);
}

void gtmd__kept_ends(struct gtmd *d)
{
    gtm_death_stop();
    /* Nobody can say `gtmctl reload` to it, and no service manager starts it again by itself. */
    if (d->exit_code == GTMD_USAGE && !d->served && !d->takeover && gtm_kept_pardon(d->now.kept))
        gtmd__say(GTMD_USAGE,
                  "there is nothing before it to go back to: the next start tries again");
}
