/* SPDX-License-Identifier: Apache-2.0
 *
 * See notifier.h.
 */
#include "gtm/zones/transfer/notifier.h"

#include "dns/wire/rr.h"
#include "dns/xfer/notify.h"
#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/traffic/publish/publish.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define ASK_MS       2000u
#define STRANDED_MS  30000u  /* while a secondary is known to be ahead */
#define SILENT_MS    600000u /* for one that has not told its serial */
#define CONFIRM_MS   60000u  /* it may have fetched from a server that got the change first */
#define LAG_MS       60000u  /* until a lag is a problem; also the longest pause between repeats */
#define PENDING_MOST 1024u   /* queries leave the capacity to NOTIFY */

/* A secondary whose serial is above the one that is served. */
struct ahead {
    char peer[INET6_ADDRSTRLEN]; /* "" = none */
    uint32_t serial;
    uint64_t first_ms; /* monotonic */
    int64_t since_ms;  /* Unix time; 0 = not confirmed yet */
};

/* What is known of one secondary's copy of a zone. Times are monotonic. */
struct follower {
    struct sockaddr_storage addr;
    bool heard;       /* it has ever answered this node */
    bool waiting;     /* it has not confirmed the current serial */
    uint32_t awaited; /* it has lacked this serial since awaited_ms */
    uint64_t awaited_ms, ask_ms;
    bool asking;                 /* a query is under way */
    bool lags;                   /* a query has ended without showing `awaited` */
    bool shows_serial, answered; /* any query, and the last one, gave `serial` */
    uint32_t serial;
    bool has_outcome; /* a NOTIFY for the current serial has ended */
    enum dns_notify_outcome outcome;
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
    struct follower *followers; /* `peers` of them, in the order of the configuration */
};

struct gtm_notifier {
    struct gtm_notifier_opts opts;
    struct dns_notify *notify; /* made when first needed */
    struct gtm_map *told;      /* by the zone's name */
    size_t turn; /* the zone that is looked at first, so that a dead secondary starves none */
};

static void free_told(void *arg)
{
    struct told *told = arg;
    gtm_free(told->followers);
    gtm_free(told);
}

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
    gtm_map_free(n->told, free_told);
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

static void await_serial(struct follower *f, uint32_t serial, uint64_t now_ms)
{
    f->waiting = true;
    f->lags = false;
    f->awaited = serial;
    f->awaited_ms = now_ms;
}

/* An acknowledged NOTIFY does not prove a transfer. It has to do only for a secondary that never
 * answers queries, such as a provider's transfer host. */
static void take_serial(struct follower *f, uint32_t current, uint64_t now_ms,
                        const struct dns_notify_result *result)
{
    f->asking = false;
    f->answered = result->outcome == DNS_NOTIFY_TAKEN;
    f->shows_serial |= f->answered;
    f->serial = result->serial;
    bool has_no_copy = result->rcode == DNS_RCODE_SERVFAIL;
    bool trusted =
        !f->shows_serial && !has_no_copy && f->has_outcome && f->outcome == DNS_NOTIFY_TAKEN;
    if (trusted || (f->answered && (int32_t)(f->serial - current) >= 0))
        f->waiting = f->lags = false;
    else if (f->answered && (!f->waiting || (int32_t)(f->serial - f->awaited) >= 0))
        await_serial(f, current, now_ms); /* it follows a zone that keeps changing */
    else
        f->lags = f->waiting;
    uint64_t pause_ms = ASK_MS + (now_ms - f->awaited_ms) / 16;
    f->ask_ms = now_ms + (pause_ms < LAG_MS ? pause_ms : LAG_MS);
}

static const char *peer_text(const struct sockaddr_storage *at, char out[INET6_ADDRSTRLEN])
{
    if (at->ss_family == AF_INET)
        inet_ntop(AF_INET, &((const struct sockaddr_in *)at)->sin_addr, out, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)at)->sin6_addr, out, INET6_ADDRSTRLEN);
    return out;
}

static bool is_target(const struct follower *f, const struct dns_notify_target *target)
{
    return memcmp(&f->addr, &target->addr, target->addr_len) == 0;
}

static void on_result(void *ctx, const struct dns_notify_result *result)
{
    const struct gtm_notifier *n = ctx;
    char zone[DNS_NAME_TEXT_MAX], peer[INET6_ADDRSTRLEN] = "";
    uint64_t now_ms = gtm_mono_ms(n->opts.clock);
    size_t len = strlen(dns_name_text(result->zone, zone));
    zone[len - 1] = '\0'; /* the intent's names have no final dot */
    const struct told *told = gtm_map_get(n->told, zone);
    struct follower *f = NULL;
    for (size_t i = 0; told && !f && i < told->peers; i++)
        f = is_target(&told->followers[i], &result->target) ? &told->followers[i] : NULL;
    if (!f)
        return; /* it has left the configuration */
    peer_text(&f->addr, peer);
    f->heard |= result->outcome != DNS_NOTIFY_SILENT;
    if (result->target.asks) {
        take_serial(f, told->serial, now_ms, result);
        if (!(n->opts.now->node->roles & GTM_ROLE_DNS)) /* no secondary has to listen to it */
            f->waiting = f->lags = false;
        heard(n, zone, peer, result);
        return;
    }
    if (f->lags && f->has_outcome && f->outcome == result->outcome)
        return; /* repeats would flood the log */
    f->has_outcome = true;
    f->outcome = result->outcome;
    bool taken = result->outcome == DNS_NOTIFY_TAKEN;
    gtm_log(taken ? GTM_LOG_INFO : GTM_LOG_WARN, "zone",
            taken ? "secondary told of the change" : "secondary did not accept the NOTIFY",
            gtm_kv_str("zone", dns_name_text(result->zone, zone)), gtm_kv_str("secondary", peer),
            gtm_kv_int("serial", result->serial),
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
    struct gtm_listen to;
    gtm_listen_make(&(struct gtm_listen_raw){peer->address, peer->port}, &to);
    return (struct dns_notify_target){.addr = to.addr, .addr_len = to.addr_len, .key = key};
}

static bool send_to(struct gtm_notifier *n, const struct gtm_zone_peer *peer,
                    const struct dns_zone *zone, uint32_t add, bool asks)
{
    struct dns_notify_target to =
        target(peer, peer->has_key ? gtm_settings_key(n->opts.now->settings, peer->key) : NULL);
    to.serial_add = add;
    to.asks = asks;
    return dns_notify_send(n->notify, zone, &to, 1) == GTM_OK;
}

static bool tell(struct gtm_notifier *n, const struct gtm_zone_conf *conf,
                 const struct dns_zone *zone, uint32_t add)
{
    bool all = true;
    for (size_t i = 0; i < conf->secondaries_count; i++)
        all &= send_to(n, &conf->secondaries[i], zone, add, false);
    if (all)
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
                gtm_publisher_serial_add(n->opts.publisher, z));
}

static bool same_followers(const struct told *told, const struct gtm_zone_conf *conf)
{
    bool same = told->peers == conf->secondaries_count;
    for (size_t i = 0; same && i < told->peers; i++) {
        struct dns_notify_target to = target(&conf->secondaries[i], NULL);
        same = is_target(&told->followers[i], &to);
    }
    return same;
}

/* Without memory the list stays empty, and the next second tries again. */
static void set_followers(struct told *told, const struct gtm_zone_conf *conf)
{
    gtm_free(told->followers);
    told->followers = conf->secondaries_count
                          ? gtm_calloc(conf->secondaries_count, sizeof(struct follower))
                          : NULL;
    told->peers = told->followers ? (unsigned)conf->secondaries_count : 0;
    told->ahead = (struct ahead){0};
    for (size_t i = 0; i < told->peers; i++)
        told->followers[i].addr = target(&conf->secondaries[i], NULL).addr;
}

static void note(const struct gtm_notifier *n, struct told *told, uint32_t serial, uint32_t add,
                 const struct gtm_zone_conf *conf)
{
    if (!same_followers(told, conf))
        set_followers(told, conf);
    for (size_t i = 0; i < told->peers; i++) {
        struct follower *f = &told->followers[i];
        f->has_outcome = false;
        if (f->waiting)
            continue;
        await_serial(f, serial, gtm_mono_ms(n->opts.clock));
        f->ask_ms = f->awaited_ms + ASK_MS;
    }
    ask_within(n, told, ASK_MS);
    if ((int32_t)(serial - told->ahead.serial) >= 0)
        told->ahead = (struct ahead){0};
    if (add < told->add && !told->fell_ms && (int32_t)(serial - told->serial) <= 0) {
        told->theirs = told->serial;
        told->fell_ms = gtm_wall_ms(n->opts.clock);
    }
    if ((int32_t)(serial - told->theirs) > 0) /* RFC 1982 */
        told->fell_ms = 0;
    told->serial = serial;
    told->add = add;
}

/* Returns false if too many messages are under way. */
static bool ask_if_due(struct gtm_notifier *n, const struct gtm_zone_conf *conf,
                       const struct dns_zone *zone, struct told *told)
{
    uint64_t now_ms = gtm_mono_ms(n->opts.clock);
    bool all = told->ask_ms && now_ms >= told->ask_ms;
    if (told->peers && dns_notify_pending(n->notify) >= PENDING_MOST)
        return false;
    if (all)
        told->ask_ms = 0;
    for (size_t i = 0; i < told->peers; i++) {
        struct follower *f = &told->followers[i];
        bool due = f->waiting && now_ms >= f->ask_ms;
        if (f->asking || !(all || due))
            continue;
        if (f->lags)
            (void)send_to(n, &conf->secondaries[i], zone, told->add, false);
        f->asking = send_to(n, &conf->secondaries[i], zone, told->add, true);
    }
    return true;
}

void gtm_notifier_zones(struct gtm_notifier *n)
{
    const struct gtm_in_force *now = n->opts.now;
    size_t first = n->turn;
    bool full = false;
    for (size_t i = 0; now->compiled && i < now->intent->zones_count; i++) {
        size_t z = (first + i) % now->intent->zones_count;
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
            same_followers(told, conf)) {
            if (!full && (full = !ask_if_due(n, conf, zone, told)))
                n->turn = z;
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
            note(n, told, info.serial + add, add, conf);
        if (conf->secondaries_count > 0)
            (void)tell(n, conf, zone, add);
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

/* One problem for the zone, which names the secondary that has lagged for longest. One that has
 * never answered comes last and is only a note, because it may follow another node. */
static void add_lag(const struct gtm_notifier *n, const char *zone, const struct told *told,
                    struct gtm_problem_list *list)
{
    uint64_t now_ms = gtm_mono_ms(n->opts.clock);
    const struct follower *worst = NULL;
    unsigned count = 0;
    for (size_t i = 0; i < told->peers; i++) {
        const struct follower *f = &told->followers[i];
        if (!f->lags || now_ms - f->awaited_ms < LAG_MS)
            continue;
        if (!worst || (f->heard == worst->heard ? f->awaited_ms < worst->awaited_ms : f->heard))
            worst = f;
        count++;
    }
    if (!worst)
        return;
    char subject[300], peer[INET6_ADDRSTRLEN] = "", has[40] = "does not answer with a serial";
    snprintf(subject, sizeof(subject), "zone/%s", zone);
    if (worst->answered)
        snprintf(has, sizeof(has), "has serial %u", worst->serial);
    gtm_problem_add(
        list,
        &(struct gtm_problem){worst->heard ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                              "ZoneSecondaryLags", subject,
                              "check that the secondary runs, accepts NOTIFY from this node, and "
                              "can transfer the zone; gtm keeps notifying it",
                              list->now_ms - (int64_t)(now_ms - worst->awaited_ms)},
        "secondary %s %s, and this node has serial %u (last NOTIFY: %s; lagging secondaries: %u of "
        "%u)",
        peer_text(&worst->addr, peer), has, told->serial,
        dns_notify_outcome_text(worst->has_outcome ? worst->outcome : DNS_NOTIFY_SILENT), count,
        told->peers);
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
        if (told && !gtm_compiled_placeholder(n->opts.now->compiled, z))
            add_lag(n, conf->name, told, list);
    }
}
