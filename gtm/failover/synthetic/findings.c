/* SPDX-License-Identifier: Apache-2.0
 *
 * Merges the messages of all nodes into the findings of a report (synthetic.h). Pure; any JSON is
 * taken, and only known members of a bounded size are passed on.
 */
#include "gtm/failover/synthetic/synthetic_int.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define ROWS_MAX 48 /* of a phase, so that a report fits into the store; the sums are of all */

struct sums {
    uint64_t requests, failed;
    struct policy_outage outage;
    bool measured;
};

static void copy_text(struct gtm_json *to, const struct gtm_json *from, const char *key)
{
    const char *text = gtm_json_str(from, key, NULL);
    char cut[SYNTHETIC_ERROR_BYTES];
    snprintf(cut, sizeof(cut), "%s", text ? text : "");
    gtm_json_add_str(to, key, text ? cut : NULL);
}

/* Negative: unknown. */
static void copy_figure(struct gtm_json *to, const struct gtm_json *from, const char *key)
{
    gtm_json_add_figure(to, key, gtm_json_num(from, key, -1));
}

static struct policy_outage outage_of(const struct gtm_json *row)
{
    const struct gtm_json *outage = gtm_json_get(row, "outage_ms");
    return (struct policy_outage){synthetic__number(outage, "from"),
                                  synthetic__number(outage, "to")};
}

static void add_outage(struct gtm_json *to, struct policy_outage outage)
{
    struct gtm_json *out = gtm_json_add_object(to, "outage_ms");
    gtm_json_add_i64(out, "from", (int64_t)outage.from_ms);
    gtm_json_add_i64(out, "to", (int64_t)outage.to_ms);
}

static void add_row(const struct gtm_json *message, const struct gtm_json *row,
                    struct gtm_json *out)
{
    copy_text(out, message, "node");
    copy_text(out, row, "region");
    gtm_json_add_bool(out, "resolver", gtm_json_bool(row, "resolver", false));
    copy_figure(out, row, "requests");
    copy_figure(out, row, "failed");
    add_outage(out, outage_of(row));
    copy_figure(out, row, "p50_ms");
    copy_figure(out, row, "worst_ms");
    struct gtm_json *by = gtm_json_add_object(out, "answered_by");
    const struct gtm_json *server = gtm_json_first(gtm_json_get(row, "answered_by"));
    for (unsigned n = 0; server && n < SYNTHETIC_SERVERS_MAX; n++, server = gtm_json_next(server))
        if (gtm_json_key(server) && strlen(gtm_json_key(server)) <= GTM_NAME_MAX)
            gtm_json_add_i64(by, gtm_json_key(server), gtm_json_as_i64(server, 0));
    copy_text(out, row, "last_error");
}

static void add_phase(const struct synthetic__inbox *inbox, enum synthetic__phase phase,
                      struct gtm_json *phases, struct sums *sums)
{
    struct gtm_json *rows = NULL;
    unsigned count = 0;
    for (size_t i = 0; i < inbox->count; i++) {
        const struct gtm_json *message = inbox->items[i].message;
        const struct gtm_json *row = gtm_json_first(
            gtm_json_get(gtm_json_get(message, "phases"), synthetic__phase_words[phase]));
        for (unsigned n = 0; row && n < SYNTHETIC_VANTAGES_MAX; n++, row = gtm_json_next(row)) {
            if (count == 0) {
                struct gtm_json *out = gtm_json_append_object(phases);
                gtm_json_add_str(out, "phase", synthetic__phase_words[phase]);
                rows = gtm_json_add_array(out, "vantages");
            }
            if (count++ < ROWS_MAX)
                add_row(message, row, gtm_json_append_object(rows));
            if (phase == SYNTHETIC_BASELINE)
                continue;
            sums->requests += synthetic__number(row, "requests");
            sums->failed += synthetic__number(row, "failed");
            sums->measured = true;
            policy_outage_max(&sums->outage, outage_of(row));
        }
    }
}

/* Nodes choose alike, unless one came late or had another configuration. */
static void add_names(const struct synthetic__inbox *inbox, struct gtm_json *names)
{
    for (size_t i = 0; i < inbox->count; i++) {
        const struct gtm_json *name =
            gtm_json_first(gtm_json_get(inbox->items[i].message, "names"));
        for (unsigned n = 0; name && n < SYNTHETIC_NAMES_MAX; n++, name = gtm_json_next(name)) {
            const char *text = gtm_json_as_str(name);
            const struct gtm_json *known = gtm_json_first(names);
            while (text && known && strcmp(gtm_json_as_str(known), text) != 0)
                known = gtm_json_next(known);
            if (text && !known && strlen(text) < SYNTHETIC_NAME_BYTES)
                gtm_json_append_str(names, text);
        }
    }
}

/* All nodes read the same load reports: the longest tail is reported. */
static void add_tail(const struct synthetic__inbox *inbox, struct gtm_json *root)
{
    const struct gtm_json *longest = NULL, *unseen = NULL;
    double remaining = -1;
    for (size_t i = 0; i < inbox->count; i++) {
        const struct gtm_json *tail = gtm_json_get(inbox->items[i].message, "tail");
        remaining = fmax(remaining, gtm_json_num(tail, "remaining", -1));
        if (tail &&
            (!longest || synthetic__number(tail, "for_ms") > synthetic__number(longest, "for_ms")))
            longest = tail;
        if (gtm_json_get(inbox->items[i].message, "tail_unseen"))
            unseen = inbox->items[i].message;
    }
    copy_text(root, unseen, "tail_unseen");
    if (!longest) {
        gtm_json_add_null(root, "tail");
        return;
    }
    struct gtm_json *out = gtm_json_add_object(root, "tail");
    copy_text(out, longest, "of");
    copy_figure(out, longest, "before");
    copy_figure(out, longest, "share");
    gtm_json_add_figure(out, "remaining", fmin(remaining, 1));
    copy_figure(out, longest, "for_ms");
    gtm_json_add_bool(out, "goes_on", gtm_json_bool(longest, "goes_on", false));
}

static bool has_open_outage(const struct gtm_json *message)
{
    const struct gtm_json *probe = gtm_json_first(gtm_json_get(message, "scouts"));
    while (probe && !gtm_json_bool(probe, "unanswered", false))
        probe = gtm_json_next(probe);
    return probe != NULL;
}

static void add_summary(const struct synthetic__inbox *inbox, struct gtm_json *root)
{
    double answers = 0, in_region = 0, left_ms = -1;
    bool whole = inbox->count > 0, goes_on = false, stayed = false;
    for (size_t i = 0; i < inbox->count; i++) {
        const struct gtm_json *message = inbox->items[i].message;
        double own_ms = gtm_json_num(message, "left_after_ms", -1);
        bool sound =
            gtm_json_bool(message, "whole", false) && !synthetic__is_silent(&inbox->items[i]);
        answers += (double)synthetic__number(message, "baseline_answers");
        in_region += (double)synthetic__number(message, "baseline_in_region");
        whole &= sound;
        goes_on |= has_open_outage(message);
        stayed |= sound && own_ms < 0;
        left_ms = sound && own_ms > left_ms ? own_ms : left_ms;
    }
    gtm_json_add_bool(root, "unanswered", goes_on);
    gtm_json_add_bool(root, "whole", whole);
    gtm_json_add_figure(root, "baseline_in_region", answers > 0 ? in_region / answers : -1);
    gtm_json_add_figure(root, "left_after_ms", stayed ? -1 : left_ms);
}

struct gtm_json *synthetic__findings(const struct synthetic__inbox *inbox)
{
    const struct gtm_json *first = inbox->count ? inbox->items[0].message : NULL;
    struct gtm_json *root = gtm_json_object();
    struct sums sums = {0};
    gtm_json_add_i64(root, "interval_ms", POLICY_OUTAGE_INTERVAL_MS);
    add_names(inbox, gtm_json_add_array(root, "names"));
    copy_figure(root, first, "ttl_ms");
    copy_text(root, first, "resolver");
    struct gtm_json *phases = gtm_json_add_array(root, "phases");
    for (unsigned phase = 0; phase < SYNTHETIC_PHASES; phase++)
        add_phase(inbox, (enum synthetic__phase)phase, phases, &sums);
    gtm_json_add_figure(root, "requests", sums.measured ? (double)sums.requests : -1);
    gtm_json_add_figure(root, "failed", sums.measured ? (double)sums.failed : -1);
    if (sums.measured)
        add_outage(root, sums.outage);
    else
        gtm_json_add_null(root, "outage_ms");
    add_summary(inbox, root);
    add_tail(inbox, root);
    return root;
}
