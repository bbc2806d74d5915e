/* SPDX-License-Identifier: Apache-2.0
 *
 * The probes of one node in one drill: which users they simulate, and their timer. Every node
 * simulates a user of the left region, since that may have no node, and one of its own region. A
 * standalone node also simulates users of other regions.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/scouts/scouts_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define STALL_MIN_MS  50
#define REGIONS_TRIED 8

const char *const scouts__phase_words[SCOUTS_PHASES] = {"baseline", "leave", "soak", "return",
                                                        "verify"};

enum scouts__phase scouts__phase_of(const char *step)
{
    unsigned phase = 0;
    while (phase < SCOUTS_PHASES && strcmp(scouts__phase_words[phase], step) != 0)
        phase++;
    return (enum scouts__phase)phase;
}

/* ---- time ---- */

/* A tick that is late shows that nothing ran here, perhaps since it was last seen running. */
void scouts__party_wake(struct scouts__party *party)
{
    uint64_t now_ms = scouts__now_ms();
    uint64_t since_ms = party->seen_ms;
    party->seen_ms = now_ms;
    if (now_ms < party->due_ms + STALL_MIN_MS)
        return;
    party->blind_ms += now_ms - since_ms;
    for (size_t i = 0; i < party->count; i++)
        policy_gap_blind(&party->scouts[i].gap, now_ms - since_ms);
}

static void on_tick(void *ctx)
{
    struct scouts__party *party = ctx;
    scouts__party_wake(party);
    for (size_t i = 0; i < party->count; i++)
        scouts__tick(&party->scouts[i]);
    uint64_t now_ms = scouts__now_ms();
    party->due_ms += POLICY_OUTAGE_INTERVAL_MS;
    if (party->due_ms < now_ms + POLICY_OUTAGE_INTERVAL_MS / 2) /* missed ticks are skipped */
        party->due_ms = now_ms + POLICY_OUTAGE_INTERVAL_MS;
    gtm_timer_start(party->tick, party->due_ms - now_ms);
}

void scouts__party_settle(struct scouts__party *party)
{
    if (!party->out)
        return;
    scouts__party_wake(party);
    for (size_t i = 0; i < party->count; i++) {
        struct scouts__scout *s = &party->scouts[i];
        policy_outage_max(&s->vantage->seen[party->phase].tally.outage,
                          policy_gap_open(&s->gap, party->seen_ms));
    }
}

/* Each probe becomes the user who resolved at the last moment, and so stays longest. */
static void renew_answers(struct scouts__party *party)
{
    for (size_t i = 0; i < party->count; i++) {
        struct scouts__scout *s = &party->scouts[i];
        if (!s->vantage->resolver && s->answer_until_ms > 0)
            s->answer_until_ms = scouts__now_ms() + s->answer.ttl_s * UINT64_C(1000);
    }
}

void scouts__party_phase(struct scouts__party *party, enum scouts__phase phase)
{
    scouts__party_settle(party);
    if (party->out && phase < SCOUTS_PHASES) {
        if (party->phase == SCOUTS_BASELINE && phase <= SCOUTS_SOAK)
            renew_answers(party);
        party->phase = phase;
        party->began_ms[phase] = scouts__now_ms();
        return;
    }
    party->out = false;
    gtm_timer_free(party->tick);
    party->tick = NULL;
    for (size_t i = 0; i < party->count; i++)
        scouts__recall(&party->scouts[i]);
    health_asker_free(party->asker);
    party->asker = NULL;
}

/* ---- making the probes ---- */

static struct scouts__scout *next_scout(struct scouts__party *party, size_t name)
{
    struct scouts__scout *s = &party->scouts[party->count];
    *s = (struct scouts__scout){.party = party,
                                .vantage = &party->vantages[party->vantages_count],
                                .name = &party->names[name]};
    return s;
}

static void add_users(struct scouts__party *party, unsigned region, bool in_any_case)
{
    size_t before = party->count;
    for (size_t i = 0; i < party->names_count; i++) {
        if (party->names[i].resolver.addr_len > 0)
            continue;
        struct scouts__scout *s = next_scout(party, i);
        party->count +=
            scouts__user(party->opts, s->name, region, &s->client, &s->answer) || in_any_case;
        s->answer_until_ms = scouts__now_ms() + s->answer.ttl_s * UINT64_C(1000);
    }
    if (party->count > before)
        snprintf(party->vantages[party->vantages_count++].region, SCOUTS_REGION_BYTES, "%s",
                 party->opts->host->now->intent->regions[region].name);
}

static void add_resolver(struct scouts__party *party)
{
    struct scouts__vantage *vantage = &party->vantages[party->vantages_count];
    const char *region = party->opts->host->now->node->region;
    size_t before = party->count;
    for (size_t i = 0; i < party->names_count; i++) {
        next_scout(party, i);
        party->count += party->resolver.addr_len > 0 || party->names[i].resolver.addr_len > 0;
    }
    if (party->count == before)
        return;
    snprintf(vantage->region, sizeof(vantage->region), "%s", region ? region : "");
    vantage->resolver = true;
    party->vantages_count++;
}

static void add_all(struct scouts__party *party)
{
    const struct gtm_in_force *now = party->opts->host->now;
    int left = gtm_intent_region(now->intent, party->region);
    int own = now->node->region ? gtm_intent_region(now->intent, now->node->region) : -1;
    add_users(party, (unsigned)left, true);
    if (own >= 0 && own != left)
        add_users(party, (unsigned)own, false);
    for (int r = 0; !party->opts->host->in_cluster && r < (int)now->intent->regions_count &&
                    r < REGIONS_TRIED && party->vantages_count < SCOUTS_VANTAGES_MAX - 1;
         r++)
        if (r != left && r != own)
            add_users(party, (unsigned)r, false);
    add_resolver(party);
    for (size_t i = 0; i < party->names_count; i++)
        party->ttl_s = party->names[i].ttl_s > party->ttl_s ? party->names[i].ttl_s : party->ttl_s;
}

struct scouts__party *scouts__party_new(const struct gtm_scouts_opts *opts, const char *region,
                                        const char *resolver, enum scouts__phase phase)
{
    char why[GTM_OPERATION_TEXT_BYTES];
    struct scouts__party *party = gtm_calloc(1, sizeof(*party));
    if (!party)
        return NULL;
    party->opts = opts;
    snprintf(party->region, sizeof(party->region), "%s", region);
    party->names_count = scouts__choose(opts, region, party->names, why);
    party->tick = gtm_timer_new(opts->host->loop, on_tick, party);
    party->asker = health_asker_new(gtm_loop_base(opts->host->loop), opts->host->clock,
                                    scouts__on_answer, party);
    if (party->names_count == 0 || !party->tick || !party->asker ||
        (resolver && gtm_resolver_parse(resolver, &party->resolver, NULL) != GTM_OK)) {
        scouts__party_free(party);
        return NULL;
    }
    add_all(party);
    party->out = true;
    party->phase = phase;
    party->began_ms[phase] = party->seen_ms = scouts__now_ms();
    /* All nodes hear of the step at once, and would come to the servers in bursts. */
    party->due_ms = party->seen_ms + gtm_scatter64(gtm_boot_ns()) % POLICY_OUTAGE_INTERVAL_MS;
    gtm_timer_start(party->tick, party->due_ms - party->seen_ms);
    return party;
}

void scouts__party_free(struct scouts__party *party)
{
    if (party)
        scouts__party_phase(party, SCOUTS_PHASES);
    gtm_free(party);
}
