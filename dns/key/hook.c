/* SPDX-License-Identifier: Apache-2.0
 *
 * See hook.h.
 */
#include "dns/key/hook.h"

#include "dns/key/key_int.h"
#include "gtm/base/child.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define NAME_BYTES_MAX 63
#define DIGEST_BYTES   32

struct hook {
    char *dir, *name;
    unsigned timeout_ms;
};

struct call {
    struct gtm_loop *loop;
    const struct dns_key_info *key;
    const char *name;
    uint8_t *out;
    struct gtm_error *err;
    int code;
};

/* As HSMs give it (r and s), or as OpenSSL and clouds do (DER); either in base64, too. */
static bool read_signature(const struct call *call, const uint8_t *data, size_t len)
{
    if (call->key->algorithm == DNS_ALG_ECDSAP256 && dns_key_ecdsa_from_der(data, len, call->out))
        return true;
    if (len != call->key->signature_bytes)
        return false;
    memcpy(call->out, data, len);
    return true;
}

static bool read_output(const struct call *call, const char *out, size_t len)
{
    uint8_t decoded[DNS_SIGNATURE_MAX];
    size_t decoded_len = 0;

    return read_signature(call, (const uint8_t *)out, len) ||
           (dns__key_base64(out, len, decoded, sizeof decoded, &decoded_len) &&
            read_signature(call, decoded, decoded_len));
}

static void on_end(void *arg, const struct gtm_child_result *result)
{
    struct call *call = arg;

    if (result->status != 0)
        call->code =
            gtm_error_set(call->err, result->code ? result->code : GTM_EIO, "%s", result->text);
    else if (result->cut || !read_output(call, result->out, result->out_len))
        call->code = gtm_error_set(
            call->err, GTM_EPARSE,
            "what %s printed (%s%zu octets) is no signature of %s: it must print that alone",
            call->name, result->cut ? "over " : "", result->out_len,
            dns_algorithm_name(call->key->algorithm));
    else
        call->code = 0;
    gtm_loop_stop(call->loop);
}

/* On a loop of its own: the caller's thread has none, and may wait. */
static int run(const struct hook *hook, struct call *call, const uint8_t *input, size_t len)
{
    char name[DNS_NAME_TEXT_MAX], zone[DNS_NAME_TEXT_MAX + 16], tag[24], algorithm[48];
    struct gtm_child *child = NULL;

    dns_name_text(call->key->zone, name);
    snprintf(zone, sizeof zone, "GTM_ZONE=%.*s", (int)strlen(name) - (name[1] != '\0'), name);
    snprintf(tag, sizeof tag, "GTM_KEY_TAG=%u", call->key->tag);
    snprintf(algorithm, sizeof algorithm, "GTM_ALGORITHM=%s",
             dns_algorithm_name(call->key->algorithm));
    const struct gtm_child_ask ask = {.exec_dir = hook->dir,
                                      .argv = (const char *[]){hook->name, "sign", NULL},
                                      .env = (const char *[]){zone, tag, algorithm, NULL},
                                      .input = (const char *)input,
                                      .input_len = len,
                                      .out_max = (size_t)4 * DNS_SIGNATURE_MAX,
                                      .timeout_ms = hook->timeout_ms,
                                      .done = on_end,
                                      .arg = call};

    call->loop = gtm_loop_new();
    int rc = call->loop ? gtm_child_start(call->loop, &ask, &child) : GTM_ENOMEM;

    if (rc == 0 && gtm_loop_run(call->loop) != 0) {
        gtm_child_cancel(child);
        rc = GTM_EIO;
    }
    gtm_loop_free(call->loop);
    return rc ? gtm_error_set(call->err, rc, "%s cannot be started now: %s", hook->name,
                              gtm_err_text(rc))
              : call->code;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): on_end writes to out */
static int sign(void *ctx, const struct dns_key *key, const uint8_t *data, size_t len, uint8_t *out,
                struct gtm_error *err)
{
    const struct hook *hook = ctx;
    struct call call = {
        .key = &key->info, .name = hook->name, .out = out, .err = err, .code = GTM_EIO};
    uint8_t digest[DIGEST_BYTES];
    int rc = 0;

    if (key->info.algorithm == DNS_ALG_ED25519)
        rc = run(hook, &call, data, len);
    else if (EVP_Digest(data, len, digest, NULL, EVP_sha256(), NULL) == 1)
        rc = run(hook, &call, digest, sizeof digest);
    else
        rc = gtm_error_set(err, GTM_ENOMEM, "no memory for a digest");
    if (rc != 0)
        gtm_error_wrap(err, "the hook of key %u did not sign", key->info.tag);
    return rc;
}

static void drop(void *ctx)
{
    struct hook *hook = ctx;

    gtm_free(hook->dir);
    gtm_free(hook->name);
    gtm_free(hook);
}

struct dns_key *dns_key_with_hook(const struct dns_key *key, const char *exec_dir, const char *hook,
                                  unsigned timeout_ms, struct gtm_error *err)
{
    if (!hook[0] || hook[0] == '.' || strchr(hook, '/') || strlen(hook) > NAME_BYTES_MAX) {
        gtm_error_set(
            err, GTM_EINVAL,
            "'%.63s' is no hook: give the name of a program in exec_dir, without a folder", hook);
        return NULL;
    }
    struct hook *made = gtm_malloc(sizeof *made);

    if (made) {
        *made = (struct hook){exec_dir ? gtm_strdup(exec_dir) : NULL, gtm_strdup(hook),
                              timeout_ms ? timeout_ms : DNS_KEY_HOOK_TIMEOUT_MS};
        if (made->name && (made->dir || !exec_dir))
            return dns_key_with_outside(key, &(struct dns_key_outside){sign, drop, made}, err);
        drop(made);
    }
    gtm_error_set(err, GTM_ENOMEM, "no memory for a key");
    return NULL;
}
