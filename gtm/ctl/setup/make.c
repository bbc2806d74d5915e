/* SPDX-License-Identifier: Apache-2.0
 *
 * See make.h.
 */
#include "gtm/ctl/setup/make.h"

#include "gtm/base/clock.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/system_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SOON_MS    (30 * GTM_RENEWAL_DAY_MS)
#define LOWER      "abcdefghijklmnopqrstuvwxyz0123456789"
#define UPPER      "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define WARNING    "gtmctl: warning: "
#define SEE_HELP   "The forms are listed by: gtmctl cert make --help"
#define NAME_BYTES 63
#define HOST_BYTES 253

/* The texts are NULL for files that do not exist. */
struct folder {
    const struct setup_make_args *args;
    const char *ca, *trust, *revoked;
    const char *key; /* the CA's, once need_ca has read it */
    int64_t lasts_ms;
};

static const char *path_of(struct setup_plan *plan, const struct folder *folder, const char *name,
                           const char *ending)
{
    return setup_text(plan, "%s/%s%s", folder->args->folder, name, ending);
}

static const char *until(struct setup_plan *plan, const char *cert)
{
    time_t seconds = (time_t)(setup__validity(cert).until_ms / 1000);
    char text[32] = "";
    struct tm utc;

    if (gmtime_r(&seconds, &utc) != NULL) /* as OpenSSL prints it, which scripts read */
        strftime(text, sizeof(text), "%b %e %H:%M:%S %Y GMT", &utc);
    return setup_text(plan, "%s", text);
}

static bool has_second(const char *text, const char *begin)
{
    const char *first = text != NULL ? strstr(text, begin) : NULL;

    return first != NULL && strstr(first + 1, begin) != NULL;
}

static bool is_from_ca(const struct folder *folder, const char *cert)
{
    return folder->ca != NULL && setup__cert_kind(cert, folder->ca) != SETUP_CERT_FOREIGN;
}

static bool need_ca(struct setup_plan *plan, struct folder *folder)
{
    const char *path = path_of(plan, folder, SETUP_CA_KEY, ""), *key = setup__read(plan, path);

    if (folder->ca == NULL || key == NULL)
        return setup_refuse(
            plan,
            setup_text(plan, "Put it back, or make a new CA with: gtmctl cert make ca -d %s",
                       setup_shell_word(plan, folder->args->folder)),
            "%s or " SETUP_CA_KEY " is not there", path_of(plan, folder, SETUP_CA, ""));
    folder->key = setup__unlock_key(plan, key);
    return setup__cert_serves(folder->ca, folder->key, NULL) ||
           setup_refuse(plan, "Check the file, and its passphrase if it has one.",
                        "%s is not the key of " SETUP_CA, path);
}

/* ---- what is there ---- */

static void warn_of(struct setup_plan *plan, const struct folder *folder, const char *path,
                    const char *cert)
{
    int64_t left_ms = setup__validity(cert).until_ms - setup__from_now(0).until_ms;
    struct setup_cert_names names = setup__cert_names(plan, cert);

    if (setup__is_revoked(plan, cert, folder->revoked))
        gtm_buf_addf(&plan->notes, WARNING "%s was revoked (--force makes a new one)\n", path);
    if (left_ms <= 0) {
        gtm_buf_addf(&plan->notes, WARNING "%s has expired\n", path);
        return;
    }
    if (left_ms < SOON_MS)
        gtm_buf_addf(&plan->notes, WARNING "%s ends soon: %s\n", path, until(plan, cert));
    if (!is_from_ca(folder, cert))
        gtm_buf_addf(&plan->notes, WARNING "%s is not from the CA of %s\n", path,
                     path_of(plan, folder, SETUP_CA, ""));
    if (strstr(names.alternative, "URI:gtm:node/") != NULL && names.common[0] != 0 &&
        strcmp(names.common, GTM_RENEWAL_ISSUER) != 0)
        gtm_buf_addf(&plan->notes,
                     WARNING
                     "%s has a CommonName: an etcd with users refuses it (--force makes one "
                     "without)\n",
                     path);
}

/* Whether the pair is to be made. `wanted` is NULL, or a name that an existing one must have. */
static bool is_due(struct setup_plan *plan, const struct folder *folder, const char *name,
                   const char *wanted)
{
    const char *path = path_of(plan, folder, name, ".pem"),
               *key = path_of(plan, folder, name, ".key");

    if (folder->args->force)
        return true;
    const char *cert = setup__read(plan, path);
    if (cert != NULL && wanted != NULL && !setup__cert_has_name(plan, cert, wanted))
        return setup_refuse(plan, "Use another folder, or add --force.",
                            "%s is there already and not for %s", path, wanted);
    if ((cert != NULL) != (access(key, F_OK) == 0))
        return setup_refuse(plan, "Move it away, or add --force.", "only one of %s and %s is there",
                            path, key);
    if (cert != NULL) {
        warn_of(plan, folder, path, cert);
        gtm_buf_addf(&plan->closing, "%s is there already (--force makes it again)\n", path);
    }
    return cert == NULL;
}

static void list(struct setup_plan *plan, const struct folder *folder)
{
    struct dirent **entries = NULL;
    int count = scandir(folder->args->folder, &entries, NULL, alphasort);

    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name, *end = strrchr(name, '.');
        const char *path = path_of(plan, folder, name, "");
        const char *cert = name[0] != '.' && end != NULL && strcmp(end, ".pem") == 0
                               ? setup__read(plan, path)
                               : NULL;
        if (cert != NULL) {
            gtm_buf_addf(&plan->closing, "%s: until %s  %s\n", path, until(plan, cert),
                         setup__cert_names(plan, cert).alternative);
            warn_of(plan, folder, path, cert);
        }
        free(entries[i]); /* lint: libc free — scandir allocates it */
    }
    free(entries); /* lint: libc free — scandir allocates it */
}

/* ---- making ---- */

static void add_public(struct setup_plan *plan, const struct folder *folder, const char *name,
                       const char *text)
{
    plan->failed |= text == NULL && !setup_refused(plan);
    setup_add_file(plan, SETUP_REPLACE, path_of(plan, folder, name, ""), NULL, 0644, text);
}

static void add_pair(struct setup_plan *plan, const struct folder *folder, const char *name,
                     const char *cert, const char *key)
{
    const struct setup_step step = {.action = SETUP_PAIR,
                                    .path = path_of(plan, folder, name, ".pem"),
                                    .text = cert,
                                    .key_path = path_of(plan, folder, name, ".key"),
                                    .key = key,
                                    .mode = 0644};

    setup_add(plan, step);
    gtm_buf_addf(&plan->closing, "made %s and %s, until %s\n", step.path, step.key_path,
                 until(plan, cert));
}

static void add_trust(struct setup_plan *plan, const struct folder *folder)
{
    const struct setup_trust_source source = {.secrets = folder->args->folder,
                                              .ca = folder->ca,
                                              .ca_key = folder->key,
                                              .before = "",
                                              .revoked = folder->revoked};

    add_public(plan, folder, SETUP_TRUST, setup__list_trust(plan, &source, NULL));
    gtm_buf_addf(&plan->closing,
                 "made %s, for etcd's --trusted-ca-file and --peer-trusted-ca-file\n",
                 path_of(plan, folder, SETUP_TRUST, ""));
}

static void make_ca(struct setup_plan *plan, struct folder *folder)
{
    if (!is_due(plan, folder, "ca", NULL))
        return;
    folder->key = setup__new_key(plan);
    folder->ca = setup__new_ca_for(plan, NULL, folder->key, 10 * folder->lasts_ms);
    if (folder->ca == NULL)
        return;
    add_pair(plan, folder, "ca", folder->ca, folder->key);
    if (folder->trust != NULL)
        add_trust(plan, folder);
}

static void make_trust(struct setup_plan *plan, struct folder *folder)
{
    if (folder->trust != NULL && !folder->args->force)
        gtm_buf_addf(&plan->closing, "%s is there already (--force makes it again)\n",
                     path_of(plan, folder, SETUP_TRUST, ""));
    else if (need_ca(plan, folder))
        add_trust(plan, folder);
}

/* Every certificate that the folder has made for a name, so that one revocation can end them all.
 * Names of people are the same in upper and lower case. */
static const char *issued_path(struct setup_plan *plan, const struct folder *folder,
                               const char *name)
{
    struct gtm_buf lower = {0};

    for (; *name != 0; name++)
        gtm_buf_addc(&lower, (char)tolower((unsigned char)*name));
    return path_of(plan, folder, setup_take(plan, &lower), ".issued");
}

/* The present certificate may be from a version that kept no such record. */
static void record_issued(struct setup_plan *plan, const struct folder *folder, const char *name,
                          const char *cert)
{
    const char *path = issued_path(plan, folder, name), *issued = setup__read(plan, path);
    const char *rest = setup__read(plan, path_of(plan, folder, name, ".pem"));
    const char *present = rest != NULL ? setup__next_cert(plan, &rest) : NULL;
    struct gtm_buf kept = {0};

    for (const char *one; issued != NULL && (one = setup__next_cert(plan, &issued)) != NULL;)
        if (setup__validity(one).until_ms > setup__from_now(0).from_ms &&
            (present == NULL || strcmp(one, present) != 0))
            gtm_buf_adds(&kept, one);
    gtm_buf_addf(&kept, "%s%s", present != NULL ? present : "", cert);
    setup_add_file(plan, SETUP_REPLACE, path, NULL, 0644, setup_take(plan, &kept));
}

static void make_holder(struct setup_plan *plan, struct folder *folder,
                        const struct setup_identity *who)
{
    const char *trust = who->serves ? folder->trust : NULL, *rest = trust;

    if (!is_due(plan, folder, who->name,
                setup_text(plan, "%.*s", (int)strcspn(who->names, ","), who->names)) ||
        !need_ca(plan, folder))
        return;
    /* An older CA allows no intermediate, so each certificate of its hosts is listed for etcd. */
    bool listed = trust != NULL && !setup__allows_intermediate(folder->ca);
    const char *host_ca = trust != NULL && !listed ? setup__next_cert(plan, &rest) : "";
    if (trust != NULL && !listed && !is_from_ca(folder, trust)) {
        setup_refuse(plan,
                     setup_text(plan,
                                "Make it again with: gtmctl cert make etcd-trust --force -d %s",
                                setup_shell_word(plan, folder->args->folder)),
                     "%s is not from the CA of " SETUP_CA, path_of(plan, folder, SETUP_TRUST, ""));
        return;
    }
    struct gtm_validity validity = setup__from_now(folder->lasts_ms);
    if (!who->serves) /* nodes refuse a person's certificate that begins before a reinstatement */
        validity.from_ms = validity.until_ms - folder->lasts_ms;
    const char *key = setup__new_key(plan);
    const char *cert =
        setup__sign(plan, host_ca[0] != 0 ? host_ca : folder->ca, folder->key, who, key, validity);
    if (cert == NULL) {
        setup_refuse(plan, "Move it away, or make it again.", "%s does not begin with the host CA",
                     path_of(plan, folder, SETUP_TRUST, ""));
        return;
    }
    if (listed) {
        add_public(plan, folder, SETUP_TRUST, setup_text(plan, "%s%s", trust, cert));
        gtm_buf_addf(&plan->notes,
                     WARNING "before you use %s.pem, copy %s to each member of etcd, and restart "
                             "them one at a time\n",
                     who->name, path_of(plan, folder, SETUP_TRUST, ""));
    }
    record_issued(plan, folder, who->name, cert);
    add_pair(plan, folder, who->name, setup_text(plan, "%s%s", cert, host_ca), key);
}

/* ---- revoking ---- */

/* etcd looks up only the certificates that a client sends, and it need not send a listed issuer. */
static void unlist_issuers(struct setup_plan *plan, const struct folder *folder,
                           const char *issuers, bool listed)
{
    const char *rest = folder->trust, *kept = "";

    for (const char *cert; (cert = setup__next_cert(plan, &rest)) != NULL;)
        if (strstr(issuers, cert) != NULL)
            listed = true;
        else
            kept = setup_text(plan, "%s%s", kept, cert);
    if (!listed)
        return;
    add_public(plan, folder, SETUP_TRUST, kept);
    gtm_buf_addf(&plan->notes,
                 WARNING "despite " SETUP_CRL ", etcd trusts this issuer until its members have "
                         "restarted with the new %s. Unless you run etcd yourself, run: gtmctl "
                         "store secure\n",
                 path_of(plan, folder, SETUP_TRUST, ""));
}

/* Returns the text of revoked.txt with all certificates of `certs` that the CA has signed. */
static const char *with_revoked(struct setup_plan *plan, const struct folder *folder,
                                const char *certs)
{
    const char *revoked = folder->revoked != NULL ? folder->revoked : "";

    if (revoked[0] != 0 && revoked[strlen(revoked) - 1] != '\n')
        revoked = setup_text(plan, "%s\n", revoked);
    for (const char *cert; (cert = setup__next_cert(plan, &certs)) != NULL;)
        if (is_from_ca(folder, cert) && !setup__is_revoked(plan, cert, revoked))
            revoked = setup_text(plan, "%s%s", revoked, setup__revoked_line(plan, cert));
    return revoked;
}

static void revoke_name(struct setup_plan *plan, struct folder *folder, const char *name)
{
    const char *path = path_of(plan, folder, name, ".pem"), *cert = setup__read(plan, path);
    const char *crl_path = path_of(plan, folder, SETUP_CRL, "");
    const char *issued = setup__read(plan, issued_path(plan, folder, name));
    const char *chain = cert, *first = cert != NULL ? setup__next_cert(plan, &chain) : NULL;
    const char *all =
        setup_text(plan, "%s%s", first != NULL ? first : "", issued != NULL ? issued : "");

    if (cert == NULL) /* the file may have gone to its owner */
        cert = all;
    if (!is_from_ca(folder, cert)) {
        setup_refuse(plan, "Check the name, and -d FOLDER.",
                     "%s does not exist, or is not from the CA of " SETUP_CA, path);
        return;
    }
    if (!need_ca(plan, folder))
        return;
    const char *revoked = with_revoked(plan, folder, all);
    const char *crl = setup__new_crl(plan, folder->ca, folder->key, revoked, 10 * folder->lasts_ms);
    if (crl == NULL) {
        setup_refuse(plan, "Restore it from a backup.", "%s is damaged",
                     path_of(plan, folder, SETUP_REVOKED, ""));
        return;
    }
    /* gtm needs a list under each name of the CA, and etcd reads the first. Once it was needed, the
     * second list stays, even if the trust list has been moved away. */
    bool chained = has_second(cert, "BEGIN CERTIFICATE");
    if (folder->trust != NULL || chained ||
        has_second(setup__read(plan, crl_path), "BEGIN X509 CRL")) {
        const char *host_ca = setup__new_host_ca(plan, folder->ca, folder->key);
        const char *second = host_ca != NULL ? setup__new_crl(plan, host_ca, folder->key, revoked,
                                                              10 * folder->lasts_ms)
                                             : NULL;
        crl = second != NULL ? setup_text(plan, "%s%s", crl, second) : NULL;
    }
    setup_add_file(plan, SETUP_REPLACE, path_of(plan, folder, SETUP_REVOKED, ""), NULL, 0600,
                   revoked);
    add_public(plan, folder, SETUP_CRL, crl);
    gtm_buf_addf(&plan->closing, "revoked %s: %s belongs onto every node (api.tls.crl)\n", path,
                 crl_path);
    if (folder->trust != NULL &&
        strcmp(setup__cert_names(plan, cert).common, GTM_RENEWAL_ISSUER) == 0)
        unlist_issuers(plan, folder, all, !chained);
}

/* ---- the arguments ---- */

static bool is_word(const char *text, const char *chars, size_t most)
{
    size_t len = strlen(text);

    return len > 0 && len <= most && strspn(text, chars) == len &&
           isalnum((unsigned char)text[0]) && isalnum((unsigned char)text[len - 1]);
}

/* Each word may be a list with commas. */
static bool add_addresses(struct setup_plan *plan, const struct setup_make_args *args, size_t first,
                          const char **names)
{
    for (size_t i = first; i < args->count; i++)
        for (const char *rest = args->words[i]; rest != NULL;) {
            size_t len = strcspn(rest, ",");
            const char *one = setup_text(plan, "%.*s", (int)len, rest);
            struct in6_addr parsed;
            bool ip =
                inet_pton(AF_INET, one, &parsed) == 1 || inet_pton(AF_INET6, one, &parsed) == 1;
            if (!ip &&
                (!is_word(one, LOWER UPPER ".-", HOST_BYTES) || strspn(one, "0123456789.") == len))
                return setup_refuse(plan, SEE_HELP, "'%.80s' is no address and no host name", one);
            *names = setup_text(plan, "%s%s%s:%s", *names, (*names)[0] != 0 ? "," : "",
                                ip ? "IP" : "DNS", one);
            rest = rest[len] != 0 ? rest + len + 1 : NULL;
        }
    return true;
}

/* For the words node, user and etcd. */
static bool read_holder(struct setup_plan *plan, const struct setup_make_args *args,
                        struct setup_identity *ret)
{
    const char *const *words = args->words;
    bool user = strcmp(words[0], "user") == 0, etcd = strcmp(words[0], "etcd") == 0;

    *ret = (struct setup_identity){.name = words[etcd ? 1 : 2], .names = "", .serves = !user};
    if (user && (!is_word(words[1], LOWER, NAME_BYTES) ||
                 !strstr(" viewer operator admin breakglass ", setup_text(plan, " %s ", words[1]))))
        return setup_refuse(plan, "Use viewer, operator, admin or breakglass.",
                            "'%.80s' is no role", words[1]);
    for (size_t i = user ? 2 : 1; i <= (etcd ? 1u : 2u); i++)
        if (!is_word(words[i], user ? LOWER UPPER "._@-" : LOWER "._-", NAME_BYTES))
            return setup_refuse(
                plan,
                "A name has up to 63 lower-case letters and digits, and may have '-', "
                "'_' and '.' inside. That of a user may also have capitals and '@'.",
                "'%.80s' is no name", words[i]);
    if (!etcd) {
        ret->uri = setup_text(plan, "gtm:%s/%s/%s", words[0], words[1], words[2]);
        ret->names = setup_text(plan, "URI:%s", ret->uri);
    }
    return add_addresses(plan, args, etcd ? 2 : 3, &ret->names);
}

bool setup_make(struct setup_plan *plan, const struct setup_make_args *args)
{
    const char *what = args->words[0];
    struct folder folder = {.args = args, .lasts_ms = (int64_t)args->days * GTM_RENEWAL_DAY_MS};
    struct setup_identity who = {0};
    bool holder = (args->count >= 3 && (strcmp(what, "node") == 0 || strcmp(what, "etcd") == 0)) ||
                  (args->count == 3 && strcmp(what, "user") == 0);
    bool revokes = args->count == 2 && strcmp(what, "revoke") == 0;
    bool ca = strcmp(what, "ca") == 0, trust = strcmp(what, "etcd-trust") == 0;

    if (!holder && !revokes && (args->count != 1 || !(ca || trust || strcmp(what, "list") == 0)))
        return setup_refuse(plan, SEE_HELP, "these are not the arguments of cert make");
    if (holder && !read_holder(plan, args, &who))
        return false;
    const char *name = holder ? who.name : revokes ? args->words[1] : "";
    if (strcmp(name, "ca") == 0 || strcmp(name, "etcd-trust") == 0 || strchr(name, '/') != NULL)
        return setup_refuse(plan, "To replace the CA of a cluster, run: gtmctl cert rotate",
                            "'%.80s' is not the name of a node, a member or a user", name);
    /* Two revocations at once would lose one of them. */
    if (revokes && !setup__lock(plan, args->folder))
        return true;
    folder.ca = setup__read(plan, path_of(plan, &folder, SETUP_CA, ""));
    folder.trust = setup__read(plan, path_of(plan, &folder, SETUP_TRUST, ""));
    folder.revoked = setup__read(plan, path_of(plan, &folder, SETUP_REVOKED, ""));
    setup_add_folder(plan, args->folder, 0700);
    if (holder)
        make_holder(plan, &folder, &who);
    else if (revokes)
        revoke_name(plan, &folder, name);
    else if (ca)
        make_ca(plan, &folder);
    else if (trust)
        make_trust(plan, &folder);
    else
        list(plan, &folder);
    return true;
}
