/* SPDX-License-Identifier: Apache-2.0
 *
 * What the setup commands do for the revocation of hosts: they find a host's issuers in the
 * cluster's folder, and give a member of etcd its first revocation list. See setup.h, trust_int.h
 * and gtm/base/revoked.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/revoked.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <dirent.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *setup__serial(struct setup_plan *plan, const char *cert)
{
    X509 *read = setup__read_cert(cert);
    char serial[GTM_SERIAL_BYTES];

    gtm_cert_serial(read, serial);
    X509_free(read);
    return setup_text(plan, "%s", serial);
}

const char *setup_fingerprints(struct setup_plan *plan, const char *certs, const char *except)
{
    struct gtm_buf out = {0};

    for (const char *cert; (cert = setup__next_cert(plan, &certs)) != NULL;) {
        X509 *read = setup__read_cert(cert);
        uint8_t digest[EVP_MAX_MD_SIZE];
        char hex[2 * EVP_MAX_MD_SIZE + 1];
        unsigned len = 0;
        plan->failed |= read == NULL || X509_digest(read, EVP_sha256(), digest, &len) != 1;
        gtm_hex(digest, len, hex);
        if (strstr(except, cert) == NULL)
            gtm_buf_addf(&out, "%s%s", out.len > 0 ? " " : "", hex);
        X509_free(read);
    }
    return setup_take(plan, &out);
}

struct gtm_json *setup_host_issuers(struct setup_plan *plan, const char *folder, const char *host,
                                    bool *ret_listed)
{
    const char *secrets = setup_text(plan, "%s/" SETUP_SECRETS, folder);
    const char *start = setup_text(plan, "issuer-%s.", host); /* also NAME.old-DIGEST.pem */
    DIR *dir = opendir(secrets);

    *ret_listed = false;
    if (dir == NULL)
        return NULL;
    const char *trust = setup__read(plan, setup_text(plan, "%s/" SETUP_TRUST, secrets));
    struct gtm_json *serials = gtm_json_array();
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        const char *name = entry->d_name;
        if (strncmp(name, start, strlen(start)) != 0)
            continue;
        const char *ending = name + strlen(start);
        bool is_issuer = strcmp(ending, "pem") == 0 || (strncmp(ending, "old-", 4) == 0 &&
                                                        strcmp(strrchr(name, '.'), ".pem") == 0);
        const char *rest =
            is_issuer ? setup__read(plan, setup_text(plan, "%s/%s", secrets, name)) : NULL;
        const char *cert = rest != NULL ? setup__next_cert(plan, &rest) : NULL;
        if (cert == NULL)
            continue;
        gtm_json_append_str(serials, setup__serial(plan, cert));
        *ret_listed |= trust != NULL && strstr(trust, cert) != NULL;
    }
    closedir(dir);
    return serials;
}

void setup__fetch_revoked(struct setup_plan *plan, const struct setup_tls *tls, const char *url,
                          struct gtm_buf *serials)
{
    struct setup_answer answer = setup__etcd_ask(
        plan, tls, setup_text(plan, "%s/v3/kv/range", url),
        setup_text(plan, "{\"key\": \"%s\", \"range_end\": \"%s\", \"serializable\": true}",
                   setup__base64(plan, "/gtm/v1/host/"), setup__base64(plan, "/gtm/v1/host0")));

    EACH_ITEM(entry, gtm_json_get(answer.json, "kvs")) {
        const char *text = setup__etcd_text(plan, entry, "value");
        struct gtm_json *doc = gtm_json_parse(text, strlen(text), NULL);
        EACH_ITEM(one, gtm_json_get(doc, "revoked"))
            if (gtm_serial_ok(gtm_json_as_str(one)))
                gtm_buf_addf(serials, "%s\n", gtm_json_as_str(one));
        gtm_json_free(doc);
    }
    gtm_json_free(answer.json);
}

/* The folder becomes gtmd's only after root has written into it. */
void setup__add_revocation_list(struct setup_plan *plan, const char *crl, const char *serials)
{
    struct gtm_map *set = gtm_map_new();
    struct gtm_buf list = {0};
    bool ok = set != NULL && (crl == NULL || gtm_revoked_parse(crl, strlen(crl), set));

    for (size_t len; ok && (len = strcspn(serials, "\n")) > 0; serials += len + 1)
        ok = gtm_map_put(set, setup_text(plan, "%.*s", (int)len, serials), set, NULL) == GTM_OK;
    plan->failed |= !ok || !gtm_revoked_print(set, &list);
    gtm_map_free(set, NULL);
    size_t len = list.len;
    const char *content = setup_take(plan, &list);
    struct stat st;

    setup_add_folder(plan, GTM_REVOKED_FOLDER, 0755);
    if (access(GTM_REVOKED_FILE, F_OK) != 0)
        setup_add(plan, (struct setup_step){.action = SETUP_REPLACE,
                                            .path = GTM_REVOKED_FILE,
                                            .text = content,
                                            .binary_len = len,
                                            .mode = 0644});
    if (stat(GTM_REVOKED_FOLDER, &st) != 0 || st.st_uid == 0)
        SETUP_ADD_RUN(plan, NULL, "chown", "gtm", GTM_REVOKED_FOLDER);
}
