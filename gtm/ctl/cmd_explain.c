/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl explain: what a client gets and why, as gtmd's own answer path and policies say it.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>

static void add_client(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *client = gtm_json_get(item, "client");
    const char *country = gtm_json_str(client, "country", NULL);
    const char *subdivision = gtm_json_str(client, "subdivision", NULL);

    ctl_addf(out, "client  %s", gtm_json_str(client, "subnet", "?"));
    if (country == NULL)
        gtm_buf_adds(out, ": no country known");
    else
        ctl_addf(out, ": %s %s", gtm_json_str(client, "continent", "-"), country);
    if (subdivision != NULL)
        ctl_addf(out, " %s", subdivision);
    if (gtm_json_type(gtm_json_get(client, "asn")) == GTM_JSON_NUMBER)
        gtm_buf_addf(out, " AS%" PRId64, gtm_json_i64(client, "asn", 0));
    gtm_buf_addc(out, '\n');
}

static void add_policy(struct gtm_buf *out, const struct gtm_json *item)
{
    const char *zone = gtm_json_str(item, "zone", NULL), *mode = gtm_json_str(item, "mode", NULL);
    const char *policy = gtm_json_str(item, "policy", NULL);

    if (zone != NULL)
        ctl_addf(out, "zone    %s\n", zone);
    if (policy != NULL)
        ctl_addf(out, "policy  %s (%s)%s%s\n", policy, gtm_json_str(item, "steer", "?"),
                 mode != NULL ? ", mode " : "", mode != NULL ? mode : "");
}

static void add_steps(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *steps = gtm_json_get(item, "steps");
    unsigned n = 0;

    EACH_ITEM(s, steps)
        ctl_addf(out, "  %2u. %s\n", ++n, gtm_json_as_str(s) != NULL ? gtm_json_as_str(s) : "?");
}

static void add_shares(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *options = gtm_json_get(item, "options");

    if (gtm_json_count(options) < 2)
        return;
    gtm_buf_adds(out, "shares\n");
    EACH_ITEM(o, options) {
        gtm_buf_addf(out, "  %5.1f %%  ", gtm_json_num(o, "share", 0) * 100);
        const struct gtm_json *endpoints = gtm_json_get(o, "endpoints");
        EACH_ITEM(e, endpoints)
            ctl_addf(out, "%s%s/%s (%s)", e == gtm_json_first(endpoints) ? "" : ", ",
                     gtm_json_str(e, "pool", "?"), gtm_json_str(e, "endpoint", "?"),
                     gtm_json_str(e, "address", "?"));
        gtm_buf_addc(out, '\n');
    }
}

static void add_emergency(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "emergency");

    EACH_ITEM(e, list) {
        const char *why = gtm_json_str(e, "why", NULL);
        ctl_addf(out, "override  emergency drain of %s by %s, until %s%s%s\n",
                 gtm_json_str(e, "region", "?"), gtm_json_str(e, "owner", "?"),
                 gtm_json_str(e, "until", "?"), why != NULL ? "; held: " : "",
                 why != NULL ? why : "");
    }
}

static void add_diversions(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "diversions");

    EACH_ITEM(d, list)
        ctl_addf(out, "why     pool %s in %s: %s\n", gtm_json_str(d, "pool", "?"),
                 gtm_json_str(d, "region", "?"), gtm_json_str(d, "reason", "?"));
}

static void add_transfer(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "transfer");

    EACH_ITEM(t, list)
        ctl_addf(out, "cost    %s\n", gtm_json_str(t, "text", "?"));
}

static void add_answer(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *answer = gtm_json_get(item, "answer");
    const struct gtm_json *records = gtm_json_get(answer, "records");
    const struct gtm_json *error = gtm_json_get(answer, "extended_error");

    ctl_addf(out, "answer  %s", gtm_json_str(answer, "rcode", "?"));
    if (gtm_json_get(answer, "scope") != NULL)
        gtm_buf_addf(out, "  scope /%" PRId64, gtm_json_i64(answer, "scope", 0));
    gtm_buf_addf(out, "  rev %" PRId64 "%s\n", gtm_json_i64(item, "revision", 0),
                 gtm_json_bool(item, "fail_open", false) ? "  FAIL-OPEN" : "");
    EACH_ITEM(r, records)
        ctl_addf(out, "  %s %" PRId64 " %s %s\n", gtm_json_str(r, "name", ""),
                 gtm_json_i64(r, "ttl_seconds", 0), gtm_json_str(r, "type", "?"),
                 gtm_json_str(r, "data", "?"));
    if (gtm_json_count(records) == 0)
        gtm_buf_adds(out, "  no records\n");
    if (error != NULL)
        ctl_addf(out, "  extended error %" PRId64 " %s\n", gtm_json_i64(error, "code", 0),
                 gtm_json_str(error, "text", ""));
}

static void add_dnssec(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *dnssec = gtm_json_get(item, "dnssec");

    EACH_ITEM(s, gtm_json_get(dnssec, "signatures"))
        ctl_addf(out, "signed  %s %s by key %" PRId64 " of %s until %s\n",
                 gtm_json_str(s, "name", "?"), gtm_json_str(s, "type", "?"),
                 gtm_json_i64(s, "key_tag", 0), gtm_json_str(s, "zone", "?"),
                 gtm_json_str(s, "until", "?"));
    EACH_ITEM(m, gtm_json_get(dnssec, "missing"))
        ctl_addf(out,
                 "MISSING %s %s has no signature, and validating resolvers reject it; see: gtmctl "
                 "problems\n",
                 gtm_json_str(m, "name", "?"), gtm_json_str(m, "type", "?"));
}

static void print_explanation(const struct ctl *ctl, struct gtm_buf *out,
                              const struct gtm_json *item)
{
    (void)ctl;
    ctl_addf(out, "%s %s\n", gtm_json_str(item, "name", "?"), gtm_json_str(item, "type", "?"));
    add_client(out, item);
    add_policy(out, item);
    add_emergency(out, item);
    add_steps(out, item);
    add_diversions(out, item);
    add_shares(out, item);
    add_transfer(out, item);
    add_answer(out, item);
    add_dnssec(out, item);
    if (gtm_json_get(item, "canary_rev") != NULL)
        ctl_addf(out,
                 "note    this answer is from the active revision; this node is a canary, and "
                 "really answers from revision %" PRId64 "\n",
                 gtm_json_i64(item, "canary_rev", 0));
    ctl_fold_lines(out, ctl_terminal_width());
}

int ctl_explain(struct ctl *ctl)
{
    static const struct ctl_action explain = {
        .route = "GET /api/v1/explain?name={0}&type={1=A}&client={--client}&resolver={--resolver}",
        .print = print_explanation};

    if (ctl->client_address != NULL)
        return ctl_perform(ctl, &explain);
    return ctl_fail(CTL_USAGE,
                    "which client sends the query? for example: --client 203.0.113.0/24");
}
