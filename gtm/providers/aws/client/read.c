/* SPDX-License-Identifier: Apache-2.0
 *
 * See read.h.
 */
#include "gtm/providers/aws/client/read.h"

#include "gtm/base/http.h"
#include "gtm/base/timetext.h"
#include "gtm/base/utf8.h"
#include "gtm/model/tables/login_fields.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* --- refusals --- */

enum kind { OTHER = 0, THROTTLED, BUSY, CLOCK, KEYS, RIGHT, MISSING };

static enum kind kind_of(const char *word, const char *message)
{
    static const struct {
        const char *part;
        enum kind kind;
    } words[] = {
        {"Throttl", THROTTLED},
        {"RequestLimitExceeded", THROTTLED},
        {"TooManyRequests", THROTTLED},
        {"ScalingActivityInProgress", BUSY},
        {"ResourceContention", BUSY},
        {"ConcurrentUpdate", BUSY},
        {"RequestExpired", CLOCK},
        {"RequestTimeTooSkewed", CLOCK},
        {"Signature", KEYS},
        {"Token", KEYS},
        {"UnrecognizedClient", KEYS},
        {"AuthFailure", KEYS},
        {"AccessDenied", RIGHT},
        {"Unauthorized", RIGHT},
        {"NotFound", MISSING},
        {"NoSuchResource", MISSING},
        {"ServiceNotActive", MISSING},
    };
    if (strstr(word, "Signature") &&
        (strstr(message, "Signature expired") || strstr(message, "not yet current")))
        return CLOCK;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]) && !strstr(word, "NextToken"); i++)
        if (strstr(word, words[i].part))
            return words[i].kind;
    return OTHER;
}

static void fault_tell(struct aws_fault *f, int status, const char *message, const char *right)
{
    enum kind kind = kind_of(f->word, message);
    const char *next = "";
    f->code = status / 100 == 3 ? GTM_EINVAL : gtm_http_code_of_status(status);
    f->again = status == 429 || status >= 500 || kind == THROTTLED || kind == BUSY;
    f->keys = kind == KEYS || kind == CLOCK; /* EC2 says RequestExpired of a token, too */
    if (f->keys) /* these messages may repeat the request, with its session token */
        message = "";
    if (kind == THROTTLED) {
        f->code = GTM_ELIMIT;
        next = "; the limit is shared by all of the account in this region; it is asked again";
    } else if (kind == BUSY) {
        f->code = GTM_ECONFLICT;
        next = "; it is asked again";
    } else if (kind == CLOCK) {
        f->code = GTM_EDENIED;
        next = "; this node's clock is minutes off, or the session has ended: see to NTP";
    } else if (kind == KEYS) {
        f->code = GTM_EDENIED;
        next = "; the credentials are wrong or have ended: see to aws.credentials in the node file";
    } else if (kind == RIGHT) {
        f->code = GTM_EDENIED;
        next = "; allow ";
    } else if (kind == MISSING) {
        f->code = GTM_ENOTFOUND;
    }
    gtm_utf8_format(f->text, sizeof(f->text), "%d%s%s%s%.190s%s%s", status, f->word[0] ? " " : "",
                    f->word, message[0] ? ": " : "", message, next, kind == RIGHT ? right : "");
}

void gtm_aws_fault_read(int status, const char *body, size_t len, const char *right,
                        struct aws_fault *ret)
{
    struct gtm_error err = {0};
    struct gtm_json *doc = len > 0 && body[0] == '{' ? gtm_json_parse(body, len, &err)
                                                     : gtm_aws_xml_parse(body, len, &err);
    const struct gtm_json *error = gtm_json_get(doc, "Error");
    if (!error)
        error = gtm_json_pointer(doc, "/Errors/Error"); /* EC2 */
    if (!error)
        error = doc;
    const char *word = gtm_json_str(error, "Code", gtm_json_str(error, "__type", ""));
    const char *space_end = strrchr(word, '#');
    gtm_utf8_format(ret->word, sizeof(ret->word), "%s", space_end ? space_end + 1 : word);
    fault_tell(ret, status, gtm_json_str(error, "Message", gtm_json_str(error, "message", "")),
               right);
    gtm_json_free(doc);
}

/* --- credentials --- */

/* Each goes into a header. */
static bool take(char *out, size_t out_bytes, const char *value, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (value[i] <= ' ' || value[i] > '~')
            return false;
    if (len >= out_bytes)
        return false;
    memcpy(out, value, len);
    out[len] = '\0';
    return true;
}

static bool take_member(char *out, size_t out_bytes, const struct gtm_json *doc, const char *key)
{
    const char *value = gtm_json_str(doc, key, "");
    return take(out, out_bytes, value, strlen(value));
}

static void wipe(char *text)
{
    explicit_bzero(text, strlen(text));
}

static int take_members(const struct gtm_json *doc, const char *token_key, struct aws_keys *keys,
                        struct gtm_error *err)
{
    const char *ends = gtm_json_str(doc, "Expiration", NULL);
    if (!take_member(keys->id, sizeof(keys->id), doc, "AccessKeyId") ||
        !take_member(keys->secret, sizeof(keys->secret), doc, "SecretAccessKey") ||
        !take_member(keys->token, sizeof(keys->token), doc, token_key))
        return gtm_error_set(err, GTM_EPARSE, "a key is too long, or is not one word");
    if (!keys->id[0] || !keys->secret[0])
        return gtm_error_set(err, GTM_EPARSE, "'AccessKeyId' and 'SecretAccessKey' are needed");
    if (ends && gtm_time_parse(ends, &keys->ends_wall_ms) != GTM_OK)
        return gtm_error_set(err, GTM_EPARSE,
                             "'Expiration' must be a time such as 2027-01-31T12:00:00Z");
    return GTM_OK;
}

static int keys_of_json(const char *text, struct aws_keys *keys, struct gtm_error *err)
{
    struct gtm_error why = {0};
    struct gtm_json *doc = gtm_json_parse(text, strlen(text), &why);
    int rc = GTM_OK;
    if (!doc)
        return gtm_error_set(err, why.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EPARSE,
                             "line %u is no JSON", why.line);
    if (gtm_json_i64(doc, "Version", 0) != 1)
        rc = gtm_error_set(err, GTM_EPARSE, "'Version' must be 1");
    else
        rc = take_members(doc, "SessionToken", keys, err);
    gtm_json_edit(doc, wipe);
    gtm_json_free(doc);
    return rc;
}

struct span {
    const char *at;
    size_t len;
};

static struct span trimmed(const char *from, const char *to, const char *around)
{
    while (from < to && strchr(around, *from))
        from++;
    while (to > from && strchr(around, to[-1]))
        to--;
    return (struct span){from, (size_t)(to - from)};
}

static bool span_is(struct span s, const char *word)
{
    return s.len == strlen(word) && strncasecmp(s.at, word, s.len) == 0;
}

/* "[prod]", or as the CLI's config file has it, "[profile prod]". */
static bool heads(struct span line, const char *profile)
{
    const char *end = memchr(line.at, ']', line.len);
    struct span name = trimmed(line.at + 1, end ? end : line.at + 1, " \t");
    if (name.len > 8 && strncmp(name.at, "profile ", 8) == 0)
        name = trimmed(name.at + 8, name.at + name.len, " \t");
    return name.len == strlen(profile) && memcmp(name.at, profile, name.len) == 0;
}

static bool take_line(struct span line, struct aws_keys *keys)
{
    const char *equals = memchr(line.at, '=', line.len);
    if (!equals)
        return true;
    struct span key = trimmed(line.at, equals, " \t");
    struct span value = trimmed(equals + 1, line.at + line.len, " \t\"'");
    if (span_is(key, "aws_access_key_id"))
        return take(keys->id, sizeof(keys->id), value.at, value.len);
    if (span_is(key, "aws_secret_access_key"))
        return take(keys->secret, sizeof(keys->secret), value.at, value.len);
    return !span_is(key, "aws_session_token") ||
           take(keys->token, sizeof(keys->token), value.at, value.len);
}

static int keys_of_profile(const char *text, const char *profile, struct aws_keys *keys,
                           struct gtm_error *err)
{
    bool inside = false, found = false;
    for (unsigned number = 1; *text; number++) {
        const char *end = text + strcspn(text, "\n");
        struct span line = trimmed(text, end, " \t\r");
        text = *end ? end + 1 : end;
        if (line.len > 0 && line.at[0] == '[')
            inside = heads(line, profile);
        else if (inside && !take_line(line, keys))
            return gtm_error_set(err, GTM_EPARSE,
                                 "line %u: the value is too long, or is not one word", number);
        found = found || inside;
    }
    if (!found)
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "there is no profile [%s]; aws.profile names another", profile);
    if (!keys->id[0] || !keys->secret[0])
        return gtm_error_set(
            err, GTM_EPARSE,
            "[%s] needs aws_access_key_id and aws_secret_access_key; "
            "for roles and SSO use aws.credentials.role or aws.credentials.program",
            profile);
    return GTM_OK;
}

int gtm_aws_keys_parse(const char *text, const char *profile, struct aws_keys *ret,
                       struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = text[strspn(text, " \t\r\n")] == '{' ? keys_of_json(text, ret, err)
                                                  : keys_of_profile(text, profile, ret, err);
    if (rc != GTM_OK)
        explicit_bzero(ret, sizeof(*ret));
    return rc;
}

int gtm_aws_role_keys_parse(const char *text, size_t len, bool sts, struct aws_keys *ret,
                            struct gtm_error *err)
{
    struct gtm_error unsaid = {0};
    struct gtm_json *doc =
        sts ? gtm_aws_xml_parse(text, len, &unsaid) : gtm_json_parse(text, len, &unsaid);
    memset(ret, 0, sizeof(*ret));
    int rc =
        sts ? take_members(gtm_json_pointer(doc, "/AssumeRoleWithWebIdentityResult/Credentials"),
                           "SessionToken", ret, err)
            : take_members(doc, "Token", ret, err);
    if (rc != GTM_OK)
        explicit_bzero(ret, sizeof(*ret));
    gtm_json_edit(doc, wipe);
    gtm_json_free(doc);
    return rc;
}

/* --- names --- */

bool gtm_aws_region_good(const char *region)
{
    return gtm_form_aws_region.parse(region, NULL, NULL) == GTM_OK;
}

const char *gtm_aws_address(const char *service, const char *region, char out[AWS_URL_BYTES])
{
    static const struct {
        const char *start, *domain;
    } partitions[] = {
        {"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
        {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
        {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"},
    };
    const char *domain = "amazonaws.com";
    for (size_t i = 0; i < sizeof(partitions) / sizeof(partitions[0]); i++)
        if (strncmp(region, partitions[i].start, strlen(partitions[i].start)) == 0)
            domain = partitions[i].domain;
    snprintf(out, AWS_URL_BYTES, "https://%s.%s.%s/", service, region, domain);
    return out;
}
