/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl db connect: the connection strings of a group, through its proxies and without one.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/cluster.h"
#include "gtm/ctl/setup/connect.h"
#include "gtm/ctl/show.h"
#include "replication/core/kinds.h"

#include <string.h>

struct listing {
    struct setup_plan texts;
    struct gtm_json *items;
    struct gtm_buf out; /* no table, since that would fold the strings */
    const char *client, *database;
    enum repl_kind driver;
};

/* `proxy` is NULL for direct connections. `place` and `members` may be NULL. */
static void add_strings(struct listing *l, const struct gtm_json *proxy, const char *place,
                        const char *members)
{
    for (const struct setup_client *client = setup_clients; client->name != NULL; client++) {
        if (!(client->drivers & (1u << l->driver)) ||
            (l->client != NULL && strcmp(l->client, client->name) != 0))
            continue;
        bool lists = members != NULL &&
                     client->list >= (place != NULL ? SETUP_PREFERS_LIST : SETUP_TAKES_LIST);
        const char *hosts = lists ? members : place;
        const char *string =
            hosts != NULL ? setup_connection(&l->texts, client, hosts, l->database, proxy == NULL)
                          : NULL;
        const char *note =
            string == NULL  ? "It needs a DNS name with role: writer, and one port on all members."
            : proxy == NULL ? client->note
                            : NULL;
        struct gtm_json *one = gtm_json_append_object(l->items);
        gtm_json_add_str(one, "client", client->name);
        gtm_json_add_str(one, "via", gtm_json_str(proxy, "pooling", "direct"));
        gtm_json_add_str(one, "proxy", gtm_json_str(proxy, "name", NULL));
        gtm_json_add_str(one, "string", string);
        gtm_json_add_str(one, "note", note);
        ctl_addf(&l->out, "  %-13s  %s\n", client->name, string != NULL ? string : note);
        if (string != NULL && note != NULL)
            ctl_addf(&l->out, "%17s%s\n", "", note);
    }
}

static void add_proxies(struct listing *l, const struct gtm_json *group)
{
    EACH_ITEM(proxy, gtm_json_get(group, "poolers")) {
        const char *place = gtm_json_str(proxy, "listen", NULL),
                   *error = gtm_json_str(proxy, "trouble", NULL);
        if (place == NULL)
            continue;
        if (strncmp(place, "0.0.0.0:", 8) == 0 || strncmp(place, "[::]:", 5) == 0)
            place = setup_text(&l->texts, "PROXY_HOST%s", strrchr(place, ':'));
        ctl_line(&l->out, 2, "Through the proxy %s%s:", gtm_json_str(proxy, "name", "?"),
                 error != NULL ? setup_text(&l->texts, " (%s)", error) : "");
        add_strings(l, proxy, place, NULL);
        if (ctl_has(proxy, "pooling", "transaction"))
            ctl_addf(&l->out, "%s", setup_pooling_warning);
    }
    if (l->out.len == 0)
        ctl_line(&l->out, 2,
                 "Connection pools follow a move best through a proxy: gtmctl db proxy %s",
                 gtm_json_str(group, "name", "?"));
}

static void add_direct(struct listing *l, const struct gtm_json *group)
{
    const char *name = gtm_json_str(group, "writer_name", NULL), *members = NULL;
    unsigned port = 0;

    EACH_ITEM(host, gtm_json_get(group, "hosts")) {
        unsigned its = (unsigned)gtm_json_i64(host, "port", 0);
        if (its == 0)
            continue;
        const char *place = setup_host_port(&l->texts, ctl_text(host, "address"), its);
        members = members != NULL ? setup_text(&l->texts, "%s,%s", members, place) : place;
        name = port == 0 || port == its ? name : NULL;
        port = its;
    }
    ctl_addf(&l->out, "Without a proxy:\n");
    add_strings(l, NULL, name != NULL ? setup_host_port(&l->texts, name, port) : NULL, members);
}

int ctl_replication_connect(struct ctl *ctl)
{
    struct gtm_json *answer = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), &answer);

    if (rc != CTL_OK)
        return rc;
    const struct gtm_json *group = gtm_json_get(answer, "item");
    struct gtm_json *root = ctl_envelope("ConnectionList", answer);
    char *database =
        ctl_path("%s", ctl->proxy.database != NULL ? ctl->proxy.database : ctl->argv[0]);
    struct listing l = {.items = gtm_json_add_array(root, "items"),
                        .client = ctl->proxy.client,
                        .database = database != NULL ? database : "",
                        .driver = repl_kind_find(ctl_text(group, "driver"))};
    add_proxies(&l, group);
    add_direct(&l, group);
    rc = CTL_FAILED;
    if (database == NULL || l.texts.failed) {
        ctl_error("out of memory");
    } else if (gtm_json_count(gtm_json_get(group, "hosts")) == 0) {
        ctl_error("the node lists no hosts of %s: adopt the database cluster", ctl->argv[0]);
    } else if (gtm_json_count(l.items) == 0) {
        rc = ctl_fail(CTL_NOT_FOUND,
                      "there is no such client for the driver of %s; see: gtmctl db connect --help",
                      ctl->argv[0]);
    } else {
        rc = ctl_show_text(ctl, root, &l.out);
    }
    gtm_buf_fini(&l.out);
    setup_plan_fini(&l.texts);
    gtm_free(database);
    gtm_json_free(root);
    gtm_json_free(answer);
    return rc;
}
