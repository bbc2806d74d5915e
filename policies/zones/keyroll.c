/* SPDX-License-Identifier: Apache-2.0
 *
 * The phases of a zone's keys: what each key does in them, and what each waits for. See keyroll.h.
 */
#include "gtm/base/assert.h"
#include "gtm/base/str.h"
#include "policies/zones/keyroll_int.h"

#include <stdio.h>
#include <string.h>

const char *const policy_keyroll_phase_words[POLICY_KEYROLL_PHASES] = {
    "unsigned",   "signing",   "signed",   "preparing",
    "publishing", "switching", "retiring", "withdrawing"};
const char *const policy_keyroll_job_words[POLICY_KEYROLL_CSK + 1] = {"", "zsk", "ksk", "csk"};
const char *const policy_keyroll_part_words[POLICY_KEYROLL_GOES + 1] = {"stays", "comes", "goes"};
const char *const policy_keyroll_for_words[POLICY_KEYROLL_FORS] = {
    "nothing", "server", "away", "signers", "caches", "look", "new_ds", "old_ds", "ds_ttl"};

#define DIGEST_SHA256 2

/* What a key does, as far as its job goes: it is Published, signs the Keys, signs the Zone, and
 * wants a Ds. */
enum { P = 1, K = 2, Z = 4, D = 8 };
/* What caches must have forgotten of the step before. */
enum forgets { NOTHING, KEY_SET, ALL_SETS };

/* clang-format off */
static const struct row {
    unsigned does[POLICY_KEYROLL_GOES + 1];
    enum forgets forgets;
    const char *what; /* that is, for people */
} rows[POLICY_KEYROLL_PHASES] = {
    /*                              stays    comes    goes */
    /* With a DS, an unsigned answer in a cache would be bogus. */
    [POLICY_KEYROLL_SIGNING]    = {{P|K|Z,   0,       0},       ALL_SETS, "unsigned answers"},
    [POLICY_KEYROLL_SIGNED]     = {{P|K|Z|D, 0,       0},       NOTHING,  NULL},
    /* Each algorithm in the DNSKEY set must sign every set (RFC 6781 4.1.4): signatures first. */
    [POLICY_KEYROLL_PREPARING]  = {{0,       Z,       P|K|Z|D}, ALL_SETS, "answers without the new algorithm"},
    /* Neither a signature nor a DS may name a key that a cached DNSKEY set lacks. */
    [POLICY_KEYROLL_PUBLISHING] = {{P|K|Z|D, P|K,     P|K|Z|D}, KEY_SET,  "the DNSKEY set without the new key"},
    /* The old key stays while a cached signature or DS names it. */
    [POLICY_KEYROLL_SWITCHING]  = {{P|K|Z|D, P|K|Z|D, P|K},     ALL_SETS, "signatures of the old key"},
    /* ... and signatures last. */
    [POLICY_KEYROLL_RETIRING]   = {{0,       P|K|Z|D, Z},       KEY_SET,  "the DNSKEY set with the old algorithm"},
    /* A parent that still reads the old CDS could put the DS back. */
    [POLICY_KEYROLL_WITHDRAWING] = {{0,      0,       0},       KEY_SET,  "the CDS set that asks for a DS"},
};
/* clang-format on */

unsigned policy__keyroll_jobs(const struct policy_keyroll *roll, enum policy_keyroll_part part)
{
    unsigned jobs = 0;
    for (size_t i = 0; i < roll->keys_count; i++)
        if (roll->keys[i].part == part)
            jobs |= roll->keys[i].job;
    return jobs;
}

bool policy__keyroll_changes_algorithm(const struct policy_keyroll *roll)
{
    for (size_t i = 1; i < roll->keys_count; i++)
        if (policy_keyroll_algorithm(roll->keys[i].ds) !=
            policy_keyroll_algorithm(roll->keys[0].ds))
            return true;
    return false;
}

struct policy_keyroll_duty policy_keyroll_duty(const struct policy_keyroll *roll, size_t key)
{
    gtm_invariant(key < roll->keys_count, "a duty is asked for a key of the record");
    const struct policy_keyroll_key *k = &roll->keys[key];
    bool leaving = policy_keyroll_wants_no_ds(roll);
    unsigned does = rows[leaving ? roll->was : roll->phase].does[k->part];
    if (policy__keyroll_changes_algorithm(roll))
        does |= Z;
    bool ksk = k->job & POLICY_KEYROLL_KSK, zsk = k->job & POLICY_KEYROLL_ZSK;
    return (struct policy_keyroll_duty){.published = does & P,
                                        .signs_keys = ksk && (does & K),
                                        .signs_zone = zsk && (does & Z),
                                        .wants_ds = ksk && (does & D) && !leaving};
}

static enum policy_keyroll_phase next_phase(const struct policy_keyroll *roll)
{
    switch (roll->phase) {
    case POLICY_KEYROLL_PREPARING:
        return POLICY_KEYROLL_PUBLISHING;
    case POLICY_KEYROLL_PUBLISHING:
        return POLICY_KEYROLL_SWITCHING;
    case POLICY_KEYROLL_SWITCHING:
        return policy__keyroll_changes_algorithm(roll) ? POLICY_KEYROLL_RETIRING
                                                       : POLICY_KEYROLL_SIGNED;
    case POLICY_KEYROLL_WITHDRAWING:
        return POLICY_KEYROLL_UNSIGNED;
    default:
        return POLICY_KEYROLL_SIGNED;
    }
}

static bool rests(const struct policy_keyroll *roll)
{
    return rows[roll->phase].forgets == NOTHING;
}

void policy__keyroll_enter(struct policy_keyroll *roll, enum policy_keyroll_phase phase,
                           int64_t now_s)
{
    roll->was = phase == POLICY_KEYROLL_WITHDRAWING ? roll->phase : POLICY_KEYROLL_UNSIGNED;
    roll->phase = phase;
    roll->step++;
    if (now_s < roll->moved_s) /* the days between the two are part of the serial */
        roll->since_s =
            (int64_t)((uint64_t)roll->since_s - ((uint64_t)roll->moved_s - (uint64_t)now_s));
    roll->moved_s = now_s;
    roll->served_ms = roll->parent_ms = 0;
    roll->vouched = roll->forced = false;
    if (!rests(roll))
        return;
    roll->others_waived = false;
    size_t kept = 0;
    for (size_t i = 0; phase == POLICY_KEYROLL_SIGNED && i < roll->keys_count; i++)
        if (roll->keys[i].part != POLICY_KEYROLL_GOES) {
            roll->keys[kept] = roll->keys[i];
            roll->keys[kept++].part = POLICY_KEYROLL_STAYS;
        }
    memset(roll->keys + kept, 0, (POLICY_KEYROLL_KEYS_MAX - kept) * sizeof roll->keys[0]);
    roll->keys_count = kept;
}

/* --- the parent --- */

const struct policy_keyroll_ds *policy_keyroll_ds_of(const struct policy_keyroll_parent *parent,
                                                     const struct policy_keyroll_key *key)
{
    const struct policy_keyroll_ds *best = NULL;
    for (size_t i = 0; i < parent->ds_count; i++) {
        const struct policy_keyroll_ds *ds = &parent->ds[i];
        size_t compared = ds->rdata[3] == DIGEST_SHA256 ? POLICY_KEYROLL_DS_BYTES : 3;
        if (memcmp(ds->rdata, key->ds, compared) == 0 && (!best || ds->everywhere))
            best = ds;
    }
    return best;
}

bool policy__keyroll_needs_parent(const struct policy_keyroll *roll)
{
    return roll->phase == POLICY_KEYROLL_WITHDRAWING ||
           (roll->phase == POLICY_KEYROLL_SWITCHING &&
            (policy__keyroll_jobs(roll, POLICY_KEYROLL_GOES) & POLICY_KEYROLL_KSK));
}

enum policy_keyroll_for policy__keyroll_parent_lacks(const struct policy_keyroll *roll,
                                                     const struct policy_keyroll_parent *parent,
                                                     unsigned *ret_tag)
{
    if (roll->phase == POLICY_KEYROLL_WITHDRAWING && parent->ds_count > 0) {
        *ret_tag = policy_keyroll_tag(parent->ds[0].rdata);
        return POLICY_KEYROLL_FOR_OLD_DS;
    }
    enum policy_keyroll_for lacks = POLICY_KEYROLL_FOR_NOTHING;
    for (size_t i = 0; roll->phase == POLICY_KEYROLL_SWITCHING && i < roll->keys_count; i++) {
        const struct policy_keyroll_key *key = &roll->keys[i];
        const struct policy_keyroll_ds *ds = policy_keyroll_ds_of(parent, key);
        if (!(key->job & POLICY_KEYROLL_KSK))
            continue;
        if (key->part == POLICY_KEYROLL_COMES && parent->answered && !(ds && ds->everywhere)) {
            *ret_tag = policy_keyroll_tag(key->ds);
            return POLICY_KEYROLL_FOR_NEW_DS;
        }
        if (key->part == POLICY_KEYROLL_GOES && ds) {
            *ret_tag = policy_keyroll_tag(key->ds);
            lacks = POLICY_KEYROLL_FOR_OLD_DS;
        }
    }
    return lacks;
}

enum policy_keyroll_trust policy_keyroll_trust(const struct policy_keyroll *roll,
                                               const struct policy_keyroll_parent *parent)
{
    if (!parent->answered && parent->ds_count == 0)
        return POLICY_KEYROLL_TRUST_UNKNOWN;
    if (parent->ds_count == 0)
        return POLICY_KEYROLL_TRUST_NONE;
    enum policy_keyroll_trust trust = POLICY_KEYROLL_TRUST_OTHER_ALGORITHM;
    for (size_t i = 0; i < roll->keys_count; i++) {
        if (!policy_keyroll_duty(roll, i).signs_keys)
            continue;
        const struct policy_keyroll_ds *ds = policy_keyroll_ds_of(parent, &roll->keys[i]);
        if (ds && ds->everywhere)
            return POLICY_KEYROLL_TRUST_GOOD;
        if (ds)
            trust = POLICY_KEYROLL_TRUST_SOME;
        for (size_t d = 0; trust == POLICY_KEYROLL_TRUST_OTHER_ALGORITHM && d < parent->ds_count;
             d++)
            if (policy_keyroll_algorithm(parent->ds[d].rdata) ==
                policy_keyroll_algorithm(roll->keys[i].ds))
                trust = POLICY_KEYROLL_TRUST_OTHER_KEY;
    }
    return trust;
}

/* --- taking note --- */

static uint64_t ms(uint32_t seconds)
{
    return (uint64_t)seconds * 1000;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint32_t as_cached(uint32_t ttl_s)
{
    return ttl_s < POLICY_KEYROLL_TTL_MAX_S ? ttl_s : POLICY_KEYROLL_TTL_MAX_S;
}

static bool note_ttl(struct policy_keyroll *roll, const struct policy_keyroll_world *world)
{
    uint32_t ttl_s = 0;
    /* Until a step is whole, secondaries get no copy, and keep the TTLs of the one before. */
    bool all_told = world->servers_count > 0 && (world->lag_s == 0 || rests(roll));
    for (size_t i = 0; i < world->servers_count; i++) {
        const struct policy_keyroll_server *server = &world->servers[i];
        all_told = all_told && !server->away && server->answers;
        ttl_s = (uint32_t)later(ttl_s, as_cached(server->longest_ttl_s));
    }
    if (ttl_s == roll->ttl_s || (ttl_s < roll->ttl_s && !all_told))
        return false;
    if (ttl_s < roll->ttl_s)
        roll->cached_ms = later(roll->cached_ms, roll->clock_ms + ms(roll->ttl_s));
    roll->ttl_s = ttl_s;
    return true;
}

static bool note_ds_ttl(struct policy_keyroll *roll, const struct policy_keyroll_parent *parent)
{
    uint32_t ttl_s = parent->ds_count > 0 ? as_cached(parent->ttl_s) : 0;
    /* Who saw the parent before it could have our DS has missed none, until a look fails. */
    if (roll->ds_known && roll->ds_ttl_s == 0 && parent->ds_count == 0 && !parent->answered &&
        parent->age_ms > 0) {
        roll->ds_known = false;
        return true;
    }
    bool knows =
        parent->ds_count > 0 || (parent->answered && roll->phase == POLICY_KEYROLL_SIGNING);
    if (!knows || (roll->ds_known && ttl_s <= roll->ds_ttl_s))
        return false;
    roll->ds_known = true;
    roll->ds_ttl_s = ttl_s;
    return true;
}

bool policy__keyroll_note(struct policy_keyroll *roll, const struct policy_keyroll_world *world)
{
    roll->clock_ms = later(roll->clock_ms + world->age_ms, 1);
    bool changed = note_ttl(roll, world);
    changed |= note_ds_ttl(roll, &world->parent);
    return changed;
}

/* --- the waits: each returns true while it lasts --- */

static bool say(struct policy_keyroll_wait *wait, enum policy_keyroll_for what, uint64_t left_ms,
                const char *fmt, ...) GTM_PRINTF(4, 5);
static bool say(struct policy_keyroll_wait *wait, enum policy_keyroll_for what, uint64_t left_ms,
                const char *fmt, ...)
{
    if (wait->what != POLICY_KEYROLL_FOR_NOTHING)
        return true; /* the first is told */
    wait->what = what;
    wait->left_s = (uint32_t)((left_ms + 999) / 1000);
    GTM_VSNPRINTF(wait->text, sizeof wait->text, fmt);
    return true;
}

/* A node that is away may be cut off and answer on with the step that it had. Only neighbouring
 * steps fit together, so it holds back every step that it has not served, not only removals.
 * Time does not end that: it has the keys, and renews its signatures. */
static bool waits_for_server(struct policy_keyroll *roll,
                             const struct policy_keyroll_server *server,
                             struct policy_keyroll_wait *wait)
{
    const char *node = server->node;
    if (server->answers && server->whole && server->step == roll->step)
        return false;
    if (server->away && roll->served_ms > 0)
        return false;
    if (wait->what == POLICY_KEYROLL_FOR_NOTHING)
        snprintf(wait->node, sizeof wait->node, "%s", node);
    if (server->away)
        return say(wait, POLICY_KEYROLL_FOR_AWAY, 0,
                   "waits for node %s, which is away and may still answer as before; bring it "
                   "back, or forget it if it answers no more",
                   node);
    if (!server->answers)
        return say(wait, POLICY_KEYROLL_FOR_SERVER, 0, "waits for node %s to serve the zone", node);
    roll->served_ms = 0; /* caches are being filled with what they are to forget */
    if (server->step != roll->step)
        return say(wait, POLICY_KEYROLL_FOR_SERVER, 0, "waits for node %s to serve %s", node,
                   server->step ? "this step of the keys" : "the zone signed");
    return say(wait, POLICY_KEYROLL_FOR_SERVER, 0, "waits for node %s to make all signatures",
               node);
}

static bool waits_for_others(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                             struct policy_keyroll_wait *wait)
{
    const struct policy_keyroll_others *others = &world->others;
    if (others->state == POLICY_KEYROLL_OTHERS_FINE || roll->others_waived || world->shared ||
        policy_keyroll_wants_no_ds(roll) ||
        (roll->served_ms > 0 && others->state != POLICY_KEYROLL_OTHERS_BEHIND))
        return false;
    roll->served_ms = 0;
    wait->for_others = true;
    if (others->state == POLICY_KEYROLL_OTHERS_UNASKED)
        return say(wait, POLICY_KEYROLL_FOR_SERVER, 0,
                   "waits for the zone's name servers to be asked");
    return say(wait, POLICY_KEYROLL_FOR_SERVER, 0, "waits for name server %s; %s", others->who,
               others->state == POLICY_KEYROLL_OTHERS_SILENT
                   ? "let this node reach it, or take it out of the zone's NS records"
                   : "let it transfer the zone from gtm, or give it the same keys");
}

static bool waits_for_servers(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                              struct policy_keyroll_wait *wait)
{
    bool waits = false, somebody = false;
    for (size_t i = 0; i < world->servers_count; i++) {
        waits |= waits_for_server(roll, &world->servers[i], wait);
        somebody |= !world->servers[i].away;
    }
    if (!somebody)
        return say(wait, POLICY_KEYROLL_FOR_SERVER, 0, "waits for a name server");
    if (waits || waits_for_others(roll, world, wait))
        return true;
    if (roll->served_ms > 0)
        return false;
    roll->served_ms = roll->clock_ms;
    /* TTLs from before the zone had keys; note_ttl has seen all later ones. */
    for (size_t i = 0; roll->phase == POLICY_KEYROLL_SIGNING && i < world->servers_count; i++)
        roll->cached_ms =
            later(roll->cached_ms, roll->clock_ms + ms(as_cached(world->servers[i].cached_s)));
    return false;
}

static const struct row *forgotten(const struct policy_keyroll *roll)
{
    bool only_cds = roll->phase == POLICY_KEYROLL_SWITCHING &&
                    (policy__keyroll_changes_algorithm(roll) ||
                     !(policy__keyroll_jobs(roll, POLICY_KEYROLL_GOES) & POLICY_KEYROLL_ZSK));
    return &rows[only_cds ? POLICY_KEYROLL_WITHDRAWING : roll->phase];
}

/* From when on no cache has anything of the step before; 0 = that is not known yet. */
static uint64_t forgotten_ms(const struct policy_keyroll *roll,
                             const struct policy_keyroll_world *world)
{
    uint64_t end_ms = later(roll->served_ms + ms(roll->ttl_s), roll->cached_ms);
    if (forgotten(roll)->forgets == KEY_SET && end_ms > roll->served_ms + ms(roll->key_ttl_s))
        end_ms = roll->served_ms + ms(roll->key_ttl_s);
    return roll->served_ms > 0 ? end_ms + ms(world->lag_s) : 0;
}

static bool waits_for_caches(const struct policy_keyroll *roll,
                             const struct policy_keyroll_world *world,
                             struct policy_keyroll_wait *wait)
{
    uint64_t end_ms = forgotten_ms(roll, world);
    if (roll->clock_ms >= end_ms)
        return false;
    bool earlier = end_ms > roll->served_ms + ms(roll->ttl_s) + ms(world->lag_s);
    return say(wait, POLICY_KEYROLL_FOR_CACHES, end_ms - roll->clock_ms,
               "waits for %s to forget %s%s", world->lag_s ? "secondaries and caches" : "caches",
               forgotten(roll)->what, earlier ? " (the zone had a longer TTL before)" : "");
}

static bool say_parent_lacks(const struct policy_keyroll *roll, enum policy_keyroll_for lacks,
                             unsigned tag, struct policy_keyroll_wait *wait)
{
    if (wait->what == POLICY_KEYROLL_FOR_NOTHING)
        wait->tag = tag;
    if (lacks == POLICY_KEYROLL_FOR_NEW_DS)
        return say(wait, lacks, 0,
                   "waits for the DS of key %u at all of the parent's servers; give it to the "
                   "registrar, unless the parent reads CDS",
                   tag);
    return say(wait, lacks, 0,
               "waits for the DS of key %u to leave all of the parent's servers; have the "
               "registrar remove %s, unless the parent reads CDS",
               tag, policy_keyroll_wants_no_ds(roll) ? "every DS" : "it once the new one is there");
}

static bool seen_since(const struct policy_keyroll *roll,
                       const struct policy_keyroll_parent *parent, uint64_t since_ms)
{
    return parent->answered && parent->age_ms <= POLICY_KEYROLL_FRESH_MS && since_ms > 0 &&
           since_ms + parent->age_ms <= roll->clock_ms;
}

/* Does the last look speak against going on? */
static bool waits_for_ds(struct policy_keyroll *roll, const struct policy_keyroll_parent *parent,
                         struct policy_keyroll_wait *wait)
{
    unsigned tag = 0;
    enum policy_keyroll_for lacks = policy__keyroll_parent_lacks(roll, parent, &tag);
    bool before_the_word = roll->vouched && roll->parent_ms + parent->age_ms > roll->clock_ms;
    if (lacks == POLICY_KEYROLL_FOR_NOTHING || roll->forced || before_the_word)
        return false;
    roll->parent_ms = 0;
    roll->vouched = false;
    wait->asks_parent = true;
    return say_parent_lacks(roll, lacks, tag, wait);
}

/* A look counts once no parent can read the old CDS set any more. */
static bool waits_for_ds_ttl(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                             struct policy_keyroll_wait *wait)
{
    const struct policy_keyroll_parent *parent = &world->parent;
    if (roll->parent_ms == 0 && seen_since(roll, parent, forgotten_ms(roll, world)))
        roll->parent_ms = roll->clock_ms;
    uint64_t end_ms =
        roll->parent_ms + ms(roll->ds_known ? roll->ds_ttl_s : POLICY_KEYROLL_DS_TTL_S);
    if (roll->parent_ms > 0 && roll->clock_ms < end_ms)
        return say(wait, POLICY_KEYROLL_FOR_DS_TTL, end_ms - roll->clock_ms,
                   "waits for caches to forget the old DS");
    /* Once more at the end: a registrar may have put the old one back. */
    if (roll->vouched || (roll->parent_ms > 0 && seen_since(roll, parent, end_ms)))
        return false;
    wait->asks_parent = true;
    return say(wait, POLICY_KEYROLL_FOR_LOOK, 0, "%s",
               parent->answered ? "waits for a new look at the parent's DS"
                                : "waits for an answer from all of the parent's servers; see "
                                  "dns.parent_check, or vouch for the parent");
}

static bool waits(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                  struct policy_keyroll_wait *wait)
{
    if (rests(roll))
        return true;
    bool waits = waits_for_servers(roll, world, wait);
    if (world->shared && roll->phase == POLICY_KEYROLL_PUBLISHING &&
        (policy__keyroll_jobs(roll, POLICY_KEYROLL_COMES) & POLICY_KEYROLL_ZSK))
        waits = say(wait, POLICY_KEYROLL_FOR_SIGNERS, 0,
                    "waits for the zone to have no other signer, whose DNSKEY set would lack the "
                    "new key; or cancel the rollover");
    bool parent = policy__keyroll_needs_parent(roll);
    waits |= parent && waits_for_ds(roll, &world->parent, wait);
    return waits || waits_for_caches(roll, world, wait) ||
           (parent && waits_for_ds_ttl(roll, world, wait));
}

/* What must be true when time ends a phase. */
static void check_waited(const struct policy_keyroll *roll,
                         const struct policy_keyroll_world *world)
{
    /* Only neighbouring steps validate each other's records. */
    for (size_t i = 0; i < world->servers_count; i++)
        gtm_invariant(world->servers[i].away || world->servers[i].step == roll->step,
                      "a phase ends only when every name server serves it");
    /* Every phase has changed at least the DNSKEY or CDS set (RFC 7583 3.2). */
    uint32_t least_s = roll->ttl_s < roll->key_ttl_s ? roll->ttl_s : roll->key_ttl_s;
    gtm_invariant(roll->served_ms > 0 && roll->clock_ms >= roll->served_ms + ms(least_s),
                  "a phase lasts for a TTL after the last name server has it");
    /* A cached DS without its key makes the zone bogus. */
    gtm_invariant(!policy__keyroll_needs_parent(roll) || roll->parent_ms > 0 || roll->vouched,
                  "a KSK goes only after the parent was seen without its DS, or was vouched for");
}

bool policy_keyroll_step(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         struct policy_keyroll_wait *ret_wait)
{
    struct policy_keyroll next = *roll;
    struct policy_keyroll_wait wait = {0};
    bool changed = policy_keyroll_signs(roll) && policy__keyroll_note(&next, world);
    if (!waits(&next, world, &wait)) {
        check_waited(&next, world);
        policy__keyroll_enter(&next, next_phase(&next), world->now_s);
        policy__keyroll_check(roll, &next);
        (void)waits(&next, world, &wait); /* nobody serves the new step yet */
    }
    bool counts =
        wait.left_s > 0 || (policy_keyroll_signs(roll) && roll->cached_ms > roll->clock_ms);
    changed = changed || next.step != roll->step || next.served_ms != roll->served_ms ||
              next.parent_ms != roll->parent_ms ||
              (counts && world->age_ms >= POLICY_KEYROLL_NOTE_MS);
    if (changed)
        *roll = next;
    if (ret_wait)
        *ret_wait = wait;
    return changed;
}
