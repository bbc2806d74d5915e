/* SPDX-License-Identifier: Apache-2.0
 *
 * The way of a change, one after the other:
 *
 *     queue ► decide ► commit ► stored ► this node answers by it ► done
 *               ▲ └► nothing to write: is the node's copy the newest? ► done
 *               └── another node was first
 *
 * See records.h.
 */
#include "gtm/zones/records/records_int.h"

#include "dns/wire/rr.h"
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/model/schema/schema_zone.h"
#include "gtm/traffic/signer/signer.h"

#include <stdio.h>
#include <string.h>

#define INPUT_BYTES_MAX (4u << 20) /* of the names, data and notes of one change */
#define AUDIT_BYTES     3500u      /* of the sets that an audit entry spells out */
#define CANARY_LOOK_MS  20
#define RUN_MS          500 /* of each second; see rest_ms */
#define RUN_COMMITS     32u /* fewer than an audit entry has tries */

struct records__job {
    struct records__job *next;
    struct gtm_records *r;
    struct gtm_records_change change; /* all that it points to lies behind the job */
    uint8_t apex[DNS_NAME_MAX];
    gtm_records_done_fn *done;
    void *arg;
    struct records__decision decision;
    uint64_t version;                 /* that has to be answered */
    int64_t revision;                 /* of the head that it was decided by */
    uint64_t until_ms, not_before_ms; /* monotonic */
    unsigned tries;
    bool sent; /* the store owes it an answer */
};

/* --- a copy of the change --- */

static size_t text_bytes(const char *text)
{
    return text ? strlen(text) + 1 : 0;
}

static void *put(char **at, const void *data, size_t len)
{
    void *place = *at;
    if (len)
        memcpy(place, data, len);
    *at += len;
    return data ? place : NULL;
}

static struct records__job *job_new(const struct gtm_records_change *from, size_t rdatas_count,
                                    size_t bytes)
{
    struct records__job *job = gtm_calloc(1, sizeof(*job) + from->count * sizeof(*from->steps) +
                                                 rdatas_count * sizeof(struct dns_rdata) + bytes);
    if (!job)
        return NULL;
    struct gtm_records_step *steps = (struct gtm_records_step *)(void *)(job + 1);
    struct dns_rdata *rdatas = (struct dns_rdata *)(void *)(steps + from->count);
    char *at = (char *)(rdatas + rdatas_count);
    job->change = *from;
    job->change.steps = steps;
    const char **texts[] = {&job->change.zone, &job->change.owner, &job->change.who,
                            &job->change.role, &job->change.why};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        *texts[i] = put(&at, *texts[i], text_bytes(*texts[i]));
    for (size_t i = 0; i < from->count; i++) {
        const struct gtm_records_step *s = &from->steps[i];
        uint8_t *name = put(&at, s->name, s->name ? dns_name_len(s->name) : 0);
        if (name)
            dns_name_lower(name, name);
        steps[i] = *s;
        steps[i].name = name;
        steps[i].note = put(&at, s->note, text_bytes(s->note));
        steps[i].rdatas = rdatas;
        for (size_t k = 0; k < s->count; k++)
            *rdatas++ =
                (struct dns_rdata){put(&at, s->rdatas[k].data, s->rdatas[k].len), s->rdatas[k].len};
    }
    return job;
}

/* Returns the bytes that a copy needs beside steps and rdatas. */
static size_t measure(const struct gtm_records_change *c, size_t *ret_rdatas)
{
    size_t bytes = text_bytes(c->zone) + text_bytes(c->owner) + text_bytes(c->who) +
                   text_bytes(c->role) + text_bytes(c->why);
    for (size_t i = 0; i < c->count; i++) {
        const struct gtm_records_step *s = &c->steps[i];
        bytes += (s->name ? dns_name_len(s->name) : 0) + text_bytes(s->note);
        *ret_rdatas += s->count;
        for (size_t k = 0; k < s->count; k++)
            bytes += s->rdatas[k].len;
    }
    return bytes;
}

/* --- its end --- */

static uint32_t serial_of(const struct gtm_records *r, const char *zone)
{
    const struct gtm_in_force *now = r->opts.now;
    int z = now->compiled ? gtm_intent_zone(now->intent, zone) : -1;
    struct dns_zone_info info = {0};
    if (z >= 0)
        dns_zone_info(gtm_compiled_zone(now->compiled, (size_t)z), &info);
    return info.serial;
}

static void tell(struct gtm_records *r, const struct gtm_records_change *change,
                 struct records__decision *d, gtm_records_done_fn *done, void *arg)
{
    size_t count = d->end <= GTM_RECORDS_LATE ? d->count : 0;
    struct gtm_records_diff *diffs = count ? gtm_calloc(count, sizeof(*diffs)) : NULL;
    if (count && !diffs)
        records__refuse(d, GTM_RECORDS_UNAVAILABLE, "out of memory; it may have been done");
    for (size_t i = 0; diffs && i < count; i++)
        diffs[i] = (struct gtm_records_diff){d->edits[i].before ? &d->edits[i].before->is : NULL,
                                             d->edits[i].after ? &d->edits[i].after->is : NULL};
    r->ends[d->end] += !change->dry_run;
    if (!change->dry_run && (count || d->end != GTM_RECORDS_DONE))
        gtm_log(d->end == GTM_RECORDS_DONE ? GTM_LOG_DEBUG : GTM_LOG_INFO, "records",
                d->end == GTM_RECORDS_DONE ? "changed" : d->err.text,
                gtm_kv_str("zone", change->zone), gtm_kv_str("owner", change->owner),
                gtm_kv_str("end", gtm_records_end_word(d->end)));
    done(arg, &(struct gtm_records_result){.end = d->end,
                                           .err = &d->err,
                                           .step = d->step,
                                           .serial = serial_of(r, change->zone),
                                           .diffs = diffs,
                                           .diffs_count = diffs ? count : 0});
    gtm_free(diffs);
}

static void unlink_job(struct records__job **list, struct records__job *job)
{
    while (*list != job)
        list = &(*list)->next;
    *list = job->next;
    job->next = NULL;
}

static void append(struct records__job **list, struct records__job *job)
{
    while (*list)
        list = &(*list)->next;
    *list = job;
}

static void finish(struct records__job **list, struct records__job *job)
{
    unlink_job(list, job);
    job->r->waiting--;
    tell(job->r, &job->change, &job->decision, job->done, job->arg);
    records__decision_fini(&job->decision);
    gtm_free(job);
}

static void give_up(struct records__job *job, const char *why, const char *what)
{
    job->decision.step = SIZE_MAX;
    records__refuse(&job->decision, GTM_RECORDS_UNAVAILABLE, "%.380s: %s", why, what);
    finish(&job->r->queue, job);
}

static void finish_late(struct records__job *job, const char *why)
{
    records__refuse(&job->decision, GTM_RECORDS_LATE,
                    "the change is stored, but this node does not answer by it yet: %.400s", why);
    finish(&job->r->stored, job);
}

/* The store has it, or had it before. */
static void settled(struct records__job *job)
{
    struct gtm_records *r = job->r;
    if (job->decision.end != GTM_RECORDS_DONE || job->change.dry_run) {
        finish(&r->queue, job);
        return;
    }
    unlink_job(&r->queue, job);
    append(&r->stored, job);
    job->until_ms = gtm_mono_ms(r->opts.clock) + GTM_RECORDS_WAIT_MS;
    if (!r->store)
        finish_late(job, "it stops");
}

static void try_again(struct records__job *job)
{
    if (!job->r->store)
        give_up(job, "gtmd stops", "nothing was changed; try again");
    else
        job->not_before_ms =
            gtm_mono_ms(job->r->opts.clock) + gtm_backoff_ms(2, 50, job->tries++, gtm_chance());
}

/* --- the store --- */

static struct records__job *answered(void *arg)
{
    struct records__job *job = arg;
    job->sent = job->r->busy = false;
    gtm_timer_soon(job->r->look, 0);
    return job;
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct records__job *job = answered(arg);
    if (result->code == GTM_OK)
        settled(job);
    else if (result->code == GTM_ECONFLICT)
        try_again(job);
    else
        give_up(job, result->err ? result->err->text : gtm_err_text(result->code),
                "the change was not confirmed; try again, which does no harm");
}

static void on_head(void *arg, const struct gtm_store_fetched *fetched)
{
    struct records__job *job = answered(arg);
    if (fetched->code != GTM_OK)
        give_up(job, fetched->err ? fetched->err->text : gtm_err_text(fetched->code),
                "nothing was changed; try again when changes can be stored (see gtmctl problems)");
    else if ((fetched->count ? fetched->entries[0].revision : GTM_STORE_ABSENT) == job->revision)
        settled(job);
    else
        try_again(job);
}

/* One line for each set; NULL: there are none, or no memory. */
static char *spell(const struct records__decision *d, bool after)
{
    struct gtm_buf out = {0};
    size_t more = 0;
    for (size_t i = 0; i < d->count; i++) {
        const struct records__set *set = after ? d->edits[i].after : d->edits[i].before;
        char label[RECORDS__LABEL_BYTES];
        more += set && out.len > AUDIT_BYTES;
        if (!set || more)
            continue;
        gtm_buf_addf(&out, "%s%s, TTL %u, of %s:", out.len ? "\n" : "",
                     records__label(set->is.dns.name, set->is.dns.type, label), set->is.dns.ttl_s,
                     set->is.owner);
        for (size_t k = 0; k < set->is.dns.count; k++) {
            gtm_buf_adds(&out, k ? ", " : " ");
            dns_rdata_text(set->is.dns.type, &set->is.dns.rdatas[k], &out);
        }
    }
    if (more)
        gtm_buf_addf(&out, "\nand %zu more", more);
    char *text = out.len ? gtm_buf_take(&out) : NULL;
    gtm_buf_fini(&out);
    return text;
}

static int commit(struct records__job *job, const struct records__zone *z, struct gtm_error *err)
{
    struct gtm_records *r = job->r;
    const struct gtm_records_change *c = &job->change;
    char subject[RECORDS__KEY_BYTES];
    char *before = spell(&job->decision, false), *after = spell(&job->decision, true);
    snprintf(subject, sizeof(subject), "zone/%s", c->zone);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(r->opts.clock),
                                          .who = c->who ? c->who : c->owner,
                                          .role = c->role,
                                          .node = r->opts.now->node->name,
                                          .verb =
                                              c->take_over ? "record take-over" : "record change",
                                          .subject = subject,
                                          .why = c->why,
                                          .before = before,
                                          .after = after};
    job->version = (z && z->head.version > job->version ? z->head.version : job->version) + 1;
    int rc = records__commit(r,
                             &(struct records__commit){c->zone, job->apex, z, &job->decision,
                                                       &entry, job->version, on_committed, job},
                             err);
    gtm_free(before);
    gtm_free(after);
    return rc;
}

/* --- deciding --- */

static bool only_removes(const struct gtm_records_change *c)
{
    for (size_t i = 0; i < c->count; i++)
        if (c->steps[i].op == GTM_RECORDS_ADD || c->steps[i].op == GTM_RECORDS_SET)
            return false;
    return true;
}

static bool wipes(const struct gtm_records_change *c)
{
    return c->take_over && c->count == 1 && c->steps[0].op == GTM_RECORDS_CLEAR;
}

/* What is there can always be removed, whatever has become of its zone. */
static bool is_open(struct records__job *job, const struct records__zone *z)
{
    struct gtm_records *r = job->r;
    struct records__decision *d = &job->decision;
    struct gtm_error err = {0};
    bool removes = only_removes(&job->change);
    int rc = gtm_records_takes(r, job->change.zone, &err);
    if (rc != GTM_OK && !(removes && z && (records__count(z->table) || z->damage.code)))
        return records__refuse(d, rc == GTM_ENOTFOUND ? GTM_RECORDS_NO_ZONE : GTM_RECORDS_CLOSED,
                               "%s", err.text);
    if (z && z->damage.code && (!wipes(&job->change) || z->damage.code == GTM_EUNSUPPORTED))
        return records__refuse(d, GTM_RECORDS_CLOSED,
                               "the stored records of zone %.100s cannot be read (%.200s): see the "
                               "problem RecordsDamaged",
                               z->name, z->damage.text);
    return true;
}

/* A zone below answers for its names, also without a delegation in this one. */
static void refuse_of_zones_below(struct records__job *job)
{
    char zone[DNS_NAME_TEXT_MAX], label[RECORDS__LABEL_BYTES];
    struct records__decision *d = &job->decision;
    for (size_t i = 0; d->end == GTM_RECORDS_DONE && i < d->count; i++) {
        const struct dns_overlay_set *set = d->edits[i].after ? &d->edits[i].after->is.dns : NULL;
        const uint8_t *at = set ? set->name : job->apex;
        if (set && set->type == DNS_TYPE_NS) /* which may be that delegation */
            at += at[0] + 1;
        for (; !dns_name_equal(at, job->apex); at += at[0] + 1) {
            dns_name_text(at, zone);
            gtm_zone_name_settle(zone);
            if (gtm_intent_zone(job->r->opts.now->intent, zone) < 0)
                continue;
            d->step = d->edits[i].step;
            records__refuse(
                d, GTM_RECORDS_CLASH, "%.200s: zone %.200s answers for it; write it into that zone",
                records__label(d->edits[i].key->is.dns.name, d->edits[i].key->is.dns.type, label),
                zone);
            break;
        }
    }
}

static void decide(struct records__job *job, const struct records__zone *z)
{
    const struct gtm_records *r = job->r;
    int place = records__place(r, job->change.zone);
    struct records__ground ground = {
        .apex = job->apex,
        .zone = place < 0
                    ? NULL
                    : gtm_compiled_zone(gtm_compiled_under(r->opts.now->compiled), (size_t)place),
        .table = z ? z->table : NULL,
        .now_ms = gtm_wall_ms(r->opts.clock),
        .signatures_most =
            place < 0 ? UINT64_MAX
                      : gtm_signer_room(r->opts.signer, r->opts.now->compiled, (size_t)place)};
    const char *name = NULL;
    void *value = NULL;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);) {
        const struct records__zone *other = value;
        ground.other_bytes += other != z && other->table ? other->table->bytes : 0;
    }
    records__decide(&ground, &job->change, &job->decision);
    if (!only_removes(&job->change))
        refuse_of_zones_below(job);
}

/* Could what another node has written a moment ago make it end otherwise? */
static bool depends_on_store(enum gtm_records_end end)
{
    return end == GTM_RECORDS_DONE || (end >= GTM_RECORDS_NO_NAME && end <= GTM_RECORDS_HAS_SET) ||
           end == GTM_RECORDS_OF_OTHER || end == GTM_RECORDS_CLASH;
}

/* Each commit moves the head of the audit chain. While that never stands still, a node further from
 * etcd writes no entry: no drain, no step of a failover. So in a run of changes all nodes rest at
 * the same time, until the next second. A change that another node's has overtaken does not. */
static uint64_t rest_ms(const struct records__job *job)
{
    const struct gtm_records *r = job->r;
    int64_t now_ms = gtm_wall_ms(r->opts.clock), into_ms = now_ms % 1000;
    if (!r->opts.now->node->has_etcd || job->change.dry_run || job->tries ||
        now_ms / 1000 != r->run_s || r->run_commits < (into_ms < RUN_MS ? RUN_COMMITS : 2))
        return 0;
    return (uint64_t)(1000 - into_ms);
}

static void run(struct records__job *job)
{
    struct gtm_records *r = job->r;
    const struct records__zone *z = gtm_map_get(r->zones, job->change.zone);
    struct records__decision *d = &job->decision;
    struct gtm_error err = {0};
    char key[RECORDS__KEY_BYTES];
    int rc = GTM_OK;
    if (!r->opts.acts(r->opts.ctx) || (z && z->dirty)) {
        try_again(job);
        return;
    }
    uint64_t wait_ms = rest_ms(job);
    if (wait_ms) {
        job->not_before_ms = gtm_mono_ms(r->opts.clock) + wait_ms;
        return;
    }
    records__decision_fini(d);
    d->step = SIZE_MAX;
    if (is_open(job, z))
        decide(job, z);
    job->version = z && z->table ? z->table->overlay.version : 0;
    job->revision = z ? z->revision : GTM_STORE_ABSENT;
    records__key(job->change.zone, RECORDS__HEAD, key);
    if (d->end == GTM_RECORDS_DONE && !job->change.dry_run && (d->count || (z && z->damage.code))) {
        rc = commit(job, z, &err);
    } else if (r->opts.now->node->has_etcd && depends_on_store(d->end)) {
        rc = gtm_store_fetch(r->store, key, NULL, 1, on_head, job);
    } else {
        settled(job);
        return;
    }
    job->sent = r->busy = rc == GTM_OK;
    if (rc != GTM_OK)
        give_up(job, err.code ? err.text : gtm_err_text(rc), "nothing was changed; try again");
}

/* --- the module's side --- */

static const char *why_behind(const struct gtm_records *r, const char *zone)
{
    int place = records__place(r, zone);
    const char *fault = place >= 0 ? r->opts.fault(r->opts.ctx, (size_t)place) : NULL;
    return fault ? fault : "it is busy with its zones";
}

void records__work(struct gtm_records *r)
{
    uint64_t now_ms = gtm_mono_ms(r->opts.clock);
    for (struct records__job *job = r->queue, *next; job; job = next) {
        next = job->next;
        if (!job->sent && now_ms >= job->until_ms)
            give_up(job, "the change has waited too long for its turn, or to be stored",
                    "nothing was changed; try again");
    }
    /* One in each turn of the loop. */
    if (r->queue && !r->busy && now_ms >= r->queue->not_before_ms)
        run(r->queue);
    if (r->queue && !r->busy)
        gtm_timer_soon(r->look,
                       r->queue->not_before_ms > now_ms ? r->queue->not_before_ms - now_ms : 0);
    for (struct records__job *job = r->stored, *next; job; job = next) {
        next = job->next;
        if (records__answered(r, job->change.zone, job->version))
            finish(&r->stored, job);
        else if (now_ms >= job->until_ms)
            finish_late(job, why_behind(r, job->change.zone));
    }
    if (r->stored && r->opts.tried && r->opts.tried(r->opts.ctx))
        gtm_timer_soon(r->look, CANARY_LOOK_MS); /* nobody says when that has followed */
}

void records__end_all(struct gtm_records *r)
{
    for (struct records__job *job = r->queue, *next; job; job = next) {
        next = job->next;
        if (!job->sent)
            try_again(job);
    }
    for (struct records__job *job = r->stored, *next; job; job = next) {
        next = job->next;
        finish_late(job, "it stops");
    }
}

static struct records__job *take(struct gtm_records *r, const struct gtm_records_change *change,
                                 struct records__decision *d)
{
    size_t rdatas = 0, len = 0, bytes = measure(change, &rdatas);
    uint8_t apex[DNS_NAME_MAX];
    struct records__job *job = NULL;
    if (dns_name_parse(change->zone, strlen(change->zone), NULL, apex, &len, &d->err) != GTM_OK)
        records__refuse(d, GTM_RECORDS_NO_ZONE, "%.200s is no name of a zone", change->zone);
    else if (change->count > GTM_RECORDS_STEPS_MAX ||
             bytes + rdatas * sizeof(struct dns_rdata) > INPUT_BYTES_MAX)
        records__refuse(d, GTM_RECORDS_TOO_MUCH,
                        "a change has at most %u steps and %u KiB: make several of it",
                        GTM_RECORDS_STEPS_MAX, GTM_RECORDS_CHANGE_BYTES >> 10);
    else if (!r->store)
        records__refuse(d, GTM_RECORDS_UNAVAILABLE, "gtmd starts or stops: try again");
    else if (r->waiting >= GTM_RECORDS_WAITING_MAX)
        records__refuse(d, GTM_RECORDS_UNAVAILABLE, "%u changes wait already: try again",
                        GTM_RECORDS_WAITING_MAX);
    else if (!(job = job_new(change, rdatas, bytes)))
        records__refuse(d, GTM_RECORDS_UNAVAILABLE, "out of memory: try again");
    else
        dns_name_lower(apex, job->apex);
    return job;
}

void gtm_records_change(struct gtm_records *r, const struct gtm_records_change *change,
                        gtm_records_done_fn *done, void *arg)
{
    struct records__decision refusal = {.step = SIZE_MAX};
    struct records__job *job = take(r, change, &refusal);
    if (!job) {
        tell(r, change, &refusal, done, arg);
        return;
    }
    job->r = r;
    job->done = done;
    job->arg = arg;
    job->until_ms = gtm_mono_ms(r->opts.clock) + GTM_RECORDS_WAIT_MS;
    r->waiting++;
    append(&r->queue, job);
    gtm_timer_soon(r->look, 0);
}
