/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of certificates, and the checks of certificates and of the secret key. See doctor_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/monitoring/doctor_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SOON_MS     (GTM_PROBLEM_SOON_DAYS * DOCTOR_DAY_MS)
#define CRITICAL_MS (3 * DOCTOR_DAY_MS)
#define OWN_ROWS    4 /* that gtmctl adds to gtmd's */

/* --- the list --- */

struct row {
    const char *kind, *holder, *use, *why;
    int64_t expires_ms; /* 0 = unknown */
    size_t index;
};

static bool is_ca(const struct row *row)
{
    return strcmp(row->kind, "ca") == 0;
}

static int by_expiry(const void *one, const void *other)
{
    const struct row *a = one, *b = other;
    int64_t a_ms = a->expires_ms ? a->expires_ms : INT64_MAX;
    int64_t b_ms = b->expires_ms ? b->expires_ms : INT64_MAX;

    if (a_ms != b_ms)
        return a_ms < b_ms ? -1 : 1;
    if (is_ca(a) != is_ca(b))
        return is_ca(a) ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

static size_t collect(const struct ctl_doctor_facts *f, struct row *rows)
{
    const struct ctl_answer *answer = &f->answers[CTL_FROM_CERTIFICATES];
    const struct gtm_json *node = gtm_json_get(f->answers[CTL_FROM_NODE].root, "item");
    int64_t node_ms = doctor__time(node, "api_certificate_expires");
    size_t n = 0;

    EACH_ITEM(one, gtm_json_get(answer->root, "items"))
        rows[n++] = (struct row){
            gtm_json_str(one, "kind", "?"), gtm_json_str(one, "holder", "?"),
            gtm_json_str(one, "use", NULL), gtm_json_str(one, "why", "gtmd gives no reason"),
            doctor__time(one, "expires"),   0};
    if (answer->root == NULL && node_ms != 0)
        rows[n++] =
            (struct row){"node", gtm_json_str(node, "name", "?"), "api.tls", NULL, node_ms, 0};
    if (answer->root == NULL)
        rows[n++] = (struct row){"cluster", "other holders", NULL, answer->why, 0, 0};
    if (f->cert != NULL)
        rows[n++] =
            (struct row){"user", "you", f->cert, "the file cannot be read", f->expiry.cert_ms, 0};
    if (f->ca != NULL)
        rows[n++] = (struct row){"ca", "you", f->ca, "the file cannot be read", f->expiry.ca_ms, 0};
    for (size_t i = 0; i < n; i++)
        rows[i].index = i;
    return n;
}

static void add_row(struct gtm_json *list, const struct row *row, size_t holders, int64_t now_ms)
{
    struct gtm_json *one = gtm_json_append_object(list);
    char holder[DOCTOR_TEXT_BYTES];

    snprintf(holder, sizeof(holder), "%.512s and %zu more", row->holder, holders - 1);
    gtm_json_add_str(one, "kind", row->kind);
    gtm_json_add_str(one, "holder", holders > 1 ? holder : row->holder);
    gtm_json_add_str(one, "use", row->use);
    gtm_json_add_time(one, "expires", row->expires_ms);
    gtm_json_add_str(one, "state",
                     row->expires_ms == 0                  ? "unknown"
                     : row->expires_ms <= now_ms           ? "expired"
                     : row->expires_ms - now_ms <= SOON_MS ? "expiring"
                                                           : "valid");
    gtm_json_add_str(one, "why", row->expires_ms == 0 ? row->why : NULL);
}

struct gtm_json *ctl_certificates(const struct ctl_doctor_facts *facts)
{
    size_t most = gtm_json_count(gtm_json_get(facts->answers[CTL_FROM_CERTIFICATES].root, "items"));
    struct row *rows = gtm_calloc(most + OWN_ROWS, sizeof(*rows));

    if (rows == NULL)
        return NULL;
    struct gtm_json *list = gtm_json_array();
    size_t count = collect(facts, rows);
    qsort(rows, count, sizeof(*rows), by_expiry);
    for (size_t i = 0, next = 1; i < count; i = next++) {
        size_t holders = 1;
        for (; next < count && is_ca(&rows[next]) && rows[i].expires_ms != 0 &&
               rows[next].expires_ms == rows[i].expires_ms;
             next++)
            holders += strcmp(rows[next].holder, rows[next - 1].holder) != 0;
        add_row(list, &rows[i], holders, facts->now_ms);
    }
    gtm_free(rows);
    return list;
}

/* --- the checks --- */

static const char *describe(const struct gtm_json *row, char out[DOCTOR_TEXT_BYTES])
{
    const char *kind = gtm_json_str(row, "kind", ""), *holder = gtm_json_str(row, "holder", "");
    const char *use = gtm_json_str(row, "use", NULL);

    if (doctor__is(row, "holder", "you"))
        snprintf(out, DOCTOR_TEXT_BYTES, "your %s %s",
                 doctor__is(row, "kind", "ca") ? "CA" : "certificate", use ? use : "");
    else if (doctor__is(row, "kind", "ca"))
        snprintf(out, DOCTOR_TEXT_BYTES, "the CA of %s (%s)", holder, use ? use : "");
    else if (doctor__is(row, "kind", "cluster"))
        snprintf(out, DOCTOR_TEXT_BYTES, "the cluster's certificates");
    else if (use == NULL)
        snprintf(out, DOCTOR_TEXT_BYTES, "the certificates of %s %s", kind, holder);
    else
        snprintf(out, DOCTOR_TEXT_BYTES, "the certificate of %s %s (%s)", kind, holder, use);
    return out;
}

/* gtmd's problems name what expires soon, each with its own remedy. A warning among them does not
 * stand for a failure. */
static bool gtmd_warns(const struct doctor__check *c, enum doctor__status status)
{
    EACH_ITEM(problem, gtm_json_get(c->facts->answers[CTL_FROM_PROBLEMS].root, "items"))
        if (doctor__is(problem, "name", "CertificateExpiresSoon") &&
            (status != DOCTOR_FAIL || doctor__is(problem, "severity", "critical")))
            return true;
    return false;
}

static void check_certificate(struct doctor__check *c, const struct gtm_json *row)
{
    int64_t left_ms = doctor__time(row, "expires") - c->facts->now_ms;
    /* As in gtmd's problems: whether a database's clients verify its certificate is unknown. */
    bool database = doctor__is(row, "kind", "database") || doctor__is(row, "use", "database");
    const struct doctor__finding renew = {
        .status = left_ms <= CRITICAL_MS && !database ? DOCTOR_FAIL : DOCTOR_WARNING,
        .remedy = database ? "Renew the certificate, and have the database server reload it."
                           : "Renew it where the CA's key is kept, as gtm-make-certs(8) describes, "
                             "and install the new file.",
        .command = "gtmctl cert list"};
    char what[DOCTOR_TEXT_BYTES], span[CTL_AGE_BYTES];

    describe(row, what);
    if (doctor__is(row, "state", "unknown"))
        doctor__unknown(c, "gtmctl cert list", "The expiry of %s is not known: %s.", what,
                        gtm_json_str(row, "why", ""));
    else if (left_ms <= 0)
        doctor__find(c, &renew, "TLS connections fail, because %s expired %s ago.", what,
                     doctor__span(-left_ms, span));
    else if (left_ms <= SOON_MS &&
             (doctor__is(row, "holder", "you") || !gtmd_warns(c, renew.status)))
        doctor__find(c, &renew, "TLS connections will fail in %s, when %s expires.",
                     doctor__span(left_ms, span), what);
}

void doctor__certificates(struct doctor__check *c)
{
    struct gtm_json *rows = ctl_certificates(c->facts);
    const struct gtm_json *first = gtm_json_first(rows);
    char what[DOCTOR_TEXT_BYTES], span[CTL_AGE_BYTES];

    if (first != NULL)
        doctor__pass(c, "All certificates are valid for another %s. The first to expire is %s.",
                     doctor__span(doctor__time(first, "expires") - c->facts->now_ms, span),
                     describe(first, what));
    else if (rows != NULL)
        doctor__skip(c, "No TLS certificate is configured.");
    EACH_ITEM(row, rows)
        check_certificate(c, row);
    gtm_json_free(rows);
}

/* The key that most nodes have; NULL if none has one. */
static const struct gtm_json *usual_key(const struct gtm_json *keys)
{
    const struct gtm_json *usual = NULL;
    size_t most = 0;

    EACH_ITEM(key, keys) {
        const char *id = gtm_json_str(key, "id", "");
        size_t same = 0;
        EACH_ITEM(other, id[0] != 0 ? keys : NULL)
            same += doctor__is(other, "id", id);
        usual = same > most ? key : usual;
        most = same > most ? same : most;
    }
    return usual;
}

static void check_key(struct doctor__check *c, const struct gtm_json *key,
                      const struct gtm_json *usual)
{
    const char *node = gtm_json_str(key, "node", "?"), *id = gtm_json_str(key, "id", NULL);
    const char *usual_node = gtm_json_str(usual, "node", "?");
    const struct doctor__finding copy = {
        .status = id != NULL ? DOCTOR_FAIL : DOCTOR_WARNING,
        .subject = id != NULL ? "secret_key" : NULL,
        .remedy = "If gtmctl cert rotate was interrupted, repeat it. Otherwise give every node the "
                  "original secret.key, readable only by gtmd's user, and "
                  "restart gtmd where it has changed. A new key cannot decrypt what is stored."};

    if (id != NULL && id[0] == 0)
        doctor__find(c, &copy, "Node %s cannot read its secret.key.", node);
    else if (usual != NULL && id == NULL && !gtm_json_bool(key, "keyless", false))
        doctor__find(c, &copy, "Node %s has no secret_key in its node file, but node %s has one.",
                     node, usual_node);
    else if (id != NULL && !doctor__is(usual, "id", id))
        doctor__find(c, &copy, "The secret.key of node %s (%s) differs from that of node %s (%s).",
                     node, id, usual_node, gtm_json_str(usual, "id", "?"));
}

void doctor__secret_key(struct doctor__check *c)
{
    const struct gtm_json *root = doctor__need(c, CTL_FROM_CERTIFICATES);
    const struct gtm_json *keys = gtm_json_get(root, "secret_keys"), *usual = usual_key(keys);

    EACH_ITEM(key, keys)
        check_key(c, key, usual);
    EACH_ITEM(row, gtm_json_get(root, "items"))
        if (gtm_json_str(row, "use", NULL) == NULL && !doctor__is(row, "kind", "etcd"))
            doctor__unknown(c, NULL, "The secret.key of %s %s is not known: %s.",
                            gtm_json_str(row, "kind", "?"), gtm_json_str(row, "holder", "?"),
                            gtm_json_str(row, "why", "?"));
    if (usual != NULL)
        doctor__pass(c, "All nodes that need secret.key have the same one (%s).",
                     gtm_json_str(usual, "id", "?"));
    else
        doctor__skip(c, "No node has a secret_key. DNSSEC and managed databases need one.");
}
