/* SPDX-License-Identifier: Apache-2.0
 *
 * See switchover.h.
 */
#include "gtm/ctl/failover/switchover.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS 100
/* A standby that has just been restarted, or has just handed over, can soon take over. */
#define BLOCKED_MS 5000u
#define RUNNING_MS 15000u /* for the switchover of an interrupted command */

static bool proxy_is_blocked; /* after any switchover of this run of the program */

void ctl_progress(const struct ctl *ctl, const char *fmt, ...)
{
    FILE *stream = ctl_machine(ctl) ? stderr : stdout;
    struct gtm_buf out = {0};
    va_list args;

    va_start(args, fmt);
    char *text = gtm_vasprintf(fmt, args);
    va_end(args);
    ctl_line(&out, 2, "%s", text != NULL ? text : "out of memory");
    gtm_free(text);
    fputs(out.data != NULL ? out.data : "", stream);
    fflush(stream);
    gtm_buf_fini(&out);
}

void ctl_poll_pause(void)
{
    ctl_sleep_ms(POLL_MS);
}

/* An IPv6 address has several spellings. */
static bool same_address(const char *a, const char *b)
{
    struct in6_addr one, other;

    if (inet_pton(AF_INET6, a, &one) == 1 && inet_pton(AF_INET6, b, &other) == 1)
        return memcmp(&one, &other, sizeof(one)) == 0;
    return a[0] != 0 && strcmp(a, b) == 0;
}

static bool is_at(const struct gtm_json *group, const char *member, const char *const *addresses,
                  size_t count)
{
    EACH_ITEM(host, gtm_json_get(group, "hosts"))
        for (size_t i = 0; i < count && ctl_has(host, "name", member); i++)
            if (same_address(ctl_text(host, "address"), addresses[i]) ||
                same_address(ctl_text(host, "replication_host"), addresses[i]))
                return true;
    return false;
}

/* The epoch keeps the request from moving a primary other than the one that the caller has seen. */
static int post_switchover(struct ctl *ctl, const struct gtm_json *group, const char *to,
                           bool dry_run, struct gtm_json **ret_root)
{
    const struct ctl options = {.reason = ctl->reason, .rules = ctl->rules};
    struct gtm_json *body = ctl_order_body(&options, NULL);

    gtm_json_add_str(body, "to", to);
    gtm_json_add_i64(body, "epoch", gtm_json_i64(group, "epoch", 0));
    return ctl_post_change(
        ctl, ctl_path("/api/v1/groups/%s/switchover", gtm_json_str(group, "name", "?")), body,
        dry_run, ret_root);
}

static bool is_acceptable(const struct gtm_json *root)
{
    const struct gtm_json *forecast = gtm_json_pointer(root, "/item/forecast");

    return root != NULL && gtm_json_first(gtm_json_pointer(root, "/item/blocked_by")) == NULL &&
           !gtm_json_bool(gtm_json_get(root, "item"), "to_drained_host", false) &&
           (gtm_json_str(forecast, "loses", NULL) == NULL ||
            gtm_json_bool(gtm_json_get(root, "item"), "losses_accepted", false));
}

/* Sets *ret_root to the dry run for gtm's own choice if that is on another host and acceptable,
 * else for the first such member, else for an unacceptable one. It is NULL if no member is on
 * another host. */
static int find_target(struct ctl *ctl, const struct gtm_json *group, const char *const *addresses,
                       size_t count, struct gtm_json **ret_root)
{
    int rc = post_switchover(ctl, group, NULL, true, ret_root);

    if (is_at(group, ctl_text(gtm_json_get(*ret_root, "item"), "to"), addresses, count)) {
        gtm_json_free(*ret_root);
        *ret_root = NULL;
    }
    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(group, "members"));
         m != NULL && rc == CTL_OK && !is_acceptable(*ret_root); m = gtm_json_next(m)) {
        const char *name = ctl_text(m, "name");
        struct gtm_json *tried = NULL;
        if (gtm_json_bool(m, "async", false) || is_at(group, name, addresses, count))
            continue;
        rc = post_switchover(ctl, group, name, true, &tried);
        bool better = *ret_root == NULL || is_acceptable(tried);
        gtm_json_free(better ? *ret_root : tried);
        *ret_root = better ? tried : *ret_root;
    }
    return rc;
}

static int report_refusal(const char *group, const char *primary, const struct gtm_json *plan)
{
    bool blocked = gtm_json_first(gtm_json_get(plan, "blocked_by")) != NULL ||
                   gtm_json_bool(plan, "to_drained_host", false);

    if (plan == NULL) {
        ctl_error("the primary of %s stays on %s: no member on another host can take over", group,
                  primary);
        ctl_hint("Writes stop while %s is down. To see the members: gtmctl replication show %s",
                 primary, group);
        return CTL_BLOCKED;
    }
    ctl_error("the primary of %s stays on %s: a switchover %s%s", group, primary,
              blocked ? "is blocked" : "would lose ",
              blocked ? "" : gtm_json_str(gtm_json_get(plan, "forecast"), "loses", "?"));
    ctl_tell_gates(gtm_json_get(plan, "gates"));
    ctl_hint("Writes stop while %s is down. To move it %s: gtmctl switchover run %s", primary,
             blocked ? "once that is fixed" : "anyway", group);
    return CTL_BLOCKED;
}

static int await_operation(struct ctl *ctl, const char *group, const char *id)
{
    uint64_t began_ms = ctl_now_ms();
    int rc = CTL_RUNNING;

    while (rc == CTL_RUNNING) {
        struct gtm_json *root = NULL;
        ctl_poll_pause();
        rc = ctl_get(ctl, ctl_path("/api/v1/operations/%s", id), &root);
        const struct gtm_json *op = gtm_json_get(root, "item");
        const char *state = ctl_text(op, "state");
        if (strcmp(state, "RUNNING") == 0 || ctl_operation_tests_proxies(op)) {
            rc = CTL_RUNNING;
        } else if (strcmp(state, "DONE") == 0) {
            ctl_progress(ctl, "%s: the primary is now %s", group, gtm_json_str(op, "to", "?"));
            proxy_is_blocked |= ctl_operation_check_proxies(op) != CTL_OK;
        } else if (rc == CTL_OK) {
            ctl_error("the switchover of %s is %s: %s", group, state, gtm_json_str(op, "why", "?"));
            rc = strcmp(state, "ABORTED") == 0 ? CTL_BLOCKED : CTL_FAILED;
        }
        gtm_json_free(root);
        if (rc == CTL_RUNNING && ctl->timeout_given && ctl_now_ms() - began_ms >= ctl->timeout_ms) {
            ctl_error("the switchover of %s is still running (--timeout has expired)", group);
            break;
        }
    }
    if (rc != CTL_OK)
        ctl_hint("To see how it stands: gtmctl operation show %s", id);
    return rc;
}

int ctl_switch_over(struct ctl *ctl, const struct gtm_json *group, const char *const *addresses,
                    size_t count)
{
    const char *name = gtm_json_str(group, "name", "?"), *from = gtm_json_str(group, "named", "?");
    uint64_t end_ms = ctl_now_ms() + (ctl->dry_run ? 0 : BLOCKED_MS);
    struct gtm_json *dry = NULL, *begun = NULL;
    int rc;

    while ((rc = find_target(ctl, group, addresses, count, &dry)) == CTL_OK && dry != NULL &&
           !is_acceptable(dry) && ctl_now_ms() < end_ms) {
        gtm_json_free(dry);
        dry = NULL;
        ctl_poll_pause();
    }
    const char *to = gtm_json_str(gtm_json_get(dry, "item"), "to", "?");
    if (rc == CTL_OK && !is_acceptable(dry))
        rc = report_refusal(name, from, gtm_json_get(dry, "item"));
    if (rc == CTL_OK)
        ctl_progress(ctl, "%s: %s over from %s to %s", name,
                     ctl->dry_run ? "would switch" : "switching", from, to);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = post_switchover(ctl, group, to, false, &begun);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = await_operation(ctl, name, ctl_text(gtm_json_get(begun, "item"), "operation"));
    gtm_json_free(begun);
    gtm_json_free(dry);
    return rc;
}

static bool has_operation(const struct gtm_json *groups, const char *const *addresses, size_t count)
{
    EACH_ITEM(group, groups)
        EACH_ITEM(m, gtm_json_get(group, "hosts"))
            if (gtm_json_str(group, "operation", NULL) != NULL &&
                is_at(group, ctl_text(m, "name"), addresses, count))
                return true;
    return false;
}

int ctl_move_primaries_from(struct ctl *ctl, const char *const *addresses, size_t count)
{
    uint64_t end_ms = ctl_now_ms() + RUNNING_MS;
    struct gtm_json *root = NULL;
    int rc;

    while ((rc = ctl_get(ctl, ctl_path("/api/v1/groups"), &root)) == CTL_OK &&
           has_operation(gtm_json_get(root, "items"), addresses, count) && ctl_now_ms() < end_ms) {
        gtm_json_free(root);
        root = NULL;
        ctl_poll_pause();
    }
    for (const struct gtm_json *group = gtm_json_first(gtm_json_get(root, "items"));
         group != NULL && (rc == CTL_OK || rc == CTL_BLOCKED); group = gtm_json_next(group)) {
        if (!is_at(group, ctl_text(group, "named"), addresses, count))
            continue;
        int moved = ctl_switch_over(ctl, group, addresses, count);
        rc = moved != CTL_OK ? moved : rc;
    }
    gtm_json_free(root);
    return rc;
}

int ctl_exit_after_switchovers(int code)
{
    if (!proxy_is_blocked || (code != CTL_OK && code != CTL_DEGRADED))
        return code;
    return ctl_fail(CTL_FAILED, "the command has finished, but clients could not write through a "
                                "proxy after a switchover: gtmctl problems");
}
