/* SPDX-License-Identifier: Apache-2.0
 *
 * See scrub.h. One pass reads ahead of where it writes, so that no text costs more than its length.
 */
#include "gtm/base/scrub.h"

#include "gtm/base/json.h"
#include "gtm/base/mem.h"

#include <string.h>
#include <strings.h>

#define BLANKS         " \t\r\n"
#define NAME_TAIL      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-"
#define NAME_MAX_      32
#define PLAIN_PATH_MAX 7 /* lower-case letters, as in /hook: too few for a token */

struct pass {
    const char *in;
    char *out;
    bool same_len;
    bool only_equals; /* NAME: VALUE is no pair, as in YAML that names a secret's file */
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

/* The word is not empty. This is asked at every place of a text, and most fail at the first byte.
 */
static size_t begins(const char *text, const char *word)
{
    if ((text[0] | ' ') != (word[0] | ' '))
        return 0;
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
    if (sign != '=' && (sign != ':' || p->only_equals))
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
    struct pass p = {.in = text, .out = text, .same_len = same_len};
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

/* --- the configuration, for those who may not know its secrets --- */

enum setting { SETTING_OTHER = 0, SETTING_URL, SETTING_PATH, SETTING_TEXT, SETTING_COMMAND };

/* The keys under which cluster.yaml can hold a secret that has no recognisable form. */
static enum setting setting_of(const char *key, size_t len)
{
    static const struct {
        const char *key;
        enum setting kind;
    } settings[] = {{"webhook", SETTING_URL}, {"url", SETTING_URL},   {"path", SETTING_PATH},
                    {"send", SETTING_TEXT},   {"args", SETTING_TEXT}, {"command", SETTING_COMMAND}};
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
        if (strlen(settings[i].key) == len && strncmp(key, settings[i].key, len) == 0)
            return settings[i].kind;
    return SETTING_OTHER;
}

/* The length of a URL's scheme and host, and of its path if that is one short word. */
static size_t plain_url_len(const char *url)
{
    size_t len = begins(url, "https://") + begins(url, "http://");
    if (!len)
        return 0;
    len += strcspn(url + len, BLANKS "\"'/?#\\,}");
    if (url[len] != '/')
        return len;
    size_t word = strspn(url + len + 1, "abcdefghijklmnopqrstuvwxyz");
    bool plain = word <= PLAIN_PATH_MAX && strchr(BLANKS "\"'?,}", url[len + 1 + word]);
    return len + 1 + (plain ? word : 0);
}

/* The forms that are secret under any key. Returns whether there was one. */
static bool scrub_forms(char *text)
{
    struct pass p = {.in = text, .out = text, .only_equals = true};
    bool found = gtm_scrub_urls(text, false) != 0;
    while (*p.in)
        if (scrub_pair(&p))
            found = true;
        else
            *p.out++ = *p.in++;
    *p.out = '\0';
    return found;
}

static void scrub_setting(char *text, enum setting kind)
{
    scrub_forms(text);
    size_t shown = kind == SETTING_URL    ? plain_url_len(text)
                   : kind == SETTING_PATH ? strcspn(text, "?")
                   : kind == SETTING_TEXT ? 0
                                          : strlen(text);
    struct pass p = {.in = text, .out = text};
    keep(&p, shown + (kind != SETTING_TEXT && text[shown] == '?'));
    hide(&p, strlen(p.in));
    *p.out = '\0';
}

static void scrub_settings(struct gtm_json *value, enum setting kind)
{
    char *text = (char *)gtm_json_as_str(value); /* as gtm_json_edit does */
    if (text)
        scrub_setting(text, kind);
    for (struct gtm_json *one = gtm_json_first(value); one; one = gtm_json_next(one)) {
        if (gtm_json_type(value) == GTM_JSON_OBJECT)
            scrub_settings(one, setting_of(gtm_json_key(one), strlen(gtm_json_key(one))));
        else if (kind == SETTING_COMMAND && one != gtm_json_first(value))
            scrub_settings(one, SETTING_TEXT);
        else
            scrub_settings(one, kind);
    }
}

void gtm_scrub_settings(struct gtm_json *config)
{
    scrub_settings(config, SETTING_OTHER);
}

/* `value` follows the colon of a key of that kind. In doubt, it is secret. */
static bool is_secret_value(const char *value, enum setting kind)
{
    value += strspn(value, BLANKS);
    if (kind == SETTING_TEXT || kind == SETTING_COMMAND)
        return true;
    if (kind == SETTING_OTHER || *value == '{' || begins(value, "file:"))
        return false;
    value += *value == '"' || *value == '\'';
    if (kind == SETTING_PATH)
        return *value != '/' || !strchr("\n", value[strcspn(value, "?\\\n")]);
    size_t plain = plain_url_len(value);
    return !plain || !strchr(BLANKS "\"',}", value[plain]);
}

bool gtm_scrub_finds_setting(const char *key, const char *yaml)
{
    char *copy = gtm_strdup(yaml);
    bool found = !copy || scrub_forms(copy);
    gtm_free(copy);
    for (size_t len; !found && *key; key += len + (key[len] != '\0')) {
        len = strcspn(key, "/");
        enum setting kind = setting_of(key, len);
        found = strcmp(key + len, "/file") != 0 && is_secret_value(yaml, kind);
    }
    for (const char *at = yaml; !found && *at; at += strcspn(at, "\n#{[,")) {
        at += strspn(at, BLANKS "#{[,-\"'");
        size_t len = strspn(at, NAME_TAIL), colon = len + strspn(at + len, " \t\"'");
        found = at[colon] == ':' && is_secret_value(at + colon + 1, setting_of(at, len));
    }
    return found;
}
