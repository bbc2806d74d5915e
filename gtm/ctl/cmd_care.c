/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication maintenance and rebuild. Both wait for the agents' word: whoever stops a
 * database next must not find it still a voter, or still guarded.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define LOOK_EVERY_MS 200
#define TELL_EVERY_MS 2000u

struct care {
    enum { REST, RETURN, REBUILD } kind;
    const char *member; /* NULL = all */
    bool voters_stay;   /* too few others are left for it to leave them */
};

static bool says(const struct gtm_json *object, const char *key, const char *word)
{
    return strcmp(gtm_json_str(object, key, ""), word) == 0;
}

static bool flag(const struct gtm_json *object, const char *key)
{
    return gtm_json_bool(object, key, false);
}

static bool is_meant(const struct care *care, const struct gtm_json *m)
{
    return care->member == NULL || says(m, "name", care->member);
}

/* NULL: nothing. */
static const char *awaited(const struct care *care, const struct gtm_json *group,
                           const struct gtm_json *m)
{
    bool writes = says(group, "writer", gtm_json_str(m, "name", "?"));

    if (!says(m, "agent", "heard") && (writes || care->kind != REST))
        return "its agent is not heard";
    if (care->kind == REST) {
        if (writes)
            return flag(m, "braked")    ? "its brake is still on"
                   : flag(m, "guarded") ? "its guard has not let go"
                                        : NULL;
        return !care->voters_stay && (flag(m, "voter") || !flag(group, "settled"))
                   ? "the primary has not confirmed voters without it"
                   : NULL;
    }
    if (flag(m, "rebuilding"))
        return says(m, "doing", "rebuild") ? "it is being copied" : "it is to be copied";
    if (writes)
        return says(m, "role", "primary") ? NULL : "it does not run as the primary";
    return says(m, "stream", "streaming") && flag(m, "connected") ? NULL : "it does not follow yet";
}

/* CTL_RUNNING, with what is waited for; CTL_CONFLICT: the word does not stand any more. */
static int judge(const struct care *care, const struct gtm_json *group, struct gtm_buf *waits)
{
    int rc = CTL_CONFLICT;

    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(group, "members")); m != NULL;
         m = gtm_json_next(m)) {
        if (!is_meant(care, m))
            continue;
        if (flag(m, "maintenance") != (care->kind == REST) ||
            (care->kind == REBUILD && !flag(m, "rebuilding") && !flag(m, "rebuilt")))
            return CTL_CONFLICT;
        const char *text = awaited(care, group, m);
        rc = text != NULL || rc == CTL_RUNNING ? CTL_RUNNING : CTL_OK;
        if (text == NULL)
            continue;
        gtm_buf_addf(waits, "%s%s: %s", waits->len > 0 ? "; " : "", gtm_json_str(m, "name", "?"),
                     text);
        if (gtm_json_i64(m, "percent", 0) > 0)
            gtm_buf_addf(waits, ", %" PRId64 " %%", gtm_json_i64(m, "percent", 0));
        if (!says(m, "trouble", ""))
            gtm_buf_addf(waits, " (%s)", gtm_json_str(m, "trouble", ""));
    }
    return rc;
}

static int show_done(const struct ctl *ctl, const struct care *care, const struct gtm_json *group)
{
    struct gtm_buf out = {0};

    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(group, "members")); m != NULL;
         m = gtm_json_next(m)) {
        const char *name = gtm_json_str(m, "name", "?");
        if (is_meant(care, m) && care->kind == REST)
            ctl_line(&out, 2, "%s is in maintenance. %s", name,
                     says(group, "writer", name) ? "If you stop it, nobody takes writes."
                     : flag(m, "voter") || care->voters_stay
                         ? "If you stop it, writes may wait: too few others vote."
                         : "You may stop it: no write waits for it.");
        else if (is_meant(care, m))
            ctl_line(&out, 2, "%s is %s, and runs as %s.", name,
                     care->kind == REBUILD ? "rebuilt" : "out of maintenance",
                     gtm_json_str(m, "role", "?"));
    }
    if (care->kind == REST)
        ctl_line(&out, 2, "Afterwards: gtmctl replication maintenance %s%s%s off", ctl->argv[0],
                 care->member != NULL ? " " : "", care->member != NULL ? care->member : "");
    return ctl_put(&out);
}

static int follow(struct ctl *ctl, const struct care *care)
{
    uint64_t began_ms = gtm_mono_ms(gtm_clock_system()), told_ms = 0;
    char told[512] = "";

    for (;;) {
        struct gtm_json *root = NULL;
        struct gtm_buf waits = {0};
        nanosleep(&(struct timespec){.tv_nsec = LOOK_EVERY_MS * 1000000L}, NULL);
        int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), &root);
        const struct gtm_json *group = gtm_json_get(root, "item");
        uint64_t waited_ms = gtm_mono_ms(gtm_clock_system()) - began_ms;
        bool late = ctl->timeout_given && waited_ms >= ctl->timeout_ms;
        if (rc == CTL_OK)
            rc = judge(care, group, &waits);
        const char *text = waits.data != NULL ? waits.data : "";
        if (rc == CTL_OK) {
            rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : show_done(ctl, care, group);
        } else if (rc == CTL_CONFLICT) {
            ctl_error("it was called off meanwhile: gtmctl replication show %s", ctl->argv[0]);
        } else if (rc != CTL_RUNNING) {
            ctl_hint("It goes on without gtmctl: gtmctl replication show %s", ctl->argv[0]);
        } else if (late) {
            ctl_error("it goes on (--timeout): %s", text);
        } else if (waited_ms - told_ms >= TELL_EVERY_MS &&
                   strncmp(told, text, sizeof(told) - 1) != 0) {
            ctl_hint("%s", text);
            snprintf(told, sizeof(told), "%s", text);
            told_ms = waited_ms;
        }
        gtm_buf_fini(&waits);
        gtm_json_free(root);
        if (rc != CTL_RUNNING || late)
            return rc;
    }
}

/* seen: the dry run, whose epoch goes along; NULL: this is the dry run. */
static int send_word(struct ctl *ctl, const struct care *care, const struct gtm_json *seen,
                     struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(ctl, NULL);

    if (care->member != NULL)
        gtm_json_add_str(body, "member", care->member);
    if (care->kind != REBUILD)
        gtm_json_add_bool(body, "maintenance", care->kind == REST);
    if (seen != NULL)
        gtm_json_add_i64(body, "epoch", gtm_json_i64(seen, "epoch", 0));
    return ctl_post(ctl,
                    ctl_path("/api/v1/groups/%s/%s?dryRun=%s", ctl->argv[0], ctl->command->verb,
                             seen == NULL ? "true" : "false"),
                    body, ret_root);
}

static int show_word(const struct ctl *ctl, const struct gtm_json *root)
{
    struct gtm_buf out = {0};

    if (ctl_machine(ctl))
        return ctl_show_machine(ctl, root);
    ctl_line(&out, 2, "%s", gtm_json_str(gtm_json_get(root, "item"), "means", "?"));
    gtm_buf_adds(&out, ctl->dry_run ? "(dry run: nothing was changed)\n"
                                    : "(ordered, and not waited for)\n");
    return ctl_put(&out);
}

static int run(struct ctl *ctl, struct care *care)
{
    struct gtm_json *dry = NULL, *root = NULL;
    int rc = send_word(ctl, care, NULL, &dry);

    if (rc == CTL_OK && ctl->dry_run) {
        rc = show_word(ctl, dry);
    } else if (rc == CTL_OK) {
        ctl_hint("%s", gtm_json_str(gtm_json_get(dry, "item"), "means", "?"));
        rc = ctl_confirm(ctl);
        if (rc == CTL_OK)
            rc = send_word(ctl, care, gtm_json_get(dry, "item"), &root);
        care->voters_stay = flag(gtm_json_get(root, "item"), "voters_stay");
        if (rc == CTL_OK)
            rc = ctl->no_wait ? show_word(ctl, root) : follow(ctl, care);
    }
    gtm_json_free(dry);
    gtm_json_free(root);
    return rc;
}

int ctl_replication_maintenance(struct ctl *ctl)
{
    const char *word = ctl->argv[ctl->argc - 1];
    bool on = strcmp(word, "on") == 0;

    if (!on && strcmp(word, "off") != 0) {
        ctl_error("the last argument must be on or off, not '%s'", word);
        return CTL_USAGE;
    }
    return run(ctl, &(struct care){.kind = on ? REST : RETURN,
                                   .member = ctl->argc > 2 ? ctl->argv[1] : NULL});
}

int ctl_replication_rebuild(struct ctl *ctl)
{
    return run(ctl, &(struct care){.kind = REBUILD, .member = ctl->argv[1]});
}
