/* SPDX-License-Identifier: Apache-2.0
 *
 * See etcd_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/system_int.h"

#include <curl/curl.h>
#include <openssl/evp.h>
#include <string.h>

#define ASK_MS 8000L

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
    struct gtm_buf *body = arg;

    gtm_buf_add(body, data, size * count);
    return body->failed || body->len > SETUP_FILE_MAX_BYTES ? 0 : size * count;
}

static void set_pem(CURL *curl, CURLoption option, const char *pem)
{
    struct curl_blob blob = {(void *)(uintptr_t)pem, pem != NULL ? strlen(pem) : 0, CURL_BLOB_COPY};

    if (pem != NULL)
        curl_easy_setopt(curl, option, &blob);
}

static void set_tls(CURL *curl, const struct setup_tls *tls)
{
    if (tls == NULL) {
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        return;
    }
    if (tls->ca != NULL) /* or the system's CAs would be trusted too */
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    set_pem(curl, CURLOPT_CAINFO_BLOB, tls->ca);
    set_pem(curl, CURLOPT_SSLCERT_BLOB, tls->cert);
    set_pem(curl, CURLOPT_SSLKEY_BLOB, tls->key);
}

/* The header Date names a second between the start of the request and now. */
static int64_t clock_ahead_s(CURL *curl, int64_t start_s)
{
    int64_t now_s = gtm_wall_ms(gtm_clock_system()) / 1000;
    struct curl_header *date = NULL;

    if (curl_easy_header(curl, "Date", 0, CURLH_HEADER, -1, &date) != CURLHE_OK)
        return 0;
    int64_t theirs_s = curl_getdate(date->value, NULL);
    if (theirs_s < 0)
        return 0;
    return theirs_s > now_s ? theirs_s - now_s : theirs_s < start_s ? theirs_s - start_s : 0;
}

struct setup_answer setup__etcd_ask(struct setup_plan *plan, const struct setup_tls *tls,
                                    const char *url, const char *body)
{
    int64_t start_s = gtm_wall_ms(gtm_clock_system()) / 1000;
    struct setup_answer answer = {.error = "out of memory"};
    char why[CURL_ERROR_SIZE] = "";
    struct gtm_buf got = {0};
    CURL *curl = curl_easy_init();

    if (curl == NULL)
        return answer;
    struct curl_slist *headers =
        body != NULL ? curl_slist_append(NULL, "Content-Type: application/json") : NULL;
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, ASK_MS);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &got);
    set_tls(curl, tls);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    if (body != NULL)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    CURLcode rc = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer.status);
    answer.silent = rc == CURLE_COULDNT_CONNECT || rc == CURLE_OPERATION_TIMEDOUT;
    answer.ahead_s = clock_ahead_s(curl, start_s);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    struct gtm_json *json =
        rc == CURLE_OK && got.len > 0 ? gtm_json_parse(got.data, got.len, NULL) : NULL;
    if (rc != CURLE_OK)
        answer.error = setup_text(plan, "%s", why[0] != 0 ? why : curl_easy_strerror(rc));
    else if (json != NULL && answer.status == 200)
        answer.error = NULL;
    else if (gtm_json_str(json, "detail", NULL) != NULL)
        answer.error = setup_text(plan, "%.300s", gtm_json_str(json, "detail", ""));
    else
        answer.error =
            setup_text(plan, "HTTP status %ld: %.200s", answer.status, got.len ? got.data : "");
    if (answer.error == NULL)
        answer.json = json;
    else
        gtm_json_free(json);
    gtm_buf_fini(&got);
    return answer;
}

/* `convert` is EVP_EncodeBlock or EVP_DecodeBlock. */
static const char *base64(struct setup_plan *plan,
                          int (*convert)(unsigned char *, const unsigned char *, int),
                          const char *text)
{
    size_t len = strlen(text);
    unsigned char *out = gtm_calloc(2 * len + 8, 1);
    bool ok = out != NULL && convert(out, (const unsigned char *)text, (int)len) >= 0;
    const char *result = ok ? setup_text(plan, "%s", (const char *)out) : "";

    plan->failed |= out == NULL;
    gtm_free(out);
    return result;
}

const char *setup__base64(struct setup_plan *plan, const char *text)
{
    return base64(plan, EVP_EncodeBlock, text);
}

const char *setup__etcd_text(struct setup_plan *plan, const struct gtm_json *entry,
                             const char *field)
{
    return base64(plan, EVP_DecodeBlock, gtm_json_str(entry, field, ""));
}

struct setup_answer setup__etcd_keys(struct setup_plan *plan, const char *url, const char *verb,
                                     const char *key)
{
    int last = (int)strlen(key) - 1;
    const char *end = last > 0 && key[last] == '/' ? setup_text(plan, "%.*s0", last, key) : "";

    return setup__etcd_ask(plan, &plan->tls, setup_text(plan, "%s/v3/kv/%s", url, verb),
                           setup_text(plan, "{\"key\": \"%s\", \"range_end\": \"%s\"}",
                                      setup__base64(plan, key), setup__base64(plan, end)));
}

const struct gtm_json *setup__etcd_member(const struct gtm_json *members, const char *peer_url)
{
    EACH_ITEM(m, members)
        EACH_ITEM(url, gtm_json_get(m, "peerURLs"))
            if (gtm_json_as_str(url) != NULL && strcmp(gtm_json_as_str(url), peer_url) == 0)
                return m;
    return NULL;
}

static const char *call(struct setup_plan *plan, const char *url, const char *body)
{
    struct setup_answer answer = setup__etcd_ask(plan, &plan->tls, url, body);

    gtm_json_free(answer.json);
    return answer.error;
}

static const char *change_member(struct setup_plan *plan, const struct setup_step *step,
                                 const struct gtm_json *member)
{
    const char *base = setup_text(plan, "%s/v3/cluster/member", step->path);
    const char *id =
        setup_text(plan, "{\"ID\": %s}", setup_yaml_word(plan, gtm_json_str(member, "ID", "")));

    if (step->action == SETUP_REMOVE_MEMBER)
        return member == NULL ? NULL : call(plan, setup_text(plan, "%s/remove", base), id);
    if (step->action == SETUP_ADD_LEARNER && member == NULL)
        return call(plan, setup_text(plan, "%s/add", base),
                    setup_text(plan, "{\"peerURLs\": [\"%s\"], \"isLearner\": true}", step->text));
    if (member == NULL)
        return "etcd does not list that member";
    if (step->action == SETUP_UPDATE_MEMBER)
        return call(plan, setup_text(plan, "%s/update", base),
                    setup_text(plan, "{\"ID\": %s, \"peerURLs\": [\"%s\"]}",
                               setup_yaml_word(plan, gtm_json_str(member, "ID", "")), step->text));
    if (step->action == SETUP_PROMOTE && gtm_json_bool(member, "isLearner", false))
        return call(plan, setup_text(plan, "%s/promote", base), id);
    return NULL;
}

const char *setup__etcd_step(struct setup_plan *plan, const struct setup_step *step)
{
    if (step->action == SETUP_AWAIT_QUORUM)
        return call(plan, setup_text(plan, "%s/health", step->path), NULL);
    struct setup_answer list = setup__etcd_ask(
        plan, &plan->tls, setup_text(plan, "%s/v3/cluster/member/list", step->path), "{}");
    const struct gtm_json *member =
        setup__etcd_member(gtm_json_get(list.json, "members"), step->text);
    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(list.json, "members"));
         step->action == SETUP_UPDATE_MEMBER && m != NULL; m = gtm_json_next(m))
        if (gtm_json_is(m, "name", step->group))
            member = m;
    const char *why = list.error != NULL ? list.error : change_member(plan, step, member);
    gtm_json_free(list.json);
    return why;
}
