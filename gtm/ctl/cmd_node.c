/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl node, version, metrics: the programs themselves.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/switchover.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define HOST_BYTES     256
#define ETCD_LEADER_MS 25000u /* a node asks each member of etcd every ten seconds */

/* For the health checks of container engines, 1 is the only exit code that means no. */
int ctl_node_ready(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};

    if (ctl_get(ctl, ctl_path("/api/v1/status"), &root) != CTL_OK)
        return CTL_FAILED;
    const struct gtm_json *item = gtm_json_get(root, "item");
    const char *why = gtm_json_str(item, "not_ready", NULL);
    int rc = why != NULL ? CTL_FAILED : CTL_OK;
    gtm_buf_addf(&out, "%s\n", why != NULL ? why : "ok");
    ctl_put_text(&out);
    gtm_buf_fini(&out);
    gtm_json_free(root);
    return rc;
}

/* ---- the hosts of drained nodes ---- */

/* Of "HOST:PORT", or of a URL with a port. Returns out. */
static const char *host_of(const char *text, char out[HOST_BYTES])
{
    const char *host = strstr(text, "://") != NULL ? strstr(text, "://") + strlen("://") : text;
    bool bracket = host[0] == '[';

    snprintf(out, HOST_BYTES, "%.*s", (int)strcspn(host + bracket, bracket ? "]" : ":"),
             host + bracket);
    return out;
}

struct hosts {
    size_t count;
    bool incomplete; /* with --strict: a node has no address */
    const char *addresses[CTL_ARGS_MAX];
    char texts[CTL_ARGS_MAX][HOST_BYTES];
};

static int find_hosts(struct ctl *ctl, struct hosts *ret)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/nodes"), &root);

    EACH_ITEM(node, gtm_json_get(root, "items"))
        for (int i = 0; i < ctl->argc && ret->count < CTL_ARGS_MAX; i++) {
            struct in6_addr numeric;
            if (!gtm_json_is(node, "name", ctl->argv[i]))
                continue;
            const char *host = host_of(gtm_json_str(node, "api", ""), ret->texts[ret->count]);
            if (host[0] != 0 &&
                inet_pton(strchr(host, ':') ? AF_INET6 : AF_INET, host, &numeric) != 1)
                ctl_hint("%s goes by the name %s, so a primary that is configured by its address "
                         "stays there. To check: gtmctl db list",
                         ctl->argv[i], host);
            if (host[0] == 0 && ctl->exit_code) {
                ctl_error("nothing is moved from the host of %s: its node file has no api.listen, "
                          "so its address is unknown",
                          ctl->argv[i]);
                ret->incomplete = true;
            }
            ret->addresses[ret->count] = host;
            ret->count += host[0] != 0;
        }
    gtm_json_free(root);
    return rc;
}

/* out is the URL of etcd's leader if that is on one of the hosts, and a member is on none; else "".
 */
static int find_etcd_leader(struct ctl *ctl, const struct hosts *hosts, char out[HOST_BYTES])
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/status"), &root);
    bool elsewhere = false;

    out[0] = 0;
    EACH_ITEM(member, gtm_json_pointer(root, "/item/cluster/store/endpoints")) {
        char host[HOST_BYTES];
        bool there = false;
        host_of(gtm_json_str(member, "url", ""), host);
        for (size_t i = 0; i < hosts->count; i++)
            there |= strcmp(host, hosts->addresses[i]) == 0;
        elsewhere |= !there;
        if (there && gtm_json_bool(member, "leader", false))
            snprintf(out, HOST_BYTES, "%s", gtm_json_str(member, "url", ""));
    }
    if (!elsewhere)
        out[0] = 0;
    gtm_json_free(root);
    return rc;
}

/* The drained node moves it (gtm/cluster/etcd_leader.h). */
static int await_etcd_leader(struct ctl *ctl, const struct hosts *hosts)
{
    uint64_t end_ms = ctl_now_ms() + ETCD_LEADER_MS;
    char url[HOST_BYTES];
    int rc = find_etcd_leader(ctl, hosts, url);

    if (rc != CTL_OK || url[0] == 0)
        return rc;
    ctl_progress(ctl, "etcd: %s its leadership away from %s",
                 ctl->dry_run ? "would move" : "moving", url);
    while (rc == CTL_OK && url[0] != 0 && !ctl->dry_run && ctl_now_ms() < end_ms) {
        ctl_poll_pause();
        rc = find_etcd_leader(ctl, hosts, url);
    }
    if (rc != CTL_OK || url[0] == 0 || ctl->dry_run)
        return rc;
    ctl_error("etcd's leader stays at %s: the node files lack etcd.move_leader, or another member "
              "is not well",
              url);
    ctl_hint("etcd also hands over by itself when it is stopped in order. To check its members: "
             "gtmctl doctor");
    return CTL_BLOCKED;
}

/* What cannot move does not undo the drain, and changes the exit status only with --strict: scripts
 * that were written for a drain without these moves go on. */
int ctl_node_clear_hosts(struct ctl *ctl)
{
    struct hosts hosts = {0};
    int rc = find_hosts(ctl, &hosts), primaries = CTL_OK;

    if (rc != CTL_OK || hosts.count == 0)
        return hosts.incomplete ? CTL_DEGRADED : rc;
    if (!ctl->keep)
        primaries = ctl_move_primaries_from(ctl, hosts.addresses, hosts.count);
    if (primaries != CTL_OK && primaries != CTL_BLOCKED) /* a switchover may be stuck halfway */
        return primaries;
    rc = await_etcd_leader(ctl, &hosts);
    bool stays = hosts.incomplete || rc != CTL_OK || primaries != CTL_OK;
    return ctl->exit_code && stays ? CTL_DEGRADED : CTL_OK;
}

int ctl_metrics(struct ctl *ctl)
{
    struct gtm_buf text = {0};
    int rc = ctl_get_buf(ctl, ctl_path("/api/v1/metrics"), &text);

    if (rc == CTL_OK && text.len > 0)
        ctl_put_text(&text);
    gtm_buf_fini(&text);
    return rc;
}

/* gtmctl's own version is told also when gtmd does not answer. */
int ctl_version(struct ctl *ctl)
{
    struct gtm_json *asked = NULL, *item;
    struct gtm_buf out = {0};
    int rc = ctl_get(ctl, ctl_path("/api/v1/version"), &asked);
    const char *gtmd = gtm_json_str(gtm_json_get(asked, "item"), "version", NULL);
    struct gtm_json *root = ctl_envelope("Version", asked);

    if (asked != NULL)
        item = gtm_json_copy(gtm_json_get(asked, "item"));
    else
        item = gtm_json_object();
    gtm_json_add_str(item, "gtmctl", GTM_VERSION);
    if (gtmd == NULL)
        gtm_json_add_null(item, "version");
    gtm_json_add(root, "item", item);
    gtm_buf_adds(&out, "gtmctl " GTM_VERSION "\n");
    if (gtmd != NULL)
        ctl_addf(&out, "gtmd   %s\n", gtmd);
    int shown = ctl_show_text(ctl, root, &out);
    gtm_json_free(root);
    gtm_json_free(asked);
    return rc != CTL_OK ? rc : shown;
}
