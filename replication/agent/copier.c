/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes the copies of a member that drills ask for (replication/core/drills/copy.h), on a thread
 * that does nothing else. Before a copy's first byte, the file `copy` in the member's state folder
 * gets its path. So the next agent removes what is there, and does not begin that order again.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/trace.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TICK_MS  250u
#define DISK_MS  5000u /* between two measurements, or two tries to remove */
#define SIZES_MS 600000u
#define INFIX    ".copy-"

enum job { MEASURE, MAKE, REMOVE };

struct agent__copier {
    struct agent__member *m;
    const struct repl_copy_ops *ops;
    struct agent__worker *worker;
    struct gtm_timer *timer;
    char *parent_dir, *note_path;
    bool note_read;
    uint64_t due_ms, sizes_due_ms;
    struct repl_copy_space space; /* as reported */
    /* The order in the store. */
    int64_t revision;
    uint64_t changed_ms;                  /* boot-time clock */
    char ordered[GTM_OPERATION_ID_BYTES]; /* of this member; "" = none */
    bool withdrawn;
    int64_t epoch;
    enum repl_copy_end end; /* why the job was cancelled */
    char why[REPL_TEXT_BYTES];

    pthread_mutex_t lock;
    struct repl_copy published; /* under `lock` */
    atomic_bool cancel;
    _Atomic uint64_t primary_lsn;

    bool busy; /* the rest is the worker's, but that the loop reads `job` */
    enum job job;
    bool measures, sizes;
    char folder[PATH_MAX];
    struct repl_spec spec;
    struct repl_copy_call call;
    struct repl_copy_order *order; /* while it is made */
    struct repl_copy copy;
    struct repl_copy_space measured;
    struct gtm_error err; /* of the removal */
};

/* --- the worker's thread --- */

static void publish_copy(void *ctx, const struct repl_copy *copy)
{
    struct agent__copier *c = ctx;
    pthread_mutex_lock(&c->lock);
    c->published = *copy;
    pthread_mutex_unlock(&c->lock);
}

/* The driver's end may only be the echo of a cancellation, which the loop knows the cause of. */
static void on_progress(void *ctx, const struct repl_copy *copy)
{
    struct repl_copy open = *copy;
    open.end = REPL_COPY_OPEN;
    publish_copy(ctx, &open);
}

static void read_note(struct agent__copier *c)
{
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(c->note_path, PATH_MAX - 1, &text, &len, &c->err);
    const char *id = rc == GTM_OK && *text == '/' ? strstr(strrchr(text, '/'), INFIX) : NULL;
    for (const char *next = id; next; next = strstr(next + 1, INFIX))
        id = next;
    if (id && strlen(id + strlen(INFIX)) < sizeof(c->copy.operation)) {
        memcpy(c->folder, text, len + 1);
        c->copy = (struct repl_copy){.step = REPL_COPY_REMOVING, .end = REPL_COPY_BROKEN_OFF};
        snprintf(c->copy.operation, sizeof(c->copy.operation), "%s", id + strlen(INFIX));
        snprintf(c->copy.folder, sizeof(c->copy.folder), "%s", text);
        agent__fmt(c->copy.why, "its agent was restarted");
    } else if (rc != GTM_ENOTFOUND) {
        agent__log(c->m, GTM_LOG_WARN,
                   "the note of the last copy is unreadable: remove its folder, if there is one",
                   gtm_kv_str("note", c->note_path), gtm_kv_str("in", c->parent_dir));
    }
    c->err = (struct gtm_error){0};
    gtm_free(text);
}

static void make_copy(struct agent__copier *c)
{
    struct gtm_error err = {0};
    if (gtm_fs_write_atomic(c->note_path, c->folder, strlen(c->folder), 0600, &err) == GTM_OK) {
        c->ops->make(&c->call, &c->copy);
    } else {
        c->copy.end = REPL_COPY_FAILED;
        agent__fmt(c->copy.why, "free disk space in its agent's data_dir (%s)", err.text);
    }
    c->copy.step = REPL_COPY_REMOVING;
}

static void run_job(void *arg)
{
    struct agent__copier *c = arg;
    c->err = (struct gtm_error){0};
    c->call.folder = c->job == MEASURE ? c->parent_dir : c->folder;
    if (c->job == MEASURE) {
        /* After a crash of the host, its disk may be mounted later than the agent is started. */
        if (c->folder[0] && access(c->folder, F_OK) == 0)
            c->copy.step = REPL_COPY_REMOVING;
        else if (c->measures)
            c->ops->measure(&c->call, c->sizes, &c->measured);
        return;
    }
    if (c->job == MAKE)
        make_copy(c);
    else if (!c->folder[0])
        read_note(c);
    if (c->folder[0] && c->ops->remove(&c->call, &c->err) == GTM_OK)
        c->copy.step = REPL_COPY_GONE;
}

/* --- the loop's thread --- */

static void start_job(struct agent__copier *c, enum job job)
{
    c->job = job;
    c->busy = true;
    atomic_store(&c->cancel, false);
    agent__worker_run(c->worker);
}

static void on_done(void *arg)
{
    struct agent__copier *c = arg;
    c->busy = false;
    c->due_ms = agent__now_ms(c->m) + DISK_MS;
    gtm_timer_soon(c->timer, 0);
    if (c->job == MEASURE) {
        if (c->copy.step != REPL_COPY_GONE || !c->measures)
            return;
        c->space = c->measured;
        if (c->sizes && !c->space.obstacle[0])
            c->sizes_due_ms = agent__now_ms(c->m) + SIZES_MS;
        return;
    }
    if (c->job == MAKE) {
        if (c->end && c->copy.end != REPL_COPY_ANSWERED) {
            c->copy.end = c->end;
            memcpy(c->copy.why, c->why, sizeof(c->copy.why));
        }
        agent__log_of(c->m, c->copy.operation, GTM_LOG_INFO, "the copy has ended",
                      gtm_kv_str("folder", c->folder),
                      gtm_kv_str("why", c->copy.why[0] ? c->copy.why : "it has answered"));
        gtm_free(c->order);
        c->order = NULL;
        c->sizes_due_ms = 0;
    }
    if (c->copy.step == REPL_COPY_GONE) {
        c->space.obstacle[0] = '\0';
        c->due_ms = 0;
    } else {
        if (!strstr(c->space.obstacle, "last copy"))
            agent__log_of(c->m, c->copy.operation, GTM_LOG_WARN,
                          "the copy cannot be removed; trying again",
                          gtm_kv_str("why", c->err.text));
        agent__fmt(c->space.obstacle, "its last copy cannot be removed: %s", c->err.text);
    }
    publish_copy(c, &c->copy);
}

/* Returns the order for gtm_free, or NULL if etcd has none for this member. */
static struct repl_copy_order *fetch_order(struct agent__copier *c,
                                           const struct gtm_store_entry *entry)
{
    struct gtm_error err = {0};
    struct repl_copy_order *order = entry->value ? gtm_malloc(sizeof(*order)) : NULL;
    if (order && repl_copy_order_parse(entry->value, entry->value_len, order, &err) != GTM_OK)
        agent__log(c->m, GTM_LOG_WARN, "the request for a copy is unreadable, and not carried out",
                   gtm_kv_str("why", err.text));
    else if (order && strcmp(order->member, c->m->config->member) == 0)
        return order;
    gtm_free(order);
    return NULL;
}

static void read_order(struct agent__copier *c, struct gtm_store_entry *ret)
{
    char key[REPL_KEY_BYTES];
    repl_key(c->m->config->group, REPL_COPY_KEY, NULL, key);
    *ret = repl_store_entry(c->m->agent->store, key);
    if (ret->revision == c->revision)
        return;
    struct repl_copy_order *order = fetch_order(c, ret);
    c->revision = ret->revision;
    c->changed_ms = gtm_boot_ms();
    snprintf(c->ordered, sizeof(c->ordered), "%s", order ? order->operation : "");
    c->withdrawn = !order || order->withdrawn;
    c->epoch = order ? order->epoch : 0;
    gtm_free(order);
}

/* *group is filled if the result is REPL_COPY_OPEN. */
static enum repl_copy_end check_copy_end(struct agent__copier *c, const char *operation,
                                         struct repl_group *group, char why[REPL_TEXT_BYTES])
{
    int me = agent__admit(c->m, group, why);
    bool same = strcmp(c->ordered, operation) == 0;
    return repl_copy_check_end(
        &(struct repl_copy_watch){.view = me < 0 || group->trial ? NULL : &group->view,
                                  .me = me,
                                  .report = &c->m->reporter.sent,
                                  .epoch = same || me < 0 ? c->epoch : group->view.own->epoch,
                                  .withdrawn = c->withdrawn || !same,
                                  .unchanged_ms = gtm_boot_ms() - c->changed_ms},
        why);
}

static enum repl_copy_offer offer_of(const struct agent__member *m)
{
    return !m->copier || (m->driver && !m->driver->has_copy_ops) ? REPL_COPY_NO_DRIVER
           : m->config->copies                                   ? REPL_COPY_OFFERED
                                                                 : REPL_COPY_FORBIDDEN;
}

/* A restore must find all WAL before this position in the archive. */
static void note_primary(struct agent__copier *c, const struct repl_view *view)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    if (primary && primary->db.position.timeline == view->own->timeline)
        atomic_store(&c->primary_lsn, primary->db.position.lsn);
}

static void begin_copy(struct agent__copier *c, const struct gtm_store_entry *entry)
{
    struct agent__member *m = c->m;
    struct repl_group group;
    struct repl_copy *copy = &c->copy;
    *copy = (struct repl_copy){0};
    memcpy(copy->operation, c->ordered, sizeof(copy->operation));
    copy->end = check_copy_end(c, c->ordered, &group, copy->why);
    c->order = copy->end || offer_of(m) != REPL_COPY_OFFERED ? NULL : fetch_order(c, entry);
    if (!c->order) {
        if (!copy->end)
            agent__fmt(copy->why, "its agent makes no copies now");
        copy->end = copy->end ? copy->end : REPL_COPY_BROKEN_OFF;
        publish_copy(c, copy);
        return;
    }
    snprintf(c->folder, sizeof(c->folder), "%s/%s@%s" INFIX "%s", c->parent_dir, m->config->group,
             m->config->member, c->ordered);
    snprintf(copy->folder, sizeof(copy->folder), "%.*s", (int)sizeof(copy->folder) - 1, c->folder);
    copy->why[0] = '\0';
    copy->step = REPL_COPY_COPYING;
    publish_copy(c, copy);
    c->spec = *group.view.spec;
    c->call.me = repl_member_find(&c->spec, m->config->member);
    c->call.system_id = group.view.own->system_id;
    c->call.timeline = group.view.own->timeline;
    atomic_store(&c->primary_lsn, 0);
    note_primary(c, &group.view);
    c->call.order = c->order;
    c->end = REPL_COPY_OPEN;
    gtm_trace_tell_log(copy->operation, "");
    agent__log_of(m, copy->operation, GTM_LOG_INFO, "a copy begins",
                  gtm_kv_str("folder", c->folder));
    start_job(c, MAKE);
}

static void on_timer(void *arg)
{
    struct agent__copier *c = arg;
    struct agent__member *m = c->m;
    struct gtm_store_entry entry;
    struct repl_group group;
    uint64_t now_ms = agent__now_ms(m);
    bool making = c->busy && c->job == MAKE;
    gtm_timer_start(c->timer, making ? TICK_MS : AGENT__RETRY_MS);
    if (m->agent->lock_fd < 0 || !m->data_path)
        return;
    read_order(c, &entry);
    if (making && !c->end) {
        c->end = check_copy_end(c, c->order->operation, &group, c->why);
        atomic_store(&c->cancel, c->end != REPL_COPY_OPEN);
        if (!c->end)
            note_primary(c, &group.view);
    }
    if (c->busy)
        return;
    if (!c->note_read || c->copy.step != REPL_COPY_GONE) {
        c->note_read = true;
        if (now_ms >= c->due_ms)
            start_job(c, REMOVE);
    } else if (!m->driver || !m->reporter.has_latest) {
        return;
    } else if (c->ordered[0] && strcmp(c->ordered, c->copy.operation) != 0) {
        begin_copy(c, &entry);
    } else if (now_ms >= c->due_ms) {
        c->measures =
            offer_of(m) == REPL_COPY_OFFERED && m->reporter.latest.db.role == REPL_STANDBY;
        c->sizes = now_ms >= c->sizes_due_ms;
        if (c->measures || c->folder[0])
            start_job(c, MEASURE);
    }
}

void agent__copier_changed(struct agent__member *m)
{
    if (m->copier)
        gtm_timer_soon(m->copier->timer, 0);
}

void agent__copier_report(const struct agent__member *m, struct repl_report *report)
{
    struct agent__copier *c = m->copier;
    report->copies = offer_of(m);
    if (!c)
        return;
    report->copy_room = c->space;
    report->copy_room.has_backups = m->config->backup_program != NULL;
    pthread_mutex_lock(&c->lock);
    /* A report is written every second: not with a copy that nobody asks about any more. */
    if (c->ordered[0] || c->published.step != REPL_COPY_GONE)
        report->copy = c->published;
    pthread_mutex_unlock(&c->lock);
}

bool agent__copier_start(struct agent__member *m, const char *data_dir)
{
    const struct repl_copy_ops *ops = m->agent->opts.copies;
    struct agent__copier *c = ops ? gtm_calloc(1, sizeof(*c)) : NULL;
    if (!c)
        return !ops;
    m->copier = c;
    c->m = m;
    c->ops = ops;
    pthread_mutex_init(&c->lock, NULL);
    c->parent_dir = agent__absolute_path(m->config->copy_dir ? m->config->copy_dir : data_dir);
    c->note_path = gtm_fs_join(m->state_path, "copy");
    c->call = (struct repl_copy_call){.data = m->data_path,
                                      .state = m->state_path,
                                      .cancel = &c->cancel,
                                      .primary_lsn = &c->primary_lsn,
                                      .config = m->config,
                                      .spec = &c->spec,
                                      .on_progress = on_progress,
                                      .ctx = c};
    c->timer = agent__timer_start(m->agent, on_timer, c, 0);
    c->worker = agent__worker_new(m->agent->opts.loop, run_job, on_done, c);
    return c->parent_dir && c->note_path && c->timer && c->worker;
}

bool agent__copier_end(struct agent__member *m, unsigned wait_ms)
{
    struct agent__copier *c = m->copier;
    if (!c)
        return true;
    atomic_store(&c->cancel, true);
    if (!agent__worker_free(c->worker, wait_ms))
        return false;
    gtm_timer_free(c->timer);
    pthread_mutex_destroy(&c->lock);
    gtm_free(c->order);
    gtm_free(c->parent_dir);
    gtm_free(c->note_path);
    gtm_free(c);
    m->copier = NULL;
    return true;
}
