/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl status and problems.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/monitoring/causes.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include "gtm/base/clock.h"

#include <inttypes.h>
#include <string.h>

#define PROBLEM_LINES_MAX 20
#define GLANCE_LINES_MAX  20
#define LABEL_COLUMNS     11
#define TEXT_AT           12 /* behind "  critical  " */

static const struct ctl_column region_columns[] = {
    {"REGION", "name", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"ADMIN", "effective_admin", CTL_COL_WORD, false, false},
    {"ENDPOINTS", "endpoints", CTL_COL_OF, false, false},
    {0}};
static const struct ctl_column pool_columns[] = {
    {"POOL", "name", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"ADMIN", "/admin/state", CTL_COL_WORD, false, false},
    {"ENDPOINTS", "endpoints", CTL_COL_OF, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {0}};
static const struct ctl_column problem_columns[] = {
    {"SEVERITY", "severity", CTL_COL_WORD, false, false},
    {"PROBLEM", "name", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"DETAIL", "detail", CTL_COL_LINE, false, false},
    {"HINT", "hint", CTL_COL_NEXT, false, false},
    {0}};
#define COUNT(columns) (sizeof(columns) / sizeof((columns)[0]))

static int64_t at(const struct gtm_json *root, const char *pointer)
{
    return gtm_json_as_i64(gtm_json_pointer(root, pointer), 0);
}

static const char *text_at(const struct gtm_json *root, const char *pointer, const char *fallback)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(root, pointer));

    return text != NULL ? text : fallback;
}

/* The web UI's first line. A node that refuses the overview still has a status to show. */
static int add_headline(struct ctl *ctl, struct gtm_buf *out)
{
    struct gtm_json *root = NULL;
    long status = ctl_request_quietly(ctl, "GET", ctl_path("/api/v1/overview"), NULL, &root);
    const char *more = text_at(root, "/item/headline/more", NULL);

    ctl_line(out, 0, "%s.", text_at(root, "/item/headline/text", "This gtmd gives no summary"));
    if (more != NULL)
        ctl_line(out, 0, "Also: %s.", more);
    gtm_buf_addc(out, '\n');
    gtm_json_free(root);
    return status != 0 ? CTL_OK : CTL_UNREACHABLE;
}

/* Appends a labelled line, unless the text is empty, and empties the text. */
static void add_line(struct gtm_buf *out, const char *label, struct gtm_buf *text)
{
    if (text->len > 0) {
        gtm_buf_addf(out, "%-*s", LABEL_COLUMNS, label);
        ctl_fold(out, text->data,
                 &(struct ctl_fold){LABEL_COLUMNS, LABEL_COLUMNS, ctl_terminal_width()});
        gtm_buf_addc(out, '\n');
    }
    out->failed |= text->failed;
    gtm_buf_fini(text);
}

static void add_node(struct gtm_buf *out, const struct gtm_json *item)
{
    char span[CTL_AGE_BYTES];

    ctl_addf(out, "%s in %s, %s, up for %s, %.0f MB of memory", gtm_json_str(item, "node", "?"),
             gtm_json_str(item, "region", "?"), gtm_json_str(item, "state", "?"),
             ctl_span((int64_t)gtm_json_num(item, "uptime_seconds", 0), span),
             (double)at(item, "/memory/rss_bytes") / 1e6);
}

/* The kept versions that are not active: those that may have crashed gtmd, or the others. */
static void add_kept(struct gtm_buf *out, const struct gtm_json *kept, bool quarantined)
{
    const char *between = quarantined ? "; quarantined: " : "; fallback: ";

    EACH_ITEM(i, kept) {
        const char *state = gtm_json_str(i, "state", "");
        if (gtm_json_bool(i, "in_force", false) || (strcmp(state, "suspect") == 0) != quarantined)
            continue;
        if (gtm_json_i64(i, "rev", 0) > 0)
            ctl_addf(out, "%srevision %" PRId64, between, gtm_json_i64(i, "rev", 0));
        else
            ctl_addf(out, "%s%.8s", between, gtm_json_str(i, "print", ""));
        gtm_buf_adds(out, strcmp(state, "good") == 0 ? " (last known good)" : "");
        between = ", ";
    }
}

static void add_config(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *kept = gtm_json_pointer(item, "/kept/intents");
    const char *state = "", *sha256 = text_at(item, "/intent/sha256", "");
    char age[CTL_AGE_BYTES];

    EACH_ITEM(i, kept)
        if (gtm_json_bool(i, "in_force", false) && gtm_json_count(kept) > 1)
            state = gtm_json_str(i, "state", "");
    if (at(item, "/cluster/intent") > 0)
        ctl_addf(out, "revision %" PRId64 ", SHA-256 %.12s", at(item, "/cluster/intent"), sha256);
    else if (gtm_json_get(item, "cluster") == NULL && sha256[0] != 0)
        ctl_addf(out, "SHA-256 %.12s", sha256);
    if (out->len == 0)
        gtm_buf_adds(out, "none yet");
    else
        ctl_addf(
            out, " (active for %s%s)",
            ctl_age(text_at(item, "/intent/loaded_at", NULL), gtm_wall_ms(gtm_clock_system()), age),
            strcmp(state, "probation") == 0 ? ", not yet confirmed"
            : strcmp(state, "suspect") == 0 ? ", may have crashed gtmd"
                                            : "");
    add_kept(out, kept, false);
    add_kept(out, kept, true);
}

static void add_cluster(struct gtm_buf *out, const struct gtm_json *cluster)
{
    const char *leader = text_at(cluster, "/leader/node", NULL);
    const char *mode = gtm_json_str(cluster, "mode", "?"),
               *link = text_at(cluster, "/store/link", "?");

    if (cluster == NULL)
        return;
    ctl_addf(out, "%" PRId64 " node%s, %" PRId64 " voting on health; ", at(cluster, "/nodes/total"),
             at(cluster, "/nodes/total") == 1 ? "" : "s", at(cluster, "/nodes/fit"));
    if (leader != NULL)
        ctl_addf(out, "leader %s (%s)", leader, text_at(cluster, "/leader/region", "?"));
    else
        gtm_buf_adds(out, "no leader");
    ctl_addf(out, "; etcd %s; this node's mode is %s",
             strcmp(link, "fresh") == 0     ? "connected"
             : strcmp(link, "away") == 0    ? "unreachable"
             : strcmp(link, "refused") == 0 ? "refused by this node"
                                            : link,
             mode);
    if (strcmp(mode, "lead") != 0 && strcmp(mode, "follow") != 0)
        ctl_addf(out, ":\n%s", gtm_json_str(cluster, "why", "?"));
}

static void add_dns(struct gtm_buf *out, const struct gtm_json *item)
{
    bool loaded = gtm_json_as_bool(gtm_json_pointer(item, "/geo/loaded"), false);

    ctl_addf(out, "%" PRId64 " zone%s", at(item, "/zones"), at(item, "/zones") == 1 ? "" : "s");
    if (at(item, "/secondaries/total") > 0)
        ctl_addf(out, " (%" PRId64 " of %" PRId64 " secondary zones out of date)",
                 at(item, "/secondaries/not_fresh"), at(item, "/secondaries/total"));
    ctl_addf(out,
             "; %.0f queries/s, %" PRId64 " in total, %" PRId64 " SERVFAIL; %" PRId64
             " TCP clients",
             gtm_json_as_num(gtm_json_pointer(item, "/dns/queries_per_second"), 0),
             at(item, "/dns/queries_total"), at(item, "/dns/servfail_total"),
             at(item, "/dns/tcp_clients"));
    ctl_addf(out, "; GeoIP %s%s",
             loaded                            ? "loaded"
             : at(item, "/geo/databases") == 0 ? "off"
                                               : "missing",
             text_at(item, "/geo/error", NULL) != NULL && loaded
                 ? " (out of date: its reload failed)"
                 : "");
}

static void add_addresses(struct gtm_buf *out, const char *protocol, const struct gtm_json *list)
{
    gtm_buf_addf(out, "%s %s", protocol, gtm_json_count(list) > 0 ? "on " : "off");
    ctl_join(out, list);
}

static void add_endpoints(struct gtm_buf *out, const struct gtm_json *endpoints)
{
    ctl_addf(out, "%" PRId64 " of %" PRId64 " serving", at(endpoints, "/serving"),
             at(endpoints, "/total"));
    if (at(endpoints, "/held") > 0)
        ctl_addf(out, ", %" PRId64 " healthy but held back", at(endpoints, "/held"));
    if (at(endpoints, "/partial") > 0)
        ctl_addf(out, ", %" PRId64 " at reduced weight", at(endpoints, "/partial"));
}

static void add_groups(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *groups)
{
    static const char *const words[] = {"down", "unknown", "degraded", "up"};

    if (at(groups, "/total") == 0)
        return;
    for (size_t i = 0; i < COUNT(words); i++)
        if (gtm_json_i64(groups, words[i], 0) > 0) {
            gtm_buf_addf(out, "%s%" PRId64 " ", out->len > 0 ? ", " : "",
                         gtm_json_i64(groups, words[i], 0));
            ctl_add_word(ctl, out, words[i]);
        }
    if (at(groups, "/up") < at(groups, "/total"))
        gtm_buf_adds(out, " (gtmctl replication list)");
    if (at(groups, "/maintenance") > 0)
        gtm_buf_addf(out, "; %" PRId64 " in maintenance", at(groups, "/maintenance"));
    if (at(groups, "/approvals") > 0)
        gtm_buf_addf(out, "; %" PRId64 " WAITING FOR AN APPROVAL", at(groups, "/approvals"));
    if (at(groups, "/operations") > at(groups, "/approvals"))
        gtm_buf_addf(out, "; %" PRId64 " in an operation (gtmctl operation list)",
                     at(groups, "/operations") - at(groups, "/approvals"));
}

static void add_facts(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *cluster = gtm_json_get(item, "cluster");
    struct gtm_buf text = {0};

    add_node(&text, item);
    add_line(out, "Node:", &text);
    add_cluster(&text, cluster);
    add_line(out, "Cluster:", &text);
    add_config(&text, item);
    add_line(out, "Config:", &text);
    add_dns(&text, item);
    add_line(out, "DNS:", &text);
    add_addresses(&text, "UDP and TCP", gtm_json_pointer(item, "/dns/listen"));
    add_addresses(&text, "; DNS over TLS", gtm_json_pointer(item, "/dns/tls_listen"));
    add_line(out, "Listening:", &text);
    add_endpoints(&text, gtm_json_get(item, "endpoints"));
    add_line(out, "Endpoints:", &text);
    add_groups(ctl, &text, gtm_json_get(item, "groups"));
    add_line(out, "Databases:", &text);
    if (ctl->output == CTL_WIDE)
        ctl_addf(&text, "DNS answers %" PRId64, at(item, "/revision"));
    if (ctl->output == CTL_WIDE && cluster != NULL)
        ctl_addf(&text, "; agreed health status %" PRId64, at(cluster, "/view"));
    add_line(out, "Versions:", &text);
}

/* Notes do not count: they are nothing to get up for. */
static size_t count_problems(const struct gtm_json *problems, const char *severity)
{
    size_t n = 0;

    EACH_ITEM(p, problems)
        n += gtm_json_is(p, "severity", severity);
    return n;
}

/* A problem, and what to do about it on a line of its own. */
static void add_problem(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *p,
                        size_t limit)
{
    const char *severity = gtm_json_str(p, "severity", "?"), *hint = gtm_json_str(p, "hint", NULL);
    struct gtm_buf text = {0};
    char age[CTL_AGE_BYTES];

    gtm_buf_adds(out, "  ");
    ctl_add_word(ctl, out, severity);
    gtm_buf_addf(out, "%*s  ", strlen(severity) < 8 ? (int)(8 - strlen(severity)) : 0, "");
    ctl_addf(&text, "%s %s (%s): %s", gtm_json_str(p, "name", "?"), gtm_json_str(p, "subject", ""),
             ctl_age(gtm_json_str(p, "since", NULL), gtm_wall_ms(gtm_clock_system()), age),
             gtm_json_str(p, "detail", ""));
    ctl_fold(out, text.data != NULL ? text.data : "", &(struct ctl_fold){TEXT_AT, TEXT_AT, limit});
    gtm_buf_addc(out, '\n');
    gtm_buf_fini(&text);
    if (hint == NULL)
        return;
    text = (struct gtm_buf){0};
    ctl_addf(&text, "next: %s", hint);
    gtm_buf_addf(out, "%*s", TEXT_AT, "");
    ctl_fold(out, text.data != NULL ? text.data : "",
             &(struct ctl_fold){TEXT_AT, TEXT_AT + 2, limit});
    gtm_buf_addc(out, '\n');
    gtm_buf_fini(&text);
}

static void add_problems(const struct ctl *ctl, struct gtm_buf *out,
                         const struct gtm_json *problems)
{
    size_t critical = count_problems(problems, "critical"), shown = 0;
    size_t warning = count_problems(problems, "warning"), all = critical + warning;
    size_t notes = count_problems(problems, "note"), limit = ctl_terminal_width();

    if (all == 0)
        gtm_buf_adds(out, "PROBLEMS 0\n");
    else
        gtm_buf_addf(out, "PROBLEMS %zu: %zu critical, %zu warning\n", all, critical, warning);
    EACH_ITEM(p, problems) {
        if (gtm_json_is(p, "severity", "note") && ctl->output != CTL_WIDE)
            continue;
        if (shown++ == PROBLEM_LINES_MAX) {
            gtm_buf_adds(out, "  and more: gtmctl problems\n");
            return;
        }
        add_problem(ctl, out, p, limit);
    }
    if (notes > 0 && ctl->output != CTL_WIDE)
        gtm_buf_addf(out, "NOTES %zu: gtmctl problems lists them\n", notes);
}

static int degraded(const struct ctl *ctl, int64_t critical, int64_t warning)
{
    return ctl->exit_code && critical + warning > 0 ? CTL_DEGRADED : CTL_OK;
}

static bool is_well(const struct gtm_json *item)
{
    const char *admin =
        text_at(item, "/admin/state", gtm_json_str(item, "effective_admin", "auto"));

    return gtm_json_is(item, "health", "up") && strcmp(admin, "auto") == 0;
}

/* A table that stays a glance: of more than GLANCE_LINES_MAX only those that are not well. */
static void add_glance(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
                       const struct ctl_column *columns)
{
    size_t count = gtm_json_count(items), shown = 0;
    struct gtm_json *list = gtm_json_array();

    EACH_ITEM(i, items)
        if (shown < GLANCE_LINES_MAX && (count <= GLANCE_LINES_MAX || !is_well(i))) {
            gtm_json_append(list, gtm_json_copy(i));
            shown++;
        }
    ctl_table(ctl, out, list, columns);
    if (shown < count)
        gtm_buf_addf(out, "and %zu more%s\n", count - shown,
                     shown < GLANCE_LINES_MAX ? ", all of them up" : "");
    gtm_json_free(list);
    gtm_buf_addc(out, '\n');
}

static int show_status(struct ctl *ctl, const struct gtm_json *item)
{
    static const char *const paths[] = {"/api/v1/regions", "/api/v1/pools", "/api/v1/problems"};
    struct gtm_json *root[3] = {NULL};
    struct gtm_buf out = {0};
    int rc = add_headline(ctl, &out);

    for (int i = 0; rc == CTL_OK && i < 3; i++)
        rc = ctl_get(ctl, ctl_path(paths[i]), &root[i]);
    if (rc == CTL_OK) {
        add_facts(ctl, &out, item);
        gtm_buf_addc(&out, '\n');
        add_glance(ctl, &out, gtm_json_get(root[0], "items"), region_columns);
        add_glance(ctl, &out, gtm_json_get(root[1], "items"), pool_columns);
        struct gtm_json *problems = ctl_under_causes(gtm_json_get(root[2], "items"));
        out.failed |= problems == NULL;
        add_problems(ctl, &out, problems);
        gtm_json_free(problems);
        rc = ctl_put(&out);
    }
    for (int i = 0; i < 3; i++)
        gtm_json_free(root[i]);
    gtm_buf_fini(&out);
    return rc;
}

int ctl_status(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/status"), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");

    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : show_status(ctl, item);
    if (rc == CTL_OK)
        rc = degraded(ctl, at(item, "/problems/critical"), at(item, "/problems/warning"));
    gtm_json_free(root);
    return rc;
}

static void print_acknowledged(const struct ctl *ctl, struct gtm_buf *out,
                               const struct gtm_json *item)
{
    (void)item;
    gtm_buf_adds(out, ctl->dry_run ? "the problem would be acknowledged\n" : "acknowledged\n");
}

/* Rows keep their first columns, which scripts read. */
static void print_problems(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    struct gtm_json *rows = ctl_under_causes(items);

    if (gtm_json_count(items) == 0)
        ctl_note(ctl, "no problems");
    out->failed |= rows == NULL;
    ctl_table(ctl, out, rows, problem_columns);
    gtm_json_free(rows);
}

static int problems_status(const struct ctl *ctl, const struct gtm_json *items)
{
    return degraded(ctl, (int64_t)count_problems(items, "critical"),
                    (int64_t)count_problems(items, "warning"));
}

int ctl_problems(struct ctl *ctl)
{
    static const struct ctl_action list = {
        .route = "GET /api/v1/problems", .print = print_problems, .status = problems_status};
    static const struct ctl_action acknowledge = {
        .route = "POST /api/v1/problems/{--acknowledge}/acknowledge", .print = print_acknowledged};

    return ctl_perform(ctl, ctl->acknowledge != NULL ? &acknowledge : &list);
}
