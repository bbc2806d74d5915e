/* SPDX-License-Identifier: Apache-2.0
 *
 * See protocol_int.h. An answer is taken whole or not at all: a count that is wrong must not pass
 * for one that is unknown, or nobody would ever mend it.
 */
#include "gtm/providers/protocol_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/text.h"

#include <string.h>

#define RETRY_MAX_S 86400

/* --- the answer --- */

static bool read_count(const struct gtm_json *object, const char *key, int64_t *ret,
                       struct gtm_error *err)
{
    const struct gtm_json *value = gtm_json_get(object, key);
    *ret = gtm_json_as_i64(value, GTM_ACT_UNKNOWN);
    if (gtm_json_type(value) == GTM_JSON_NULL || (*ret >= 0 && *ret <= GTM_PROTOCOL_COUNT_MAX))
        return true;
    gtm_error_set(err, GTM_EPARSE, "'%s' must be a whole number from 0 to %d, or null", key,
                  GTM_PROTOCOL_COUNT_MAX);
    return false;
}

static bool is_a(const struct gtm_json *object, const char *key, enum gtm_json_type type,
                 const char *what, struct gtm_error *err)
{
    enum gtm_json_type has = gtm_json_type(gtm_json_get(object, key));
    if (has != type && has != GTM_JSON_NULL)
        gtm_error_set(err, GTM_EPARSE, "'%s' must be %s, or null", key, what);
    return has == type || has == GTM_JSON_NULL;
}

static bool read_text(const struct gtm_json *object, const char *key, char *out, size_t out_bytes,
                      struct gtm_error *err)
{
    gtm_utf8_format(out, out_bytes, "%s", gtm_json_str(object, key, ""));
    return is_a(object, key, GTM_JSON_STRING, "a text", err);
}

static bool is_list(const struct gtm_json *root, const char *key, size_t max, struct gtm_error *err)
{
    if (gtm_json_count(gtm_json_get(root, key)) <= max)
        return is_a(root, key, GTM_JSON_ARRAY, "a list", err);
    gtm_error_set(err, GTM_EPARSE, "'%s' may have at most %zu entries", key, max);
    return false;
}

static bool read_ceilings(const struct gtm_json *root, struct gtm_act_seen *seen,
                          struct gtm_error *err)
{
    const struct gtm_json *list = gtm_json_get(root, "ceilings");
    if (!is_list(root, "ceilings", GTM_ACT_CEILINGS_MAX, err))
        return false;
    if (gtm_json_type(list) == GTM_JSON_ARRAY)
        seen->ceilings_count = 0;
    EACH_ITEM(item, list) {
        struct gtm_act_ceiling *ceiling = &seen->ceilings[seen->ceilings_count++];
        if (!read_text(item, "what", ceiling->what, sizeof(ceiling->what), err) ||
            !read_count(item, "replicas", &ceiling->replicas, err))
            return false;
        if (!ceiling->what[0] || ceiling->replicas < 0) {
            gtm_error_set(err, GTM_EPARSE, "each of 'ceilings' needs 'what' and 'replicas'");
            return false;
        }
    }
    return true;
}

static bool read_pools(const struct gtm_json *root, struct gtm_act_seen *seen,
                       struct gtm_error *err)
{
    if (!is_list(root, "pools", GTM_ACT_POOLS_MAX, err))
        return false;
    const struct gtm_json *item = gtm_json_first(gtm_json_get(root, "pools"));
    for (seen->pools_count = 0; item; item = gtm_json_next(item)) {
        struct gtm_act_pool *pool = &seen->pools[seen->pools_count++];
        pool->spot = gtm_json_bool(item, "spot", false);
        pool->closed = gtm_json_bool(item, "closed", false);
        if (!read_text(item, "type", pool->type, sizeof(pool->type), err) ||
            !read_count(item, "count", &pool->count, err) ||
            !is_a(item, "spot", GTM_JSON_BOOL, "true or false", err) ||
            !is_a(item, "closed", GTM_JSON_BOOL, "true or false", err))
            return false;
        if (!pool->type[0]) {
            gtm_error_set(err, GTM_EPARSE, "each of 'pools' needs 'type'");
            return false;
        }
    }
    return true;
}

static int read_seen(const struct gtm_json *root, struct gtm_act_seen *seen, struct gtm_error *err)
{
    const char *error = gtm_json_str(root, "error", "");
    if (error[0])
        return gtm_error_set(err, GTM_EIO, "%s", error);
    if (!is_a(root, "error", GTM_JSON_STRING, "a text", err) ||
        !read_count(root, "floor", &seen->floor, err) ||
        !read_count(root, "own_floor", &seen->own_floor, err) ||
        !read_count(root, "wanted", &seen->wanted, err) ||
        !read_count(root, "ready", &seen->ready, err) ||
        !read_count(root, "warm", &seen->warm, err) ||
        !read_count(root, "leaving", &seen->leaving, err) ||
        !read_text(root, "autoscaler", seen->autoscaler, sizeof(seen->autoscaler), err) ||
        !read_text(root, "changed_by", seen->changed_by, sizeof(seen->changed_by), err) ||
        !read_text(root, "hindrance", seen->hindrance, sizeof(seen->hindrance), err) ||
        !read_text(root, "remark", seen->remark, sizeof(seen->remark), err) ||
        !read_ceilings(root, seen, err) || !read_pools(root, seen, err))
        return GTM_EPARSE;
    if (seen->ready >= 0 && seen->leaving > seen->ready)
        return gtm_error_set(err, GTM_EPARSE, "'leaving' is a part of 'ready', and cannot be more");
    return GTM_OK;
}

static int parse(const char *answer, size_t len, struct gtm_json **ret, struct gtm_error *err)
{
    struct gtm_text text = {0};
    size_t at = 0;
    *ret = NULL;
    int rc = gtm_text_open(&text, answer, len, err);
    while (at < text.len && (unsigned char)text.data[at] <= ' ')
        at++;
    if (rc == GTM_OK && (at == text.len || text.data[at] != '{'))
        rc = GTM_ENOTFOUND;
    if (rc == GTM_OK && !(*ret = gtm_json_parse(text.data, text.len, err))) {
        rc = err->code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EPARSE;
        gtm_error_wrap(err, "line %u, column %u", err->line, err->col);
    }
    gtm_text_close(&text);
    return rc;
}

int gtm_protocol_read(const char *answer, size_t len, struct gtm_act_seen *seen,
                      struct gtm_error *err)
{
    struct gtm_json *root;
    struct gtm_act_seen read = *seen;
    int rc = parse(answer, len, &root, err);
    if (rc != GTM_OK && rc != GTM_ENOTFOUND)
        return rc;
    int fault = read_seen(root, &read, err);
    gtm_json_free(root);
    if (fault != GTM_OK)
        return fault;
    *seen = read;
    return rc;
}

/* --- the question --- */

static struct gtm_json *question_new(struct gtm_protocol *p, const char *call)
{
    struct gtm_json *question = gtm_json_object();
    p->call = call;
    p->floor = p->warm = GTM_ACT_UNKNOWN;
    gtm_json_add_i64(question, "version", 1);
    gtm_json_add_str(question, "call", call);
    gtm_json_add_str(question, "fleet", p->act.fleet);
    gtm_json_add_str(question, "region", p->act.region);
    gtm_json_add_str(question, "object", gtm_json_str(p->act.settings, "object", p->act.fleet));
    return question;
}

/* Takes the question. */
static void ask(struct gtm_protocol *p, struct gtm_json *question)
{
    char *text = gtm_json_take(question);
    gtm_free(p->question);
    p->question = text ? gtm_asprintf("%s\n", text) : NULL;
    gtm_free(text);
    if (p->question)
        p->send(p);
    else
        gtm_act_fail(&p->act, GTM_ENOMEM, 0, "out of memory");
}

static void ask_look(struct gtm_protocol *p, const char *call, bool ceilings)
{
    struct gtm_json *question = question_new(p, call);
    gtm_json_add_bool(question, "ceilings", ceilings);
    ask(p, question);
}

int gtm_protocol_look(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done,
                      void *arg)
{
    struct gtm_protocol *p = (struct gtm_protocol *)provider;
    int rc = gtm_act_begin(&p->act, done, arg);
    if (rc == GTM_OK)
        ask_look(p, "look", ceilings);
    return rc;
}

int gtm_protocol_check(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg)
{
    struct gtm_protocol *p = (struct gtm_protocol *)provider;
    int rc = gtm_act_begin(&p->act, done, arg);
    if (rc == GTM_OK)
        ask_look(p, "check", true);
    return rc;
}

static void add_mix(struct gtm_json *question, const struct gtm_act_order *order)
{
    struct gtm_json *mix = gtm_json_add_array(question, "mix");
    for (size_t i = 0; i < order->mix_count; i++) {
        struct gtm_json *pool = gtm_json_append_object(mix);
        gtm_json_add_str(pool, "type", order->mix[i].type);
        gtm_json_add_bool(pool, "spot", order->mix[i].spot);
        gtm_json_add_i64(pool, "count", order->mix[i].count);
    }
}

int gtm_protocol_order(struct gtm_provider *provider, const struct gtm_act_order *order,
                       gtm_act_done_fn *done, void *arg)
{
    struct gtm_protocol *p = (struct gtm_protocol *)provider;
    int rc = gtm_act_begin(&p->act, done, arg);
    if (rc != GTM_OK)
        return rc;
    if (!order->release && order->floor < 0) {
        gtm_act_fail(&p->act, GTM_EINVAL, 0, "a minimum that is unknown is not requested");
        return GTM_OK;
    }
    struct gtm_json *question = question_new(p, order->release ? "release" : "order");
    if (!order->release) {
        p->floor = order->floor;
        p->warm = order->warm;
        gtm_json_add_i64(question, "floor", order->floor);
        if (order->warm >= 0)
            gtm_json_add_i64(question, "warm", order->warm);
        if (order->mix && order->mix_count)
            add_mix(question, order);
    }
    gtm_json_add_str(question, "why", order->why ? order->why : "");
    ask(p, question);
    return GTM_OK;
}

/* --- the end of a call --- */

void gtm_protocol_refused(struct gtm_protocol *p, int code, uint64_t retry_ms, const char *how,
                          const char *answer, size_t len)
{
    struct gtm_json *root;
    struct gtm_error err = {0};
    parse(answer, len, &root, &err);
    const char *error = gtm_json_str(root, "error", "");
    double after_s = gtm_json_num(root, "retry_after_s", 0);
    if (after_s > 0)
        retry_ms = (uint64_t)((after_s < RETRY_MAX_S ? after_s : RETRY_MAX_S) * 1000);
    gtm_act_fail(&p->act, code, retry_ms, "%s: %s%s%s", p->call, how, error[0] ? ": " : "", error);
    gtm_json_free(root);
}

void gtm_protocol_answered(struct gtm_protocol *p, const char *answer, size_t len)
{
    struct gtm_error err = {0};
    int rc = gtm_protocol_read(answer, len, &p->act.seen, &err);
    if (rc == GTM_EIO) {
        gtm_protocol_refused(p, rc, 0, p->who, answer, len);
    } else if (rc != GTM_OK && rc != GTM_ENOTFOUND) {
        gtm_act_fail(&p->act, rc, 0,
                     "%s: the answer of %s cannot be read: %s; see docs/reference/own-provider.md",
                     p->call, p->who, err.text);
    } else if (strcmp(p->call, "look") != 0 && rc == GTM_ENOTFOUND) {
        ask_look(p, "look",
                 strcmp(p->call, "check") == 0); /* a bare yes: what is there is asked for */
    } else {
        gtm_act_succeed(&p->act);
    }
}

void gtm_protocol_fini(struct gtm_protocol *p)
{
    gtm_act_fini(&p->act);
    gtm_free(p->question);
}
