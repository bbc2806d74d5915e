/* SPDX-License-Identifier: Apache-2.0
 *
 * Verifies that a failover record is complete and unchanged, and that its decisions follow each
 * other. See failover_record.h.
 */
#include "replication/core/documents/failover_record_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define DECISIONS_MAX 1000u
#define BEFORE_MAX    200 /* audit entries; the rest of a fetch is for finding its end */
#define WHY_BYTES     640

#define add_claim repl_record_add_claim

const char *const repl_claim_names[REPL_CLAIM_RESULTS] = {"holds", "unproven", "false"};
const char *const repl_record_verdict_names[REPL_CLAIM_RESULTS] = {"PROVEN", "PARTLY_PROVEN",
                                                                   "REJECTED"};

static const char *const not_proven[] = {
    "that it is genuine: nothing is signed, so anybody who recomputes all hashes can forge a "
    "record. Compare audit_hash with a chain that you got elsewhere",
    "that agents and regions told the truth, and that databases kept what they had flushed",
    "anything about writes that did not wait for the synchronous standbys, such as those for which "
    "that wait was switched off",
    "that nobody read old data from the former primary, or when clients found the new one",
};

/* Who may write. */
struct ownership {
    int64_t epoch;
    enum repl_state state;
    uint32_t timeline;
    struct repl_position floor;
    char member[REPL_NAME_BYTES];
};

struct check {
    const struct gtm_json *evidence, *audit;
    struct gtm_json *result;
    struct gtm_operation op;
    struct repl_decision decision;
    struct ownership first, last;
    bool begun, ended, gap;
};

void repl_record_add_claim(struct gtm_json *result, const char *name,
                           enum repl_claim_result outcome, const char *fmt, ...)
{
    struct gtm_json *one = gtm_json_append_object(gtm_json_get(result, "claims"));
    char why[WHY_BYTES];
    GTM_VSNPRINTF(why, sizeof(why), fmt);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "word", repl_claim_names[outcome]);
    gtm_json_add_str(one, "why", why);
    const char *verdict = repl_record_verdict_names[outcome];
    for (unsigned worse = outcome + 1; worse < REPL_CLAIM_RESULTS; worse++)
        if (gtm_json_is(result, "verdict", repl_record_verdict_names[worse]))
            return;
    gtm_json_add_str(gtm_json_without(result, "verdict"), "verdict", verdict);
}

/* --- the chain --- */

int64_t repl_record_first_audit_seq(const struct gtm_json *evidence)
{
    int64_t after = gtm_json_i64(evidence, "audit_after", 0);
    int64_t ends_after = gtm_json_i64(evidence, "audit_ends_after", 0);
    if (ends_after > BEFORE_MAX && ends_after - BEFORE_MAX > after)
        after = ends_after - BEFORE_MAX;
    return after > 0 && after < INT64_MAX ? after + 1 : 1;
}

bool repl_record_is_last_entry(const char *entry, size_t len, const char *digest)
{
    struct gtm_json *json = gtm_json_parse(entry, len, NULL);
    bool ends = gtm_json_is(json, "before", digest);
    gtm_json_free(json);
    return ends;
}

/* *ret_last: the text of the last entry; NULL: the chain is broken. */
static int check_chain(struct check *c, const char **ret_last)
{
    struct gtm_audit_check chain = {0};
    struct gtm_error err = {0};
    int rc = GTM_OK;
    *ret_last = NULL;
    for (const struct gtm_json *one = gtm_json_first(c->audit); one && !rc;
         one = gtm_json_next(one)) {
        *ret_last = gtm_json_as_str(one) ? gtm_json_as_str(one) : "";
        rc = gtm_audit_verify(&chain, NULL, *ret_last, strlen(*ret_last), &err);
    }
    if (rc || !*ret_last) {
        add_claim(c->result, "chain", REPL_FALSE, "%s", rc ? err.text : "it has no audit entry");
        *ret_last = NULL;
    } else if (chain.first > repl_record_first_audit_seq(c->evidence)) {
        add_claim(c->result, "chain", REPL_FALSE,
                  "audit entries %" PRId64 " to %" PRId64 " were cut off",
                  repl_record_first_audit_seq(c->evidence), chain.first - 1);
    } else {
        add_claim(c->result, "chain", REPL_HOLDS,
                  "audit entries %" PRId64 " to %" PRId64
                  " match their hashes, and each names the one before",
                  chain.first, chain.next - 1);
    }
    gtm_json_add_i64(c->result, "audit_seq", *ret_last ? chain.next - 1 : 0);
    gtm_json_add_str(c->result, "audit_hash", *ret_last ? chain.prev : NULL);
    return rc == GTM_ENOMEM ? rc : GTM_OK;
}

/* The entry has `own` as its commit wrote it, unless that was too long. */
static bool entry_agrees(const struct check *c, const char *text)
{
    struct gtm_json *entry = gtm_json_parse(text, strlen(text), NULL);
    const char *after = gtm_json_str(entry, "after", "");
    struct gtm_json *own = gtm_json_parse(after, strlen(after), NULL);
    bool agrees = gtm_json_is(entry, "subject", c->op.subject) &&
                  (!c->ended || gtm_json_get(entry, "after_sha256") ||
                   (gtm_json_i64(own, "epoch", 0) == c->last.epoch &&
                    gtm_json_is(own, "member", c->last.member)));
    gtm_json_free(own);
    gtm_json_free(entry);
    return agrees;
}

/* --- the decisions --- */

static struct ownership ownership_of(const struct repl_spec *spec, const struct repl_own *own)
{
    struct ownership owner = {own->epoch, own->state, own->timeline, own->floor, ""};
    snprintf(owner.member, sizeof(owner.member), "%s", repl_member_name(spec, own->member));
    return owner;
}

static void check_sequence(struct check *c, bool is_first)
{
    const struct repl_decision *r = &c->decision;
    const struct ownership now = ownership_of(&r->spec, &r->own), *last = &c->last;
    bool ours = strcmp(r->own.operation, c->op.id) == 0;
    bool later = now.epoch > last->epoch || (now.epoch == last->epoch && now.state > last->state);
    bool same = now.epoch == last->epoch && now.state == last->state &&
                now.timeline == last->timeline && strcmp(now.member, last->member) == 0 &&
                repl_position_compare(now.floor, last->floor) == 0;
    if (is_first) {
        c->first = now;
        c->begun = !ours;
    }
    if (strcmp(r->spec.name, c->op.subject + strlen(REPL_PREFIX)) != 0 || c->ended ||
        (!ours && (!is_first || now.state != REPL_ACTIVE)) ||
        (r->then.operation[0] && strcmp(r->then.operation, c->op.id) != 0))
        add_claim(c->result, "epochs", REPL_FALSE,
                  "a record of epoch %" PRId64 " is not of this one", now.epoch);
    else if (!is_first && !same && !later)
        add_claim(c->result, "epochs", REPL_FALSE,
                  "a record begins with %s, %s in epoch %" PRId64 ", where the last did not end",
                  now.member, repl_state_names[now.state], now.epoch);
    c->gap |= !is_first && later;
    c->last = ownership_of(&r->spec, &r->then);
    c->ended = !r->then.operation[0];
}

static void check_outcome(struct check *c)
{
    const struct gtm_operation *op = &c->op;
    bool done = op->state == GTM_OPERATION_DONE;
    if (!gtm_operation_ended(op) || (c->begun && strcmp(c->first.member, op->from) != 0) ||
        (c->ended && c->last.state != REPL_ACTIVE) ||
        (c->ended && done && strcmp(c->last.member, op->to) != 0) ||
        (c->ended && c->begun && done && c->last.timeline <= c->first.timeline))
        add_claim(c->result, "epochs", REPL_FALSE,
                  "the operation is %s from %s to %s, but its records lead from %s to %s",
                  gtm_operation_state_words[op->state], op->from, op->to, c->first.member,
                  c->last.member);
    else if (c->gap || !c->begun || !c->ended)
        add_claim(
            c->result, "epochs", REPL_UNPROVEN,
            "some steps have no record, so nothing is shown of them: a node of an older version "
            "took them, or there were too many");
    else
        add_claim(c->result, "epochs", REPL_HOLDS,
                  "the records lead without a gap from %s in epoch %" PRId64
                  " to %s in epoch %" PRId64,
                  c->first.member, c->first.epoch, c->last.member, c->last.epoch);
}

static int check_decisions(struct check *c)
{
    struct gtm_error err = {0};
    unsigned count = 0;
    EACH_ITEM(one, gtm_json_get(c->evidence, "records")) {
        int rc = ++count > DECISIONS_MAX ? gtm_error_set(&err, GTM_EPARSE, "there are too many")
                                         : repl_decision_read(one, &c->decision, &err);
        if (rc) {
            add_claim(c->result, "records", REPL_FALSE, "record %u: %s", count, err.text);
            return rc == GTM_ENOMEM ? rc : GTM_OK;
        }
        check_sequence(c, count == 1);
        repl__verify_decision(&c->op, &c->decision, c->result);
    }
    check_outcome(c);
    return GTM_OK;
}

/* --- the whole record --- */

static int read_operation(struct check *c, struct gtm_error *err)
{
    const struct gtm_json *json = gtm_json_get(c->evidence, "operation");
    char *text = json ? gtm_json_print(json, false) : NULL;
    int rc = text   ? gtm_operation_parse(text, strlen(text), &c->op, err)
             : json ? GTM_ENOMEM
                    : gtm_error_set(err, GTM_EPARSE, "is missing");
    gtm_free(text);
    if (!rc && (strncmp(c->op.subject, REPL_PREFIX, strlen(REPL_PREFIX)) != 0 ||
                (strcmp(c->op.kind, repl_failover.kind) != 0 &&
                 strcmp(c->op.kind, repl_switchover.kind) != 0 &&
                 strcmp(c->op.kind, repl_undo.kind) != 0)))
        rc = gtm_error_set(err, GTM_EPARSE, "is no failover or switchover of a database cluster");
    if (rc)
        gtm_error_wrap(err, "evidence.operation");
    return rc;
}

static int check_all(struct check *c)
{
    char digest[REPL_DIGEST_BYTES];
    const char *last;
    gtm_json_add_str(c->result, "operation", c->op.id);
    gtm_json_add_str(c->result, "kind", c->op.kind);
    gtm_json_add_str(c->result, "group", c->op.subject + strlen(REPL_PREFIX));
    gtm_json_add_str(c->result, "state", gtm_operation_state_words[c->op.state]);
    gtm_json_add_str(c->result, "from", c->op.from);
    gtm_json_add_text(c->result, "to", c->op.to);
    gtm_json_add_array(c->result, "claims");
    if (check_chain(c, &last) || check_decisions(c) || !repl_evidence_digest(c->evidence, digest))
        return GTM_ENOMEM;
    if (last && repl_record_is_last_entry(last, strlen(last), digest) && entry_agrees(c, last))
        add_claim(c->result, "evidence", REPL_HOLDS,
                  "the last audit entry has the hash of the journal and all records");
    else
        add_claim(c->result, "evidence", REPL_FALSE,
                  "no last audit entry vouches for this journal and these records: one of them "
                  "was changed");
    struct gtm_json *list = gtm_json_add_array(c->result, "not_proven");
    for (size_t i = 0; i < sizeof(not_proven) / sizeof(*not_proven); i++)
        gtm_json_append_str(list, not_proven[i]);
    char *whole =
        gtm_json_print(c->result, false); /* a claim that was dropped may be a false one */
    int rc = whole ? GTM_OK : GTM_ENOMEM;
    gtm_free(whole);
    return rc;
}

int repl_record_verify(const struct gtm_json *record, struct gtm_json **ret, struct gtm_error *err)
{
    const struct gtm_json *evidence = gtm_json_get(record, "evidence");
    int64_t v = gtm_json_i64(record, "v", 0);
    *ret = NULL;
    if (v < 1 || !evidence)
        return gtm_error_set(err, GTM_EPARSE,
                             "it is no failover record: gtmctl operation export ID");
    if (v > 1 || gtm_json_i64(evidence, "v", 0) > 1)
        return gtm_error_set(err, GTM_EUNSUPPORTED, "it is of a newer version: use its gtmctl");
    if (gtm_json_get(evidence, "v") && gtm_json_get(evidence, "v") != gtm_json_first(evidence))
        return gtm_error_set(err, GTM_EPARSE,
                             "its keys were sorted, as by jq -S, and its hash is of their first "
                             "order: use the file as it was exported");
    struct check *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return gtm_error_nomem(err);
    c->evidence = evidence;
    c->audit = gtm_json_get(record, "audit");
    c->result = gtm_json_object();
    int rc = read_operation(c, err);
    rc = rc ? rc : check_all(c);
    if (rc)
        gtm_json_free(c->result);
    else
        *ret = c->result;
    gtm_free(c);
    return rc == GTM_ENOMEM ? gtm_error_set(err, rc, "out of memory") : rc;
}
