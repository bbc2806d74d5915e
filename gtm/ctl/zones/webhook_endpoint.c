/* SPDX-License-Identifier: Apache-2.0
 *
 * One endpoint in its one spelling: every target goes through its wire form. See webhook.h.
 */
#include "gtm/ctl/zones/webhook.h"

#include "dns/zone/overlay.h"
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"

#include <string.h>
#include <strings.h>

#define STRING_MAX 255   /* octets of one string of a TXT record */
#define TARGET_MAX 65535 /* bytes of its text */
#define REPLACED   "\xef\xbf\xbd"

struct ctl_endpoint_type {
    const char *word;
    enum { WORDS, WORDS_NO_DOT, ZONE_FILE, STRINGS } form;
};
static const struct ctl_endpoint_type types[] = {
    {"A", WORDS},         {"AAAA", WORDS},       {"CNAME", WORDS_NO_DOT},
    {"MX", WORDS_NO_DOT}, {"NAPTR", ZONE_FILE},  {"NS", WORDS_NO_DOT},
    {"SRV", WORDS},       {"PTR", WORDS_NO_DOT}, {"TXT", STRINGS}};
static const uint8_t root[1] = {0};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Nothing that a zone file would take for a comment, an escape or its origin. */
static bool is_plain(const char *text, const char *also)
{
    for (const char *c = text; *c != 0; c++)
        if ((unsigned char)*c < 0x80 && !is_digit(*c) && !(*c >= 'a' && *c <= 'z') &&
            !(*c >= 'A' && *c <= 'Z') && strchr(".-_*/", *c) == NULL && strchr(also, *c) == NULL)
            return false;
    return text[0] != 0;
}

static void lower(char *text)
{
    for (char *c = text; *c != 0; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
}

int ctl_endpoint_name(const char *text, char out[DNS_NAME_TEXT_MAX], struct gtm_error *err)
{
    uint8_t wire[DNS_NAME_MAX];
    size_t len = 0;

    if (is_plain(text, "")) {
        if (dns_name_parse(text, strlen(text), NULL, wire, &len, err) != GTM_OK)
            return GTM_EPARSE;
        dns_name_text(wire, out);
        out[strlen(out) - 1] = 0;
        lower(out);
        if (is_plain(out, ""))
            return GTM_OK;
    }
    return gtm_error_set(err, GTM_EPARSE,
                         "a name may contain only letters, digits, dots, '-', '_' and '*'");
}

/* --- TXT --- */

static void add_strings(struct gtm_buf *wire, const char *text, size_t len)
{
    size_t at = 0;

    do {
        size_t n = len - at < STRING_MAX ? len - at : STRING_MAX;
        gtm_buf_addc(wire, (char)n);
        gtm_buf_add(wire, text + at, n);
        at += n;
    } while (at < len);
}

/* From behind an opening quote to behind the closing one; NULL: it is no such string. */
static const char *unquote(const char *c, struct gtm_buf *out)
{
    for (; *c != '"'; c++) {
        int octet = (unsigned char)*c;
        if (*c == '\\' && is_digit(c[1]) && is_digit(c[2]) && is_digit(c[3])) {
            octet = (c[1] - '0') * 100 + (c[2] - '0') * 10 + (c[3] - '0');
            c += 3;
        } else if (*c == '\\') {
            octet = (unsigned char)*++c;
        }
        if (*c == 0 || octet > UINT8_MAX)
            return NULL;
        gtm_buf_addc(out, (char)octet);
    }
    return c + 1;
}

/* Quoted strings, of any length; anything else is the text itself. */
static void txt_wire(const char *text, struct gtm_buf *wire)
{
    struct gtm_buf one = {0};
    const char *c = text;
    bool failed = false;

    while (c != NULL && *c == '"') {
        gtm_buf_clear(&one);
        c = unquote(c + 1, &one);
        failed |= one.failed;
        add_strings(wire, one.data != NULL ? one.data : "", one.len);
        c = c != NULL ? c + strspn(c, " ") : NULL;
    }
    if (c == NULL || c == text || *c != 0) {
        gtm_buf_clear(wire);
        add_strings(wire, text, strlen(text));
    }
    wire->failed |= failed;
    gtm_buf_fini(&one);
}

/* What was parted for its length is joined: external-dns reads an ownership record as one. */
static void txt_target(const struct dns_rdata *rdata, bool ascii, struct gtm_buf *out)
{
    size_t before = 0;

    gtm_buf_clear(out);
    gtm_buf_addc(out, '"');
    for (size_t at = 0; at < rdata->len; at += before + 1) {
        if (at > 0 && (before < STRING_MAX || rdata->data[at] == 0))
            gtm_buf_adds(out, "\" \"");
        before = rdata->data[at];
        for (size_t i = at + 1; i <= at + before && i < rdata->len; i++) {
            uint8_t c = rdata->data[i];
            if (c == '"' || c == '\\')
                gtm_buf_addc(out, '\\');
            if (c < ' ' || c == 0x7f || (ascii && c > 0x7f))
                gtm_buf_addf(out, "\\%03u", c);
            else
                gtm_buf_addc(out, (char)c);
        }
    }
    gtm_buf_addc(out, '"');
}

/* --- records --- */

/* Would it come back as it is through JSON, and be taken? */
static bool is_text(const struct gtm_buf *text)
{
    size_t at = 0, len = 1;

    for (; at < text->len && len > 0; at += len)
        len = gtm_utf8_len(text->data + at, text->len - at);
    return at == text->len && strstr(text->data, REPLACED) == NULL;
}

static void spell(const struct ctl_endpoint *e, uint16_t type, const struct dns_rdata *rdata,
                  struct gtm_buf *target, struct gtm_buf *data)
{
    dns_rdata_text(type, rdata, data);
    if (data->failed)
        return;
    if (e->kind->form == STRINGS) {
        txt_target(rdata, false, target);
        if (!target->failed && !is_text(target))
            txt_target(rdata, true, target);
        return;
    }
    if (e->kind->form != ZONE_FILE)
        lower(data->data);
    bool dot = e->kind->form == WORDS_NO_DOT && data->len > 1 && data->data[data->len - 1] == '.' &&
               data->data[data->len - 2] != ' ';
    gtm_buf_add(target, data->data, data->len - dot);
}

/* Takes the two texts, unless the endpoint has the record. */
static int insert(struct ctl_endpoint *e, struct gtm_buf *target, struct gtm_buf *data,
                  struct gtm_error *err)
{
    size_t at = 0;

    if (target->failed || data->failed || target->data == NULL)
        return gtm_error_nomem(err);
    while (at < e->count && strcmp(e->records[at].target, target->data) < 0)
        at++;
    if (at < e->count && strcmp(e->records[at].target, target->data) == 0)
        return GTM_OK;
    if (e->count == CTL_WEBHOOK_TARGETS_MAX)
        return gtm_error_set(err, GTM_ELIMIT, "a set has at most %d targets",
                             CTL_WEBHOOK_TARGETS_MAX);
    memmove(&e->records[at + 1], &e->records[at], (e->count++ - at) * sizeof(e->records[0]));
    e->records[at].target = gtm_buf_take(target);
    e->records[at].data = gtm_buf_take(data);
    return GTM_OK;
}

static int wire_of(const struct ctl_endpoint *e, uint16_t type, const char *target,
                   struct gtm_buf *wire, struct gtm_error *err)
{
    if (strlen(target) > TARGET_MAX)
        return gtm_error_set(err, GTM_ELIMIT, "it is longer than a record can be");
    if (strstr(target, REPLACED) != NULL)
        return gtm_error_set(err, GTM_EPARSE, "it has a NUL, or is not UTF-8");
    if (e->kind->form == STRINGS) {
        txt_wire(target, wire);
        return wire->failed ? gtm_error_nomem(err) : GTM_OK;
    }
    if (e->kind->form != ZONE_FILE && !is_plain(target, " :"))
        return gtm_error_set(err, GTM_EPARSE, "it is not valid data for type %s", e->type);
    return dns_rdata_parse(type, target, root, wire, err);
}

static int add_record(struct ctl_endpoint *e, const char *text, bool of_gtmd, struct gtm_error *err)
{
    struct gtm_buf wire = {0}, target = {0}, data = {0};
    uint16_t type = 0;

    (void)dns_type_parse(e->type, &type);
    int rc = of_gtmd ? dns_rdata_parse(type, text, root, &wire, err)
                     : wire_of(e, type, text, &wire, err);
    if (rc == GTM_OK && wire.len > UINT16_MAX)
        rc = gtm_error_set(err, GTM_ELIMIT, "it is longer than a record can be");
    if (rc == GTM_OK) {
        spell(e, type, &(struct dns_rdata){(const uint8_t *)wire.data, (uint16_t)wire.len}, &target,
              &data);
        rc = insert(e, &target, &data, err);
    }
    if (rc != GTM_OK)
        gtm_error_wrap(err, "target '%.80s'", text);
    gtm_buf_fini(&wire);
    gtm_buf_fini(&target);
    gtm_buf_fini(&data);
    return rc;
}

static int fill(struct ctl_endpoint *e, const char *name, const char *type,
                const struct gtm_json *texts, bool of_gtmd, struct gtm_error *err)
{
    int rc = ctl_endpoint_name(name, e->name, err);

    if (rc != GTM_OK)
        return rc;
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (strcasecmp(types[i].word, type) == 0)
            e->kind = &types[i];
    if (e->kind == NULL)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "the types are A, AAAA, CNAME, MX, NAPTR, NS, PTR, SRV and TXT; put "
                             "others into the zone file");
    e->type = e->kind->word;
    if (gtm_json_type(texts) != GTM_JSON_ARRAY || gtm_json_first(texts) == NULL)
        return gtm_error_set(err, GTM_EPARSE, "it has no targets");
    for (const struct gtm_json *one = gtm_json_first(texts); one != NULL && rc == GTM_OK;
         one = gtm_json_next(one))
        rc = gtm_json_as_str(one) != NULL
                 ? add_record(e, gtm_json_as_str(one), of_gtmd, err)
                 : gtm_error_set(err, GTM_EPARSE, "a target is not a string");
    return rc;
}

int ctl_endpoint_read(const struct gtm_json *json, struct ctl_endpoint *ret, struct gtm_error *err)
{
    const char *identifier = gtm_json_str(json, "setIdentifier", "");
    int64_t ttl_s = gtm_json_i64(json, "recordTTL", 0);

    *ret = (struct ctl_endpoint){.ttl_s = ttl_s > 0 ? ttl_s : CTL_WEBHOOK_TTL_S};
    if (identifier[0] != 0)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "it has the set identifier '%.80s', but a name has one set of a type; "
                             "remove the identifier, or steer the name with a policy",
                             identifier);
    return fill(ret, gtm_json_str(json, "dnsName", ""), gtm_json_str(json, "recordType", ""),
                gtm_json_get(json, "targets"), false, err);
}

int ctl_endpoint_of_set(const struct gtm_json *set, struct ctl_endpoint *ret, struct gtm_error *err)
{
    *ret = (struct ctl_endpoint){.ttl_s = gtm_json_i64(set, "ttl_seconds", 0)};
    return fill(ret, gtm_json_str(set, "name", ""), gtm_json_str(set, "type", ""),
                gtm_json_get(set, "data"), true, err);
}

void ctl_endpoint_append(struct gtm_json *list, const struct ctl_endpoint *endpoint,
                         const struct gtm_json *labels)
{
    struct gtm_json *one = gtm_json_append_object(list);

    gtm_json_add_str(one, "dnsName", endpoint->name);
    struct gtm_json *targets = gtm_json_add_array(one, "targets");
    for (size_t i = 0; i < endpoint->count; i++)
        gtm_json_append_str(targets, endpoint->records[i].target);
    gtm_json_add_str(one, "recordType", endpoint->type);
    gtm_json_add_i64(one, "recordTTL", endpoint->ttl_s);
    if (gtm_json_type(labels) == GTM_JSON_OBJECT && gtm_json_first(labels) != NULL)
        gtm_json_add(one, "labels", gtm_json_copy(labels));
}

void ctl_endpoint_fini(struct ctl_endpoint *endpoint)
{
    for (size_t i = 0; i < endpoint->count; i++) {
        gtm_free(endpoint->records[i].target);
        gtm_free(endpoint->records[i].data);
    }
    endpoint->count = 0;
}
