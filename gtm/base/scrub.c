/* SPDX-License-Identifier: Apache-2.0
 *
 * See scrub.h. One pass reads ahead of where it writes, so that no text costs more than its length.
 */
#include "gtm/base/scrub.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define BLANKS    " \t\r\n"
#define NAME_TAIL "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-"
#define NAME_MAX_ 32

struct pass {
    const char *in;
    char *out;
    bool same_len;
};

static void keep(struct pass *p, size_t len)
{
    memmove(p->out, p->in, len);
    p->out += len;
    p->in += len;
}

static void hide(struct pass *p, size_t len)
{
    size_t stars = p->same_len || len < strlen(GTM_SCRUBBED) ? len : strlen(GTM_SCRUBBED);
    memset(p->out, '*', stars);
    p->out += stars;
    p->in += len;
}

static size_t begins(const char *text, const char *word)
{
    size_t len = strlen(word);
    return strncasecmp(text, word, len) == 0 ? len : 0;
}

/* A password may have any character, '/' too: all before the last '@' goes. The host behind it
 * stays only where that '@' cannot be one of a path or a query. */
static bool scrub_url(struct pass *p)
{
    if (!begins(p->in, "://"))
        return false;
    keep(p, 3);
    size_t len = strcspn(p->in, BLANKS "\""), host = strcspn(p->in, BLANKS "\"/?#");
    const char *at = memrchr(p->in, '@', len);
    if (at && at > p->in + host) {
        hide(p, len);
        return true;
    }
    const char *end = p->in + len, *host_end = p->in + host;
    if (at)
        hide(p, (size_t)(at - p->in));
    keep(p, (size_t)(host_end - p->in) + (host_end < end));
    hide(p, (size_t)(end - p->in));
    return true;
}

static size_t value_len(const char *text)
{
    size_t len = 1;
    if (text[0] != '\'' && text[0] != '"')
        return strcspn(text, BLANKS);
    while (text[len] && text[len] != text[0])
        len += text[len] == '\\' && text[len + 1] ? 2 : 1;
    return len + (text[len] != '\0');
}

static size_t scheme_len(const char *text)
{
    return begins(text, "Bearer ") + (strncmp(text, "Basic ", 6) == 0 ? 6 : 0);
}

/* NAME=VALUE, "NAME": VALUE, and NAME: VALUE unless that reads as a sentence. */
static bool scrub_pair(struct pass *p)
{
    static const char *const names[] = {"passw",  "secret",        "token",
                                        "apikey", "api_key",       "api-key",
                                        "pwd",    "authorization", "credential"};
    size_t len = 0;
    for (size_t i = 0; !len && i < sizeof(names) / sizeof(names[0]); i++)
        len = begins(p->in, names[i]);
    if (!len)
        return false;
    while (len < NAME_MAX_ && p->in[len] && strchr(NAME_TAIL, p->in[len]))
        len++;
    bool quoted = p->in[len] == '"' || p->in[len] == '\'';
    len += quoted;
    len += p->in[len] == ' ';
    char sign = p->in[len];
    if (sign != '=' && sign != ':')
        return false;
    len += 1 + strspn(p->in + len + 1, " ");
    size_t scheme = scheme_len(p->in + len);
    keep(p, len + scheme);
    size_t value = value_len(p->in);
    bool prose = p->in[0] == '/' || (value < 12 && strspn(p->in, NAME_TAIL) >= value);
    if (sign == '=' || quoted || scheme || !prose)
        hide(p, value);
    return true;
}

static bool scrub_scheme(struct pass *p)
{
    size_t len = scheme_len(p->in);
    if (!len || begins(p->in + len, "token")) /* "a bearer token" */
        return false;
    keep(p, len);
    hide(p, value_len(p->in));
    return true;
}

static bool scrub_key(struct pass *p)
{
    size_t len = begins(p->in, "PRIVATE KEY-----");
    if (!len)
        return false;
    keep(p, len);
    const char *end = strstr(p->in, "-----END "), *last = end ? strstr(end + 5, "-----") : NULL;
    hide(p, end ? (size_t)(end - p->in) : strlen(p->in));
    if (last)
        keep(p, (size_t)(last - p->in));
    return true;
}

void gtm_scrub(char *text)
{
    struct pass p = {.in = text, .out = text};
    while (*p.in)
        if (!scrub_url(&p) && !scrub_pair(&p) && !scrub_scheme(&p) && !scrub_key(&p))
            *p.out++ = *p.in++;
    *p.out = '\0';
}

void gtm_scrub_known(char *text, const char *secret)
{
    struct pass p = {.in = text, .out = text};
    for (const char *at = strstr(p.in, secret); at; at = strstr(p.in, secret)) {
        keep(&p, (size_t)(at - p.in));
        hide(&p, strlen(secret));
    }
    if (p.in != p.out)
        keep(&p, strlen(p.in) + 1);
}

/* --- only the secrets of URLs --- */

/* p is behind "://", and the URL ends at `end`. A user without a password is a token on the web. */
static bool hide_login(struct pass *p, const char *end, bool web)
{
    size_t host = strcspn(p->in, BLANKS "\"/?#");
    const char *at = memrchr(p->in, '@', host), *colon = memchr(p->in, ':', host);
    /* What is no port is the start of a password in which '/', '?' or '#' was not escaped. */
    if (!at && colon && p->in[0] != '[' &&
        (colon[1] == '/' || colon + 1 + strspn(colon + 1, "0123456789") < p->in + host))
        at = memrchr(p->in, '@', (size_t)(end - p->in));
    bool has_password = at && colon && colon + 1 < at;
    if (!has_password && (!at || at == p->in || !web))
        return false;
    keep(p, has_password ? (size_t)(colon + 1 - p->in) : 0);
    hide(p, (size_t)(at - p->in));
    return true;
}

/* The length of what announces a token here: the end of a parameter's name, or a chat's path. */
static size_t token_lead(const char *text)
{
    static const char *const leads[] = {"password=",
                                        "secret=",
                                        "token=",
                                        "apikey=",
                                        "api_key=",
                                        "api-key=",
                                        "?key=",
                                        "&key=",
                                        "?sig=",
                                        "&sig=",
                                        "?code=",
                                        "&code=",
                                        "hooks.slack.com/services/",
                                        "discord.com/api/webhooks/",
                                        "/webhookb2/"};
    size_t len = 0;
    for (size_t i = 0; !len && i < sizeof(leads) / sizeof(leads[0]); i++)
        len = begins(text, leads[i]);
    return len;
}

unsigned gtm_scrub_urls(char *text, bool same_len)
{
    struct pass p = {text, text, same_len};
    unsigned found = 0;
    for (const char *mark; (mark = strstr(p.in, "://")) != NULL;) {
        const char *end = mark + 3;
        while (!strchr(BLANKS "\"", *end) && !begins(end, "://"))
            end++;
        keep(&p, (size_t)(mark + 3 - p.in));
        bool web = (p.out - text >= 7 && begins(p.out - 7, "http:")) ||
                   (p.out - text >= 8 && begins(p.out - 8, "https:"));
        found |= hide_login(&p, end, web) ? GTM_SCRUB_LOGIN : 0;
        while (p.in < end) {
            size_t lead = token_lead(p.in),
                   token = lead ? strcspn(p.in + lead, BLANKS "\"'&,}") : 0;
            keep(&p, lead ? lead : 1);
            hide(&p, token);
            found |= token ? GTM_SCRUB_TOKEN : 0;
        }
    }
    keep(&p, strlen(p.in) + 1);
    return found;
}

void gtm_scrub_passwords(char *text)
{
    if (text)
        gtm_scrub_urls(text, false);
}
