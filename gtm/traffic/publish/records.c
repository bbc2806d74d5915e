/* SPDX-License-Identifier: Apache-2.0
 *
 * From what policies/ chose to records: addresses, and for other types rdata made of an endpoint's
 * host, addresses and the name's service parameters. First as bytes by which equal choices are
 * recognised, then as what dns/ takes. Control thread.
 *
 * An endpoint that cannot be named (CNAME and SRV need a host) is refused by the model; should one
 * come all the same, the choice answers SERVFAIL and says whose fault it is.
 */
#include "dns/wire/name.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/ever.h"

#include <stdio.h>
#include <string.h>

/* The bytes of a choice: its head, then for each option its head and lists; in words, so that all
 * is aligned for dns_option_spec to point into. */
struct spec_head {
    uint32_t outcome, ttl_s, options;
    uint8_t sticky, unforeseen, for_now, unused; /* no padding: all octets are compared */
};
struct spec_option {
    uint32_t weight, answers, count, buckets, rdata_bytes;
    uint16_t weighted, placed;
};
#define WORDS(type)      (sizeof(type) / sizeof(uint32_t))
#define WORDS_OF(octets) (((octets) + sizeof(uint32_t) - 1) / sizeof(uint32_t))
#define SRV_WEIGHT_MAX   UINT16_MAX
#define ALPN_MAX         255 /* octets of one protocol name (RFC 7301 3.1) */
#define HINT4_OCTETS     4
#define HINT6_OCTETS     16

/* RFC 9460 14.3.2 */
enum { KEY_ALPN = 1, KEY_PORT = 3, KEY_IPV4HINT = 4, KEY_IPV6HINT = 6 };

/* ---- rdata ---- */

static void add16(struct gtm_buf *out, unsigned v)
{
    uint8_t octets[2];
    dns_put16(octets, (uint16_t)v);
    gtm_buf_add(out, octets, sizeof(octets));
}

/* A host's name; NULL = the root. */
static bool add_host(struct gtm_buf *out, const char *host)
{
    static const uint8_t root[1] = {0};
    uint8_t name[DNS_NAME_MAX];
    struct gtm_error err = {0};
    size_t len = 0;
    if (!host)
        gtm_buf_add(out, root, 1);
    else if (dns_name_parse(host, strlen(host), root, name, &len, &err) == GTM_OK)
        gtm_buf_add(out, name, len);
    else
        return false;
    return true;
}

static void add_alpn(struct gtm_buf *out, const struct gtm_dynamic_name *service)
{
    size_t octets = 0;
    for (size_t i = 0; i < service->alpn_count; i++)
        octets += 1 + strnlen(service->alpn[i], ALPN_MAX);
    if (octets == 0 || octets > DNS_STEER_RDATA_MAX)
        return;
    add16(out, KEY_ALPN);
    add16(out, (unsigned)octets);
    for (size_t i = 0; i < service->alpn_count; i++) {
        size_t len = strnlen(service->alpn[i], ALPN_MAX);
        gtm_buf_addc(out, (char)len);
        gtm_buf_add(out, service->alpn[i], len);
    }
}

static void add_hints(struct gtm_buf *out, const struct gtm_endpoint *ep,
                      const struct gtm__record_form *form)
{
    if (ep->has_v4 && form->v4) {
        add16(out, KEY_IPV4HINT);
        add16(out, HINT4_OCTETS);
        gtm_buf_add(out, &ep->v4, HINT4_OCTETS);
    }
    if (ep->has_v6 && form->v6) {
        add16(out, KEY_IPV6HINT);
        add16(out, HINT6_OCTETS);
        gtm_buf_add(out, &ep->v6, HINT6_OCTETS);
    }
}

struct gtm__record_form gtm__record_form_of(const struct gtm_endpoint *ep)
{
    /* a standby counts as 1 once it is answered */
    return (struct gtm__record_form){ep->weight > 0 ? (uint16_t)ep->weight : 1, true, true};
}

bool gtm__record_rdata(const struct gtm_endpoint *ep, const struct gtm_dynamic_name *service,
                       enum dns_kind kind, const struct gtm__record_form *form, struct gtm_buf *out)
{
    if (kind == DNS_KIND_CNAME)
        return ep->host && add_host(out, ep->host);
    add16(out, service->service_priority);
    if (kind == DNS_KIND_SRV) {
        add16(out, form->weight);
        add16(out, service->service_port);
        return ep->host && add_host(out, ep->host);
    }
    if (!add_host(out, ep->host))
        return false;
    if (service->service_priority == 0)
        return true; /* AliasMode: parameters would be ignored (RFC 9460 2.4.2) */
    add_alpn(out, service);
    if (service->service_port != 0) {
        add16(out, KEY_PORT);
        add16(out, 2);
        add16(out, service->service_port);
    }
    if (!ep->resolved) /* a client finds those addresses under the host's name */
        add_hints(out, ep, form);
    return true;
}

/* A weight for SRV's 16 bits: as configured where it can be (policies count in thousandths), else
 * in proportion, and never 0 by rounding: that would mean hardly ever (RFC 2782). */
static uint16_t srv_weight(const struct policy_member *members, size_t count, size_t i)
{
    uint32_t most = 1, unit = GTM_SHARE_FULL;
    for (size_t m = 0; m < count; m++) {
        most = members[m].weight > most ? members[m].weight : most;
        if (members[m].weight % GTM_SHARE_FULL != 0)
            unit = 1;
    }
    uint64_t weight = members[i].weight / unit;
    most /= unit;
    if (most > SRV_WEIGHT_MAX)
        weight = weight * SRV_WEIGHT_MAX / most;
    return (uint16_t)(weight == 0 && members[i].weight > 0 ? 1 : weight);
}

/* Hints of the families that serve; when none does (all down, and somebody has to answer), of all.
 * In a signed zone weights stay as configured: each step of a ramp would need new signatures. */
static struct gtm__record_form form_now(const struct gtm__spec *x,
                                        const struct policy_member *members, size_t count, size_t i)
{
    const struct policy_member *m = &members[i];
    const struct gtm_endpoint *ep = &x->env->intent->pools[m->pool].endpoints[m->endpoint];
    struct gtm__record_form form = gtm__record_form_of(ep);
    if (x->kind == DNS_KIND_SRV && !x->table->signed_)
        form.weight = srv_weight(members, count, i);
    if (x->kind == DNS_KIND_SRV || x->kind == DNS_KIND_CNAME)
        return form;
    bool v4 = gtm_states_serves(x->env->states, m->pool, m->endpoint, GTM_FAMILY_V4);
    bool v6 = gtm_states_serves(x->env->states, m->pool, m->endpoint, GTM_FAMILY_V6);
    form.v4 = v4 || !v6;
    form.v6 = v6 || !v4;
    return form;
}

/* ---- the ring of a signed zone ---- */

/* Where the members of an option, which are of one pool and in its order, stand on the ring: by the
 * pool as configured, so that nobody moves when another fails. An answer is to have several
 * regions. Made of neighbours, it has them when regions take turns; made of points at equal
 * distances (`apart`), when each region is in one piece. */
static void set_places(const struct gtm_intent *intent, const struct policy_member *members,
                       size_t count, bool apart, uint32_t *ret)
{
    const struct gtm_pool *pool = &intent->pools[members[0].pool];
    uint16_t all[GTM_REGIONS_MAX] = {0}, before[GTM_REGIONS_MAX] = {0};
    for (size_t e = 0; e < pool->endpoints_count; e++)
        all[pool->endpoints[e].region]++;
    for (size_t e = 0, i = 0; i < count; i++) {
        for (; e < members[i].endpoint; e++)
            before[pool->endpoints[e].region]++;
        uint32_t region = pool->endpoints[e].region;
        uint32_t turn = (2u * before[region] + 1) * (UINT16_MAX / 2u) / all[region];
        ret[i] = apart ? region << 16 | turn : turn << 16 | region;
    }
}

/* ---- a choice as bytes ---- */

/* Room for `words` more in the scratch, to be filled; NULL without memory. They count at once. */
static void *spec_more(struct gtm__serving *state, size_t words)
{
    int rc = GTM_GROW(state->spec, state->spec_cap, state->spec_words + words);
    if (rc != GTM_OK)
        return NULL;
    state->spec_words += words;
    return &state->spec[state->spec_words - words];
}

static bool spec_add(struct gtm__serving *state, const void *data, size_t octets)
{
    size_t words = WORDS_OF(octets);
    uint32_t *at = spec_more(state, words);
    if (!at || octets == 0)
        return at != NULL;
    at[words - 1] = 0; /* what is behind the octets counts when choices are compared */
    memcpy(at, data, octets);
    return true;
}

/* The addresses of an option's members. */
static bool add_addresses(struct gtm__spec *x, const struct policy_option *o)
{
    const struct policy_member *members = &x->state->choice.members[o->first];
    const struct gtm_pool *pools = x->env->intent->pools;
    size_t octets = x->kind == DNS_KIND_A ? HINT4_OCTETS : HINT6_OCTETS;
    uint8_t *to = spec_more(x->state, WORDS_OF(o->count * octets));
    if (!to)
        return false;
    for (size_t i = 0; i < o->count; i++, to += octets) {
        const struct gtm_endpoint *ep = &pools[members[i].pool].endpoints[members[i].endpoint];
        if (x->kind == DNS_KIND_A)
            memcpy(to, &ep->v4, HINT4_OCTETS);
        else
            memcpy(to, &ep->v6, HINT6_OCTETS);
    }
    return true;
}

/* The rdata of an option's members into state->rdata, their lengths into state->rdlens. Not of
 * addresses. */
static int write_rdata(struct gtm__spec *x, const struct policy_option *o)
{
    struct gtm__serving *s = x->state;
    const struct policy_member *members = &s->choice.members[o->first];
    gtm_buf_clear(&s->rdata);
    gtm_buf_clear(&s->rdlens);
    for (size_t i = 0; i < o->count; i++) {
        const struct gtm_endpoint *ep =
            &x->env->intent->pools[members[i].pool].endpoints[members[i].endpoint];
        size_t before = s->rdata.len;
        struct gtm__record_form form = form_now(x, members, o->count, i);
        if (!gtm__record_rdata(ep, x->table->service, x->kind, &form, &s->rdata)) {
            snprintf(x->reason, sizeof(x->reason), "endpoint %s has no host name", ep->name);
            return GTM_ESTATE;
        }
        uint16_t len = (uint16_t)(s->rdata.len - before);
        gtm_buf_add(&s->rdlens, &len, sizeof(len));
    }
    return s->rdata.failed || s->rdlens.failed ? GTM_ENOMEM : GTM_OK;
}

static bool is_address(enum dns_kind kind)
{
    return kind == DNS_KIND_A || kind == DNS_KIND_AAAA;
}

static void count_option(struct gtm__serving *s)
{
    s->spec[offsetof(struct spec_head, options) / sizeof(uint32_t)]++;
}

int gtm__spec_begin_unforeseen(struct gtm__spec *x)
{
    struct spec_head head = {
        .outcome = DNS_OUTCOME_ANSWER, .ttl_s = x->table->ttl_s, .unforeseen = true};
    x->state->spec_words = 0;
    return spec_add(x->state, &head, sizeof(head)) ? GTM_OK : GTM_ENOMEM;
}

int gtm__spec_add_option(struct gtm__spec *x, const struct dns_option_spec *o)
{
    struct gtm__serving *s = x->state;
    struct spec_option head = {.weight = o->weight,
                               .answers = o->answers,
                               .count = (uint32_t)o->count,
                               .weighted = o->weights != NULL,
                               .buckets = (uint32_t)o->buckets_count,
                               .rdata_bytes =
                                   (uint32_t)o->count * (x->kind == DNS_KIND_A ? 4u : 16u)};
    count_option(s);
    return spec_add(s, &head, sizeof(head)) &&
                   (!o->weights || spec_add(s, o->weights, o->count * sizeof(*o->weights))) &&
                   spec_add(s, o->buckets, o->buckets_count * sizeof(*o->buckets)) &&
                   spec_add(s, o->rdata, head.rdata_bytes)
               ? GTM_OK
               : GTM_ENOMEM;
}

static int spec_option(struct gtm__spec *x, const struct policy_option *o)
{
    struct gtm__serving *s = x->state;
    const struct policy_member *members = &s->choice.members[o->first];
    bool weighted = false;
    if (is_address(x->kind) && gtm__option_is_resolved(x, o))
        return gtm__spec_resolved(x, o);
    count_option(s);
    for (size_t i = 1; i < o->count; i++)
        weighted |= members[i].weight != members[0].weight;
    unsigned answers = x->kind == DNS_KIND_CNAME ? 1 : o->answers;
    bool address = is_address(x->kind), signed_ = x->table->signed_;
    bool chosen = answers < o->count || signed_; /* one stands for a set that is not signed yet */
    size_t octets = x->kind == DNS_KIND_A ? HINT4_OCTETS : HINT6_OCTETS;
    int rc = address ? GTM_OK : write_rdata(x, o);
    if (rc != GTM_OK)
        return rc;
    struct spec_option head = {.weight = o->weight,
                               .answers = answers,
                               .count = (uint32_t)o->count,
                               .weighted = weighted && chosen && !o->buckets_count,
                               .placed = signed_ && answers > 1 && answers < o->count,
                               .buckets = (uint32_t)o->buckets_count,
                               .rdata_bytes =
                                   (uint32_t)(address ? o->count * octets : s->rdata.len)};
    if (!spec_add(s, &head, sizeof(head)))
        return GTM_ENOMEM;
    if (head.weighted) {
        uint32_t *weights = spec_more(s, o->count);
        for (size_t i = 0; weights && i < o->count; i++)
            weights[i] = members[i].weight;
        if (!weights)
            return GTM_ENOMEM;
    }
    if (head.placed) {
        uint32_t *places = spec_more(s, o->count);
        if (!places)
            return GTM_ENOMEM;
        set_places(x->env->intent, members, o->count, head.weighted, places);
    }
    if (head.buckets > 0 && !spec_add(s, o->buckets, o->buckets_count * sizeof(*o->buckets)))
        return GTM_ENOMEM;
    if (address)
        return add_addresses(x, o) ? GTM_OK : GTM_ENOMEM;
    return spec_add(s, s->rdlens.data, s->rdlens.len) && spec_add(s, s->rdata.data, s->rdata.len)
               ? GTM_OK
               : GTM_ENOMEM;
}

static enum dns_outcome outcome_of(enum policy_mode mode)
{
    if (mode == POLICY_NODATA)
        return DNS_OUTCOME_NODATA;
    return mode == POLICY_FAIL_CLOSED || mode == POLICY_INACTIVE ? DNS_OUTCOME_SERVFAIL
                                                                 : DNS_OUTCOME_ANSWER;
}

enum dns_outcome gtm__choice_outcome(const struct gtm__choice *choice)
{
    struct spec_head head;
    memcpy(&head, choice->spec, sizeof(head));
    return (enum dns_outcome)head.outcome;
}

/* Has the table records of the kind at other times? */
static bool has_at_times(const struct gtm__spec *x)
{
    const struct gtm_intent *intent = x->env->intent;
    if (x->table->of == GTM__TABLE_GROUP)
        return policy_group_has(&intent->groups[x->table->index], x->env->family);
    return x->table->of == GTM__TABLE_POLICY &&
           policy_has_family(intent, x->table->index, x->env->family);
}

static int spec_silent(struct gtm__spec *x, enum dns_outcome outcome, bool sticky)
{
    struct spec_head head = {.outcome = outcome,
                             .ttl_s = x->table->ttl_s,
                             .sticky = sticky,
                             .for_now = outcome == DNS_OUTCOME_NODATA && has_at_times(x)};
    x->state->spec_words = 0;
    if (!spec_add(x->state, &head, sizeof(head)))
        return GTM_ENOMEM;
    if (outcome == DNS_OUTCOME_SERVFAIL && !spec_add(x->state, x->reason, strlen(x->reason)))
        return GTM_ENOMEM;
    return GTM_OK;
}

/* The same addresses for everybody: `answers` of `count`. */
static int spec_addresses(struct gtm__spec *x, uint32_t ttl_s, const uint8_t *rdata, uint32_t count,
                          uint32_t answers, bool unforeseen)
{
    struct spec_head head = {
        .outcome = DNS_OUTCOME_ANSWER, .ttl_s = ttl_s, .options = 1, .unforeseen = unforeseen};
    struct spec_option o = {.weight = 1,
                            .answers = answers,
                            .count = count,
                            .rdata_bytes = count * (x->kind == DNS_KIND_A ? 4u : 16u)};
    x->state->spec_words = 0;
    return spec_add(x->state, &head, sizeof(head)) && spec_add(x->state, &o, sizeof(o)) &&
                   spec_add(x->state, rdata, o.rdata_bytes)
               ? GTM_OK
               : GTM_ENOMEM;
}

static int spec_fixed(struct gtm__spec *x)
{
    const struct gtm__fixed *f = x->table->fixed;
    bool mine = f->count > 0 && dns_kind_of(f->type) == (int)x->kind;
    if (!mine) {
        snprintf(x->reason, sizeof(x->reason), "%s", f->why);
        return spec_silent(x, f->why[0] ? DNS_OUTCOME_SERVFAIL : DNS_OUTCOME_NODATA, false);
    }
    return spec_addresses(x, x->table->ttl_s, f->rdata, f->count, f->count, false);
}

static int spec_group(struct gtm__spec *x)
{
    struct gtm__group_answer a;
    gtm__group_answer(x->state, x->table, x->kind, x->place, NULL, &a);
    if (a.count > 0)
        return spec_addresses(x, a.ttl_s, a.rdata, a.count,
                              a.count < GTM_ANSWERS_MAX ? a.count : GTM_ANSWERS_MAX, a.unforeseen);
    snprintf(x->reason, sizeof(x->reason), "%s", a.why);
    return spec_silent(x, a.why[0] ? DNS_OUTCOME_SERVFAIL : DNS_OUTCOME_NODATA, false);
}

int gtm__spec_write(struct gtm__spec *x)
{
    const struct policy_choice *c = &x->state->choice;
    if (x->table->of == GTM__TABLE_FIXED)
        return spec_fixed(x);
    if (x->table->of == GTM__TABLE_GROUP)
        return spec_group(x);
    bool sticky = x->env->intent->policies[x->table->index].steer == GTM_STEER_STICKY;
    enum dns_outcome outcome = outcome_of(c->mode);
    if (outcome != DNS_OUTCOME_ANSWER)
        return spec_silent(x, outcome, sticky);
    struct spec_head head = {.outcome = outcome,
                             .ttl_s = x->table->ttl_s,
                             .sticky = sticky,
                             .unforeseen = x->kind == DNS_KIND_SRV && !x->table->signed_};
    x->state->spec_words = 0;
    if (!spec_add(x->state, &head, sizeof(head)))
        return GTM_ENOMEM;
    for (size_t i = 0; i < c->options_count; i++) {
        int rc = spec_option(x, &c->options[i]);
        if (rc == GTM_ESTATE)
            return spec_silent(x, DNS_OUTCOME_SERVFAIL, sticky);
        if (rc != GTM_OK)
            return rc;
    }
    return GTM_OK;
}

/* ---- and back ---- */

static const uint32_t *read_option(const uint32_t *at, bool address, struct dns_option_spec *ret)
{
    struct spec_option o;
    memcpy(&o, at, sizeof(o));
    at += WORDS(struct spec_option);
    *ret = (struct dns_option_spec){.weight = o.weight, .answers = o.answers, .count = o.count};
    if (o.weighted) {
        ret->weights = at;
        at += o.count;
    }
    if (o.placed) {
        ret->places = at;
        at += o.count;
    }
    if (o.buckets > 0) {
        ret->buckets = (const uint16_t *)at;
        ret->buckets_count = o.buckets;
        at += WORDS_OF(o.buckets * sizeof(uint16_t));
    }
    if (!address) {
        ret->rdlens = (const uint16_t *)at;
        at += WORDS_OF(o.count * sizeof(uint16_t));
    }
    ret->rdata = (const uint8_t *)at;
    return at + WORDS_OF(o.rdata_bytes);
}

struct dns_choice *gtm__spec_choice(struct gtm__spec *x, struct gtm_error *err)
{
    struct gtm__serving *s = x->state;
    struct spec_head head;
    memcpy(&head, s->spec, sizeof(head));
    int rc = GTM_GROW(s->options, s->options_cap, head.options);
    if (rc != GTM_OK) {
        gtm_error_set(err, rc, "no memory for a choice");
        return NULL;
    }
    const uint32_t *at = s->spec + WORDS(struct spec_head);
    for (size_t i = 0; i < head.options; i++)
        at = read_option(at, is_address(x->kind), &s->options[i]);
    struct dns_choice_spec spec = {
        .type = dns_kind_type(x->kind),
        .ttl_s = head.ttl_s,
        .outcome = (enum dns_outcome)head.outcome,
        .options = s->options,
        .options_count = head.options,
        .sticky = head.sticky != 0,
        .signed_ = x->table->signed_,
        .unforeseen = head.unforeseen != 0,
        .for_now = head.for_now != 0,
        .ede_text = head.outcome == DNS_OUTCOME_SERVFAIL ? x->reason : NULL,
    };
    s->info->choices_built++;
    return dns_choice_new(&spec, err);
}
