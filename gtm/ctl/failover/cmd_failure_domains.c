/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl fate: what the loss of each failure domain would take down. The answer comes from gtmd, or
 * is computed here from files by the same functions.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "policies/failover/domain.h"

#include <inttypes.h>
#include <string.h>

#define INDENT 11

static int compute_item(const struct ctl *ctl, const struct gtm_intent *intent,
                        struct gtm_json **ret_root)
{
    struct policy_domain_input input = {.intent = intent};
    struct policy_load *load = NULL;

    if (ctl->load != NULL && (load = ctl_read_load_by_site(intent, -1, ctl->load)) == NULL)
        return CTL_FAILED;
    input.study = load != NULL ? policy_study_new(intent, load) : NULL;
    input.survey = input.study != NULL ? policy_study_survey(input.study) : NULL;
    struct policy_domains *table =
        load == NULL || input.study != NULL ? policy_domains_new(&input) : NULL;
    struct gtm_json *item = table != NULL ? policy_domains_json(table, (size_t)ctl->limit) : NULL;
    policy_domains_free(table);
    policy_study_free(input.study);
    policy_load_free(load);
    if (item == NULL)
        return ctl_out_of_memory();
    *ret_root = ctl_envelope("Fates", NULL);
    gtm_json_add(*ret_root, "item", item);
    return CTL_OK;
}

static int from_gtmd(struct ctl *ctl, struct gtm_json **ret_root)
{
    uint64_t limit = ctl->limit ? ctl->limit : POLICY_DOMAIN_LISTED;
    int rc = ctl_get(ctl, gtm_asprintf("/api/v1/fates?limit=%" PRIu64, limit), ret_root);

    if (rc == CTL_UNREACHABLE)
        ctl_hint("this command also works without gtmd: add --file cluster.yaml");
    return rc;
}

/* ---- for people ---- */

static void add_finding(struct gtm_buf *out, const struct gtm_json *one)
{
    const char *level = ctl_text(one, "level");

    ctl_line(out, INDENT, "  %-8s %s: %s", level, ctl_text(one, "kind"), ctl_text(one, "text"));
    if (strcmp(level, "warning") == 0 || gtm_json_get(one, "key") != NULL)
        ctl_line(out, INDENT + 2, "%*sfix: %s", INDENT, "", ctl_text(one, "mend"));
}

static void add_domain(struct gtm_buf *out, const struct gtm_json *domain)
{
    struct gtm_buf names = {0}, regions = {0};
    bool several = gtm_json_count(gtm_json_get(domain, "regions")) > 1;
    const char *verdict = ctl_text(domain, "verdict");

    ctl_line(out, 4, "%s%s%s%s: %s", ctl_join(&names, gtm_json_get(domain, "names")),
             several ? " (" : "",
             several ? ctl_join(&regions, gtm_json_get(domain, "regions")) : "", several ? ")" : "",
             strcmp(verdict, "survives") == 0  ? "everything else keeps working"
             : strcmp(verdict, "unknown") == 0 ? "no known impact"
                                               : "its loss takes down");
    EACH_ITEM(one, gtm_json_get(domain, "takes"))
        add_finding(out, one);
    if (ctl_text(domain, "reason")[0] != 0)
        ctl_line(out, INDENT, "  %-8s %s", "reason", ctl_text(domain, "reason"));
    gtm_buf_fini(&names);
    gtm_buf_fini(&regions);
}

void ctl_print_domains(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *counts = gtm_json_get(item, "counts"),
                          *caveats = gtm_json_get(item, "doubts");

    (void)ctl;
    ctl_line(out, 2,
             "Failure domains: %" PRId64 " not survived, %" PRId64 " accepted, %" PRId64
             " unknown, %" PRId64 " survived",
             gtm_json_i64(counts, "takes", 0), gtm_json_i64(counts, "accepted", 0),
             gtm_json_i64(counts, "unknown", 0), gtm_json_i64(counts, "survives", 0));
    gtm_buf_addc(out, '\n');
    EACH_ITEM(domain, gtm_json_get(item, "fates"))
        add_domain(out, domain);
    if (gtm_json_i64(item, "left_out", 0) > 0)
        ctl_line(out, 2, "… and %" PRId64 " more: raise --limit",
                 gtm_json_i64(item, "left_out", 0));
    gtm_buf_adds(out, gtm_json_count(caveats) > 0 ? "\n"
                                                    "Warnings and unknowns\n"
                                                  : "");
    EACH_ITEM(one, caveats)
        add_finding(out, one);
    if (!gtm_json_bool(item, "stated", true))
        ctl_line(out, 0, "%s",
                 "No region declares its shared dependencies. For example: fate: {account: prod, "
                 "country: US}");
}

int ctl_fetch_domains(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_intent *intent = NULL;

    if (ctl->file == NULL && ctl->load == NULL)
        return from_gtmd(ctl, ret_root);
    int rc = ctl_read_intent_for_load(ctl, &intent);
    if (rc == CTL_OK)
        rc = compute_item(ctl, intent, ret_root);
    gtm_intent_unref(intent);
    return rc;
}

int ctl_domains_status(const struct ctl *ctl, const struct gtm_json *item)
{
    bool at_risk = ctl_has(item, "verdict", "takes") || ctl_has(item, "verdict", "unknown");

    return ctl->exit_code && at_risk ? CTL_DEGRADED : CTL_OK;
}
