/* SPDX-License-Identifier: Apache-2.0
 *
 * A host signs the certificates of its node, its member of etcd and its agent itself, with the
 * issuer in its join file, which only root can read. So a renewal needs neither the network nor a
 * valid certificate, and a key that was stolen from one of those services cannot renew itself. See
 * setup.h and host_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/model/tables/host_file.h"

#include <string.h>
#include <unistd.h>

#define NEW_ISSUER "gtmctl node invite REGION=ADDRESS --new-issuer"

static struct setup_tls issuer_of(struct setup_plan *plan, const struct setup_join_file *file,
                                  struct setup_identity *ret_who)
{
    *ret_who = setup_identity(plan, file->host, SETUP_FOR_ISSUER);
    return (struct setup_tls){gtm_json_str(file->files, SETUP_CA, ""),
                              gtm_json_str(file->files, ret_who->cert, ""),
                              gtm_json_str(file->files, ret_who->key, "")};
}

struct gtm_validity setup__issuer_validity(struct setup_plan *plan,
                                           const struct setup_join_file *file)
{
    struct setup_identity who;

    return setup__validity(issuer_of(plan, file, &who).cert);
}

bool setup__check_time(struct setup_plan *plan, const struct setup_join_file *file)
{
    struct gtm_validity valid = setup__issuer_validity(plan, file);
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());
    char now[GTM_TIME_TEXT_BYTES], then[GTM_TIME_TEXT_BYTES];

    gtm_time_format(now_ms, now);
    if (now_ms < valid.from_ms)
        return setup_refuse(plan,
                            "Fix the clock that is wrong. If it is that of the machine with the "
                            "cluster's folder, then run there: " NEW_ISSUER,
                            "this host's clock says %s, but its issuer is valid only from %s", now,
                            gtm_time_format(valid.from_ms, then));
    if (now_ms >= valid.until_ms)
        return setup_refuse(plan,
                            "If the clock is wrong, fix it. Otherwise join the host again, with "
                            "the token or the file from: " NEW_ISSUER,
                            "this host's clock says %s, and its issuer has expired at %s", now,
                            gtm_time_format(valid.until_ms, then));
    return true;
}

/* Such as what a crash between two files, or an earlier issuer, has left. */
static bool is_unfit(const struct setup_tls *issuer, const struct setup_identity *who,
                     const char *cert_path, const char *key_path)
{
    struct setup_plan aside = {0}; /* what cannot be read is replaced, not refused */
    const struct setup_tls pair = {issuer->cert, setup__read(&aside, cert_path),
                                   setup__read(&aside, key_path)};
    bool unfit = pair.cert == NULL || pair.key == NULL || strstr(pair.cert, issuer->cert) == NULL ||
                 setup__cert_fault(&pair, who) != NULL;

    setup_plan_fini(&aside);
    return unfit;
}

static void gather_pair(struct setup_plan *plan, struct setup_join_file *file,
                        const struct setup_tls *issuer, enum setup_holder holder, bool force)
{
    struct setup_pair *pair = &file->pairs[holder];
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());
    const char *folder = setup__folder_of(file, holder);
    struct setup_identity who = setup_identity(plan, file->host, holder);

    if (!who.needed)
        return;
    const char *path = setup_text(plan, "%s/%s", folder, who.cert);
    const char *ca = setup__read(plan, setup_text(plan, "%s/" SETUP_CA, folder));
    struct gtm_renewal have = gtm_renewal_read(path);
    have.issuer = setup__validity(issuer->cert);
    pair->new_ca = ca != NULL && setup__ca_extends(issuer->ca, ca);
    pair->key = setup__new_key(plan);
    const char *cert = setup__sign(plan, issuer->cert, issuer->key, &who, pair->key,
                                   gtm_renewal_next(&have, now_ms));
    plan->failed |= cert == NULL;
    pair->cert = setup_text(plan, "%s%s", cert != NULL ? cert : "", issuer->cert);
    if (have.cert.until_ms != 0 && !have.automatic)
        gtm_buf_addf(&plan->notes,
                     "%s is not from this host's issuer, so you have to renew it yourself. If you "
                     "delete it, gtm makes one and renews that.\n",
                     path);
    else
        pair->due = force || gtm_renewal_due(&have, now_ms) ||
                    is_unfit(issuer, &who, path, setup_text(plan, "%s/%s", folder, who.key));
}

bool setup__has_agent(struct setup_plan *plan, const struct setup_join_file *file,
                      const char *folder)
{
    struct setup_identity who = setup_identity(plan, file->host, SETUP_FOR_AGENT);

    return who.needed && access(setup_text(plan, "%s/%s", folder, who.cert), F_OK) == 0;
}

/* If both folders exist, one of them was filled by hand. */
void setup__find_agent(struct setup_plan *plan, struct setup_join_file *file)
{
    file->mysql_agent =
        setup__has_agent(plan, file, SETUP_MYSQL_KEYS) ||
        (access(SETUP_MYSQL_KEYS, F_OK) == 0 && access(SETUP_AGENT_KEYS, F_OK) != 0);
}

/* The services can write these files, so only addresses are taken from them. */
static void gather_learned(struct setup_plan *plan, struct setup_join_file *file)
{
    static const char *const folders[] = {"gtm", "gtm-agent", "gtm-agent-mysql"};
    struct setup_plan aside = {0};

    for (size_t i = 0; i < 3 && file->learned_count == 0; i++) {
        const char *text = setup__read(
            &aside, setup_text(&aside, "/var/lib/%s/" GTM_HOST_MEMBERS_FILE, folders[i]));
        struct gtm_json *json = text != NULL ? gtm_json_parse(text, strlen(text), NULL) : NULL;
        for (const struct gtm_json *one = gtm_json_first(gtm_json_get(json, "members"));
             gtm_json_as_str(one) != NULL && file->learned_count < SETUP_ETCD_MAX;
             one = gtm_json_next(one)) {
            struct setup_host host;
            if (setup_parse_host(&aside, setup_text(&aside, "any=%s", gtm_json_as_str(one)), &host))
                file->learned[file->learned_count++] = setup_text(plan, "%s", host.address);
        }
        gtm_json_free(json);
    }
    setup_plan_fini(&aside);
}

bool setup__gather_pairs(struct setup_plan *plan, const char *source, struct setup_join_file *file,
                         bool force)
{
    static const char hint[] =
        "Join the host from a whole and unchanged join file, or from a token.";
    struct setup_identity who;
    const struct setup_tls issuer = issuer_of(plan, file, &who);
    const char *fault = setup__cert_fault(&issuer, &who);

    if (fault != NULL)
        return setup_refuse(plan, hint, "%s is damaged: its %s %s", source, who.cert, fault);
    if (!setup__secret_ok(gtm_json_str(file->files, SETUP_SECRET, "")))
        return setup_refuse(plan, hint, "%s is damaged: its " SETUP_SECRET " is not a key", source);
    const char *crl = gtm_json_str(file->files, SETUP_CRL, NULL);
    if (crl != NULL && !setup__crl_ok(crl))
        return setup_refuse(plan, hint, "%s is damaged: its " SETUP_CRL " cannot be read", source);
    if (!setup__check_time(plan, file))
        return false;
    if (strcmp(source, SETUP_HOST_FILE) == 0 && file->cluster.external_count == 0)
        gather_learned(plan, file);
    for (enum setup_holder holder = SETUP_FOR_NODE; holder < SETUP_HOLDERS; holder++)
        gather_pair(plan, file, &issuer, holder, force);
    return !setup_refused(plan);
}

static void plan_renewal(struct setup_plan *plan, const struct setup_join_file *file)
{
    int64_t until_ms = setup__issuer_validity(plan, file).until_ms;
    char then[GTM_TIME_TEXT_BYTES];

    /* An agent has its folder only once it is enrolled. */
    for (enum setup_holder holder = SETUP_FOR_NODE; holder < SETUP_HOLDERS; holder++)
        if (access(setup__folder_of(file, holder), F_OK) == 0)
            setup__add_pair(plan, file, holder);
    if (plan->count > 0)
        gtm_buf_adds(&plan->closing, "The services take the new certificates without a restart.\n");
    setup__add_description(plan, file); /* an older join has not written it */
    if (until_ms - gtm_wall_ms(gtm_clock_system()) <= GTM_RENEWAL_ISSUER_SOON_MS)
        gtm_buf_addf(&plan->notes,
                     "No certificate can last beyond %s, when this host's issuer expires. Join the "
                     "host again before that, with the token from: " NEW_ISSUER "\n",
                     gtm_time_format(until_ms, then));
}

void setup_renew(struct setup_plan *plan, bool force)
{
    struct setup_join_file file = {0};

    if (setup__open_host(
            plan,
            "Only hosts that have joined renew their own certificates. For other hosts "
            "and for people, see gtm-make-certs(8).",
            &file)) {
        setup__find_agent(plan, &file);
        if (setup__gather_pairs(plan, SETUP_HOST_FILE, &file, force))
            plan_renewal(plan, &file);
    }
    setup_join_file_fini(&file);
}
