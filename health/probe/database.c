/* SPDX-License-Identifier: Apache-2.0
 *
 * See database.h.
 */
#include "health/probe/database.h"

#include "gtm/base/buf.h"
#include "gtm/base/mem.h"
#include "gtm/model/flags.h"
#include "health/probe/spec_int.h"

#include <stdio.h>
#include <string.h>

#define RECORD_PAGES 4 /* that an unfinished record at the end of the log is taken to span */

/* --- settings --- */

struct health_database *health_database_new(const struct gtm_monitor *m)
{
    struct health_database *d = gtm_calloc(1, sizeof(*d));
    struct gtm_error err = {0};
    if (!d)
        return NULL;
    d->role = m->role == GTM_MONITOR_WRITABLE ? GTM_MONITOR_PRIMARY : m->role;
    d->max_lag_ms = (int64_t)m->max_lag_ms;
    if (m->login.password_file)
        d->password = gtm_http_password_read(m->login.password_file, &err);
    if (gtm_strdup_optional(&d->trouble,
                            m->login.password_file && !d->password ? err.text : NULL) &&
        gtm_strdup_optional(&d->user, m->login.user) &&
        gtm_strdup_optional(&d->name, m->database) && gtm_strdup_optional(&d->query, m->query) &&
        gtm_strdup_optional(&d->answer, m->expect_answer) &&
        gtm_strdup_optional(&d->cert_file, m->tls_cert) &&
        gtm_strdup_optional(&d->key_file, m->tls_key))
        return d;
    health_database_free(d);
    return NULL;
}

void health_database_free(struct health_database *d)
{
    if (!d)
        return;
    gtm_http_secret_free(d->password);
    gtm_free(d->user);
    gtm_free(d->name);
    gtm_free(d->query);
    gtm_free(d->answer);
    gtm_free(d->cert_file);
    gtm_free(d->key_file);
    gtm_free(d->trouble);
    gtm_free(d);
}

/* The files of the client certificate are compared by the spec's trust. */
bool health_database_equal(const struct health_database *a, const struct health_database *b)
{
    bool (*same)(const char *, const char *) = health__spec_same_text;
    if (!a || !b)
        return a == b;
    return a->role == b->role && a->max_lag_ms == b->max_lag_ms && same(a->user, b->user) &&
           same(a->password, b->password) && same(a->name, b->name) && same(a->query, b->query) &&
           same(a->answer, b->answer) && same(a->trouble, b->trouble);
}

bool health_database_asks(const struct health_database *d)
{
    return d->user || d->password || d->name || d->query || d->role || d->max_lag_ms;
}

/* An adaptive monitor waits out a short stall, so the server must not give up before it. */
unsigned health_database_limit_ms(const struct health_rules *rules)
{
    return rules->timeout_ms + (rules->adaptive ? GTM_MONITOR_SILENCE_MS : 0);
}

void health_facts_value(struct health_facts *facts, const struct health_database *d,
                        const char *text, size_t len)
{
    int shown = len < HEALTH_VALUE_BYTES ? (int)len : HEALTH_VALUE_BYTES - 1;
    facts->has_value = true;
    facts->as_expected = d->answer && strlen(d->answer) == len && !memcmp(d->answer, text, len);
    snprintf(facts->value, sizeof(facts->value), "%.*s", shown, text);
}

/* --- lag --- */

static bool has_reached(const struct health_facts *facts, uint64_t goal)
{
    /* A standby cannot apply half a record, and an idle primary may keep the rest for long. */
    return facts->position >= goal ||
           (facts->page_bytes && goal % facts->page_bytes == 0 &&
            goal - facts->position < (uint64_t)facts->page_bytes * RECORD_PAGES);
}

static void drop_mark(struct health_lag *lag, unsigned at)
{
    lag->marks_count--;
    memmove(lag->marks + at, lag->marks + at + 1, (lag->marks_count - at) * sizeof(*lag->marks));
}

/* A full list loses the mark whose neighbours are closest in time, which costs the least. */
static void add_mark(struct health_lag *lag, struct health_mark mark)
{
    struct health_mark *marks = lag->marks;
    const struct health_mark *last = lag->marks_count ? &marks[lag->marks_count - 1] : NULL;
    if (!mark.position || (last && mark.position <= last->position))
        return;
    if (last && mark.ms < last->ms)
        mark.ms = last->ms;
    if (lag->marks_count == HEALTH_LAG_MARKS) {
        unsigned best = 1;
        for (unsigned i = 2; i + 1 < HEALTH_LAG_MARKS; i++)
            if (marks[i + 1].ms - marks[i - 1].ms < marks[best + 1].ms - marks[best - 1].ms)
                best = i;
        drop_mark(lag, best);
    }
    marks[lag->marks_count++] = mark;
}

static void update_marks(struct health_lag *lag, const struct health_facts *facts,
                         const struct health_others *others)
{
    uint64_t end = others->furthest.position;
    end = facts->offered > end ? facts->offered : end;
    /* What lies beyond the standby's own primary was seen of a clone, and will never come. */
    while (others->own_primary && lag->marks_count &&
           lag->marks[lag->marks_count - 1].position > end)
        lag->marks_count--;
    add_mark(lag, others->furthest);
    if (facts->streams && lag->has_contact)
        add_mark(lag, (struct health_mark){facts->offered, lag->contact_ms});
    while (lag->marks_count && has_reached(facts, lag->marks[0].position)) {
        if (!lag->has_fresh || lag->marks[0].ms > lag->fresh_ms)
            lag->fresh_ms = lag->marks[0].ms;
        lag->has_fresh = true;
        drop_mark(lag, 0);
    }
    if (!lag->marks_count) {
        lag->has_fresh = lag->has_contact;
        lag->fresh_ms = lag->contact_ms;
    }
}

/* The lag counts from the time up to which the standby is known to have everything. */
static int64_t current_until_ms(const struct health_lag *lag, int64_t interval_ms)
{
    if (!lag->marks_count)
        return lag->contact_ms;
    /* The first write that it lacks was made between fresh_ms and the first mark. These are an
     * interval apart, unless checks have failed in between, and such a gap counts as lag. */
    int64_t ms = lag->fresh_ms + interval_ms;
    ms = lag->marks[0].ms < ms ? lag->marks[0].ms : ms;
    return lag->contact_ms < ms ? lag->contact_ms : ms;
}

/* Two things each measure the lag, and the smaller counts. The age of the last commit is exact
 * while the primary writes, but grows while it is idle. The time since the standby had all that was
 * known stays 0 then, and grows when the standby stops applying or loses its upstream. */
int64_t health_lag_update(struct health_lag *lag, const struct health_facts *facts,
                          const struct health_others *others, int64_t now_ms)
{
    if (facts->role == GTM_MONITOR_PRIMARY) {
        *lag = (struct health_lag){
            .has_contact = true, .has_fresh = true, .contact_ms = now_ms, .fresh_ms = now_ms};
        return 0;
    }
    if (facts->states_lag)
        return facts->streams ? facts->stated_lag_ms : HEALTH_LAG_UNKNOWN;
    if (facts->history && facts->history != lag->history) {
        lag->history = facts->history;
        lag->marks_count = 0;
    }
    if (facts->position < lag->position) { /* it was restored from an older copy */
        lag->has_fresh = false;
        lag->has_contact = false;
    }
    lag->position = facts->position;
    if (facts->streams && others->upstream_lag_ms != HEALTH_LAG_UNKNOWN) {
        int64_t behind_ms = others->upstream_lag_ms;
        lag->has_contact = true;
        lag->contact_ms = now_ms - (facts->silent_ms > behind_ms ? facts->silent_ms : behind_ms);
    }
    update_marks(lag, facts, others);
    int64_t lag_ms = lag->has_contact && lag->has_fresh
                         ? now_ms - current_until_ms(lag, others->interval_ms)
                         : HEALTH_LAG_UNKNOWN;
    if (facts->has_commit && facts->commit_age_ms < lag_ms)
        lag_ms = facts->commit_age_ms;
    return lag_ms > 0 ? lag_ms : 0;
}

/* --- judging --- */

static bool judge_lag(const struct health_database *d, const struct health_facts *facts,
                      int64_t lag_ms, struct gtm_buf *text)
{
    if (!d->max_lag_ms || facts->role == GTM_MONITOR_PRIMARY)
        return true;
    if (lag_ms == HEALTH_LAG_UNKNOWN)
        gtm_buf_adds(text, ", lag unknown");
    else
        gtm_buf_addf(text, ", lag %.1f s", (double)lag_ms / 1000);
    if (lag_ms > d->max_lag_ms)
        gtm_buf_addf(text, ", wanted at most %g s", (double)d->max_lag_ms / 1000);
    if (!facts->streams || facts->silent_ms)
        gtm_buf_adds(text, facts->streams ? "; its upstream is silent" : "; it has no upstream");
    return lag_ms <= d->max_lag_ms;
}

static bool judge_value(const struct health_database *d, const struct health_facts *facts,
                        struct gtm_buf *text)
{
    if (!d->query)
        return true;
    if (facts->has_value)
        gtm_buf_addf(text, "; the query gave \"%s\"", facts->value);
    else
        gtm_buf_adds(text, "; the query gave no value");
    if (d->answer && !facts->as_expected)
        gtm_buf_addf(text, ", wanted \"%.48s\"", d->answer);
    return !d->answer || facts->as_expected;
}

void health_database_judge(const struct health_database *d, const struct health_facts *facts,
                           int64_t lag_ms, struct health_outcome *outcome)
{
    static const char *const roles[] = {"the server answers", "primary", "standby"};
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, roles[facts->role]);
    if (d->role && d->role != facts->role) {
        /* Other nodes read this text: see policy_reports_other_role. */
        gtm_buf_addf(&text, ", wanted a %s", roles[d->role]);
        outcome->result = HEALTH_RESULT_ROLE;
    } else {
        bool good = judge_lag(d, facts, lag_ms, &text) && judge_value(d, facts, &text);
        outcome->result = good ? HEALTH_RESULT_OK : HEALTH_RESULT_ANSWER;
    }
    outcome->text = gtm_buf_take(&text);
}
