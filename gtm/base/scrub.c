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
};

static void keep(struct pass *p, size_t len)
{
    memmove(p->out, p->in, len);
    p->out += len;
    p->in += len;
}

static void hide(struct pass *p, size_t len)
{
    size_t stars = len < strlen(GTM_SCRUBBED) ? len : strlen(GTM_SCRUBBED);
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
    struct pass p = {text, text};
    while (*p.in)
        if (!scrub_url(&p) && !scrub_pair(&p) && !scrub_scheme(&p) && !scrub_key(&p))
            *p.out++ = *p.in++;
    *p.out = '\0';
}

void gtm_scrub_known(char *text, const char *secret)
{
    struct pass p = {text, text};
    for (const char *at = strstr(p.in, secret); at; at = strstr(p.in, secret)) {
        keep(&p, (size_t)(at - p.in));
        hide(&p, strlen(secret));
    }
    if (p.in != p.out)
        keep(&p, strlen(p.in) + 1);
}
