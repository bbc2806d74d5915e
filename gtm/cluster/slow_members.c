/* SPDX-License-Identifier: Apache-2.0
 *
 * See slow_members.h.
 */
#include "gtm/cluster/slow_members.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/model/tables/node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PING_MS       250u
#define SCRAPE_MS     3000u
#define TIMEOUT_MS    5000u
#define MEASURE_MS    15000u
#define CONFIRM_MS    8000u  /* three further scrapes */
#define FORGET_MS     60000u /* an idle member flushes nothing */
#define SLOW_FLUSH_MS 250u
#define LATE_MS       150u /* beyond two round trips; TCP takes longer to resend a packet */
#define FAR_TRIP_MS   300
#define REPLIES       32u
/* A packet loss of 3 % makes two of these replies late, and one of 25 % fourteen. */
#define LATE_BEGINS 10
#define LATE_LASTS  6

struct histogram {
    double seconds, count;
};

struct probe {
    struct gtm_slow_members *all;
    size_t index;
    struct gtm_http_request *ping, *scrape;
    unsigned failures; /* of pings, in a row */
    uint64_t scraped_ms, flushed_ms, looks_since_ms;
    double started; /* of the process; a load balancer may lead to several */
    struct histogram wal, backend;
};

struct gtm_slow_members {
    const struct gtm_members *members;
    struct gtm_http *http;
    struct gtm_timer *timer;
    uint64_t since_ms, until_ms; /* of this measurement; since_ms 0 = none runs */
    struct probe probes[ETCDC_ENDPOINTS_MAX];
    struct gtm_member_speed speeds[ETCDC_ENDPOINTS_MAX];
};

bool gtm_speed_is_better(const struct gtm_member_speed *member, const struct gtm_member_speed *slow,
                         enum gtm_slowness kind)
{
    if (member->replies < REPLIES / 2 || __builtin_popcount(member->late) >= LATE_LASTS ||
        member->flush_ms >= SLOW_FLUSH_MS)
        return false;
    return kind != GTM_SLOW_DISK || (member->has_flushes && member->flush_ms <= slow->flush_ms / 4);
}

enum gtm_slowness gtm_speed_judge(const struct gtm_member_speed *speeds, size_t count, size_t index)
{
    const struct gtm_member_speed *speed = &speeds[index];
    size_t better = 0;
    if (speed->flush_ms >= SLOW_FLUSH_MS)
        return GTM_SLOW_DISK;
    for (size_t i = 0; i < count; i++)
        better += gtm_speed_is_better(&speeds[i], speed, GTM_SLOW_REPLIES);
    bool late = __builtin_popcount(speed->late) >= (speed->looks ? LATE_LASTS : LATE_BEGINS);
    return late && better > count / 2 ? GTM_SLOW_REPLIES : GTM_NOT_SLOW;
}

/* Only a new figure of the same kind confirms a suspicion, so that one long flush does not. */
static void judge(struct probe *p, enum gtm_slowness measured)
{
    struct gtm_slow_members *all = p->all;
    struct gtm_member_speed *speed = &all->speeds[p->index];
    uint64_t now_ms = gtm_mono_ms(all->members->clock);
    if (!speed->looks)
        p->looks_since_ms = now_ms;
    speed->looks = gtm_speed_judge(all->speeds, all->members->count, p->index);
    speed->slow =
        speed->looks &&
        (speed->slow || (speed->looks == measured && now_ms - p->looks_since_ms >= CONFIRM_MS));
    if (speed->slow)
        speed->slow_ms = now_ms;
    if (speed->looks)
        gtm_slow_members_measure(all);
}

static void forget(struct probe *p)
{
    struct gtm_member_speed *speed = &p->all->speeds[p->index];
    *speed = (struct gtm_member_speed){.slow_ms = speed->slow_ms};
    gtm_http_cancel(p->ping);
    gtm_http_cancel(p->scrape);
    *p = (struct probe){.all = p->all, .index = p->index};
}

static void on_ping(void *arg, const struct gtm_http_result *result)
{
    struct probe *p = arg;
    struct gtm_member_speed *speed = &p->all->speeds[p->index];
    uint64_t trip_ms =
        gtm_max(p->all->members->members[p->index].round_trip_ms, result->rtt_us / 1000);
    p->ping = NULL;
    p->failures = result->code ? p->failures + 1 : 0;
    if (p->failures >= 3) /* it is away, which is another problem */
        forget(p);
    if (result->code)
        return;
    speed->late = speed->late << 1 | (result->latency_us / 1000 > 2 * trip_ms + LATE_MS);
    speed->replies += speed->replies < REPLIES;
    judge(p, GTM_SLOW_REPLIES);
}

static double sample(const char *metrics, const char *name, const char *suffix)
{
    char start[80];
    snprintf(start, sizeof(start), "\n%s%s ", name, suffix);
    const char *line = strstr(metrics, start);
    return line ? strtod(line + strlen(start), NULL) : 0;
}

/* Returns the mean since the last scrape, or -1 if there is none. */
static int64_t mean_ms(struct histogram *last, const char *metrics, const char *name)
{
    struct histogram now = {sample(metrics, name, "_sum"), sample(metrics, name, "_count")};
    double count = now.count - last->count;
    double ms = count >= 1 ? 1000 * (now.seconds - last->seconds) / count : -1;
    *last = now;
    return ms >= 0 && ms < INT32_MAX ? (int64_t)ms : -1;
}

static void on_scrape(void *arg, const struct gtm_http_result *result)
{
    struct probe *p = arg;
    struct gtm_member_speed *speed = &p->all->speeds[p->index];
    const char *metrics = result->code || result->status != 200 ? "" : result->body;
    uint64_t now_ms = gtm_mono_ms(p->all->members->clock);
    double started = sample(metrics, "process_start_time_seconds", "");
    int64_t wal_ms = mean_ms(&p->wal, metrics, "etcd_disk_wal_fsync_duration_seconds");
    int64_t backend_ms = mean_ms(&p->backend, metrics, "etcd_disk_backend_commit_duration_seconds");
    bool flushed = started > 0 && started == p->started && (wal_ms >= 0 || backend_ms >= 0);
    p->scrape = NULL;
    p->started = started;
    if (!flushed && now_ms - p->flushed_ms < FORGET_MS)
        return;
    p->flushed_ms = now_ms;
    speed->has_flushes = flushed;
    /* The backend may be on another disk than the WAL. Each of its commits flushes twice. */
    speed->flush_ms = flushed ? (unsigned)gtm_max(wal_ms, backend_ms / 2) : 0;
    judge(p, GTM_SLOW_DISK);
}

static struct gtm_http_request *get(struct probe *p, const char *path, gtm_http_done_fn *done)
{
    const char *base = p->all->members->members[p->index].url;
    char url[GTM_PATH_URL_BYTES + 16];
    struct gtm_http_request *request;
    size_t len = strlen(base);
    snprintf(url, sizeof(url), "%.*s/%s", (int)len - (len && base[len - 1] == '/'), base, path);
    const struct gtm_http_ask ask = {
        .method = "GET", .url = url, .timeout_ms = TIMEOUT_MS, .done = done, .arg = p};
    return gtm_http_start(p->all->http, &ask, &request) == GTM_OK ? request : NULL;
}

static void on_timer(void *arg)
{
    struct gtm_slow_members *all = arg;
    uint64_t now_ms = gtm_mono_ms(all->members->clock);
    if (now_ms < all->until_ms)
        gtm_timer_start(all->timer, PING_MS);
    else
        all->since_ms = 0;
    for (struct probe *p = all->probes; p < all->probes + all->members->count; p++) {
        bool due = !p->scrape && now_ms - p->scraped_ms >= SCRAPE_MS;
        if (!all->since_ms) {
            forget(p);
            continue;
        }
        if (!p->ping && (!p->failures || due))
            p->ping = get(p, "version", on_ping);
        if (due) {
            p->scraped_ms = now_ms;
            p->scrape = get(p, "metrics", on_scrape);
        }
    }
}

bool gtm_slow_members_measure(struct gtm_slow_members *all)
{
    uint64_t now_ms = gtm_mono_ms(all->members->clock);
    all->until_ms = now_ms + MEASURE_MS;
    if (!all->since_ms) {
        all->since_ms = now_ms;
        gtm_timer_start(all->timer, 0);
    }
    return now_ms - all->since_ms >= CONFIRM_MS;
}

void gtm_slow_members_second(struct gtm_slow_members *all, bool unreachable)
{
    const struct gtm_members *members = all->members;
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    /* A single endpoint does not show how far apart the members are. */
    int64_t trip_ms = members->count == 1 ? FAR_TRIP_MS : 0;
    bool passed_over = false;
    etcdc_endpoints(members->client, info, ETCDC_ENDPOINTS_MAX);
    for (size_t i = 0; i < members->count; i++) {
        trip_ms = gtm_max(trip_ms, members->members[i].round_trip_ms);
        passed_over |= info[i].ejected_ms && !members->members[i].failures;
    }
    if (unreachable || passed_over || etcdc_answer_ms(members->client) > 2 * trip_ms + LATE_MS)
        gtm_slow_members_measure(all);
}

const struct gtm_member_speed *gtm_slow_members_speeds(const struct gtm_slow_members *all)
{
    return all->speeds;
}

struct gtm_slow_members *gtm_slow_members_new(struct gtm_loop *loop,
                                              const struct gtm_members *members,
                                              const struct gtm_node_etcd *etcd)
{
    const struct gtm_http_opts opts = {
        .loop = loop,
        .tls = {.ca = etcd->ca, .cert = etcd->cert, .key = etcd->key, .later = true},
        .connect_ms = TIMEOUT_MS,
        .http1_only = true};
    struct gtm_slow_members *all = gtm_calloc(1, sizeof(*all));
    if (!all)
        return NULL;
    all->members = members;
    for (size_t i = 0; i < ETCDC_ENDPOINTS_MAX; i++)
        all->probes[i] = (struct probe){.all = all, .index = i};
    all->http = gtm_http_new(&opts, &(struct gtm_error){0});
    all->timer = gtm_timer_new(loop, on_timer, all);
    if (all->http && all->timer)
        return all;
    gtm_slow_members_free(all);
    return NULL;
}

void gtm_slow_members_forget(struct gtm_slow_members *all)
{
    for (size_t i = 0; i < ETCDC_ENDPOINTS_MAX; i++) {
        forget(&all->probes[i]);
        all->speeds[i].slow_ms = 0;
    }
}

void gtm_slow_members_free(struct gtm_slow_members *all)
{
    if (!all)
        return;
    gtm_timer_free(all->timer);
    gtm_http_free(all->http);
    gtm_free(all);
}
