/* SPDX-License-Identifier: Apache-2.0
 *
 * What the ledger tells others, and people. See kept.h.
 */
#include "gtm/base/log.h"
#include "gtm/traffic/publish/kept_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SHUNNED       (POLICY_VERSION_SUSPECT | POLICY_VERSION_WANTED)
#define SUBJECT_BYTES (KEPT__NAME_MAX + 16)
#define NOUN_BYTES    48
#define HINT_BYTES    256
#define TRY_AGAIN     "gtmctl reload on this node tries it again"

/* --- revisions --- */

/* A copy, so that nobody holds the lock while he tells. */
static struct policy_thing thing_of(struct gtm_kept *kept, enum gtm_kept_kind kind)
{
    struct policy_thing thing = {0};
    if (!kept)
        return thing;
    pthread_mutex_lock(&kept->lock);
    const struct kept__entry *entry = kept__entry(kept, kind, NULL, false);
    if (entry)
        thing = entry->thing;
    pthread_mutex_unlock(&kept->lock);
    return thing;
}

struct gtm_kept_revisions gtm_kept_revisions(struct gtm_kept *kept)
{
    struct policy_thing thing = thing_of(kept, GTM_KEPT_REVISION);
    const struct policy_version *served = policy_version_with(&thing, POLICY_VERSION_IN_FORCE);
    struct gtm_kept_revisions ret = {.served = served ? served->rev : 0};
    for (unsigned i = 0; i < thing.count; i++)
        if ((thing.versions[i].flags & SHUNNED) == SHUNNED && thing.versions[i].rev > ret.shunned)
            ret.shunned = thing.versions[i].rev;
    return ret;
}

static const char *word_of(const struct policy_version *v)
{
    return v->flags & POLICY_VERSION_SUSPECT    ? "suspect"
           : v->flags & POLICY_VERSION_EARNED   ? "good"
           : v->flags & POLICY_VERSION_IN_FORCE ? "probation"
           : v->flags & POLICY_VERSION_SERVED   ? "kept"
                                                : NULL;
}

const char *gtm_kept_word(struct gtm_kept *kept, int64_t rev)
{
    struct policy_thing thing = thing_of(kept, GTM_KEPT_REVISION);
    for (unsigned i = 0; i < thing.count; i++)
        if (thing.versions[i].rev == rev)
            return word_of(&thing.versions[i]);
    return NULL;
}

bool gtm_kept_needs(struct gtm_kept *kept, int64_t rev)
{
    struct policy_thing thing = thing_of(kept, GTM_KEPT_REVISION);
    for (unsigned i = 0; i < thing.count; i++)
        if (thing.versions[i].rev == rev && thing.versions[i].flags & POLICY_VERSION_COPY)
            return true;
    return false;
}

/* --- words --- */

const char *kept__death_words(const struct policy_version *suspect, char out[KEPT__WORDS_BYTES])
{
    const struct policy_death *death = &suspect->death;
    const char *signal = sigabbrev_np(death->signal);
    char how[48], died[GTM_TIME_TEXT_BYTES], loaded[GTM_TIME_TEXT_BYTES];
    if (death->end == POLICY_END_CRASH)
        snprintf(how, sizeof(how), "died of SIG%s at", signal ? signal : "?");
    else
        snprintf(how, sizeof(how), "was killed again%s, after",
                 death->end == POLICY_END_MEMORY ? " as memory ran out" : " while loading");
    snprintf(out, KEPT__WORDS_BYTES, "gtmd loaded it at %s and %s %s",
             gtm_time_format(suspect->since_ms, loaded), how, gtm_time_format(death->at_ms, died));
    return out;
}

/* "zone/example.com" of example.com.zone. */
static const char *subject_of(const struct kept__entry *entry, char out[SUBJECT_BYTES])
{
    const struct kept__kind *kind = &kept__kinds[entry->kind];
    const char *suffix = kind->name ? NULL : strrchr(entry->name, '.');
    snprintf(out, SUBJECT_BYTES, "%s%.*s", kind->subject, suffix ? (int)(suffix - entry->name) : 0,
             entry->name);
    return out;
}

static const char *noun_of(const struct kept__entry *entry, const struct policy_version *v,
                           char out[NOUN_BYTES])
{
    if (v->rev)
        snprintf(out, NOUN_BYTES, "revision %" PRId64, v->rev);
    else
        snprintf(out, NOUN_BYTES, "the new %s", kept__kinds[entry->kind].noun);
    return out;
}

static const char *instead_of(const struct kept__entry *entry, char out[KEPT__WORDS_BYTES])
{
    const struct policy_version *v = policy_version_with(&entry->thing, POLICY_VERSION_IN_FORCE);
    char noun[NOUN_BYTES], time[GTM_TIME_TEXT_BYTES];
    if (!v)
        return "this node has no earlier version, and runs without it";
    if (v->rev)
        snprintf(out, KEPT__WORDS_BYTES, "%s is served", noun_of(entry, v, noun));
    else
        snprintf(out, KEPT__WORDS_BYTES, "the version of %s is served",
                 gtm_time_format(v->since_ms, time));
    return out;
}

void kept__log_suspect(const struct kept__entry *entry, const struct policy_version *suspect)
{
    char subject[SUBJECT_BYTES], noun[NOUN_BYTES], why[KEPT__WORDS_BYTES], now[KEPT__WORDS_BYTES];
    gtm_log(GTM_LOG_ERROR, "probation",
            suspect->flags & POLICY_VERSION_WANTED ? "this node steps back"
                                                   : "this node died of what it only tried",
            gtm_kv_str("subject", subject_of(entry, subject)),
            gtm_kv_str("suspect", noun_of(entry, suspect, noun)),
            gtm_kv_str("why", kept__death_words(suspect, why)),
            gtm_kv_str("instead", instead_of(entry, now)));
}

static const char *hint_of(const struct kept__entry *entry, bool all, char out[HINT_BYTES])
{
    const struct policy_version *v = policy_version_with(&entry->thing, POLICY_VERSION_IN_FORCE);
    if (entry->kind != GTM_KEPT_REVISION)
        return "change the file, or restore the previous one; if it was not the cause, " TRY_AGAIN;
    if (!v)
        return "apply another revision, or gtmctl rollback --to REVISION; if it was not the "
               "cause, " TRY_AGAIN;
    snprintf(out, HINT_BYTES, "%sgtmctl rollback --to %" PRId64 "; if it was not the cause, %s",
             all ? "no node serves it: " : "apply another revision, or ", v->rev, TRY_AGAIN);
    return out;
}

static void tell_shunned(const struct kept__entry *entry, const struct policy_version *suspect,
                         bool all, struct gtm_problem_list *list)
{
    char subject[SUBJECT_BYTES], hint[HINT_BYTES], noun[NOUN_BYTES];
    char why[KEPT__WORDS_BYTES], now[KEPT__WORDS_BYTES];
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "SteppedBack",
                                          subject_of(entry, subject), hint_of(entry, all, hint),
                                          suspect->death.at_ms},
                    "%s is quarantined: %s; %s", noun_of(entry, suspect, noun),
                    kept__death_words(suspect, why), instead_of(entry, now));
}

/* The one that came last. */
static const struct policy_version *shunned_of(const struct policy_thing *thing)
{
    const struct policy_version *last = NULL;
    for (unsigned i = 0; i < thing->count; i++)
        if ((thing->versions[i].flags & SHUNNED) == SHUNNED &&
            (!last || thing->versions[i].load > last->load))
            last = &thing->versions[i];
    return last;
}

void gtm_kept_problems(struct gtm_kept *kept, bool all, struct gtm_problem_list *list)
{
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    const struct kept__entry *entry;
    if (!kept)
        return;
    pthread_mutex_lock(&kept->lock);
    for (size_t it = 0; (entry = kept__next(kept, &it)) != NULL;) {
        const struct policy_version *suspect = shunned_of(&entry->thing);
        if (suspect)
            tell_shunned(entry, suspect, all, list);
    }
    if (kept->fault.code)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "CannotStepBack", "data_dir",
                                  "free disk space in data_dir, or let gtmd's user write to "
                                  "everything in it; gtmd retries automatically",
                                  kept->fault_ms},
            "after a crash this node would load the same change again: %s",
            gtm_error_format(&kept->fault, why, sizeof(why)));
    pthread_mutex_unlock(&kept->lock);
}

static void add_intents(struct gtm_json *list, const struct kept__entry *entry)
{
    for (unsigned i = 0; i < entry->thing.count; i++) {
        const struct policy_version *v = &entry->thing.versions[i];
        char print[17], words[KEPT__WORDS_BYTES];
        if (!word_of(v))
            continue;
        struct gtm_json *item = gtm_json_append_object(list);
        snprintf(print, sizeof(print), "%016" PRIx64, v->print);
        gtm_json_add_i64(item, "rev", v->rev);
        gtm_json_add_str(item, "print", print);
        gtm_json_add_str(item, "state", word_of(v));
        gtm_json_add_bool(item, "in_force", v->flags & POLICY_VERSION_IN_FORCE);
        gtm_json_add_time(item, "since", v->since_ms);
        gtm_json_add_str(item, "death",
                         v->flags & POLICY_VERSION_SUSPECT ? kept__death_words(v, words) : NULL);
    }
}

struct gtm_json *gtm_kept_json(struct gtm_kept *kept)
{
    struct gtm_json *root = gtm_json_object(), *intents = gtm_json_add_array(root, "intents");
    int64_t stepped_back = 0, on_probation = 0;
    const struct kept__entry *entry;
    if (kept)
        pthread_mutex_lock(&kept->lock);
    for (size_t it = 0; kept && (entry = kept__next(kept, &it)) != NULL;) {
        const struct policy_version *v =
            policy_version_with(&entry->thing, POLICY_VERSION_IN_FORCE);
        stepped_back += shunned_of(&entry->thing) != NULL;
        on_probation += v && !(v->flags & POLICY_VERSION_EARNED);
        if (!entry->thing.flows)
            add_intents(intents, entry);
    }
    if (kept)
        pthread_mutex_unlock(&kept->lock);
    gtm_json_add_i64(root, "stepped_back", stepped_back);
    gtm_json_add_i64(root, "on_probation", on_probation);
    return root;
}
