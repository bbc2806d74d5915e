/* SPDX-License-Identifier: Apache-2.0
 *
 * Zone files in the forms in which people save and paste them: the same records as from the clean
 * file, with a warning where a character was not what it looked like.
 */
#include "dns/zone/zonefile.h"
#include "gtm/base/buf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(s) (s), sizeof(s) - 1

static const uint8_t origin[] = "\7example\3com";

static int print_record(void *ctx, const struct dns_record *r)
{
    struct gtm_buf *buf = ctx;
    char text[DNS_NAME_TEXT_MAX];
    gtm_buf_addf(buf, "%s %u ", dns_name_text(r->owner, text), r->type);
    gtm_buf_add(buf, r->rdata, r->rdlen);
    gtm_buf_addc(buf, '\n');
    return buf->failed;
}

/* Rdata may hold zero octets. */
static void assert_has(const struct gtm_buf *buf, const char *text)
{
    assert_non_null(memmem(buf->data, buf->len, text, strlen(text)));
}

static int run(const char *text, size_t len, struct gtm_buf *records, struct gtm_diags *diags)
{
    struct dns_zonefile_opts opts = {.origin = origin};
    gtm_buf_clear(records);
    gtm_diags_fini(diags);
    int rc = dns_zonefile_parse(&opts, text, len, print_record, records, diags);
    gtm_buf_adds(records, "");
    return rc;
}

static void all_forms_are_the_same_zone(void **state)
{
    static const char plain[] = "www 60 TXT \"a b\"\n  TXT c ; x\n";
    static const struct {
        const char *text;
        size_t len;
        unsigned line, col; /* of a warning */
    } forms[] = {
        {TEXT("www 60 TXT \"a b\"\r\n  TXT c ; x\r\n"), 0, 0},
        {TEXT("www 60 TXT \"a b\"\r  TXT c ; x\r"), 0, 0},
        {TEXT("\xff\xfew\0w\0w\0 \0"
              "6\0"
              "0\0 \0T\0X\0T\0 \0\"\0"
              "a\0 \0"
              "b\0\"\0\n\0 \0T\0X\0T\0 "
              "\0"
              "c\0"),
         0, 0},
        {TEXT("www\xc2\xa0"
              "60 TXT \"a b\"\n\xc2\xa0\xc2\xa0TXT c\n"),
         1, 4},
        {TEXT("\xef\xbb\xbfwww 60 TXT \"a b\"\n  T\xe2\x80\x8bXT c ; \xc2\xa0\n"), 2, 4},
    };
    struct gtm_buf want = {0}, got = {0};
    struct gtm_diags diags = {0};
    assert_int_equal(run(TEXT(plain), &want, &diags), GTM_OK);
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        assert_int_equal(run(forms[i].text, forms[i].len, &got, &diags), GTM_OK);
        assert_int_equal(got.len, want.len);
        assert_memory_equal(got.data, want.data, want.len);
        assert_int_equal(diags.count, forms[i].line ? 1 : 0);
        if (diags.count == 0)
            continue;
        assert_int_equal(diags.items[0].severity, GTM_SEV_WARNING);
        assert_int_equal(diags.items[0].line, forms[i].line);
        assert_int_equal(diags.items[0].col, forms[i].col);
    }
    gtm_buf_fini(&want);
    gtm_buf_fini(&got);
    gtm_diags_fini(&diags);
}

/* Places behind what was left out or folded are those of the file. */
static void places_stay_right(void **state)
{
    struct gtm_buf got = {0};
    struct gtm_diags diags = {0};
    assert_int_equal(run(TEXT("w\xe2\x80\x8bww\xc2\xa0"
                              "60 A x\n"),
                         &got, &diags),
                     GTM_EPARSE);
    assert_int_equal(diags.count, 3);
    assert_int_equal(diags.items[2].col, 11);
    gtm_buf_fini(&got);
    gtm_diags_fini(&diags);
}

static void what_is_quoted_stays(void **state)
{
    static const char text[] = "a 1 TXT \"x\xc2\xa0\\\"\xe2\x80\x8by\" \\\xc2\xa0z\n";
    struct gtm_buf got = {0};
    struct gtm_diags diags = {0};
    assert_int_equal(run(TEXT(text), &got, &diags), GTM_OK);
    assert_int_equal(diags.count, 0);
    assert_has(&got, "x\xc2\xa0\"\xe2\x80\x8by");
    assert_has(&got, "\xc2\xa0z");
    gtm_buf_fini(&got);
    gtm_diags_fini(&diags);
}

static void typographic_quotes_are_told(void **state)
{
    struct gtm_buf got = {0};
    struct gtm_diags diags = {0};
    assert_int_equal(run(TEXT("a 1 TXT \xe2\x80\x9cv=spf1 -all\xe2\x80\x9d\n"), &got, &diags),
                     GTM_OK);
    assert_int_equal(diags.count, 1);
    assert_int_equal(diags.items[0].col, 9);
    assert_non_null(strstr(diags.items[0].text, "quotes nothing"));
    gtm_buf_fini(&got);
    gtm_diags_fini(&diags);
}

static void names_are_served_as_clients_ask(void **state)
{
    struct gtm_buf got = {0};
    struct gtm_diags diags = {0};
    static const char text[] =
        "m\xc3\xbcnchen 1 CNAME k\xc3\xb6ln\nk\xc3\xb6ln 1 TXT \"k\xc3\xb6ln\"\n"
        "\xe2\x98\x95 1 TXT x\nB\xc3\xbcro._ipp._tcp 1 TXT y\n";
    assert_int_equal(run(TEXT(text), &got, &diags), GTM_OK);
    assert_has(&got, "xn--mnchen-3ya.example.com. 5 \013xn--kln-sna\7example");
    assert_has(&got, "xn--kln-sna.example.com. 16 \5k\xc3\xb6ln");
    assert_has(&got, "\\226\\152\\149.example.com. 16 \1x"); /* as it ever was */
    assert_has(&got, "B\\195\\188ro._ipp._tcp.example.com. 16 \1y");
    assert_int_equal(diags.count, 2);
    assert_non_null(strstr(diags.items[0].text, "xn--mnchen-3ya"));
    assert_int_equal(diags.items[1].line, 3);
    gtm_buf_fini(&got);
    gtm_diags_fini(&diags);
}

static void slips_get_a_warning(void **state)
{
    static const struct {
        const char *line;
        unsigned col;
        const char *says;
    } slips[] = {
        {"_sip._tls.@ 60 SRV 1 1 443 sip.example.net.", 1, "whole name"},
        {"@.example.com. 60 A 192.0.2.1", 1, "whole name"},
        {"www.example.com 60 A 192.0.2.1", 1, "www.example.com.example.com.: is a final dot"},
        {"Example.COM 60 MX 1 mail.example.net.", 1, "final dot"},
        {"#old 60 A 192.0.2.1", 1, "semicolon"},
        {"//old 60 A 192.0.2.1", 1, "semicolon"},
        {"*www 60 A 192.0.2.1", 1, "wildcard"},
        {"web* 60 A 192.0.2.1", 1, "wildcard"},
        {"a.*.b 60 A 192.0.2.1", 1, "wildcard"},
        {"IN 60 A 192.0.2.1", 1, "previous owner"},
        {"3600 IN A 192.0.2.1", 1, "previous owner"},
        {"$ORIGIN eu.example.com", 9, "eu.example.com.example.com."},
        {"$ORIGIN us.example.com.\n$ORIGIN eu.example.com", 9, "final dot"},
        {"@ 60 SOA ns1 me@example.com. 1 1 1 1 1", 14, "mailbox"},
        {"@ 60 SOA ns1.example.com me 1 1 1 1 1", 10, "ns1.example.com.example.com."},
        {"@ 60 SOA ns1 me.example.com 1 1 1 1 1", 14, "me.example.com.example.com."},
        {"@ 60 MX 1 192.0.2.1.", 11, "an address"},
        {"a 60 CNAME https://example.net.", 12, "colon"},
        {"@ 60 TXT v=spf1 mx include:spf.example.net -all", 17, "without blanks"},
        {"@ 60 SPF v=spf1 -all", 17, "without blanks"},
        {"_dmarc 60 TXT v=DMARC1; p=reject", 15, "ends there"},
        {"@ 60 TXT \"x\" # why", 14, "comment"},
        {"@ 60 TXT 'token'", 10, "single quotes"},
        {"@ 60 TXT \"\\\"token\\\"\"", 10, "inner quotes"},
        {"@ 60 TXT \"v=spf1\" \"mx\"", 19, "SPF"},
        {"@ 60 TXT \"v=spf1 mx\" \"include:example.net -all\"", 22, "SPF"},
    };
    static const char meant[] =
        "$TTL 60\n@ A 192.0.2.1\n* A 192.0.2.1\n*.a A 192.0.2.1\na.\\*.b A 192.0.2.1\n"
        "a\\@b A 192.0.2.1\nwww.example.com.example.com. A 192.0.2.1\nmyexample.com A 192.0.2.1\n"
        "in A 192.0.2.1\nIN IN A 192.0.2.1\n404 A 192.0.2.1\n0 A 192.0.2.1\n300 60 A 192.0.2.1\n"
        "t TXT word ; a comment\nt TXT word;a comment\nt TXT \"a\" \"b\"\nt TXT ( abc\n def )\n"
        "t TXT \\# 2 0141\nt TXT \"v=spf1 mx \" \"-all\"\nt TXT \"v=spf1 inclu\" "
        "\"de:example.net\"\n"
        "t TXT \"say \\\"x\\\"\"\nt TXT \"\"\nm MX 0 .\n$GENERATE 1-2 t$ TXT a b\n$ORIGIN eu\n"
        "$ORIGIN .\nexample.com A 192.0.2.1";
    struct gtm_buf got = {0}, text = {0};
    struct gtm_diags diags = {0};
    for (size_t i = 0; i < sizeof(slips) / sizeof(slips[0]); i++) {
        gtm_buf_clear(&text);
        gtm_buf_addf(&text, "$TTL 60\n%s", slips[i].line);
        assert_int_equal(run(text.data, text.len, &got, &diags), GTM_OK);
        if (diags.count != 1 || diags.items[0].col != slips[i].col ||
            !strstr(diags.items[0].text, slips[i].says))
            fail_msg("%s: %s", slips[i].line, diags.count ? diags.items[0].text : "no warning");
    }
    assert_int_equal(run(TEXT(meant), &got, &diags), GTM_OK);
    if (diags.count)
        fail_msg("line %u: %s", diags.items[0].line, diags.items[0].text);
    gtm_buf_fini(&got);
    gtm_buf_fini(&text);
    gtm_diags_fini(&diags);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_forms_are_the_same_zone),
        cmocka_unit_test(places_stay_right),
        cmocka_unit_test(what_is_quoted_stays),
        cmocka_unit_test(typographic_quotes_are_told),
        cmocka_unit_test(names_are_served_as_clients_ask),
        cmocka_unit_test(slips_get_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
