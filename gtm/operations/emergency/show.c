/* SPDX-License-Identifier: Apache-2.0
 *
 * Words for people: the list, problems and metrics. See emergency.h.
 */
#include "gtm/base/buf.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <string.h>

#define UNHEARD_MS 5000 /* by then every node that can be reached has it */

const char *gtm_emergency__state(const struct gtm_emergency *e, const struct policy_urgency *word)
{
    struct policy_moment now = gtm_emergency__now(e);
    const struct policy_urgency *newest = policy_words_newest(e->words, word->region);
    struct policy_stored stored;
    if (word->drain && !policy_word_runs(word, now))
        return "ended";
    if (!newest || strcmp(newest->id, word->id) != 0)
        return "overtaken";
    gtm_emergency__stored(e, word, &stored);
    if (policy_word_overtaken(word, &stored, now))
        return "overtaken";
    return gtm_state_held(e->opts.state, word->region) ? "held" : "in_force";
}

static int64_t until_ms(const struct gtm_emergency *e, const struct policy_urgency *word)
{
    struct gtm_order order;
    gtm_emergency__order_of(word, gtm_emergency__now(e), &order);
    return word->drain ? order.until_ms : 0;
}

struct gtm_json *gtm_emergency__item(const struct gtm_emergency *e,
                                     const struct policy_urgency *word)
{
    struct gtm_json *one = gtm_json_object();
    const char *state = gtm_emergency__state(e, word);
    gtm_json_add_str(one, "id", word->id);
    gtm_json_add_str(one, "region", word->region);
    gtm_json_add_str(one, "order", word->drain ? "drain" : "auto");
    gtm_json_add_str(one, "owner", word->who);
    gtm_json_add_str(one, "role", word->role);
    gtm_json_add_str(one, "node", word->node);
    gtm_json_add_text(one, "reason", word->reason);
    gtm_json_add_text(one, "overridden_rules", word->rules);
    gtm_json_add_time(one, "given", word->given_ms);
    gtm_json_add_time(one, "until", until_ms(e, word));
    gtm_json_add_str(one, "state", state);
    gtm_json_add_str(one, "why",
                     strcmp(state, "held") ? NULL : gtm_state_held(e->opts.state, word->region));
    gtm_json_add_bool(one, "audited", gtm_emergency__audited(e, word));
    return one;
}

struct gtm_json *gtm_emergency_list(const struct gtm_emergency *e)
{
    struct gtm_json *list = gtm_json_array();
    for (size_t i = e ? e->words->count : 0; i > 0; i--)
        gtm_json_append(list, gtm_emergency__item(e, &e->words->all[i - 1]));
    return list;
}

/* --- problems --- */

/* Does it do something now that the store alone would not? An undrain does until it is audited. */
static bool matters(const struct gtm_emergency *e, const struct policy_urgency *word)
{
    const char *state = gtm_emergency__state(e, word);
    return (strcmp(state, "in_force") == 0 || strcmp(state, "held") == 0) &&
           (word->drain || !gtm_emergency__audited(e, word));
}

void gtm_emergency__problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_emergency *e = self;
    for (size_t i = 0; i < e->words->count; i++) {
        const struct policy_urgency *w = &e->words->all[i];
        char key[GTM_ORDER_KEY_BYTES], time[GTM_TIME_TEXT_BYTES];
        if (!matters(e, w) || !gtm_order_key_of("region", w->region, key))
            continue;
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                w->drain ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "EmergencyOrder", key,
                w->drain ? "the drain expires by itself: repeat the command to keep it; gtmctl "
                           "region undrain REGION --emergency ends it now"
                         : "gtm writes the override to etcd when etcd takes changes again",
                w->given_ms},
            "%s by %s on %s%s%s%s%s%s", w->drain ? "drain" : "undrain", w->who, w->node,
            w->drain ? ", until " : "", w->drain ? gtm_time_format(until_ms(e, w), time) : "",
            w->reason[0] ? ": " : "", w->reason,
            gtm_emergency__audited(e, w) ? "" : "; not in the audit chain yet");
    }
}

static void check_unheard(const struct gtm_emergency *e, struct gtm_problem_list *list)
{
    struct gtm_buf names = {0};
    for (const struct gtm_contact *c = e->contacts; c; c = c->next) {
        if (!c->dns || !c->error[0])
            continue;
        gtm_buf_adds(&names, names.len ? ", " : "");
        gtm_buf_adds(&names, c->name);
    }
    if (names.data)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "EmergencyUnheard", "emergency",
                                  "unless another node reaches those nodes, run the emergency "
                                  "command in a shell on each of them, or stop them",
                                  0},
            "this node cannot send emergency overrides to %.400s: they may answer as before",
            names.data);
    gtm_buf_fini(&names);
}

void gtm_emergency__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_emergency *e = self;
    bool unaudited = false, unstored = false;
    for (size_t i = 0; i < e->words->count; i++) {
        const struct policy_urgency *w = &e->words->all[i];
        char key[GTM_ORDER_KEY_BYTES];
        bool audited = gtm_emergency__audited(e, w);
        unaudited |= !audited;
        if (!matters(e, w) || !gtm_order_key_of("region", w->region, key))
            continue;
        unstored |= !audited && policy_word_age_ms(w, gtm_emergency__now(e)) > UNHEARD_MS;
        if (gtm_state_held(e->opts.state, w->region))
            gtm_problem_add(list,
                            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "EmergencyHeld", key,
                                                  "bring another region back, or undrain one; this "
                                                  "drain then takes effect automatically",
                                                  w->given_ms},
                            "the emergency drain by %s is not active: %s", w->who,
                            gtm_state_held(e->opts.state, w->region));
    }
    if (unstored)
        check_unheard(e, list);
    if (unaudited && e->unsaved.code)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "EmergencyUnsaved", "data_dir",
                                              "free disk space; gtmd retries automatically", 0},
                        "emergency overrides are active, but after a restart this node would have "
                        "to learn them from another node: %s",
                        e->unsaved.text);
}

void gtm_emergency__metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_emergency *e = self;
    size_t in_force = 0, held = 0, unaudited = 0, unreached = 0;
    for (const struct policy_urgency *w = e->words->all; w < e->words->all + e->words->count; w++) {
        const char *state = gtm_emergency__state(e, w);
        in_force += w->drain && strcmp(state, "in_force") == 0;
        held += strcmp(state, "held") == 0;
        unaudited += !gtm_emergency__audited(e, w);
    }
    for (const struct gtm_contact *c = e->contacts; c; c = c->next)
        unreached += c->error[0] != '\0';
    gtm_metrics_family(m, "gtm_emergency_drains", "gauge",
                       "Emergency drains that are still active.");
    gtm_metrics_sample(m, (double)in_force, "state", "in_force", NULL);
    gtm_metrics_sample(m, (double)held, "state", "held", NULL);
    gtm_metrics_gauge(m, "gtm_emergency_unaudited", (double)unaudited,
                      "Emergency overrides that wait for their entry in the audit chain.");
    gtm_metrics_gauge(m, "gtm_emergency_unreached_nodes", (double)unreached,
                      "Nodes to which this node could not send an emergency override.");
}
