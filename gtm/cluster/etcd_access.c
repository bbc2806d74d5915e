/* SPDX-License-Identifier: Apache-2.0
 *
 * See etcd_access.h.
 */
#include "gtm/cluster/etcd_access.h"

#include "gtm/base/buf.h"
#include "gtm/base/client_cas.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/renewal.h"
#include "gtm/model/tables/node.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

#define HTTPS     "https://"
#define AGAIN_MS  10000u
#define CLOSED_MS 600000u /* rarely, since a peer port logs the clients that it refuses */
#define SHOWN_MAX 48

struct port {
    struct gtm_client_cas *probe; /* the one under way, or NULL */
    uint64_t next_ms;
    int64_t open_since_ms; /* Unix time; 0 = closed, or not known */
    bool listed;
    bool has_password; /* the node logs in there as a user of etcd */
};

static void free_port(void *arg)
{
    struct port *port = arg;
    gtm_client_cas_free(port->probe);
    gtm_free(port);
}

static STACK_OF(X509) * read_certs(const char *path)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *in = path && all ? BIO_new_file(path, "re") : NULL;
    for (X509 *one; in && (one = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL;)
        if (sk_X509_push(all, one) <= 0)
            X509_free(one);
    BIO_free(in);
    ERR_clear_error();
    return all;
}

/* All CAs from make-certs have one name. If the node knows etcd by another CA of that name, and not
 * by the people's, then one mention of the name means that other CA. */
static bool has_only_namesake(const STACK_OF(X509) * etcd_cas, const X509 *ca)
{
    bool found = false;
    for (int i = 0; i < sk_X509_num(etcd_cas); i++) {
        const X509 *other = sk_X509_value(etcd_cas, i);
        if (X509_subject_name_cmp(other, ca) != 0)
            continue;
        if (EVP_PKEY_eq(X509_get0_pubkey(other), X509_get0_pubkey(ca)) == 1)
            return false;
        found = true;
    }
    return found;
}

/* Returns false if the people's CAs cannot be read. */
static bool trusts_people(const struct gtm_client_cas *probe, const struct gtm_node *node,
                          bool *ret)
{
    STACK_OF(X509) *people = read_certs(node->api.ca), *etcd_cas = read_certs(node->etcd.ca);
    bool known = sk_X509_num(people) > 0;
    *ret = false;
    for (int i = 0; i < sk_X509_num(people); i++) {
        const X509 *ca = sk_X509_value(people, i);
        /* A port trusts its own certificate's CA, which for a peer port the node may not know. */
        bool namesake = has_only_namesake(etcd_cas, ca) || gtm_client_cas_from_namesake(probe, ca);
        *ret |= gtm_client_cas_count(probe, ca) > (namesake ? 1 : 0);
    }
    sk_X509_pop_free(people, X509_free);
    sk_X509_pop_free(etcd_cas, X509_free);
    return known;
}

static void check_port(struct gtm_etcd_access *access, struct port *port, const char *url,
                       const struct gtm_node *node, const struct gtm_clock *clock)
{
    if (gtm_mono_ms(clock) < port->next_ms)
        return;
    if (!port->probe)
        port->probe = gtm_client_cas_ask(url, node->etcd.cert, node->etcd.key);
    enum gtm_client_cas_state state = gtm_client_cas_poll(port->probe);
    if (state == GTM_CLIENT_CAS_PENDING)
        return;
    bool open = !port->has_password;
    bool known = state == GTM_CLIENT_CAS_NOT_ASKED ||
                 (state == GTM_CLIENT_CAS_NAMED && trusts_people(port->probe, node, &open));
    if (known && !open) {
        port->open_since_ms = 0;
    } else if (known && !port->open_since_ms) {
        port->open_since_ms = gtm_wall_ms(clock);
        access->joined = gtm_renewal_read(node->etcd.cert).automatic ||
                         gtm_renewal_read(node->api.cert).automatic;
    }
    port->next_ms = gtm_mono_ms(clock) + (known && !open ? CLOSED_MS : AGAIN_MS);
    gtm_client_cas_free(port->probe);
    port->probe = NULL;
}

static void list_port(struct gtm_map *ports, const char *url, bool has_password)
{
    if (strncmp(url, HTTPS, strlen(HTTPS)) != 0)
        return;
    struct port *port = gtm_map_ensure(ports, url, sizeof(*port));
    if (!port)
        return;
    port->listed = true;
    port->has_password = has_password;
}

void gtm_etcd_access_second(struct gtm_etcd_access *access, const struct gtm_members *members,
                            const struct gtm_node *node)
{
    const char *url;
    void *value;
    if (!access->ports && node->api.ca)
        access->ports = gtm_map_new();
    if (!access->ports)
        return;
    struct gtm_json *peers = gtm_json_array();
    gtm_etcd_peers_list(members->peers, peers);
    EACH_ITEM(one, peers)
        list_port(access->ports, gtm_json_str(one, "peer_url", ""), false);
    gtm_json_free(peers);
    for (size_t i = 0; i < members->count; i++)
        list_port(access->ports, members->members[i].url, node->etcd.user != NULL);
    for (size_t it = 0; gtm_map_next(access->ports, &it, &url, &value);) {
        struct port *port = value;
        if (port->listed) {
            port->listed = false;
            check_port(access, port, url, node, members->clock);
        } else {
            free_port(gtm_map_remove(access->ports, url));
        }
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void gtm_etcd_access_problems(const struct gtm_etcd_access *access, struct gtm_problem_list *list)
{
    struct gtm_problem problem = {GTM_PROBLEM_CRITICAL, "StoreAcceptsUsers", "etcd",
                                  access->joined
                                      ? "in the cluster's folder, run: gtmctl store secure"
                                      : "let etcd trust only the hosts, as the section \"etcd\" of "
                                        "docs/reference/security.md describes",
                                  INT64_MAX};
    const char *url, *open[SHOWN_MAX];
    struct gtm_buf text = {0};
    size_t count = 0;
    void *value;
    for (size_t it = 0; access->ports && gtm_map_next(access->ports, &it, &url, &value);) {
        const struct port *port = value;
        if (!port->open_since_ms || count == SHOWN_MAX)
            continue;
        open[count++] = url + strlen(HTTPS);
        if (port->open_since_ms < problem.since_ms)
            problem.since_ms = port->open_since_ms;
    }
    if (count == 0)
        return;
    qsort(open, count, sizeof(open[0]), by_text);
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(&text, "%s%s", i > 0 ? ", " : "", open[i]);
    gtm_problem_add(list, &problem,
                    "every person with a certificate for gtm, even a viewer, can connect to etcd "
                    "at %s",
                    text.failed ? open[0] : text.data);
    gtm_buf_fini(&text);
}

void gtm_etcd_access_fini(struct gtm_etcd_access *access)
{
    gtm_map_free(access->ports, free_port);
    access->ports = NULL;
}
