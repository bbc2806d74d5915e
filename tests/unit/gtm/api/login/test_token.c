/* SPDX-License-Identifier: Apache-2.0
 *
 * ID tokens that are made here, each wrong in one way; and the sections of the node file.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/login/token.h"
#include "gtm/base/mem.h"

#include <cjose/cjose.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#define NOW_MS INT64_C(1000000000)
#define NODE   "node: {name: n, region: r}\ncluster_file: c.yaml\n"
#define API \
    "api: {listen: '127.0.0.1:1', advertise: 'n.example.com:1', tls: {ca: a, cert: b, key: c}}\n"
#define CLIENT "issuer: 'https://id.example.com', client_id: gtm"
#define ROLES  "roles: {admin: admins, operator: [sre, dba], viewer: [staff]}"
#define CLAIMS                                                                                   \
    "{'iss':'https://id.example.com','aud':'gtm','sub':'7','iat':1000000,'exp':1000300,'nonce':" \
    "'n','email':'Ann@Example.com','groups':['staff','sre']}"

static cjose_jwk_t *rsa, *ec, *small;
static struct login_keys *keys;
static struct gtm_person person;
static struct gtm_error err;
static struct gtm_json *userinfo;
static char *other_issuer;

/* JSON with ' for ". */
static struct gtm_json *json(const char *text)
{
    char plain[1024];
    snprintf(plain, sizeof(plain), "%s", text);
    for (char *quote = strchr(plain, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    return gtm_json_parse(plain, strlen(plain), NULL);
}

/* Takes base. A member of `changes` that is null is removed. */
static struct gtm_json *changed(struct gtm_json *base, const char *changes)
{
    struct gtm_json *all = json(changes);
    assert_non_null(all);
    for (const struct gtm_json *one = gtm_json_first(all); one; one = gtm_json_next(one)) {
        gtm_json_without(base, gtm_json_key(one));
        if (gtm_json_type(one) != GTM_JSON_NULL)
            gtm_json_add(base, gtm_json_key(one), gtm_json_copy(one));
    }
    gtm_json_free(all);
    return base;
}

static struct login_keys *set_of(const cjose_jwk_t *first, const char *changes)
{
    struct gtm_json *set = gtm_json_object(), *list = gtm_json_add_array(set, "keys");
    for (int i = 0; i < 2; i++) {
        char *text = cjose_jwk_to_json(i ? ec : first, false, NULL);
        gtm_json_append(
            list, changed(gtm_json_parse(text, strlen(text), NULL), i ? "{'kid':'ec'}" : changes));
        cjose_get_dealloc()(text);
    }
    char *text = gtm_json_print(set, false);
    struct login_keys *made = login_keys_parse(text, strlen(text), &err);
    gtm_free(text);
    gtm_json_free(set);
    return made;
}

/* The header has alg, and one more member if `name` is not NULL. The result is static. */
static char *signed_by(const cjose_jwk_t *key, const char *alg, const char *name, const char *value,
                       const char *changes)
{
    static char token[4096];
    const char *text = NULL;
    struct gtm_json *claims = changed(json(CLAIMS), changes);
    char *payload = gtm_json_print(claims, false);
    cjose_header_t *header = cjose_header_new(NULL);
    assert_true(cjose_header_set(header, "alg", alg, NULL));
    assert_true(!name || cjose_header_set(header, name, value, NULL));
    cjose_jws_t *jws = cjose_jws_sign(key, header, (uint8_t *)payload, strlen(payload), NULL);
    assert_true(jws && cjose_jws_export(jws, &text, NULL));
    snprintf(token, sizeof(token), "%s", text);
    cjose_jws_release(jws);
    cjose_header_release(header);
    gtm_free(payload);
    gtm_json_free(claims);
    return token;
}

static struct gtm_node *node_with(const char *sections, char ret_finding[512])
{
    struct gtm_diags diags = {0};
    char text[1024];
    snprintf(text, sizeof(text), NODE "%s\n", sections);
    struct gtm_node *node = gtm_node_parse("node.yaml", text, strlen(text), &diags);
    snprintf(ret_finding, 512, "%.500s", diags.count ? diags.items[0].text : "");
    gtm_diags_fini(&diags);
    return node;
}

static int check_with(const char *settings, const char *token)
{
    char sections[512], finding[512];
    snprintf(sections, sizeof(sections), API "oidc: {" CLIENT ", %s}", settings);
    struct gtm_node *node = node_with(sections, finding);
    assert_non_null(node);
    err = (struct gtm_error){0};
    struct gtm_node_oidc oidc = node->oidc;
    oidc.issuer = other_issuer ? other_issuer : oidc.issuer;
    int rc = login_token_check(
        keys, token, &(struct login_expect){&oidc, "gtm", "n", NOW_MS, userinfo}, &person, &err);
    gtm_node_free(node);
    assert_int_equal(ERR_peek_error(), 0);
    return rc;
}

static int check(const char *token)
{
    return check_with(ROLES, token);
}

static int check_with_userinfo(const char *changes, const char *answer)
{
    userinfo = json(answer);
    int rc = check(signed_by(ec, "ES256", NULL, NULL, changes));
    gtm_json_free(userinfo);
    userinfo = NULL;
    return rc;
}

static void userinfo_gives_only_what_the_token_lacks(void **state)
{
    static const char thin[] = "{'groups':null}";
    assert_int_equal(check_with_userinfo(thin, "{'sub':'7','email':'b@c','groups':['sre']}"), 0);
    assert_string_equal(person.name, "ann@example.com");
    assert_int_equal(check_with_userinfo(thin, "{'sub':'8','groups':['sre']}"), GTM_EPARSE);
    assert_int_equal(check_with_userinfo(thin, "{'groups':['sre']}"), GTM_EPARSE);
    assert_int_equal(
        check_with_userinfo(thin, "{'sub':'7','groups':['sre'],'email_verified':false}"),
        GTM_EDENIED);
    assert_int_equal(check_with_userinfo("{'groups':[]}", "{'sub':'7','groups':['sre']}"),
                     GTM_EDENIED);
}

static void only_google_may_leave_out_the_scheme(void **state)
{
    static char google[] = "https://accounts.google.com";
    assert_int_equal(check(signed_by(ec, "ES256", NULL, NULL, "{'iss':'id.example.com'}")),
                     GTM_EPARSE);
    const char *token = signed_by(ec, "ES256", NULL, NULL, "{'iss':'accounts.google.com'}");
    assert_int_equal(check(token), GTM_EPARSE);
    other_issuer = google;
    int rc = check(token);
    other_issuer = NULL;
    assert_int_equal(rc, GTM_OK);
}

static void every_accepted_algorithm_names_the_person(void **state)
{
    static const char *const algorithms[] = {"RS256", "RS512", "PS256", "ES256"};
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(check(signed_by(i < 3 ? rsa : ec, algorithms[i], NULL, NULL, "{}")), 0);
        assert_string_equal(person.name, "ann@example.com");
        assert_int_equal(person.role, GTM_USER_OPERATOR);
        assert_int_equal(person.ends_ms, 1000300000);
    }
    assert_int_equal(check(signed_by(ec, "ES256", NULL, NULL, "{'exp':9000000000}")), 0);
    assert_int_equal(person.ends_ms, NOW_MS + LOGIN_TOKEN_LIFE_MS);
}

static void each_claim_is_checked(void **state)
{
    static const struct {
        const char *changes;
        int rc;
        const char *words;
    } cases[] = {
        {"{'iss':'https://id.example.com/'}", GTM_EPARSE, "issuer"},
        {"{'iss':null}", GTM_EPARSE, "issuer"},
        {"{'aud':'gtm2'}", GTM_EPARSE, "client"},
        {"{'aud':null}", GTM_EPARSE, "client"},
        {"{'aud':{'a':'gtm'}}", GTM_EPARSE, "client"},
        {"{'aud':['gtm']}", 0, ""},
        {"{'aud':['gtm','wiki']}", GTM_EPARSE, "client"},
        {"{'aud':['wiki','gtm'],'azp':'gtm'}", 0, ""},
        {"{'azp':'wiki'}", GTM_EPARSE, "client"},
        {"{'sub':null}", GTM_EPARSE, "subject"},
        {"{'nonce':'m'}", GTM_EPARSE, "nonce"},
        {"{'nonce':null}", GTM_EPARSE, "nonce"},
        {"{'iat':999000,'exp':999941}", 0, ""},
        {"{'iat':999000,'exp':999940}", GTM_EPARSE, "expired 60 s ago"},
        {"{'iat':900000}", GTM_EPARSE, "expired"},
        {"{'iat':1000060}", 0, ""},
        {"{'iat':1000061}", GTM_EPARSE, "clocks"},
        {"{'nbf':1000061}", GTM_EPARSE, "clocks"},
        {"{'nbf':0}", 0, ""},
        {"{'nbf':1e300}", GTM_EPARSE, "when"},
        {"{'exp':null}", GTM_EPARSE, "when"},
        {"{'exp':'1000300'}", GTM_EPARSE, "when"},
        {"{'iat':null}", GTM_EPARSE, "when"},
        {"{'email':null}", GTM_EDENIED, "no claim email"},
        {"{'email':'root'}", GTM_EDENIED, "as a name"},
        {"{'email':'node/n1@example.com'}", GTM_EDENIED, "as a name"},
        {"{'email':'a\\nb@example.com'}", GTM_EDENIED, "as a name"},
        {"{'email':'0123456789012345678901234567890123456789012345678901@example.com'}",
         GTM_EDENIED, "as a name"},
        {"{'email':'o\\u0027hara+gtm@example.com'}", 0, ""},
        {"{'email_verified':false}", GTM_EDENIED, "not verified"},
        {"{'email_verified':'false'}", GTM_EDENIED, "not verified"},
        {"{'email_verified':'true'}", 0, ""},
        {"{'groups':null}", GTM_EDENIED, "no claim groups"},
        {"{'groups':null,'_claim_names':{'groups':'src1'}}", GTM_EDENIED, "too many"},
        {"{'groups':[]}", GTM_EDENIED, "none of these"},
        {"{'groups':['','SRE','sre ',['sre'],7]}", GTM_EDENIED, "none of these"},
        {"{'groups':{'a':'sre'}}", GTM_EDENIED, "none of these"},
        {"{'groups':'dba'}", 0, ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (check(signed_by(ec, "ES256", NULL, NULL, cases[i].changes)) != cases[i].rc ||
            !strstr(err.text, cases[i].words))
            fail_msg("%s: %s", cases[i].changes, err.text);
}

static void only_the_providers_signature_counts(void **state)
{
    char token[8192];
    cjose_jwk_t *other = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    cjose_jwk_t *shared = cjose_jwk_create_oct_random(256, NULL);
    assert_int_equal(check(signed_by(other, "ES256", "kid", "ec", "{}")), GTM_ENOTFOUND);
    assert_int_equal(check(signed_by(shared, "HS256", "kid", "rsa", "{}")), GTM_EPARSE);
    cjose_jwk_release(other);
    cjose_jwk_release(shared);
    assert_int_equal(check(signed_by(ec, "ES256", "kid", "ec", "{}")), 0);
    assert_int_equal(check(signed_by(ec, "ES256", "kid", "rsa", "{}")), GTM_ENOTFOUND);
    assert_int_equal(check(signed_by(ec, "ES384", "kid", "ec", "{}")), GTM_ENOTFOUND);
    assert_int_equal(check(signed_by(ec, "ES256", "crit", "b64", "{}")), GTM_EPARSE);
    assert_int_equal(check(signed_by(ec, "ES256", "typ", "at+JWT", "{}")), GTM_EPARSE);

    snprintf(token, sizeof(token), "eyJhbGciOiJub25lIn0%s", /* {"alg":"none"} */
             strchr(signed_by(ec, "ES256", NULL, NULL, "{}"), '.'));
    assert_int_equal(check(token), GTM_EPARSE);
    strrchr(token, '.')[1] = '\0';
    assert_int_equal(check(token), GTM_EPARSE);

    snprintf(token, sizeof(token), "%s",
             signed_by(rsa, "RS256", NULL, NULL, "{'groups':'admins'}"));
    char *end = strrchr(token, '.');
    snprintf(end, 1024, "%s", strrchr(signed_by(rsa, "RS256", NULL, NULL, "{}"), '.'));
    assert_int_equal(check(token), GTM_ENOTFOUND);
}

static void malformed_tokens_do_not_reach_the_library(void **state)
{
    static const char *const tokens[] = {"",
                                         "..",
                                         "e30.e30",
                                         "e30.e30.AA",
                                         "W10.e30.AA",
                                         "e30.e30.AA.AA.AA",
                                         "A===.e30.AA",
                                         "e30.\xff\xff.AA",
                                         "eyJhbGciOiJSUzI1NiJ9.e30.A==="};
    static char large[LOGIN_TOKEN_MAX + 2];
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++)
        assert_int_equal(check(tokens[i]), GTM_EPARSE);
    memset(large, 'A', sizeof(large) - 1);
    assert_int_equal(check(large), GTM_EPARSE);
    assert_non_null(strstr(err.text, "longer"));
}

static void unfit_keys_are_left_out(void **state)
{
    static const char *const unfit[] = {
        "{'use':'enc'}", "{'key_ops':['encrypt']}", "{'kty':'oct','k':'AAAA'}",  "{'n':null}",
        "{'n':'A==='}",  "{'e':'AQABAQABAQAB'}",    "{'kty':'EC','crv':'P-256'}"};
    for (size_t i = 0; i <= sizeof(unfit) / sizeof(unfit[0]); i++) {
        struct login_keys *set = i ? set_of(rsa, unfit[i - 1]) : set_of(small, "{}");
        assert_int_equal(login_keys_count(set), 1);
        login_keys_free(set);
    }
    assert_null(login_keys_parse("<html>", 6, &err));
    struct login_keys *usual = keys;
    keys = set_of(rsa, "{'alg':'PS256','e':'AQAB=='}");
    assert_int_equal(check(signed_by(rsa, "PS256", NULL, NULL, "{}")), 0);
    assert_int_equal(check(signed_by(rsa, "RS256", NULL, NULL, "{}")), GTM_ENOTFOUND);
    login_keys_free(keys);
    keys = usual;
}

static void claims_are_chosen_and_no_mapping_grants_nothing(void **state)
{
    const char *token =
        signed_by(ec, "ES256", NULL, NULL, "{'login':'Ann','realm':{'roles':['admins']}}");
    assert_int_equal(check_with(ROLES ", name_claim: login, groups_claim: /realm/roles", token), 0);
    assert_string_equal(person.name, "Ann");
    assert_int_equal(person.role, GTM_USER_ADMIN);
    assert_int_equal(check_with("session: 1h", token), GTM_EDENIED);
    assert_int_equal(check_with("roles: {admin: [], viewer: ['*']}", token), GTM_EDENIED);
}

/* Google sends no groups, so the roles list addresses. */
static void an_unverified_address_gives_no_name_and_no_role(void **state)
{
    const char *by_address =
        "name_claim: sub, groups_claim: email, roles: {admin: Ann@Example.com}";
    assert_int_equal(check_with(by_address, signed_by(ec, "ES256", NULL, NULL, "{}")), 0);
    const char *token = signed_by(ec, "ES256", NULL, NULL, "{'email_verified':false}");
    assert_int_equal(check_with(by_address, token), GTM_EDENIED);
    assert_int_equal(check_with(ROLES ", name_claim: /email", token), GTM_EDENIED);
    assert_int_equal(check_with(ROLES ", name_claim: sub", token), 0);
}

/* During a rotation, a provider publishes both keys. */
static void a_token_without_a_key_id_is_tried_with_each_key(void **state)
{
    cjose_jwk_t *next = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    struct login_keys *usual = keys;
    keys = set_of(next, "{'kid':'next'}");
    assert_int_equal(check(signed_by(next, "ES256", NULL, NULL, "{}")), 0);
    assert_int_equal(check(signed_by(ec, "ES256", NULL, NULL, "{}")), 0);
    login_keys_free(keys);
    keys = usual;
    cjose_jwk_release(next);
}

static void the_sections_say_what_is_wrong(void **state)
{
    static const struct {
        const char *sections, *finding;
        bool taken;
    } cases[] = {
        {API "oidc: {" CLIENT ", " ROLES "}", "", true},
        {API "oidc: {" CLIENT "}", "names no group", true},
        {"oidc: {" CLIENT ", " ROLES "}", "no 'api.listen'", true},
        {API "oidc: {" CLIENT ", roles: {breakglass: a}}", "breakglass", false},
        {API "oidc: {" CLIENT ", roles: {admin: ['']}}", "admin", false},
        {API "oidc: {" CLIENT ", client_secret: abc}", "is a secret", false},
        {API "oidc: {issuer: 'http://id.example.com', client_id: a, " ROLES "}", "https://", false},
        {API "oidc: {issuer: 'https://id.example.com/.well-known/x', client_id: a, " ROLES "}",
         "must end before", false},
        {API "ui: {url: 'https://n.example.com:1/'}", "", true},
        {API "ui: {url: 'https://ui.example.com/gtm'}", "without a path", false},
        {API "ui: {tls: {cert: a, key: b}}", "needs 'url'", false},
        {API "ui: {url: 'https://192.0.2.1:1', tls: {cert: a, key: b}}", "a host name", false},
        {API "ui: {url: 'https://N.example.com', tls: {cert: a, key: b}}", "api.advertise", false},
    };
    char finding[512];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_node *node = node_with(cases[i].sections, finding);
        bool taken = node != NULL;
        gtm_node_free(node);
        if (taken != cases[i].taken || !strstr(finding, cases[i].finding) ||
            !*finding != !*cases[i].finding)
            fail_msg("%s: %s", cases[i].sections, finding);
    }
}

static int set_up(void **state)
{
    rsa = cjose_jwk_create_RSA_random(2048, NULL, 0, NULL);
    small = cjose_jwk_create_RSA_random(1024, NULL, 0, NULL);
    ec = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    keys = set_of(rsa, "{'kid':'rsa'}");
    return login_keys_count(keys) == 2 ? 0 : -1;
}

static int tear_down(void **state)
{
    login_keys_free(keys);
    cjose_jwk_release(rsa);
    cjose_jwk_release(small);
    cjose_jwk_release(ec);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_accepted_algorithm_names_the_person),
        cmocka_unit_test(each_claim_is_checked),
        cmocka_unit_test(userinfo_gives_only_what_the_token_lacks),
        cmocka_unit_test(only_google_may_leave_out_the_scheme),
        cmocka_unit_test(only_the_providers_signature_counts),
        cmocka_unit_test(malformed_tokens_do_not_reach_the_library),
        cmocka_unit_test(unfit_keys_are_left_out),
        cmocka_unit_test(claims_are_chosen_and_no_mapping_grants_nothing),
        cmocka_unit_test(an_unverified_address_gives_no_name_and_no_role),
        cmocka_unit_test(a_token_without_a_key_id_is_tried_with_each_key),
        cmocka_unit_test(the_sections_say_what_is_wrong),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
