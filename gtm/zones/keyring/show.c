/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone's keys for people: only what is public. See keyring.h.
 */
#include "dns/wire/name.h"
#include "gtm/base/hex.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define DS_HEAD         4 /* tag, algorithm and type of digest */
#define SAY(field, ...) snprintf(field, sizeof(field), __VA_ARGS__)

/* --- what is waited for --- */

/* The machine says "waits for WHAT; what to do". */
static void split_wait(struct keyring__outlook *o)
{
    static const char head[] = "waits for ";
    const char *text = o->wait.text;
    text += strncmp(text, head, strlen(head)) == 0 ? strlen(head) : 0;
    size_t len = strcspn(text, ";");
    SAY(o->waits_for, "%.*s", (int)len, text);
    SAY(o->next, "%s", text[len] ? text + len + 2 : "");
}

bool keyring__needs_registrar(const struct policy_keyroll *roll)
{
    bool needs = policy_keyroll_wants_no_ds(roll);
    for (size_t i = 0; roll->phase != POLICY_KEYROLL_RETIRING && i < roll->keys_count; i++)
        needs |=
            roll->keys[i].part == POLICY_KEYROLL_COMES && (roll->keys[i].job & POLICY_KEYROLL_KSK);
    return needs && roll->parent_ms == 0;
}

/* Else the machine would wait for a DS before it waits for caches. */
static bool parent_has_done(const struct policy_keyroll *roll, const struct keyring__world *w)
{
    return w->world.parent.answered &&
           (policy_keyroll_wants_no_ds(roll) || roll->phase == POLICY_KEYROLL_SWITCHING);
}

static void word_registrar(const struct keyring__zone *z, const struct keyring__world *w,
                           struct keyring__outlook *o)
{
    const struct policy_keyroll *roll = &z->record->roll;
    bool back = policy_keyroll_wants_no_ds(roll);
    if (!back && (roll->phase != POLICY_KEYROLL_SWITCHING || !o->ds_ready)) {
        SAY(o->next,
            "the registrar will have to replace the DS by that of gtmctl zone ds %s --wait",
            z->name);
        return;
    }
    if (back)
        SAY(o->next, "have the registrar remove every DS");
    else
        SAY(o->next, "have the registrar replace the DS by that of gtmctl zone ds %s", z->name);
    if (!w->world.parent.answered)
        gtm_str_append(o->next, sizeof(o->next),
                       ". %s, or say when it is done: gtmctl zone vouch %s",
                       w->watches ? "Let this node reach the parent"
                                  : "The parent zone is not checked: set dns.parent_check",
                       z->name);
}

static void word_next(const struct keyring__zone *z, const struct keyring__world *w,
                      struct keyring__outlook *o)
{
    const struct policy_keyroll *roll = &z->record->roll;
    size_t len = strlen(o->next);
    char *end = o->next + len;
    size_t room = sizeof(o->next) - len;
    bool unseen = o->wait.what == POLICY_KEYROLL_FOR_LOOK && !w->world.parent.answered;
    if (unseen && !w->watches)
        SAY(o->waits_for, "your word that the parent has %s",
            policy_keyroll_wants_no_ds(roll) ? "no DS" : "only the new DS");
    size_t away = 0;
    for (size_t i = 0; i < w->world.servers_count; i++)
        away += w->world.servers[i].away;
    if (o->wait.what == POLICY_KEYROLL_FOR_AWAY && away > 1)
        snprintf(end, room,
                 ": gtmctl node forget %s. %zu name servers are away: gtmctl zone keys %s",
                 o->wait.node, away, z->name);
    else if (o->wait.what == POLICY_KEYROLL_FOR_AWAY)
        snprintf(end, room, ": gtmctl node forget %s", o->wait.node);
    else if (o->wait.for_others && len > 0)
        snprintf(
            end, room,
            ". Only if no resolver gets other keys from it: gtmctl zone vouch %s --name-servers",
            z->name);
    else if (o->wait.what == POLICY_KEYROLL_FOR_NEW_DS)
        snprintf(end, room, ": gtmctl zone ds %s", z->name);
    else if (len == 0 && roll->phase == POLICY_KEYROLL_SIGNING)
        SAY(o->next, "gtmctl zone ds %s --wait", z->name);
    else if (unseen || (len == 0 && keyring__needs_registrar(roll) && !parent_has_done(roll, w)))
        word_registrar(z, w, o);
}

/* It was safe once; a node may have lost its keys since. */
static void check_servers(const struct policy_keyroll_world *world, struct keyring__outlook *o)
{
    for (size_t i = 0; o->ds_ready && i < world->servers_count; i++) {
        const struct policy_keyroll_server *server = &world->servers[i];
        if (server->away || (server->answers && server->step > 0 && server->whole))
            continue;
        o->ds_ready = false;
        SAY(o->waits_for, "node %s to serve the zone with all signatures", server->node);
        SAY(o->next, "gtmctl problems");
    }
}

void keyring__outlook(struct gtm_keyring *k, const struct keyring__zone *z,
                      const struct keyring__world *w, struct keyring__outlook *ret)
{
    const struct policy_keyroll *roll = &z->record->roll;
    const struct gtm_zone_conf *conf = keyring__conf(k, z->name);
    struct policy_keyroll copy = *roll;
    bool wanted = false, coming = false;
    *ret = (struct keyring__outlook){0};
    (void)policy_keyroll_step(&copy, &w->world, &ret->wait);
    if (copy.step != roll->step)
        ret->wait = (struct policy_keyroll_wait){.what = POLICY_KEYROLL_FOR_SERVER,
                                                 .text = "its next step to be written"};
    split_wait(ret);
    for (size_t i = 0; i < roll->keys_count; i++) {
        bool wants_ds = policy_keyroll_duty(roll, i).wants_ds;
        wanted |= wants_ds;
        coming |= !wants_ds && roll->keys[i].part == POLICY_KEYROLL_COMES &&
                  (roll->keys[i].job & POLICY_KEYROLL_KSK);
    }
    ret->ds_ready = wanted && !coming;
    word_next(z, w, ret);
    check_servers(&w->world, ret);
    enum policy_keyroll_trust trust = policy_keyroll_trust(roll, &w->world.parent);
    if (!keyring__signs(z)) {
        SAY(ret->next, "%s",
            conf && conf->dnssec.sign ? "take dnssec: out of its configuration" : "");
    } else if (!conf || (!conf->dnssec.sign && !z->record->begun)) {
        SAY(ret->waits_for, "%s",
            conf ? "dnssec: in its configuration" : "the zone to be configured");
        SAY(ret->next, "give the zone dnssec: {sign: true%s}, then gtmctl %s",
            keyring__comes_signed(k, conf) ? ", mode: keep" : "",
            k->parts.in_cluster ? "apply" : "reload");
    } else if (roll->phase == POLICY_KEYROLL_SIGNED && ret->ds_ready &&
               trust != POLICY_KEYROLL_TRUST_GOOD && conf->dnssec.mode != GTM_DNSSEC_KEEP) {
        SAY(ret->next, "%sgive the registrar what gtmctl zone ds %s shows",
            !w->watches ? "set dns.parent_check: without it gtm does not check whether the parent "
                          "has the DS. If it has none, "
            : trust == POLICY_KEYROLL_TRUST_UNKNOWN ? "if the parent has no DS yet, "
                                                    : "",
            z->name);
    }
}

/* --- keys --- */

const char *keyring__key_phase(const struct policy_keyroll *roll, size_t key)
{
    static const char *const phases[] = {"in use", "coming", "going"};
    return phases[policy_keyroll_wants_no_ds(roll) ? POLICY_KEYROLL_GOES : roll->keys[key].part];
}

static const char *job_words(struct policy_keyroll_duty duty)
{
    if (duty.signs_keys)
        return duty.signs_zone ? "signs the zone and its keys" : "signs the zone's keys";
    if (duty.signs_zone)
        return duty.published ? "signs the zone" : "signs the zone, and is not published";
    return "is published, and signs nothing";
}

static void add_ds(struct gtm_json *one, const char *zone, const uint8_t *ds, const char *key,
                   unsigned flags)
{
    char digest[2 * DNS_DS_BYTES + 1], record[KEYRING__NAME_MAX + sizeof(digest) + 32];
    gtm_hex_upper(ds + DS_HEAD, DNS_DS_BYTES - DS_HEAD, digest);
    SAY(record, "%s. IN DS %u %u %u %s", zone, policy_keyroll_tag(ds), ds[2], ds[3], digest);
    gtm_json_add_str(one, "record", record);
    gtm_json_add_i64(one, "tag", policy_keyroll_tag(ds));
    gtm_json_add_i64(one, "algorithm", ds[2]);
    gtm_json_add_str(one, "algorithm_name", dns_algorithm_name(ds[2]));
    gtm_json_add_i64(one, "digest_type", ds[3]);
    gtm_json_add_str(one, "digest", digest);
    gtm_json_add_i64(one, "flags", flags);
    gtm_json_add_str(one, "public_key", key);
}

struct dnskey {
    unsigned flags;
    unsigned char base64[(DNS_KEY_RDATA_MAX + 2) / 3 * 4 + 1];
};

static int on_dnskey(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    struct dnskey *key = ctx;
    (void)err;
    if (len > 4 && len <= DNS_KEY_RDATA_MAX) {
        key->flags = (unsigned)rdata[0] << 8 | rdata[1];
        EVP_EncodeBlock(key->base64, rdata + 4, (int)len - 4);
    }
    return 0;
}

static void add_key(struct gtm_json *item, const struct keyring__zone *z, size_t i,
                    const struct keyring__world *w, bool ds_ready)
{
    const struct policy_keyroll_key *key = &z->record->roll.keys[i];
    struct policy_keyroll_duty duty = policy_keyroll_duty(&z->record->roll, i);
    const struct policy_keyroll_ds *ds = policy_keyroll_ds_of(&w->world.parent, key);
    const char *text = z->record->publics[i].text;
    struct dnskey dnskey = {0};
    uint8_t apex[DNS_NAME_MAX];
    struct gtm_error err = {0};
    size_t len;
    if (dns_name_parse(z->name, strlen(z->name), NULL, apex, &len, &err) == GTM_OK)
        (void)!dns_key_records(apex, text, strlen(text), on_dnskey, &dnskey, &err);
    struct gtm_json *one = gtm_json_append_object(gtm_json_get(item, "keys"));
    gtm_json_add_i64(one, "tag", policy_keyroll_tag(key->ds));
    gtm_json_add_str(one, "algorithm", dns_algorithm_name(policy_keyroll_algorithm(key->ds)));
    gtm_json_add_str(one, "role", policy_keyroll_job_words[key->job]);
    gtm_json_add_str(one, "phase", keyring__key_phase(&z->record->roll, i));
    gtm_json_add_str(one, "job", job_words(duty));
    gtm_json_add_time(one, "made", key->made_s * 1000);
    gtm_json_add_str(one, "hook", z->record->publics[i].hook);
    gtm_json_add_bool(one, "published", duty.published);
    gtm_json_add_bool(one, "signs_keys", duty.signs_keys);
    gtm_json_add_bool(one, "signs_zone", duty.signs_zone);
    gtm_json_add_bool(one, "wants_ds", duty.wants_ds);
    gtm_json_add_str(one, "at_parent",
                     !(key->job & POLICY_KEYROLL_KSK) ? NULL
                     : ds                             ? (ds->everywhere ? "yes" : "partly")
                     : w->world.parent.answered       ? "no"
                                                      : "unknown");
    char *record = gtm_asprintf("%s. IN DNSKEY %u 3 %u %s", z->name, dnskey.flags,
                                policy_keyroll_algorithm(key->ds), dnskey.base64);
    gtm_json_add_str(one, "dnskey", record);
    gtm_free(record);
    if (ds_ready && duty.wants_ds)
        add_ds(gtm_json_append_object(gtm_json_get(item, "ds")), z->name, key->ds,
               (const char *)dnskey.base64, dnskey.flags);
}

/* --- the parent and the nodes --- */

static void add_parent(struct gtm_json *parent, const struct keyring__world *w)
{
    const struct policy_keyroll_parent *found = &w->world.parent;
    struct gtm_json *tags = gtm_json_add_array(parent, "tags");
    struct gtm_buf text = {0};
    for (size_t i = 0; i < found->ds_count; i++) {
        gtm_json_append_i64(tags, policy_keyroll_tag(found->ds[i].rdata));
        gtm_buf_addf(&text, "%s %u%s", i ? "," : "has the DS of key",
                     policy_keyroll_tag(found->ds[i].rdata),
                     found->ds[i].everywhere ? "" : " (not at all of its servers)");
    }
    if (w->own_parent)
        gtm_buf_addf(&text, "%s, as this node serves it", found->ds_count ? "" : "has no DS");
    else if (w->seen)
        gtm_buf_addf(&text, "%s, as seen %u s ago%s", found->ds_count ? "" : "has no DS",
                     (unsigned)(found->age_ms / 1000),
                     found->answered ? "" : "; not all of its servers answered");
    else if (w->failure)
        gtm_buf_addf(&text, "cannot be asked: %s", w->failure);
    else
        gtm_buf_adds(&text, w->watches ? "has not been asked yet"
                                       : "is not asked: the node file has no dns.parent_check");
    gtm_json_add_bool(parent, "watched", w->watches);
    gtm_json_add_bool(parent, "answered", found->answered);
    gtm_json_add_str(parent, "text", text.data ? text.data : "");
    gtm_buf_fini(&text);
}

static const char *serves_words(const struct keyring__word *word, uint64_t step)
{
    return !word->answers      ? "not this zone"
           : word->step == 0   ? "unsigned answers"
           : word->step < step ? "an earlier step"
           : word->step > step ? "a later step"
           : !word->whole      ? "this step, but not with all signatures"
                               : "this step";
}

static void add_nodes(struct gtm_keyring *k, const struct keyring__zone *z, struct gtm_json *list)
{
    const char *name;
    void *value;
    for (size_t it = 0; keyring__signs(z) && gtm_map_next(k->roster, &it, &name, &value);) {
        struct keyring__server *server = value;
        struct keyring__word word = keyring__word_of(k, server, z);
        struct gtm_json *one = gtm_json_append_object(list);
        char text[96];
        SAY(text, "%s%s",
            server->here ? "" : "away; last: ", serves_words(&word, z->record->roll.step));
        gtm_json_add_str(one, "node", name);
        gtm_json_add_bool(one, "away", !server->here);
        gtm_json_add_i64(one, "step", (int64_t)word.step);
        gtm_json_add_bool(one, "whole", word.whole);
        gtm_json_add_time(one, "first_end", word.step ? word.first_end_s * 1000 : 0);
        gtm_json_add_str(one, "serves", text);
    }
}

/* --- all of it --- */

static struct gtm_json *show(struct gtm_keyring *k, const struct keyring__zone *z, bool all)
{
    const struct policy_keyroll *roll = &z->record->roll;
    const struct gtm_zone_conf *conf = keyring__conf(k, z->name);
    struct keyring__world w;
    struct keyring__outlook o;
    if (keyring__world(k, z, &w) != GTM_OK)
        return NULL;
    keyring__outlook(k, z, &w, &o);
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "zone", z->name);
    gtm_json_add_str(item, "state", policy_keyroll_phase_words[roll->phase]);
    gtm_json_add_i64(item, "step", (int64_t)roll->step);
    gtm_json_add_time(item, "since", roll->moved_s * 1000);
    gtm_json_add_bool(item, "configured", conf && conf->dnssec.sign);
    gtm_json_add_str(item, "wait", policy_keyroll_for_words[o.wait.what]);
    gtm_json_add_text(item, "waits_for", o.waits_for);
    gtm_json_add_time(item, "until", o.wait.left_s ? (w.world.now_s + o.wait.left_s) * 1000 : 0);
    gtm_json_add_text(item, "next", o.next);
    gtm_json_add_bool(item, "wants_ds", keyring__signs(z) && !policy_keyroll_wants_no_ds(roll));
    gtm_json_add_bool(item, "ds_ready", o.ds_ready);
    if (!all)
        return item;
    gtm_json_add_array(item, "keys");
    gtm_json_add_array(item, "ds");
    for (size_t i = 0; i < roll->keys_count; i++)
        add_key(item, z, i, &w, o.ds_ready);
    add_parent(gtm_json_add_object(item, "parent"), &w);
    add_nodes(k, z, gtm_json_add_array(item, "nodes"));
    return item;
}

struct gtm_json *keyring__show(struct gtm_keyring *k, const struct keyring__zone *z)
{
    return show(k, z, true);
}

struct gtm_json *gtm_keyring_brief(struct gtm_keyring *keyring, const char *zone)
{
    const struct keyring__zone *z = keyring__zone(keyring, zone, false);
    return z && z->record ? show(keyring, z, false) : NULL;
}

struct gtm_json *gtm_keyring_show(struct gtm_keyring *keyring, const char *zone,
                                  struct gtm_error *err)
{
    const struct keyring__zone *z = keyring__follow(keyring, zone);
    if (z && !z->record && (z->damage || z->record_revision)) {
        gtm_error_set(err, GTM_ECORRUPT, "its keys cannot be read; see gtmctl problems");
        return NULL;
    }
    if (!z || !z->record) {
        gtm_error_set(
            err, GTM_ENOTFOUND,
            "it has no keys; gtmctl zone sign ZONE makes them, or takes with --import the key "
            "that the parent's DS names");
        return NULL;
    }
    if (keyring__signs(z))
        keyring__ask_parent(keyring, z);
    struct gtm_json *item = show(keyring, z, true);
    if (!item)
        gtm_error_nomem(err);
    return item;
}
