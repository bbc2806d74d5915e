/* SPDX-License-Identifier: Apache-2.0
 *
 * See certificates.h.
 */
#include "gtm/daemon/certificates.h"

#include "dns/server/server.h"
#include "gtm/base/credentials.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/http_own.h"
#include "gtm/base/renewal.h"
#include "gtm/base/tls.h"
#include "gtm/daemon/daemon.h"

#include <stdio.h>

static_assert(GTM_CERTIFICATES <= 32, "a set has a bit for each certificate");

#define FAULT    "CertificateWrong"
#define AGAIN_MS 60000

static const struct {
    const char *section;
    const char *without; /* what a node without it does */
} words[GTM_CERTIFICATES] = {
    [GTM_CERTIFICATE_API] = {"api.tls", "api.listen is closed, and the API answers on its socket"},
    [GTM_CERTIFICATE_DNS] = {"dns.tls", "DNS is answered, but TLS connections are refused"},
    [GTM_CERTIFICATE_PUSH] = {"push.tls", "push.listen is closed: no heartbeat comes in"},
    [GTM_CERTIFICATE_UI] = {"ui.tls", "browsers get the certificate of api.tls, and may warn"},
};

/* --- what the files say --- */

static bool has(const struct gtm_node *node, unsigned i)
{
    switch (i) {
    case GTM_CERTIFICATE_API:
        return node->api.has_listen;
    case GTM_CERTIFICATE_DNS:
        return (node->roles & GTM_ROLE_DNS) && node->dns.tls_listen_count > 0;
    case GTM_CERTIFICATE_UI:
        return node->api.has_listen && node->ui_cert;
    default:
        return (node->roles & GTM_ROLE_HEALTH) && node->push.has_listen && node->push.tls_cert;
    }
}

static int64_t read_api(struct gtm_certificate_files *ret, const struct gtm_node *node,
                        int64_t now_ms, struct gtm_error *err)
{
    ret->api = gtm_api_tls_new(node, now_ms, err);
    return ret->api ? ret->api->expires_ms : 0;
}

static int64_t read_dns(const struct gtm_node *node, struct gtm_error *err)
{
    int rc = dns_server_check_tls(node->dns.tls_cert, node->dns.tls_key, err);
    X509 *cert = rc == GTM_OK ? gtm_tls_cert_load(node->dns.tls_cert, err) : NULL;
    int64_t until_ms = cert ? gtm_tls_cert_expires_ms(cert) : 0;
    X509_free(cert);
    if (err->code)
        gtm_error_wrap(err, "dns.tls");
    return until_ms;
}

static int64_t read_server(SSL_CTX **ret, unsigned i, const char *cert, const char *key,
                           struct gtm_error *err)
{
    const struct gtm_tls_files files = {.section = words[i].section, .cert = cert, .key = key};
    *ret = gtm_tls_server(&files, err);
    return *ret ? gtm_tls_cert_expires_ms(SSL_CTX_get0_certificate(*ret)) : 0;
}

void gtm_certificates_read(struct gtm_certificate_files *ret, const struct gtm_node *node,
                           unsigned which)
{
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());
    for (unsigned i = 0; i < GTM_CERTIFICATES; i++) {
        struct gtm_error *err = &ret->err[i];
        if (!(which & 1u << i) || !has(node, i))
            continue;
        ret->which |= 1u << i;
        if (i == GTM_CERTIFICATE_API)
            ret->until_ms[i] = read_api(ret, node, now_ms, err);
        else if (i == GTM_CERTIFICATE_DNS)
            ret->until_ms[i] = read_dns(node, err);
        else if (i == GTM_CERTIFICATE_UI)
            ret->until_ms[i] = read_server(&ret->ui, i, node->ui_cert, node->ui_key, err);
        else
            ret->until_ms[i] =
                read_server(&ret->push, i, node->push.tls_cert, node->push.tls_key, err);
        if (!err->code && ret->until_ms[i] <= now_ms)
            gtm_error_set(err, GTM_EINVAL, "%s.cert %s: the certificate has expired",
                          words[i].section,
                          i == GTM_CERTIFICATE_DNS  ? node->dns.tls_cert
                          : i == GTM_CERTIFICATE_UI ? node->ui_cert
                                                    : node->push.tls_cert);
    }
}

void gtm_certificates_fini(struct gtm_certificate_files *files)
{
    gtm_api_tls_free(files->api);
    SSL_CTX_free(files->push);
    SSL_CTX_free(files->ui);
    *files = (struct gtm_certificate_files){0};
}

/* --- what is in force --- */

static bool good(const struct gtm_certificates *now, unsigned i)
{
    return __atomic_load_n(&now->until_ms[i], __ATOMIC_RELAXED) > gtm_wall_ms(gtm_clock_system());
}

bool gtm_certificates_good(const struct gtmd *d, enum gtm_certificate which)
{
    return good(&d->certificates, which);
}

void gtm_certificates_list(const struct gtmd *d, struct gtm_json *object)
{
    for (unsigned i = 0; i < GTM_CERTIFICATES; i++)
        if (has(d->now.node, i))
            gtm_json_add_i64(object, words[i].section, d->certificates.until_ms[i]);
}

void gtm_certificates_check(const struct gtm_certificates *now,
                            const struct gtm_certificate_files *files, const char *path,
                            struct gtm_diags *diags)
{
    for (unsigned i = 0; i < GTM_CERTIFICATES; i++)
        if (files->err[i].code)
            gtm_diags_add(diags, !now || good(now, i) ? GTM_SEV_ERROR : GTM_SEV_WARNING, path, 0, 0,
                          "%s", files->err[i].text);
}

static int put(struct gtmd *d, unsigned i, struct gtm_certificate_files *files)
{
    const struct gtm_node *node = d->now.node;
    if (i == GTM_CERTIFICATE_DNS)
        return dns_server_set_tls(d->dns, node->dns.tls_cert, node->dns.tls_key, &files->err[i]);
    if (i == GTM_CERTIFICATE_PUSH) {
        gtm_push_set_tls(d->push, files->push);
        return GTM_OK;
    }
    if (i == GTM_CERTIFICATE_UI) {
        gtm_api_set_ui_tls(d->api, files->ui);
        return GTM_OK;
    }
    char uri[GTM_TLS_URI_MAX];
    snprintf(uri, sizeof(uri), "gtm:node/%s/%s", node->region, node->name);
    gtm_http_own_certificate(node->api.cert, uri);
    gtm_api_set_tls(d->api, files->api);
    files->api = NULL;
    gtm_peers_renew(d->peers, node->api.ca, node->api.cert, node->api.key, node->api.crl);
    return GTM_OK;
}

static void tell(struct gtmd *d, unsigned i, const char *why)
{
    char detail[GTM_ERROR_TEXT_BYTES + 128], hint[320];
    snprintf(detail, sizeof(detail), "%s; %s", why,
             !d->certificates.until_ms[i] ? words[i].without
             : good(&d->certificates, i)
                 ? "the loaded certificate stays in use, but a restart would have none"
                 : "gtmd still presents the certificate, and many clients refuse it");
    if (i == GTM_CERTIFICATE_API && gtm_renewal_read(d->now.node->api.cert).automatic)
        snprintf(hint, sizeof(hint), "as root on the node's host, run: gtmctl cert renew");
    else if (i == GTM_CERTIFICATE_API)
        snprintf(hint, sizeof(hint),
                 "where the CA is kept: /usr/libexec/gtm/make-certs node %s %s --force "
                 "(gtm-make-certs(8)); new files are seen within seconds",
                 d->now.node->region, d->now.node->name);
    else
        snprintf(hint, sizeof(hint),
                 "install a valid certificate with its key; new files are seen within seconds");
    gtm_faults_set(d->faults, &(struct gtm_fault){.name = FAULT,
                                                  .subject = words[i].section,
                                                  .detail = detail,
                                                  .hint = gtm_credentials_hint(why, hint)});
}

static void use(struct gtmd *d, unsigned i, struct gtm_certificate_files *files)
{
    struct gtm_certificates *now = &d->certificates;
    const struct gtm_error *err = &files->err[i];
    /* One that has ended is better than none: not everybody looks at it. */
    bool better = !err->code || (files->until_ms[i] && !now->until_ms[i]);
    if (better && put(d, i, files) == GTM_OK)
        __atomic_store_n(&now->until_ms[i], files->until_ms[i], __ATOMIC_RELAXED);
    now->wrong[i] = err->code != GTM_OK;
    /* `problems` has the ends of these two. */
    bool told = now->until_ms[i] && !good(now, i) && i <= GTM_CERTIFICATE_DNS;
    if (!now->wrong[i])
        gtm_faults_clear(d->faults, FAULT, words[i].section);
    else if (!told)
        tell(d, i, err->text);
}

void gtm_certificates_use(struct gtmd *d, struct gtm_certificate_files *files)
{
    for (unsigned i = 0; i < GTM_CERTIFICATES; i++)
        if (files->which & 1u << i)
            use(d, i, files);
    if (!has(d->now.node, GTM_CERTIFICATE_UI)) { /* a reload may remove this one */
        __atomic_store_n(&d->certificates.until_ms[GTM_CERTIFICATE_UI], 0, __ATOMIC_RELAXED);
        gtm_faults_clear(d->faults, FAULT, words[GTM_CERTIFICATE_UI].section);
    }
    if (d->now.settings) /* read on the control thread only */
        d->now.settings->tls_expires_ms = d->certificates.until_ms[GTM_CERTIFICATE_DNS];
}

static uint64_t look_of(const struct gtm_node *node, unsigned i)
{
    const char *const paths[GTM_CERTIFICATES][3] = {
        [GTM_CERTIFICATE_API] = {node->api.cert, node->api.key, node->api.ca},
        [GTM_CERTIFICATE_DNS] = {node->dns.tls_cert, node->dns.tls_key},
        [GTM_CERTIFICATE_PUSH] = {node->push.tls_cert, node->push.tls_key},
        [GTM_CERTIFICATE_UI] = {node->ui_cert, node->ui_key}};
    return gtm_fs_look(paths[i], 3);
}

/* Now and then without a change too: the time of day may have been wrong, or the disk. */
static bool due(struct gtmd *d, unsigned i)
{
    struct gtm_certificates *now = &d->certificates;
    int64_t now_ms = gtm_wall_ms(d->clock);
    uint64_t look = look_of(d->now.node, i);
    if (look == now->seen[i] && now_ms >= now->read_ms[i] && now_ms - now->read_ms[i] < AGAIN_MS)
        return false;
    now->seen[i] = look;
    now->read_ms[i] = now_ms;
    return true;
}

/* Files of a good one that were replaced or deleted: a new one is wanted, and whoever lost the old
 * one should not learn it at the next start. Certificate and key are written one after the other,
 * so they must have looked the same twice. */
static bool replaced(struct gtmd *d, unsigned i)
{
    struct gtm_certificates *now = &d->certificates;
    uint64_t look = look_of(d->now.node, i), before = now->looked[i];
    now->looked[i] = look;
    if (!now->seen[i])
        now->seen[i] = look; /* of the start */
    if (look == now->seen[i] || look != before)
        return false;
    now->seen[i] = look;
    now->read_ms[i] = gtm_wall_ms(d->clock);
    return true;
}

/* Whoever revokes a certificate wants it to be so at once. */
static bool revoked_more(struct gtmd *d)
{
    const char *crl = d->now.node->api.crl;
    uint64_t look = crl ? gtm_fs_look(&crl, 1) : 0;
    bool more = look != d->certificates.seen_crl;
    d->certificates.seen_crl = look;
    return more;
}

void gtm_certificates_look(struct gtmd *d)
{
    struct gtm_certificate_files files = {0};
    const struct gtm_certificates *now = &d->certificates;
    unsigned which = 0;
    for (unsigned i = 0; i < GTM_CERTIFICATES; i++)
        if (has(d->now.node, i) && (now->wrong[i] || !good(now, i) ? due(d, i) : replaced(d, i)))
            which |= 1u << i;
    if (revoked_more(d))
        which |= 1u << GTM_CERTIFICATE_API;
    if (!which)
        return;
    gtm_certificates_read(&files, d->now.node, which);
    gtm_certificates_use(d, &files);
    gtm_certificates_fini(&files);
}
