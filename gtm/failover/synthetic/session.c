/* SPDX-License-Identifier: Apache-2.0
 *
 * The probes of one node in one drill: which users they simulate, and their timer. Every node
 * simulates a user of the left region, since that may have no node, and one of its own region. A
 * standalone node also simulates users of other regions.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define STALL_MIN_MS  50
#define REGIONS_TRIED 8

const char *const synthetic__phase_words[SYNTHETIC_PHASES] = {"baseline", "leave", "soak", "return",
                                                              "verify"};

enum synthetic__phase synthetic__phase_of(const char *step)
{
    unsigned phase = 0;
    while (phase < SYNTHETIC_PHASES && strcmp(synthetic__phase_words[phase], step) != 0)
        phase++;
    return (enum synthetic__phase)phase;
}

/* ---- time ---- */

/* A tick that is late shows that nothing ran here, perhaps since it was last seen running. */
void synthetic__detect_stall(struct synthetic__session *session)
{
    uint64_t now_ms = synthetic__now_ms();
    uint64_t since_ms = session->awake_ms;
    session->awake_ms = now_ms;
    if (now_ms < session->due_ms + STALL_MIN_MS)
        return;
    session->stalled_ms += now_ms - since_ms;
    for (size_t i = 0; i < session->count; i++)
        policy_gap_exclude(&session->probes[i].gap, now_ms - since_ms);
}

static void on_tick(void *ctx)
{
    struct synthetic__session *session = ctx;
    synthetic__detect_stall(session);
    for (size_t i = 0; i < session->count; i++)
        synthetic__tick(&session->probes[i]);
    uint64_t now_ms = synthetic__now_ms();
    session->due_ms += POLICY_OUTAGE_INTERVAL_MS;
    if (session->due_ms < now_ms + POLICY_OUTAGE_INTERVAL_MS / 2) /* missed ticks are skipped */
        session->due_ms = now_ms + POLICY_OUTAGE_INTERVAL_MS;
    gtm_timer_start(session->tick, session->due_ms - now_ms);
}

void synthetic__tally_gaps(struct synthetic__session *session)
{
    if (!session->active)
        return;
    synthetic__detect_stall(session);
    for (size_t i = 0; i < session->count; i++) {
        struct synthetic__probe *p = &session->probes[i];
        policy_outage_max(&p->vantage->stats[session->phase].tally.outage,
                          policy_gap_so_far(&p->gap, session->awake_ms));
    }
}

/* Each probe becomes the user who resolved at the last moment, and so stays longest. */
static void renew_answers(struct synthetic__session *session)
{
    for (size_t i = 0; i < session->count; i++) {
        struct synthetic__probe *p = &session->probes[i];
        if (!p->vantage->resolver && p->answer_until_ms > 0)
            p->answer_until_ms = synthetic__now_ms() + p->answer.ttl_s * UINT64_C(1000);
    }
}

void synthetic__set_phase(struct synthetic__session *session, enum synthetic__phase phase)
{
    synthetic__tally_gaps(session);
    if (session->active && phase < SYNTHETIC_PHASES) {
        if (session->phase == SYNTHETIC_BASELINE && phase <= SYNTHETIC_SOAK)
            renew_answers(session);
        session->phase = phase;
        session->began_ms[phase] = synthetic__now_ms();
        return;
    }
    session->active = false;
    gtm_timer_free(session->tick);
    session->tick = NULL;
    for (size_t i = 0; i < session->count; i++)
        synthetic__stop_probe(&session->probes[i]);
    health_asker_free(session->asker);
    session->asker = NULL;
}

/* ---- making the probes ---- */

static struct synthetic__probe *next_probe(struct synthetic__session *session, size_t name)
{
    struct synthetic__probe *p = &session->probes[session->count];
    *p = (struct synthetic__probe){.session = session,
                                   .vantage = &session->vantages[session->vantages_count],
                                   .name = &session->names[name]};
    return p;
}

static void add_users(struct synthetic__session *session, unsigned region, bool in_any_case)
{
    size_t before = session->count;
    for (size_t i = 0; i < session->names_count; i++) {
        if (session->names[i].resolver.addr_len > 0)
            continue;
        struct synthetic__probe *p = next_probe(session, i);
        session->count +=
            synthetic__find_client(session->opts, p->name, region, &p->client, &p->answer) ||
            in_any_case;
        p->answer_until_ms = synthetic__now_ms() + p->answer.ttl_s * UINT64_C(1000);
    }
    if (session->count > before)
        snprintf(session->vantages[session->vantages_count++].region, SYNTHETIC_REGION_BYTES, "%s",
                 session->opts->host->now->intent->regions[region].name);
}

static void add_resolver(struct synthetic__session *session)
{
    struct synthetic__vantage *vantage = &session->vantages[session->vantages_count];
    const char *region = session->opts->host->now->node->region;
    size_t before = session->count;
    for (size_t i = 0; i < session->names_count; i++) {
        next_probe(session, i);
        session->count += session->resolver.addr_len > 0 || session->names[i].resolver.addr_len > 0;
    }
    if (session->count == before)
        return;
    snprintf(vantage->region, sizeof(vantage->region), "%s", region ? region : "");
    vantage->resolver = true;
    session->vantages_count++;
}

static void add_vantages(struct synthetic__session *session)
{
    const struct gtm_in_force *now = session->opts->host->now;
    int left = gtm_intent_region(now->intent, session->region);
    int own = now->node->region ? gtm_intent_region(now->intent, now->node->region) : -1;
    add_users(session, (unsigned)left, true);
    if (own >= 0 && own != left)
        add_users(session, (unsigned)own, false);
    for (int r = 0; !session->opts->host->in_cluster && r < (int)now->intent->regions_count &&
                    r < REGIONS_TRIED && session->vantages_count < SYNTHETIC_VANTAGES_MAX - 1;
         r++)
        if (r != left && r != own)
            add_users(session, (unsigned)r, false);
    add_resolver(session);
    for (size_t i = 0; i < session->names_count; i++)
        session->ttl_s =
            session->names[i].ttl_s > session->ttl_s ? session->names[i].ttl_s : session->ttl_s;
}

struct synthetic__session *synthetic__session_new(const struct gtm_synthetic_opts *opts,
                                                  const char *region, const char *resolver,
                                                  enum synthetic__phase phase)
{
    char why[GTM_OPERATION_TEXT_BYTES];
    struct synthetic__session *session = gtm_calloc(1, sizeof(*session));
    if (!session)
        return NULL;
    session->opts = opts;
    snprintf(session->region, sizeof(session->region), "%s", region);
    session->names_count = synthetic__choose_names(opts, region, session->names, why);
    session->tick = gtm_timer_new(opts->host->loop, on_tick, session);
    session->asker = health_asker_new(gtm_loop_base(opts->host->loop), opts->host->clock,
                                      synthetic__on_answer, session);
    if (session->names_count == 0 || !session->tick || !session->asker ||
        (resolver && gtm_resolver_parse(resolver, &session->resolver, NULL) != GTM_OK)) {
        synthetic__session_free(session);
        return NULL;
    }
    add_vantages(session);
    session->active = true;
    session->phase = phase;
    session->began_ms[phase] = session->awake_ms = synthetic__now_ms();
    /* All nodes hear of the step at once, and would come to the servers in bursts. */
    session->due_ms = session->awake_ms + gtm_scatter64(gtm_boot_ns()) % POLICY_OUTAGE_INTERVAL_MS;
    gtm_timer_start(session->tick, session->due_ms - session->awake_ms);
    return session;
}

void synthetic__session_free(struct synthetic__session *session)
{
    if (session)
        synthetic__set_phase(session, SYNTHETIC_PHASES);
    gtm_free(session);
}
