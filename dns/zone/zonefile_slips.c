/* SPDX-License-Identifier: Apache-2.0
 *
 * Warnings about entries that are valid (RFC 1035 5.1), but that hardly anybody means. They go by
 * the spelling, so whoever does mean one can write it in a way that gets none: with a backslash,
 * quotes or the final dot. See zonefile_parse.h.
 */
#include "dns/zone/zonefile_parse.h"

#include "dns/wire/rr.h"
#include "gtm/base/str.h"

#include <string.h>
#include <strings.h>

#define TYPE_SPF    99
#define USUAL_TTL_S 300 /* nearly all TTLs are multiples of it, and few host names are */

static void warn(struct dns__parse *parse, const struct dns__token *token, const char *fmt, ...)
    GTM_PRINTF(3, 4);
static void warn(struct dns__parse *parse, const struct dns__token *token, const char *fmt, ...)
{
    char text[GTM_ERROR_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_diags_add(parse->diags, GTM_SEV_WARNING, parse->source->file, token->line, token->col, "%s",
                  text);
}

static bool starts_with(const struct dns__token *token, const char *start)
{
    return token->len >= strlen(start) && strncasecmp(token->text, start, strlen(start)) == 0;
}

/* Does it have the character, without a backslash before it, at `from` or later? */
static bool has_plain(const struct dns__token *token, size_t from, char c)
{
    for (size_t i = 0; i < token->len; i += token->text[i] == '\\' ? 2 : 1)
        if (i >= from && token->text[i] == c)
            return true;
    return false;
}

/* --- names --- */

/* Is it a relative name that ends in the zone's name already? */
static bool repeats_zone(const struct dns__parse *parse, const struct dns__token *token,
                         const uint8_t *name)
{
    uint8_t written[DNS_NAME_MAX];
    size_t len = dns_name_len(name), origin_len = dns_name_len(parse->origin);
    if (token->text[token->len - 1] == '.' || origin_len == 1 || parse->zone[0] == 0 ||
        len <= origin_len)
        return false;
    memcpy(written, name, len - origin_len);
    written[len - origin_len] = 0;
    return dns_name_under(written, parse->zone);
}

void dns__slips_origin(struct dns__parse *parse, const struct dns__token *token,
                       const uint8_t *origin)
{
    char text[DNS_NAME_TEXT_MAX];
    if (repeats_zone(parse, token, origin))
        warn(parse, token, "the origin becomes %s: is a final dot missing?",
             dns_name_text(origin, text));
}

/* What is odd about the owner, or NULL. */
static const char *owner_slip(const struct dns__parse *parse, const struct dns__token *token,
                              const struct dns__head *head)
{
    uint64_t number = 0;
    if (token->len > 1 && has_plain(token, 0, '@'))
        return "@ stands for the origin only when it is the whole name, so remove it";
    if (token->text[0] == '#' || starts_with(token, "//"))
        return "a comment starts with a semicolon";
    if (has_plain(token, 1, '*') || (token->text[0] == '*' && parse->owner[0] > 1))
        return "* is a wildcard only when it is the whole first label";
    if (repeats_zone(parse, token, parse->owner))
        return "is a final dot missing?";
    if ((!head->have_class && token->len == 2 && memcmp(token->text, "IN", 2) == 0) ||
        (!head->have_ttl && head->type != DNS_TYPE_PTR && token->text[0] != '0' &&
         dns__decimal(token->text, token->len, DNS_TTL_MAX, &number) && number % USUAL_TTL_S == 0))
        return "to repeat the previous owner, start the line with a blank";
    return NULL;
}

/* Without the final dot, the check of targets finds these (zone_check.c). */
static void check_target(struct dns__parse *parse, const struct dns__token *token)
{
    size_t dots = 0, digits = 0;
    for (size_t i = 0; i < token->len; i++) {
        dots += token->text[i] == '.';
        digits += token->text[i] >= '0' && token->text[i] <= '9';
    }
    if (dots == 4 && dots + digits == token->len && token->text[token->len - 1] == '.')
        warn(parse, token,
             "the target is an address, which is looked up as a name: write a host name");
    else if (has_plain(token, 0, ':') && token->text[token->len - 1] == '.')
        warn(parse, token, "the target has a colon: write a host name, without a scheme or a port");
}

/* The two names of an SOA record need not exist, so the check of targets leaves them out. */
static void check_soa(struct dns__parse *parse, const struct dns__token *names)
{
    uint8_t name[DNS_NAME_MAX];
    char text[DNS_NAME_TEXT_MAX];
    size_t len = 0;
    for (const struct dns__token *token = names; token < names + 2; token++)
        if (token > names && token->len > 1 && has_plain(token, 0, '@'))
            warn(parse, token, "the mailbox of an SOA record has a dot in place of the @");
        else if (token->len > 1 &&
                 !dns_name_parse(token->text, token->len, parse->origin, name, &len, NULL) &&
                 repeats_zone(parse, token, name))
            warn(parse, token, "the SOA record names %s: is a final dot missing?",
                 dns_name_text(name, text));
}

/* --- texts --- */

static bool starts_spf_term(const struct dns__token *token)
{
    static const char *const terms[] = {
        "include:", "ip4:", "ip6:", "redirect=", "-all", "~all", "?all"};
    for (size_t i = 0; i < sizeof(terms) / sizeof(terms[0]); i++)
        if (starts_with(token, terms[i]))
            return true;
    return false;
}

/* What is odd about string i of a TXT record, or NULL. */
static const char *text_slip(const struct dns__parse *parse, const struct dns__token *tokens,
                             size_t count, size_t i)
{
    const struct dns__token *token = &tokens[i], *before = i ? token - 1 : NULL;
    const char *behind = token->text + token->len;
    if (!token->quoted && before && (token->text[0] == '#' || starts_with(token, "//")))
        return "this becomes a part of the text: a comment starts with a semicolon";
    if (!token->quoted && token->text[0] == '\'')
        return "single quotes become a part of the text: use double quotes";
    if (token->quoted && count == 1 && token->len >= 4 && starts_with(token, "\\\"") &&
        memcmp(behind - 2, "\\\"", 2) == 0)
        return "the inner quotes become a part of the text: remove them, or write \\034 for each";
    if (!token->quoted && behind < parse->source->end && *behind == ';' && has_plain(token, 0, '='))
        return "the semicolon starts a comment, so the text ends there: put it in double quotes";
    if (!token->quoted && before && !before->quoted && before->line == token->line &&
        !starts_with(tokens, "\xe2\x80")) /* typographic quotes have a warning of their own */
        return "without quotes each word is a string of its own, and readers join them without "
               "blanks: put the whole text in double quotes";
    if (before && before->len && token->len && starts_with(tokens, "v=spf1") &&
        before->text[before->len - 1] != ' ' && token->text[0] != ' ' &&
        (starts_spf_term(token) || (i == 1 && before->len == strlen("v=spf1"))))
        return "mail servers join the strings of an SPF record without blanks: start this one "
               "with a blank";
    return NULL;
}

void dns__slips_record(struct dns__parse *parse, const struct dns__token *owner,
                       const struct dns__head *head, const struct dns__token *rdata, size_t count)
{
    char text[DNS_NAME_TEXT_MAX];
    const char *why = owner ? owner_slip(parse, owner, head) : NULL;
    uint16_t type = head->type;
    if (why)
        warn(parse, owner, "the record's name is %s: %s", dns_name_text(parse->owner, text), why);
    if (count == 0 || dns__token_is(rdata, "\\#")) /* RFC 3597 5 */
        return;
    if (type == DNS_TYPE_CNAME || type == DNS_TYPE_NS || type == DNS_TYPE_MX ||
        type == DNS_TYPE_SRV)
        check_target(parse, &rdata[count - 1]);
    if (type == DNS_TYPE_SOA && count > 1)
        check_soa(parse, rdata);
    why = NULL;
    for (size_t i = 0; (type == DNS_TYPE_TXT || type == TYPE_SPF) && i < count && !why; i++)
        if ((why = text_slip(parse, rdata, count, i)) != NULL)
            warn(parse, &rdata[i], "%s", why);
}
