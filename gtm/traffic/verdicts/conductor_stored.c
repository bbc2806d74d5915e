/* SPDX-License-Identifier: Apache-2.0
 *
 * What the store has, as far as who decides must know it: a print of each verdict. A verdict is
 * read when its pool has its turn, and not again while its revision stays. See conductor.h.
 */
#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/traffic/verdicts/conductor_int.h"

#include <stdio.h>
#include <string.h>

/* --- are two the same? --- */

static void mix_text(uint64_t *hash, const char *text)
{
    *hash = gtm_fnv(*hash, text, strlen(text) + 1);
}

static void mix_int(uint64_t *hash, uint64_t value)
{
    *hash = gtm_fnv(*hash, &value, sizeof(value));
}

/* Times and causes follow from these, but for what a clock adds. Documents are sorted, states are
 * not: the sum of the parts is the same. Each part is scattered first: FNV carries a changed low
 * bit on as plus or minus one fixed number, so that in a plain sum one of two changes can cancel
 * the other, and the verdict on two servers that died together would never be written. */
static void mix_address(struct conductor__print *print, const struct gtm_verdict_address *a)
{
    bool goes_on = a->recovery_count >= 6;
    uint64_t hash = GTM_FNV_START, health = GTM_FNV_START;
    mix_text(&health, a->endpoint);
    mix_int(&health, a->family | (unsigned)a->health << 8 | (unsigned)a->held << 16);
    print->health += gtm_scatter64(health);
    mix_text(&hash, a->endpoint);
    mix_int(&hash, a->family | (unsigned)a->health << 8 | (unsigned)a->quorum << 16 |
                       (unsigned)a->held << 24 | (unsigned)a->pretended << 25 |
                       (unsigned)gtm_state_keeps(a) << 26);
    mix_int(&hash, goes_on ? (uint64_t)a->recovery[0] : 0);
    mix_int(&hash, goes_on ? (uint64_t)a->recovery[4] : 0);
    mix_int(&hash, goes_on ? a->recovery[5] != 0 : 1);
    print->core += gtm_scatter64(hash);
    mix_int(&hash, a->share);
    for (unsigned i = 6; i < a->recovery_count; i++)
        mix_int(&hash, a->recovery[i] > 0 && a->recovery[i] < 1e6 ? (uint64_t)a->recovery[i] : 0);
    print->full += gtm_scatter64(hash);
}

struct conductor__print conductor__print_of(const struct gtm_verdict_doc *doc)
{
    struct conductor__print print = {GTM_FNV_START, GTM_FNV_START, GTM_FNV_START};
    for (size_t i = 0; i < doc->count; i++)
        mix_address(&print, &doc->addresses[i]);
    for (size_t i = 0; i < doc->locals_count; i++) {
        uint64_t hash = GTM_FNV_START;
        mix_text(&hash, doc->locals[i].region);
        mix_text(&hash, doc->locals[i].endpoint);
        mix_int(&hash, doc->locals[i].family);
        print.core += gtm_scatter64(hash);
    }
    mix_int(&print.health, doc->panic[0] | (unsigned)doc->panic[1] << 1);
    mix_int(&print.core, doc->panic[0] | (unsigned)doc->panic[1] << 1 | (unsigned)doc->stale << 2);
    for (size_t i = 0; i < doc->weights_count; i++) {
        const struct gtm_verdict_weight *w = &doc->weights[i];
        uint64_t hash = GTM_FNV_START;
        mix_text(&hash, w->policy ? w->policy : "");
        mix_text(&hash, w->name);
        mix_int(&hash, w->value);
        print.full += gtm_scatter64(hash);
    }
    for (size_t i = 0; i < doc->away_count; i++) {
        uint64_t hash = GTM_FNV_START;
        mix_text(&hash, doc->away[i].policy);
        mix_int(&hash, doc->away[i].share);
        print.full += gtm_scatter64(hash);
    }
    mix_int(&print.full, print.core);
    return print;
}

/* --- what the store has --- */

int64_t conductor__stored_view(const struct gtm_conductor *c, int64_t *ret_revision)
{
    struct gtm_store_entry entry;
    *ret_revision = GTM_STORE_ABSENT;
    if (gtm_store_get(c->opts.store, CONDUCTOR__VIEW_KEY, &entry))
        return 0;
    *ret_revision = entry.revision;
    struct gtm_json *root = gtm_json_parse(entry.value, entry.value_len, NULL);
    int64_t rev = gtm_json_i64(root, "rev", 0);
    gtm_json_free(root);
    return rev;
}

static int get(const struct gtm_conductor *c, size_t pool, struct gtm_store_entry *ret_entry)
{
    char key[GTM_NAME_MAX + 16];
    snprintf(key, sizeof(key), "verdict/%s", c->intent->pools[pool].name);
    return gtm_store_get(c->opts.store, key, ret_entry);
}

int conductor__read(struct gtm_conductor *c, size_t pool, struct gtm_verdict_doc *ret_doc)
{
    struct conductor__stored *stored = &c->pools[pool].stored;
    struct gtm_store_entry entry;
    struct gtm_error err = {0};
    *stored = (struct conductor__stored){0};
    *ret_doc = (struct gtm_verdict_doc){0};
    int rc = get(c, pool, &entry);
    if (rc)
        return rc;
    stored->revision = entry.revision;
    rc = gtm_verdict_doc_parse(entry.value, entry.value_len, ret_doc, &err);
    if (rc) {
        gtm_log_error(GTM_LOG_ERROR, "conductor", "a stored health status is written again", &err);
        return rc;
    }
    stored->print = conductor__print_of(ret_doc);
    for (size_t i = 0; i < ret_doc->count && !stored->strangers; i++)
        stored->strangers =
            gtm_pool_endpoint_near(&c->intent->pools[pool], ret_doc->addresses[i].endpoint, i) < 0;
    return 0;
}

/* A copy that is behind what this node has written itself knows no better. */
static bool unread(const struct gtm_conductor *c, size_t pool)
{
    struct gtm_store_entry entry;
    return !get(c, pool, &entry) && entry.revision > c->pools[pool].stored.revision;
}

const struct conductor__print *conductor__stored_print(struct gtm_conductor *c, size_t pool)
{
    struct gtm_verdict_doc doc;
    if (unread(c, pool) && !conductor__read(c, pool, &doc))
        gtm_verdict_doc_fini(&doc);
    return &c->pools[pool].stored.print;
}

/* Does it say how an endpoint is that the pipeline, with its intent, does not know? */
static bool has_news(const struct gtm_conductor *c, size_t pool, const struct gtm_verdict_doc *doc)
{
    const struct gtm_facts *facts = gtm_state_facts(c->pipe);
    const struct gtm_pool *p = &c->intent->pools[pool];
    int before = gtm_intent_pool(facts->intent, p->name);
    for (size_t i = 0; i < doc->count; i++) {
        const struct gtm_verdict_address *a = &doc->addresses[i];
        bool known =
            before >= 0 && gtm_pool_endpoint(&facts->intent->pools[before], a->endpoint) >= 0;
        if (!known && (a->health != GTM_HEALTH_UNKNOWN || a->held) &&
            gtm_pool_endpoint(p, a->endpoint) >= 0)
            return true;
    }
    return false;
}

bool conductor__news(struct gtm_conductor *c)
{
    bool news = false;
    for (size_t p = 0; p < c->intent->pools_count && !news; p++) {
        struct gtm_verdict_doc doc;
        if (!(c->pools[p].stored.strangers || unread(c, p)) || conductor__read(c, p, &doc))
            continue;
        news = has_news(c, p, &doc);
        gtm_verdict_doc_fini(&doc);
    }
    return news;
}

static int visit_verdict(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_conductor *c = arg;
    const char *name = entry->key + strlen("verdict/");
    if (gtm_intent_pool(c->intent, name) >= 0)
        return 0;
    int rc = GTM_GROW(c->gone, c->gone_cap, c->gone_count + 1);
    char *copy = rc ? NULL : gtm_strdup(name);
    if (copy)
        c->gone[c->gone_count++] = copy;
    return copy ? 0 : GTM_ENOMEM;
}

void conductor__take_stock(struct gtm_conductor *c)
{
    c->generation++; /* what a transaction under way says of these lists is over */
    for (size_t i = 0; i < c->gone_count; i++)
        gtm_free(c->gone[i]);
    c->gone_count = 0;
    for (size_t p = 0; p < c->intent->pools_count; p++) {
        struct gtm_store_entry entry;
        if (get(c, p, &entry) || entry.revision != c->pools[p].stored.revision)
            c->pools[p].stored = (struct conductor__stored){0};
    }
    if (gtm_store_list(c->opts.store, "verdict/", visit_verdict, c))
        gtm_log0(GTM_LOG_ERROR, "conductor",
                 "out of memory: the health statuses of removed pools stay for now");
}
