/* SPDX-License-Identifier: Apache-2.0
 *
 * What store secure does on one host: it checks that the trust list shuts none of the host's
 * services out, and makes its member of etcd use the list. See setup.h and trust_int.h.
 */
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <glob.h>
#include <string.h>

#define SETTINGS GTM_ETCD_SETTINGS
#define UNIT     "gtm-etcd.service"
#define LOG_HINT "The log may say why: journalctl -u gtm-etcd"

/* A list that is given by hand has no such lines, and so restricts nothing. */
static bool input_allows(struct setup_plan *plan, const char *input, const char *label,
                         const char *value)
{
    return strstr(input, label) == NULL ||
           strstr(input, setup_text(plan, "%s%s\n", label, value)) != NULL;
}

static void check_certificates(struct setup_plan *plan, const char *pattern, const char *trust,
                               bool report)
{
    glob_t found = {0};

    plan->failed |= glob(pattern, 0, NULL, &found) == GLOB_NOSPACE;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *chain = setup__read(plan, found.gl_pathv[i]);
        if (chain != NULL && setup__trust_excludes(plan, trust, plan->tls.ca, chain))
            setup_refuse(plan,
                         "Use the newest copy of the cluster's folder, or replace the certificate. "
                         "If nothing uses the file, delete it.",
                         "etcd would refuse %s: that certificate or its issuer is revoked, or is "
                         "not in the folder " SETUP_SECRETS,
                         found.gl_pathv[i]);
        else if (report)
            gtm_buf_adds(&plan->notes, setup__accepted_line(plan, trust, plan->tls.ca, chain));
    }
    globfree(&found);
}

static void check_settings(struct setup_plan *plan)
{
    static const char *const lines[] = {"ETCD_TRUSTED_CA_FILE=" SETUP_ETCD_TRUST,
                                        "ETCD_PEER_TRUSTED_CA_FILE=" SETUP_ETCD_TRUST};
    const char *read = setup__read(plan, SETTINGS);
    const char *settings = setup_text(plan, "\n%s\n", read != NULL ? read : "");

    for (size_t i = 0; i < 2; i++)
        if (strstr(settings, setup_text(plan, "\n%s\n", lines[i])) == NULL)
            setup_refuse(plan, "Restore that line. CAs of your own can go into the file it names.",
                         SETTINGS " lacks the line %s", lines[i]);
}

/* The list, and the other CAs that the owner has added to the member's file. */
static const char *with_own_cas(struct setup_plan *plan, const char *trust, const char *before)
{
    for (const char *cert; (cert = setup__next_cert(plan, &before)) != NULL;)
        if (setup__cert_kind(cert, plan->tls.ca) == SETUP_CERT_FOREIGN && !strstr(trust, cert))
            trust = setup_text(plan, "%s%s", trust, cert);
    return trust;
}

static const char *first_url(struct setup_plan *plan, const struct gtm_json *member,
                             const char *key)
{
    const char *url = gtm_json_as_str(gtm_json_first(gtm_json_get(member, key)));

    return setup_text(plan, "%s", url != NULL ? url : "");
}

size_t setup__check_members(struct setup_plan *plan, const char *input,
                            const struct setup_host *host, const char *ret_voters[SETUP_ETCD_MAX])
{
    static const char hint[] =
        "Bring that member up, since etcd could lose its quorum when another one restarts. If its "
        "host is gone, run as root on another one: gtmctl host remove HOST";
    struct setup_answer list =
        setup__etcd_ask(plan, &plan->tls,
                        setup_text(plan, "%s/v3/cluster/member/list",
                                   setup_url(plan, setup_own_address(host), SETUP_CLIENT_PORT)),
                        "{}");
    size_t count = 0;

    check_settings(plan);
    if (list.error != NULL)
        setup_refuse(plan, hint, "this host's member of etcd does not answer: %s", list.error);
    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(list.json, "members"));
         m != NULL && count < SETUP_ETCD_MAX; m = gtm_json_next(m)) {
        const char *url = first_url(plan, m, "clientURLs"), *peer = first_url(plan, m, "peerURLs");
        /* A host behind NAT may not reach the address at which the others do. */
        url = setup_swap_address(plan, url, host->address, setup_own_address(host));
        const char *why =
            url[0] == 0 || gtm_json_bool(m, "isLearner", false)
                ? "it has not finished joining"
                : setup__etcd_step(plan,
                                   &(struct setup_step){.action = SETUP_AWAIT_QUORUM, .path = url});
        if (why != NULL)
            setup_refuse(plan, hint, "the member %s (%s) of etcd is not healthy: %s",
                         gtm_json_str(m, "name", "without a name"), peer, why);
        else if (!input_allows(plan, input, SETUP_INPUT_MEMBER, peer))
            setup_refuse(plan,
                         "Start that host's node, and use the newest list of hosts. A member that "
                         "was set up by hand must leave etcd first.",
                         "etcd has the member %s, whose host is not in " SETUP_HOSTS_FILE
                         " or runs no node",
                         peer);
        ret_voters[count++] = url;
    }
    gtm_json_free(list.json);
    return count;
}

/* A run that died may have written the file, so the running member is asked too. */
bool setup__member_trusts(struct setup_plan *plan, const struct setup_host *host,
                          const char *wanted)
{
    const char *before = setup__read(plan, SETUP_ETCD_TRUST);

    return before != NULL && strcmp(before, wanted) == 0 &&
           setup__port_trusts(plan, setup_url(plan, setup_own_address(host), SETUP_CLIENT_PORT),
                              wanted) == NULL &&
           setup__port_trusts(plan, setup_url(plan, setup_own_address(host), SETUP_PEER_PORT),
                              wanted) == NULL;
}

void setup__add_restart(struct setup_plan *plan, const struct setup_host *host, const char *wanted,
                        const char *const *voters, size_t count)
{
    const char *const ports[] = {setup_url(plan, setup_own_address(host), SETUP_CLIENT_PORT),
                                 setup_url(plan, setup_own_address(host), SETUP_PEER_PORT)};

    SETUP_ADD_RUN(plan, LOG_HINT, "systemctl", "restart", UNIT);
    for (size_t i = 0; i < count; i++)
        setup_add(plan, (struct setup_step){
                            .action = SETUP_AWAIT_QUORUM, .path = voters[i], .hint = LOG_HINT});
    for (size_t i = 0; i < 2; i++)
        setup_add(plan, (struct setup_step){.action = SETUP_AWAIT_TRUST,
                                            .path = ports[i],
                                            .text = wanted,
                                            .hint = "Look for other settings of the trusted CAs "
                                                    "in " SETTINGS " and in " UNIT "."});
}

/* An earlier version has named no revocation list, or ca.crl, whose numbers gtm's list has too. */
static void plan_revocation_list(struct setup_plan *plan, const char *url)
{
    const char *before = setup__read(plan, SETTINGS), *line = before != NULL ? before : "";
    const char *crl = setup__read(plan, SETUP_CRL_FILE);
    struct gtm_buf settings = {0}, serials = {0};

    for (size_t len; *line != 0; line += len + (line[len] != 0)) {
        len = strcspn(line, "\n");
        const char *one = setup_text(plan, "%.*s", (int)len, line);
        const char *path = one[0] != '#' ? strstr(one, "_CRL_FILE=") : NULL;
        if (path == NULL)
            gtm_buf_addf(&settings, "%s\n", one);
        else if (strcmp(strchr(path, '='), "=" SETUP_CRL_FILE) != 0 &&
                 strcmp(strchr(path, '='), "=" GTM_REVOKED_FILE) != 0)
            setup_refuse(plan,
                         "Add that list to " SETUP_CRL_FILE ", and delete the line. gtmd then "
                         "hands it on to etcd.",
                         SETTINGS " names a revocation list of your own: %.200s", one);
    }
    gtm_buf_adds(&settings, GTM_REVOKED_SETTINGS);
    setup__fetch_revoked(plan, &plan->tls, url, &serials);
    setup__add_revocation_list(plan, crl != NULL && setup__crl_ok(crl) ? crl : NULL,
                               setup_take(plan, &serials));
    setup_add_file(plan, SETUP_REPLACE, SETTINGS, "root", 0644, setup_take(plan, &settings));
}

static bool plan_member(struct setup_plan *plan, const struct setup_host *host, const char *input,
                        const char *trust)
{
    const char *url = setup_url(plan, setup_own_address(host), SETUP_CLIENT_PORT);
    const char *voters[SETUP_ETCD_MAX], *before = setup__read(plan, SETUP_ETCD_TRUST);
    const char *wanted = with_own_cas(plan, trust, before != NULL ? before : "");
    const char *stored = setup__fetch_trust(plan, &plan->tls, url);
    size_t count = setup__check_members(plan, input, host, voters);

    if (stored != NULL && strcmp(stored, trust) != 0)
        setup_add(plan,
                  (struct setup_step){.action = SETUP_STORE_TRUST, .path = url, .text = trust});
    if (!gtm_revoked_is_in_use())
        plan_revocation_list(plan, url);
    else if (setup__member_trusts(plan, host, wanted))
        return true;
    setup_add_file(plan, SETUP_REPLACE, SETUP_ETCD_TRUST, "etcd", 0600, wanted);
    if (count < 3) {
        gtm_buf_adds(&plan->notes,
                     "etcd has fewer than three members, and would lose its quorum during a "
                     "restart. So this command only writes the file. When a short pause of etcd "
                     "suits you, run this on the host, and then repeat the command:\n"
                     "  systemctl restart gtm-etcd\n");
        return false;
    }
    plan->risk = "This host's member of etcd will be restarted. The others keep the quorum.";
    setup__add_restart(plan, host, wanted, voters, count);
    return true;
}

static bool plan_host(struct setup_plan *plan, const struct setup_join_file *file,
                      const char *input)
{
    plan->tls = setup__etcd_login(plan, file, SETUP_FOR_AGENT);
    const char *trust = setup__parse_trust(plan, input, plan->tls.ca);

    if (trust == NULL)
        return setup_refuse(plan, "Use the folder of the cluster that this host has joined.",
                            "standard input is damaged, or is not the " SETUP_TRUST " of %s",
                            file->cluster.name);
    if (!input_allows(plan, input, SETUP_INPUT_HOST, file->host->address))
        return setup_refuse(plan, "Check --ssh and your settings of ssh.",
                            "the command was meant for another host, but has reached %s",
                            file->host->name);
    bool report = strstr(input, SETUP_INPUT_REPORT) != NULL;
    check_certificates(plan, SETUP_ETC "/*.pem", trust, report);
    check_certificates(plan, SETUP_ETC "/*/*.pem", trust, report);
    return file->host->etcd == SETUP_NO_MEMBER || plan_member(plan, file->host, input, trust);
}

bool setup_secure_host(struct setup_plan *plan, const char *input)
{
    struct setup_join_file file = {0};
    bool complete =
        setup__open_host(plan, "Join it, or delete its entry from " SETUP_HOSTS_FILE ".", &file) &&
        setup__gather_pairs(plan, SETUP_HOST_FILE, &file, false) && plan_host(plan, &file, input);
    setup_join_file_fini(&file);
    return complete;
}
