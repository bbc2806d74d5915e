/* SPDX-License-Identifier: Apache-2.0
 *
 * See passes.h.
 */
#include "gtm/base/passes.h"

#include "gtm/base/hex.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"

#include <openssl/crypto.h>
#include <string.h>

#define SECRET_LEN (GTM_PASS_SECRET_BYTES - 1)

static bool make_secret(char out[GTM_PASS_SECRET_BYTES])
{
    unsigned char bits[SECRET_LEN / 2];
    if (gtm_rand_secure(bits, sizeof(bits)) != GTM_OK)
        return false;
    gtm_hex(bits, sizeof(bits), out);
    return true;
}

static bool is_secret(const char *text)
{
    return text && strlen(text) == SECRET_LEN;
}

/* key NULL: of a link. */
static bool hash_of(const char *secret, const char *key, char out[GTM_SHA256_HEX_BYTES])
{
    return gtm_sha256_hex2(secret, SECRET_LEN, key ? key : "", key ? SECRET_LEN : 0, out);
}

static void set_end(const struct gtm_passes *passes, struct gtm_pass *pass, uint64_t lasts_ms)
{
    int64_t now_ms = gtm_wall_ms(passes->clock), latest_ms = pass->holder.latest_ms;
    pass->ends_ms = now_ms + (int64_t)lasts_ms;
    if (latest_ms && latest_ms < pass->ends_ms)
        pass->ends_ms = latest_ms;
    pass->ends_mono_ms = gtm_mono_ms(passes->clock) + lasts_ms;
}

bool gtm_pass_is_over(const struct gtm_passes *passes, const struct gtm_pass *pass)
{
    return gtm_wall_ms(passes->clock) >= pass->ends_ms ||
           gtm_mono_ms(passes->clock) >= pass->ends_mono_ms;
}

void gtm_passes_end(struct gtm_passes *passes, struct gtm_pass *pass)
{
    for (size_t i = 0; i < passes->count; i++)
        if (passes->items[i] == pass) {
            passes->items[i] = passes->items[--passes->count];
            gtm_free(pass->holder.proof);
            gtm_free(pass);
            return;
        }
}

void gtm_passes_clear(struct gtm_passes *passes)
{
    while (passes->count)
        gtm_passes_end(passes, passes->items[0]);
}

static void make_room(struct gtm_passes *passes, const char *name)
{
    struct gtm_pass *first = NULL;
    unsigned own = 0;
    for (size_t i = passes->count; i-- > 0;) {
        struct gtm_pass *pass = passes->items[i];
        if (gtm_pass_is_over(passes, pass)) {
            gtm_passes_end(passes, pass);
        } else if (strcmp(pass->holder.name, name) == 0) {
            own++;
            first = !first || pass->ends_ms < first->ends_ms ? pass : first;
        }
    }
    if (own >= GTM_PASSES_PER_NAME)
        gtm_passes_end(passes, first);
}

static struct gtm_pass *add(struct gtm_passes *passes, const struct gtm_pass_holder *holder,
                            const char hash[GTM_SHA256_HEX_BYTES], struct gtm_error *err)
{
    if (passes->count == GTM_PASSES_MAX) {
        gtm_error_set(err, GTM_ELIMIT, "there are %d links and sessions already", GTM_PASSES_MAX);
        return NULL;
    }
    struct gtm_pass *pass = gtm_calloc(1, sizeof(*pass));
    char *proof = holder->proof ? gtm_strdup(holder->proof) : NULL;
    if (!pass || (holder->proof && !proof)) {
        gtm_free(pass);
        gtm_free(proof);
        gtm_error_nomem(err);
        return NULL;
    }
    pass->id = ++passes->last_id;
    pass->holder = *holder;
    pass->holder.proof = proof;
    memcpy(pass->hash, hash, sizeof(pass->hash));
    passes->items[passes->count++] = pass;
    return pass;
}

struct gtm_pass *gtm_passes_link(struct gtm_passes *passes, const struct gtm_pass_holder *holder,
                                 char ret_token[GTM_PASS_SECRET_BYTES], struct gtm_error *err)
{
    char hash[GTM_SHA256_HEX_BYTES];
    if (!make_secret(ret_token) || !hash_of(ret_token, NULL, hash)) {
        gtm_error_set(err, GTM_EIO, "the system gives no random numbers");
        return NULL;
    }
    make_room(passes, holder->name);
    struct gtm_pass *link = add(passes, holder, hash, err);
    if (link)
        set_end(passes, link, passes->link_ms);
    return link;
}

int gtm_passes_redeem(struct gtm_passes *passes, struct gtm_pass *link,
                      char ret_cookie[GTM_PASS_SECRET_BYTES], char ret_key[GTM_PASS_SECRET_BYTES])
{
    char hash[GTM_SHA256_HEX_BYTES];
    if (!make_secret(ret_cookie) || !make_secret(ret_key) || !hash_of(ret_cookie, ret_key, hash))
        return GTM_EIO;
    memcpy(link->hash, hash, sizeof(hash));
    link->is_session = true;
    set_end(passes, link, passes->session_ms);
    return GTM_OK;
}

int gtm_passes_restore(struct gtm_passes *passes, const struct gtm_pass_holder *holder,
                       const char hash[GTM_SHA256_HEX_BYTES], int64_t ends_ms)
{
    struct gtm_error err = {0};
    int64_t now_ms = gtm_wall_ms(passes->clock);
    if (ends_ms <= now_ms)
        return GTM_OK;
    struct gtm_pass *session = add(passes, holder, hash, &err);
    if (!session)
        return err.code;
    uint64_t left_ms = (uint64_t)ends_ms - (uint64_t)now_ms;
    session->is_session = true;
    set_end(passes, session, left_ms < passes->session_ms ? left_ms : passes->session_ms);
    return GTM_OK;
}

static struct gtm_pass *find(const struct gtm_passes *passes, const char *secret, const char *key)
{
    char hash[GTM_SHA256_HEX_BYTES];
    struct gtm_pass *found = NULL;
    if (!hash_of(secret, key, hash))
        return NULL;
    for (size_t i = 0; i < passes->count; i++)
        if (CRYPTO_memcmp(passes->items[i]->hash, hash, sizeof(hash) - 1) == 0)
            found = passes->items[i];
    return found && found->is_session == (key != NULL) && !gtm_pass_is_over(passes, found) ? found
                                                                                           : NULL;
}

struct gtm_pass *gtm_passes_find_link(const struct gtm_passes *passes, const char *token)
{
    return is_secret(token) ? find(passes, token, NULL) : NULL;
}

struct gtm_pass *gtm_passes_find_session(const struct gtm_passes *passes, const char *cookie,
                                         const char *key)
{
    return is_secret(cookie) && is_secret(key) ? find(passes, cookie, key) : NULL;
}

struct gtm_pass *gtm_passes_find_id(const struct gtm_passes *passes, uint64_t id)
{
    for (size_t i = 0; i < passes->count; i++)
        if (passes->items[i]->id == id)
            return gtm_pass_is_over(passes, passes->items[i]) ? NULL : passes->items[i];
    return NULL;
}
