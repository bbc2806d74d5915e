/* SPDX-License-Identifier: Apache-2.0
 *
 * What an operator's command does to a person's record, and when it is refused. See people.h.
 */
#include "gtm/cluster/people/people.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

const char *gtm_access_role(const struct gtm_access *person, int64_t now_ms)
{
    const struct gtm_listed_cert *highest = NULL;
    for (const struct gtm_listed_cert *cert = person->certs; cert < person->certs + person->count;
         cert++)
        if (cert->expires_ms > now_ms && (!highest || cert->role > highest->role))
            highest = cert;
    if (highest)
        return gtm_user_role_word(highest->role);
    return person->former_role[0] ? person->former_role : NULL;
}

struct admins {
    const char *but;
    int64_t now_ms;
    bool found;
};

static void note_admin(void *arg, const struct gtm_access *person)
{
    struct admins *admins = arg;
    admins->found |=
        strcasecmp(person->name, admins->but) != 0 && gtm_access_is_admin(person, admins->now_ms);
}

/* Before all of the person's certificates end. Another admin who calls with a certificate remains.
 */
static int keep_an_admin(const struct gtm_access *person, const struct gtm_access_change *by,
                         struct gtm_error *err)
{
    struct admins others = {.but = person->name, .now_ms = by->now_ms};
    gtm_people_each(by->store, note_admin, &others);
    bool is_admin = by->by_the_person || gtm_access_is_admin(person, by->now_ms);
    if (!is_admin || others.found || (by->by_certificate && !by->by_the_person))
        return GTM_OK;
    return gtm_error_set(
        err, GTM_EBLOCKED,
        "%s is the last admin. Add another one first, who must then import the access file: "
        "gtmctl user add NAME --role admin",
        person->name);
}

/* No earlier certificate works afterwards, and the person is not revoked. */
static void start_over(struct gtm_access *person, int64_t at_ms)
{
    person->issued_after_ms = at_ms;
    person->revoked_ms = 0;
    person->count = 0;
}

int gtm_access_revoke(struct gtm_access *person, const struct gtm_access_change *by,
                      struct gtm_error *err)
{
    int rc = keep_an_admin(person, by, err);
    if (rc == GTM_OK && !person->revoked_ms) {
        person->revoked_ms = by->now_ms;
        snprintf(person->revoked_by, sizeof(person->revoked_by), "%s", by->caller);
    }
    return rc;
}

int gtm_access_reinstate(struct gtm_access *person, const struct gtm_access_change *by,
                         struct gtm_error *err)
{
    /* A certificate tells only the second of its start, and the next one may follow at once. */
    int64_t before_ms = by->now_ms - 1000;
    if (!person->revoked_ms)
        return gtm_error_set(err, GTM_ECONFLICT, "%s is not revoked", person->name);
    start_over(person, person->revoked_ms > before_ms ? person->revoked_ms : before_ms);
    return GTM_OK;
}

void gtm_access_reset(struct gtm_access *person, int64_t now_ms)
{
    const char *role = gtm_access_role(person, now_ms);
    if (role && role != person->former_role)
        snprintf(person->former_role, sizeof(person->former_role), "%s", role);
    person->count = 0;
    /* The rotation has made admin's certificate already. What others have had withdrawn may be
     * from a CA that stays. */
    if (strcasecmp(person->name, "admin") == 0)
        person->issued_after_ms = 0;
}

int gtm_access_invite(struct gtm_access *person, const struct gtm_access_change *by,
                      enum gtm_user_role role, bool replaces, struct gtm_error *err)
{
    bool has_access = false;
    for (size_t i = 0; i < person->count; i++)
        has_access |= !person->certs[i].invitation && person->certs[i].expires_ms > by->now_ms;
    if ((has_access || person->revoked_ms) && !replaces)
        return gtm_error_set(
            err, GTM_EBLOCKED, "%s %s. With --force, new access replaces all earlier certificates",
            person->name, person->revoked_ms ? "is revoked" : "has access already");
    if ((by->by_the_person || role < GTM_USER_ADMIN) && keep_an_admin(person, by, err))
        return GTM_EBLOCKED;
    if (replaces)
        start_over(person, by->now_ms);
    person->count = 0;
    person->added_ms = by->now_ms;
    snprintf(person->added_by, sizeof(person->added_by), "%s", by->caller);
    return GTM_OK;
}

/* Whoever signs with a CA decides how long that certificate lasts, so only an admin may outlast it.
 */
int gtm_access_renew(const struct gtm_access *person, const struct gtm_listed_cert *own,
                     struct gtm_listed_cert *next, struct gtm_error *err)
{
    if (!own)
        return gtm_error_set(err, GTM_EDENIED,
                             "only %s can renew that person's certificate, with the present one",
                             person->name);
    const struct gtm_listed_cert *listed = gtm_access_find(person, own->fingerprint);
    if ((!listed || listed->from_ca) && own->role < GTM_USER_ADMIN)
        return gtm_error_set(
            err, GTM_EDENIED,
            "your certificate is from the CA, and cannot renew itself. Ask an admin to run: "
            "gtmctl user add %s --role %s --force",
            person->name, gtm_user_role_word(own->role));
    memcpy(next->replaces, own->fingerprint, sizeof(next->replaces));
    return GTM_OK;
}
