/* SPDX-License-Identifier: Apache-2.0
 *
 * The two walks of a pass (sign_int.h). Both ask `choose` what is to be done for a set and a key,
 * and get the same answer.
 */
#include "dns/sign/sign_int.h"

#include "dns/wire/name.h"
#include "dns/wire/rr.h"
#include "gtm/base/rand.h"

#include <string.h>

#define DAY_S 86400u
#define PLAIN_TTL_S                                                                         \
    (2 * DAY_S)            /* fits well into what is left of a signature when it is renewed \
                            */
#define WAITING_MAX  32    /* sets whose signatures the processor fetches meanwhile */
#define VERIFIED_MAX 10000 /* in a pass: a second of work */

struct item {
    uint64_t id, covers;
    bool of_keys, drawn;
};

struct walk {
    struct dns__hand *hand;
    size_t block;
    int (*visit)(struct walk *walk, const struct dns_to_sign *what, const struct dns_rrset *set,
                 const struct item *item);
    struct item waiting[WAITING_MAX];
    size_t waiting_count;
};

/* ---- what there is to sign ---- */

static int visit_set(struct walk *walk, const struct dns_to_sign *what, const struct dns_rrset *set,
                     uint64_t owner_print, bool drawn)
{
    uint64_t more_days = set->ttl_s > PLAIN_TTL_S ? (set->ttl_s + DAY_S - 1) / DAY_S : 0;
    struct item item = {
        .id = dns__sig_id(what->owner_hash,
                          what->set ? dns_static_key(set->type, what->without) : set->key),
        .covers = (dns__mix64(owner_print + set->key) & DNS__COVERS_MASK) | more_days << 48,
        .of_keys = what->of_keys,
        .drawn = drawn,
    };
    return walk->visit(walk, what, set, &item);
}

static int visit_variants(struct walk *walk, const struct dns_to_sign *what, uint64_t owner_print,
                          bool drawn)
{
    const struct dns_sign_spec *spec = &walk->hand->pass->spec;
    size_t count;
    const struct dns_rrset *sets =
        dns_variants_of(drawn ? spec->drawn : spec->ahead, what->slot, &count);
    int rc = GTM_OK;

    if (spec->stop && atomic_load(spec->stop))
        return GTM_ESTATE;
    for (size_t i = 0; rc == GTM_OK && i < count; i++)
        if (sets[i].type == what->type &&
            !(drawn && dns_variants_hold(spec->ahead, what->slot, sets[i].key)))
            rc = visit_set(walk, what, &sets[i], owner_print, drawn);
    return rc;
}

bool dns__slot_is_drawn_anew(const struct dns__pass *pass, uint32_t slot)
{
    const struct dns_signed *previous = pass->spec.previous;

    if (slot >= pass->out->slots || pass->out->drawn_prints[slot] == 0)
        return false;
    return !pass->quick || slot >= previous->slots ||
           previous->drawn_prints[slot] != pass->out->drawn_prints[slot];
}

static int visit_thing(void *ctx, const struct dns_to_sign *what)
{
    struct walk *walk = ctx;
    const struct dns__pass *pass = walk->hand->pass;
    bool drawn = !what->set && pass->with_drawn && dns__slot_is_drawn_anew(pass, what->slot);

    if (pass->quick && !drawn)
        return GTM_OK;
    uint64_t owner_print = dns__sigs_hash(0, what->owner, dns_name_len(what->owner));
    if (what->set)
        return visit_set(walk, what, what->set, owner_print, false);
    int rc = pass->quick ? GTM_OK : visit_variants(walk, what, owner_print, false);
    return rc == GTM_OK && drawn ? visit_variants(walk, what, owner_print, true) : rc;
}

static int walk_block(struct walk *walk)
{
    const struct dns__pass *pass = walk->hand->pass;
    size_t from = walk->block * DNS__BLOCK_LINKS;
    size_t to = pass->links - from < DNS__BLOCK_LINKS ? pass->links : from + DNS__BLOCK_LINKS;

    return dns_chain_walk(pass->spec.chain, from, to, pass->quick, visit_thing, walk);
}

/* ---- what is to be done ---- */

struct choice {
    const struct dns__sig *sig; /* the best that there is; may be NULL */
    bool stays;                 /* it is where it should be */
    bool make;                  /* sig is taken only if that fails */
    bool verify;
};

static bool signs(const struct dns__task *task, const struct item *item)
{
    return item->of_keys ? task->own->signs_keys : task->own->signs_zone;
}

static bool wants_anew(const struct dns_sign_spec *spec, const struct dns__sig *sig)
{
    uint32_t now_s = (uint32_t)spec->now_s;

    return !spec->no_pen && (dns__before(now_s + DNS__AHEAD_MAX_S, sig->made_s) ||
                             (spec->renew && !dns__before(now_s, dns__sig_renew_s(sig))));
}

static bool served_before(const struct dns__task *task, const struct dns__sig *sig)
{
    if (!task->was)
        return false;
    const struct dns__sig *old = dns__sigs_find(&task->was->main, sig->id);
    if (!old)
        old = dns__sigs_find(&task->was->recent, sig->id);
    return old && (old == sig || memcmp(old, sig, task->out->sig_bytes) == 0);
}

static struct choice choose(const struct dns__pass *pass, const struct dns__task *task,
                            const struct item *item)
{
    struct choice choice = {.make = task->can_make};
    size_t source = 0;

    if (pass->quick) {
        choice.sig = dns__sigs_find(&task->own->main, item->id);
        if (!choice.sig)
            choice.sig = dns__sigs_find(task->sources[0].table, item->id);
        if (choice.sig && choice.sig->covers == item->covers)
            return (struct choice){.sig = choice.sig, .stays = true};
        choice.sig = NULL;
    }
    for (size_t i = 0; i < task->sources_count; i++) {
        const struct dns__sig *sig = dns__sigs_find(task->sources[i].table, item->id);
        if (!sig || sig->covers != item->covers ||
            (!pass->spec.no_pen && !dns__before((uint32_t)pass->spec.now_s, dns__sig_until_s(sig))))
            continue;
        bool good = !wants_anew(&pass->spec, sig);
        if (good || !choice.sig) {
            choice.sig = sig;
            source = i;
        }
        if (good) {
            choice.make = false;
            break;
        }
    }
    choice.stays = choice.sig && source == 0 && !choice.make;
    choice.verify = choice.sig && task->sources[source].foreign && !served_before(task, choice.sig);
    return choice;
}

static void count_missing(struct dns__hand *hand, const struct item *item)
{
    if (item->drawn)
        hand->tally.missing_drawn++;
    else
        hand->tally.missing++;
}

/* ---- the survey ---- */

static void mark(struct dns__task *task, const struct dns__sig *sig, bool stays)
{
    const struct dns__sigs *base = task->sources[0].table;
    size_t shard = dns__shard_of(base->bits, sig->id);
    size_t i = (size_t)((const uint8_t *)sig - base->shards[shard]->sigs) / base->sig_bytes;

    atomic_store_explicit(&task->stays[task->stays_at[shard] + i], stays, memory_order_relaxed);
}

static void survey_item(struct walk *walk, struct dns__task *task, const struct item *item)
{
    struct dns__pass *pass = walk->hand->pass;
    struct choice choice = choose(pass, task, item);

    if (!choice.sig && !choice.make) {
        count_missing(walk->hand, item);
        return;
    }
    if (!choice.stays)
        atomic_fetch_add_explicit(&task->lacks[dns__shard_of(DNS__SHARD_BITS_MAX, item->id)], 1,
                                  memory_order_relaxed);
    else if (task->stays && choice.sig)
        mark(task, choice.sig, true);
    walk->hand->tally.unverified += choice.verify;
    if (!choice.stays || choice.verify)
        pass->block_lacks[walk->block] = true;
}

static void survey_waiting(struct walk *walk)
{
    struct dns__pass *pass = walk->hand->pass;

    for (size_t i = 0; i < pass->tasks_count; i++) {
        struct dns__task *task = &pass->tasks[i];
        const struct dns__sigs *first = pass->quick ? &task->own->main : task->sources[0].table;
        for (size_t j = 0; j < walk->waiting_count; j++)
            dns__sigs_aim(first, walk->waiting[j].id);
        for (size_t j = 0; j < walk->waiting_count; j++)
            if (signs(task, &walk->waiting[j]))
                survey_item(walk, task, &walk->waiting[j]);
    }
    walk->waiting_count = 0;
}

static int survey_set(struct walk *walk, const struct dns_to_sign *what,
                      const struct dns_rrset *set, const struct item *item)
{
    walk->hand->tally.static_sets += set == what->set;
    walk->waiting[walk->waiting_count++] = *item;
    if (walk->waiting_count == WAITING_MAX)
        survey_waiting(walk);
    return GTM_OK;
}

static int survey_block(struct dns__hand *hand, size_t block)
{
    struct walk walk = {.hand = hand, .block = block, .visit = survey_set};
    int rc = walk_block(&walk);

    survey_waiting(&walk);
    return rc;
}

static int unmark_set(struct walk *walk, const struct dns_to_sign *what,
                      const struct dns_rrset *set, const struct item *item)
{
    struct dns__pass *pass = walk->hand->pass;

    for (size_t i = 0; set == what->set && i < pass->tasks_count; i++) {
        const struct dns__sig *sig = dns__sigs_find(pass->tasks[i].sources[0].table, item->id);
        if (sig)
            mark(&pass->tasks[i], sig, false);
    }
    return GTM_OK;
}

/* All signatures stay, except those around the edits; these places are then surveyed as usual. */
static int survey_edits(struct dns__hand *hand, size_t unit)
{
    struct dns__pass *pass = hand->pass;
    const struct dns_chain *before = pass->spec.previous->chain;
    size_t links = dns_chain_info(before)->links;
    struct walk walk = {.hand = hand, .visit = unmark_set};
    int rc = GTM_OK;

    (void)unit;
    for (size_t i = 0; i < pass->tasks_count; i++)
        memset((void *)pass->tasks[i].stays, 1, pass->tasks[i].sources[0].table->count);
    for (size_t i = 0; rc == GTM_OK && i < pass->edits_count; i++) {
        for (size_t k = 0; rc == GTM_OK && k < 2; k++) {
            size_t link = (pass->edits[i].was + links - k) % links;
            rc = dns_chain_walk(before, link, link + 1, false, visit_thing, &walk);
        }
        for (size_t k = 0; k < 3; k++)
            pass->block_lacks[(pass->edits[i].now + pass->links + 1 - k) % pass->links /
                              DNS__BLOCK_LINKS] = true;
    }
    for (size_t block = 0; rc == GTM_OK && block < pass->blocks; block++)
        if (pass->block_lacks[block])
            rc = survey_block(hand, block);
    return rc;
}

int dns__survey(struct dns__pass *pass)
{
    if (pass->edits)
        return dns__hands_run(pass, 1, 0, survey_edits);
    return dns__hands_run(pass, pass->blocks, pass->blocks / 16, survey_block);
}

/* ---- filling in ---- */

/* RFC 4034 3.1.8.1 */
static bool write_text(struct gtm_buf *text, const struct dns_key_info *key, const uint8_t *owner,
                       const struct dns_rrset *set, const struct dns__sig *sig)
{
    uint8_t head[18], fixed[8];
    size_t owner_len = dns_name_len(owner);

    dns_put16(head, set->type);
    head[2] = key->algorithm;
    head[3] = (uint8_t)(dns_name_labels(owner) - (owner[0] == 1 && owner[1] == '*'));
    dns_put32(head + 4, set->ttl_s);
    dns_put32(head + 8, dns__sig_until_s(sig));
    dns_put32(head + 12, sig->made_s - DNS_SIGN_BACK_S);
    dns_put16(head + 16, key->tag);
    dns_put16(fixed, set->type);
    dns_put16(fixed + 2, DNS_CLASS_IN);
    dns_put32(fixed + 4, set->ttl_s);
    gtm_buf_clear(text);
    gtm_buf_add(text, head, sizeof(head));
    gtm_buf_add(text, key->zone, dns_name_len(key->zone));
    for (size_t at = 0, len; at < set->bytes; at += len) {
        len = 2 + (size_t)dns_get16(set->records + at);
        gtm_buf_add(text, owner, owner_len);
        gtm_buf_add(text, fixed, sizeof(fixed));
        gtm_buf_add(text, set->records + at, len);
    }
    return !text->failed;
}

static int verify(struct dns__hand *hand, const struct dns__task *task, const uint8_t *owner,
                  const struct dns_rrset *set, const struct dns__sig *sig)
{
    const struct dns_key_info *key = dns_key_info(task->key);
    char name[DNS_NAME_TEXT_MAX];

    if (sig->id != hand->pass->spec.suspect &&
        dns__mix64(sig->id + hand->pass->verify_salt) % hand->pass->verify_one_in != 0)
        return GTM_OK;
    if (!write_text(&hand->text, key, owner, set, sig))
        return GTM_ENOMEM;
    if (dns_key_verify(task->key, (const uint8_t *)hand->text.data, hand->text.len, sig->data,
                       key->signature_bytes))
        return GTM_OK;
    atomic_store(&hand->pass->wrong, sig->id);
    return gtm_error_set(&hand->err, GTM_ECORRUPT,
                         "a signature of %s that was made elsewhere is not by key %u: none of "
                         "those that came with it is used",
                         dns_name_text(owner, name), key->tag);
}

/* Signs hand->text. False: the key has failed, now or before. */
static bool make(struct dns__hand *hand, struct dns__task *task, struct dns__sig *sig)
{
    struct dns_key_pen **pen = &hand->pens[task - hand->pass->tasks];

    if (atomic_load(&task->failed))
        return false;
    if (!*pen)
        *pen = dns_key_pen_new(task->key, &hand->err);
    if (*pen && dns_key_pen_sign(*pen, (const uint8_t *)hand->text.data, hand->text.len, sig->data,
                                 &hand->err) == GTM_OK) {
        hand->tally.made++;
        return true;
    }
    if (!atomic_exchange(&task->failed, true))
        task->why = hand->err;
    hand->err.code = GTM_OK;
    return false;
}

static int fill_item(struct dns__hand *hand, struct dns__task *task, const uint8_t *owner,
                     const struct dns_rrset *set, const struct item *item)
{
    uint8_t room[sizeof(struct dns__sig) + DNS_SIGNATURE_MAX];
    struct dns__sig *fresh = (struct dns__sig *)(void *)room;
    struct choice choice = choose(hand->pass, task, item);
    int rc = choice.verify ? verify(hand, task, owner, set, choice.sig) : GTM_OK;

    if (rc || choice.stays)
        return rc;
    if (choice.make) {
        fresh->id = item->id;
        fresh->covers = item->covers;
        fresh->made_s = (uint32_t)hand->pass->spec.now_s;
        if (!write_text(&hand->text, dns_key_info(task->key), owner, set, fresh))
            return GTM_ENOMEM;
        if (make(hand, task, fresh))
            choice.sig = fresh;
        else if (!choice.sig)
            count_missing(hand, item);
    }
    return !choice.sig || dns__sigs_put(task->out, choice.sig) ? GTM_OK : GTM_EINVAL;
}

static int fill_set(struct walk *walk, const struct dns_to_sign *what, const struct dns_rrset *set,
                    const struct item *item)
{
    struct dns__pass *pass = walk->hand->pass;
    int rc = GTM_OK;

    for (size_t i = 0; rc == GTM_OK && i < pass->tasks_count; i++)
        if (signs(&pass->tasks[i], item))
            rc = fill_item(walk->hand, &pass->tasks[i], what->owner, set, item);
    return rc;
}

static int fill_block(struct dns__hand *hand, size_t block)
{
    if (!hand->pass->block_lacks[block])
        return GTM_OK;
    struct walk walk = {.hand = hand, .block = block, .visit = fill_set};
    return walk_block(&walk);
}

int dns__fill(struct dns__pass *pass)
{
    size_t busy = 0;

    for (size_t i = 0; i < pass->blocks; i++)
        busy += pass->block_lacks[i];
    pass->verify_one_in = pass->tally.unverified / VERIFIED_MAX + 1;
    if (pass->verify_one_in > 1) {
        struct gtm_rand rand;
        gtm_rand_seed_os(&rand);
        pass->verify_salt = gtm_rand_next(&rand);
    }
    return busy ? dns__hands_run(pass, pass->blocks, busy, fill_block) : GTM_OK;
}
