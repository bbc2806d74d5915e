/* SPDX-License-Identifier: Apache-2.0
 *
 * Shows what is known of a zone's delegation. See parents.h.
 */
#include "gtm/zones/parents/parents_int.h"

#include <string.h>

static void add_records(struct gtm_json *list, const struct dns_zone *text)
{
    struct gtm_buf lines = {0};
    char *rest = NULL;

    dns_parent_records(text, &lines);
    for (const char *line = lines.data ? strtok_r(lines.data, "\n", &rest) : NULL; line;
         line = strtok_r(NULL, "\n", &rest))
        gtm_json_append_str(list, line);
    gtm_buf_fini(&lines);
}

static void add_servers(struct gtm_json *list, const struct dns_servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        struct gtm_json *one = gtm_json_append_object(list);

        gtm_json_add_str(one, "server", servers->answers[i].server);
        gtm_json_add_str(one, "error", servers->answers[i].failure);
        gtm_json_add_str(one, "tcp_error", servers->answers[i].tcp_failure);
    }
}

/* A finding that is older than a failed look does not count. */
static const char *state_of(const struct gtm_parents_seen *seen, const struct dns_zone *text,
                            struct gtm_buf *why)
{
    static const char *const words[] = {[DNS_DELEGATION_FITS] = "matches",
                                        [DNS_DELEGATION_PARTIAL] = "partial",
                                        [DNS_DELEGATION_WRONG] = "wrong",
                                        [DNS_DELEGATION_ELSEWHERE] = "elsewhere",
                                        [DNS_DELEGATION_NONE] = "not_delegated"};

    if (!seen->watches)
        return "not_checked";
    if (text && seen->finding && !seen->failure)
        return words[dns_parent_delegation(seen->finding, text, why)];
    gtm_buf_adds(why, !text           ? "this node has no copy of the zone yet"
                      : seen->failure ? seen->failure
                                      : "the parent has not answered yet");
    return "unknown";
}

struct gtm_json *gtm_parents_json(const struct gtm_parents *p, const char *name)
{
    const struct parents__zone *zone = p ? gtm_map_get(p->zones, name) : NULL;
    const struct dns_zone *text = p ? parents__text(p, name) : NULL;
    const struct gtm_parents_seen seen = gtm_parents_seen(p, name);
    struct gtm_json *item = gtm_json_object();
    struct gtm_buf why = {0};

    gtm_json_add_str(item, "zone", name);
    gtm_json_add_str(item, "state", state_of(&seen, text, &why));
    gtm_json_add_str(item, "why", why.data);
    gtm_buf_fini(&why);
    gtm_json_add_str(item, "parent", seen.finding ? seen.finding->parent : NULL);
    gtm_json_add_bool(item, "was_delegated", zone && zone->led_here);
    gtm_json_add_bool(item, "checking", zone && (zone->asked || zone->looking));
    gtm_json_add_figure(item, "age_seconds", seen.finding ? (double)seen.age_ms / 1000 : -1);
    struct gtm_json *records = gtm_json_add_array(item, "records");
    struct gtm_json *servers = gtm_json_add_array(item, "servers");

    if (text)
        add_records(records, text);
    if (zone && zone->servers)
        add_servers(servers, zone->servers);
    return item;
}
