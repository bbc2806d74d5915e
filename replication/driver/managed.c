/* SPDX-License-Identifier: Apache-2.0
 *
 * See managed.h.
 */
#include "replication/driver/managed_state.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/lags.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define RESULT_MS 2000u /* for the result of a verb that has succeeded to be seen */
#define POLL_MS   20
#define FRESH_MS  20u /* an inspection so soon after a verb reuses its observation */

const char *const repl_managed_verb_names[REPL_MANAGED_VERBS] = {"seal", "promote", "demote",
                                                                 "follow"};

struct managed {
    struct repl_driver driver;
    const struct repl_managed_ops *ops;
    void *store;
    bool begins_as_primary;
    char *path; /* of mind.json */
    struct repl_state_file file;
    struct repl_managed_state saved;
    struct repl_observation observed; /* the last */
    struct repl_findings findings;    /* with that */
    uint64_t asked_ms, verified_ms;   /* before it; after it, if it showed the result of a verb */
    int64_t spec_revision;            /* of the spec whose indexes it has */
    int members_count;
    struct repl_lags lags;
    uint64_t moved_to, moved_ms;  /* of a standby: its position, and when that was first seen */
    char remark[REPL_TEXT_BYTES]; /* on the last verb */
};

/* --- the saved state --- */

static int load_state(struct managed *m, struct gtm_error *err)
{
    int rc = repl_state_load(&m->file, m->path, repl_managed_state_fields, &m->saved, err);
    if (rc == GTM_OK)
        return GTM_OK;
    m->saved = (struct repl_managed_state){0};
    gtm_error_wrap(err, "its agent cannot read %s: remove it", m->path);
    return rc;
}

static int save_state(struct managed *m, struct gtm_error *err)
{
    if (!m->file.loaded)
        return gtm_error_set(err, GTM_ESTATE, "its agent cannot read %s: remove it", m->path);
    int rc = repl_state_save(&m->file, m->path, repl_managed_state_fields, &m->saved, true, err);
    if (rc != GTM_OK)
        gtm_error_wrap(err, "free disk space in the agent's data_dir, or let it write there");
    return rc;
}

/* --- inspecting --- */

/* At first a standby is taken to follow the first primary that the group has. */
static void assume_role(struct managed *m, const struct repl_call *call,
                        struct repl_observation *ret)
{
    struct repl_managed_state *saved = &m->saved;
    if (saved->role == REPL_UNKNOWN && m->begins_as_primary) {
        saved->role = REPL_PRIMARY;
    } else if (saved->role == REPL_UNKNOWN && call->primary >= 0 && call->primary != call->me) {
        saved->role = REPL_STANDBY;
        saved->generation = call->timeline;
        snprintf(saved->upstream, sizeof(saved->upstream), "%s",
                 repl_member_name(call->spec, call->primary));
    }
    int upstream = repl_member_find(call->spec, saved->upstream);
    ret->role = saved->role == REPL_PRIMARY ? REPL_PRIMARY : REPL_STANDBY;
    if (saved->upstream[0] || saved->role == REPL_UNKNOWN)
        ret->upstream = upstream >= 0 ? upstream : REPL_FOREIGN;
}

static void observe(struct managed *m, const struct repl_call *call)
{
    memset(&m->findings, 0, sizeof(m->findings));
    m->asked_ms = gtm_boot_ms();
    m->spec_revision = call->spec->intent;
    m->members_count = call->spec->members_count;
    m->observed = (struct repl_observation){.upstream = REPL_NOBODY};
    if (m->ops->inspect)
        m->ops->inspect(m->store, call, &m->observed, &m->findings);
    else
        assume_role(m, call, &m->observed);
}

static void inspect_followers(struct managed *m, const struct repl_call *call,
                              struct repl_database *db)
{
    const struct repl_observation *seen = &m->observed;
    uint32_t connected = seen->lists_followers ? seen->connected : call->streaming;
    repl_lags_sample(&m->lags, call->spec, db->position, m->asked_ms);
    for (int other = 0; other < call->spec->members_count; other++) {
        struct repl_follower *follower = &db->followers[other];
        if (other == call->me)
            continue;
        follower->connected = connected & repl_bit(other);
        if (follower->connected && seen->lists_followers)
            repl_lags_confirm(&m->lags, other, seen->followers[other]);
        /* A primary may come back with less: then a standby's position can be of other writes. */
        else if (call->positions[other].timeline == db->position.timeline &&
                 call->positions[other].lsn <= db->position.lsn &&
                 (call->streaming & repl_bit(other)))
            repl_lags_confirm(&m->lags, other, call->positions[other].lsn);
        repl_lags_measure(&m->lags, other, follower);
    }
}

static uint32_t quiet_ms(struct managed *m)
{
    if (!m->moved_ms || m->observed.position != m->moved_to)
        m->moved_ms = gtm_boot_ms();
    m->moved_to = m->observed.position;
    uint64_t ms = m->asked_ms > m->moved_ms ? m->asked_ms - m->moved_ms : 1;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static void add_findings(const struct managed *m, const struct repl_database *db,
                         struct repl_findings *findings)
{
    findings->tail = m->saved.tail;
    if (findings->tail.kept_ms && access(findings->tail.folder, F_OK) != 0)
        findings->tail.kept_ms = 0;
    findings->defects.checked |= db->role != REPL_UNKNOWN;
    if (!m->ops->inspect)
        repl_defect_add(&findings->defects, REPL_DEFECT_NO_INSPECTION, "");
    if (!findings->advice[0])
        repl_defects_summary(&findings->defects, findings->advice, sizeof(findings->advice));
    if (m->remark[0])
        memcpy(findings->advice, m->remark, sizeof(findings->advice));
    if (db->role == REPL_STANDBY && !db->position.timeline && db->upstream < 0 &&
        !findings->error[0])
        snprintf(findings->error, sizeof(findings->error),
                 "gtm does not know whose data it holds: make it follow the primary, or run gtmctl "
                 "replication rebuild GROUP MEMBER");
}

static void inspect(struct repl_driver *driver, const struct repl_call *call,
                    struct repl_database *ret, struct repl_findings *ret_findings)
{
    struct managed *m = (struct managed *)driver;
    struct gtm_error err = {0};
    int rc = load_state(m, &err);
    if (rc == GTM_OK) {
        if (!m->verified_ms || gtm_boot_ms() - m->verified_ms > FRESH_MS ||
            m->spec_revision != call->spec->intent || m->members_count != call->spec->members_count)
            observe(m, call);
        m->verified_ms = 0;
        *ret_findings = m->findings;
        repl_managed_describe(&m->saved, call, &m->observed, ret);
        if (ret->role == REPL_PRIMARY && m->ops->inspect)
            inspect_followers(m, call, ret);
        if (ret->role == REPL_STANDBY && m->ops->inspect)
            ret->quiet_ms = quiet_ms(m);
        add_findings(m, ret, ret_findings);
        rc = save_state(m, &err);
    } else if (m->ops->inspect) { /* so that it is demoted if it is deposed */
        observe(m, call);
        ret->writer = m->observed.role == REPL_PRIMARY || m->observed.writer;
    }
    if (rc != GTM_OK)
        snprintf(ret_findings->error, sizeof(ret_findings->error), "%.*s", REPL_TEXT_BYTES - 1,
                 err.text);
}

/* --- acting --- */

static void describe_role(const struct repl_call *call, const struct repl_observation *seen,
                          const char *error, char out[REPL_TEXT_BYTES])
{
    if (seen->role == REPL_UNKNOWN)
        snprintf(out, REPL_TEXT_BYTES, "nothing is seen of it (%.200s)", error);
    else if (seen->role == REPL_STANDBY)
        snprintf(out, REPL_TEXT_BYTES, "it is a standby of %s",
                 seen->upstream == REPL_FOREIGN ? "a server that is not a member"
                                                : repl_member_name(call->spec, seen->upstream));
    else
        snprintf(out, REPL_TEXT_BYTES, "it is %s%s%s", seen->role == REPL_PRIMARY ? "a " : "",
                 repl_role_names[seen->role],
                 seen->role != REPL_PRIMARY && (seen->writer || seen->writer_unknown)
                     ? ", and may come up as a primary"
                     : "");
}

/* `code` and err are what the verb has returned. If its result showed before it ran, an inspection
 * proves nothing, and `code` decides. */
static int verify_result(struct managed *m, const struct repl_call *call,
                         const struct repl_managed_task *task, int code, struct gtm_error *err)
{
    char role_text[REPL_TEXT_BYTES];
    bool before = repl_managed_is_done(task, &m->observed), shown = false;
    for (uint64_t until_ms = gtm_boot_ms() + RESULT_MS; !repl_is_cancelled(call);
         poll(NULL, 0, POLL_MS)) {
        observe(m, call);
        shown = repl_managed_is_done(task, &m->observed);
        if (shown || code != GTM_OK || gtm_boot_ms() >= until_ms)
            break;
    }
    m->verified_ms = shown ? gtm_boot_ms() : 0;
    if (shown && code != GTM_OK && !before)
        snprintf(m->remark, sizeof(m->remark), "its last %s took effect, although %.180s",
                 repl_managed_verb_names[task->verb], err->text);
    if (shown && (code == GTM_OK || !before))
        return GTM_OK;
    if (code != GTM_OK)
        return code;
    if (repl_is_cancelled(call))
        return gtm_error_set(err, GTM_ESTATE, "it was broken off");
    describe_role(call, &m->observed, m->findings.error, role_text);
    return gtm_error_set(err, GTM_ESTATE, "%s has ended without an error, but %s",
                         repl_managed_verb_names[task->verb], role_text);
}

/* For a store that cannot be inspected: assumes what the verb has left. */
static void assume_result(struct repl_managed_state *saved, const struct repl_call *call,
                          const struct repl_managed_task *task)
{
    bool follows = task->verb == REPL_VERB_FOLLOW;
    saved->role = task->verb == REPL_VERB_PROMOTE ? REPL_PRIMARY : REPL_STANDBY;
    snprintf(saved->upstream, sizeof(saved->upstream), "%s",
             follows ? repl_member_name(call->spec, task->action->member) : "");
    if (task->verb != REPL_VERB_SEAL)
        saved->unsure = task->action->kind == REPL_DO_KILL;
    if (follows) {
        saved->generation = task->action->timeline;
        saved->copying = false;
    }
}

static void note_success(struct managed *m, const struct repl_call *call,
                         const struct repl_managed_task *task)
{
    struct repl_managed_state *saved = &m->saved;
    if (!m->ops->inspect)
        assume_result(saved, call, task);
    if (task->verb == REPL_VERB_DEMOTE) {
        bool ended = m->ops->inspect && m->observed.role != REPL_STANDBY;
        saved->unsure |= saved->writes && (!saved->demoted || ended);
        saved->writes = false;
        saved->next = 0;
    }
    if (!task->kept[0] || task->action->kind == REPL_DO_FOLLOW)
        return;
    if (saved->tail.epoch != task->action->epoch)
        saved->tail = (struct repl_tail){.epoch = task->action->epoch, .partial = true};
    saved->tail.kept_ms = gtm_wall_ms(gtm_clock_system());
    memcpy(saved->tail.folder, task->kept, sizeof(task->kept));
}

static int run_task(struct managed *m, const struct repl_call *call, struct repl_managed_task *task,
                    struct gtm_error *err)
{
    struct repl_managed_state saved = m->saved;
    const struct repl_observation seen = m->observed;
    m->remark[0] = '\0';
    repl_managed_note_task(&m->saved, call, task, &seen);
    int rc = save_state(m, err);
    /* A full disk must not keep a deposed primary writing. */
    if (rc != GTM_OK && task->verb != REPL_VERB_DEMOTE && task->verb != REPL_VERB_SEAL) {
        m->saved = saved;
        return rc;
    }
    saved.tail = m->saved.tail; /* if the verb fails, an operator's copy may take its place */
    *err = (struct gtm_error){0};
    rc = m->ops->act(m->store, call, task, err);
    if (m->ops->inspect)
        rc = verify_result(m, call, task, rc, err);
    if (rc == GTM_OK)
        note_success(m, call, task);
    else if (m->saved.copying && task->verb == REPL_VERB_FOLLOW && m->observed.role == seen.role &&
             !repl_is_cancelled(call) && m->observed.upstream == seen.upstream &&
             m->observed.position == seen.position)
        m->saved = saved; /* it holds what it held */
    return rc;
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    struct managed *m = (struct managed *)driver;
    struct repl_managed_task task = {.action = action};
    struct gtm_error unsaved = {0};
    switch (action->kind) {
    case REPL_DO_CHECKPOINT:
        return m->ops->prepare ? m->ops->prepare(m->store, call, err) : GTM_OK;
    case REPL_DO_RELEASE: /* nothing of gtm's is in it */
        return GTM_OK;
    case REPL_DO_STAMP:
        m->saved.epoch = action->epoch;
        return GTM_OK;
    case REPL_DO_SEAL:
        task.verb = REPL_VERB_SEAL;
        break;
    case REPL_DO_PROMOTE:
    case REPL_DO_START_PRIMARY:
        task.verb = REPL_VERB_PROMOTE;
        break;
    case REPL_DO_STOP:
    case REPL_DO_KILL:
        task.verb = REPL_VERB_DEMOTE;
        break;
    case REPL_DO_FOLLOW:
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        task.verb = REPL_VERB_FOLLOW;
        break;
    default:
        return gtm_error_set(err, GTM_EINVAL, "%s is not done to a store that others run",
                             repl_action_names[action->kind]);
    }
    int rc = run_task(m, call, &task, err);
    (void)save_state(m, &unsaved); /* the next inspection tries again, and reports a failure */
    return rc;
}

static int read_logins(struct repl_driver *driver, const struct repl_call *call,
                       const char *request, struct gtm_buf *out, struct gtm_error *err)
{
    struct managed *m = (struct managed *)driver;
    return m->ops->logins(m->store, call, request, out, err);
}

static int run_ledger_task(struct repl_driver *driver, const struct repl_call *call,
                           struct repl_ledger_task *task, struct gtm_error *err)
{
    struct managed *m = (struct managed *)driver;
    return m->ops->ledger(m->store, call, task, err);
}

static void close_driver(struct repl_driver *driver)
{
    struct managed *m = (struct managed *)driver;
    m->ops->close(m->store);
    gtm_free(m->path);
    gtm_free(m->file.text);
    gtm_free(m);
}

struct repl_driver *repl_managed_open(const struct repl_driver_opts *opts,
                                      const struct repl_managed_ops *ops, void *store)
{
    static const struct repl_driver_ops own = {
        .inspect = inspect, .act = act, .close = close_driver};
    struct managed *m = gtm_calloc(1, sizeof(*m));
    if (!m) {
        ops->close(store);
        return NULL;
    }
    m->driver.ops = &own;
    m->driver.ledger = ops->ledger ? run_ledger_task : NULL;
    m->ops = ops;
    m->driver.logins = ops->logins ? read_logins : NULL;
    m->store = store;
    m->begins_as_primary = opts->member->begins_as == GTM_BEGINS_AS_PRIMARY;
    m->path = gtm_fs_join(opts->state, "mind.json");
    if (m->path)
        return &m->driver;
    close_driver(&m->driver);
    return NULL;
}
