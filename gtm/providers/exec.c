/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `exec`: a program of exec_dir for each call. The question stands on its standard
 * input, and for scripts also in its arguments and environment. See protocol_int.h.
 */
#include "gtm/base/child.h"
#include "gtm/base/mem.h"
#include "gtm/providers/protocol_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

struct exec {
    struct gtm_protocol protocol;
    char *dir;
    const char *program; /* in the settings */
    struct gtm_child *child;
};

static int code_of(const struct gtm_child_result *result)
{
    if (result->code != GTM_OK)
        return result->code;
    switch (result->status) {
    case EX_USAGE:
    case EX_CONFIG:
        return GTM_EINVAL;
    case EX_NOPERM:
        return GTM_EDENIED;
    default:
        return GTM_EIO;
    }
}

static void on_end(void *arg, const struct gtm_child_result *result)
{
    struct exec *exec = arg;
    struct gtm_protocol *p = &exec->protocol;
    exec->child = NULL;
    if (result->status != 0)
        gtm_protocol_refused(p, code_of(result), 0, result->text, result->out, result->out_len);
    else /* an object that is cut off is refused as JSON; long chatter does no harm */
        gtm_protocol_answered(p, result->out, result->out_len);
}

static void send_question(struct gtm_protocol *p)
{
    struct exec *exec = (struct exec *)p;
    char floor[24], warm[40], fleet[GTM_NAME_MAX + 16], region[GTM_NAME_MAX + 16];
    char *object =
        gtm_asprintf("GTM_OBJECT=%s", gtm_json_str(p->act.settings, "object", p->act.fleet));
    snprintf(floor, sizeof(floor), "%" PRId64, p->floor);
    snprintf(warm, sizeof(warm), "GTM_WARM=%" PRId64, p->warm);
    snprintf(fleet, sizeof(fleet), "GTM_FLEET=%s", p->act.fleet);
    snprintf(region, sizeof(region), "GTM_REGION=%s", p->act.region);
    struct gtm_child_ask ask = {
        .exec_dir = exec->dir,
        .argv = (const char *[]){exec->program, p->call, p->floor >= 0 ? floor : NULL, NULL},
        .env = (const char *[]){fleet, region, object, p->warm >= 0 ? warm : NULL, NULL},
        .proxy = true,
        .input = p->question,
        .input_len = strlen(p->question),
        .out_max = GTM_PROTOCOL_ANSWER_BYTES,
        .timeout_ms = GTM_PROTOCOL_TIMEOUT_MS,
        .done = on_end,
        .arg = exec,
    };
    int rc = object ? gtm_child_start(p->act.loop, &ask, &exec->child) : GTM_ENOMEM;
    gtm_free(object);
    if (rc != GTM_OK)
        gtm_act_fail(&p->act, rc, 0, "%s: %s cannot be started now: %s", p->call, p->who,
                     gtm_err_text(rc));
}

static void stop(struct gtm_act *act)
{
    struct exec *exec = (struct exec *)act;
    gtm_child_cancel(exec->child);
    exec->child = NULL;
}

static void exec_close(struct gtm_provider *provider)
{
    struct exec *exec = (struct exec *)provider;
    stop(&exec->protocol.act);
    gtm_protocol_fini(&exec->protocol);
    gtm_free(exec->dir);
    gtm_free(exec);
}

static int set_up(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    struct exec *exec = (struct exec *)act;
    struct gtm_protocol *p = &exec->protocol;
    exec->program = gtm_json_str(p->act.settings, "program", NULL);
    if (!exec->program)
        return gtm_error_set(err, GTM_EINVAL,
                             "fleet %s has no program for %s: add provider.in.%s.program",
                             p->act.fleet, p->act.region, p->act.region);
    if (!opts->node->exec_dir)
        return gtm_error_set(err, GTM_EINVAL,
                             "fleet %s needs the program %s: name its folder as 'exec_dir' in %s",
                             p->act.fleet, exec->program, opts->node->path);
    exec->dir = gtm_strdup(opts->node->exec_dir);
    if (!exec->dir)
        return gtm_error_nomem(err);
    gtm_utf8_format(p->who, sizeof(p->who), "%s", exec->program);
    p->send = send_question;
    p->act.provider.look_ms = GTM_PROTOCOL_LOOK_MS;
    return GTM_OK;
}

const struct gtm_provider_type gtm_exec_type = {
    .bytes = sizeof(struct exec),
    .ops = {gtm_protocol_look, gtm_protocol_check, gtm_protocol_order, exec_close},
    .stop = stop,
    .set_up = set_up};
