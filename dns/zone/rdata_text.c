/* SPDX-License-Identifier: Apache-2.0
 *
 * One record's data, by the reader of zone files: what that refuses is refused. See overlay.h.
 */
#include "dns/wire/rr.h"
#include "dns/zone/overlay.h"
#include "dns/zone/zone_text.h"
#include "dns/zone/zonefile.h"
#include "dns/zone/zonefile_rdata.h"
#include "gtm/base/hex.h"

#include <string.h>

static const uint8_t root[1] = {0};

static int take(void *ctx, const struct dns_record *record)
{
    gtm_buf_add(ctx, record->rdata, record->rdlen);
    return 0;
}

int dns_rdata_parse(uint16_t type, const char *text, const uint8_t *origin, struct gtm_buf *out,
                    struct gtm_error *err)
{
    struct gtm_buf line = {0};
    struct gtm_diags diags = {0};
    struct gtm_error first = {0};
    for (const char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' && *c != '\t')
            return gtm_error_set(err, GTM_EPARSE,
                                 "it has a line break or another control character: write \\%03u",
                                 (unsigned)*c);
    gtm_buf_addf(&line, "@ 0 IN TYPE%u %s\n", type, text);
    int rc = line.failed
                 ? GTM_ENOMEM
                 : dns_zonefile_parse(&(struct dns_zonefile_opts){.path = "", .origin = origin},
                                      line.data, line.len, take, out, &diags);
    gtm_diags_first(&diags, &first);
    gtm_diags_fini(&diags);
    gtm_buf_fini(&line);
    if (rc == GTM_ENOMEM || out->failed)
        return gtm_error_nomem(err);
    return rc ? gtm_error_set(err, GTM_EPARSE, "%s", first.text) : GTM_OK;
}

static void add_generic(const struct dns_rdata *rdata, struct gtm_buf *out)
{
    gtm_buf_addf(out, "\\# %u%s", rdata->len, rdata->len ? " " : "");
    for (size_t i = 0; i < rdata->len; i++) {
        char digits[3];
        gtm_hex(&rdata->data[i], 1, digits);
        gtm_buf_add(out, digits, 2);
    }
}

/* 0: the text is these octets. */
static int reads_back(uint16_t type, const char *text, const struct dns_rdata *rdata,
                      struct gtm_error *err)
{
    struct gtm_buf wire = {0};
    int rc = dns_rdata_parse(type, text, root, &wire, err);
    if (rc == GTM_OK &&
        (wire.len != rdata->len || (wire.len && memcmp(wire.data, rdata->data, wire.len) != 0)))
        rc = gtm_error_set(err, GTM_EPARSE, "its octets are not those of the type");
    gtm_buf_fini(&wire);
    return rc;
}

static bool are_strings(const struct dns_rdata *rdata)
{
    size_t at = 0;
    while (at < rdata->len)
        at += rdata->data[at] + 1u;
    return at > 0 && at == rdata->len;
}

int dns_rdata_check(uint16_t type, const struct dns_rdata *rdata, struct gtm_error *err)
{
    struct gtm_buf text = {0};
    /* Most records: a start reads all that there are. */
    if ((type == DNS_TYPE_A && rdata->len == 4) || (type == DNS_TYPE_AAAA && rdata->len == 16) ||
        (type == DNS_TYPE_TXT && are_strings(rdata)) ||
        (type == DNS_TYPE_CNAME && rdata->len &&
         dns_name_check(rdata->data, rdata->len) == rdata->len))
        return GTM_OK;
    add_generic(rdata, &text);
    int rc = text.failed ? gtm_error_nomem(err) : reads_back(type, text.data, rdata, err);
    gtm_buf_fini(&text);
    return rc;
}

void dns_rdata_text(uint16_t type, const struct dns_rdata *rdata, struct gtm_buf *out)
{
    struct gtm_buf text = {0};
    bool plain = dns__text_plain(&text, type, rdata->data, rdata->len) && !text.failed && text.data;
    const char *tab = plain ? strchr(text.data, '\t') : NULL;
    if (tab && reads_back(type, tab + 1, rdata, NULL) == GTM_OK)
        gtm_buf_adds(out, tab + 1);
    else
        add_generic(rdata, out);
    gtm_buf_fini(&text);
}

bool dns_rdata_same(uint16_t type, const struct dns_rdata *a, const struct dns_rdata *b)
{
    unsigned at = 0, at_b = 0;
    if (a->len != b->len || a->len == 0)
        return a->len == b->len;
    unsigned names = dns_rdata_names(type, a->data, a->len, &at);
    if (names != dns_rdata_names(type, b->data, b->len, &at_b) || names == 0)
        return memcmp(a->data, b->data, a->len) == 0;
    if (at != at_b || memcmp(a->data, b->data, at) != 0)
        return false;
    for (; names > 0; names--) {
        if (!dns_name_equal(a->data + at, b->data + at))
            return false;
        at += (unsigned)dns_name_len(a->data + at);
    }
    return memcmp(a->data + at, b->data + at, a->len - at) == 0;
}

bool dns_type_parse(const char *text, uint16_t *ret_type)
{
    return dns__type_parse(text, strlen(text), ret_type);
}
