/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life. See alerts.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/base/http.h"
#include "gtm/base/mem.h"

#define LOOK_SHARE  50    /* looking at problems takes at most one in so many of the time, … */
#define LOOK_MAX_MS 10000 /* … but is not put off for longer */
#define FROZEN_MS   2500  /* without a second: another process is taking over */

struct alert_here alerts__here(const struct gtm_alerts *alerts)
{
    return (struct alert_here){.intent = alerts->host->now->intent,
                               .node = alerts->host->now->node->name,
                               .alive = alerts->alive,
                               .now_ms = gtm_wall_ms(alerts->host->common),
                               .mono_ms = gtm_mono_ms(alerts->host->common) + 1,
                               .blind_ms = alerts->blind_ms,
                               .back_ms = alerts->back_ms};
}

static void carry_on(struct gtm_alerts *alerts)
{
    alerts__share_read(alerts);
    alerts__lines_send(alerts);
    alerts__share_save(alerts);
}

static void on_soon(void *arg)
{
    struct gtm_alerts *alerts = arg;
    if (alerts->second_ms && gtm_mono_ms(alerts->host->common) < alerts->second_ms + FROZEN_MS)
        carry_on(alerts);
}

static void look(struct gtm_alerts *alerts)
{
    const struct gtm_alerts_opts *opts = &alerts->opts;
    uint64_t cpu_ns = gtm_thread_cpu_ns();
    struct gtm_map *alive = gtm_map_new();
    if (alive) {
        opts->alive(opts->ctx, alive);
        gtm_map_free(alerts->alive, NULL);
        alerts->alive = alive;
    }
    struct gtm_json *problems = opts->problems(opts->ctx);
    const struct alert_here here = alerts__here(alerts);
    alert_look(&alerts->book, alerts->sights, problems, &here);
    gtm_json_free(problems);
    uint64_t pause_ms = (gtm_thread_cpu_ns() - cpu_ns) * LOOK_SHARE / 1000000;
    alerts->look_ms = here.mono_ms + (pause_ms < LOOK_MAX_MS ? pause_ms : LOOK_MAX_MS);
}

static void on_second(void *self)
{
    struct gtm_alerts *alerts = self;
    const struct gtm_host *host = alerts->host;
    const struct gtm_alerts_opts *opts = &alerts->opts;
    if (opts->is_removed(opts->ctx))
        return;
    alerts->second_ms = gtm_mono_ms(host->common);
    alerts__lines_renew(alerts);
    alerts__lines_read(alerts);
    if (opts->hears_store(opts->ctx)) {
        alerts->unread = alerts->unread || alerts->blind_ms;
        alerts->back_ms = alerts->blind_ms ? alerts->second_ms : alerts->back_ms;
        alerts->blind_ms = 0;
    } else if (!alerts->blind_ms) {
        alerts->blind_ms = gtm_wall_ms(host->common);
    }
    alerts__share_read(alerts);
    alerts->asked = false;
    opts->listen(opts->ctx);
    bool wanted =
        host->now->intent->alerts_count || alerts->book.count || alerts->book.silences_count;
    if (wanted && alerts->second_ms >= alerts->look_ms)
        look(alerts);
    carry_on(alerts);
    alerts__arrivals_second(alerts);
}

static void on_installed(void *self)
{
    struct gtm_alerts *alerts = self;
    alerts__lines_renew(alerts);
    alerts->read_ms = 0;
    alerts__lines_read(alerts);
}

static void destroy(void *self)
{
    struct gtm_alerts *alerts = self;
    alerts__lines_free(alerts);
    alerts__posts_end(alerts);
    alerts__share_end(alerts);
    alerts__arrivals_end(alerts);
    gtm_http_free(alerts->http);
    gtm_timer_free(alerts->soon);
    alert_book_fini(&alerts->book);
    alert_sights_free(alerts->sights);
    gtm_map_free(alerts->alive, NULL);
    gtm_free(alerts);
}

struct gtm_alerts *gtm_alerts_new(const struct gtm_host *host, const struct gtm_alerts_opts *opts)
{
    struct gtm_alerts *alerts = gtm_calloc(1, sizeof(*alerts));
    if (!alerts)
        return NULL;
    alerts->host = host;
    alerts->opts = *opts;
    gtm_rand_seed_os(&alerts->rand);
    alerts->soon = gtm_timer_new(host->loop, on_soon, alerts);
    alerts->sights = alert_sights_new();
    alerts->alive = gtm_map_new();
    alerts__arrivals_begin(alerts);
    if (alerts->soon && alerts->sights && alerts->alive && alerts__share_begin(alerts))
        return alerts;
    destroy(alerts);
    return NULL;
}

const struct gtm_module gtm_alerts_module = {
    .second = on_second,
    .installed = on_installed,
    .problems_own = alerts__problems_own,
    .metrics = alerts__metrics,
    .stop = destroy,
};
