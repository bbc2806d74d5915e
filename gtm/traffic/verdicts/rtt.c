/* SPDX-License-Identifier: Apache-2.0
 *
 * See rtt.h.
 */
#include "gtm/traffic/verdicts/rtt.h"

#include "gtm/base/log.h"
#include "gtm/coord/docs.h"
#include "gtm/traffic/state/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT       1
#define NAME_BYTES   (2 * GTM_NAME_MAX + 2)
#define KEY_BYTES    (sizeof("rtt/") + 64)
#define BYTES_MAX    (GTM_RTT_ENDPOINTS * (NAME_BYTES + 24) + 64)
#define US_MAX       INT64_C(3600000000)
#define MOVED_US     5000
#define EARLY_WRITES 3u    /* need not wait a minute: the first probes are the slowest */
#define CHECKS_MAX   2000u /* that one look asks the engine for */

uint64_t gtm_rtt_own_us(const struct gtm_intent *intent, size_t pool, size_t endpoint,
                        struct health_engine *engine)
{
    const struct gtm_pool *p = &intent->pools[pool];
    uint64_t slowest_us = 0;
    for (size_t t = 0; engine && t < p->monitors_count * GTM_FAMILY_COUNT; t++) {
        char key[HEALTH_KEY_BYTES];
        struct health_report report;
        enum gtm_family family = (enum gtm_family)(t % GTM_FAMILY_COUNT);
        if (gtm_endpoint_has(&p->endpoints[endpoint], family) &&
            gtm_target_key(intent, pool, endpoint, p->monitors[t / GTM_FAMILY_COUNT], family,
                           key) &&
            health_engine_report(engine, key, &report) == GTM_OK &&
            report.health == GTM_HEALTH_UP && report.average_latency_us > slowest_us)
            slowest_us = report.average_latency_us;
    }
    return slowest_us;
}

struct gtm_json *gtm_rtt_read(const struct gtm_store *store, const char *node)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), "rtt/%s", node);
    if (gtm_store_get(store, key, &entry) != GTM_OK || entry.value_len > BYTES_MAX)
        return NULL;
    struct gtm_json *doc = gtm_json_parse(entry.value, entry.value_len, NULL);
    if (gtm_json_i64(doc, "v", 0) == FORMAT)
        return doc;
    gtm_json_free(doc);
    return NULL;
}

static int64_t figure_us(const struct gtm_json *doc, const char *name)
{
    int64_t us = gtm_json_i64(gtm_json_get(doc, "us"), name, 0);
    return us > 0 && us <= US_MAX ? us : 0;
}

uint64_t gtm_rtt_us(const struct gtm_json *doc, const char *pool, const char *endpoint)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), "%s/%s", pool, endpoint);
    return (uint64_t)figure_us(doc, name);
}

bool gtm_rtt_due(const struct gtm_json *stored, const struct gtm_json *now, uint64_t age_ms)
{
    const struct gtm_json *figures = gtm_json_get(now, "us");
    bool others = gtm_json_count(figures) != gtm_json_count(gtm_json_get(stored, "us"));
    bool moved = false;
    EACH_ITEM(one, figures) {
        int64_t was_us = figure_us(stored, gtm_json_key(one));
        int64_t by_us = llabs(gtm_json_as_i64(one, 0) - was_us);
        others = others || was_us == 0;
        moved = moved || (by_us >= MOVED_US && by_us * 4 >= was_us);
    }
    return (others && age_ms >= GTM_RTT_NAMES_MS) || (moved && age_ms >= GTM_RTT_DRIFT_MS);
}

static struct gtm_json *measure(const struct gtm_intent *intent, struct health_engine *engine)
{
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_i64(doc, "v", FORMAT);
    struct gtm_json *figures = gtm_json_add_object(doc, "us");
    size_t seen = 0, checks = 0;
    for (size_t p = 0; p < intent->pools_count && seen < GTM_RTT_ENDPOINTS; p++) {
        const struct gtm_pool *pool = &intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count && seen < GTM_RTT_ENDPOINTS; e++, seen++) {
            char name[NAME_BYTES];
            checks += pool->monitors_count;
            uint64_t us = checks <= CHECKS_MAX ? gtm_rtt_own_us(intent, p, e, engine) : 0;
            snprintf(name, sizeof(name), "%s/%s", pool->name, pool->endpoints[e].name);
            if (us > 0 && us <= (uint64_t)US_MAX)
                gtm_json_add_i64(figures, name, (int64_t)us);
        }
    }
    return doc;
}

/* Nobody waits for the result: the next look compares with what the store has then. */
/* lint: late — a key of this node's own, which goes with its session. */
static void write_doc(const struct gtm_rtt *rtt, struct gtm_store *store,
                      const struct gtm_json *doc)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof(key), "rtt/%s", rtt->node);
    const struct gtm_doc_write write = {
        .key = key, .json = doc, .expect = GTM_STORE_ANY, .leased = true};
    int rc = gtm_doc_commit(store, &write, NULL, NULL);
    if (rc)
        gtm_log(GTM_LOG_DEBUG, "observer", "the times of checks wait for the next look",
                gtm_kv_str("error", gtm_err_text(rc)));
}

void gtm_rtt_second(struct gtm_rtt *rtt, struct gtm_store *store, const struct gtm_intent *intent,
                    struct health_engine *engine, uint64_t now_ms)
{
    if (!engine || now_ms < rtt->look_ms)
        return;
    struct gtm_json *stored = gtm_rtt_read(store, rtt->node), *now = measure(intent, engine);
    bool early = rtt->writes < EARLY_WRITES;
    if (gtm_rtt_due(stored, now, early ? UINT64_MAX : now_ms - rtt->wrote_ms)) {
        rtt->writes += early;
        write_doc(rtt, store, now);
        rtt->wrote_ms = now_ms;
    }
    if (rtt->writes > 0) /* the first figures come at once */
        rtt->look_ms = now_ms + GTM_RTT_NAMES_MS;
    gtm_json_free(stored);
    gtm_json_free(now);
}
