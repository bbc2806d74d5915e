/* SPDX-License-Identifier: Apache-2.0
 *
 * What a look comes to, for the policy and for the API. See migration_int.h.
 */
#include "dns/wire/rr.h"
#include "gtm/zones/migration/migration_int.h"

#include <string.h>

#define FLAG_SEP     0x0001
#define FLAG_REVOKED 0x0080

static bool set_has(const struct dns_parent_set *set, const uint8_t *rdata, size_t len)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->records[i].len == len && memcmp(set->records[i].rdata, rdata, len) == 0)
            return true;
    return false;
}

static bool is_ours(const struct migration__look *look, const struct dns_parent_record *key)
{
    for (size_t k = 0; look->keys && k < look->keys->count; k++) {
        const struct dns_key_info *ours = dns_key_info(look->keys->keys[k].key);
        if (ours->rdata_len == key->len && memcmp(ours->rdata, key->rdata, key->len) == 0)
            return true;
    }
    return false;
}

static bool is_theirs(const struct migration__look *look, const struct dns_parent_record *key)
{
    return key->len > 4 && !(dns_get16(key->rdata) & FLAG_REVOKED) && !is_ours(look, key);
}

static bool we_sign_by(const struct migration__look *look, unsigned algorithm)
{
    for (size_t k = 0; look->keys && k < look->keys->count; k++)
        if (look->keys->keys[k].signs_zone &&
            dns_key_info(look->keys->keys[k].key)->algorithm == algorithm)
            return true;
    return false;
}

/* The parent's servers that have a DS for the key. */
static uint32_t at_parent(const struct migration__look *look, const uint8_t *rdata, size_t len)
{
    struct dns_zone_info info;
    dns_zone_info(look->zone, &info);
    return dns_parent_has_key(look->parent, info.apex, rdata, len);
}

static enum policy_zone_move_spread spread(const struct migration__look *look, uint32_t servers)
{
    return servers == look->parent->answered ? POLICY_ZONE_MOVE_EVERYWHERE
           : servers                         ? POLICY_ZONE_MOVE_SOMEWHERE
                                             : POLICY_ZONE_MOVE_NOWHERE;
}

static void raise_ttl(struct policy_zone_move_facts *f, const struct dns_parent_set *keys)
{
    if (keys->count > 0 && keys->ttl_s > f->keys_ttl_s)
        f->keys_ttl_s = keys->ttl_s;
}

/* Which key signs their answers does not show in the set: a ZSK where there is one, else any. */
static void look_for_theirs(const struct migration__look *look, const struct dns_parent_set *keys,
                            struct policy_zone_move_facts *f)
{
    bool split = false;
    for (size_t k = 0; k < keys->count; k++)
        split |=
            is_theirs(look, &keys->records[k]) && !(dns_get16(keys->records[k].rdata) & FLAG_SEP);
    for (size_t k = 0; k < keys->count; k++) {
        const struct dns_parent_record *key = &keys->records[k];
        if (!is_theirs(look, key))
            continue;
        f->same_keys = false;
        f->same_algorithm &= we_sign_by(look, key->rdata[3]);
        if (split && (dns_get16(key->rdata) & FLAG_SEP))
            continue;
        for (size_t i = 0; i < look->ours.names.count && !f->ours_lacks; i++)
            if (!set_has(&look->ours.said[i].keys, key->rdata, key->len))
                f->ours_lacks = look->ours.said[i].name;
        if (!look->has_other_signers)
            f->ours_lacks = "gtm";
    }
}

/* Returns the parent's servers with a DS for a KSK of theirs. */
static uint32_t take_theirs(const struct migration__look *look, const struct migration__said *said,
                            struct policy_zone_move_facts *f)
{
    uint32_t with_ds = 0;
    if (said->silent.code) {
        f->silent = f->silent ? f->silent : said->name;
        return 0;
    }
    f->they_sign &= said->keys.count > 0;
    raise_ttl(f, &said->keys);
    look_for_theirs(look, &said->keys, f);
    for (size_t k = 0; k < said->keys.count; k++) {
        const struct dns_parent_record *key = &said->keys.records[k];
        if (!is_theirs(look, key))
            continue;
        f->same_ksk &= !(dns_get16(key->rdata) & FLAG_SEP);
        with_ds |= at_parent(look, key->rdata, key->len);
    }
    for (size_t k = 0; look->keys && k < look->keys->count; k++) {
        const struct dns_key_info *key = dns_key_info(look->keys->keys[k].key);
        bool has = set_has(&said->keys, key->rdata, key->rdata_len);
        if (look->keys->keys[k].signs_zone && has)
            f->theirs_has = said->name;
        if (look->keys->keys[k].signs_zone && !has)
            f->theirs_lacks = said->name;
        f->same_ksk &= has || !look->keys->keys[k].signs_keys;
    }
    return with_ds;
}

static void take_ds(const struct migration__look *look, struct policy_zone_move_facts *f)
{
    const struct dns_parent_set *ds = &look->parent->ds;
    uint32_t with_ours = 0;
    for (size_t k = 0; look->keys && k < look->keys->count; k++) {
        const struct dns_key_info *key = dns_key_info(look->keys->keys[k].key);
        f->our_ds_shown |= look->keys->keys[k].wants_ds;
        if (look->keys->keys[k].signs_keys)
            with_ours |= at_parent(look, key->rdata, key->rdata_len);
    }
    f->our_ds = spread(look, with_ours);
    for (size_t i = 0; i < ds->count; i++) {
        bool ours = false;
        for (size_t k = 0; look->keys && k < look->keys->count; k++) {
            const struct dns_key_info *key = dns_key_info(look->keys->keys[k].key);
            ours |= dns_key_has_ds(key->zone, key->rdata, key->rdata_len, ds->records[i].rdata,
                                   ds->records[i].len);
        }
        f->foreign_ds |= !ours;
    }
}

static void take_ns(const struct migration__look *look, struct policy_zone_move_facts *f)
{
    const struct migration__names *new_ones = look->away ? &look->theirs.names : &look->ours.names;
    const struct dns_parent_set *ns = &look->parent->ns;
    uint32_t with_new = 0, with_old = 0;
    for (size_t i = 0; i < ns->count; i++)
        *(migration__names_have(new_ones, ns->records[i].rdata) ? &with_new : &with_old) |=
            ns->records[i].servers;
    f->new_ns = with_new && with_old ? POLICY_ZONE_MOVE_SOMEWHERE : spread(look, with_new);
    for (size_t i = 0; i < look->zone_ns.count; i++)
        f->zone_names_new &= migration__names_have(new_ones, look->zone_ns.of[i].wire);
    /* Resolvers take the zone's own NS set for the parent's. */
    for (size_t i = 0;
         look->away && f->new_ns == POLICY_ZONE_MOVE_NOWHERE && i < look->zone_ns.count; i++)
        if (migration__names_have(new_ones, look->zone_ns.of[i].wire))
            f->new_ns = POLICY_ZONE_MOVE_SOMEWHERE;
}

struct policy_zone_move_facts migration__facts(const struct migration__look *look)
{
    struct policy_zone_move_facts f = {.zone = look->name,
                                       .away = look->away,
                                       .we_sign = look->keys != NULL,
                                       .zone_names_new = true,
                                       .has_other_signers = look->has_other_signers,
                                       .longest_ttl_s = look->longest_ttl_s,
                                       .other = look->theirs.said[0].name,
                                       .they_sign = true,
                                       .same_algorithm = true,
                                       .same_keys = true,
                                       .same_ksk = true,
                                       .parent_whole = look->parent->all_answered,
                                       .any_ds = look->parent->ds.count > 0,
                                       .ds_ttl_s = look->parent->ds.ttl_s,
                                       .ns_ttl_s = look->parent->ns.ttl_s};
    uint32_t with_theirs = look->parent->answered;
    for (size_t i = 0; i < look->theirs.names.count; i++)
        with_theirs &= take_theirs(look, &look->theirs.said[i], &f);
    for (size_t i = 0; i < look->ours.names.count; i++) {
        const struct migration__said *said = &look->ours.said[i];
        raise_ttl(&f, &said->keys);
        f.ours_silent = !f.ours_silent && said->silent.code ? said->name : f.ours_silent;
        f.we_sign &= said->silent.code || said->keys.count > 0;
    }
    f.same_ksk &= !f.silent && f.they_sign;
    take_ds(look, &f);
    f.their_ds = f.same_ksk ? f.our_ds : spread(look, with_theirs);
    take_ns(look, &f);
    return f;
}

/* --- for the API --- */

static void add_side(struct gtm_json *list, const struct migration__side *side, const char *whose)
{
    for (size_t i = 0; i < side->names.count; i++) {
        const struct migration__said *said = &side->said[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "name", said->name);
        gtm_json_add_str(one, "of", whose);
        struct gtm_json *tags = gtm_json_add_array(one, "keys");
        for (size_t k = 0; k < said->keys.count; k++)
            gtm_json_append_i64(
                tags, dns_key_tag(said->keys.records[k].rdata, said->keys.records[k].len));
        gtm_json_add_str(one, "error", said->silent.code ? said->silent.text : NULL);
    }
}

static void add_parent(struct gtm_json *list, const struct dns_parent_finding *parent)
{
    for (size_t i = 0; i < parent->servers_count; i++) {
        struct gtm_buf text = {0};
        struct gtm_json *one = gtm_json_append_object(list);
        dns_parent_said(parent, i, &text);
        gtm_json_add_str(one, "name", parent->servers[i].name);
        gtm_json_add_str(one, "says", text.data);
        gtm_buf_fini(&text);
    }
}

struct gtm_json *migration__json(const struct migration__look *look,
                                 const struct policy_zone_move *move, int64_t now_ms)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "zone", look->name);
    gtm_json_add_str(item, "direction", look->away ? "away" : "in");
    gtm_json_add_str(item, "stage", policy_zone_move_stage_words[move->stage]);
    gtm_json_add_bool(item, "at_risk", move->at_risk);
    gtm_json_add_str(item, "next", move->next);
    gtm_json_add_time(item, "until", move->left_s ? now_ms + (int64_t)move->left_s * 1000 : 0);
    gtm_json_add_i64(item, "left_seconds", move->left_s);
    struct gtm_json *checks = gtm_json_add_array(item, "checks");
    for (size_t i = 0; i < move->checks_count; i++) {
        struct gtm_json *one = gtm_json_append_object(checks);
        gtm_json_add_str(one, "name", move->checks[i].name);
        gtm_json_add_str(one, "text", move->checks[i].text);
        gtm_json_add_bool(one, "done", move->checks[i].done);
    }
    struct gtm_json *keys = gtm_json_add_array(item, "dnskey");
    for (size_t k = 0; look->keys && k < look->keys->count; k++) {
        struct gtm_buf text = {0};
        if (look->keys->keys[k].signs_zone)
            dns_key_public_text(look->keys->keys[k].key, &text);
        if (text.len > 0 && !text.failed) {
            text.data[text.len - 1] = 0; /* the line's end */
            gtm_json_append_str(keys, text.data);
        }
        gtm_buf_fini(&text);
    }
    gtm_json_add_bool(item, "needs_dnskey", move->shows_key);
    struct gtm_json *servers = gtm_json_add_array(item, "servers");
    add_side(servers, &look->ours, "gtm");
    add_side(servers, &look->theirs, "other");
    add_parent(gtm_json_add_array(item, "parent"), look->parent);
    return item;
}
