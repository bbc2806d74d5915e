/* SPDX-License-Identifier: Apache-2.0
 *
 * The servers in a zone's NS set against what this node serves. See parents.h.
 */
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/parents/parents_int.h"

#include <netinet/in.h>
#include <string.h>

/* On another port this is a trial, or behind a load balancer: the zone's addresses may be
 * anybody's. */
static bool answers_on_53(const struct gtm_node *node)
{
    for (size_t i = 0; (node->roles & GTM_ROLE_DNS) && i < node->dns_listen_count; i++) {
        struct sockaddr_in6 either; /* the port has one place in both */

        memcpy(&either, &node->dns_listen[i].addr, sizeof either);
        if (ntohs(either.sin6_port) == 53)
            return true;
    }
    return false;
}

struct gtm_parents_servers gtm_parents_servers(const struct gtm_parents *p, const char *name)
{
    if (!p || !parents__text(p, name) ||
        (!p->resolver.addr_len && !answers_on_53(p->host->now->node)))
        return (struct gtm_parents_servers){0};
    const struct parents__zone *zone = gtm_map_get(p->zones, name);

    return (struct gtm_parents_servers){true, zone ? zone->servers : NULL,
                                        zone ? gtm_mono_ms(p->host->clock) - zone->servers_ms : 0};
}

bool gtm_parents_asks_all_servers(const struct gtm_parents *p, const char *name)
{
    const struct dns_zone *text = p && !p->resolver.addr_len ? parents__text(p, name) : NULL;
    size_t with_address = 0, count = text ? dns_servers_count(text, &with_address) : 0;

    return count < 2 || (with_address == count && answers_on_53(p->host->now->node));
}

/* A resolver may take the keys from one server and an answer from another (RFC 8901 3). */
static bool keys_fit(const struct dns_keyset *keys, const struct dns_server_answer *answer)
{
    bool ours_there = false, theirs_here = false;

    for (size_t i = 0; i < keys->count; i++) {
        unsigned tag = dns_key_info(keys->keys[i].key)->tag;

        ours_there |= keys->keys[i].signs_zone && dns_tags_have(&answer->keys, tag);
        theirs_here |= keys->keys[i].published && dns_tags_have(&answer->signers, tag);
    }
    return ours_there && theirs_here;
}

/* Why resolvers that validate would refuse its answers; NULL: they would not. */
static const char *why_bogus(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                             const struct parents__zone *zone,
                             const struct dns_server_answer *answer)
{
    uint32_t now_s = (uint32_t)(gtm_wall_ms(p->host->clock) / 1000);
    const struct dns_keyset *keys = NULL;

    if (!zone->has_keys && !zone->kept)
        return NULL;
    if (answer->signers.count == 0)
        return "answers without signatures";
    if ((int32_t)(now_s - answer->valid_from_s) < 0 || (int32_t)(answer->valid_until_s - now_s) < 0)
        return "has signatures that have expired, or are not valid yet";
    bool fit = zone->kept || conf->dnssec.other_signers_count ||
               !p->opts.keys_of(p->opts.ctx, conf, &keys) || !keys || keys_fit(keys, answer);

    dns_keyset_unref(keys);
    return fit ? NULL : "has other keys than this node";
}

/* Only where gtm is the source of the zone can no other server be rightly ahead. */
static bool is_stranded(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                        const struct dns_server_answer *answer)
{
    size_t z = (size_t)(conf - p->host->now->intent->zones);
    struct dns_zone_info info;

    if (!conf->file || conf->secondaries_count == 0)
        return false;
    dns_zone_info(gtm_compiled_zone(p->host->now->compiled, z), &info);
    return (int32_t)(answer->serial - info.serial -
                     gtm_publisher_serial_add(p->opts.publisher, z)) > 0;
}

/* Returns GTM_PROBLEM_SEVERITIES when nothing is wrong. */
static enum gtm_problem_severity judge_one(const struct gtm_parents *p,
                                           const struct gtm_zone_conf *conf,
                                           const struct parents__zone *zone,
                                           const struct dns_server_answer *answer,
                                           const char **ret_hint, struct gtm_buf *why)
{
    if (answer->failure) {
        gtm_buf_addf(why, "name server %s %s: %s", answer->server,
                     answer->lame ? "does not serve the zone" : "does not answer this node",
                     answer->failure);
        *ret_hint = "check that server; if it is gone, take it out of the NS records of the zone "
                    "and its parent";
        return answer->lame ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE;
    }
    const char *bogus = why_bogus(p, conf, zone, answer);
    bool stranded = is_stranded(p, conf, answer),
         has_ds = zone->finding && zone->finding->ds.count > 0;

    if (answer->tcp_failure && !stranded && !(bogus && has_ds)) {
        gtm_buf_addf(why,
                     "resolvers cannot get large answers from name server %s, which answers over "
                     "UDP but not over TCP: %s",
                     answer->server, answer->tcp_failure);
        *ret_hint = "allow TCP port 53 to that server in its firewall and security group";
        return GTM_PROBLEM_WARNING;
    }
    if (bogus)
        gtm_buf_addf(why, "resolvers that validate %s: name server %s %s%s",
                     has_ds ? "refuse some answers"
                            : "will refuse some answers once the parent has a DS",
                     answer->server, bogus, stranded ? "; " : "");
    if (stranded)
        gtm_buf_addf(why, "name server %s fetches no changes, because its serial %u is above gtm's",
                     answer->server, answer->serial);
    *ret_hint = stranded ? "raise the serial in the zone file above that one"
                         : "let that server transfer the zone from gtm, or give both the same keys";
    /* While no DS is wanted, a secondary may take its time. */
    return bogus && has_ds                         ? GTM_PROBLEM_CRITICAL
           : stranded || (bogus && zone->lacks_ds) ? GTM_PROBLEM_WARNING
           : bogus                                 ? GTM_PROBLEM_NOTE
                                                   : GTM_PROBLEM_SEVERITIES;
}

void parents__judge_servers(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                            struct parents__zone *zone)
{
    enum gtm_problem_severity worst = GTM_PROBLEM_SEVERITIES;
    struct gtm_buf detail = {0};
    const char *worst_hint = NULL;

    if (zone->servers_ms != zone->began_ms) /* this look has asked nobody */
        return;
    for (size_t i = 0; zone->servers && zone->led_here && i < zone->servers->count; i++) {
        struct gtm_buf why = {0};
        const char *hint = NULL;
        enum gtm_problem_severity severity =
            judge_one(p, conf, zone, &zone->servers->answers[i], &hint, &why);

        gtm_buf_fini(severity < worst ? &detail : &why);
        if (severity < worst) {
            worst = severity;
            worst_hint = hint;
            detail = why;
        }
    }
    /* A fault that has become worse is confirmed anew. */
    zone->server_faults = !detail.len                     ? 0
                          : worst < zone->server.severity ? 1
                                                          : zone->server_faults + 1;
    if (zone->server_faults == 1)
        zone->troubles = 0;
    parents__fault_set(p, &zone->server, worst, worst_hint, &detail);
}
