/* SPDX-License-Identifier: Apache-2.0
 *
 * Draws a deployment and its faults, and writes its cluster.yaml.
 */
#include "tests/sim/outages/world.h"

#include "gtm/base/buf.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define AFTER_S 120 /* a run goes on for so long after the last fault has ended */
#define ONE_OF(type, ...) \
    ((type[]){__VA_ARGS__}[gtm_rand_below(&sim.rand, sizeof((type[]){__VA_ARGS__}) / sizeof(type))])

const char *const shape_words[SHAPES] = {
    "",          "region lost", "servers silent", "servers refuse", "flapping",
    "errors",    "slowness",    "check errors",   "capacity lost",  "users cut",
    "peers cut", "peers lossy", "surge",          "bad requests"};

/* The first three are about as far apart as the regions of tests/wan. */
void plan_place(struct plan *plan, bool shuffled)
{
    static const float points[REGIONS_MAX][2] = {{39, -77}, {53, -6}, {37, -122}, {1, 104},
                                                 {36, 140}, {50, 9},  {-24, -47}, {19, 73}};
    for (unsigned r = 0; r < REGIONS_MAX; r++) {
        unsigned other = shuffled ? gtm_rand_below(&sim.rand, r + 1) : r;
        plan->places[r] = plan->places[other];
        plan->places[other] =
            (struct gtm_location){.has_point = true, .lat = points[r][0], .lon = points[r][1]};
    }
}

unsigned round_trip_ms(int a, int b)
{
    const struct gtm_location *x = &sim.plan.places[a], *y = &sim.plan.places[b];
    return 2 + (unsigned)(gtm_distance_km(x->lat, x->lon, y->lat, y->lon) / 60);
}

/* Each draw is a statement of its own, because C does not fix the order within an initialiser. */
static struct fault draw_fault(const struct plan *plan, double from_s)
{
    struct fault f = {.from_s = from_s,
                      .shape = ONE_OF(enum shape, REGION_LOST, REGION_LOST, SERVERS_SILENT,
                                      SERVERS_REFUSE, FLAPPING, ERRORS, ERRORS, ERRORS, SLOWNESS,
                                      SLOWNESS, CHECK_ERRORS, CAPACITY_LOST, USERS_CUT, PEERS_CUT,
                                      PEERS_LOSSY, SURGE, BAD_REQUESTS)};
    bool shared =
        f.shape >= ERRORS && f.shape <= CHECK_ERRORS && chance(f.shape == CHECK_ERRORS ? 0.7 : 0.2);
    f.regions = shared ? ~0u : 1u << gtm_rand_below(&sim.rand, (uint32_t)plan->regions);
    f.stagger_s = shared ? between(0, 2) : 0;
    f.until_s = from_s + between(20, 400);
    f.size = f.shape == FLAPPING        ? between(5, 40)
             : f.shape == PEERS_LOSSY   ? between(0.05, 0.3)
             : f.shape == CAPACITY_LOST ? between(0.3, 0.8)
                                        : fmin(between(0.1, 1.1), 1);
    f.checks_too = (f.shape == ERRORS || f.shape == SLOWNESS) && chance(0.5);
    f.cold = f.shape <= SERVERS_REFUSE && chance(0.4);
    return f;
}

void plan_draw(struct plan *p)
{
    *p = (struct plan){.regions = ONE_OF(int, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 6, 7, 8)};
    p->servers_per_region = p->regions <= 4 && chance(0.25) ? 2 : 1;
    plan_place(p, true);
    for (int r = 0; r < p->regions; r++)
        p->demand[r] = between(100, 200);
    p->utilisation = between(0.25, 0.8);
    p->queue_s = ONE_OF(double, 0.2, 1, 2, 2);
    p->scaling_s = chance(0.4) ? between(30, 120) : 0;
    p->errors = ONE_OF(double, 0, 0, 0.001, 0.01);
    p->packet_loss = ONE_OF(double, 0, 0, 0, 0.01, 0.03);
    p->lingering = ONE_OF(double, 0, 0, 0.1);
    p->retries = ONE_OF(int, 0, 0, 1, 2);
    p->checks_bypass = chance(0.3);
    p->steer =
        ONE_OF(const char *, "nearest", "nearest", "nearest", "nearest", "weighted", "failover");
    p->ttl_s = ONE_OF(int, 1, 1, 1, 5, 10, TTL_MAX_S);
    p->reports = chance(0.7);
    p->by_proxy = p->reports && chance(0.3);
    p->report_s = ONE_OF(double, 2.5, 2.5, 2.5, 10);
    p->pool_keys = INIT_KEYS;
    for (int i = 0, count = ONE_OF(int, 1, 1, 1, 2, 2, 3); i < count; i++) {
        p->faults[i] = draw_fault(p, i ? between(0, p->faults[0].until_s + 30) : 0);
        p->end_s = fmax(p->end_s, p->faults[i].until_s + AFTER_S);
    }
}

static void raise_to(double *share, bool applies, const struct fault *f)
{
    if (applies)
        *share = fmax(*share, f->size);
}

struct condition plan_condition(int region)
{
    struct condition c = {.errors = sim.plan.errors,
                          .check_errors = sim.plan.errors,
                          .packet_loss = sim.plan.packet_loss,
                          .capacity = 1,
                          .demand = 1};
    for (const struct fault *f = sim.plan.faults; f->shape; f++) {
        double since_s = now_s() - f->from_s;
        if (!(f->regions >> region & 1) || since_s < 0 ||
            now_s() >= f->until_s + f->stagger_s * region)
            continue;
        c.lost |= f->shape == REGION_LOST;
        c.silent |= c.lost || f->shape == SERVERS_SILENT ||
                    (f->shape == FLAPPING && (int)(since_s / f->size) % 2 == 0);
        c.refuses |= f->shape == SERVERS_REFUSE;
        c.users_cut |= c.lost || f->shape == USERS_CUT;
        c.peers_cut |= c.lost || f->shape == PEERS_CUT;
        c.cold |= f->cold;
        raise_to(&c.errors, f->shape == ERRORS, f);
        raise_to(&c.slow, f->shape == SLOWNESS, f);
        raise_to(&c.check_errors, f->shape == CHECK_ERRORS || (f->shape == ERRORS && f->checks_too),
                 f);
        raise_to(&c.check_slow, f->shape == SLOWNESS && f->checks_too, f);
        raise_to(&c.packet_loss, f->shape == PEERS_LOSSY, f);
        raise_to(&c.bad_requests, f->shape == BAD_REQUESTS, f);
        c.capacity *= f->shape == CAPACITY_LOST ? 1 - f->size : 1;
        c.demand *= f->shape == SURGE ? 1 + 2 * f->size : 1;
    }
    return c;
}

/* The last byte of an endpoint's address is the number of its server, plus one. */
struct gtm_intent *plan_config(void)
{
    const struct plan *p = &sim.plan;
    struct gtm_buf text = {0};
    gtm_buf_addf(&text, "regions:\n");
    for (int r = 0; r < p->regions || r < 3; r++)
        gtm_buf_addf(&text, "  - {name: r%d, location: [%g, %g]}\n", r, (double)p->places[r].lat,
                     (double)p->places[r].lon);
    gtm_buf_addf(
        &text, "monitors: [{name: web, kind: http, port: 80, path: /%s}]\n%s",
        p->by_proxy ? ", load: {requests_per_s: /rps, latency_ms: /ms, errors: /errors}"
        : p->reports
            ? ", load: {requests_per_s: /rps, load: /cpu, latency_ms: /ms, errors: /errors}"
            : "",
        p->reports ? "capacity: {survive: any_region}\n" : "");
    gtm_buf_addf(&text, "pools: [{name: www, monitors: [web], %s %s endpoints: [\n",
                 p->autoshift ? "autoshift: true," : "", p->pool_keys);
    for (int s = 0; s < sim.servers; s++)
        gtm_buf_addf(&text, "  {name: e%d, region: r%d, addresses: [192.0.2.%d], weight: %.0f},\n",
                     s, region_of(s), s + 1, p->demand[region_of(s)]);
    gtm_buf_addf(&text, "  ]}]\npolicies: [{name: www, pool: www, steer: %s, ttl: %ds%s}]\n",
                 p->steer, p->ttl_s, strcmp(p->steer, "failover") == 0 ? ", order: [r0, r1]" : "");
    gtm_buf_addf(&text, "zones: [{name: example.com, file: zone, names: [{name: www, types: [A], "
                        "policy: www}]}]\n");
    struct gtm_intent *intent = sim_parse_config(text.data);
    gtm_buf_fini(&text);
    return intent;
}

const char *plan_text(void)
{
    static char text[1024];
    const struct plan *p = &sim.plan;
    int len =
        snprintf(text, sizeof(text),
                 "%d regions of %d at %.0f %%, %s, TTL %d s,%s%s%s queue %g s, %d retries, "
                 "scaling %.0f s",
                 p->regions, p->servers_per_region, 100 * p->utilisation, p->steer, p->ttl_s,
                 p->by_proxy  ? " proxy reports,"
                 : p->reports ? " reports,"
                              : "",
                 p->reports && p->report_s > 5 ? " slow figures," : "",
                 p->checks_bypass ? " checks bypass," : "", p->queue_s, p->retries, p->scaling_s);
    for (const struct fault *f = p->faults; f->shape; f++) {
        const char one[] = {'r', (char)('0' + __builtin_ctz(f->regions)), '\0'};
        len +=
            snprintf(text + len, sizeof(text) - (size_t)len, "; %.0f-%.0f s %s: %s %.2g%s%s",
                     f->from_s, f->until_s, f->regions == ~0u ? "all" : one, shape_words[f->shape],
                     f->size, f->checks_too ? ", checks too" : "", f->cold ? ", cold" : "");
    }
    return text;
}
