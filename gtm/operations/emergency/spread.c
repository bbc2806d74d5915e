/* SPDX-License-Identifier: Apache-2.0
 *
 * Who has a word that was just given. Each message says what its node has made of young words, and
 * what others have told it; so a node behind one broken link is accounted for, too.
 *
 *     "has": {REGION: {"id","state","why"}}, "others": {NODE: that of its "has"}
 */
#include "gtm/base/mem.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <stdio.h>
#include <string.h>

#define YOUNG_MS   20000
#define RELAY_MS   1500 /* for others to pass it on */
#define LONGEST_MS 5000

struct gtm_spread {
    struct gtm_spread *next;
    gtm_emergency_done_fn *done;
    void *arg;
    struct policy_urgency word;
    uint64_t version, since_ms;
};

/* --- in messages --- */

void gtm_emergency__add_has(const struct gtm_emergency *e, struct gtm_json *message)
{
    const struct policy_words *words = e->words;
    struct gtm_json *has = gtm_json_add_object(message, "has");
    struct gtm_json *others = gtm_json_add_object(message, "others");
    for (const struct policy_urgency *w = words->all; w < words->all + words->count; w++) {
        if (policy_word_age_ms(w, gtm_emergency__now(e)) > YOUNG_MS ||
            policy_words_newest(words, w->region) != w)
            continue;
        struct gtm_json *one = gtm_json_add_object(has, w->region);
        gtm_json_add_str(one, "id", w->id);
        gtm_json_add_str(one, "state", gtm_emergency__state(e, w));
        gtm_json_add_str(one, "why", gtm_state_held(e->opts.state, w->region));
    }
    for (const struct gtm_contact *c = e->contacts; c && gtm_json_first(has); c = c->next)
        if (gtm_json_first(c->has))
            gtm_json_add(others, c->name, gtm_json_copy(c->has));
}

/* What "has" says of the word or of a newer one; NULL: nothing. */
static const struct gtm_json *said_in(const struct gtm_json *has, const struct policy_urgency *word)
{
    const struct gtm_json *one = gtm_json_get(has, word->region);
    return strcmp(gtm_json_str(one, "id", ""), word->id) >= 0 ? one : NULL;
}

/* *ret_via: who has passed it on, or NULL. */
static const struct gtm_json *said_by(const struct gtm_emergency *e, const struct gtm_contact *c,
                                      const struct policy_urgency *word, const char **ret_via)
{
    const struct gtm_json *one = said_in(c->has, word);
    *ret_via = NULL;
    for (const struct gtm_contact *via = e->contacts; via && !one; via = via->next) {
        one = said_in(gtm_json_get(via->relayed, c->name), word);
        *ret_via = one ? via->name : NULL;
    }
    return one;
}

/* --- the report --- */

static bool add_node(struct gtm_json *nodes, const char *name, const char *region, bool dns,
                     const char *state, const char *why)
{
    struct gtm_json *one = gtm_json_append_object(nodes);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "region", region);
    gtm_json_add_bool(one, "dns", dns);
    gtm_json_add_str(one, "state", state);
    gtm_json_add_str(one, "why", why && why[0] ? why : NULL);
    return !dns || !strcmp(state, "in_force") || !strcmp(state, "by_store") ||
           !strcmp(state, "reached");
}

/* Does the store carry it, so that whoever follows the store obeys? */
static bool in_store(const struct gtm_emergency *e, const struct policy_urgency *word)
{
    struct policy_stored stored;
    gtm_emergency__stored(e, word, &stored);
    return stored.audited && (stored.carried_ms || !word->drain) && gtm_emergency__store_takes(e);
}

static bool add_contact(const struct gtm_emergency *e, const struct gtm_contact *c,
                        const struct policy_urgency *word, struct gtm_json *nodes)
{
    const char *via = NULL, *state = "unreached";
    const struct gtm_json *said = word ? said_by(e, c, word, &via) : NULL;
    char why[GTM_LAID_WHY_BYTES + GTM_NAME_MAX + 16];
    snprintf(why, sizeof(why), "%s", c->error[0] ? c->error : "it has not answered yet");
    if (said) {
        state = strcmp(gtm_json_str(said, "id", ""), word->id) ? "overtaken"
                                                               : gtm_json_str(said, "state", "?");
        snprintf(why, sizeof(why), "%s%s", via ? "by way of " : "", via ? via : "");
        if (gtm_json_str(said, "why", NULL))
            snprintf(why, sizeof(why), "%s", gtm_json_str(said, "why", ""));
    } else if (word && in_store(e, word) && gtm_emergency__listed(e, c->name)) {
        state = "by_store";
    } else if (!word && c->told) {
        state = "reached";
        why[0] = '\0';
    }
    return add_node(nodes, c->name, c->region, c->dns, state, why);
}

/* word NULL: of a dry run. */
static struct gtm_json *report_of(const struct gtm_emergency *e, const struct policy_urgency *word,
                                  struct gtm_json *report)
{
    const struct gtm_node *node = e->host->now->node;
    struct gtm_json *nodes = gtm_json_add_array(report, "nodes");
    bool all = add_node(nodes, node->name, node->region, gtm_emergency__steers(node),
                        word ? gtm_emergency__state(e, word) : "reached",
                        word ? gtm_state_held(e->opts.state, word->region) : NULL);
    for (const struct gtm_contact *c = e->contacts; c; c = c->next)
        all &= add_contact(e, c, word, nodes);
    gtm_json_add_bool(report, "everywhere", all);
    return report;
}

struct gtm_json *gtm_emergency_reach(const struct gtm_emergency *e)
{
    return report_of(e, NULL, gtm_json_object());
}

/* --- waiting --- */

struct gtm_spread *gtm_emergency__spread_new(gtm_emergency_done_fn *done, void *arg)
{
    return gtm_memdup(&(struct gtm_spread){.done = done, .arg = arg}, sizeof(struct gtm_spread));
}

void gtm_emergency__spread(struct gtm_emergency *e, struct gtm_spread *spread,
                           const struct policy_urgency *word)
{
    spread->word = *word;
    spread->version = e->version;
    spread->since_ms = gtm_emergency__mono_ms(e);
    spread->next = e->spreads;
    e->spreads = spread;
}

static bool is_over(const struct gtm_emergency *e, const struct gtm_spread *s)
{
    uint64_t for_ms = gtm_emergency__mono_ms(e) - s->since_ms;
    bool tried = true, all = true;
    for (const struct gtm_contact *c = e->contacts; c; c = c->next) {
        const char *via;
        bool has = said_by(e, c, &s->word, &via) != NULL;
        all &= has;
        tried &= has || c->tried >= s->version;
    }
    bool written = e->saved >= s->version || e->unsaved.code;
    bool entered = gtm_emergency__audited(e, &s->word) || !gtm_emergency__store_takes(e);
    return (written && entered && (all || (tried && for_ms >= RELAY_MS))) || for_ms >= LONGEST_MS;
}

void gtm_emergency__report(struct gtm_emergency *e, bool all)
{
    for (struct gtm_spread **at = &e->spreads, *s; (s = *at);) {
        if (!all && !is_over(e, s)) {
            at = &s->next;
            continue;
        }
        *at = s->next;
        struct gtm_json *report = report_of(e, &s->word, gtm_emergency__item(e, &s->word));
        gtm_json_add_bool(report, "saved", e->saved >= s->version);
        s->done(s->arg, report);
        gtm_free(s);
    }
}
