/* SPDX-License-Identifier: Apache-2.0
 *
 * The module. See people.h.
 */
#include "gtm/cluster/people/people.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PREFIX          "person/"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@+'|"
#define PAUSE_MS        10000u
#define SKEW_MS         300000 /* a new certificate may come from a machine whose clock is ahead */

struct gtm_people {
    const struct gtm_host *host;
    struct gtm_people_opts opts;
    struct gtm_docs docs;
    struct gtm_store_watch *watch;
};

bool gtm_people_name_ok(const char *name)
{
    return name[0] && strlen(name) <= GTM_NAME_MAX && !name[strspn(name, NAME_CHARACTERS)];
}

static void key_of(const char *name, char ret[GTM_PEOPLE_KEY_BYTES])
{
    snprintf(ret, GTM_PEOPLE_KEY_BYTES, PREFIX "%.*s", GTM_NAME_MAX, name);
    for (char *c = ret; *c; c++)
        *c = (char)tolower((unsigned char)*c);
}

/* Only a record that the list shows, and that an admin can reset, may let somebody in. Whoever has
 * had access to etcd could have written another one. */
static bool is_at_its_key(const struct gtm_access *person, const char *key)
{
    char own[GTM_PEOPLE_KEY_BYTES];
    key_of(person->name, own);
    return gtm_people_name_ok(person->name) && strcmp(own, key) == 0;
}

void gtm_people_read(const struct gtm_store *store, const char *name,
                     char ret_key[GTM_PEOPLE_KEY_BYTES], struct gtm_access *ret)
{
    int64_t revision;
    key_of(name, ret_key);
    struct gtm_json *json = gtm_doc_read(store, ret_key, &revision);
    gtm_access_parse(json, ret);
    ret->revision = revision;
    if (!is_at_its_key(ret, ret_key)) {
        snprintf(ret->name, sizeof(ret->name), "%s", name);
        ret->count = 0;
    }
    gtm_json_free(json);
}

struct walk {
    void (*visit)(void *arg, const struct gtm_access *person);
    void *arg;
    size_t count;
};

static int visit_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct walk *walk = arg;
    struct gtm_access person;
    walk->count++;
    if (!walk->visit)
        return 0;
    struct gtm_json *json = gtm_json_parse(entry->value, entry->value_len, NULL);
    gtm_access_parse(json, &person);
    gtm_json_free(json);
    if (is_at_its_key(&person, entry->key))
        walk->visit(walk->arg, &person);
    return 0;
}

size_t gtm_people_each(const struct gtm_store *store,
                       void (*visit)(void *arg, const struct gtm_access *person), void *arg)
{
    struct walk walk = {visit, arg, 0};
    (void)!gtm_store_list(store, PREFIX, visit_entry, &walk);
    return walk.count;
}

bool gtm_people_has_room(const struct gtm_store *store, const struct gtm_access *person)
{
    return person->revision || gtm_people_each(store, NULL, NULL) < GTM_PEOPLE_MAX;
}

bool gtm_people_lists(const struct gtm_people *people, const X509 *cert)
{
    char key[GTM_PEOPLE_KEY_BYTES];
    struct gtm_listed_cert shown;
    struct gtm_identity id;
    struct gtm_access person;
    if (!people || !gtm_access_describe(cert, &shown, &id))
        return false;
    int64_t now_ms = gtm_wall_ms(people->host->clock);
    gtm_people_read(people->host->store, id.name, key, &person);
    const struct gtm_listed_cert *listed = gtm_access_find(&person, shown.fingerprint);
    return listed && !listed->from_ca && shown.from_ms <= now_ms + SKEW_MS &&
           now_ms < shown.expires_ms;
}

static void note_use(struct gtm_people *people, const char *key, struct gtm_access *person,
                     const struct gtm_listed_cert *cert)
{
    const struct gtm_host *host = people->host;
    bool listed = gtm_access_find(person, cert->fingerprint) != NULL;
    if (!host->serves(host->ctx) || gtm_docs_busy(&people->docs, key) ||
        (!listed && !people->opts.keeps_list(people->opts.ctx)) ||
        (!person->revision && gtm_people_each(host->store, NULL, NULL) >= GTM_PEOPLE_MAX / 2) ||
        !gtm_access_use(person, cert, gtm_wall_ms(host->common)))
        return;
    struct gtm_json *json = gtm_access_print(person);
    gtm_docs_write(&people->docs,
                   &(struct gtm_doc_write){.key = key, .json = json, .expect = person->revision},
                   NULL, NULL);
    gtm_json_free(json);
}

int gtm_people_admit(struct gtm_people *people, const char *name, const X509 *cert,
                     struct gtm_error *err)
{
    char key[GTM_PEOPLE_KEY_BYTES], time[GTM_TIME_TEXT_BYTES];
    struct gtm_listed_cert shown;
    struct gtm_identity id;
    struct gtm_access person;
    if (!people)
        return gtm_error_set(err, GTM_EDENIED, "this node is starting or stopping");
    gtm_people_read(people->host->store, name, key, &person);
    if (person.revoked_ms)
        return gtm_error_set(err, GTM_EDENIED, "%s has revoked the access of %s at %s",
                             person.revoked_by, name, gtm_time_format(person.revoked_ms, time));
    if (!gtm_access_describe(cert, &shown, &id))
        return GTM_OK;
    const struct gtm_listed_cert *listed = gtm_access_find(&person, shown.fingerprint);
    if ((!listed || listed->from_ca) && shown.from_ms <= person.issued_after_ms)
        return gtm_error_set(
            err, GTM_EDENIED,
            "the certificates of %s that were valid before %s have been withdrawn; "
            "ask an admin for new access",
            name, gtm_time_format(person.issued_after_ms, time));
    note_use(people, key, &person, &shown);
    return GTM_OK;
}

static void on_change(void *arg, const struct gtm_store_entry *entry)
{
    const struct gtm_people *people = arg;
    (void)entry;
    people->opts.changed(people->opts.ctx);
}

struct gtm_people *gtm_people_new(const struct gtm_host *host, const struct gtm_people_opts *opts)
{
    struct gtm_people *people = gtm_calloc(1, sizeof(*people));
    if (!people)
        return NULL;
    *people = (struct gtm_people){.host = host,
                                  .opts = *opts,
                                  .docs = {.store = host->store,
                                           .module = "people",
                                           .pause_ms = PAUSE_MS,
                                           .clock = host->clock},
                                  .watch = gtm_store_watch(host->store, PREFIX, on_change, people)};
    if (people->watch)
        return people;
    gtm_free(people);
    return NULL;
}

static void stop(void *self)
{
    struct gtm_people *people = self;
    gtm_store_unwatch(people->host->store, people->watch);
    gtm_docs_close(&people->docs);
    gtm_free(people);
}

const struct gtm_module gtm_people_module = {.stop = stop};
