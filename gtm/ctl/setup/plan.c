/* SPDX-License-Identifier: Apache-2.0
 *
 * See plan.h.
 */
#include "gtm/ctl/setup/plan.h"

#include "gtm/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SHELL_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:=,@"

void setup_plan_fini(struct setup_plan *plan)
{
    for (size_t i = 0; i < plan->texts_count; i++)
        gtm_free(plan->texts[i]);
    gtm_free(plan->texts);
    gtm_free(plan->steps);
    gtm_buf_fini(&plan->notes);
    gtm_buf_fini(&plan->closing);
    *plan = (struct setup_plan){0};
}

static const char *keep(struct setup_plan *plan, char *text)
{
    if (text == NULL || GTM_GROW(plan->texts, plan->texts_cap, plan->texts_count + 1) != GTM_OK) {
        gtm_free(text);
        plan->failed = true;
        return "";
    }
    plan->texts[plan->texts_count++] = text;
    return text;
}

const char *setup_text(struct setup_plan *plan, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    const char *text = keep(plan, gtm_vasprintf(fmt, args));
    va_end(args);
    return text;
}

const char *setup_take(struct setup_plan *plan, struct gtm_buf *buf)
{
    const char *text = keep(plan, gtm_buf_take(buf));

    gtm_buf_fini(buf);
    return text;
}

const char *setup_json_text(struct setup_plan *plan, const struct gtm_json *json)
{
    return setup_text(plan, "%s\n", keep(plan, gtm_json_print(json, true)));
}

const char *setup_shell_word(struct setup_plan *plan, const char *text)
{
    struct gtm_buf out = {0};

    if (text[0] != 0 && text[strspn(text, SHELL_PLAIN)] == 0)
        return text;
    gtm_buf_addc(&out, '\'');
    for (; *text != 0; text++)
        if (*text == '\'')
            gtm_buf_adds(&out, "'\\''");
        else
            gtm_buf_addc(&out, *text);
    gtm_buf_addc(&out, '\'');
    return setup_take(plan, &out);
}

const char *setup_yaml_word(struct setup_plan *plan, const char *text)
{
    struct gtm_buf out = {0};

    gtm_json_quote(&out, text, strlen(text));
    return setup_take(plan, &out);
}

bool setup_refuse(struct setup_plan *plan, const char *hint, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    if (plan->refusals_count < sizeof(plan->refusals) / sizeof(plan->refusals[0]))
        plan->refusals[plan->refusals_count++] =
            (struct setup_refusal){keep(plan, gtm_vasprintf(fmt, args)), hint};
    va_end(args);
    return false;
}

void setup_add(struct setup_plan *plan, struct setup_step step)
{
    if (GTM_GROW(plan->steps, plan->cap, plan->count + 1) == GTM_OK)
        plan->steps[plan->count++] = step;
    else
        plan->failed = true;
}

void setup_add_folder(struct setup_plan *plan, const char *path, mode_t mode)
{
    setup_add(plan, (struct setup_step){.action = SETUP_FOLDER, .path = path, .mode = mode});
}

void setup_add_file(struct setup_plan *plan, enum setup_action action, const char *path,
                    const char *owner, mode_t mode, const char *text)
{
    setup_add(plan,
              (struct setup_step){
                  .action = action, .path = path, .owner = owner, .mode = mode, .text = text});
}

void setup_await_port(struct setup_plan *plan, const char *address, unsigned port, const char *hint)
{
    setup_add(plan, (struct setup_step){
                        .action = SETUP_AWAIT_PORT, .path = address, .port = port, .hint = hint});
}

void setup_add_unit(struct setup_plan *plan, const char *name, const struct setup_unit *unit,
                    bool wait)
{
    const char *hint = setup_text(plan, "The log says why: journalctl -u %s", name);

    if (!unit->enabled)
        SETUP_ADD_RUN(plan, NULL, "systemctl", "enable", name);
    if (!unit->running && wait)
        SETUP_ADD_RUN(plan, hint, "systemctl", "start", name);
    else if (!unit->running)
        SETUP_ADD_RUN(plan, hint, "systemctl", "start", "--no-block", name);
}

const char *setup_describe(struct setup_plan *plan, const struct setup_step *step)
{
    struct gtm_buf out = {0};

    switch (step->action) {
    case SETUP_FOLDER:
        return setup_text(plan, "create the folder %s (mode %04o)", step->path, step->mode);
    case SETUP_CREATE:
    case SETUP_REPLACE:
        if (step->owner == NULL)
            return setup_text(plan, "write %s (mode %04o)", step->path, step->mode);
        return setup_text(plan, "write %s (owner %s, mode %04o)", step->path, step->owner,
                          step->mode);
    case SETUP_PAIR:
        return setup_text(plan, "write %s and %s (%s%s%smode %04o)", step->path, step->key_path,
                          step->owner != NULL ? "owner " : "",
                          step->owner != NULL ? step->owner : "", step->owner != NULL ? ", " : "",
                          step->mode);
    case SETUP_MOVE:
        return setup_text(plan, "move %s to %s", step->path, step->text);
    case SETUP_REMOVE_MEMBER:
        return setup_text(plan, "remove the old member %s from etcd", step->text);
    case SETUP_ADD_LEARNER:
        return setup_text(plan, "add %s to etcd as a learner", step->text);
    case SETUP_PROMOTE:
        return setup_text(plan, "promote %s to a voting member of etcd", step->text);
    case SETUP_UPDATE_MEMBER:
        return setup_text(plan, "tell etcd that %s is at %s now", step->group, step->text);
    case SETUP_STORE_TRUST:
        return "save the list of trusted certificates in etcd, for members that join later";
    case SETUP_DELETE_REPORT:
        return setup_text(plan, "delete the report of the proxy %s in etcd", step->text);
    case SETUP_AWAIT_PROXY:
        return setup_text(plan, "wait until the proxy %s leads to the primary", step->text);
    case SETUP_AWAIT_TRUST:
        return setup_text(plan, "check that %s trusts only the hosts", step->path);
    case SETUP_AWAIT_PORT:
        return setup_text(plan, "wait until port %u of %s is open", step->port, step->path);
    case SETUP_AWAIT_FILE:
        return setup_text(plan, "wait until %s exists", step->path);
    case SETUP_AWAIT_QUORUM:
        return setup_text(plan, "wait until etcd at %s has a quorum", step->path);
    case SETUP_RUN:
        break;
    }
    gtm_buf_adds(&out, "run");
    for (size_t i = 0; step->argv[i] != NULL; i++)
        gtm_buf_addf(&out, " %s", setup_shell_word(plan, step->argv[i]));
    return setup_take(plan, &out);
}
