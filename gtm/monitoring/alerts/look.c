/* SPDX-License-Identifier: Apache-2.0
 *
 * From problems to alerts: waiting, storms, causes, ends. See decide.h.
 */
#include "gtm/monitoring/alerts/decide_int.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define FORGET_MS   600000u              /* a problem that is gone; longer than any hold */
#define CAUSE_MS    5000u                /* a lost primary is known so long after its symptoms */
#define STORM_NAMES 8                    /* subjects that a storm's detail names */
#define FULL        (ALERT_BOOK_MAX / 2) /* from so many that fire, each new one is a storm */

struct sight {
    char id[GTM_ALERT_ID_BYTES];
    uint64_t first_ms, last_ms, wait_ms;
    uint64_t again_ms;  /* it is not told earlier; 0 = it has not come back since first_ms */
    uint64_t caused_ms; /* when it last followed from another; 0 = never */
    bool missed;        /* by the last look */
    uint64_t bare_ms;   /* since when no alert stands for it; 0 = one does */
    /* Of the look under way. */
    const struct gtm_json *problem;
    struct alert__what what;
    struct alert *alert; /* that stands for it, or NULL */
    struct sight *cause;
    char nodes[128];
};

struct alert_sights {
    struct gtm_map *by_id;
};

struct look {
    struct alert_book *book;
    const struct alert_here *here;
    struct gtm_map *by_id;
    struct sight **present;
    size_t count;
};

struct alert_sights *alert_sights_new(void)
{
    struct alert_sights *sights = gtm_calloc(1, sizeof(*sights));
    if (sights && (sights->by_id = gtm_map_new()) != NULL)
        return sights;
    gtm_free(sights);
    return NULL;
}

void alert_sights_free(struct alert_sights *sights)
{
    if (sights)
        gtm_map_free(sights->by_id, gtm_free);
    gtm_free(sights);
}

/* --- what is there --- */

static struct alert__what what_of(const struct gtm_json *problem)
{
    struct alert__what what = {gtm_json_str(problem, "name", ""),
                               gtm_json_str(problem, "subject", ""), GTM_PROBLEM_CRITICAL};
    for (int s = 0; s < GTM_PROBLEM_SEVERITIES; s++)
        if (gtm_json_is(problem, "severity", alert_severity_words[s]))
            what.severity = (enum gtm_problem_severity)s;
    return what;
}

static void add_nodes(struct sight *s, const struct gtm_json *nodes)
{
    EACH_ITEM(n, nodes) {
        const char *name = gtm_json_as_str(n);
        size_t len = strlen(s->nodes);
        if (name && len + strlen(name) + 3 <= sizeof(s->nodes))
            snprintf(s->nodes + len, sizeof(s->nodes) - len, "%s%s", len ? ", " : "", name);
    }
}

static struct sight *sight_of(struct look *l, const char *id)
{
    struct sight *s = gtm_map_get(l->by_id, id);
    if (s || !(s = gtm_calloc(1, sizeof(*s))))
        return s;
    memcpy(s->id, id, sizeof(s->id));
    if (gtm_map_put(l->by_id, id, s, NULL) == GTM_OK)
        return s;
    gtm_free(s);
    return NULL;
}

/* False: out of memory. */
static bool see(struct look *l, const struct gtm_json *problem)
{
    const struct alert__what what = what_of(problem);
    char id[GTM_ALERT_ID_BYTES];
    uint64_t wait_ms, now_ms = l->here->mono_ms;
    if (!what.name[0] || !alert__wait(l->here->intent, &what, &wait_ms))
        return true;
    struct sight *s = alert_id(what.name, what.subject, what.severity, id) ? sight_of(l, id) : NULL;
    if (!s)
        return false;
    if (!s->problem) { /* several nodes may have the same to say */
        if (!s->last_ms || (s->missed && now_ms - s->last_ms > alert__hold_ms(wait_ms))) {
            s->first_ms = s->bare_ms = now_ms;
            s->again_ms = 0;
        } else if (s->missed && !s->again_ms) {
            /* An earlier blip must not get a problem told before its cause has been found. */
            uint64_t seen_ms = s->last_ms - s->first_ms;
            uint64_t needed_ms = wait_ms < CAUSE_MS ? wait_ms : CAUSE_MS;
            s->again_ms = now_ms + (needed_ms > seen_ms ? needed_ms - seen_ms : 0);
        }
        s->last_ms = now_ms;
        s->wait_ms = wait_ms;
        s->problem = problem;
        s->what = what;
        s->nodes[0] = '\0';
        l->present[l->count++] = s;
    }
    add_nodes(s, gtm_json_get(problem, "nodes"));
    return true;
}

static bool is_kin(const struct alert *alert, const struct sight *s)
{
    return alert->severity == s->what.severity && strcmp(alert->name, s->what.name) == 0;
}

static void relate(struct look *l, struct sight *s)
{
    const struct gtm_json *because = gtm_json_get(s->problem, "because_of");
    char id[GTM_ALERT_ID_BYTES];
    s->alert = NULL;
    for (size_t i = 0; i < l->book->count && !s->alert; i++) {
        struct alert *a = l->book->alerts[i];
        if (!a->ended_ms && (strcmp(a->id, s->id) == 0 ||
                             (a->members && is_kin(a, s) && strstr(a->members, s->id))))
            s->alert = a;
    }
    s->bare_ms = s->alert ? 0 : s->bare_ms ? s->bare_ms : l->here->mono_ms;
    s->cause = NULL;
    if (gtm_json_type(because) == GTM_JSON_OBJECT &&
        alert_id(gtm_json_str(because, "name", ""), gtm_json_str(because, "subject", ""),
                 GTM_PROBLEM_CRITICAL, id))
        s->cause = gtm_map_get(l->by_id, id);
    if (s->cause && (!s->cause->problem || s->cause == s))
        s->cause = NULL;
    s->caused_ms = s->cause ? l->here->mono_ms : s->caused_ms;
}

/* --- beginning --- */

static void touch(struct look *l, struct alert *alert)
{
    alert->changed_ms =
        l->here->now_ms > alert->changed_ms ? l->here->now_ms : alert->changed_ms + 1;
    ALERT_COPY(alert->keeper, l->here->node);
    l->book->unsaved = true;
}

static bool is_silenced(const struct look *l, const struct sight *s)
{
    return alert_silenced(l->book, s->what.name, s->what.subject, false, l->here->now_ms) != NULL;
}

/* Do the same people hear of both? Only then may one alert stand for them. */
static bool same_routes(const struct look *l, const struct alert__what *a,
                        const struct alert__what *b)
{
    const struct gtm_intent *intent = l->here->intent;
    if (a->severity != b->severity || strcmp(a->name, b->name) != 0)
        return false;
    for (size_t r = 0; r < intent->alerts_count; r++)
        if (intent->alerts[r].subject &&
            alert__matches(&intent->alerts[r], a) != alert__matches(&intent->alerts[r], b))
            return false;
    return true;
}

static bool goes_with(const struct look *l, const struct sight *s, const struct sight *other)
{
    return !other->alert && !other->cause == !s->cause && same_routes(l, &s->what, &other->what) &&
           !is_silenced(l, other);
}

static struct alert *begin(struct look *l, const struct sight *s, const char *subject)
{
    char id[GTM_ALERT_ID_BYTES];
    if (!alert_id(s->what.name, subject, s->what.severity, id))
        return NULL;
    struct alert *alert = alert_find(l->book, id);
    if (alert && !alert->ended_ms)
        return alert;
    int64_t after_ms = alert ? alert->ended_ms : 0;
    if (!(alert = alert_add(l->book, id)))
        return NULL;
    ALERT_COPY(alert->name, s->what.name);
    ALERT_COPY(alert->subject, subject);
    alert->severity = s->what.severity;
    alert->after_ms = after_ms;
    alert->since_ms = l->here->now_ms - (int64_t)s->wait_ms;
    touch(l, alert);
    return alert;
}

static void join_storm(struct look *l, struct alert *storm, const struct sight *s)
{
    struct gtm_buf members = {0};
    gtm_buf_adds(&members, storm->members ? storm->members : "");
    for (size_t i = 0; i < l->count; i++) {
        struct sight *other = l->present[i];
        if (!goes_with(l, s, other))
            continue;
        if (members.len < (size_t)(GTM_PROBLEMS_MAX - 1) * GTM_ALERT_ID_BYTES)
            gtm_buf_addf(&members, "%s ", other->id);
        other->alert = storm;
    }
    char *text = gtm_buf_take(&members);
    if (text) {
        gtm_free(storm->members);
        storm->members = text;
    }
    touch(l, storm);
}

static void open_alert(struct look *l, struct sight *s)
{
    struct alert *storm = NULL;
    char subject[ALERT_TEXT_BYTES];
    size_t alike = 0, firing = 0;
    for (size_t i = 0; i < l->book->count; i++) {
        struct alert *a = l->book->alerts[i];
        firing += !a->ended_ms;
        if (a->ended_ms || !is_kin(a, s) || !a->cause[0] != !s->cause ||
            l->here->now_ms - a->since_ms - (int64_t)s->wait_ms > ALERT_STORM_MS)
            continue;
        const struct alert__what what = alert__what_of(a, subject);
        if (!same_routes(l, &what, &s->what))
            continue;
        alike++;
        storm = a->members && !a->acked_ms ? a : storm;
    }
    for (size_t i = 0; i < l->count; i++)
        alike += goes_with(l, s, l->present[i]);
    if (!storm && alike <= ALERT_SINGLES_MAX && firing < FULL) {
        s->alert = begin(l, s, s->what.subject);
        return;
    }
    alert_copy(subject, sizeof(subject) - strlen(ALERT__STORM_WORDS), s->what.subject);
    memcpy(subject + strlen(subject), ALERT__STORM_WORDS, sizeof(ALERT__STORM_WORDS));
    storm = storm ? storm : begin(l, s, subject);
    if (storm)
        join_storm(l, storm, s);
}

static bool is_ripe(const struct look *l, const struct sight *s, uint64_t turn_ms)
{
    uint64_t ripe_ms = s->first_ms + s->wait_ms;
    ripe_ms = s->bare_ms > ripe_ms ? s->bare_ms : ripe_ms;
    ripe_ms = s->again_ms > ripe_ms ? s->again_ms : ripe_ms;
    /* A cause that is about to be told comes first; one that is silenced keeps this one quiet. */
    bool cause_comes = s->cause && !s->cause->alert && s->cause->wait_ms <= s->wait_ms;
    return !s->alert && !cause_comes && l->here->mono_ms >= ripe_ms + turn_ms;
}

/* --- what goes on --- */

static void describe(struct alert *alert, const struct sight *s)
{
    ALERT_COPY(alert->title, gtm_json_str(s->problem, "title", s->what.name));
    ALERT_COPY(alert->detail, gtm_json_str(s->problem, "detail", ""));
    gtm_diag_hide_placed(alert->detail); /* receivers cannot read this host's files */
    ALERT_COPY(alert->hint, gtm_json_str(s->problem, "hint", ""));
    ALERT_COPY(alert->nodes, s->nodes);
}

static void describe_storm(const struct look *l, struct alert *storm, size_t count)
{
    struct gtm_buf text = {0};
    size_t named = 0;
    gtm_buf_addf(&text, "%s, and %zu more like it", storm->title, count - 1);
    ALERT_COPY(storm->title, text.data);
    gtm_buf_clear(&text);
    for (size_t i = 0; i < l->count && named < STORM_NAMES; i++)
        if (l->present[i]->alert == storm)
            gtm_buf_addf(&text, "%s%s", named++ ? ", " : "", l->present[i]->what.subject);
    if (count > named)
        gtm_buf_addf(&text, " and %zu more (gtmctl problems)", count - named);
    gtm_buf_addf(&text, "; the first: %s", storm->detail);
    ALERT_COPY(storm->detail, text.data);
    gtm_buf_fini(&text);
}

/* A problem that left a storm is news when it comes back. */
static void thin_storm(struct look *l, struct alert *storm, uint64_t hold_ms)
{
    char *to = storm->members, id[GTM_ALERT_ID_BYTES] = "";
    size_t len = strlen(storm->members);
    for (size_t at = 0; at + GTM_ALERT_ID_BYTES <= len; at += GTM_ALERT_ID_BYTES) {
        memcpy(id, storm->members + at, GTM_ALERT_ID_BYTES - 1);
        const struct sight *s = gtm_map_get(l->by_id, id);
        if (l->here->mono_ms - (s ? s->last_ms : storm->known_ms) >= (s ? hold_ms : 3 * hold_ms))
            continue;
        memmove(to, storm->members + at, GTM_ALERT_ID_BYTES);
        to += GTM_ALERT_ID_BYTES;
    }
    if (to == storm->members + len)
        return;
    *to = '\0';
    touch(l, storm);
}

/* It follows from another for as long as all its problems do, but for a moment. */
static void renew_cause(struct look *l, struct alert *alert)
{
    const char *cause = alert->cause;
    for (size_t i = 0; i < l->count; i++) {
        const struct sight *s = l->present[i];
        if (s->alert != alert)
            continue;
        if (s->cause && s->cause->alert) {
            cause = s->cause->alert->id;
        } else if (!s->caused_ms || l->here->mono_ms - s->caused_ms > s->wait_ms) {
            cause = "";
            break;
        }
    }
    if (strcmp(cause, alert->cause) == 0)
        return;
    ALERT_COPY(alert->cause, cause);
    touch(l, alert);
}

static void renew(struct look *l, struct alert *alert)
{
    size_t count = 0;
    for (size_t i = 0; i < l->count; i++)
        if (l->present[i]->alert == alert && count++ == 0)
            describe(alert, l->present[i]);
    if (count > 1)
        describe_storm(l, alert, count);
    if (count > 0)
        alert->seen_ms = l->here->mono_ms;
}

/* The keeper ends it: other nodes may never have seen its problem. */
static void keep(struct look *l, struct alert *alert, uint64_t hold_ms)
{
    const struct alert_here *here = l->here;
    /* A node that has just begun has not found its problems yet; one that has just got the store
     * back may not be the only keeper. */
    uint64_t over_ms = alert->seen_ms ? alert->seen_ms + hold_ms : alert->known_ms + 3 * hold_ms;
    if (here->back_ms && here->mono_ms < here->back_ms + ALERT_TURN_MS / 2)
        return;
    if (here->mono_ms >= over_ms) {
        alert->ended_ms = here->now_ms > alert->after_ms ? here->now_ms : alert->after_ms + 1;
        alert->ended_ms = alert->ended_ms > alert->since_ms ? alert->ended_ms : alert->since_ms;
        touch(l, alert);
    } else if (alert->members && alert->seen_ms == here->mono_ms) {
        thin_storm(l, alert, hold_ms);
    }
}

static void tend(struct look *l, struct alert *alert, uint64_t turn_ms)
{
    const struct alert_here *here = l->here;
    char subject[ALERT_TEXT_BYTES];
    const struct alert__what what = alert__what_of(alert, subject);
    uint64_t wait_ms;
    bool routed = alert__wait(here->intent, &what, &wait_ms);
    bool knows = !here->blind_ms || !routed || alert->since_ms + (int64_t)wait_ms >= here->blind_ms;
    bool ours = strcmp(alert->keeper, here->node) == 0;
    alert->known_ms = alert->known_ms ? alert->known_ms : here->mono_ms;
    renew(l, alert);
    if (ours || !knows || gtm_map_get(here->alive, alert->keeper))
        alert->orphan_ms = 0;
    else if (!alert->orphan_ms)
        alert->orphan_ms = here->mono_ms;
    if (alert->orphan_ms && here->mono_ms >= alert->orphan_ms + ALERT_TURN_MS + turn_ms)
        touch(l, alert);
    if (ours)
        renew_cause(l, alert);
    if (ours && knows)
        keep(l, alert, alert__hold_ms(wait_ms));
}

static void forget(struct look *l)
{
    const char *id;
    void *value;
    for (size_t it = 0; gtm_map_next(l->by_id, &it, &id, &value);) {
        struct sight *s = value;
        s->missed = !s->problem;
        s->problem = NULL;
        if (l->here->mono_ms - s->last_ms > FORGET_MS)
            gtm_free(gtm_map_remove(l->by_id, s->id));
    }
}

void alert_look(struct alert_book *book, struct alert_sights *sights,
                const struct gtm_json *problems, const struct alert_here *here)
{
    struct look l = {book, here, sights->by_id, NULL, 0};
    uint64_t turn_ms = (uint64_t)alert__rank(here, NULL) * ALERT_TURN_MS;
    l.present = problems ? gtm_calloc(gtm_json_count(problems) + 1, sizeof(struct sight *)) : NULL;
    bool whole = l.present != NULL;
    for (const struct gtm_json *p = gtm_json_first(problems); p && whole; p = gtm_json_next(p))
        whole = see(&l, p);
    for (size_t i = 0; whole && i < l.count; i++)
        relate(&l, l.present[i]);
    for (size_t i = 0; whole && i < l.count; i++) {
        struct sight *s = l.present[i];
        if (!s->alert && is_silenced(&l, s))
            s->bare_ms = here->mono_ms; /* turns count from the end of the silence */
        else if (is_ripe(&l, s, turn_ms))
            open_alert(&l, s);
    }
    for (size_t i = 0; whole && i < book->count; i++)
        if (!book->alerts[i]->ended_ms)
            tend(&l, book->alerts[i], turn_ms);
    forget(&l);
    gtm_free(l.present);
    alert_book_sweep(book, here->now_ms);
}
