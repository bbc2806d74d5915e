/* SPDX-License-Identifier: Apache-2.0
 *
 * See trust_int.h.
 */
#include "gtm/base/client_cas.h"
#include "gtm/base/clock.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/system_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <string.h>

#define KEY     "/gtm/setup/" SETUP_TRUST /* outside of what the nodes watch */
#define POLL_MS 10

static bool has_expired(const char *cert)
{
    return setup__validity(cert).until_ms < setup__from_now(0).until_ms;
}

static bool is_valid_host(const char *chain, const char *ca)
{
    enum setup_cert_kind first = setup__cert_kind(chain, ca);

    return first != SETUP_CERT_ROOT && first != SETUP_CERT_PERSON && first != SETUP_CERT_HOST_CA &&
           !has_expired(chain);
}

bool setup__trust_excludes(struct setup_plan *plan, const char *trust, const char *ca,
                           const char *chain)
{
    bool from_ca = false;

    if (!is_valid_host(chain, ca))
        return false;
    for (const char *cert; (cert = setup__next_cert(plan, &chain)) != NULL;) {
        enum setup_cert_kind kind = setup__cert_kind(cert, ca);
        if (kind == SETUP_CERT_FROM_HOST_CA || strstr(trust, cert) != NULL)
            return false;
        from_ca |= kind != SETUP_CERT_FOREIGN;
    }
    return from_ca;
}

const char *setup__accepted_line(struct setup_plan *plan, const char *trust, const char *ca,
                                 const char *chain)
{
    char time[GTM_TIME_TEXT_BYTES];

    if (chain == NULL || !is_valid_host(chain, ca) || setup__trust_excludes(plan, trust, ca, chain))
        return "";
    return setup_text(plan, SETUP_ACCEPTED "%s\n",
                      gtm_time_format(setup__validity(chain).until_ms, time));
}

/* A revoked issuer must leave the list. etcd looks up only the certificates that a client sends,
 * and a client need not send one that etcd has. */
static void add_host(struct setup_plan *plan, const struct setup_trust_source *source,
                     struct gtm_buf *list, struct gtm_buf *accepted, const char *chain)
{
    const char *ca = source->ca;

    if (chain != NULL && list->len > 0 && setup__cert_kind(chain, ca) == SETUP_CERT_HOST &&
        !setup__is_revoked(plan, chain, source->revoked) &&
        setup__trust_excludes(plan, list->data, ca, chain)) {
        const char *rest = chain, *cert = setup__next_cert(plan, &rest);
        gtm_buf_adds(list, cert != NULL ? cert : "");
    }
    if (accepted != NULL && list->len > 0)
        gtm_buf_adds(accepted, setup__accepted_line(plan, list->data, ca, chain));
}

const char *setup__make_trust(struct setup_plan *plan, const struct setup_folder *folder,
                              struct gtm_buf *accepted)
{
    const struct setup_trust_source source = {
        .secrets = setup_text(plan, "%s/" SETUP_SECRETS, folder->path),
        .ca = gtm_json_str(folder->secrets, SETUP_CA, ""),
        .ca_key = gtm_json_str(folder->secrets, SETUP_CA_KEY, ""),
        .before = gtm_json_str(folder->secrets, SETUP_TRUST, ""),
        .revoked = folder->revoked};

    return setup__list_trust(plan, &source, accepted);
}

const char *setup__list_trust(struct setup_plan *plan, const struct setup_trust_source *source,
                              struct gtm_buf *accepted)
{
    const char *secrets = source->secrets, *before = source->before;
    const char *host_ca = setup__next_cert(plan, &before);
    struct gtm_buf list = {0};

    if (host_ca == NULL)
        host_ca = setup__new_host_ca(plan, source->ca, source->ca_key);
    if (host_ca == NULL) {
        setup_refuse(plan, "Put the key of ca.pem there, without a passphrase.",
                     "%s/" SETUP_CA_KEY " is missing or wrong, and is needed to sign " SETUP_TRUST,
                     secrets);
        return NULL;
    }
    gtm_buf_adds(&list, host_ca);
    /* A certificate that was renewed in the folder may still be in use. */
    for (const char *cert; (cert = setup__next_cert(plan, &before)) != NULL;)
        add_host(plan, source, &list, accepted, cert);
    DIR *dir = opendir(secrets);
    if (dir == NULL && errno != ENOENT)
        setup_refuse(plan, "Check its owner and mode.", "cannot list %s: %s", secrets,
                     strerror(errno));
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        const char *end = strrchr(entry->d_name, '.');
        if (entry->d_name[0] != '.' && end != NULL && strcmp(end, ".pem") == 0)
            add_host(plan, source, &list, accepted,
                     setup__read(plan, setup_text(plan, "%s/%s", secrets, entry->d_name)));
    }
    if (dir != NULL)
        closedir(dir);
    const char *trust = setup_take(plan, &list);
    return setup_refused(plan) ? NULL : trust;
}

const char *setup__parse_trust(struct setup_plan *plan, const char *text, const char *ca)
{
    struct gtm_buf list = {0};
    bool ok = text != NULL;

    for (const char *cert; ok && (cert = setup__next_cert(plan, &text)) != NULL;) {
        ok = setup__cert_kind(cert, ca) == (list.len == 0 ? SETUP_CERT_HOST_CA : SETUP_CERT_HOST);
        gtm_buf_adds(&list, cert);
    }
    const char *trust = setup_take(plan, &list);
    return ok && trust[0] != 0 && text[strspn(text, " \r\n")] == 0 ? trust : NULL;
}

/* ---- etcd ---- */

const char *setup__fetch_trust(struct setup_plan *plan, const struct setup_tls *tls,
                               const char *url)
{
    struct setup_answer answer = setup__etcd_ask(
        plan, tls, setup_text(plan, "%s/v3/kv/range", url),
        setup_text(plan, "{\"key\": \"%s\", \"serializable\": true}", setup__base64(plan, KEY)));
    const struct gtm_json *entry = gtm_json_first(gtm_json_get(answer.json, "kvs"));
    const char *trust = setup__etcd_text(plan, entry, "value");

    gtm_json_free(answer.json);
    return answer.error == NULL ? trust : NULL;
}

const char *setup__store_trust(struct setup_plan *plan, const char *url, const char *trust)
{
    struct setup_answer answer =
        setup__etcd_ask(plan, &plan->tls, setup_text(plan, "%s/v3/kv/put", url),
                        setup_text(plan, "{\"key\": \"%s\", \"value\": \"%s\"}",
                                   setup__base64(plan, KEY), setup__base64(plan, trust)));

    gtm_json_free(answer.json);
    return answer.error;
}

const char *setup__port_trusts(struct setup_plan *plan, const char *url, const char *trust)
{
    struct gtm_client_cas *cas = gtm_client_cas_ask(url, NULL, NULL);
    enum gtm_client_cas_state state;
    int count = 0;

    while ((state = gtm_client_cas_poll(cas)) == GTM_CLIENT_CAS_PENDING)
        (void)poll(NULL, 0, POLL_MS);
    bool same = state == GTM_CLIENT_CAS_NAMED;
    for (const char *text; same && (text = setup__next_cert(plan, &trust)) != NULL; count++) {
        X509 *cert = setup__read_cert(text);
        same = cert != NULL && gtm_client_cas_count(cas, cert) > 0;
        X509_free(cert);
    }
    same = same && gtm_client_cas_count(cas, NULL) == count;
    gtm_client_cas_free(cas);
    return same                             ? NULL
           : state == GTM_CLIENT_CAS_FAILED ? "it completes no TLS handshake"
                                            : "it trusts other certificates";
}
