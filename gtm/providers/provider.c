/* SPDX-License-Identifier: Apache-2.0
 *
 * Providers by kind, and what they share. See provider.h and provider_int.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/model/intent_later.h"
#include "gtm/providers/provider_int.h"

#include <stdarg.h>
#include <string.h>

#define BLANKS " \t\r\n"

static const struct gtm_provider_type *const types[GTM_PROVIDER_KINDS] = {
    [GTM_PROVIDER_EXEC] = &gtm_exec_type,
    [GTM_PROVIDER_WEBHOOK] = &gtm_webhook_type,
    [GTM_PROVIDER_KUBERNETES] = &gtm_kubernetes_type,
    [GTM_PROVIDER_AWS] = &gtm_aws_type,
    [GTM_PROVIDER_METRIC] = &gtm_metric_type,
};

void gtm_provider_close(struct gtm_provider *provider)
{
    if (provider)
        provider->ops->close(provider);
}

/* --- texts and codes --- */

void gtm_act_seen_clear(struct gtm_act_seen *seen)
{
    memset(seen, 0, sizeof(*seen));
    seen->floor = seen->own_floor = seen->wanted = GTM_ACT_UNKNOWN;
    seen->ready = seen->warm = seen->leaving = GTM_ACT_UNKNOWN;
}

/* --- settings --- */

static bool add_setting(struct gtm_json *settings, const struct gtm_json *member, const char *dir)
{
    const char *key = gtm_json_key(member), *file = gtm_json_str(member, "file", NULL);
    if (strcmp(key, "in") == 0 || gtm_json_get(settings, key))
        return true;
    char *path = file ? gtm_fs_join(dir, file) : NULL;
    if (path)
        gtm_json_add_str(settings, key, path);
    else if (!file)
        gtm_json_add(settings, key, gtm_json_copy(member));
    gtm_free(path);
    return gtm_json_get(settings, key) != NULL;
}

/* Secrets lie where those of monitors do: beside the node file, or without a cluster beside the
 * cluster file. */
static struct gtm_json *settings_of(const struct gtm_provider_opts *opts)
{
    const struct gtm_node *node = opts->node;
    const struct gtm_json *fleet = gtm_json_first(gtm_intent_section(opts->intent, "fleets"));
    for (size_t i = 0; i < opts->fleet; i++)
        fleet = gtm_json_next(fleet);
    const struct gtm_json *all = gtm_json_get(fleet, "provider");
    const struct gtm_json *layers[] = {
        gtm_json_get(gtm_json_get(all, "in"), opts->intent->regions[opts->region].name), all};
    char *dir =
        gtm_fs_dirname(!node->has_etcd && node->cluster_file ? node->cluster_file : node->path);
    struct gtm_json *settings = gtm_json_object();
    bool whole = dir && settings;
    for (size_t i = 0; i < sizeof(layers) / sizeof(layers[0]); i++)
        for (const struct gtm_json *m = gtm_json_first(layers[i]); whole && m; m = gtm_json_next(m))
            whole = add_setting(settings, m, dir);
    gtm_free(dir);
    if (whole)
        return settings;
    gtm_json_free(settings);
    return NULL;
}

/* --- secrets --- */

struct gtm_act_reading {
    struct gtm_act *act; /* NULL: nobody waits any more. The loop's thread only */
    gtm_act_secret_fn *fn;
    char *path, *text;
    size_t len;
    struct gtm_error err;
};

static void forget_reading(struct gtm_act *act)
{
    if (act->reading)
        act->reading->act = NULL;
    act->reading = NULL;
}

static void read_work(void *arg)
{
    struct gtm_act_reading *r = arg;
    if (gtm_fs_read_text(r->path, GTM_ACT_SECRET_BYTES, &r->text, &r->len, &r->err) != GTM_OK)
        return;
    size_t len = gtm_glyph_fold(r->text, r->len);
    if (memchr(r->text, '\0', len))
        len = 0;
    while (len > 0 && strchr(BLANKS, r->text[len - 1]))
        len--;
    r->text[len] = '\0';
    if (len == 0)
        gtm_error_set(&r->err, GTM_EPARSE, "it has no text in it");
}

static void read_done(void *arg)
{
    struct gtm_act_reading *r = arg;
    struct gtm_act *act = r->act;
    if (act) {
        act->reading = NULL;
        if (r->text && !r->err.code)
            r->fn(act, r->text + strspn(r->text, BLANKS));
        else
            gtm_act_fail(act, r->err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EDENIED, 0,
                         "%s cannot be read: %s; put it right: it is read for each call", r->path,
                         r->err.text);
    }
    gtm_free_secret(r->text, r->len);
    gtm_free(r->path);
    gtm_free(r);
}

void gtm_act_read_secret(struct gtm_act *act, const char *path, gtm_act_secret_fn *fn)
{
    struct gtm_act_reading *r = gtm_calloc(1, sizeof(*r));
    char *copy = gtm_strdup(path);
    int rc = GTM_ENOMEM;
    if (r && copy) {
        *r = (struct gtm_act_reading){.act = act, .fn = fn, .path = copy};
        rc = gtm_loop_work_sure(act->loop, read_work, read_done, r);
    }
    if (rc == GTM_OK) {
        forget_reading(act);
        act->reading = r;
        return;
    }
    gtm_free(copy);
    gtm_free(r);
    gtm_act_fail(act, rc, 0, "%s cannot be read now: %s", path, gtm_err_text(rc));
}

/* --- a call --- */

int gtm_act_begin(struct gtm_act *act, gtm_act_done_fn *done, void *arg)
{
    if (act->done)
        return GTM_ESTATE;
    act->done = done;
    act->arg = arg;
    act->ended = false;
    gtm_timer_start(act->timer, GTM_ACT_TIMEOUT_MS);
    return GTM_OK;
}

static bool end(struct gtm_act *act, int code, uint64_t retry_ms)
{
    if (!act->done || act->ended)
        return false;
    act->ended = true;
    act->code = code;
    act->retry_ms = retry_ms;
    act->text[0] = '\0';
    forget_reading(act);
    gtm_timer_start(act->timer, 0);
    return true;
}

void gtm_act_succeed(struct gtm_act *act)
{
    if (end(act, GTM_OK, 0) && act->stop)
        act->stop(act);
}

void gtm_act_fail(struct gtm_act *act, int code, uint64_t retry_ms, const char *fmt, ...)
{
    va_list args;
    if (!end(act, code, retry_ms))
        return;
    va_start(args, fmt);
    gtm_utf8_vformat(act->text, sizeof(act->text), fmt,
                     args); /* before stop frees what it may name */
    va_end(args);
    if (act->stop)
        act->stop(act);
}

static void on_timer(void *arg)
{
    struct gtm_act *act = arg;
    if (!act->ended) {
        gtm_act_fail(act, GTM_ETIMEOUT, 0, "no answer within %d s; it is asked again",
                     GTM_ACT_TIMEOUT_MS / 1000);
        return;
    }
    /* Copies, since `done` may close the provider or call it again. */
    struct gtm_act_seen seen = act->seen;
    char text[GTM_ACT_TEXT_BYTES];
    memcpy(text, act->text, sizeof(text));
    gtm_act_done_fn *done = act->done;
    act->done = NULL;
    done(act->arg, &(struct gtm_act_result){.code = act->code,
                                            .retry_ms = act->retry_ms,
                                            .text = text,
                                            .seen = act->code == GTM_OK ? &seen : NULL});
}

static int act_init(struct gtm_act *act, const struct gtm_provider_type *type,
                    const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    act->provider.ops = &type->ops;
    act->loop = opts->loop;
    act->clock = opts->clock;
    act->stop = type->stop;
    act->fleet = gtm_strdup(opts->intent->fleets[opts->fleet].name);
    act->region = gtm_strdup(opts->intent->regions[opts->region].name);
    act->settings = settings_of(opts);
    act->timer = gtm_timer_new(opts->loop, on_timer, act);
    gtm_act_seen_clear(&act->seen);
    if (!act->fleet || !act->region || !act->settings || !act->timer)
        return gtm_error_nomem(err);
    return type->set_up(act, opts, err);
}

struct gtm_provider *gtm_provider_open(const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    const struct gtm_fleet *fleet = &opts->intent->fleets[opts->fleet];
    if (!fleet->has_provider) {
        gtm_error_set(err, GTM_EINVAL, "fleet %s has no 'provider': give it one", fleet->name);
        return NULL;
    }
    if (!types[fleet->provider]) {
        gtm_error_set(err, GTM_EUNSUPPORTED, "fleet %s: this version has no provider %s",
                      fleet->name, gtm_provider_words[fleet->provider]);
        return NULL;
    }
    struct gtm_act *act = gtm_calloc(1, types[fleet->provider]->bytes);
    if (!act) {
        gtm_error_nomem(err);
        return NULL;
    }
    if (act_init(act, types[fleet->provider], opts, err) == GTM_OK)
        return &act->provider;
    gtm_provider_close(&act->provider);
    return NULL;
}

void gtm_act_fini(struct gtm_act *act)
{
    forget_reading(act);
    gtm_timer_free(act->timer);
    gtm_json_free(act->settings);
    gtm_free(act->fleet);
    gtm_free(act->region);
}
