/* SPDX-License-Identifier: Apache-2.0
 *
 * act_driver NODE_FILE FLEET REGION: one provider without gtmd, for
 * tests/e2e/harness/act_driver.py. Each line of input is a call and gets a line of output, both
 * JSON; the first line of output tells how opening went. {"call": "look", "close_after_ms": 5}
 * closes the provider meanwhile and ends; "skip_ms" moves its clock on first.
 */
#include "gtm/base/json.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"
#include "gtm/providers/provider.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

static struct gtm_loop *loop;
static struct gtm_provider *provider;
static int64_t skipped_ms;

static uint64_t mono_ns(void *ctx)
{
    (void)ctx;
    return gtm_mono_ns(gtm_clock_system()) + (uint64_t)skipped_ms * 1000000u;
}

static int64_t wall_ms(void *ctx)
{
    (void)ctx;
    return gtm_wall_ms(gtm_clock_system()) + skipped_ms;
}

static void add_count(struct gtm_json *out, const char *key, int64_t count)
{
    if (count == GTM_ACT_UNKNOWN)
        gtm_json_add_null(out, key);
    else
        gtm_json_add_i64(out, key, count);
}

static void add_seen(struct gtm_json *out, const struct gtm_act_seen *seen)
{
    add_count(out, "floor", seen->floor);
    add_count(out, "own_floor", seen->own_floor);
    add_count(out, "wanted", seen->wanted);
    add_count(out, "ready", seen->ready);
    add_count(out, "warm", seen->warm);
    add_count(out, "leaving", seen->leaving);
    gtm_json_add_str(out, "autoscaler", seen->autoscaler);
    gtm_json_add_str(out, "changed_by", seen->changed_by);
    gtm_json_add_str(out, "hindrance", seen->hindrance);
    gtm_json_add_str(out, "remark", seen->remark);
    struct gtm_json *ceilings = gtm_json_add_object(out, "ceilings");
    for (size_t i = 0; i < seen->ceilings_count; i++)
        add_count(ceilings, seen->ceilings[i].what, seen->ceilings[i].replicas);
    struct gtm_json *pools = gtm_json_add_array(out, "pools");
    for (size_t i = 0; i < seen->pools_count; i++) {
        struct gtm_json *pool = gtm_json_append_object(pools);
        gtm_json_add_str(pool, "type", seen->pools[i].type);
        gtm_json_add_bool(pool, "spot", seen->pools[i].spot);
        add_count(pool, "count", seen->pools[i].count);
        gtm_json_add_bool(pool, "closed", seen->pools[i].closed);
    }
}

static void print(const struct gtm_act_result *result)
{
    struct gtm_json *out = gtm_json_object();
    gtm_json_add_str(out, "code", result->code ? gtm_err_word(result->code) : "ok");
    gtm_json_add_str(out, "text", result->text);
    gtm_json_add_i64(out, "retry_ms", (int64_t)result->retry_ms);
    if (result->seen)
        add_seen(out, result->seen);
    char *text = gtm_json_print(out, false);
    puts(text ? text : "null");
    fflush(stdout);
    gtm_free(text);
    gtm_json_free(out);
}

static void on_done(void *arg, const struct gtm_act_result *result)
{
    (void)arg;
    print(result);
    gtm_loop_stop(loop);
}

static void on_close(void *arg)
{
    (void)arg;
    gtm_provider_close(provider);
    provider = NULL;
    on_done(NULL, &(struct gtm_act_result){.code = GTM_ESTATE, .text = "closed"});
}

static int start(const struct gtm_json *in)
{
    const char *call = gtm_json_str(in, "call", "");
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX] = {0};
    struct gtm_act_order order = {.floor = gtm_json_i64(in, "floor", 0),
                                  .warm = gtm_json_i64(in, "warm", 0),
                                  .release = gtm_json_bool(in, "release", false),
                                  .why = gtm_json_str(in, "why", "a test")};
    const struct gtm_json *pool = gtm_json_first(gtm_json_get(in, "mix"));
    for (; pool && order.mix_count < GTM_ACT_POOLS_MAX; pool = gtm_json_next(pool)) {
        struct gtm_act_pool *to = &mix[order.mix_count++];
        snprintf(to->type, sizeof(to->type), "%s", gtm_json_str(pool, "type", ""));
        to->spot = gtm_json_bool(pool, "spot", false);
        to->count = gtm_json_i64(pool, "count", 0);
        order.mix = mix;
    }
    if (strcmp(call, "look") == 0)
        return provider->ops->look(provider, gtm_json_bool(in, "ceilings", false), on_done, NULL);
    if (strcmp(call, "check") == 0)
        return provider->ops->check(provider, on_done, NULL);
    return strcmp(call, "order") == 0 ? provider->ops->order(provider, &order, on_done, NULL)
                                      : GTM_EINVAL;
}

static void serve(void)
{
    static char line[16384];
    struct gtm_timer *closer = gtm_timer_new(loop, on_close, NULL);
    while (closer && provider && fgets(line, sizeof(line), stdin)) {
        struct gtm_error err = {0};
        struct gtm_json *in = gtm_json_parse(line, strlen(line), &err);
        int64_t close_ms = gtm_json_i64(in, "close_after_ms", -1);
        skipped_ms += gtm_json_i64(in, "skip_ms", 0);
        int rc = start(in);
        gtm_json_free(in);
        if (close_ms >= 0)
            gtm_timer_start(closer, (uint64_t)close_ms);
        if (rc == GTM_OK)
            gtm_loop_run(loop);
        else
            print(&(struct gtm_act_result){.code = rc, .text = "the call was not taken"});
        gtm_timer_stop(closer);
    }
    gtm_timer_free(closer);
}

/* Both files are freed before the first call: a provider must have copied what it needs. */
static void open_provider(char **argv, struct gtm_error *err)
{
    static const struct gtm_clock clock = {mono_ns, wall_ms, NULL};
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_load(argv[1], &diags);
    struct gtm_intent *intent = node ? gtm_intent_load(node->cluster_file, &diags) : NULL;
    int region = intent ? gtm_intent_find(intent, GTM_REF_REGION, argv[3]) : -1;
    gtm_error_set(err, GTM_ENOTFOUND, "no such fleet or region");
    if (!intent)
        gtm_diags_first(&diags, err);
    for (size_t i = 0; region >= 0 && i < intent->fleets_count; i++)
        if (strcmp(intent->fleets[i].name, argv[2]) == 0)
            provider = gtm_provider_open(
                &(struct gtm_provider_opts){loop, &clock, intent, node, i, (size_t)region}, err);
    gtm_intent_unref(intent);
    gtm_node_free(node);
    gtm_diags_fini(&diags);
}

int main(int argc, char **argv)
{
    struct gtm_error err = {0};
    if (argc != 4 || !(loop = gtm_loop_new()))
        return 2;
    signal(SIGPIPE, SIG_IGN);
    open_provider(argv, &err);
    print(&(struct gtm_act_result){.code = provider ? GTM_OK : err.code,
                                   .text = provider ? "" : err.text});
    serve();
    gtm_provider_close(provider);
    gtm_loop_free(loop);
    return 0;
}
