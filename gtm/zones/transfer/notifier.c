/* SPDX-License-Identifier: Apache-2.0
 *
 * See notifier.h.
 */
#include "gtm/zones/transfer/notifier.h"

#include "dns/xfer/notify.h"
#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define ASK_MS       2000u
#define STRANDED_MS  30000u  /* while a secondary is known to be ahead */
#define SILENT_MS    600000u /* for one that has not told its serial */
#define CONFIRM_MS   60000u  /* it may have fetched from a server that got the change first */
#define PENDING_MOST 1024u   /* queries leave the capacity to NOTIFY */

/* A secondary whose serial is above the one that is served. */
struct ahead {
    char peer[INET6_ADDRSTRLEN]; /* "" = none */
    uint32_t serial;
    uint64_t first_ms; /* monotonic */
    int64_t since_ms;  /* Unix time; 0 = not confirmed yet */
};

/* Which serial of a zone was told of. */
struct told {
    uint32_t serial;
    unsigned peers;  /* to how many; other peers are told again */
    uint32_t add;    /* so much of it is not the text's */
    uint32_t theirs; /* what secondaries have, while */
    int64_t fell_ms; /* it is below that (Unix time; 0 = it is not) */
    uint64_t ask_ms; /* when the secondaries are asked for their serials; monotonic; 0 = never */
    struct ahead ahead;
};

struct gtm_notifier {
    struct gtm_notifier_opts opts;
    struct dns_notify *notify; /* made when first needed */
    struct gtm_map *told;      /* by the zone's name */
};

struct gtm_notifier *gtm_notifier_new(const struct gtm_notifier_opts *opts)
{
    struct gtm_notifier *n = gtm_calloc(1, sizeof(*n));
    if (!n)
        return NULL;
    n->opts = *opts;
    n->told = gtm_map_new();
    if (n->told)
        return n;
    gtm_free(n);
    return NULL;
}

void gtm_notifier_free(struct gtm_notifier *n)
{
    if (!n)
        return;
    dns_notify_free(n->notify);
    gtm_map_free(n->told, gtm_free);
    gtm_free(n);
}

static void ask_within(const struct gtm_notifier *n, struct told *told, unsigned ms)
{
    uint64_t at_ms = gtm_mono_ms(n->opts.clock) + ms;
    if (!told->ask_ms || at_ms < told->ask_ms)
        told->ask_ms = at_ms;
}

static void heard(const struct gtm_notifier *n, const char *zone, const char *peer,
                  const struct dns_notify_result *result)
{
    const struct gtm_in_force *now = n->opts.now;
    struct told *told = gtm_map_get(n->told, zone);
    int z = gtm_intent_zone(now->intent, zone);
    if (!told || z < 0)
        return;
    struct ahead *ahead = &told->ahead;
    uint64_t now_ms = gtm_mono_ms(n->opts.clock);
    int32_t by = (int32_t)(result->serial - told->serial); /* RFC 1982 */
    if (result->outcome != DNS_NOTIFY_TAKEN) {
        ask_within(n, told, SILENT_MS);
        return;
    }
    if (by <= 0) {
        if (strcmp(ahead->peer, peer) == 0) { /* another may still be */
            *ahead = (struct ahead){0};
            ask_within(n, told, ASK_MS);
        }
        return;
    }
    if (!ahead->peer[0] || (int32_t)(result->serial - ahead->serial) > 0) {
        snprintf(ahead->peer, sizeof(ahead->peer), "%s", peer);
        ahead->serial = result->serial;
    }
    ahead->first_ms = ahead->first_ms ? ahead->first_ms : now_ms;
    bool alone = !now->node->has_etcd && now->intent->zones[z].file;
    if (!ahead->since_ms && now_ms - ahead->first_ms >= (alone ? ASK_MS : CONFIRM_MS))
        ahead->since_ms = gtm_wall_ms(n->opts.clock);
    ask_within(n, told, ahead->since_ms || !alone ? STRANDED_MS : ASK_MS);
}

static void on_result(void *ctx, const struct dns_notify_result *result)
{
    char zone[DNS_NAME_TEXT_MAX], peer[INET6_ADDRSTRLEN] = "";
    const struct sockaddr_storage *at = &result->target.addr;
    if (at->ss_family == AF_INET)
        inet_ntop(AF_INET, &((const struct sockaddr_in *)at)->sin_addr, peer, sizeof(peer));
    else
        inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)at)->sin6_addr, peer, sizeof(peer));
    if (result->target.asks) {
        size_t len = strlen(dns_name_text(result->zone, zone));
        zone[len - 1] = '\0'; /* the intent's names have no final dot */
        heard(ctx, zone, peer, result);
        return;
    }
    gtm_log(result->outcome == DNS_NOTIFY_TAKEN ? GTM_LOG_INFO : GTM_LOG_WARN, "zone",
            "secondary told of the change", gtm_kv_str("zone", dns_name_text(result->zone, zone)),
            gtm_kv_str("secondary", peer), gtm_kv_int("serial", result->serial),
            gtm_kv_str("outcome", dns_notify_outcome_text(result->outcome)));
}

/* Secondaries look at where a NOTIFY comes from: the address that answers, if it is only one. */
static void set_source(const struct gtm_node *node, struct dns_notify_opts *opts)
{
    for (size_t i = 0; i < node->dns_listen_count; i++) {
        const struct sockaddr_storage *at = &node->dns_listen[i].addr;
        static const struct in6_addr any6 = IN6ADDR_ANY_INIT;
        if (at->ss_family == AF_INET && opts->source4.ss_family == 0 &&
            ((const struct sockaddr_in *)at)->sin_addr.s_addr != 0)
            opts->source4 = *at;
        if (at->ss_family == AF_INET6 && opts->source6.ss_family == 0 &&
            memcmp(&((const struct sockaddr_in6 *)at)->sin6_addr, &any6, sizeof(any6)) != 0)
            opts->source6 = *at;
    }
}

static bool ready(struct gtm_notifier *n)
{
    struct gtm_error err = {0};
    struct dns_notify_opts opts = {
        .loop = n->opts.loop, .clock = n->opts.clock, .done = on_result, .ctx = n};
    if (n->notify)
        return true;
    set_source(n->opts.now->node, &opts);
    n->notify = dns_notify_new(&opts, &err);
    if (!n->notify)
        gtm_log_error(GTM_LOG_ERROR, "zone", "secondaries are not told of changes", &err);
    return n->notify != NULL;
}

static struct dns_notify_target target(const struct gtm_zone_peer *peer,
                                       const struct dns_tsig_key *key)
{
    struct dns_notify_target t = {.key = key};
    if (peer->address.family == 4) {
        struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(peer->port)};
        memcpy(&v4.sin_addr, peer->address.addr, 4);
        memcpy(&t.addr, &v4, sizeof(v4));
        t.addr_len = sizeof(v4);
    } else {
        struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(peer->port)};
        memcpy(&v6.sin6_addr, peer->address.addr, 16);
        memcpy(&t.addr, &v6, sizeof(v6));
        t.addr_len = sizeof(v6);
    }
    return t;
}

static bool tell(struct gtm_notifier *n, const struct gtm_zone_conf *conf,
                 const struct dns_zone *zone, uint32_t add, bool asks)
{
    struct dns_notify_target targets[GTM_ZONE_PEERS_MAX];
    size_t count =
        conf->secondaries_count < GTM_ZONE_PEERS_MAX ? conf->secondaries_count : GTM_ZONE_PEERS_MAX;
    for (size_t i = 0; i < count; i++) {
        const struct gtm_zone_peer *peer = &conf->secondaries[i];
        targets[i] =
            target(peer, peer->has_key ? gtm_settings_key(n->opts.now->settings, peer->key) : NULL);
        targets[i].serial_add = add;
        targets[i].asks = asks;
    }
    if (dns_notify_send(n->notify, zone, targets, count) == GTM_OK)
        return true;
    gtm_log(GTM_LOG_WARN, "zone", "too many secondaries wait to be told",
            gtm_kv_str("zone", conf->name));
    return false;
}

bool gtm_notifier_tell(struct gtm_notifier *n, size_t z)
{
    const struct gtm_in_force *now = n->opts.now;
    gtm_invariant(z < now->intent->zones_count, "a zone is meant by its place in the intent");
    const struct gtm_zone_conf *conf = &now->intent->zones[z];
    return conf->secondaries_count > 0 && ready(n) &&
           tell(n, conf, gtm_compiled_zone(now->compiled, z),
                gtm_publisher_serial_add(n->opts.publisher, z), false);
}

static void note(const struct gtm_notifier *n, struct told *told, uint32_t serial, uint32_t add,
                 unsigned peers)
{
    if (peers != told->peers || told->ahead.peer[0] || (int32_t)(serial - told->serial) < 0)
        ask_within(n, told, ASK_MS);
    if (peers != told->peers || (int32_t)(serial - told->ahead.serial) >= 0)
        told->ahead = (struct ahead){0};
    told->peers = peers;
    if (add < told->add && !told->fell_ms && (int32_t)(serial - told->serial) <= 0) {
        told->theirs = told->serial;
        told->fell_ms = gtm_wall_ms(n->opts.clock);
    }
    if ((int32_t)(serial - told->theirs) > 0) /* RFC 1982 */
        told->fell_ms = 0;
    told->serial = serial;
    told->add = add;
}

static void ask_if_due(struct gtm_notifier *n, const struct gtm_zone_conf *conf,
                       const struct dns_zone *zone, struct told *told)
{
    if (told->peers && told->ask_ms && gtm_mono_ms(n->opts.clock) >= told->ask_ms &&
        dns_notify_pending(n->notify) < PENDING_MOST && tell(n, conf, zone, told->add, true))
        told->ask_ms = 0;
}

void gtm_notifier_zones(struct gtm_notifier *n)
{
    const struct gtm_in_force *now = n->opts.now;
    for (size_t z = 0; now->compiled && z < now->intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &now->intent->zones[z];
        if ((conf->secondaries_count == 0 && conf->transfer_count == 0) ||
            gtm_compiled_placeholder(now->compiled, z))
            continue;
        struct dns_zone *zone = gtm_compiled_zone(now->compiled, z);
        struct told *told = gtm_map_get(n->told, conf->name);
        uint32_t add = gtm_publisher_serial_add(n->opts.publisher, z);
        struct dns_zone_info info;
        dns_zone_info(zone, &info);
        if (told && told->serial == info.serial + add && told->add == add &&
            told->peers == conf->secondaries_count) {
            ask_if_due(n, conf, zone, told);
            continue;
        }
        if (conf->secondaries_count > 0 && !ready(n))
            return;
        if (!told && (told = gtm_calloc(1, sizeof(*told))) != NULL &&
            gtm_map_put(n->told, conf->name, told, NULL) != GTM_OK) {
            gtm_free(told);
            told = NULL;
        }
        if (told)
            note(n, told, info.serial + add, add, (unsigned)conf->secondaries_count);
        if (conf->secondaries_count > 0)
            (void)tell(n, conf, zone, add, false);
    }
}

/* gtm does not raise the serial itself: this node may have the older zone, or other keys than the
 * parent names, and would then replace the last good copies. */
static void add_went_back(const struct gtm_notifier *n, size_t z, const struct told *told,
                          struct gtm_problem_list *list)
{
    const struct gtm_zone_conf *conf = &n->opts.now->intent->zones[z];
    const struct ahead *ahead = told->ahead.since_ms ? &told->ahead : NULL;
    bool own_keys = ahead && conf->dnssec.sign && conf->dnssec.mode != GTM_DNSSEC_KEEP;
    uint32_t theirs = ahead ? ahead->serial : told->theirs;
    char subject[300], advice[240];
    snprintf(subject, sizeof(subject), "zone/%s", conf->name);
    snprintf(advice, sizeof(advice), "%sraise the serial %s above %u%s",
             own_keys ? "if this node has lost the zone's keys, import them first, or secondaries "
                        "fetch a zone that does not validate; then "
                      : "",
             conf->file ? "in the zone" : "at the primary", theirs,
             conf->dnssec.mode == GTM_DNSSEC_KEEP ? ", and have its signer sign that version" : "");
    const struct gtm_problem problem = {GTM_PROBLEM_WARNING, "ZoneSerialWentBack", subject, advice,
                                        ahead ? ahead->since_ms : told->fell_ms};
    if (ahead)
        gtm_problem_add(
            list, &problem, "secondary %s fetches no changes%s: it has serial %u, and this node %u",
            ahead->peer,
            conf->dnssec.sign ? ", and fails validation when its signatures expire" : "", theirs,
            told->serial);
    else
        gtm_problem_add(list, &problem,
                        "gtm raises its serial by less than before, to %u, so secondaries keep the "
                        "copy with serial %u",
                        told->serial, theirs);
}

void gtm_notifier_problems(const struct gtm_notifier *n, struct gtm_problem_list *list)
{
    for (size_t z = 0; n && gtm_map_count(n->told) && z < n->opts.now->intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &n->opts.now->intent->zones[z];
        if (conf->secondaries_count == 0 && conf->transfer_count == 0)
            continue;
        const struct told *told = gtm_map_get(n->told, conf->name);
        if (told && (told->fell_ms || told->ahead.since_ms))
            add_went_back(n, z, told, list);
    }
}
