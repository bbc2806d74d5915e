/* SPDX-License-Identifier: Apache-2.0
 *
 * /capacity/forecast and /signals.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"

#include <math.h>

void gtm_api_get_forecast(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_forecasts *forecasts = GTM_MODULE(d, forecasts);
    bool history = false;
    int pool;
    if (!gtm_api_has_module(req, forecasts) || !gtm_api_query_bool(req, "history", &history) ||
        !gtm_api_query_name(req, "pool", GTM_REF_POOL, &pool))
        return;
    if (history && pool < 0)
        gtm_api_bad_request(req, "history is given for one pool: add pool=NAME");
    else
        gtm_api_list(req, "ForecastList", gtm_forecasts_list(forecasts, pool, history));
}

void gtm_api_get_signals(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_signals *signals = GTM_MODULE(d, signals);
    int signal;
    if (gtm_api_query_name(req, "name", GTM_REF_SIGNAL, &signal) &&
        gtm_api_has_module(req, signals))
        gtm_api_list(req, "SignalList", gtm_signals_list(signals, signal));
}

struct push_call {
    struct gtm_api_req *req;
    struct gtm_json *item;
};

static void on_pushed(void *arg, const struct gtm_store_result *result)
{
    struct push_call *p = arg;
    if (result->code == GTM_OK) {
        gtm_api_item(p->req, 200, "Signal", p->item);
    } else {
        gtm_api_problem(p->req, 503, gtm_err_word(result->code),
                        "the number cannot be stored: %s; push it again",
                        gtm_api_error_text(result->code, result->err));
        gtm_json_free(p->item);
    }
    gtm_free(p);
}

static void push_value(struct gtm_api_req *req, size_t signal, int region, double value,
                       bool dry_run)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_intent *intent = d->now->intent;
    struct push_call *p = gtm_api_alloc(req, sizeof(*p));
    if (!p)
        return;
    *p = (struct push_call){req, gtm_json_object()};
    gtm_json_add_str(p->item, "name", intent->signals[signal].name);
    gtm_json_add_str(p->item, "region", region < 0 ? NULL : intent->regions[region].name);
    gtm_json_add_num(p->item, "value", value);
    gtm_json_add_time(p->item, "until",
                      gtm_wall_ms(d->common) + intent->signals[signal].max_age_ms);
    gtm_json_add_bool(p->item, "dry_run", dry_run);
    int rc = dry_run
                 ? GTM_OK
                 : gtm_signals_push(GTM_MODULE(d, signals), signal, region, value, on_pushed, p);
    if (dry_run || rc != GTM_OK)
        on_pushed(p, &(struct gtm_store_result){.code = rc});
}

void gtm_api_post_signal(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_intent *intent = d->now->intent;
    bool dry_run = false;
    if (!gtm_api_has_module(req, GTM_MODULE(d, signals)) || !gtm_api_query_dry_run(req, &dry_run) ||
        !gtm_api_if_match(req))
        return;
    struct gtm_json *body = gtm_api_body_object(req, "value region");
    if (!body)
        return;
    const char *name = gtm_api_path(req, "signal"), *where = gtm_json_str(body, "region", NULL);
    int signal = gtm_intent_find(intent, GTM_REF_SIGNAL, name);
    int region = where ? gtm_intent_region(intent, where) : GTM_SIGNAL_EVERYWHERE;
    double value = gtm_json_num(body, "value", -1);
    if (signal < 0)
        gtm_api_problem(req, 404, "notfound",
                        "there is no signal '%.100s'; name it under `signals` first", name);
    else if (gtm_signal_is_polled(&intent->signals[signal]))
        gtm_api_problem(
            req, 409, "conflict",
            "signal '%s' comes from Prometheus, CloudWatch or HAProxy, so it cannot be pushed",
            name);
    else if (!where && gtm_json_type(gtm_json_get(body, "region")) != GTM_JSON_NULL)
        gtm_api_bad_request(req, "'region' must be a region's name");
    else if (where && region < 0)
        gtm_api_problem(req, 404, "notfound", "there is no region '%.100s'", where);
    else if (value < 0)
        gtm_api_bad_request(req, "'value' must be a number of at least 0");
    else
        push_value(req, (size_t)signal, region, fabs(value), dry_run);
    gtm_json_free(body);
}
