/* SPDX-License-Identifier: Apache-2.0
 *
 * What an operator is shown: the copies, the choice, what may be missing, and how to start an etcd.
 * See deploy/openapi.yaml.
 */
#include "gtm/cluster/recover/recover_int.h"

#include "gtm/base/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HOST_FILE "/etc/gtm/host.join"
#define PEER_PORT ":2380" /* etcd's usual one */

bool recover__report_begin(struct recover__run *run)
{
    static const char *const lists[] = {"copies", "has", "missing", "afterwards", "commands"};
    gtm_json_free(run->report);
    run->report = gtm_json_object();
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
        gtm_json_add_array(run->report, lists[i]);
    return run->report != NULL;
}

/* Not the revision: it rises in a copy that follows an etcd, by whatever nodes observe. */
void recover__plan(const struct recover__run *run, char out[RECOVER__PLAN_BYTES])
{
    const struct gtm_recover_choice *c = &run->choice;
    if (c->outcome == GTM_RECOVER_RAISE || c->newest < 0)
        snprintf(out, RECOVER__PLAN_BYTES, "%s", gtm_recover_outcome_words[c->outcome]);
    else
        snprintf(out, RECOVER__PLAN_BYTES, "%s-%" PRId64, run->copies[c->newest].card.id,
                 run->copies[c->newest].card.audit);
}

static void add_copy(struct gtm_json *list, const struct gtm_copy *copy, const char *trouble)
{
    const struct gtm_store_card *card = &copy->card;
    struct gtm_json *one = gtm_json_append_object(list);
    char cluster[20];
    gtm_json_add_str(one, "node", copy->node);
    gtm_json_add_str(one, "standing", gtm_copy_standing_words[copy->standing]);
    gtm_json_add_text(one, "why", trouble);
    if (copy->standing < GTM_COPY_DAMAGED || !card->cluster_id)
        return;
    snprintf(cluster, sizeof(cluster), "%" PRIx64, card->cluster_id);
    gtm_json_add_str(one, "cluster", cluster);
    gtm_json_add_text(one, "id", card->id);
    gtm_json_add_i64(one, "epoch", card->epoch);
    gtm_json_add_i64(one, "revision", card->revision);
    gtm_json_add_i64(one, "intent", card->intent);
    gtm_json_add_i64(one, "audit", card->audit);
    gtm_json_add_time(one, "changed", card->changed_ms);
    gtm_json_add_time(one, "heard", card->heard_ms);
}

static void tell_of(struct recover__run *run, bool (*is)(const struct gtm_copy *copy),
                    const char *list, const char *before, const char *after)
{
    struct gtm_buf names = {0};
    size_t count = 0;
    for (size_t i = 0; i < run->world.count; i++)
        if (is(&run->copies[i]) && ++count <= 8)
            gtm_buf_addf(&names, "%s%s", names.len ? ", " : "", run->copies[i].node);
    if (count > 8)
        gtm_buf_addf(&names, " and %zu more", count - 8);
    if (count)
        gtm_recover_say(run->report, list, "%s %s %s", before, names.data ? names.data : "?",
                        after);
    gtm_buf_fini(&names);
}

static bool is_unheard(const struct gtm_copy *copy)
{
    return copy->standing < GTM_COPY_HEARD;
}

static bool is_diverged(const struct gtm_copy *copy)
{
    return copy->standing == GTM_COPY_DIVERGED;
}

static void tell_missing(struct recover__run *run)
{
    const struct gtm_copy *newest = &run->copies[run->choice.newest];
    char time[GTM_TIME_TEXT_BYTES];
    int64_t heard_ms = 0;
    for (size_t i = 0; i < run->world.count; i++)
        if (run->copies[i].standing == GTM_COPY_NEWEST && run->copies[i].card.heard_ms > heard_ms)
            heard_ms = run->copies[i].card.heard_ms;
    if (run->choice.outcome != GTM_RECOVER_RAISE)
        gtm_recover_say(run->report, "missing", "what was written after %s last reached etcd (%s)",
                        newest->node, heard_ms ? gtm_time_format(heard_ms, time) : "not known");
    tell_of(run, is_unheard, "missing", "what only",
            "may have; a node that returns with more follows etcd, and records that in the audit "
            "chain");
    tell_of(run, is_diverged, "missing", "what only",
            "may have: not all of it is in the newest copy");
    if (run->crowded)
        gtm_recover_say(run->report, "missing", "what nodes beyond the first %d may have",
                        GTM_RECOVER_NODES_MAX);
}

static void tell_afterwards(struct recover__run *run)
{
    const char *user = run->recover->host->now->node->etcd.user;
    if (run->choice.outcome == GTM_RECOVER_RAISE)
        return;
    if (user && !run->world.etcd.card.intent)
        gtm_recover_say(
            run->report, "afterwards",
            "a new etcd has no users, and is open to whoever reaches it: unless that is done, "
            "make the user %s again and turn authentication on (docs/reference/security.md)",
            user);
}

/* Of "https://10.0.1.5:2379"; an IPv6 address keeps its brackets. */
static const char *host_of(const char *url, int *ret_len)
{
    const char *host = strstr(url, "://") + 3;
    size_t len = strcspn(host, host[0] == '[' ? "]" : ":/");
    *ret_len = (int)len + (host[len] == ']');
    return host;
}

/* port NULL: its own. etcd listens at no name, and only with certificates at every address. */
static void add_url(struct gtm_buf *out, const char *url, const char *port, bool listens)
{
    int len;
    const char *host = host_of(url, &len);
    bool is_name = host[0] != '[' && strspn(host, "0123456789.") < (size_t)len;
    gtm_buf_add(out, url, (size_t)(host - url));
    if (listens && is_name)
        gtm_buf_adds(out, strncmp(url, "https:", 6) == 0 ? "0.0.0.0" : "ITS-IP-ADDRESS");
    else
        gtm_buf_add(out, host, (size_t)len);
    port = port ? port : host + len;
    gtm_buf_add(out, port, strcspn(port, "/"));
}

/* With a token of its own, so that old members cannot join it, nor pass for it. */
void recover__add_start(struct gtm_buf *out, const struct gtm_node_etcd *etcd, size_t member,
                        int64_t epoch)
{
    const char *url = etcd->endpoints[member];
    gtm_buf_addf(out, "etcd --name etcd-%zu --data-dir /var/lib/etcd/epoch-%" PRId64, member + 1,
                 epoch);
    gtm_buf_addf(out, " --initial-cluster-token gtm-epoch-%" PRId64 " --initial-cluster ", epoch);
    for (size_t i = 0; i < etcd->endpoints_count; i++) {
        gtm_buf_addf(out, "%setcd-%zu=", i ? "," : "", i + 1);
        add_url(out, etcd->endpoints[i], PEER_PORT, false);
    }
    gtm_buf_adds(out, " --listen-client-urls ");
    add_url(out, url, NULL, true);
    gtm_buf_adds(out, " --advertise-client-urls ");
    add_url(out, url, NULL, false);
    gtm_buf_adds(out, " --listen-peer-urls ");
    add_url(out, url, PEER_PORT, true);
    gtm_buf_adds(out, " --initial-advertise-peer-urls ");
    add_url(out, url, PEER_PORT, false);
    gtm_buf_adds(out,
                 " --pre-vote --auto-compaction-mode=periodic --auto-compaction-retention=10m");
    if (strncmp(url, "https:", 6) == 0)
        gtm_buf_adds(
            out, " --cert-file etcd.pem --key-file etcd.key --trusted-ca-file etcd-trust.pem "
                 "--client-cert-auth --peer-cert-file etcd.pem --peer-key-file etcd.key "
                 "--peer-trusted-ca-file etcd-trust.pem --peer-client-cert-auth --log-level=error");
}

/* Whether gtmctl join has set this node up, with members of etcd that run as gtm-etcd.service. */
static bool has_joined(const struct gtm_node_etcd *etcd)
{
    return etcd->ca && strcmp(etcd->ca, "/etc/gtm/ca.pem") == 0 && access(HOST_FILE, F_OK) == 0;
}

static void tell_joins(struct recover__run *run)
{
    struct gtm_buf urls = {0}, command = {0};
    gtm_cluster_etcd_urls(run->recover->opts.cluster, &urls);
    gtm_buf_addf(&command, "gtmctl join " HOST_FILE " --yes --new-etcd %" PRId64 " --etcd '%s'",
                 run->choice.epoch, urls.data ? urls.data : "");
    for (char *rest = urls.data; rest && !urls.failed;) {
        struct gtm_json *one = gtm_json_append_object(gtm_json_get(run->report, "commands"));
        gtm_json_add_str(one, "member", strsep(&rest, ","));
        gtm_json_add_str(one, "command", command.failed ? NULL : command.data);
    }
    gtm_buf_fini(&command);
    gtm_buf_fini(&urls);
}

static void tell_commands(struct recover__run *run)
{
    const struct gtm_node_etcd *etcd = &run->recover->host->now->node->etcd;
    if (has_joined(etcd)) {
        tell_joins(run);
        return;
    }
    for (size_t i = 0; i < etcd->endpoints_count; i++) {
        struct gtm_json *one = gtm_json_append_object(gtm_json_get(run->report, "commands"));
        struct gtm_buf command = {0};
        recover__add_start(&command, etcd, i, run->choice.epoch);
        gtm_json_add_str(one, "member", etcd->endpoints[i]);
        gtm_json_add_str(one, "command", command.failed ? NULL : command.data);
        gtm_buf_fini(&command);
    }
}

void recover__report_choice(struct recover__run *run)
{
    const struct gtm_recover_choice *c = &run->choice;
    struct gtm_json *report = run->report, *copies = gtm_json_get(report, "copies");
    bool goes_on = c->outcome <= GTM_RECOVER_NO_ETCD;
    char plan[RECOVER__PLAN_BYTES];
    for (size_t i = 0; i < run->world.count; i++)
        add_copy(copies, &run->copies[i], run->nodes[i].trouble);
    add_copy(copies, &run->world.etcd,
             run->world.etcd.card.restoring ? "half written" : run->etcd_err.text);
    recover__plan(run, plan);
    gtm_json_add_str(report, "outcome", gtm_recover_outcome_words[c->outcome]);
    gtm_json_add_bool(report, "possible", c->outcome <= GTM_RECOVER_RAISE);
    gtm_json_add_str(report, "text", c->text);
    gtm_json_add_str(report, "newest", c->newest < 0 ? NULL : run->copies[c->newest].node);
    gtm_json_add_str(report, "why", c->newest < 0 ? NULL : c->why);
    gtm_json_add_i64(report, "epoch", c->epoch);
    gtm_json_add_str(report, "plan", plan);
    if (goes_on) {
        tell_missing(run);
        tell_afterwards(run);
    }
    if (c->outcome == GTM_RECOVER_NO_ETCD)
        tell_commands(run);
}
