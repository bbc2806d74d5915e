/* SPDX-License-Identifier: Apache-2.0
 *
 * What the process knows of its trials: limits, counters, and what became of which bytes, so that
 * those who try again by themselves do not burn a processor on the same ones. See trial_int.h.
 */
#include "dns/zone/zonefile.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MARK         "refused" /* in data_dir */
#define VERDICTS     64
#define FAILED_MS    600000
#define BY_CHANCE_MS 30000

struct entry {
    struct gtm__verdict verdict; /* path and files are its own */
    uint64_t until_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool stopping;
static struct {
    const char *program;
    struct gtm__limits limits;
    uint64_t load_cpu_ns;
    uint64_t counts[GTM__OUTCOMES], wall_ns;
    struct gtm_error untried; /* why the last one was not; code 0: it was */
    int64_t untried_ms;
    struct entry *entries[VERDICTS]; /* a ring */
    size_t next;
    char mark[PATH_MAX];  /* "": none is left */
    bool marked, refused; /* before this process; by it */
} all;

static void entry_free(struct entry *e)
{
    if (!e)
        return;
    gtm_free((void *)(uintptr_t)e->verdict.path);
    gtm_map_free(e->verdict.files, gtm_free);
    gtm_free(e);
}

void gtm_trial_setup(const char *program)
{
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < VERDICTS; i++)
        entry_free(all.entries[i]);
    memset(&all, 0, sizeof(all));
    all.program = program;
    stopping = false;
    pthread_mutex_unlock(&lock);
}

const char *gtm__program(void)
{
    return all.program;
}

void gtm_trial_stop(void)
{
    stopping = true;
}

bool gtm__stopping(void)
{
    return stopping;
}

/* --- the mark --- */

void gtm_trial_marks_in(const char *data_dir)
{
    snprintf(all.mark, sizeof(all.mark), "%s/" MARK, data_dir);
    all.marked = access(all.mark, F_OK) == 0;
}

bool gtm_trial_marked(void)
{
    return all.marked;
}

void gtm_trial_started(void)
{
    pthread_mutex_lock(&lock);
    if (all.marked && !all.refused)
        (void)unlink(all.mark);
    pthread_mutex_unlock(&lock);
}

static void leave_mark(void)
{
    struct gtm_error err = {0};
    pthread_mutex_lock(&lock);
    all.refused = true;
    pthread_mutex_unlock(&lock);
    if (all.mark[0] && access(all.mark, F_OK) != 0 &&
        gtm_fs_write_atomic(all.mark, "", 0, 0640, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "trial", "the next start will not be tried", &err);
}

/* --- limits --- */

struct gtm__limits gtm__limits(const struct gtm_node *node)
{
    if (node)
        return (struct gtm__limits){node->trial_time_ms, node->trial_memory_mb};
    pthread_mutex_lock(&lock);
    struct gtm__limits limits = all.limits;
    pthread_mutex_unlock(&lock);
    return limits;
}

void gtm_trial_follow(const struct gtm_node *node)
{
    struct gtm__limits limits = gtm__limits(node);
    pthread_mutex_lock(&lock);
    all.limits = limits;
    pthread_mutex_unlock(&lock);
}

void gtm_trial_note_load(uint64_t cpu_ns)
{
    pthread_mutex_lock(&lock);
    all.load_cpu_ns = cpu_ns > all.load_cpu_ns ? cpu_ns : all.load_cpu_ns;
    pthread_mutex_unlock(&lock);
}

uint64_t gtm__load_cpu_ns(void)
{
    pthread_mutex_lock(&lock);
    uint64_t cpu_ns = all.load_cpu_ns;
    pthread_mutex_unlock(&lock);
    return cpu_ns;
}

/* --- verdicts --- */

/* NULL: out of memory. */
static struct gtm_map *copy_files(const struct gtm_map *files)
{
    struct gtm_map *copy = gtm_map_new();
    const char *path;
    void *sha256;
    for (size_t it = 0; copy && files && gtm_map_next(files, &it, &path, &sha256);) {
        char *own = gtm_strdup(sha256);
        if (own && gtm_map_put(copy, path, own, NULL) == GTM_OK)
            continue;
        gtm_free(own);
        gtm_map_free(copy, gtm_free);
        copy = NULL;
    }
    return copy;
}

void gtm__remember(const struct gtm__verdict *verdict)
{
    struct entry *e = gtm_calloc(1, sizeof(*e));
    if (!e)
        return;
    e->verdict = *verdict;
    e->verdict.path = verdict->path ? gtm_strdup(verdict->path) : NULL;
    e->verdict.files = copy_files(verdict->files);
    e->until_ms = !verdict->why.code ? UINT64_MAX
                                     : gtm_mono_ms(gtm_clock_system()) +
                                           (verdict->by_chance ? BY_CHANCE_MS : FAILED_MS);
    if (e->verdict.files && (e->verdict.path || !verdict->path)) {
        pthread_mutex_lock(&lock);
        struct entry *oldest = all.entries[all.next];
        all.entries[all.next] = e;
        all.next = (all.next + 1) % VERDICTS;
        pthread_mutex_unlock(&lock);
        e = oldest;
    }
    entry_free(e);
}

/* The i-th newest, if it still holds. Under the lock. */
static const struct gtm__verdict *verdict_at(size_t i, struct gtm__limits limits)
{
    const struct entry *e = all.entries[(all.next + VERDICTS - 1 - i) % VERDICTS];
    bool holds = e && gtm_mono_ms(gtm_clock_system()) < e->until_ms &&
                 e->verdict.limits.time_ms == limits.time_ms &&
                 e->verdict.limits.memory_mb == limits.memory_mb;
    return holds ? &e->verdict : NULL;
}

static bool are_the_same(const struct gtm_map *files)
{
    const char *path;
    void *sha256;
    bool same = true;
    for (size_t it = 0; same && gtm_map_next(files, &it, &path, &sha256);) {
        char now[GTM_SHA256_HEX_BYTES] = "", *text = NULL;
        size_t len = 0;
        same = (gtm_fs_read(path, DNS_ZONEFILE_MAX_BYTES, &text, &len, NULL) != GTM_OK ||
                gtm_sha256_hex(text, len, now)) &&
               strcmp(now, sha256) == 0;
        gtm_free(text);
    }
    return same;
}

bool gtm__recall(const char *key, struct gtm__limits limits, struct gtm_error *ret_why)
{
    struct gtm_map *files = NULL;
    struct gtm_error why = {0};
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < VERDICTS && !files; i++) {
        const struct gtm__verdict *v = verdict_at(i, limits);
        if (v && !v->path && strcmp(v->key, key) == 0) {
            files = copy_files(v->files);
            why = v->why;
        }
    }
    pthread_mutex_unlock(&lock);
    bool known = files && are_the_same(files);
    gtm_map_free(files, gtm_free);
    if (known)
        *ret_why = why;
    return known;
}

void gtm__recall_files(struct gtm__limits limits, struct gtm_json *list)
{
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < VERDICTS; i++) {
        const struct gtm__verdict *v = verdict_at(i, limits);
        if (!v || !v->path)
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "path", v->path);
        gtm_json_add_str(one, "sha256", v->key);
        gtm_json_add_str(one, "why", v->why.text);
    }
    pthread_mutex_unlock(&lock);
}

void gtm__forget_files(void)
{
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < VERDICTS; i++)
        if (all.entries[i] && all.entries[i]->verdict.path)
            all.entries[i]->until_ms = 0;
    pthread_mutex_unlock(&lock);
}

/* --- for people --- */

void gtm__count(const struct gtm__run *run, uint64_t wall_ns)
{
    bool untried = run->outcome == GTM__UNTRIED;
    if (untried)
        gtm_log_error(GTM_LOG_WARN, "trial", "taken without a trial", &run->why);
    else if (run->outcome && !stopping)
        gtm_log_error(GTM_LOG_ERROR, "trial", "refused", &run->why);
    if (!untried && run->outcome)
        leave_mark();
    pthread_mutex_lock(&lock);
    all.counts[run->outcome]++;
    all.wall_ns += wall_ns;
    if (untried && !all.untried.code)
        all.untried_ms = gtm_wall_ms(gtm_clock_system());
    all.untried = untried ? run->why : (struct gtm_error){0};
    pthread_mutex_unlock(&lock);
}

void gtm_trial_problems(struct gtm_problem_list *list)
{
    pthread_mutex_lock(&lock);
    if (all.untried.code)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "TrialNotPossible", "config",
                                  "let gtmd start /proc/self/exe (check the task limits and the "
                                  "sandbox), then run gtmctl reload --dry-run",
                                  all.untried_ms},
            "changes are loaded without validation: %s", all.untried.text);
    pthread_mutex_unlock(&lock);
}

void gtm_trial_metrics(struct gtm_metrics *m)
{
    static const char *const words[GTM__OUTCOMES] = {"passed", "untried", "crashed",
                                                     "time",   "memory",  "broken"};
    pthread_mutex_lock(&lock);
    gtm_metrics_family(m, "gtm_trials_total", "counter",
                       "Child processes that validated a change before it was loaded, by result.");
    for (size_t i = 0; i < GTM__OUTCOMES; i++)
        gtm_metrics_sample(m, (double)all.counts[i], "outcome", words[i], NULL);
    gtm_metrics_counter(m, "gtm_trial_seconds_total", (double)all.wall_ns / 1e9,
                        "Time that the validations took.");
    pthread_mutex_unlock(&lock);
}
