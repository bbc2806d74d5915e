/* SPDX-License-Identifier: Apache-2.0
 *
 * /alerts. See deploy/openapi.yaml.
 */
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/api/handlers.h"

#include <string.h>

#define REASON_MAX_BYTES 1024

/* NULL: the daemon stops, and that was answered. */
static struct gtm_alerts *alerts_of(struct gtm_api_req *req)
{
    struct gtm_alerts *alerts = GTM_MODULE(gtm_api_parts(req), alerts);
    if (!alerts)
        gtm_api_problem(req, 503, "state", "gtmd is starting or stopping: ask another node");
    return alerts;
}

void gtm_api_get_alerts(struct gtm_api_req *req)
{
    struct gtm_alerts *alerts = alerts_of(req);
    if (alerts)
        gtm_api_item(req, 200, "Alerts", gtm_alerts_json(alerts));
}

struct asking {
    struct gtm_alerts *alerts;
    struct gtm_json *body;
    struct gtm_alerts_order order;
    char who[GTM_API_OWNER_MAX];
    struct gtm_error err;
};

static void on_changed(void *req, struct gtm_json *item)
{
    gtm_api_item(req, 200, "AlertChange", item);
}

static void on_tested(void *req, struct gtm_json *item)
{
    gtm_api_item(req, 200, "AlertTest", item);
}

/* The first member of another type than it must have; NULL: there is none. */
static const char *mistyped(const struct gtm_json *body)
{
    EACH_ITEM(m, body) {
        const char *text = gtm_json_as_str(m);
        bool good = strcmp(gtm_json_key(m), "for_s") == 0 ? gtm_json_as_i64(m, -1) >= 0
                    : text                                ? strlen(text) <= REASON_MAX_BYTES
                                                          : gtm_json_type(m) == GTM_JSON_NULL;
        if (!good)
            return gtm_json_key(m);
    }
    return NULL;
}

/* False: it was answered. */
static bool begin(struct gtm_api_req *req, const char *allowed, struct asking *ret)
{
    size_t len = 0;
    *ret = (struct asking){.alerts = alerts_of(req), .order = {.done = on_changed, .arg = req}};
    if (!ret->alerts || !gtm_api_query_dry_run(req, &ret->order.dry_run) ||
        (gtm_api_body(req, &len) && !(ret->body = gtm_api_body_object(req, allowed))))
        return false;
    const char *wrong = mistyped(ret->body);
    if (wrong) {
        gtm_api_problem(req, 400, "invalid", "'%s' wants %s", wrong,
                        strcmp(wrong, "for_s") == 0 ? "whole seconds"
                                                    : "a text of at most 1024 bytes");
        gtm_json_free(ret->body);
        return false;
    }
    gtm_api_owner(req, ret->who);
    ret->order.who = ret->who;
    ret->order.role = gtm_api_role_word(gtm_api_role(req));
    ret->order.why = gtm_json_str(ret->body, "reason", NULL);
    return true;
}

static void end(struct gtm_api_req *req, struct asking *asking, int rc)
{
    if (rc)
        gtm_api_problem(req,
                        rc == GTM_ENOTFOUND ? 404
                        : rc == GTM_EINVAL  ? 400
                        : rc == GTM_ELIMIT  ? 503
                                            : 500,
                        rc == GTM_EINVAL ? "invalid" : gtm_err_word(rc), "%s", asking->err.text);
    gtm_json_free(asking->body);
}

void gtm_api_post_alert_acknowledge(struct gtm_api_req *req)
{
    struct asking a;
    if (begin(req, "reason", &a))
        end(req, &a,
            gtm_alerts_acknowledge(a.alerts, gtm_api_path(req, "alert"), &a.order, &a.err));
}

void gtm_api_post_alert_silence(struct gtm_api_req *req)
{
    struct asking a;
    if (!begin(req, "subject for_s reason", &a))
        return;
    int64_t for_s = gtm_json_i64(a.body, "for_s", -1);
    uint64_t for_ms = for_s < 0 || for_s > INT32_MAX ? UINT64_MAX : (uint64_t)for_s * 1000;
    end(req, &a,
        for_s < 0
            ? gtm_error_set(&a.err, GTM_EINVAL,
                            "a silence needs 'for_s': how many seconds it lasts; 0 ends it")
            : gtm_alerts_silence(a.alerts, gtm_api_path(req, "alert"),
                                 gtm_json_str(a.body, "subject", NULL), for_ms, &a.order, &a.err));
}

void gtm_api_post_alert_test(struct gtm_api_req *req)
{
    struct asking a;
    if (!begin(req, "receiver reason", &a))
        return;
    a.order.done = on_tested;
    end(req, &a,
        gtm_alerts_test(a.alerts, gtm_json_str(a.body, "receiver", NULL), &a.order, &a.err));
}
