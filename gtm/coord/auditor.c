/* SPDX-License-Identifier: Apache-2.0
 *
 * See auditor.h.
 */
#include "gtm/coord/auditor.h"

#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct asker {
    struct asker *next;
    bool recent;
    gtm_auditor_fn *done;
    void *arg;
};

struct gtm_auditor {
    struct gtm_store *store;
    const struct gtm_clock *clock;
    struct asker *served, *waiting; /* by the walk under way; for the next */
    bool walking, whole;            /* whole: from the first entry on */
    uint64_t began_mono_ms;         /* of the last whole walk, whatever came of it */

    /* What was found last. */
    bool known;
    struct gtm_audit_check check; /* where that walk ended */
    struct gtm_error err;         /* code 0 or GTM_ECORRUPT */
    int64_t wrong;
    int64_t checked_ms, broken_ms; /* Unix time */
    uint64_t checked_mono_ms;
};

static void start(struct gtm_auditor *a, bool whole);

static struct gtm_audit_report found(const struct gtm_auditor *a)
{
    return (struct gtm_audit_report){.code = a->err.code,
                                     .first = a->check.first,
                                     .last = a->check.next ? a->check.next - 1 : 0,
                                     .wrong = a->wrong,
                                     .hash = a->check.prev,
                                     .err = &a->err};
}

static bool is_recent(const struct gtm_auditor *a)
{
    return a->known && gtm_mono_ms(a->clock) - a->checked_mono_ms <
                           (a->err.code ? GTM_AUDITOR_BROKEN_MS : GTM_AUDITOR_SOUND_MS);
}

/* By this node's copy of the head. */
static bool nothing_came(const struct gtm_auditor *a)
{
    struct gtm_audit_head head;
    int64_t revision;
    if (gtm_audit_read_head(a->store, &head, &revision, NULL) != GTM_OK)
        return false;
    return revision == GTM_STORE_ABSENT
               ? a->check.next == 0
               : head.seq + 1 == a->check.next && !strcmp(head.hash, a->check.prev);
}

static void remember(struct gtm_auditor *a, const struct gtm_audit_report *report)
{
    if (report->code && !a->err.code)
        a->broken_ms = gtm_wall_ms(a->clock);
    a->known = true;
    a->check = (struct gtm_audit_check){.first = report->first,
                                        .next = report->last ? report->last + 1 : 0};
    snprintf(a->check.prev, sizeof(a->check.prev), "%s", report->hash);
    a->err = report->code ? *report->err : (struct gtm_error){0};
    a->wrong = report->wrong;
    if (a->whole) {
        a->checked_ms = gtm_wall_ms(a->clock);
        a->checked_mono_ms = gtm_mono_ms(a->clock);
    }
}

static void start_for_waiting(struct gtm_auditor *a)
{
    bool whole = !is_recent(a) || a->err.code || a->check.next == 0;
    for (const struct asker *asker = a->waiting; asker; asker = asker->next)
        whole = whole || !asker->recent;
    a->served = a->waiting;
    a->waiting = NULL;
    start(a, whole);
}

static void on_walked(void *arg, const struct gtm_audit_report *report)
{
    struct gtm_auditor *a = arg;
    /* What was checked before may have been pruned since, or replaced by a restore. */
    if (report->code == GTM_ECORRUPT && !a->whole) {
        start(a, true);
        return;
    }
    if (report->code == GTM_OK || report->code == GTM_ECORRUPT)
        remember(a, report);
    while (a->served) {
        struct asker *asker = a->served;
        a->served = asker->next;
        asker->done(asker->arg, report, a->checked_ms);
        gtm_free(asker);
    }
    a->walking = false;
    if (a->waiting)
        start_for_waiting(a);
}

static void start(struct gtm_auditor *a, bool whole)
{
    struct gtm_error err = {0};
    a->walking = true;
    a->whole = whole;
    if (whole)
        a->began_mono_ms = gtm_mono_ms(a->clock);
    int rc = whole ? gtm_audit_verify_store(a->store, on_walked, a)
                   : gtm_audit_verify_on(a->store, &a->check, on_walked, a);
    if (rc == GTM_OK)
        return;
    gtm_error_set(&err, rc, "%s", gtm_err_text(rc));
    on_walked(a, &(struct gtm_audit_report){.code = rc, .hash = "", .err = &err});
}

int gtm_auditor_ask(struct gtm_auditor *auditor, bool recent, gtm_auditor_fn *done, void *arg)
{
    if (recent && is_recent(auditor) && (auditor->err.code || nothing_came(auditor))) {
        struct gtm_audit_report report = found(auditor);
        done(arg, &report, auditor->checked_ms);
        return GTM_OK;
    }
    struct asker *asker = gtm_malloc(sizeof(*asker));
    if (!asker)
        return GTM_ENOMEM;
    *asker = (struct asker){auditor->waiting, recent, done, arg};
    auditor->waiting = asker;
    if (!auditor->walking)
        start_for_waiting(auditor);
    return GTM_OK;
}

void gtm_auditor_second(struct gtm_auditor *auditor)
{
    if (auditor->err.code && !auditor->walking &&
        gtm_mono_ms(auditor->clock) - auditor->began_mono_ms >= GTM_AUDITOR_BROKEN_MS)
        start(auditor, true);
}

void gtm_auditor_problems(const struct gtm_auditor *auditor, struct gtm_problem_list *list)
{
    char where[48] = "its head";
    if (!auditor || !auditor->err.code)
        return;
    if (auditor->wrong)
        snprintf(where, sizeof(where), "entry %" PRId64, auditor->wrong);
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "AuditBroken", "audit",
                                          "save the present log (gtmctl audit export), compare it "
                                          "with an earlier export, and find out who wrote to etcd",
                                          auditor->broken_ms},
                    "the audit chain is broken at %s: %s", where, auditor->err.text);
}

struct gtm_auditor *gtm_auditor_new(struct gtm_store *store, const struct gtm_clock *clock)
{
    struct gtm_auditor *auditor = gtm_calloc(1, sizeof(*auditor));
    if (auditor)
        *auditor = (struct gtm_auditor){.store = store, .clock = clock};
    return auditor;
}

void gtm_auditor_free(struct gtm_auditor *auditor)
{
    gtm_free(auditor);
}
