/* SPDX-License-Identifier: Apache-2.0
 *
 * See evidence.h.
 */
#include "replication/core/documents/evidence.h"

#include "gtm/base/mem.h"
#include "replication/core/core_int.h"
#include "replication/core/documents/documents.h"

#include <stdio.h>
#include <string.h>

bool repl_evidence_due(const struct repl_view *view, const struct repl_change *change)
{
    return change->has_op && change->has_own &&
           (change->begins || gtm_operation_ended(&change->op) ||
            change->own.epoch != view->own->epoch || change->own.state != view->own->state);
}

/* Takes text. Without one the root is incomplete. */
static void add_document(struct gtm_json *object, const char *key, char *text)
{
    gtm_json_add(object, key, text ? gtm_json_parse(text, strlen(text), NULL) : NULL);
    gtm_free(text);
}

/* Without hosts and dsn: a failover record is given to outsiders. */
static char *print_spec(const struct repl_spec *spec)
{
    struct repl_spec cut = {.driver = spec->driver,
                            .acks = spec->acks,
                            .strict = spec->strict,
                            .prefers_region = spec->prefers_region,
                            .local_voters = spec->local_voters,
                            .rpo_ms = spec->rpo_ms,
                            .after_ms = spec->after_ms,
                            .busy_timeout_ms = spec->busy_timeout_ms,
                            .commit_timeout_ms = spec->commit_timeout_ms,
                            .slow_commit_ms = spec->slow_commit_ms,
                            .vantages = spec->vantages,
                            .members_count = spec->members_count};
    memcpy(cut.name, spec->name, sizeof(cut.name));
    for (int m = 0; m < spec->members_count; m++) {
        memcpy(cut.members[m].name, spec->members[m].name, REPL_NAME_BYTES);
        memcpy(cut.members[m].region, spec->members[m].region, REPL_NAME_BYTES);
    }
    return repl_spec_print(&cut);
}

static char *print_own(const struct repl_spec *spec, const struct repl_own *own)
{
    struct repl_own cut = *own;
    memset(&cut.history, 0, sizeof(cut.history));
    return repl_own_print(spec, &cut);
}

bool repl_defect_voids_proof(enum repl_defect kind, bool voter, bool primary)
{
    if (voter && (kind == REPL_DEFECT_FSYNC || kind == REPL_DEFECT_FLUSH))
        return true;
    return primary && (repl_defect_kinds[kind].voids_seal || kind == REPL_DEFECT_COMMIT_OVERRIDE ||
                       kind == REPL_DEFECT_KILLED_SEEN || kind == REPL_DEFECT_SHUTDOWN ||
                       kind == REPL_DEFECT_ENGINES || kind == REPL_DEFECT_UNWATCHED);
}

static char *print_report(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    const struct repl_database *db = &report->db;
    struct repl_report cut = {.epoch = report->epoch,
                              .state = report->state,
                              .sync_version = report->sync_version,
                              .sound = report->sound,
                              .sealed = report->sealed,
                              .armed = report->armed,
                              .down_ms = report->down_ms,
                              .busy_ms = report->busy_ms,
                              .stalled_ms = report->stalled_ms,
                              .latency = {.flush.median_ms = report->latency.flush.median_ms,
                                          .commit.median_ms = report->latency.commit.median_ms,
                                          .link.median_ms = report->latency.link.median_ms},
                              .set_back = report->set_back,
                              .fenced = report->fenced,
                              .guarded = report->guarded,
                              .db = {.role = db->role,
                                     .system_id = db->system_id,
                                     .position = db->position,
                                     .writer = db->writer,
                                     .clean = db->clean,
                                     .upstream = db->upstream,
                                     .streaming = db->streaming,
                                     .stamped_epoch = db->stamped_epoch}};
    /* Where a direct target that has promoted itself left the old timeline. */
    if (report->state < REPL_PROMOTING && db->history.count)
        cut.db.history = (struct repl_history){1, {db->history.ends[db->history.count - 1]}};
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++) /* without their details */
        if (repl_defect_has(&report->flaws, kind) && repl_defect_voids_proof(kind, true, true))
            repl_defect_add(&cut.flaws, kind, "");
    if (repl_is_opaque(report))
        repl_defect_add(&cut.flaws, REPL_DEFECT_NO_INSPECTION, "");
    if (repl__is_unwatched(view, member))
        repl_defect_add(&cut.flaws, REPL_DEFECT_UNWATCHED, "");
    return repl_report_print(view->spec, &cut);
}

static void add_age(struct gtm_json *object, const struct repl_view *view, uint64_t heard_ms)
{
    gtm_json_add_i64_if(object, "age_ms", heard_ms != 0, (int64_t)(view->now_ms - heard_ms));
}

static void add_votes(struct gtm_json *votes, const struct repl_view *view)
{
    for (size_t i = 0, count = 0; i < view->votes_count && count < REPL_VOTES_MAX; i++) {
        if (!view->votes[i].down || view->votes[i].epoch != view->own->epoch)
            continue;
        struct gtm_json *one = gtm_json_append_object(votes);
        add_age(one, view, view->votes[i].heard_ms);
        add_document(one, "said", repl_probe_vote_print(&view->votes[i]));
        count++;
    }
}

struct gtm_json *repl_evidence_of_change(const struct repl_view *view,
                                         const struct repl_change *change, int64_t audit_seq)
{
    const struct repl_spec *spec = view->spec;
    const struct repl_own *own = view->own, *then = &change->own;
    /* Any other decision rests on the old and the new primary alone. */
    bool seals = own->state == REPL_SEALING || then->state == REPL_SEALING;
    struct gtm_json *record = gtm_json_object();
    gtm_json_add_i64(record, "at_ms", view->wall_ms);
    gtm_json_add_str(record, "node", change->op.owner);
    gtm_json_add_i64(record, "audit_after", audit_seq);
    add_document(record, "spec", print_spec(spec));
    add_document(record, "own", print_own(spec, own));
    add_document(record, "sync", repl_sync_print(spec, view->sync));
    add_document(record, "then", print_own(spec, then));
    struct gtm_json *members = gtm_json_add_object(record, "members");
    for (int m = 0; m < spec->members_count; m++) {
        if (!view->reports[m] || !(seals || m == own->member || m == then->member))
            continue;
        struct gtm_json *one = gtm_json_add_object(members, spec->members[m].name);
        add_age(one, view, view->heard_ms[m]);
        add_document(one, "said", print_report(view, m));
    }
    add_votes(gtm_json_add_array(record, "votes"), view);
    return record;
}

struct gtm_json *repl_evidence_close(const struct gtm_operation *op, struct gtm_json *records,
                                     int64_t audit_seq)
{
    struct gtm_json *all = gtm_json_object();
    gtm_json_add_i64(all, "v", 1);
    gtm_json_add_str(all, "id", op->id);
    gtm_json_add_i64(all, "audit_after",
                     gtm_json_i64(gtm_json_first(records), "audit_after", audit_seq));
    gtm_json_add_i64(all, "audit_ends_after", audit_seq);
    add_document(all, "operation", gtm_operation_print(op));
    gtm_json_add(all, "records", records);
    return all;
}

bool repl_evidence_digest(const struct gtm_json *evidence, char out[REPL_DIGEST_BYTES])
{
    char *text = gtm_json_print(evidence, false);
    char hash[GTM_SHA256_HEX_BYTES];
    bool ok = text && gtm_sha256_hex(text, strlen(text), hash);
    if (ok)
        snprintf(out, REPL_DIGEST_BYTES, "{\"evidence_sha256\":\"%s\"}", hash);
    gtm_free(text);
    return ok;
}

/* --- reading --- */

enum part { SPEC, OWN, SYNC, REPORT, VOTE };

static int read_part(const struct gtm_json *object, const char *key, enum part part,
                     const struct repl_spec *spec, void *to, struct gtm_error *err)
{
    const struct gtm_json *json = gtm_json_get(object, key);
    if (!json)
        return gtm_error_set(err, GTM_EPARSE, "%s is missing", key);
    char *text = gtm_json_print(json, false);
    if (!text)
        return gtm_error_nomem(err);
    size_t len = strlen(text);
    int rc = part == SPEC     ? repl_spec_parse(text, len, to, err)
             : part == OWN    ? repl_own_parse(spec, text, len, to, err)
             : part == SYNC   ? repl_sync_parse(spec, text, len, to, err)
             : part == REPORT ? repl_report_parse(spec, text, len, to, err)
                              : repl_probe_vote_parse(text, len, to, err);
    gtm_free(text);
    if (rc)
        gtm_error_wrap(err, "%s", key);
    return rc;
}

int repl_decision_read(const struct gtm_json *json, struct repl_decision *ret,
                       struct gtm_error *err)
{
    const struct repl_spec *spec = &ret->spec;
    memset(ret, 0, sizeof(*ret));
    int rc = read_part(json, "spec", SPEC, NULL, &ret->spec, err);
    rc = rc ? rc : read_part(json, "own", OWN, spec, &ret->own, err);
    rc = rc ? rc : read_part(json, "then", OWN, spec, &ret->then, err);
    rc = rc ? rc : read_part(json, "sync", SYNC, spec, &ret->sync, err);
    for (int m = 0; !rc && m < spec->members_count; m++) {
        const struct gtm_json *one =
            gtm_json_get(gtm_json_get(json, "members"), spec->members[m].name);
        ret->age_ms[m] = gtm_json_i64(one, "age_ms", -1);
        if (one)
            rc = read_part(one, "said", REPORT, spec, &ret->reports[m], err);
    }
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(json, "votes"));
         !rc && one && ret->votes_count < REPL_VOTES_MAX; one = gtm_json_next(one)) {
        ret->vote_age_ms[ret->votes_count] = gtm_json_i64(one, "age_ms", -1);
        rc = read_part(one, "said", VOTE, spec, &ret->votes[ret->votes_count++], err);
    }
    return rc;
}
