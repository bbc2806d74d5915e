/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators hear of updates: an RCODE says little, and most clients show no more. Anybody can
 * send one without a good signature, so those are counted and logged, but never a problem. What is
 * done stands in the audit log.
 */
#include "gtm/zones/updates/updates_int.h"

#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/schema/schema_zone.h"

#include <stdio.h>
#include <string.h>

#define LINES_A_MINUTE 10             /* of each fate */
#define AWAY_EVERY_MS  10000u         /* a line for each reason to turn updates away */
#define PROBLEM_MS     (15u * 60000u) /* since the last refusal */

static const char *const fate_words[UPDATES__FATES] = {"done",      "repeated", "prerequisite",
                                                       "malformed", "refused",  "failed"};
static const struct {
    const char *word, *text;
} aways[DNS_INBOX_WHYS] = {
    [DNS_INBOX_UNSIGNED] = {"unsigned", "it is not signed: give the client a key of the zone's "
                                        "updates"},
    [DNS_INBOX_BADKEY] = {"bad_key", "no key has this name and algorithm: compare both with keys"},
    [DNS_INBOX_BADSIG] = {"bad_signature", "the signature is wrong: compare the client's secret "
                                           "with the key's file on this node"},
    [DNS_INBOX_BADTIME] = {"bad_time", "it was signed at another time: compare the clocks"},
    [DNS_INBOX_FULL] = {"busy", "too many updates wait: send fewer at once"},
};

void updates__name(struct updates__who *ret, const uint8_t *zone, const uint8_t *key,
                   const struct dns_client *client)
{
    struct gtm_network address = {client->family, client->family == 4 ? 32 : 128, {0}};

    dns_name_text(zone, ret->zone);
    gtm_zone_name_settle(ret->zone);
    dns_name_text(key, ret->key);
    gtm_zone_name_settle(ret->key);
    memcpy(address.addr, client->addr, address.prefix_len / 8u);
    gtm_network_format(&address, ret->client);
}

static enum updates__fate fate_of(unsigned rcode)
{
    switch (rcode) {
    case DNS_RCODE_NOERROR:
        return UPDATES__DONE;
    case DNS_RCODE_SERVFAIL:
        return UPDATES__FAILED;
    case DNS_RCODE_FORMERR:
    case DNS_RCODE_NOTZONE:
        return UPDATES__MALFORMED;
    case DNS_RCODE_REFUSED:
    case DNS_RCODE_NOTAUTH:
        return UPDATES__REFUSED;
    default:
        return UPDATES__PREREQUISITE;
    }
}

static bool lasts(const struct gtm_updates *u, const struct updates__refusal *r)
{
    return r && gtm_mono_ms(u->host->clock) - r->last_mono_ms < PROBLEM_MS;
}

/* That of the zone and key; else an empty one, or the oldest. */
static struct updates__refusal **place_of(struct gtm_updates *u, const struct updates__who *who,
                                          bool *ret_same)
{
    struct updates__refusal **oldest = u->refusals;
    for (size_t i = 0; i < UPDATES__REFUSALS; i++) {
        struct updates__refusal *r = u->refusals[i];
        *ret_same = r && !strcmp(r->who.zone, who->zone) && !strcmp(r->who.key, who->key);
        if (!r || *ret_same)
            return &u->refusals[i];
        if (r->last_mono_ms < (*oldest)->last_mono_ms)
            oldest = &u->refusals[i];
    }
    return oldest;
}

static void keep(struct gtm_updates *u, const struct updates__who *who, const char *text)
{
    bool same = false;
    struct updates__refusal **at = place_of(u, who, &same);
    struct updates__refusal *r = *at ? *at : (*at = gtm_calloc(1, sizeof(**at)));

    if (!r)
        return; /* the log has it */
    if (!same || !lasts(u, r))
        *r = (struct updates__refusal){.since_ms = gtm_wall_ms(u->host->clock)};
    r->who = *who;
    r->count++;
    r->last_mono_ms = gtm_mono_ms(u->host->clock);
    snprintf(r->text, sizeof(r->text), "%s", text);
}

static void log_line(enum gtm_log_level level, const struct updates__who *who, const char *word,
                     const char *text, uint64_t suppressed)
{
    gtm_log(level, "update", "an update did not succeed", gtm_kv_str("zone", who->zone),
            gtm_kv_str("key", strcmp(who->key, ".") ? who->key : ""),
            gtm_kv_str("client", who->client), gtm_kv_str("result", word),
            gtm_kv_str("reason", text), gtm_kv_int("suppressed", suppressed));
}

void updates__tell(struct gtm_updates *u, const struct updates__who *who,
                   const struct dns_update_result *result)
{
    enum updates__fate fate = fate_of(result->rcode);
    uint64_t suppressed = 0;

    u->fates[fate]++;
    if (fate == UPDATES__DONE)
        return;
    if (gtm_log_allow(&u->logged[fate], gtm_mono_ms(u->host->clock), LINES_A_MINUTE, &suppressed))
        log_line(fate == UPDATES__PREREQUISITE ? GTM_LOG_INFO : GTM_LOG_WARN, who, fate_words[fate],
                 result->text, suppressed);
    if (fate == UPDATES__REFUSED || fate == UPDATES__MALFORMED)
        keep(u, who, result->text);
}

void updates__second(void *self)
{
    struct gtm_updates *updates = self;
    for (unsigned i = 0; i < DNS_INBOX_WHYS; i++) {
        uint64_t now_ms = gtm_mono_ms(updates->host->clock);
        struct dns_inbox_sample sample;
        struct updates__who who;
        if (now_ms < updates->away[i].next_mono_ms ||
            !dns_inbox_sample(updates->inbox, (enum dns_inbox_why)i, &sample))
            continue;
        uint64_t count = dns_inbox_turned_away(updates->inbox, (enum dns_inbox_why)i);
        uint64_t fresh = count - updates->away[i].count;
        updates__name(&who, sample.zone, sample.key, &sample.client);
        log_line(i == DNS_INBOX_UNSIGNED ? GTM_LOG_INFO : GTM_LOG_WARN, &who, aways[i].word,
                 aways[i].text, fresh > 0 ? fresh - 1 : 0);
        updates->away[i].count = count;
        updates->away[i].next_mono_ms = now_ms + AWAY_EVERY_MS;
    }
}

void updates__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_updates *updates = self;
    for (size_t i = 0; i < UPDATES__REFUSALS; i++) {
        const struct updates__refusal *r = updates->refusals[i];
        char subject[2 * DNS_NAME_TEXT_MAX + 16];
        if (!lasts(updates, r))
            continue;
        snprintf(subject, sizeof(subject), "zone/%s/%s", r->who.zone, r->who.key);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "UpdateRefused", subject,
                                              "fix the client or the zone's updates; the problem "
                                              "clears 15 minutes after the last refusal",
                                              r->since_ms},
                        "refused %llu update%s with the key %s, the last from %s: %s",
                        (unsigned long long)r->count, r->count == 1 ? "" : "s", r->who.key,
                        r->who.client, r->text);
    }
}

void updates__metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_updates *updates = self;
    gtm_metrics_family(m, "gtm_dns_updates_total", "counter",
                       "Updates (RFC 2136) of zones that take them.");
    for (unsigned i = 0; i < UPDATES__FATES; i++)
        gtm_metrics_sample(m, (double)updates->fates[i], "result", fate_words[i], NULL);
    for (unsigned i = 0; i < DNS_INBOX_WHYS; i++)
        gtm_metrics_sample(m, (double)dns_inbox_turned_away(updates->inbox, (enum dns_inbox_why)i),
                           "result", aways[i].word, NULL);
}
