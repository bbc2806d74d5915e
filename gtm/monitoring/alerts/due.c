/* SPDX-License-Identifier: Apache-2.0
 *
 * Routes, and what each receiver lacks. See decide.h.
 */
#include "gtm/monitoring/alerts/decide_int.h"

#include "gtm/base/backoff.h"

#include <string.h>

#define HOLD_MIN_MS        1000u
#define HOLD_MAX_MS        300000u
#define PAUSE_MAX_MS       60000u
#define RETRY_AFTER_MAX_MS 900000u

/* --- routes --- */

struct alert__what alert__what_of(const struct alert *alert, char ret_subject[ALERT_TEXT_BYTES])
{
    size_t len = strlen(alert->subject), tail = strlen(ALERT__STORM_WORDS);
    memcpy(ret_subject, alert->subject, len + 1);
    if (alert->members && len >= tail)
        ret_subject[len - tail] = '\0';
    return (struct alert__what){alert->name, ret_subject, alert->severity};
}

static bool any_fits(char *const *patterns, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (alert_fits(patterns[i], name))
            return true;
    return false;
}

bool alert__matches(const struct gtm_alert_route *route, const struct alert__what *what)
{
    int severity = route->severity == GTM_ALERT_INFO ? GTM_ALERT_NOTE : (int)route->severity;
    /* A note that is asked for by its name is meant. */
    bool severe = route->has_severity ? (int)what->severity == severity
                                      : what->severity != GTM_PROBLEM_NOTE || route->names_count;
    return severe &&
           (!route->names_count || any_fits(route->names, route->names_count, what->name)) &&
           !any_fits(route->except, route->except_count, what->name) &&
           (!route->subject || alert_fits(route->subject, what->subject));
}

bool alert__wait(const struct gtm_intent *intent, const struct alert__what *what,
                 uint64_t *ret_wait_ms)
{
    bool any = false;
    *ret_wait_ms = 0;
    for (size_t r = 0; r < intent->alerts_count; r++) {
        const struct gtm_alert_route *route = &intent->alerts[r];
        if ((!any || route->wait_ms < *ret_wait_ms) && alert__matches(route, what)) {
            *ret_wait_ms = route->wait_ms;
            any = true;
        }
    }
    return any;
}

uint64_t alert__hold_ms(uint64_t wait_ms)
{
    return 3 * wait_ms < HOLD_MIN_MS   ? HOLD_MIN_MS
           : 3 * wait_ms > HOLD_MAX_MS ? HOLD_MAX_MS
                                       : 3 * wait_ms;
}

unsigned alert__rank(const struct alert_here *here, const char *but)
{
    const char *name;
    void *value;
    unsigned rank = 0;
    for (size_t it = 0; gtm_map_next(here->alive, &it, &name, &value);)
        rank += strcmp(name, here->node) < 0 && !(but && strcmp(name, but) == 0);
    return rank;
}

/* --- what a receiver should know --- */

/* How often the routes have wanted it told by now; -1: none of them has it with this receiver. */
static int times_due(const struct alert *alert, const struct gtm_receiver *receiver,
                     const struct alert_here *here)
{
    char subject[ALERT_TEXT_BYTES];
    const struct alert__what what = alert__what_of(alert, subject);
    int most = -1;
    for (size_t r = 0; r < here->intent->alerts_count; r++) {
        const struct gtm_alert_route *route = &here->intent->alerts[r];
        for (size_t i = 0; i < route->to_count; i++) {
            const struct gtm_receiver *to = &route->to[i];
            if (strcmp(to->id, receiver->id) != 0 || !alert__matches(route, &what))
                continue;
            int64_t age_ms = here->now_ms - alert->since_ms - (int64_t)route->wait_ms;
            int times = age_ms >= (int64_t)to->after_ms;
            /* Alertmanager repeats by its own routing. */
            for (size_t k = 0; to->format != GTM_ALERT_ALERTMANAGER && k < route->escalate_count;
                 k++)
                times += route->escalate_ms[k] > to->after_ms &&
                         age_ms >= (int64_t)route->escalate_ms[k];
            most = times > most ? times : most;
        }
    }
    return most;
}

/* Whoever hears of a cause is spared what follows from it. */
static bool follows_from_told(const struct alert_book *book, const struct alert *alert,
                              const struct gtm_receiver *to, const struct alert_here *here)
{
    const struct alert *cause = alert->cause[0] ? alert_find(book, alert->cause) : NULL;
    return cause && times_due(cause, to, here) > 0;
}

static bool is_about(const struct alert *alert, const char *label)
{
    static const char prefix[] = "receiver/";
    return strcmp(alert->name, "AlertNotDelivered") == 0 &&
           strncmp(alert->subject, prefix, strlen(prefix)) == 0 &&
           strcmp(alert->subject + strlen(prefix), label) == 0;
}

static int wanted_level(const struct alert_book *book, const struct alert *alert,
                        const struct gtm_receiver *to, const char *label,
                        const struct alert_here *here)
{
    int level = alert_level(alert, to->id);
    if (alert->ended_ms)
        return level ? ALERT_RESOLVED : ALERT_UNTOLD;
    if (alert->acked_ms)
        return level && to->format != GTM_ALERT_ALERTMANAGER ? ALERT_ACKNOWLEDGED : ALERT_UNTOLD;
    if (is_about(alert, label) ||
        alert_silenced(book, alert->name, alert->subject, alert->members != NULL, here->now_ms) ||
        (level < ALERT_FIRING && follows_from_told(book, alert, to, here)))
        return ALERT_UNTOLD;
    int times = times_due(alert, to, here);
    return times > 0 ? ALERT_FIRING + times - 1 : ALERT_UNTOLD;
}

/* --- whose turn it is --- */

static bool is_our_turn(const struct alert *alert, const struct alert_told *told,
                        const struct alert_here *here)
{
    bool ours = strcmp(alert->keeper, here->node) == 0;
    bool kept = !ours && gtm_map_get(here->alive, alert->keeper);
    /* An old book must not wake anybody: some living node has to stand for it. */
    if (told->wanted < ALERT_ACKNOWLEDGED && !alert->seen_ms && !kept)
        return false;
    uint64_t turn = ours ? 0 : (kept ? 1u : 0u) + alert__rank(here, alert->keeper);
    return here->mono_ms >= told->wanted_ms + turn * ALERT_TURN_MS;
}

static void consider(struct alert *alert, int wanted, const char *receiver,
                     const struct alert_here *here, struct alert_due *due)
{
    int level = alert_level(alert, receiver);
    struct alert_told *told = wanted ? alert_told(alert, receiver) : NULL;
    for (size_t i = 0; !wanted && i < alert->told_count; i++)
        if (strcmp(alert->told[i].receiver, receiver) == 0)
            alert->told[i].wanted = ALERT_UNTOLD; /* turns count anew after a silence */
    if (!told)
        return;
    bool crossed = wanted <= level && told->fired_ms && told->calmed_ms &&
                   (wanted == ALERT_RESOLVED
                        ? told->fired_ms >= told->calmed_ms
                        : wanted < ALERT_ACKNOWLEDGED && told->calmed_ms >= told->fired_ms);
    if (told->wanted != wanted || told->crossed != crossed) {
        told->wanted = wanted;
        told->crossed = crossed;
        told->wanted_ms = here->mono_ms;
    }
    if (wanted <= level && !crossed)
        return;
    due->lacking += wanted < ALERT_ACKNOWLEDGED;
    if (wanted <= told->refused || due->count == ALERT_BATCH_MAX || !is_our_turn(alert, told, here))
        return;
    struct alert_notice *notice = &due->notices[due->count++];
    *notice = (struct alert_notice){.after_ms = alert->after_ms, .level = wanted};
    memcpy(notice->id, alert->id, sizeof(notice->id));
}

void alert_due(struct alert_book *book, const struct gtm_receiver *to, const char *label,
               const struct alert_here *here, struct alert_due *ret)
{
    ret->count = ret->lacking = 0;
    for (int round = 0; round <= GTM_PROBLEM_SEVERITIES; round++)
        for (size_t i = 0; i < book->count; i++) {
            struct alert *alert = book->alerts[i];
            bool calm = alert->ended_ms || alert->acked_ms;
            if (round == (calm ? GTM_PROBLEM_SEVERITIES : (int)alert->severity))
                consider(alert, wanted_level(book, alert, to, label, here), to->id, here, ret);
        }
}

void alert_sent(struct alert_book *book, const char *receiver, const struct alert_notice *notice,
                enum alert_outcome outcome, int64_t now_ms)
{
    struct alert *alert = alert_find(book, notice->id);
    struct alert_told *told = alert ? alert_told(alert, receiver) : NULL;
    if (!told || outcome == ALERT_NOT_SENT)
        return;
    bool earlier = alert->after_ms != notice->after_ms;
    if (outcome == ALERT_REFUSED) {
        told->refused = earlier ? told->refused : notice->level;
        return;
    }
    struct alert_told word = *told;
    word.level = outcome == ALERT_TAKEN ? notice->level : ALERT_TRIED;
    /* After the other, whatever the clocks say. */
    if (word.level == ALERT_RESOLVED)
        word.calmed_ms = now_ms > told->fired_ms ? now_ms : told->fired_ms + 1;
    else if (word.level >= ALERT_FIRING && word.level < ALERT_ACKNOWLEDGED)
        word.fired_ms = now_ms > told->calmed_ms ? now_ms : told->calmed_ms + 1;
    if (alert_learn(alert, &word, earlier))
        book->unsaved = true;
}

uint64_t alert_pause_ms(unsigned failures, uint64_t retry_after_ms, uint32_t chance)
{
    uint64_t ms = gtm_backoff_ms(500, PAUSE_MAX_MS, failures, chance);
    uint64_t told_ms = retry_after_ms < RETRY_AFTER_MAX_MS ? retry_after_ms : RETRY_AFTER_MAX_MS;
    /* Never before the time that was told: what chance would take off is added. */
    return ms > told_ms ? ms : 2 * told_ms - gtm_jitter_ms(told_ms, chance);
}
