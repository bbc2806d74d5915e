/* SPDX-License-Identifier: Apache-2.0
 *
 * DNSKEY records in a text (RFC 1035 5.1, RFC 4034 2.2). See key.h.
 */
#include "dns/key/key_int.h"
#include "gtm/base/base64.h"
#include "gtm/base/text.h"

#include <string.h>
#include <strings.h>

struct word {
    const char *at;
    size_t len; /* 0: the record has ended */
};

struct reader {
    const uint8_t *zone;
    const char *at, *end;
    unsigned line, open;       /* brackets */
    struct word owner, origin; /* the last ones that were written */
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

bool dns__key_base64(const char *text, size_t len, uint8_t *out, size_t cap, size_t *ret_len)
{
    return gtm_base64_read_spaced(text, len, out, cap, ret_len) == GTM_OK && *ret_len > 0;
}

/* Stops before the line end that ends a record. */
static void skip_blanks(struct reader *in)
{
    for (bool comment = false; in->at < in->end; in->at++) {
        char c = *in->at;

        if (c == '\n' && in->open) {
            in->line++;
            comment = false;
        } else if (c != '\n' && (comment || c == ';')) {
            comment = true;
        } else if (c == '(') {
            in->open++;
        } else if (c == ')') {
            in->open -= in->open > 0;
        } else if (!is_blank(c)) {
            return;
        }
    }
}

static struct word next_word(struct reader *in)
{
    skip_blanks(in);
    const char *from = in->at;

    for (bool quoted = false; in->at < in->end && *in->at != '\n'; in->at++) {
        char c = *in->at;

        if (c == '\\' && in->at + 1 < in->end && in->at[1] != '\n')
            in->at++;
        else if (c == '"')
            quoted = !quoted;
        else if (!quoted && (is_blank(c) || c == ';' || c == '(' || c == ')'))
            break;
    }
    return (struct word){from, (size_t)(in->at - from)};
}

static bool is(struct word word, const char *text)
{
    return word.len == strlen(text) && strncasecmp(word.at, text, word.len) == 0;
}

/* -1: no number up to max. */
static int number(struct word word, int max)
{
    int value = word.len ? 0 : -1;

    for (size_t i = 0; i < word.len; i++) {
        if (word.at[i] < '0' || word.at[i] > '9')
            return -1;
        value = value * 10 + word.at[i] - '0';
        if (value > max)
            return -1;
    }
    return value;
}

/* Reads up to the rdata. false: this is no DNSKEY record. */
static bool find_rdata(struct reader *in)
{
    struct reader ahead = *in;
    bool has_owner = !is_blank(*in->at);

    /* dig +short prints rdata alone. */
    if (number(next_word(&ahead), UINT16_MAX) >= 0 && is(next_word(&ahead), "3") &&
        number(next_word(&ahead), UINT8_MAX) >= 0)
        return true;
    struct word word = next_word(in);

    if (is(word, "$ORIGIN"))
        in->origin = next_word(in);
    if (word.len == 0 || word.at[0] == '$')
        return false;
    if (has_owner) {
        in->owner = word;
        word = next_word(in);
    }
    for (int i = 0;
         i < 2 && word.len && (is(word, "IN") || (word.at[0] >= '0' && word.at[0] <= '9')); i++)
        word = next_word(in);
    return is(word, "DNSKEY");
}

static int check_owner(const struct reader *in, struct gtm_error *err)
{
    uint8_t origin[DNS_NAME_MAX], owner[DNS_NAME_MAX];
    char has[DNS_NAME_TEXT_MAX], wanted[DNS_NAME_TEXT_MAX];
    size_t len = 0;

    if (in->owner.len == 0)
        return 0;
    dns_name_lower(in->zone, origin);
    if (in->origin.len &&
        dns_name_parse(in->origin.at, in->origin.len, NULL, origin, &len, NULL) != 0)
        return gtm_error_set(err, GTM_EPARSE,
                             "the $ORIGIN before this DNSKEY record is no domain name");
    /* Without an $ORIGIN, a forgotten final dot is no other zone. */
    bool relative = in->origin.len || is(in->owner, "@");

    if (dns_name_parse(in->owner.at, in->owner.len, relative ? origin : NULL, owner, &len, NULL) !=
        0)
        return gtm_error_set(err, GTM_EPARSE, "the owner of the DNSKEY record is no domain name");
    if (dns_name_equal(owner, in->zone))
        return 0;
    return gtm_error_set(err, GTM_EINVAL,
                         "this is a key of %s, not of %s: take the files of that zone",
                         dns_name_text(owner, has), dns_name_text(in->zone, wanted));
}

static int read_rdata(struct reader *in, uint8_t rdata[DNS_KEY_RDATA_MAX], size_t *ret_len,
                      struct gtm_error *err)
{
    char text[2 * DNS_KEY_RDATA_MAX];
    int flags = number(next_word(in), UINT16_MAX);
    int protocol = number(next_word(in), UINT8_MAX);
    struct word word = next_word(in);
    int algorithm = number(word, UINT8_MAX);
    size_t len = 0;

    if (algorithm < 0)
        algorithm = dns__algorithm_by_name(word.at, word.len);
    if (flags < 0 || protocol < 0 || algorithm < 0)
        return gtm_error_set(
            err, GTM_EPARSE,
            "a DNSKEY record begins with flags, protocol and algorithm, like 257 3 13");
    for (word = next_word(in); word.len && word.len <= sizeof text - len; word = next_word(in)) {
        memcpy(text + len, word.at, word.len);
        len += word.len;
    }
    if (word.len ||
        !dns__key_base64(text, len, rdata + DNS__KEY_HEAD, DNS_KEY_RDATA_MAX - DNS__KEY_HEAD, &len))
        return gtm_error_set(err, GTM_EPARSE,
                             "the key in the DNSKEY record is no base64 of at most %d octets: see "
                             "whether it was copied whole",
                             DNS_KEY_RDATA_MAX - DNS__KEY_HEAD);
    rdata[0] = (uint8_t)(flags >> 8);
    rdata[1] = (uint8_t)flags;
    rdata[2] = (uint8_t)protocol;
    rdata[3] = (uint8_t)algorithm;
    *ret_len = DNS__KEY_HEAD + len;
    return 0;
}

static int read_records(struct reader *in, dns_key_record_fn *fn, void *ctx, struct gtm_error *err)
{
    bool found = false;

    for (; in->at < in->end; in->at += in->at < in->end, in->line++) {
        uint8_t rdata[DNS_KEY_RDATA_MAX];
        unsigned line = in->line;
        size_t len = 0;
        int rc = 0;

        if (find_rdata(in)) {
            found = true;
            rc = check_owner(in, err);
            rc = rc ? rc : read_rdata(in, rdata, &len, err);
        }
        while (next_word(in).len)
            continue;
        if (rc == 0 && in->open)
            rc = gtm_error_set(err, GTM_EPARSE,
                               "a ( is not closed: see whether the text was copied whole");
        if (rc == 0 && len)
            rc = fn(ctx, rdata, len, err);
        if (rc != 0 && err)
            err->line = line;
        if (rc != 0)
            return rc;
    }
    if (found)
        return 0;
    return gtm_error_set(
        err, GTM_ENOTFOUND,
        "there is no DNSKEY record: a K*.key file has one, and so has what dig prints for DNSKEY");
}

int dns__key_text_open(struct gtm_text *clean, const char *text, size_t len, size_t *ret_len,
                       struct gtm_error *err)
{
    if (len > DNS_KEY_TEXT_MAX)
        return gtm_error_set(err, GTM_ELIMIT,
                             "%zu octets are too many for keys: at most %d are read", len,
                             DNS_KEY_TEXT_MAX);
    int rc = gtm_text_open(clean, text, len, err);

    if (rc != 0)
        return rc;
    if (gtm_text_own(clean) != 0)
        return gtm_error_set(err, GTM_ENOMEM, "no memory to read a key");
    *ret_len = gtm_glyph_fold(clean->own, clean->len);
    return 0;
}

int dns_key_records(const uint8_t *zone, const char *text, size_t len, dns_key_record_fn *fn,
                    void *ctx, struct gtm_error *err)
{
    struct gtm_text clean = {0};
    int rc = dns__key_text_open(&clean, text, len, &len, err);

    if (rc == 0) {
        struct reader in = {.zone = zone, .at = clean.own, .end = clean.own + len, .line = 1};

        rc = read_records(&in, fn, ctx, err);
    }
    gtm_text_close(&clean);
    return rc;
}
