/* SPDX-License-Identifier: Apache-2.0
 *
 * The work on one zone, on a helper thread: variants, chain, the sets that are drawn, signatures.
 */
#include "dns/sign/sign.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"

#include <stdio.h>

#define THREADS_FROM_LINKS 2000

static const struct gtm_zone_conf *conf_of(const struct signer__task *task)
{
    return &gtm_compiled_intent(task->compiled)->zones[task->index];
}

static bool fail(struct signer__task *task, const struct gtm_error *err)
{
    const struct gtm_zone_conf *conf = conf_of(task);
    gtm_diags_add(&task->diags, GTM_SEV_ERROR, gtm_compiled_intent(task->compiled)->path,
                  conf->pos.line, conf->pos.col, "zone %s cannot be signed: %s", conf->name,
                  err->code ? err->text : gtm_err_text(GTM_ENOMEM));
    return false;
}

void signer__keep_error(struct gtm_error **kept, const struct gtm_error *err)
{
    gtm_free(*kept);
    *kept = err->code ? gtm_memdup(err, sizeof(*err)) : NULL;
}

/* --- how much it is --- */

static bool signs_by_rsa(const struct dns_keyset *keys)
{
    for (size_t i = 0; keys && i < keys->count; i++)
        if (keys->keys[i].signs_zone &&
            dns_key_info(keys->keys[i].key)->algorithm == DNS_ALG_RSASHA256)
            return true;
    return false;
}

uint64_t gtm_signer_room(const struct gtm_signer *signer, const struct gtm_compiled *compiled,
                         size_t zone)
{
    const struct dns_keyset *keys =
        gtm_signer_keys_served(signer, gtm_compiled_intent(compiled)->zones[zone].name);
    struct gtm_variants_count count = {0};
    bool rsa = signs_by_rsa(keys);
    dns_keyset_unref(keys);
    if (!rsa)
        return UINT64_MAX;
    if (gtm_compiled_variants_count(compiled, zone, &count) || count.sets > DNS_SIGN_RSA_SETS_MAX)
        return 0;
    return DNS_SIGN_RSA_SETS_MAX - count.sets;
}

/* Before anything is made of it. Each record counts as a set. */
static bool fits(struct signer__task *task)
{
    bool rsa = signs_by_rsa(task->to.keys);
    unsigned long long most = rsa ? DNS_SIGN_RSA_SETS_MAX : DNS_SIGN_MAX;
    struct gtm_variants_count count = {0};
    struct gtm_error err = {0};
    struct dns_zone_info zone;
    char worst[DNS_NAME_TEXT_MAX + 48] = "";
    dns_zone_info(gtm_compiled_zone(task->compiled, task->index), &zone);
    if (gtm_compiled_variants_count(task->compiled, task->index, &count))
        return fail(task, &err);
    unsigned long long rest = task->recipe.keep ? 0 : zone.records + zone.names;
    if (count.sets + rest <= most)
        return true;
    if (count.most)
        snprintf(worst, sizeof(worst), ", of which %s has %llu", count.most->name,
                 (unsigned long long)count.most_sets);
    gtm_error_set(&err, GTM_ELIMIT,
                  "it needs up to %llu signatures, and the limit is %llu: %llu for records and "
                  "proofs, %llu for the answers of %zu dynamic names%s; %s",
                  count.sets + rest, most, rest, (unsigned long long)count.sets,
                  conf_of(task)->names_count, worst,
                  rsa ? "RSA takes 16 times the CPU and 3.5 times the memory of ECDSA: sign the "
                        "zone with an ECDSA key"
                      : "let many names be CNAMEs of one dynamic name, or split the zone");
    return fail(task, &err);
}

/* --- the chain --- */

/* For the findings of a zone that has no keys here: the generator of P-256, whose secret is 1. It
 * is given no secret, and so never signs. */
static const struct dns_keyset *stand_in(const struct dns_zone *zone, struct gtm_error *err)
{
    static const uint8_t rdata[] = {
        1,    1,    3,    13,   0x6b, 0x17, 0xd1, 0xf2, 0xe1, 0x2c, 0x42, 0x47, 0xf8, 0xbc,
        0xe6, 0xe5, 0x63, 0xa4, 0x40, 0xf2, 0x77, 0x03, 0x7d, 0x81, 0x2d, 0xeb, 0x33, 0xa0,
        0xf4, 0xa1, 0x39, 0x45, 0xd8, 0x98, 0xc2, 0x96, 0x4f, 0xe3, 0x42, 0xe2, 0xfe, 0x1a,
        0x7f, 0x9b, 0x8e, 0xe7, 0xeb, 0x4a, 0x7c, 0x0f, 0x9e, 0x16, 0x2b, 0xce, 0x33, 0x57,
        0x6b, 0x31, 0x5e, 0xce, 0xcb, 0xb6, 0x40, 0x68, 0x37, 0xbf, 0x51, 0xf5};
    struct dns_zone_info info;
    dns_zone_info(zone, &info);
    struct dns_key *key = dns_key_public(info.apex, rdata, sizeof(rdata), err);
    const struct dns_keyset what = {
        .step = 1,
        .ttl_s = 1,
        .count = 1,
        .keys = {{key, .published = true, .signs_keys = true, .signs_zone = true}}};
    const struct dns_keyset *keys = key ? dns_keyset_new(&what, err) : NULL;
    dns_key_unref(key);
    return keys;
}

static struct dns_chain *make_chain(struct signer__task *task, const struct signer__bench *bench)
{
    struct dns_chain *previous = task->from.signed_ ? dns_signed_chain(task->from.signed_) : NULL;
    struct gtm_error err = {0};
    if (task->same_chain)
        return dns_chain_ref(previous);
    bool disputed = gtm_trust_doubts(gtm_trust_judge(&bench->trust, 0)) ||
                    (!bench->trust.confirmed && bench->trust.others.lead_s > GTM_TRUST_OFF_S);
    struct dns_chain_spec spec = {.zone = gtm_compiled_zone(task->compiled, task->index),
                                  .variants = task->to.ahead,
                                  .keys = task->to.keys,
                                  .other_keys = task->to.others ? task->to.others->keys : NULL,
                                  .other_keys_count = task->to.others ? task->to.others->count : 0,
                                  .serial_add = task->to.serial_add,
                                  .frozen = task->frozen,
                                  .denial = task->recipe.denial,
                                  .keep = task->recipe.keep,
                                  .ended_stays =
                                      previous ? dns_chain_info(previous)->zone ==
                                                     gtm_compiled_zone(task->compiled, task->index)
                                               : task->spared,
                                  .now_s = disputed ? 0 : bench->trust.now_s};
    const struct dns_keyset *none = NULL;
    if (!spec.keys && !spec.keep && !(spec.keys = none = stand_in(spec.zone, &err))) {
        fail(task, &err);
        return NULL;
    }
    struct dns_chain *chain = dns_chain_new(&spec, previous, &task->diags);
    dns_keyset_unref(none);
    if (!chain && !task->diags.errors)
        fail(task, &err);
    return chain;
}

/* --- signatures --- */

/* Transfers need signatures for their sets also when those are no longer answered. */
static int draw_frozen(const struct signer__task *task, const struct dns_frozen *frozen,
                       struct dns_variants *drawn)
{
    int rc = GTM_OK;
    if (!frozen || !frozen->sets ||
        frozen->layout != gtm_compiled_layout(task->compiled, task->index))
        return rc;
    for (uint32_t slot = 0; !rc && slot < task->to.slots_count; slot++) {
        size_t count;
        const struct dns_rrset *sets = dns_variants_of(frozen->sets, slot, &count);
        for (size_t i = 0; !rc && i < count; i++)
            if (!dns_variants_hold(task->to.ahead, slot, sets[i].key))
                rc = dns_frozen_copy_set(drawn, slot, &sets[i]);
    }
    return rc;
}

static struct dns_variants *draw(const struct signer__task *task, const struct dns_chain *chain,
                                 struct gtm_error *err)
{
    const struct signer__made *made = &task->to;
    struct dns_variants *drawn = dns_variants_new(made->slots_count);
    int rc = drawn ? draw_frozen(task, dns_chain_info(chain)->frozen, drawn) : GTM_ENOMEM;
    for (uint32_t slot = 0; !rc && slot < made->slots_count; slot++)
        rc = dns_steer_variants(made->slots[slot], slot, drawn);
    if (!rc)
        return drawn;
    gtm_error_set(err, rc, "its sets of several: %s", gtm_err_text(rc));
    dns_variants_unref(drawn);
    return NULL;
}

static void load(struct signer__task *task, const struct signer__bench *bench)
{
    struct gtm_error err = {0};
    task->lender = signer__load(bench->folder, conf_of(task)->name, &err);
    task->loaded = task->lender != NULL;
    if (!task->loaded && err.code != GTM_ENOTFOUND)
        signer__keep_error(&task->not_loaded, &err);
}

/* What was saved and is not needed is let go of at once: it is as large as what is served. */
static void after_load(struct signer__task *task, const struct dns_sign_report *report,
                       int64_t now_s)
{
    const struct dns_signed_info *saved = dns_signed_info(task->lender);
    struct gtm_error err = {0};
    if (saved->signatures && !report->kept && saved->first_end_s > now_s)
        gtm_error_set(&err, GTM_ESTATE, "%s",
                      task->verdict == GTM_TRUST_ANEW ? "they were made by a clock that was ahead"
                                                      : "they were made with other keys");
    signer__keep_error(&task->not_loaded, &err);
    if (report->kept && report->kept < saved->signatures && task->to.slots_count)
        return;
    dns_signed_unref(task->lender);
    task->lender = NULL;
}

static void judge_clock(struct signer__task *task, const struct signer__bench *bench)
{
    if (task->load && !task->lender)
        load(task, bench);
    const struct dns_signed *had = task->from.signed_ ? task->from.signed_ : task->lender;
    task->newest_before_s = had ? dns_signed_info(had)->newest_s : 0;
    task->verdict = gtm_trust_judge(&bench->trust, task->newest_before_s);
}

static bool sign(struct signer__task *task, struct dns_chain *chain,
                 const struct dns_variants *drawn, const struct signer__bench *bench)
{
    struct dns_sign_report report = {0};
    struct gtm_error err = {0};
    judge_clock(task, bench);
    bool anew = task->verdict == GTM_TRUST_ANEW, doubted = gtm_trust_doubts(task->verdict);
    const struct dns_sign_spec spec = {
        .chain = chain,
        .keys = task->to.keys,
        .ahead = task->to.ahead,
        .drawn = drawn,
        .previous = anew ? NULL : task->from.signed_,
        .saved = anew ? NULL : task->lender,
        .now_s = bench->trust.now_s,
        .renew = task->renew,
        .no_pen = doubted,
        .yields = task->yields,
        .threads = dns_chain_info(chain)->links < THREADS_FROM_LINKS ? 1 : bench->threads,
        .stop = bench->stop};
    task->to.signed_ = dns_sign(&spec, &report, &err);
    if (!task->to.signed_)
        return fail(task, &err);
    task->made = report.made;
    if (task->loaded)
        after_load(task, &report, spec.now_s);
    if (bench->lent && !signer__borrow(task, bench, spec, &report, &err))
        return fail(task, &err);
    if (!doubted) {
        signer__keep_error(&task->lacks, &report.lacks);
        return true;
    }
    signer__slots_drop(&task->to); /* to be drawn again when the clock is right */
    task->to.drawn_print = 0;
    return true;
}

static bool draw_and_sign(struct signer__task *task, struct dns_chain *chain,
                          const struct signer__bench *bench)
{
    struct gtm_error err = {0};
    struct dns_variants *drawn = task->to.slots_count ? draw(task, chain, &err) : NULL;
    if (err.code)
        return fail(task, &err);
    task->to.drawn_print = drawn ? dns_variants_print(drawn) : 0;
    bool nothing_new = task->only_drawn && task->to.drawn_print == task->from.drawn_print;
    if (nothing_new)
        task->to.signed_ = dns_signed_ref(task->from.signed_);
    bool fine = nothing_new || sign(task, chain, drawn, bench);
    dns_variants_unref(drawn);
    return fine;
}

static bool chain_and_sign(struct signer__task *task, const struct signer__bench *bench)
{
    struct dns_chain *chain = make_chain(task, bench);
    if (!chain)
        return false;
    task->to.longest_ttl_s = dns_chain_info(chain)->longest_ttl_s;
    bool fine =
        task->dry || (!task->to.keys && !task->recipe.keep) || draw_and_sign(task, chain, bench);
    dns_chain_unref(chain);
    return fine;
}

/* The serial never falls with the clock, and rises when secondaries need other signatures. A node
 * without keys can only follow the date: another node has to sign its SOA. */
static uint32_t next_serial_add(struct signer__task *task, const struct signer__bench *bench)
{
    uint32_t today = signer__serial_add(conf_of(task), task->to.keys, bench->trust.now_s);
    if (!today || !task->to.keys || bench->lent || task->dry)
        return today;
    judge_clock(task, bench);
    bool stepped = task->from.keys && task->from.keys->step != task->to.keys->step;
    uint32_t least = task->from.serial_add + stepped;
    least = task->served_add > least ? task->served_add : least;
    least += task->verdict == GTM_TRUST_ANEW;
    return today > least ? today : least;
}

/* *ret_lacks: why a zone that is spared goes without the keys of other signers. */
static bool take_outside(struct signer__task *task, const struct signer__bench *bench,
                         struct gtm_error *ret_lacks)
{
    const struct gtm_zone_conf *conf = conf_of(task);
    int64_t newest_s = task->from.signed_ ? dns_signed_info(task->from.signed_)->newest_s : 0;
    bool doubted = gtm_trust_doubts(gtm_trust_judge(&bench->trust, newest_s));
    task->to.serial_add = task->same_chain || (doubted && task->from.signed_)
                              ? task->from.serial_add
                              : next_serial_add(task, bench);
    if (task->same_chain || task->to.others || !conf->dnssec.other_signers_count)
        return true;
    task->to.others = signer__others_read(
        &conf->dnssec, gtm_compiled_zone(task->compiled, task->index), task->to.keys, ret_lacks);
    return task->to.others || task->spared || fail(task, ret_lacks);
}

/* Returns true if what was saved is whole under that version, and task->to.signed_ has it. */
static bool resume_with(struct signer__task *task, const struct signer__bench *bench,
                        struct dns_frozen *frozen)
{
    struct signer__bench alone = *bench;
    struct dns_frozen *wanted = task->frozen;
    alone.lent = NULL;
    task->frozen = frozen;
    bool whole = chain_and_sign(task, &alone) && !dns_signed_info(task->to.signed_)->missing;
    task->frozen = wanted;
    if (whole)
        return true;
    dns_signed_unref(task->to.signed_);
    task->to.signed_ = NULL;
    gtm_diags_fini(&task->diags);
    return false;
}

/* The serial rises each day and with each version, and its SOA needs a new signature. A start that
 * cannot make one goes on with the serial that it had, if all is saved for that. */
static bool resume(struct signer__task *task, const struct signer__bench *bench)
{
    struct dns_zone_info zone;
    uint32_t today = task->to.serial_add;
    if (!task->load || task->dry || !today)
        return false;
    if (!task->lender)
        load(task, bench);
    if (!task->lender ||
        (!bench->lent && !gtm_trust_doubts(gtm_trust_judge(
                             &bench->trust, dns_signed_info(task->lender)->newest_s))))
        return false;
    dns_zone_info(gtm_compiled_zone(task->compiled, task->index), &zone);
    task->to.serial_add = signer__serial_add(conf_of(task), task->to.keys,
                                             dns_signed_soa_made_s(task->lender, zone.apex));
    uint64_t version = signer__version_saved(bench->folder, conf_of(task)->name);
    struct dns_frozen *had = version != dns_frozen_version(task->frozen)
                                 ? dns_frozen_new(version, DNS_FROZEN_UNFIT, 0, NULL)
                                 : NULL;
    bool resumed = (had && resume_with(task, bench, had)) ||
                   (task->to.serial_add != today && resume_with(task, bench, task->frozen));
    dns_frozen_unref(had);
    if (!resumed)
        task->to.serial_add = today;
    return resumed;
}

static bool work(struct signer__task *task, const struct signer__bench *bench)
{
    struct gtm_error err = {0}, lacks = {0};
    if (bench->stop && atomic_load(bench->stop)) {
        gtm_error_set(&err, GTM_ESTATE, "gtmd stops");
        return fail(task, &err);
    }
    if (!task->same_chain && !fits(task))
        return false;
    if (!task->to.ahead)
        task->to.ahead = gtm_compiled_variants(task->compiled, task->index, &err);
    if (!task->to.ahead)
        return fail(task, &err);
    if (!take_outside(task, bench, &lacks))
        return false;
    task->same = task->same_zone && task->from.ahead &&
                 signer__others_same(task->from.others, task->to.others) &&
                 task->from.serial_add == task->to.serial_add &&
                 dns_variants_print(task->from.ahead) == dns_variants_print(task->to.ahead);
    if (task->same)
        return true;
    bool fine = resume(task, bench) || chain_and_sign(task, bench);
    if (lacks.code)
        signer__keep_error(&task->lacks, &lacks);
    return fine;
}

void signer__task_work(struct signer__task *task, const struct signer__bench *bench)
{
    task->failed = !work(task, bench);
}

void signer__task_fini(struct signer__task *task)
{
    gtm_compiled_unref(task->compiled);
    signer__made_fini(&task->from);
    signer__made_fini(&task->to);
    dns_signed_unref(task->lender);
    dns_frozen_unref(task->frozen);
    gtm_diags_fini(&task->diags);
    gtm_free(task->lacks);
    gtm_free(task->not_loaded);
    gtm_free(task->not_saved);
    signer__zone_unref(task->zone);
    *task = (struct signer__task){0};
}

void gtm_signing_check(struct gtm_compiled *compiled, struct gtm_diags *diags)
{
    const struct gtm_intent *intent = gtm_compiled_intent(compiled);
    for (size_t z = 0; z < intent->zones_count; z++) {
        if (!intent->zones[z].dnssec.sign || gtm_compiled_placeholder(compiled, z))
            continue;
        struct signer__task task = {.compiled = gtm_compiled_ref(compiled),
                                    .index = z,
                                    .recipe = signer__recipe_of(&intent->zones[z].dnssec),
                                    .dry = true};
        /* What a kept zone needs depends on its keys. */
        if (!task.recipe.keep || !intent->zones[z].names_count)
            signer__task_work(&task, &(struct signer__bench){0});
        gtm_free(gtm_diags_move(&task.diags, diags));
        signer__task_fini(&task);
    }
}

void gtm_signing_check_zone(struct dns_zone *zone, const struct gtm_dnssec *conf,
                            struct gtm_diags *diags)
{
    struct signer__recipe recipe = signer__recipe_of(conf);
    const struct dns_chain_spec spec = {.zone = zone, .denial = recipe.denial, .keep = recipe.keep};
    (void)dns_chain_check(&spec, diags); /* an error in diags is the verdict */
}
