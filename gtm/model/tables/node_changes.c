/* SPDX-License-Identifier: Apache-2.0
 *
 * See node_changes.h.
 */
#include "gtm/model/tables/node_changes.h"

#include "gtm/model/schema/schema.h"
#include "gtm/model/tables/intent_tables.h"

#include <stdio.h>
#include <string.h>

#define KEY_BYTES 128

static const struct {
    const char *key;
    enum gtm_node_key what;
} keys[] = {
    {"vars", GTM_NODE_KEY_TAKEN}, /* what counts is where they are used */
    {"node.name", GTM_NODE_KEY_RESTART},
    {"node.region", GTM_NODE_KEY_RESTART},
    {"roles", GTM_NODE_KEY_RESTART},
    {"agent.members", GTM_NODE_KEY_TAKEN}, /* who reloads is no agent */
    {"agent.poolers", GTM_NODE_KEY_TAKEN},
    {"agent.listen", GTM_NODE_KEY_TAKEN},
    {"exec_dir", GTM_NODE_KEY_RESTART},
    {"data_dir", GTM_NODE_KEY_RESTART},
    {"cluster_file", GTM_NODE_KEY_TAKEN},
    {"etcd", GTM_NODE_KEY_RESTART},
    {"etcd.endpoints", GTM_NODE_KEY_RESTART},
    {"etcd.tls.ca", GTM_NODE_KEY_RESTART},
    {"etcd.tls.cert", GTM_NODE_KEY_RESTART},
    {"etcd.tls.key", GTM_NODE_KEY_RESTART},
    {"etcd.user", GTM_NODE_KEY_RESTART},
    {"etcd.password", GTM_NODE_KEY_RESTART},
    {"etcd.session_ttl", GTM_NODE_KEY_RESTART},
    {"etcd.move_leader", GTM_NODE_KEY_RESTART},
    {"secret_key", GTM_NODE_KEY_RESTART},
    {"stop_delay", GTM_NODE_KEY_TAKEN},
    {"dns.listen", GTM_NODE_KEY_RESTART},
    {"dns.tls.listen", GTM_NODE_KEY_RESTART},
    {"dns.tls.cert", GTM_NODE_KEY_TAKEN}, /* comes and goes with dns.tls.listen */
    {"dns.tls.key", GTM_NODE_KEY_TAKEN},
    {"dns.threads", GTM_NODE_KEY_RESTART},
    {"dns.when_isolated", GTM_NODE_KEY_TAKEN},
    {"dns.parent_check", GTM_NODE_KEY_TAKEN},
    {"dns.proxy", GTM_NODE_KEY_TAKEN},
    {"dns.nsid", GTM_NODE_KEY_TAKEN},
    {"dns.cookies.enabled", GTM_NODE_KEY_TAKEN},
    {"dns.cookies.secret", GTM_NODE_KEY_TAKEN},
    {"dns.chaos.version", GTM_NODE_KEY_TAKEN},
    {"dns.chaos.hostname", GTM_NODE_KEY_TAKEN},
    {"dns.rate_limit.responses_per_s", GTM_NODE_KEY_TAKEN},
    {"dns.rate_limit.slip", GTM_NODE_KEY_TAKEN},
    {"dns.rate_limit.exempt", GTM_NODE_KEY_TAKEN},
    {"dns.tcp.clients", GTM_NODE_KEY_RESTART},
    {"dns.tcp.per_client", GTM_NODE_KEY_RESTART},
    {"dns.tcp.idle", GTM_NODE_KEY_RESTART},
    {"resolver", GTM_NODE_KEY_TAKEN},
    {"dnssec.keys", GTM_NODE_KEY_RESTART},
    {"push.listen", GTM_NODE_KEY_RESTART},
    {"push.tls.cert", GTM_NODE_KEY_SWAPPED},
    {"push.tls.key", GTM_NODE_KEY_SWAPPED},
    {"status.listen", GTM_NODE_KEY_RESTART},
    {"status.agent_listen", GTM_NODE_KEY_RESTART},
    {"status.token", GTM_NODE_KEY_TAKEN},
    {"kubernetes.url", GTM_NODE_KEY_TAKEN},
    {"kubernetes.ca", GTM_NODE_KEY_TAKEN},
    {"kubernetes.token", GTM_NODE_KEY_TAKEN},
    {"kubernetes.cert", GTM_NODE_KEY_TAKEN},
    {"kubernetes.key", GTM_NODE_KEY_TAKEN},
    {"aws.credentials.file", GTM_NODE_KEY_TAKEN},
    {"aws.credentials.program", GTM_NODE_KEY_TAKEN},
    {"aws.credentials.args", GTM_NODE_KEY_TAKEN},
    {"aws.profile", GTM_NODE_KEY_TAKEN},
    {"aws.endpoint", GTM_NODE_KEY_TAKEN},
    {"aws.endpoints", GTM_NODE_KEY_TAKEN},
    {"aws.credentials.role", GTM_NODE_KEY_TAKEN},
    {"proxy.url", GTM_NODE_KEY_TAKEN},
    {"proxy.user", GTM_NODE_KEY_TAKEN},
    {"proxy.password", GTM_NODE_KEY_TAKEN},
    {"proxy.ca", GTM_NODE_KEY_TAKEN},
    {"proxy.except", GTM_NODE_KEY_TAKEN},
    {"geo.databases", GTM_NODE_KEY_TAKEN},
    {"trial.time", GTM_NODE_KEY_TAKEN},
    {"trial.memory_mb", GTM_NODE_KEY_TAKEN},
    {"api.socket", GTM_NODE_KEY_RESTART},
    {"api.listen", GTM_NODE_KEY_RESTART},
    {"api.advertise", GTM_NODE_KEY_TAKEN},
    {"api.tls.ca", GTM_NODE_KEY_TAKEN}, /* come and go with api.listen */
    {"api.tls.cert", GTM_NODE_KEY_TAKEN},
    {"api.tls.key", GTM_NODE_KEY_TAKEN},
    {"api.tls.crl", GTM_NODE_KEY_TAKEN},
    {"ui.actions", GTM_NODE_KEY_TAKEN},
    {"ui.url", GTM_NODE_KEY_TAKEN},
    {"ui.tls.cert", GTM_NODE_KEY_TAKEN},
    {"ui.tls.key", GTM_NODE_KEY_TAKEN},
    {"oidc.issuer", GTM_NODE_KEY_TAKEN},
    {"oidc.client_id", GTM_NODE_KEY_TAKEN},
    {"oidc.client_secret", GTM_NODE_KEY_TAKEN},
    {"oidc.device_client_id", GTM_NODE_KEY_TAKEN},
    {"oidc.roles.viewer", GTM_NODE_KEY_TAKEN},
    {"oidc.roles.operator", GTM_NODE_KEY_TAKEN},
    {"oidc.roles.admin", GTM_NODE_KEY_TAKEN},
    {"oidc.name_claim", GTM_NODE_KEY_TAKEN},
    {"oidc.groups_claim", GTM_NODE_KEY_TAKEN},
    {"oidc.scopes", GTM_NODE_KEY_TAKEN},
    {"oidc.session", GTM_NODE_KEY_TAKEN},
    {"oidc.ca", GTM_NODE_KEY_TAKEN},
    {"metrics.listen", GTM_NODE_KEY_RESTART},
    {"traces.url", GTM_NODE_KEY_TAKEN},
    {"traces.token", GTM_NODE_KEY_TAKEN},
    {"traces.headers", GTM_NODE_KEY_TAKEN},
    {"traces.ca", GTM_NODE_KEY_TAKEN},
    {"log.level", GTM_NODE_KEY_TAKEN},
};

enum gtm_node_key gtm_node_key(const char *key)
{
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(keys[i].key, key) == 0)
            return keys[i].what;
    return GTM_NODE_KEY_UNKNOWN;
}

/* --- one value --- */

/* The text of a value that is kept as one, "" for none; NULL: it is not. */
static const char *text_of(const struct gtm_field *field, const void *at)
{
    const char *text;
    if (field->type == GTM_T_LISTEN)
        return ((const struct gtm_listen *)at)->text;
    if (field->type != GTM_T_STRING && field->type != GTM_T_SECRET &&
        !(field->type == GTM_T_FORM && field->form->heap))
        return NULL;
    memcpy(&text, at, sizeof(text));
    return text ? text : "";
}

static bool same_value(const struct gtm_field *field, size_t size, const void *now,
                       const void *next)
{
    const char *text = text_of(field, now);
    return text ? strcmp(text, text_of(field, next)) == 0 : memcmp(now, next, size) == 0;
}

static bool same_list(const struct gtm_field *field, const char *now, const char *next)
{
    size_t count, other;
    const char *a, *b;
    memcpy(&count, now + field->count_offset, sizeof(count));
    memcpy(&other, next + field->count_offset, sizeof(other));
    memcpy(&a, now + field->offset, sizeof(a));
    memcpy(&b, next + field->offset, sizeof(b));
    for (size_t i = 0; count == other && i < count; i++)
        if (!same_value(field->item, field->size, a + i * field->size, b + i * field->size))
            return false;
    return count == other;
}

/* --- the walk --- */

struct walk {
    gtm_node_change_fn fn;
    void *arg;
};

static void compare(const struct walk *walk, const struct gtm_field *field, const char *key,
                    const char *now, const char *next)
{
    enum gtm_node_key what = gtm_node_key(key);
    if (what == GTM_NODE_KEY_TAKEN || !field->size) /* size 0: it is not kept */
        return;
    if (field->type == GTM_T_LIST) {
        if (!same_list(field, now, next))
            walk->fn(walk->arg, key, NULL, NULL);
        return;
    }
    const char *from = text_of(field, now + field->offset),
               *to = text_of(field, next + field->offset);
    bool swapped = what == GTM_NODE_KEY_SWAPPED && from && to && from[0] && to[0];
    if (!swapped && !same_value(field, field->size, now + field->offset, next + field->offset))
        walk->fn(walk->arg, key, from, to);
}

static bool given(const struct gtm_field *field, const char *base)
{
    return *(const bool *)(base + field->has_offset);
}

static void compare_table(const struct walk *walk, const struct gtm_table *table,
                          const char *section, const char *now, const char *next)
{
    char key[KEY_BYTES];
    for (unsigned i = 0; i < table->fields_count; i++) {
        const struct gtm_field *field = &table->fields[i];
        snprintf(key, sizeof(key), "%s%s%s", section, section[0] ? "." : "", field->key);
        if (field->type != GTM_T_OBJECT)
            compare(walk, field, key, now, next);
        else if (field->has_offset && given(field, now) != given(field, next))
            walk->fn(walk->arg, key, NULL, NULL);
        else if (field->size)
            compare_table(walk, field->table, key, now + field->offset, next + field->offset);
    }
}

void gtm_node_changes(const struct gtm_node *now, const struct gtm_node *next,
                      gtm_node_change_fn fn, void *arg)
{
    const struct walk walk = {fn, arg};
    if (now->roles != next->roles) /* bits, made of a list that is not kept */
        fn(arg, "roles", NULL, NULL);
    compare_table(&walk, &gtm_node_table, "", (const char *)now, (const char *)next);
}
