/* SPDX-License-Identifier: Apache-2.0
 *
 * A body of external-dns. Adjusting twice is adjusting once; what a plan writes is JSON, and is
 * read back as the endpoint was adjusted, so that a second sync has nothing to do.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/zones/webhook.h"

#include <stdlib.h>
#include <string.h>

#define ZONE "{\"name\":\"example.com\"}"
#define SET                                                                 \
    "{\"name\":\"a.example.com.\",\"type\":\"A\",\"data\":[\"192.0.2.1\"]," \
    "\"note\":\"{\\\"external-dns\\\":{\\\"owner\\\":\\\"one\\\"}}\"}"

static struct gtm_json *parse(const char *text)
{
    struct gtm_error err = {0};
    struct gtm_json *json = gtm_json_parse(text, strlen(text), &err);
    if (!json)
        abort();
    return json;
}

static void reads_back(const struct gtm_json *json)
{
    struct ctl_endpoint wanted, held = {0};
    struct gtm_error err = {0};
    if (ctl_endpoint_read(json, &wanted, &err) == GTM_OK) {
        struct gtm_json *set = gtm_json_object(), *list = gtm_json_add_array(set, "data");
        gtm_json_add_str(set, "name", wanted.name);
        gtm_json_add_str(set, "type", wanted.type);
        for (size_t i = 0; i < wanted.count; i++)
            gtm_json_append_str(list, wanted.records[i].data);
        if (ctl_endpoint_of_set(set, &held, &err) != GTM_OK || held.count != wanted.count ||
            strcmp(held.name, wanted.name) != 0)
            abort();
        for (size_t i = 0; i < held.count; i++)
            if (strcmp(held.records[i].target, wanted.records[i].target) != 0)
                abort();
        gtm_json_free(set);
    }
    ctl_endpoint_fini(&wanted);
    ctl_endpoint_fini(&held);
}

static void adjust(const struct gtm_json *body)
{
    struct gtm_error err = {0};
    char *once = ctl_webhook_adjust(body, &err);
    if (!once)
        return;
    struct gtm_json *again = parse(once);
    char *twice = ctl_webhook_adjust(again, &err);
    if (!twice || strcmp(once, twice) != 0)
        abort();
    for (const struct gtm_json *one = gtm_json_first(body); one; one = gtm_json_next(one))
        reads_back(one);
    gtm_json_free(again);
    gtm_free(once);
    gtm_free(twice);
}

static void plan(const struct gtm_json *body)
{
    struct gtm_json *zone = parse(ZONE), *set = parse(SET);
    struct gtm_error err = {0};
    struct ctl_held held;
    const char *name;
    void *value;
    if (ctl_held_init(&held) != GTM_OK || ctl_held_add_zone(&held, zone) != GTM_OK ||
        ctl_held_add_set(&held, "example.com", set) != GTM_OK)
        abort();
    struct gtm_map *all = ctl_webhook_plan(&held, body, &err);
    for (size_t it = 0; all && gtm_map_next(all, &it, &name, &value);) {
        const struct ctl_name_change *change = value;
        if (change->state == CTL_NAME_REFUSED ? !change->why : !change->zone)
            abort();
        char *text = gtm_asprintf("[0%s]", change->count ? change->steps.data : "");
        struct gtm_json *steps = parse(text);
        if (gtm_json_count(steps) != change->count + 1)
            abort();
        gtm_json_free(steps);
        gtm_free(text);
    }
    ctl_webhook_plan_free(all);
    ctl_held_fini(&held);
    gtm_json_free(zone);
    gtm_json_free(set);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_error err = {0};
    char *copy = size ? gtm_memdup(data, size) : NULL;
    struct gtm_json *body = ctl_webhook_parse(copy, size, &err);
    if (body) {
        adjust(body);
        plan(body);
    }
    gtm_json_free(body);
    gtm_free(copy);
    return 0;
}
