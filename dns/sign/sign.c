/* SPDX-License-Identifier: Apache-2.0
 *
 * See sign.h. Here a pass is set up, held against the limits, and summed up. A whole pass makes
 * each key's `main` anew; a quick one shares it, and adds newly drawn sets to `recent`.
 * After an edit of the chain, a pass makes `main` from what has changed, and shares `recent`.
 */
#include "dns/sign/sign_int.h"

#include "gtm/base/mem.h"

#include <string.h>

#define RECENT_S    3600   /* sets that are no longer drawn stay so long: health may flap */
#define RECENT_SIGS 200000 /* may always stay; more only if main has as many */
#define COUNTS      256

static const struct dns__sigs no_sigs;

/* ---- limits ---- */

struct census {
    const struct dns__pass *pass;
    size_t ahead, drawn;
    struct count {
        uint32_t slot;
        uint16_t type;
        size_t ahead, drawn;
    } counts[COUNTS]; /* many names have the same slot */
};

static size_t sets_of(const struct dns_variants *variants, const struct dns_to_sign *what)
{
    size_t count = 0, found = 0;
    const struct dns_rrset *sets = variants ? dns_variants_of(variants, what->slot, &count) : NULL;

    for (size_t i = 0; i < count; i++)
        found += sets[i].type == what->type;
    return found;
}

static int count_name(void *ctx, const struct dns_to_sign *what)
{
    struct census *census = ctx;
    struct count *count = &census->counts[(what->slot * 7 + what->type) % COUNTS];

    if (count->slot != what->slot || count->type != what->type)
        *count = (struct count){what->slot, what->type, sets_of(census->pass->spec.ahead, what),
                                sets_of(census->pass->spec.drawn, what)};
    census->ahead += count->ahead;
    census->drawn += count->drawn;
    return GTM_OK;
}

static int check_sets(const struct dns__pass *pass, size_t sets, struct gtm_error *err)
{
    size_t signers = 0;

    for (size_t i = 0; i < pass->tasks_count; i++) {
        const struct dns__key_sigs *key = pass->tasks[i].own;
        signers += key->signs_zone;
        if (key->signs_zone && key->algorithm == DNS_ALG_RSASHA256 && sets > DNS_SIGN_RSA_SETS_MAX)
            return gtm_error_set(err, GTM_ELIMIT,
                                 "key %u is RSA, which signs at most %d record sets, and the zone "
                                 "has %zu or more: it takes 16 times the CPU and 3.5 times the "
                                 "memory of ECDSA; roll to an ECDSA key first",
                                 key->tag, DNS_SIGN_RSA_SETS_MAX, sets);
    }
    if (sets * signers > DNS_SIGN_MAX)
        return gtm_error_set(err, GTM_ELIMIT,
                             "the zone needs %zu signatures or more, and may have %d: each dynamic "
                             "name has one for each endpoint that it can answer; give the names "
                             "fewer endpoints, let them be CNAMEs of a few, or split the zone",
                             sets * signers, DNS_SIGN_MAX);
    return GTM_OK;
}

/* ---- setting up ---- */

static uint64_t made_with(const struct dns_sign_spec *spec)
{
    uint64_t print = spec->no_pen;

    for (size_t i = 0; spec->keys && i < spec->keys->count; i++) {
        const struct dns_keyset_key *key = &spec->keys->keys[i];
        const struct dns_key_info *info = dns_key_info(key->key);
        const bool does[] = {key->signs_keys, key->signs_zone, info->can_sign};
        print = dns__sigs_hash(print + spec->keys->step, info->ds, sizeof(info->ds));
        print = dns__sigs_hash(print, does, sizeof(does));
    }
    return print;
}

static uint64_t main_print(const struct dns_signed *signed_)
{
    uint64_t print = 0;

    for (size_t i = 0; signed_ && i < signed_->keys_count; i++)
        print = dns__mix64(print + dns__sigs_print(&signed_->keys[i].main));
    return print;
}

static bool all_can_sign(const struct dns_keyset *keys)
{
    for (size_t i = 0; keys && i < keys->count; i++)
        if ((keys->keys[i].signs_keys || keys->keys[i].signs_zone) &&
            !dns_key_info(keys->keys[i].key)->can_sign)
            return false;
    return true;
}

/* If its chain were the spec's. */
static bool main_is_good(const struct dns_sign_spec *spec)
{
    const struct dns_signed *was = spec->previous;

    if (!was || was->made_with != made_with(spec))
        return false;
    if (spec->saved && (was->info.missing || !all_can_sign(spec->keys)) &&
        main_print(spec->saved) != was->lent_print)
        return false;
    if (spec->no_pen)
        return true;
    bool ended = was->info.signatures && spec->now_s >= was->info.first_end_s;
    bool due = was->info.renew_s && spec->now_s >= was->info.renew_s;
    return !ended && !(spec->renew && due) && spec->now_s + DNS__AHEAD_MAX_S >= was->newest_pass_s;
}

static void add_source(struct dns__task *task, const struct dns__sigs *table, bool foreign)
{
    task->sources[task->sources_count++] = (struct dns__source){table, foreign};
}

static void add_sources(struct dns__task *task, const struct dns__key_sigs *from, bool foreign)
{
    if (!from)
        return;
    add_source(task, &from->main, foreign);
    add_source(task, &from->recent, foreign);
}

static int add_task(struct dns__pass *pass, const struct dns_keyset_key *key)
{
    const struct dns_key_info *info = dns_key_info(key->key);
    struct dns__task *task = &pass->tasks[pass->tasks_count++];
    struct dns__key_sigs *own = &pass->out->keys[pass->out->keys_count++];
    const struct dns__key_sigs *saved = dns__signed_key(pass->spec.saved, info->ds);

    *own = (struct dns__key_sigs){.tag = info->tag,
                                  .algorithm = info->algorithm,
                                  .signs_keys = key->signs_keys,
                                  .signs_zone = key->signs_zone};
    memcpy(own->ds, info->ds, sizeof(own->ds));
    own->main.sig_bytes = own->recent.sig_bytes = sizeof(struct dns__sig) + info->signature_bytes;
    if (saved && saved->main.sig_bytes != own->main.sig_bytes)
        saved = NULL;
    task->key = key->key;
    task->own = own;
    task->was = dns__signed_key(pass->spec.previous, info->ds);
    task->can_make = info->can_sign && !pass->spec.no_pen;
    task->out = pass->quick ? &own->recent : &own->main;
    if (pass->quick) {
        add_source(task, &task->was->recent, false);
        add_sources(task, saved, !info->can_sign);
        return dns__sigs_share(&own->main, &task->was->main);
    }
    if (pass->edits) {
        add_source(task, &task->was->main, false);
        int rc = dns__sigs_share(&own->recent, &task->was->recent);
        return rc ? rc : dns__task_begin(task);
    }
    /* Without the secret what comes from elsewhere is the newer; and so its memory is shared. */
    bool saved_first = !info->can_sign || !task->was || task->was->main.count == 0;
    add_sources(task, saved_first ? saved : NULL, !info->can_sign);
    add_sources(task, task->was, false);
    add_sources(task, saved_first ? NULL : saved, false);
    if (task->sources_count == 0)
        add_source(task, &no_sigs, false);
    return dns__task_begin(task);
}

static int print_drawn(struct dns_signed *out, const struct dns_variants *drawn)
{
    size_t slots = drawn ? dns_variants_slots(drawn) : 0;

    out->drawn_prints = gtm_calloc(slots + 1, sizeof(*out->drawn_prints));
    if (!out->drawn_prints)
        return GTM_ENOMEM;
    out->slots = slots;
    for (uint32_t slot = 0; slot < slots; slot++) {
        size_t count;
        const struct dns_rrset *sets = dns_variants_of(drawn, slot, &count);
        for (size_t i = 0; i < count; i++)
            out->drawn_prints[slot] += dns__mix64(sets[i].key);
    }
    return GTM_OK;
}

static int set_up(struct dns__pass *pass)
{
    const struct dns_keyset *keys = pass->spec.keys;

    pass->links = dns_chain_info(pass->spec.chain)->links;
    pass->blocks = (pass->links + DNS__BLOCK_LINKS - 1) / DNS__BLOCK_LINKS;
    pass->block_lacks = gtm_calloc(pass->blocks + 1, sizeof(*pass->block_lacks));
    pass->out = dns__signed_new();
    if (!pass->out || !pass->block_lacks)
        return GTM_ENOMEM;
    pass->out->chain = dns_chain_ref(pass->spec.chain);
    int rc = print_drawn(pass->out, pass->spec.drawn);
    for (size_t i = 0; rc == GTM_OK && keys && i < keys->count; i++)
        if (keys->keys[i].signs_keys || keys->keys[i].signs_zone)
            rc = add_task(pass, &keys->keys[i]);
    return rc;
}

static void pass_fini(struct dns__pass *pass)
{
    for (size_t i = 0; i < pass->tasks_count; i++) {
        gtm_free(pass->tasks[i].stays);
        gtm_free(pass->tasks[i].stays_at);
    }
    gtm_free(pass->block_lacks);
    dns_signed_unref(pass->out);
}

/* ---- the pass ---- */

static bool anything_drawn_anew(const struct dns__pass *pass)
{
    for (uint32_t slot = 0; slot < pass->out->slots; slot++)
        if (dns__slot_is_drawn_anew(pass, slot))
            return true;
    return false;
}

static size_t lacking(const struct dns__task *task)
{
    size_t count = 0;

    for (size_t i = 0; i < DNS__SHARDS_MAX; i++)
        count += task->lacks[i];
    return count;
}

static bool recent_overflows(const struct dns__pass *pass)
{
    for (size_t i = 0; i < pass->tasks_count; i++) {
        const struct dns__task *task = &pass->tasks[i];
        size_t count = task->was->recent.count + lacking(task), in_main = task->was->main.count;
        if (count > task->was->recent.count &&
            ((count > RECENT_SIGS && count > in_main) || check_sets(pass, in_main + count, NULL)))
            return true;
    }
    return false;
}

/* Drawn sets follow health, so they are never a reason to refuse: singles answer for them. */
static int survey_within_limits(struct dns__pass *pass, struct gtm_error *lacks)
{
    struct census census = {.pass = pass};
    int rc = dns_chain_walk(pass->spec.chain, 0, pass->links, true, count_name, &census);

    if (rc == GTM_OK)
        rc = check_sets(pass, census.ahead, &pass->err);
    if (rc)
        return rc;
    pass->with_drawn =
        census.drawn && check_sets(pass, 2 * pass->links + census.ahead + census.drawn, lacks) == 0;
    if (census.drawn && !pass->with_drawn) {
        gtm_error_wrap(lacks, "single records are answered in place of sets of several");
        pass->tally.missing_drawn = census.drawn;
    }
    rc = dns__survey(pass);
    return rc ? rc : check_sets(pass, census.ahead + pass->tally.static_sets, &pass->err);
}

static void say_why(const struct dns__pass *pass, struct gtm_error *lacks)
{
    size_t missing = pass->tally.missing + pass->tally.missing_drawn;

    if (pass->tally.clashes)
        gtm_error_set(lacks, GTM_ECONFLICT,
                      "%zu record sets have the same hash as another, and are not signed: change "
                      "the name or the TTL of what was added last",
                      pass->tally.clashes);
    for (size_t i = 0; i < pass->tasks_count; i++) {
        const struct dns__task *task = &pass->tasks[i];
        if (task->failed) {
            *lacks = task->why;
            gtm_error_wrap(lacks, "key %u has failed to sign", task->own->tag);
        } else if (pass->out->info.missing && !lacks->code && !dns_key_info(task->key)->can_sign) {
            gtm_error_set(lacks, GTM_ESTATE, "key %u cannot sign on this node", task->own->tag);
        }
    }
    if (missing && !lacks->code && pass->spec.no_pen)
        gtm_error_set(lacks, GTM_ESTATE,
                      "nothing is signed while the node does not trust its clock");
}

static void work_is_due(struct dns_signed_info *info, int64_t at_s)
{
    if (info->renew_s == 0 || at_s < info->renew_s)
        info->renew_s = at_s;
}

static bool withholds(const struct dns_sign_spec *spec)
{
    const struct dns_keyset *keys = spec->keys;
    bool lacks = spec->no_pen,
         has_ds = keys && (keys->wants_no_ds || dns_chain_info(spec->chain)->kept_until_s);

    for (size_t i = 0; keys && i < keys->count; i++) {
        const struct dns_keyset_key *key = &keys->keys[i];
        lacks |= (key->signs_keys || key->signs_zone) && !dns_key_info(key->key)->can_sign;
        has_ds |= key->wants_ds;
    }
    return lacks && has_ds;
}

static void sum_up(struct dns__pass *pass)
{
    const struct dns_sign_spec *spec = &pass->spec;
    const struct dns_signed *lender = spec->previous ? spec->previous : spec->saved;
    const struct dns_signed *was = pass->quick || pass->edits ? spec->previous : NULL; /* shared */
    struct dns_signed *out = pass->out;

    /* A doubted clock may be decades off, and serial numbers are read near to a time. */
    dns__signed_sum(out, spec->no_pen && lender && lender->info.newest_s ? lender->info.newest_s
                                                                         : spec->now_s);
    out->info.step = spec->keys ? spec->keys->step : 0;
    out->info.missing = was ? was->info.missing : pass->tally.missing + pass->tally.clashes;
    out->info.missing_drawn = pass->tally.missing_drawn;
    out->info.withholds = withholds(spec);
    out->made_with = made_with(spec);
    out->lent_print = was ? was->lent_print : main_print(spec->saved);
    out->newest_pass_s = was && was->newest_pass_s > spec->now_s ? was->newest_pass_s : spec->now_s;
    for (uint32_t slot = 0; out->info.missing_drawn && slot < out->slots; slot++)
        if (dns__slot_is_drawn_anew(pass, slot))
            out->drawn_prints[slot] = 0;
    if (was && was->info.renew_s)
        work_is_due(&out->info, was->info.renew_s);
    for (size_t i = 0; i < pass->tasks_count; i++) {
        if (pass->tasks[i].failed)
            work_is_due(&out->info, spec->now_s);
        if (out->keys[i].recent.count)
            work_is_due(&out->info, spec->now_s + RECENT_S);
    }
}

/* Only a whole pass counts exactly, so it is the one that judges a zone near its limits. */
static bool edit_overflows(const struct dns__pass *pass)
{
    for (size_t i = 0; i < pass->tasks_count; i++)
        if (check_sets(pass, pass->tasks[i].was->main.count + lacking(&pass->tasks[i]), NULL))
            return true;
    return false;
}

/* GTM_ERANGE: only a whole pass will do. */
static int run(struct dns__pass *pass, struct dns_sign_report *report, struct dns_signed **ret)
{
    int rc = set_up(pass);

    if (rc)
        return rc;
    if (pass->quick && !pass->spec.previous->info.missing_drawn && !anything_drawn_anew(pass)) {
        *ret = dns_signed_ref(pass->spec.previous);
        return GTM_OK;
    }
    rc = survey_within_limits(pass, &report->lacks);
    if (rc == GTM_OK &&
        (pass->quick ? recent_overflows(pass) : pass->edits && edit_overflows(pass)))
        return GTM_ERANGE;
    for (size_t i = 0; rc == GTM_OK && i < pass->tasks_count; i++)
        rc = dns__task_lay_out(&pass->tasks[i], &pass->err);
    if (rc == GTM_OK)
        rc = dns__fill(pass);
    if (rc == GTM_OK)
        rc = dns__seal(pass);
    if (rc)
        return rc;
    if (pass->edits && (pass->tally.missing || pass->tally.clashes))
        return GTM_ERANGE;
    sum_up(pass);
    say_why(pass, &report->lacks);
    report->made = pass->tally.made;
    report->taken = pass->quick ? 0 : pass->tally.unverified;
    *ret = dns_signed_ref(pass->out);
    return GTM_OK;
}

enum extent { WHOLE = 0, QUICK, EDITS };

static int one_pass(const struct dns_sign_spec *spec, enum extent extent,
                    struct dns_sign_report *report, struct dns_signed **ret, struct gtm_error *err)
{
    struct dns__pass *pass = gtm_calloc(1, sizeof(*pass));

    *report = (struct dns_sign_report){0};
    if (!pass)
        return gtm_error_set(err, GTM_ENOMEM, "signing: %s", gtm_err_text(GTM_ENOMEM));
    pass->spec = *spec;
    pass->quick = extent == QUICK;
    if (extent == EDITS) {
        pass->edits = dns_chain_edits(spec->chain, spec->previous->chain, &pass->edits_count);
        pass->spec.drawn = NULL;
    }
    int rc = extent == EDITS && !pass->edits ? GTM_ERANGE : run(pass, report, ret);
    report->wrong = pass->wrong;
    if (rc && pass->err.code == rc)
        *err = pass->err;
    else if (rc)
        gtm_error_set(err, rc, "signing: %s", rc == GTM_ESTATE ? "stopped" : gtm_err_text(rc));
    pass_fini(pass);
    gtm_free(pass);
    return rc;
}

static int least_pass(const struct dns_sign_spec *spec, struct dns_sign_report *report,
                      struct dns_signed **ret, struct gtm_error *err)
{
    const struct dns_signed *was = spec->previous;
    struct dns_sign_spec next = *spec;
    struct dns_signed *edited = NULL;
    size_t made = 0;

    if (was && main_is_good(spec) && !was->info.missing && !spec->no_pen &&
        all_can_sign(spec->keys) && was->chain != spec->chain &&
        one_pass(spec, EDITS, report, &edited, err) == GTM_OK) {
        next.previous = edited;
        made = report->made;
    }
    int rc = next.previous && next.previous->chain == spec->chain && main_is_good(&next)
                 ? one_pass(&next, QUICK, report, ret, err)
                 : GTM_ERANGE;
    if (rc == GTM_ERANGE)
        rc = one_pass(&next, WHOLE, report, ret, err);
    report->made += made;
    dns_signed_unref(edited);
    return rc;
}

struct dns_signed *dns_sign(const struct dns_sign_spec *spec, struct dns_sign_report *ret_report,
                            struct gtm_error *err)
{
    struct dns_sign_report report;
    struct dns_signed *out = NULL;
    struct gtm_error why = {0};
    int rc = least_pass(spec, &report, &out, &why);

    if (rc == GTM_ECORRUPT) {
        struct dns_sign_spec without = *spec;
        struct gtm_error forged = why;
        uint64_t wrong = report.wrong;
        without.saved = NULL;
        rc = least_pass(&without, &report, &out, &why);
        report.lacks = forged;
        report.wrong = wrong;
    }
    if (rc || !out) {
        if (err)
            *err = why;
        return NULL;
    }
    report.kept = out->info.signatures > report.made ? out->info.signatures - report.made : 0;
    if (ret_report)
        *ret_report = report;
    return out;
}
