/* SPDX-License-Identifier: Apache-2.0
 *
 * See claim.h.
 */
#include "gtm/model/revision/claim.h"

#include <string.h>

#define COMMIT_MIN 7u

bool gtm_claim_commit_ok(const char *text, size_t len)
{
    return len >= COMMIT_MIN && len <= GTM_CLAIM_COMMIT_MAX &&
           strspn(text, "0123456789abcdef") >= len;
}

static bool is_line(const char *text)
{
    size_t len = text ? strlen(text) : 0;
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] < 0x20 || text[i] == 0x7f)
            return false;
    return len > 0 && len <= GTM_CLAIM_TEXT_MAX;
}

/* The bytes up to the last @ among the first len, and with it. */
static size_t through_at(const char *text, size_t len)
{
    while (len > 0 && text[len - 1] != '@')
        len--;
    return len;
}

/* What follows the colon is no port, so it is a password with a slash in it. */
static bool ends_in_password(const char *host, size_t len)
{
    const char *colon = memchr(host, ':', len);
    return colon && *host != '[' && colon + 1 + strspn(colon + 1, "0123456789") != host + len;
}

size_t gtm_claim_login(const char *repository, size_t *ret_start)
{
    const char *scheme = strstr(repository, "://");
    const char *host = scheme ? scheme + 3 : repository;
    size_t host_len = strcspn(host, "/"), len = through_at(host, host_len);
    *ret_start = (size_t)(host - repository);
    if (len == 0)
        return scheme && ends_in_password(host, host_len) ? through_at(host, strlen(host)) : 0;
    if (memchr(host, ':', len))
        return len;
    /* A name alone is a token, too, but not for ssh: ssh://git@host/path, git@host:path. */
    bool ssh =
        scheme ? strncmp(repository, "ssh:", 4) == 0 : host[len + strcspn(host + len, ":/")] != '/';
    return ssh ? 0 : len;
}

int gtm_claim_check(const struct gtm_json *claim, struct gtm_error *err)
{
    const char *repository = gtm_json_str(claim, "repository", NULL);
    const char *commit = gtm_json_str(claim, "commit", "");
    const struct gtm_json *signer = gtm_json_get(claim, "signed_off_by");
    size_t start = 0;
    if (!is_line(repository))
        return gtm_error_set(err, GTM_EINVAL, "the repository must be one line of 1 to %u bytes",
                             GTM_CLAIM_TEXT_MAX);
    const char *query = strchr(repository, '?');
    if (query && strchr(query, '='))
        return gtm_error_set(err, GTM_EINVAL,
                             "the repository's address has a query, which may hold a token that "
                             "every viewer would see: leave out the ? and what follows it");
    if (gtm_claim_login(repository, &start) > 0)
        return gtm_error_set(err, GTM_EINVAL,
                             "the repository's address has a user or a token, which every viewer "
                             "would see: leave out what stands before the @");
    if (!gtm_claim_commit_ok(commit, strlen(commit)))
        return gtm_error_set(err, GTM_EINVAL,
                             "the commit must be %u to %u lower-case hexadecimal digits",
                             COMMIT_MIN, GTM_CLAIM_COMMIT_MAX);
    if (gtm_json_type(signer) != GTM_JSON_NULL && !is_line(gtm_json_as_str(signer)))
        return gtm_error_set(err, GTM_EINVAL, "who signed off must be one line of 1 to %u bytes",
                             GTM_CLAIM_TEXT_MAX);
    if (gtm_json_count(claim) > (signer ? 3u : 2u))
        return gtm_error_set(err, GTM_EINVAL,
                             GTM_CLAIM_KEY " takes repository, commit and signed_off_by");
    return GTM_OK;
}

const struct gtm_json *gtm_claim_of(const struct gtm_manifest *manifest)
{
    const struct gtm_json *claim = manifest ? gtm_json_get(manifest->summary, GTM_CLAIM_KEY) : NULL;
    return gtm_json_type(claim) == GTM_JSON_OBJECT ? claim : NULL;
}

int gtm_claim_set(struct gtm_manifest *manifest, const struct gtm_json *claim,
                  struct gtm_error *err)
{
    int rc = gtm_claim_check(claim, err);
    if (rc != GTM_OK)
        return rc;
    if (!manifest->summary)
        manifest->summary = gtm_json_object();
    gtm_json_add(gtm_json_without(manifest->summary, GTM_CLAIM_KEY), GTM_CLAIM_KEY,
                 gtm_json_copy(claim));
    return gtm_claim_of(manifest) ? GTM_OK : gtm_error_nomem(err);
}

bool gtm_claim_same(const struct gtm_json *a, const struct gtm_json *b, const char *member)
{
    const char *one = gtm_json_str(a, member, NULL), *other = gtm_json_str(b, member, NULL);
    return one && other && strcmp(one, other) == 0;
}
