/* SPDX-License-Identifier: Apache-2.0
 *
 * See managed.h.
 */
#include "replication/driver/managed_mind.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/lags.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MIND_BYTES_MAX 8192u
#define SHOW_MS        2000u /* for the result of a verb that has succeeded to be seen */
#define AGAIN_MS       20
#define FRESH_MS       20u /* an inspection so soon after a verb reuses its observation */

const char *const repl_deed_words[REPL_DEED_VERBS] = {"seal", "promote", "demote", "follow"};

struct managed {
    struct repl_driver driver;
    const struct repl_managed_ops *ops;
    void *store;
    bool begins_as_primary;
    char *path, *saved; /* of mind.json; its text on disk, or NULL */
    bool recalled;
    struct repl_managed_mind mind;
    struct repl_sight sight;       /* the last */
    struct repl_findings findings; /* with that */
    uint64_t asked_ms, judged_ms;  /* before it; after it, if it showed the result of a verb */
    int64_t intent;                /* of the spec whose indexes it has */
    int members_count;
    struct repl_lags lags;
    uint64_t moved_to, moved_ms;  /* of a standby: its position, and when that was first seen */
    char remark[REPL_TEXT_BYTES]; /* on the last verb */
};

/* --- the saved state --- */

static int recall(struct managed *m, struct gtm_error *err)
{
    size_t len;
    if (m->recalled)
        return GTM_OK;
    gtm_free(m->saved);
    m->saved = NULL;
    int rc = gtm_fs_read(m->path, MIND_BYTES_MAX, &m->saved, &len, err);
    if (rc == GTM_OK)
        rc = gtm_codec_parse(repl_managed_mind_fields, m->saved, len, &m->mind, NULL, err);
    m->recalled = rc == GTM_OK || rc == GTM_ENOTFOUND;
    if (m->recalled)
        return GTM_OK;
    m->mind = (struct repl_managed_mind){0};
    gtm_error_wrap(err, "its agent cannot read %s: remove it", m->path);
    return rc;
}

static int save(struct managed *m, struct gtm_error *err)
{
    if (!m->recalled)
        return gtm_error_set(err, GTM_ESTATE, "its agent cannot read %s: remove it", m->path);
    char *text = gtm_codec_print(repl_managed_mind_fields, &m->mind, NULL);
    int rc = text ? GTM_OK : gtm_error_set(err, GTM_ENOMEM, "out of memory");
    if (text && !(m->saved && strcmp(text, m->saved) == 0))
        rc = gtm_fs_write_atomic(m->path, text, strlen(text), 0600, err);
    if (rc != GTM_OK) {
        gtm_free(text);
        gtm_error_wrap(err, "free disk space in the agent's data_dir, or let it write there");
        return rc;
    }
    gtm_free(m->saved);
    m->saved = text;
    return GTM_OK;
}

/* --- inspecting --- */

/* At first a standby is taken to follow the first primary that the group has. */
static void suppose(struct managed *m, const struct repl_call *call, struct repl_sight *ret)
{
    struct repl_managed_mind *mind = &m->mind;
    if (mind->role == REPL_UNKNOWN && m->begins_as_primary) {
        mind->role = REPL_PRIMARY;
    } else if (mind->role == REPL_UNKNOWN && call->primary >= 0 && call->primary != call->me) {
        mind->role = REPL_STANDBY;
        mind->generation = call->timeline;
        snprintf(mind->upstream, sizeof(mind->upstream), "%s",
                 repl_member_name(call->spec, call->primary));
    }
    int upstream = repl_member_find(call->spec, mind->upstream);
    ret->role = mind->role == REPL_PRIMARY ? REPL_PRIMARY : REPL_STANDBY;
    if (mind->upstream[0] || mind->role == REPL_UNKNOWN)
        ret->upstream = upstream >= 0 ? upstream : REPL_STRANGER;
}

static void see(struct managed *m, const struct repl_call *call)
{
    memset(&m->findings, 0, sizeof(m->findings));
    m->asked_ms = gtm_boot_ms();
    m->intent = call->spec->intent;
    m->members_count = call->spec->members_count;
    m->sight = (struct repl_sight){.upstream = REPL_NOBODY};
    if (m->ops->look)
        m->ops->look(m->store, call, &m->sight, &m->findings);
    else
        suppose(m, call, &m->sight);
}

static void look_at_followers(struct managed *m, const struct repl_call *call,
                              struct repl_database *db)
{
    const struct repl_sight *sight = &m->sight;
    uint32_t connected = sight->tells_followers ? sight->connected : call->streaming;
    repl_lags_sample(&m->lags, call->spec, db->position, m->asked_ms);
    for (int other = 0; other < call->spec->members_count; other++) {
        struct repl_follower *follower = &db->followers[other];
        if (other == call->me)
            continue;
        follower->connected = connected & repl_bit(other);
        if (follower->connected && sight->tells_followers)
            repl_lags_confirm(&m->lags, other, sight->followers[other]);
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
    if (!m->moved_ms || m->sight.position != m->moved_to)
        m->moved_ms = gtm_boot_ms();
    m->moved_to = m->sight.position;
    uint64_t ms = m->asked_ms > m->moved_ms ? m->asked_ms - m->moved_ms : 1;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static void add_findings(const struct managed *m, const struct repl_database *db,
                         struct repl_findings *findings)
{
    findings->tail = m->mind.tail;
    if (findings->tail.kept_ms && access(findings->tail.folder, F_OK) != 0)
        findings->tail.kept_ms = 0;
    findings->flaws.checked |= db->role != REPL_UNKNOWN;
    if (!m->ops->look)
        repl_flaw_add(&findings->flaws, REPL_FLAW_NO_LOOK, "");
    if (!findings->advice[0])
        repl_flaws_advise(&findings->flaws, findings->advice, sizeof(findings->advice));
    if (m->remark[0])
        memcpy(findings->advice, m->remark, sizeof(findings->advice));
    if (db->role == REPL_STANDBY && !db->position.timeline && db->upstream < 0 &&
        !findings->trouble[0])
        snprintf(findings->trouble, sizeof(findings->trouble),
                 "gtm does not know whose data it holds: make it follow the primary, or run gtmctl "
                 "replication rebuild GROUP MEMBER");
}

static void look(struct repl_driver *driver, const struct repl_call *call,
                 struct repl_database *ret, struct repl_findings *ret_findings)
{
    struct managed *m = (struct managed *)driver;
    struct gtm_error err = {0};
    int rc = recall(m, &err);
    if (rc == GTM_OK) {
        if (!m->judged_ms || gtm_boot_ms() - m->judged_ms > FRESH_MS ||
            m->intent != call->spec->intent || m->members_count != call->spec->members_count)
            see(m, call);
        m->judged_ms = 0;
        *ret_findings = m->findings;
        repl_managed_place(&m->mind, call, &m->sight, ret);
        if (ret->role == REPL_PRIMARY && m->ops->look)
            look_at_followers(m, call, ret);
        if (ret->role == REPL_STANDBY && m->ops->look)
            ret->quiet_ms = quiet_ms(m);
        add_findings(m, ret, ret_findings);
        rc = save(m, &err);
    } else if (m->ops->look) { /* so that it is demoted if it is deposed */
        see(m, call);
        ret->writer = m->sight.role == REPL_PRIMARY || m->sight.writer;
    }
    if (rc != GTM_OK)
        snprintf(ret_findings->trouble, sizeof(ret_findings->trouble), "%.*s", REPL_TEXT_BYTES - 1,
                 err.text);
}

/* --- acting --- */

static void describe(const struct repl_call *call, const struct repl_sight *sight,
                     const char *trouble, char out[REPL_TEXT_BYTES])
{
    if (sight->role == REPL_UNKNOWN)
        snprintf(out, REPL_TEXT_BYTES, "nothing is seen of it (%.200s)", trouble);
    else if (sight->role == REPL_STANDBY)
        snprintf(out, REPL_TEXT_BYTES, "it is a standby of %s",
                 sight->upstream == REPL_STRANGER ? "a stranger"
                                                  : repl_member_name(call->spec, sight->upstream));
    else
        snprintf(out, REPL_TEXT_BYTES, "it is %s%s%s", sight->role == REPL_PRIMARY ? "a " : "",
                 repl_role_words[sight->role],
                 sight->role != REPL_PRIMARY && (sight->writer || sight->writer_untold)
                     ? ", and may come up as a primary"
                     : "");
}

/* `code` and err are what the verb has returned. If its result showed before it ran, an inspection
 * proves nothing, and `code` decides. */
static int judge(struct managed *m, const struct repl_call *call, const struct repl_deed *deed,
                 int code, struct gtm_error *err)
{
    char seen[REPL_TEXT_BYTES];
    bool before = repl_managed_shows(deed, &m->sight), shown = false;
    for (uint64_t until_ms = gtm_boot_ms() + SHOW_MS; !atomic_load(call->cancel);
         poll(NULL, 0, AGAIN_MS)) {
        see(m, call);
        shown = repl_managed_shows(deed, &m->sight);
        if (shown || code != GTM_OK || gtm_boot_ms() >= until_ms)
            break;
    }
    m->judged_ms = shown ? gtm_boot_ms() : 0;
    if (shown && code != GTM_OK && !before)
        snprintf(m->remark, sizeof(m->remark), "its last %s took effect, although %.180s",
                 repl_deed_words[deed->verb], err->text);
    if (shown && (code == GTM_OK || !before))
        return GTM_OK;
    if (code != GTM_OK)
        return code;
    if (atomic_load(call->cancel))
        return gtm_error_set(err, GTM_ESTATE, "it was broken off");
    describe(call, &m->sight, m->findings.trouble, seen);
    return gtm_error_set(err, GTM_ESTATE, "%s has ended without an error, but %s",
                         repl_deed_words[deed->verb], seen);
}

/* For a store that cannot be inspected: assumes what the verb has left. */
static void believe(struct repl_managed_mind *mind, const struct repl_call *call,
                    const struct repl_deed *deed)
{
    bool follows = deed->verb == REPL_VERB_FOLLOW;
    mind->role = deed->verb == REPL_VERB_PROMOTE ? REPL_PRIMARY : REPL_STANDBY;
    snprintf(mind->upstream, sizeof(mind->upstream), "%s",
             follows ? repl_member_name(call->spec, deed->action->member) : "");
    if (deed->verb != REPL_VERB_SEAL)
        mind->unsure = deed->action->kind == REPL_DO_KILL;
    if (follows) {
        mind->generation = deed->action->timeline;
        mind->copying = false;
    }
}

static void conclude(struct managed *m, const struct repl_call *call, const struct repl_deed *deed)
{
    struct repl_managed_mind *mind = &m->mind;
    if (!m->ops->look)
        believe(mind, call, deed);
    if (deed->verb == REPL_VERB_DEMOTE) {
        bool ended = m->ops->look && m->sight.role != REPL_STANDBY;
        mind->unsure |= mind->writes && (!mind->demoted || ended);
        mind->writes = false;
        mind->next = 0;
    }
    if (!deed->kept[0] || deed->action->kind == REPL_DO_FOLLOW)
        return;
    if (mind->tail.epoch != deed->action->epoch)
        mind->tail = (struct repl_tail){.epoch = deed->action->epoch, .partial = true};
    mind->tail.kept_ms = gtm_wall_ms(gtm_clock_system());
    memcpy(mind->tail.folder, deed->kept, sizeof(deed->kept));
}

static int carry_out(struct managed *m, const struct repl_call *call, struct repl_deed *deed,
                     struct gtm_error *err)
{
    struct repl_managed_mind mind = m->mind;
    const struct repl_sight sight = m->sight;
    m->remark[0] = '\0';
    repl_managed_intend(&m->mind, call, deed, &sight);
    int rc = save(m, err);
    /* A full disk must not keep a deposed primary writing. */
    if (rc != GTM_OK && deed->verb != REPL_VERB_DEMOTE && deed->verb != REPL_VERB_SEAL) {
        m->mind = mind;
        return rc;
    }
    mind.tail = m->mind.tail; /* if the verb fails, an operator's copy may take its place */
    *err = (struct gtm_error){0};
    rc = m->ops->act(m->store, call, deed, err);
    if (m->ops->look)
        rc = judge(m, call, deed, rc, err);
    if (rc == GTM_OK)
        conclude(m, call, deed);
    else if (m->mind.copying && deed->verb == REPL_VERB_FOLLOW && m->sight.role == sight.role &&
             !atomic_load(call->cancel) && m->sight.upstream == sight.upstream &&
             m->sight.position == sight.position)
        m->mind = mind; /* it holds what it held */
    return rc;
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    struct managed *m = (struct managed *)driver;
    struct repl_deed deed = {.action = action};
    struct gtm_error unsaved = {0};
    switch (action->kind) {
    case REPL_DO_CHECKPOINT:
        return m->ops->prepare ? m->ops->prepare(m->store, call, err) : GTM_OK;
    case REPL_DO_RELEASE: /* nothing of gtm's is in it */
        return GTM_OK;
    case REPL_DO_STAMP:
        m->mind.epoch = action->epoch;
        return GTM_OK;
    case REPL_DO_SEAL:
        deed.verb = REPL_VERB_SEAL;
        break;
    case REPL_DO_PROMOTE:
    case REPL_DO_START_PRIMARY:
        deed.verb = REPL_VERB_PROMOTE;
        break;
    case REPL_DO_STOP:
    case REPL_DO_KILL:
        deed.verb = REPL_VERB_DEMOTE;
        break;
    case REPL_DO_FOLLOW:
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        deed.verb = REPL_VERB_FOLLOW;
        break;
    default:
        return gtm_error_set(err, GTM_EINVAL, "%s is not done to a store that others run",
                             repl_action_words[action->kind]);
    }
    int rc = carry_out(m, call, &deed, err);
    (void)save(m, &unsaved); /* the next inspection tries again, and reports a failure */
    return rc;
}

static int logins(struct repl_driver *driver, const struct repl_call *call, const char *request,
                  struct gtm_buf *out, struct gtm_error *err)
{
    struct managed *m = (struct managed *)driver;
    return m->ops->logins(m->store, call, request, out, err);
}

static int ledger(struct repl_driver *driver, const struct repl_call *call,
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
    gtm_free(m->saved);
    gtm_free(m);
}

struct repl_driver *repl_managed_open(const struct repl_driver_opts *opts,
                                      const struct repl_managed_ops *ops, void *store)
{
    static const struct repl_driver_ops own = {.look = look, .act = act, .close = close_driver};
    struct managed *m = gtm_calloc(1, sizeof(*m));
    if (!m) {
        ops->close(store);
        return NULL;
    }
    m->driver.ops = &own;
    m->driver.ledger = ops->ledger ? ledger : NULL;
    m->ops = ops;
    m->driver.logins = ops->logins ? logins : NULL;
    m->store = store;
    m->begins_as_primary = opts->member->begins_as == GTM_BEGINS_AS_PRIMARY;
    m->path = gtm_fs_join(opts->state, "mind.json");
    if (m->path)
        return &m->driver;
    close_driver(&m->driver);
    return NULL;
}
