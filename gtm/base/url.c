/* SPDX-License-Identifier: Apache-2.0
 *
 * See url.h.
 */
#include "gtm/base/url.h"

#include "gtm/base/prefix.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define SEPARATORS ", "

bool gtm_url_is_http(const char *url)
{
    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return false;
    CURLU *parts = curl_url();
    bool good = parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK;
    curl_url_cleanup(parts);
    return good;
}

/* Passwords come through here, and curl_easy_escape would leave copies of them in freed memory. */
void gtm_url_escape(struct gtm_buf *out, const char *text)
{
    for (; *text; text++) {
        if (strchr(NAME_CHARS "~", *text))
            gtm_buf_addc(out, *text);
        else
            gtm_buf_addf(out, "%%%02X", (unsigned char)*text);
    }
}

struct host {
    char text[272];
    const char *name;  /* in text */
    unsigned bits;     /* of the address; 0 for a name */
    long prefix, port; /* -1 = not given */
    uint8_t address[16];
};

/* Reads the number behind `sign`, if there is a sign, and ends the text there. */
static bool cut_number(char *sign, long *ret)
{
    size_t digits = sign ? strspn(sign + 1, "0123456789") : 0;
    *ret = digits ? strtol(sign + 1, NULL, 10) : -1;
    if (sign)
        *sign = '\0';
    return !sign || (digits && !sign[1 + digits] && *ret <= UINT16_MAX);
}

static bool read_host(const char *text, size_t len, struct host *ret)
{
    if (len >= sizeof(ret->text))
        return false;
    snprintf(ret->text, sizeof(ret->text), "%.*s", (int)len, text);
    char *name = ret->text, *bracket = name[0] == '[' ? strchr(name, ']') : NULL;
    char *colon = strchr(bracket ? bracket : name, ':');
    if (!cut_number(strchr(name, '/'), &ret->prefix) ||
        !cut_number(colon && !strchr(colon + 1, ':') ? colon : NULL, &ret->port))
        return false;
    if (bracket)
        *bracket = '\0';
    name += strncmp(name, "*.", 2) == 0 ? 2 : bracket || name[0] == '.';
    if (name[0] && name[strlen(name) - 1] == '.')
        name[strlen(name) - 1] = '\0';
    ret->name = name;
    ret->bits = inet_pton(AF_INET, name, ret->address) == 1    ? 32
                : inet_pton(AF_INET6, name, ret->address) == 1 ? 128
                                                               : 0;
    if (ret->bits)
        return ret->prefix <= (long)ret->bits;
    return ret->prefix < 0 && name[0] &&
           (!name[strspn(name, NAME_CHARS)] || strcmp(name, "*") == 0);
}

static bool includes(const struct host *entry, const struct host *host)
{
    if (entry->port >= 0 && entry->port != host->port)
        return false;
    if (entry->name[0] == '*')
        return true;
    if (entry->bits || host->bits)
        return entry->bits == host->bits &&
               gtm_prefix_holds(entry->address,
                                entry->prefix < 0 ? entry->bits : (unsigned)entry->prefix,
                                host->address);
    size_t len = strlen(host->name), tail = strlen(entry->name);
    return (len == tail || (len > tail && host->name[len - tail - 1] == '.')) &&
           strcasecmp(host->name + len - tail, entry->name) == 0;
}

/* Moves *hosts to the next entry and returns its length, which is 0 at the end. */
static size_t next_entry(const char **hosts)
{
    *hosts += strspn(*hosts, SEPARATORS);
    return strcspn(*hosts, SEPARATORS);
}

bool gtm_url_hosts_valid(const char *hosts)
{
    struct host entry;
    size_t len = next_entry(&hosts);
    bool valid = len > 0;
    for (; valid && len; hosts += len, len = next_entry(&hosts))
        valid = read_host(hosts, len, &entry);
    return valid;
}

bool gtm_url_matches(const char *url, const char *hosts)
{
    struct host host, entry;
    char *name = NULL, *port = NULL;
    bool found = false;
    CURLU *parts = curl_url();
    if (parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_HOST, &name, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
        read_host(name, strlen(name), &host)) {
        host.port = strtol(port, NULL, 10);
        for (size_t len; !found && (len = next_entry(&hosts)) > 0; hosts += len)
            found = read_host(hosts, len, &entry) && includes(&entry, &host);
    }
    curl_free(name);
    curl_free(port);
    curl_url_cleanup(parts);
    return found;
}
