/* SPDX-License-Identifier: Apache-2.0
 *
 * What a client is answered, for explain: asks dns_answer on the published view exactly as a
 * resolver would with a client subnet, and reads the reply. Control thread. The reply is our own,
 * but its bounds are checked all the same.
 */
#include "dns/wire/record.h"
#include "gtm/base/hex.h"
#include "gtm/traffic/publish/explain_int.h"

#include <ldns/ldns.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define QUERY_BYTES   600
#define OPTION_ECS    8  /* RFC 7871 */
#define OPTION_EDE    15 /* RFC 8914 */
#define RR_HEAD_BYTES 10 /* type, class, TTL, rdlength */

static size_t write_query(const struct gtm__explain *x, size_t qname_len, bool dnssec_ok,
                          uint8_t out[QUERY_BYTES])
{
    unsigned octets = (x->query->prefix_len + 7) / 8;
    memset(out, 0, QUERY_BYTES);
    dns_put16(out + 4, 1);  /* one question */
    dns_put16(out + 10, 1); /* OPT */
    memcpy(out + 12, x->qname, qname_len);
    uint8_t *p = out + 12 + qname_len;
    dns_put16(p, x->query->type);
    dns_put16(p + 2, DNS_CLASS_IN);
    p += 4;
    *p++ = 0; /* root: OPT's owner */
    dns_put16(p, DNS_TYPE_OPT);
    dns_put16(p + 2, DNS_UDP_PAYLOAD_MAX);
    p[6] = dnssec_ok ? 0x80 : 0;
    dns_put16(p + 8, (uint16_t)(8 + octets));
    p += 10;
    dns_put16(p, OPTION_ECS);
    dns_put16(p + 2, (uint16_t)(4 + octets));
    dns_put16(p + 4, x->query->family == 4 ? 1 : 2);
    p[6] = (uint8_t)x->query->prefix_len;
    memcpy(p + 8, x->addr, octets);
    return (size_t)(p + 8 + octets - out);
}

static struct dns_counters ask(struct gtm__explain *x, size_t qname_len, bool dnssec_ok)
{
    uint8_t packet[QUERY_BYTES];
    size_t len = write_query(x, qname_len, dnssec_ok, packet);
    struct dns_client client = {.family = x->from_family, .proto = DNS_PROTO_TCP};
    struct dns_answerer answerer = {.rand = {{0}}};
    memcpy(client.addr, x->from, sizeof(client.addr));
    /* A seed of its own for each view: a weighted answer is one of those that clients get. */
    dns_answerer_init(&answerer, x->pub->info.revision);
    x->reply_len =
        dns_answer(&answerer, x->pub->view, &client, packet, len, x->reply, DNS_MESSAGE_MAX);
    return answerer.counters;
}

void gtm__explain_ask(struct gtm__explain *x, size_t qname_len)
{
    (void)ask(x, qname_len, false);
}

/* ---- reading the reply: it is our own, but bounds are checked all the same ---- */

/* Uncompresses the name at *at; moves *at behind it. False when it is malformed. */
static bool read_name(const struct gtm__explain *x, size_t *at, uint8_t out[DNS_NAME_MAX])
{
    size_t len, taken = dns_wire_name(x->reply, x->reply_len, *at, out, &len);
    *at += taken;
    return taken > 0;
}

struct record {
    uint8_t owner[DNS_NAME_MAX];
    uint16_t type, rdlen;
    uint32_t ttl;
    size_t start, rdata; /* places in the reply */
};

static bool read_record(const struct gtm__explain *x, size_t *at, struct record *ret)
{
    ret->start = *at;
    if (!read_name(x, at, ret->owner) || *at + RR_HEAD_BYTES > x->reply_len)
        return false;
    const uint8_t *p = x->reply + *at;
    ret->type = dns_get16(p);
    ret->ttl = dns_get32(p + 4);
    ret->rdlen = dns_get16(p + 8);
    ret->rdata = *at + RR_HEAD_BYTES;
    *at = ret->rdata + ret->rdlen;
    return *at <= x->reply_len;
}

bool gtm__explain_is_readable(const struct gtm__explain *x)
{
    struct record r;
    size_t at = 12;
    if (x->reply_len < at || !read_name(x, &at, r.owner))
        return false;
    unsigned left =
        dns_get16(x->reply + 6) + (unsigned)dns_get16(x->reply + 8) + dns_get16(x->reply + 10);
    for (at += 4; left > 0 && read_record(x, &at, &r);)
        left--;
    return left == 0 && at <= x->reply_len;
}

const char *gtm__explain_type(uint16_t type, char out[16])
{
    static const struct {
        uint16_t type;
        const char *text;
    } known[] = {{DNS_TYPE_A, "A"},         {DNS_TYPE_AAAA, "AAAA"},     {DNS_TYPE_CNAME, "CNAME"},
                 {DNS_TYPE_NS, "NS"},       {DNS_TYPE_SOA, "SOA"},       {DNS_TYPE_PTR, "PTR"},
                 {DNS_TYPE_MX, "MX"},       {DNS_TYPE_TXT, "TXT"},       {DNS_TYPE_SRV, "SRV"},
                 {DNS_TYPE_DNAME, "DNAME"}, {DNS_TYPE_SVCB, "SVCB"},     {DNS_TYPE_HTTPS, "HTTPS"},
                 {DNS_TYPE_DS, "DS"},       {DNS_TYPE_DNSKEY, "DNSKEY"}, {DNS_TYPE_NSEC, "NSEC"},
                 {DNS_TYPE_NSEC3, "NSEC3"}, {DNS_TYPE_ANY, "ANY"}};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        if (known[i].type == type)
            return known[i].text;
    snprintf(out, 16, "TYPE%u", type); /* RFC 3597 5 */
    return out;
}

static const char *rcode_text(unsigned rcode, char out[16])
{
    static const char *const words[] = {"NOERROR",  "FORMERR", "SERVFAIL",
                                        "NXDOMAIN", "NOTIMP",  "REFUSED"};
    if (rcode < sizeof(words) / sizeof(words[0]))
        return words[rcode];
    snprintf(out, 16, "RCODE%u", rcode);
    return out;
}

/* The rdata as in a zone file; what ldns cannot read as RFC 3597 5 does: \# length hex. */
static void add_rdata(const struct gtm__explain *x, const struct record *r, struct gtm_json *out)
{
    ldns_rr *rr = NULL;
    size_t at = r->start;
    char *line = NULL;
    if (ldns_wire2rr(&rr, x->reply, x->reply_len, &at, LDNS_SECTION_ANSWER) == LDNS_STATUS_OK)
        line = ldns_rr2str(rr);
    char *text = line;
    for (int tabs = 0; text && tabs < 4; tabs++) { /* owner, TTL, class, type */
        text = strchr(text, '\t');
        text = text ? text + 1 : NULL;
    }
    struct gtm_buf shown = {0};
    if (text) {
        gtm_buf_add(&shown, text, strcspn(text, "\n"));
        while (shown.len > 0 && shown.data[shown.len - 1] == ' ')
            shown.data[--shown.len] = '\0';
    } else {
        gtm_buf_addf(&shown, "\\# %u ", r->rdlen);
        gtm_hex_add(&shown, x->reply + r->rdata, r->rdlen);
    }
    gtm_json_add_str(out, "data", shown.data ? shown.data : "");
    gtm_buf_fini(&shown);
    ldns_rr_free(rr);
    free(line); /* lint: libc free - ldns allocated it */
}

/* The answer section; follows CNAMEs from the question's name in x->qname. */
static bool add_answers(struct gtm__explain *x, size_t *at, unsigned count, struct gtm_json *out)
{
    struct gtm_json *records = gtm_json_add_array(out, "records");
    for (unsigned i = 0, followed = 0; i < count; i++) {
        struct record r;
        char name[DNS_NAME_TEXT_MAX], type[16];
        if (!read_record(x, at, &r))
            return false;
        struct gtm_json *one = gtm_json_append_object(records);
        gtm_json_add_str(one, "name", dns_name_text(r.owner, name));
        gtm_json_add_str(one, "type", gtm__explain_type(r.type, type));
        gtm_json_add_i64(one, "ttl_seconds", r.ttl);
        add_rdata(x, &r, one);
        size_t target = r.rdata;
        if (r.type == DNS_TYPE_CNAME && x->query->type != DNS_TYPE_CNAME &&
            dns_name_equal(r.owner, x->qname) && followed++ < GTM__EXPLAIN_CHAIN_MAX &&
            !read_name(x, &target, x->qname))
            return false;
    }
    return true;
}

static void add_options(const struct gtm__explain *x, const struct record *opt,
                        struct gtm_json *out)
{
    const uint8_t *p = x->reply + opt->rdata, *end = p + opt->rdlen;
    while (end - p >= 4) {
        uint16_t code = dns_get16(p), len = dns_get16(p + 2);
        p += 4;
        if (len > end - p)
            return;
        if (code == OPTION_ECS && len >= 4)
            gtm_json_add_i64(out, "scope", p[3]);
        if (code == OPTION_EDE && len >= 2) {
            char text[DNS_EDE_TEXT_MAX + 1];
            struct gtm_json *ede = gtm_json_add_object(out, "extended_error");
            snprintf(text, sizeof(text), "%.*s", len - 2, (const char *)p + 2);
            gtm_json_add_i64(ede, "code", dns_get16(p));
            gtm_json_add_str(ede, "text", text);
        }
        p += len;
    }
}

bool gtm__explain_reply(struct gtm__explain *x)
{
    uint8_t name[DNS_NAME_MAX];
    char word[16];
    size_t at = 12;
    struct gtm_json *out = gtm_json_add_object(x->root, "answer");
    if (x->reply_len < 12 || !read_name(x, &at, name) || at + 4 > x->reply_len)
        return false;
    at += 4;
    gtm_json_add_str(out, "rcode", rcode_text(x->reply[3] & 15u, word));
    if (!add_answers(x, &at, dns_get16(x->reply + 6), out))
        return false;
    unsigned rest = dns_get16(x->reply + 8) + (unsigned)dns_get16(x->reply + 10);
    for (unsigned i = 0; i < rest; i++) {
        struct record r;
        if (!read_record(x, &at, &r))
            return false;
        if (r.type == DNS_TYPE_OPT)
            add_options(x, &r, out);
    }
    return true;
}

bool gtm__explain_cname(const struct gtm__explain *x, uint8_t name[DNS_NAME_MAX])
{
    uint8_t question[DNS_NAME_MAX];
    size_t at = 12;
    if (x->reply_len < 12 || !read_name(x, &at, question))
        return false;
    at += 4;
    for (unsigned i = 0, n = dns_get16(x->reply + 6); i < n; i++) {
        struct record r;
        if (!read_record(x, &at, &r))
            return false;
        size_t target = r.rdata;
        if (r.type == DNS_TYPE_CNAME && dns_name_equal(r.owner, name))
            return read_name(x, &target, name);
    }
    return false;
}

/* ---- signatures ---- */

#define RRSIG_HEAD_BYTES 18 /* RFC 4034 3.1, up to the signer's name */

static struct gtm_json *add_set(struct gtm_json *list, const uint8_t *owner, uint16_t type)
{
    char name[DNS_NAME_TEXT_MAX], word[16];
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "name", dns_name_text(owner, name));
    gtm_json_add_str(one, "type", gtm__explain_type(type, word));
    return one;
}

static void add_signature(const struct gtm__explain *x, const struct record *r,
                          struct gtm_json *list)
{
    const uint8_t *p = x->reply + r->rdata;
    uint8_t signer[DNS_NAME_MAX];
    char name[DNS_NAME_TEXT_MAX];
    size_t at = r->rdata + RRSIG_HEAD_BYTES;
    if (r->rdlen < RRSIG_HEAD_BYTES || !read_name(x, &at, signer))
        return;
    struct gtm_json *one = add_set(list, r->owner, dns_get16(p));
    gtm_json_add_str(one, "zone", dns_name_text(signer, name));
    gtm_json_add_i64(one, "key_tag", dns_get16(p + 16));
    gtm_json_add_i64(one, "algorithm", p[2]);
    gtm_json_add_time(one, "from", (int64_t)dns_get32(p + 12) * 1000);
    gtm_json_add_time(one, "until", (int64_t)dns_get32(p + 8) * 1000);
}

/* The signatures of a set follow it. Neither NS at a cut nor the CNAME of a DNAME has any. */
void gtm__explain_signatures(struct gtm__explain *x, size_t qname_len)
{
    struct dns_counters counters = ask(x, qname_len, true);
    bool lacks = counters.n[DNS_CNT_UNSIGNED] > 0, after_dname = false;
    struct record r, set = {.type = 0};
    size_t at = 12;
    if ((!lacks && !counters.n[DNS_CNT_SIGNED]) || x->reply_len < 12 || !read_name(x, &at, r.owner))
        return;
    at += 4;
    struct gtm_json *out = gtm_json_add_object(x->root, "dnssec");
    struct gtm_json *signatures = gtm_json_add_array(out, "signatures");
    struct gtm_json *missing = gtm_json_add_array(out, "missing");
    unsigned answers = dns_get16(x->reply + 6), count = answers + dns_get16(x->reply + 8);
    for (unsigned i = 0; i < count && read_record(x, &at, &r); i++) {
        if (r.type == DNS_TYPE_RRSIG) {
            add_signature(x, &r, signatures);
            set.type = 0;
        } else if (r.type != set.type || !dns_name_equal(r.owner, set.owner)) {
            if (lacks && set.type)
                add_set(missing, set.owner, set.type);
            set = r;
            if (r.type == DNS_TYPE_CNAME ? after_dname : r.type == DNS_TYPE_NS && i >= answers)
                set.type = 0;
            after_dname = r.type == DNS_TYPE_DNAME;
        }
    }
    if (lacks && set.type)
        add_set(missing, set.owner, set.type);
}
