/* SPDX-License-Identifier: Apache-2.0
 *
 * See asker.h.
 */
#include "health/probe/asker.h"

#include "gtm/base/mem.h"
#include "health/probe/probe_http.h"
#include "health/probe/shard.h"

struct health_asker {
    struct health_io io;
    health_asker_fn *done;
    void *ctx;
};

struct health_line {
    unsigned refs;
    struct health_asker *asker;
    struct health_spec *spec;
    const struct health_probe_ops *ops;
    void *prober;
};

bool health_asker_can(const struct gtm_monitor *monitor)
{
    enum gtm_monitor_kind kind = monitor->kind;
    return kind == GTM_MONITOR_HTTP || kind == GTM_MONITOR_HTTPS || kind == GTM_MONITOR_GRPC ||
           kind == GTM_MONITOR_TCP || kind == GTM_MONITOR_TLS || kind == GTM_MONITOR_DNS;
}

static void let_go(struct health_request *request)
{
    health_outcome_clear(&request->probe.outcome);
    health_line_put(request->line);
    request->line = NULL;
}

static void on_done(void *ctx, struct health_probe *probe)
{
    struct health_asker *asker = ctx;
    struct health_request *request = probe->owner;
    enum health_result result = probe->outcome.result;
    char evidence[HEALTH_EVIDENCE_BYTES];
    health_outcome_text(&probe->outcome, request->line->spec, evidence);
    let_go(request);
    asker->done(asker->ctx, request, result, evidence);
}

struct health_asker *health_asker_new(struct event_base *base, const struct gtm_clock *clock,
                                      health_asker_fn *done, void *ctx)
{
    struct health_asker *asker = gtm_calloc(1, sizeof(*asker));
    if (!asker)
        return NULL;
    asker->done = done;
    asker->ctx = ctx;
    asker->io.on_done = on_done;
    asker->io.ctx = asker;
    if (health__io_init(&asker->io, base, clock) == GTM_OK)
        asker->io.shards = health__shards_new(&asker->io, health__http_on_end);
    if (asker->io.shards)
        return asker;
    health_asker_free(asker);
    return NULL;
}

void health_asker_free(struct health_asker *asker)
{
    if (!asker)
        return;
    health__shards_free(asker->io.shards);
    health__io_fini(&asker->io);
    gtm_free(asker);
}

/* Takes spec over. */
static struct health_line *line_new(struct health_asker *asker, struct health_spec *spec)
{
    const struct health_probe_ops *ops = health_probe_ops_of(spec);
    struct health_line *line = gtm_calloc(1, sizeof(*line));
    void *prober = line ? ops->open(&asker->io, spec) : NULL;
    if (!prober) {
        health_spec_free(spec);
        gtm_free(line);
        return NULL;
    }
    *line = (struct health_line){1, asker, spec, ops, prober};
    return line;
}

int health_line_point(struct health_asker *asker, const struct health_target *target,
                      struct health_line **line, struct gtm_error *err)
{
    struct gtm_error why = {0};
    struct health_spec *spec = NULL;
    if (health_asker_can(target->monitor))
        spec = health_spec_new(target, &why);
    else
        gtm_error_set(&why, GTM_EINVAL, "monitor %s asks nothing that a user asks",
                      target->monitor->name);
    if (spec && *line && health_spec_equal(spec, (*line)->spec)) {
        health_spec_free(spec);
        return GTM_OK;
    }
    health_line_put(*line);
    *line = NULL;
    if (!spec)
        return gtm_error_set(err, why.code, "%s", why.text);
    *line = line_new(asker, spec);
    return *line ? GTM_OK : gtm_error_nomem(err);
}

void health_line_put(struct health_line *line)
{
    if (!line || --line->refs > 0)
        return;
    line->ops->close(line->prober);
    health_spec_free(line->spec);
    gtm_free(line);
}

void health_request_start(struct health_request *request, struct health_line *line)
{
    line->refs++;
    *request =
        (struct health_request){.probe = {.io = &line->asker->io, .owner = request}, .line = line};
    health__probe_begin(&request->probe);
    line->ops->start(line->prober, &request->probe, true);
}

void health_request_cancel(struct health_request *request)
{
    if (!request->line)
        return;
    health__probe_cancel(request->line->ops, request->line->prober, &request->probe);
    let_go(request);
}
