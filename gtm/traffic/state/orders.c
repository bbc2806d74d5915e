/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' orders: a map by key, and their text in the store. See facts.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/codec.h"
#include "gtm/traffic/state/facts.h"

#include <stdio.h>
#include <string.h>

int gtm_orders_init(struct gtm_orders *all)
{
    all->map = gtm_map_new();
    return all->map ? 0 : GTM_ENOMEM;
}

void gtm_orders_fini(struct gtm_orders *all)
{
    gtm_map_free(all->map, gtm_free);
    all->map = NULL;
}

const struct gtm_order *gtm_orders_get(const struct gtm_orders *all, const char *key)
{
    return gtm_map_get(all->map, key);
}

int gtm_orders_put(struct gtm_orders *all, const char *key, const struct gtm_order *order)
{
    if (!gtm_map_get(all->map, key) && gtm_map_count(all->map) >= GTM_ORDERS_MAX)
        return GTM_ELIMIT;
    void *copy = gtm_memdup(order, sizeof(*order)), *old = NULL;
    if (!copy)
        return GTM_ENOMEM;
    int rc = gtm_map_put(all->map, key, copy, &old);
    gtm_free(rc ? copy : old);
    return rc;
}

void gtm_orders_remove(struct gtm_orders *all, const char *key)
{
    gtm_free(gtm_map_remove(all->map, key));
}

int64_t gtm_orders_next_end(const struct gtm_orders *all)
{
    int64_t next = 0;
    size_t it = 0;
    void *value;
    while (gtm_map_next(all->map, &it, NULL, &value)) {
        const struct gtm_order *order = value;
        if (order->until_ms && (!next || order->until_ms < next))
            next = order->until_ms;
    }
    return next;
}

bool gtm_orders_ended(const struct gtm_orders *all, int64_t now_ms,
                      char ret_key[GTM_ORDER_KEY_BYTES])
{
    size_t it = 0;
    const char *key;
    void *value;
    while (gtm_map_next(all->map, &it, &key, &value)) {
        const struct gtm_order *order = value;
        if (order->until_ms && order->until_ms <= now_ms) {
            snprintf(ret_key, GTM_ORDER_KEY_BYTES, "%s", key);
            return true;
        }
    }
    return false;
}

const char *gtm_order_word(const struct gtm_order *order, char out[GTM_ORDER_WORD_BYTES])
{
    if (order->kind == GTM_ORDER_SHIFT)
        snprintf(out, GTM_ORDER_WORD_BYTES, "shift %u %%", policy_shift_now(&order->shift) / 10);
    else if (order->kind == GTM_ORDER_DRILL && order->shift.count == 0)
        snprintf(out, GTM_ORDER_WORD_BYTES, "pretended loss");
    else if (order->kind == GTM_ORDER_DRILL && order->shift.done == 0)
        snprintf(out, GTM_ORDER_WORD_BYTES, "pretended errors");
    else if (order->kind == GTM_ORDER_DRILL)
        snprintf(out, GTM_ORDER_WORD_BYTES, "drill %u %%", policy_shift_now(&order->shift) / 10);
    else
        snprintf(out, GTM_ORDER_WORD_BYTES, "%s",
                 order->kind == GTM_ORDER_SWITCH  ? gtm_switch_words[order->on]
                 : order->kind == GTM_ORDER_PAUSE ? "paused"
                                                  : gtm_admin_word(order->admin));
    return out;
}

/* "state" and "steps" are worked out from several fields, and stand before these. */
#define AT(key, member, kind) GTM_CODEC_AS(key, gtm_order, member, gtm_codec_##kind)
static const struct gtm_codec_field order_fields[] = {
    {AT("owner", owner, text), .lenient = true, .always = true},
    {AT("reason", reason, text), .lenient = true, .always = true},
    {AT("since_ms", since_ms, integer), .lenient = true, .always = true},
    {AT("until_ms", until_ms, integer), .lenient = true, .always = true},
    {AT("over_ms", over_ms, integer), .lenient = true},
    {AT("rules", rules, text), .lenient = true},
    {AT("emergency", emergency, text), .lenient = true},
    {0},
};
static const struct gtm_codec_field shift_fields[] = {
    {AT("done", shift.done, number), .required = true},
    {AT("pause_ms", shift.pause_ms, integer), .max = INT64_MAX, .required = true},
    {AT("step_ms", shift.since_ms, integer), .lenient = true, .always = true},
    {AT("held", shift.held, bool), .lenient = true, .always = true},
    {AT("held_why", shift_why, text), .lenient = true, .always = true},
    {AT("unwell", shift_unwell, number), .lenient = true, .always = true},
    {0},
};

char *gtm_order_print(const struct gtm_order *order)
{
    struct gtm_json *root = gtm_json_object();
    char word[GTM_ORDER_WORD_BYTES], steps[POLICY_SHIFT_TEXT];
    bool shift = order->kind == GTM_ORDER_SHIFT;
    gtm_json_add_str(root, "state", shift ? "shift" : gtm_order_word(order, word));
    gtm_codec_add(root, order_fields, order, NULL);
    if (shift) {
        gtm_json_add_str(root, "steps", policy_shift_print(&order->shift, steps));
        gtm_codec_add(root, shift_fields, order, NULL);
    }
    return gtm_json_take(root);
}

static bool parse_shift(const struct gtm_json *root, struct gtm_order *ret)
{
    struct gtm_error err = {0};
    if (policy_shift_parse(gtm_json_str(root, "steps", ""), &ret->shift, &err))
        return false;
    return gtm_codec_read(root, shift_fields, ret, NULL, NULL) == GTM_OK &&
           ret->shift.done <= ret->shift.count;
}

/* What the order is, from its word. */
static bool parse_word(const struct gtm_json *root, struct gtm_order *ret)
{
    const char *word = gtm_json_str(root, "state", "");
    int admin = gtm_admin_parse(word);
    ret->admin = admin > GTM_ADMIN_AUTO ? (enum gtm_admin)admin : GTM_ADMIN_AUTO;
    if (!strcmp(word, "shift")) {
        ret->kind = GTM_ORDER_SHIFT;
        return parse_shift(root, ret);
    }
    if (!strcmp(word, "paused"))
        ret->kind = GTM_ORDER_PAUSE;
    for (unsigned i = 0; i < 2; i++) {
        if (!strcmp(word, gtm_switch_words[i])) {
            ret->kind = GTM_ORDER_SWITCH;
            ret->on = (enum gtm_switch)i;
        }
    }
    return ret->kind != GTM_ORDER_ADMIN || ret->admin != GTM_ADMIN_AUTO;
}

int gtm_order_parse(const char *text, size_t len, struct gtm_order *ret_override)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    *ret_override = (struct gtm_order){.owner = "unknown", .saved = true};
    bool good = parse_word(root, ret_override) &&
                gtm_codec_read(root, order_fields, ret_override, NULL, NULL) == GTM_OK;
    gtm_json_free(root);
    return good ? GTM_OK : GTM_ECORRUPT;
}

bool gtm_order_key(const char *pool, const char *endpoint, char ret_key[GTM_ORDER_KEY_BYTES])
{
    return GTM_STR_PATH(ret_key, GTM_ORDER_KEY_BYTES, endpoint ? "endpoint" : "pool", pool,
                        endpoint);
}

bool gtm_order_key_of(const char *noun, const char *name, char ret_key[GTM_ORDER_KEY_BYTES])
{
    return GTM_STR_PATH(ret_key, GTM_ORDER_KEY_BYTES, noun, name);
}
