/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl doctor and gtmctl cert list: gathers the answers of one node, which knows of all others,
 * and prints what is judged from them. --timeout bounds all requests together. See doctor.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/monitoring/doctor_int.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/where.h"
#include "gtm/model/tables/contexts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define DELEGATIONS    "/api/v1/delegations?limit="
#define POLL_NS        200000000L
#define FINDINGS_SHOWN 4  /* of each check, unless -o wide is given */
#define INDENT         23 /* of the text behind status and name */

static const char *const paths[CTL_SOURCES] = {[CTL_FROM_STATUS] = "/api/v1/status",
                                               [CTL_FROM_NODE] = "/api/v1/node",
                                               [CTL_FROM_NODES] = "/api/v1/nodes",
                                               [CTL_FROM_PEERS] = "/api/v1/peers",
                                               [CTL_FROM_CERTIFICATES] = "/api/v1/certificates",
                                               [CTL_FROM_GROUPS] = "/api/v1/groups",
                                               [CTL_FROM_ALERTS] = "/api/v1/alerts",
                                               [CTL_FROM_DRILLS] = "/api/v1/drills",
                                               [CTL_FROM_DELEGATIONS] = (DELEGATIONS "1000"),
                                               [CTL_FROM_PROBLEMS] = "/api/v1/problems"};

/* --- gathering --- */

struct gathering {
    struct ctl *ctl;
    struct ctl_doctor_facts facts;
    struct gtm_buf options;
    uint64_t timeout_ms, deadline_ms;
    char lost[sizeof(((struct ctl_answer *)0)->why)]; /* why gtmd is not asked any more, or "" */
};

static void add_option(struct gtm_buf *out, const char *option, const char *value)
{
    if (value == NULL)
        return;
    gtm_buf_addf(out, " %s ", option);
    ctl_doctor_quote(out, value);
}

/* Whether a command without options would use this socket, and no context or other socket. */
static bool is_implied(const char *socket)
{
    char *contexts = ctl_contexts_path();
    bool implied = strcmp(socket, CTL_DEFAULT_SOCKET) == 0 && getenv("GTM_SOCKET") == NULL &&
                   contexts != NULL && access(contexts, F_OK) != 0;

    gtm_free(contexts);
    return implied;
}

/* A printed command must reach the same cluster as the same user. Values that come from the context
 * point into it, and need no option. */
static void note_options(const struct ctl *ctl, struct gtm_buf *out)
{
    static const struct gtm_context none;
    const struct gtm_context *context = NULL;

    if (ctl->socket != NULL) {
        add_option(out, "--socket", is_implied(ctl->socket) ? NULL : ctl->socket);
        return;
    }
    const char *name =
        ctl->context == NULL && ctl->contexts != NULL ? ctl->contexts->current : ctl->context;
    if (name != NULL && ctl->contexts != NULL)
        context = gtm_contexts_find(ctl->contexts, name);
    context = context != NULL ? context : &none;
    const char *server = context->servers_count > 0 ? context->servers[0] : context->server;

    add_option(out, "--context", ctl->context);
    if (ctl->reach == NULL) { /* otherwise gtmctl has chosen the node, and will do so again */
        add_option(out, "--server", ctl->server != server ? ctl->server : NULL);
        add_option(out, "--node", ctl->node != context->node ? ctl->node : NULL);
    }
    add_option(out, "--ca", ctl->ca != context->ca ? ctl->ca : NULL);
    add_option(out, "--cert", ctl->cert != context->cert ? ctl->cert : NULL);
    add_option(out, "--key", ctl->key != context->key ? ctl->key : NULL);
}

/* Asks for the status, and returns its exit code. g needs end() in either case. */
static int begin(struct gathering *g, struct ctl *ctl)
{
    *g = (struct gathering){
        .ctl = ctl, .timeout_ms = ctl->timeout_ms, .deadline_ms = ctl_now_ms() + ctl->timeout_ms};
    note_options(ctl, &g->options);
    g->facts.options = g->options.data != NULL ? g->options.data : "";
    if (ctl->server != NULL) {
        g->facts.cert = ctl->cert;
        g->facts.ca = ctl->ca;
        g->facts.expiry = gtm_expiry_of(ctl->cert, ctl->ca);
    }
    int rc =
        ctl_get(ctl, ctl_path(paths[CTL_FROM_STATUS]), &g->facts.answers[CTL_FROM_STATUS].root);
    if (rc != CTL_OK)
        snprintf(g->lost, sizeof(g->lost), "gtmd could not be asked");
    return rc;
}

static void end(struct gathering *g)
{
    for (int s = 0; s < CTL_SOURCES; s++)
        gtm_json_free(g->facts.answers[s].root);
    gtm_buf_fini(&g->options);
}

static void ask_at(struct gathering *g, enum ctl_source source, const char *path)
{
    struct ctl_answer *answer = &g->facts.answers[source];
    struct gtm_json *root = NULL;
    uint64_t at_ms = ctl_now_ms();
    long status = 0;

    gtm_json_free(answer->root);
    *answer = (struct ctl_answer){0};
    if (g->lost[0] == 0 && at_ms < g->deadline_ms) {
        g->ctl->timeout_ms = g->deadline_ms - at_ms;
        ctl_keep_errors(g->lost, sizeof(g->lost));
        status = ctl_request_quietly(g->ctl, "GET", ctl_path(path), NULL, &root);
        ctl_keep_errors(NULL, 0);
        g->ctl->timeout_ms = g->timeout_ms;
    }
    if (status != 0)
        g->lost[0] = 0; /* a move to another node is told as an error, too */
    else if (g->lost[0] == 0 || ctl_now_ms() >= g->deadline_ms)
        snprintf(g->lost, sizeof(g->lost), "gtmd did not answer within --timeout");
    if (status == 200 &&
        (gtm_json_get(root, "item") != NULL || gtm_json_get(root, "items") != NULL)) {
        answer->root = root;
        return;
    }
    snprintf(answer->why, sizeof(answer->why), "%s",
             status == 0 ? g->lost : gtm_json_str(root, "detail", "gtmd's answer cannot be read"));
    gtm_json_free(root);
}

static void ask(struct gathering *g, enum ctl_source source)
{
    ask_at(g, source, paths[source]);
}

static bool is_checking(const struct gtm_json *delegations)
{
    EACH_ITEM(zone, gtm_json_get(delegations, "items"))
        if (gtm_json_bool(zone, "checking", false))
            return true;
    return false;
}

/* The node checks delegations meanwhile, and is given half of the time for that. */
static void gather_all(struct gathering *g)
{
    const struct ctl_answer *zones = &g->facts.answers[CTL_FROM_DELEGATIONS];

    ask_at(g, CTL_FROM_DELEGATIONS, DELEGATIONS "20&recheck=true");
    for (enum ctl_source s = CTL_FROM_NODE; s < CTL_FROM_DELEGATIONS; s++)
        ask(g, s);
    while (is_checking(zones->root) && ctl_now_ms() + g->timeout_ms / 2 < g->deadline_ms) {
        nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
        ask_at(g, CTL_FROM_DELEGATIONS, DELEGATIONS "20");
    }
    if (gtm_json_i64(zones->root, "total", 0) >
        (int64_t)gtm_json_count(gtm_json_get(zones->root, "items")))
        ask(g, CTL_FROM_DELEGATIONS);
    ask(g, CTL_FROM_PROBLEMS);
}

/* --- printing --- */

static void add_status(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *check)
{
    const char *word = doctor__is(check, "status", "fail") ? "FAIL"
                       : doctor__is(check, "status", "not_applicable")
                           ? "n/a"
                           : gtm_json_str(check, "status", "unknown");

    ctl_add_word(ctl, out, word);
    gtm_buf_addf(out, "%*s%-14s", 9 - (int)strlen(word), "", ctl_text(check, "name"));
}

/* Continues the line, which has reached the column INDENT. */
static void add_text(struct gtm_buf *out, const char *before, const char *text)
{
    struct gtm_buf clean = {0};

    gtm_buf_adds(&clean, before);
    ctl_clean(&clean, text);
    ctl_fold(out, clean.data != NULL ? clean.data : "",
             &(struct ctl_fold){
                 .at = INDENT,
                 .indent = INDENT,
                 .limit = ctl_terminal_width() > (size_t)2 * INDENT ? ctl_terminal_width() : 0});
    gtm_buf_addc(out, '\n');
    gtm_buf_fini(&clean);
}

/* What is to be copied is never folded. */
static void add_verbatim(struct gtm_buf *out, const char *before, const char *text)
{
    gtm_buf_addf(out, "%*s%s", INDENT, "", before);
    ctl_clean(out, text != NULL ? text : "");
    gtm_buf_addc(out, '\n');
}

/* A remedy is printed once, behind the last of the findings in a row that share it. */
static void add_remedy(struct gtm_buf *out, const struct gtm_json *finding,
                       const struct gtm_json *next)
{
    const char *remedy = gtm_json_str(finding, "remedy", NULL),
               *command = gtm_json_str(finding, "command", NULL);
    const struct gtm_json *records = gtm_json_get(finding, "records");

    if (gtm_json_count(records) == 0 && ctl_same(finding, next, "remedy") &&
        ctl_same(finding, next, "command"))
        return;
    if (remedy != NULL) {
        gtm_buf_addf(out, "%*s", INDENT, "");
        add_text(out, "Fix: ", remedy);
    }
    EACH_ITEM(record, records)
        add_verbatim(out, "  ", gtm_json_as_str(record));
    if (command != NULL)
        add_verbatim(out, "Run: ", command);
}

static void add_check(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *check)
{
    const struct gtm_json *findings = gtm_json_get(check, "findings");
    size_t count = gtm_json_count(findings), shown = 0;
    size_t most = ctl->output == CTL_WIDE || count <= FINDINGS_SHOWN + 1 ? count : FINDINGS_SHOWN;

    add_status(ctl, out, check);
    if (count == 0)
        add_text(out, "", ctl_text(check, "summary"));
    for (const struct gtm_json *one = gtm_json_first(findings); shown < most;
         one = gtm_json_next(one)) {
        gtm_buf_addf(out, "%*s", shown++ > 0 ? INDENT : 0, "");
        add_text(out, "", ctl_text(one, "text"));
        add_remedy(out, one, shown < most ? gtm_json_next(one) : NULL);
    }
    if (shown < count)
        gtm_buf_addf(out, "%*sThere are %zu more findings; -o wide shows them.\n", INDENT, "",
                     count - shown);
}

static size_t count_of(const struct gtm_json *list, const char *key, const char *word)
{
    size_t count = 0;

    EACH_ITEM(one, list)
        count += doctor__is(one, key, word);
    return count;
}

static void print_report(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *checks)
{
    EACH_ITEM(check, checks)
        add_check(ctl, out, check);
    gtm_buf_addf(
        out,
        "\nChecks: %zu passed, %zu failed, %zu with warnings, %zu unknown, %zu not applicable.\n",
        count_of(checks, "status", "ok"), count_of(checks, "status", "fail"),
        count_of(checks, "status", "warning"), count_of(checks, "status", "unknown"),
        count_of(checks, "status", "not_applicable"));
}

/* Judges the facts. Returns a new envelope with the result as its items, or NULL after an error. */
static struct gtm_json *judged(struct gathering *g, const char *kind,
                               struct gtm_json *(*judge)(const struct ctl_doctor_facts *facts))
{
    struct gtm_json *root = ctl_envelope(kind, g->facts.answers[CTL_FROM_STATUS].root);

    g->facts.now_ms = gtm_wall_ms(gtm_clock_system());
    gtm_json_add(root, "items", judge(&g->facts));
    if (gtm_json_get(root, "items") != NULL)
        return root;
    ctl_error("out of memory");
    gtm_json_free(root);
    return NULL;
}

static int tell_lost(const struct gathering *g)
{
    if (g->lost[0] == 0)
        return CTL_OK;
    return ctl_fail(CTL_UNREACHABLE, "the result is incomplete: %s", g->lost);
}

static int report(struct gathering *g)
{
    struct gtm_json *root = judged(g, "DoctorReport", ctl_doctor_judge);
    const struct gtm_json *checks = gtm_json_get(root, "items");
    bool fails = ctl_doctor_fails(checks, g->ctl->exit_code);

    if (root == NULL)
        return CTL_FAILED;
    int rc = ctl_print(g->ctl, root, print_report);
    int lost = tell_lost(g);
    gtm_json_free(root);
    return rc != CTL_OK ? rc : fails ? CTL_DEGRADED : lost;
}

int ctl_doctor(struct ctl *ctl)
{
    struct gathering g;
    int rc = begin(&g, ctl);

    if (rc == CTL_OK) {
        gather_all(&g);
        rc = report(&g);
    }
    end(&g);
    return rc;
}

/* The user's own are listed even if gtmd cannot be asked, since their expiry may be the reason. */
int ctl_cert_list(struct ctl *ctl)
{
    struct gathering g;
    int rc = begin(&g, ctl);

    ask(&g, CTL_FROM_CERTIFICATES);
    if (g.facts.answers[CTL_FROM_CERTIFICATES].root == NULL)
        ask(&g, CTL_FROM_NODE);
    struct gtm_json *root = judged(&g, "CertificateList", ctl_certificates);
    const struct gtm_json *rows = gtm_json_get(root, "items");
    const struct ctl_column columns[] = {
        {"KIND", "kind", CTL_COL_TEXT, false, false},
        {"HOLDER", "holder", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"LEFT", "expires", CTL_COL_LEFT, false, true},
        {"EXPIRES", "expires", CTL_COL_TEXT, false, false},
        {"USE", "use", CTL_COL_TEXT, false, false},
        {count_of(rows, "state", "unknown") > 0 ? "WHY" : NULL, "why", CTL_COL_LINE, false, false},
        {0}};
    int shown = root == NULL ? CTL_FAILED : ctl_show(ctl, root, columns);
    rc = rc != CTL_OK ? rc : shown != CTL_OK ? shown : tell_lost(&g);
    if (rc == CTL_OK && ctl->exit_code && count_of(rows, "state", "valid") < gtm_json_count(rows))
        rc = CTL_DEGRADED;
    gtm_json_free(root);
    end(&g);
    return rc;
}
