/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl export route53. See route53.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/zones/route53.h"

#include <string.h>

static int read_nodes(const struct ctl_texts *given, struct route53_node ret[CTL_TEXTS_MAX])
{
    if (given->count < 2) {
        ctl_error("name the status endpoints of at least two nodes, as Route 53 reaches them");
        ctl_hint("for example: --status us-east=192.0.2.5:8053 --status eu-west=198.51.100.5:8053");
        return CTL_USAGE;
    }
    for (size_t i = 0; i < given->count; i++) {
        if (!route53_node_parse(given->items[i], &ret[i]))
            return ctl_fail(CTL_USAGE, "--status wants REGION=HOST:PORT, not '%s'",
                            given->items[i]);
        for (size_t k = 0; k < i; k++) {
            if (ret[k].port == ret[i].port && strcmp(ret[k].host, ret[i].host) == 0)
                return ctl_fail(CTL_USAGE, "--status names %s twice: name different nodes",
                                ret[i].host);
        }
    }
    return CTL_OK;
}

/* gtmd gives its configuration as JSON in the file's own form. */
static int read_active(struct ctl *ctl, struct gtm_intent **ret)
{
    struct gtm_json *root = NULL;
    struct gtm_diags diags = {0};
    int rc = ctl_get(ctl, ctl_path("/api/v1/config"), &root);
    char *text = rc == CTL_OK ? gtm_json_print(gtm_json_pointer(root, "/item/intent"), true) : NULL;
    const struct gtm_intent_reading reading = {.taken = GTM_INTENT_TAKEN};
    *ret = text ? gtm_intent_parse_as("cluster.yaml", text, strlen(text), &reading, &diags) : NULL;
    if (rc == CTL_OK && !*ret)
        ctl_error("this gtmctl cannot read the active configuration; name its file with --file");
    for (size_t i = 0; *ret && i < (*ret)->monitors_count; i++)
        if ((*ret)->monitors[i].path && strstr((*ret)->monitors[i].path, "?*")) {
            ctl_error("only an admin sees the whole path of the monitor %s; name the "
                      "configuration's file with --file",
                      (*ret)->monitors[i].name);
            gtm_intent_unref(*ret);
            *ret = NULL;
        }
    gtm_diags_fini(&diags);
    gtm_free(text);
    gtm_json_free(root);
    return rc;
}

static int export_policy(const struct ctl *ctl, const struct gtm_intent *intent,
                         const struct route53_node *nodes)
{
    const char *name = ctl->argv[0];
    int index = gtm_intent_policy(intent, name);
    struct gtm_error err = {0};
    struct gtm_buf out = {0};
    if (index < 0)
        return ctl_fail(CTL_NOT_FOUND, "the configuration has no policy '%s'", name);
    if (!intent->policies[index].followed.name) {
        ctl_error("policy %s does not say which name Route 53 answers", name);
        ctl_hint("add to it: followed_by: {provider: route53, name: NAME, resolver: ADDRESS}");
        return CTL_FAILED;
    }
    struct gtm_json *plan =
        route53_plan(intent, &intent->policies[index], nodes, ctl->route53.nodes.count, &err);
    if (!plan)
        return ctl_fail(CTL_FAILED, "policy %s: %s", name, err.text);
    for (size_t i = 0; i < ctl->route53.nodes.count; i++)
        if (gtm_intent_region(intent, nodes[i].region) < 0)
            ctl_error(
                "warning: --status names the region %s, which the configuration does not have",
                nodes[i].region);
    EACH_ITEM(w, gtm_json_get(plan, "warnings"))
        ctl_error("warning: %s", gtm_json_as_str(w));
    (ctl->route53.terraform ? route53_print_terraform : route53_print_shell)(plan, &out);
    gtm_json_free(plan);
    return ctl_put(&out);
}

int ctl_export_route53(struct ctl *ctl)
{
    struct route53_node nodes[CTL_TEXTS_MAX];
    struct gtm_intent *intent = NULL;
    int rc = read_nodes(&ctl->route53.nodes, nodes);
    if (rc == CTL_OK && ctl->file)
        intent = ctl_read_intent(ctl->file);
    else if (rc == CTL_OK)
        rc = read_active(ctl, &intent);
    if (rc == CTL_OK)
        rc = intent ? export_policy(ctl, intent, nodes) : CTL_FAILED;
    gtm_intent_unref(intent);
    return rc;
}
