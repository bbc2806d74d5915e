/* SPDX-License-Identifier: Apache-2.0
 *
 * /kv, and the fields that a key-value cluster has under /groups. An ETag here is the revision of a
 * key. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REVISION_MAX (UINT64_C(1) << 60)
#define WAIT_S       20

/* --- answers --- */

static void send_answer(struct gtm_api_req *req, const struct gtm_kvs_answer *answer,
                        const char *kind)
{
    static const int statuses[GTM_KVS_OUTCOMES] = {
        [GTM_KVS_INDETERMINATE] = 504, [GTM_KVS_INVALID] = 400,   [GTM_KVS_ABSENT] = 404,
        [GTM_KVS_DIFFERS] = 412,       [GTM_KVS_ID_USED] = 422,   [GTM_KVS_TOO_LARGE] = 413,
        [GTM_KVS_NO_SPACE] = 507,      [GTM_KVS_COMPACTED] = 410, [GTM_KVS_DEAD_LETTER] = 409,
        [GTM_KVS_UNAVAILABLE] = 503};
    char text[32] = "";
    int64_t revision = gtm_json_i64(answer->item, "revision", 0);
    double age_s = gtm_json_num(answer->item, "age_seconds", -1);
    if (answer->key_revision)
        snprintf(text, sizeof(text), "\"%" PRId64 "\"", answer->key_revision);
    gtm_api_set_header(req, "ETag", text);
    snprintf(text, sizeof(text), "%" PRId64, revision);
    gtm_api_set_header(req, "Gtm-Revision", revision ? text : "");
    snprintf(text, sizeof(text), "%.3f", age_s);
    gtm_api_set_header(req, "Gtm-Age", age_s >= 0 ? text : "");
    if (answer->outcome != GTM_KVS_DONE) {
        gtm_api_problem_with(req, statuses[answer->outcome], gtm_kvs_outcome_names[answer->outcome],
                             answer->text, answer->item);
    } else if (kind) { /* not by gtm_api_json, which may edit texts: these are the user's */
        gtm_api_text(req, 200, "application/json",
                     gtm_json_take(gtm_api_item_root(kind, (uint64_t)revision, answer->item)));
    } else {
        gtm_json_free(answer->item);
        gtm_api_bytes(req, answer->value, answer->value_len);
    }
}

static void on_bytes(void *arg, const struct gtm_kvs_answer *answer)
{
    send_answer(arg, answer, NULL);
}

static void on_key(void *arg, const struct gtm_kvs_answer *answer)
{
    send_answer(arg, answer, "KvKey");
}

static void on_keys(void *arg, const struct gtm_kvs_answer *answer)
{
    send_answer(arg, answer, "KvKeys");
}

static void on_written(void *arg, const struct gtm_kvs_answer *answer)
{
    send_answer(arg, answer, "KvWrite");
}

static void on_changes(void *arg, const struct gtm_kvs_answer *answer)
{
    send_answer(arg, answer, "KvChanges");
}

/* --- requests; false: 400 was answered --- */

static void submit(struct gtm_api_req *req, struct gtm_kvs_request *kv_req, gtm_kvs_done_fn *done)
{
    kv_req->group = gtm_api_path(req, "group");
    gtm_kvs_submit(GTM_MODULE(gtm_api_parts(req), kvs), kv_req, done, req);
}

/* *ret: 0 = not given, else 1 or 2. */
static bool parse_choice(struct gtm_api_req *req, const char *name, const char *one,
                         const char *two, int *ret)
{
    const char *text = gtm_api_query(req, name);
    *ret = !text ? 0 : strcmp(text, one) == 0 ? 1 : strcmp(text, two) == 0 ? 2 : -1;
    return *ret >= 0 || gtm_api_bad_request(req, "%s must be %s or %s", name, one, two);
}

static bool parse_read_options(struct gtm_api_req *req, struct gtm_kvs_request *kv_req)
{
    uint64_t min_revision, limit;
    int read;
    if (!parse_choice(req, "read", "linearizable", "local", &read) ||
        !gtm_api_query_u64(req, "min_revision", 0, 0, REVISION_MAX, &min_revision) ||
        !gtm_api_query_u64(req, "limit", GTM_KVS_LIST_MAX, 1, GTM_KVS_LIST_MAX, &limit))
        return false;
    kv_req->local = read == 2;
    kv_req->min_revision = (int64_t)min_revision;
    kv_req->limit = (unsigned)limit;
    kv_req->member = gtm_api_query(req, "member");
    kv_req->page = gtm_api_query(req, "page");
    if (read == 1 && kv_req->member)
        gtm_api_bad_request(req, "a read of one member is local: leave read out");
    return read != 1 || !kv_req->member;
}

/* RFC 9110 13.1.1 and 13.1.2, for one tag. */
static bool parse_condition(struct gtm_api_req *req, struct gtm_kvs_request *kv_req)
{
    const char *match = gtm_api_header(req, "If-Match"),
               *none = gtm_api_header(req, "If-None-Match");
    const char *quote = match && match[0] == '"' ? "\"" : "";
    const char *number = match ? match + strlen(quote) : "";
    size_t digits = strspn(number, "0123456789");
    if (!match && (!none || strcmp(none, "*") == 0)) {
        kv_req->condition = none ? GTM_KVS_IF_REVISION : GTM_KVS_ALWAYS;
    } else if (match && !none && strcmp(match, "*") == 0) {
        kv_req->condition = GTM_KVS_IF_PRESENT;
    } else if (!none && digits > 0 && digits <= 18 && strcmp(number + digits, quote) == 0) {
        kv_req->condition = GTM_KVS_IF_REVISION;
        kv_req->if_revision = strtoll(number, NULL, 10);
    } else {
        return gtm_api_bad_request(
            req, "a condition is If-Match with one key_revision (0: the key is absent) or "
                 "*, or If-None-Match: *");
    }
    return true;
}

static void write_key(struct gtm_api_req *req, struct gtm_kvs_request *kv_req)
{
    int acks;
    kv_req->key = gtm_api_path(req, "key+");
    kv_req->id = gtm_api_query(req, "id");
    if (!parse_choice(req, "acks", "all", "majority", &acks) || !parse_condition(req, kv_req) ||
        !gtm_api_query_dry_run(req, &kv_req->dry_run))
        return;
    kv_req->acks = acks == 1 ? GTM_KVS_ALL : acks == 2 ? GTM_KVS_MAJORITY : GTM_KVS_BY_MODE;
    gtm_api_in_doubt(req);
    submit(req, kv_req, on_written);
}

void gtm_api_put_kv(struct gtm_api_req *req)
{
    struct gtm_kvs_request kv_req = {.verb = GTM_KVS_PUT};
    kv_req.value = gtm_api_body(req, &kv_req.value_len);
    if (kv_req.value_len && !kv_req.value)
        gtm_api_problem(req, 503, "unavailable", "out of memory. Nothing was written");
    else
        write_key(req, &kv_req);
}

void gtm_api_delete_kv(struct gtm_api_req *req)
{
    write_key(req, &(struct gtm_kvs_request){.verb = GTM_KVS_DELETE});
}

void gtm_api_get_kv(struct gtm_api_req *req)
{
    struct gtm_kvs_request kv_req = {.verb = GTM_KVS_GET, .key = gtm_api_path(req, "key+")};
    bool raw;
    if (parse_read_options(req, &kv_req) && gtm_api_query_bool(req, "raw", &raw))
        submit(req, &kv_req, raw ? on_bytes : on_key);
}

void gtm_api_get_kv_list(struct gtm_api_req *req)
{
    struct gtm_kvs_request kv_req = {.verb = GTM_KVS_LIST, .key = gtm_api_query(req, "prefix")};
    if (parse_read_options(req, &kv_req))
        submit(req, &kv_req, on_keys);
}

void gtm_api_get_kv_dead(struct gtm_api_req *req)
{
    struct gtm_kvs_request kv_req = {.verb = GTM_KVS_DEAD};
    if (parse_read_options(req, &kv_req))
        submit(req, &kv_req, on_keys);
}

void gtm_api_get_kv_changes(struct gtm_api_req *req)
{
    uint64_t after, wait_s;
    if (gtm_api_query_u64(req, "after", 0, 1, REVISION_MAX, &after) &&
        gtm_api_query_u64(req, "wait_s", WAIT_S, 0, GTM_KVS_WAIT_MAX_MS / 1000, &wait_s))
        submit(req,
               &(struct gtm_kvs_request){.verb = GTM_KVS_WATCH,
                                         .key = gtm_api_query(req, "prefix"),
                                         .after = (int64_t)after,
                                         .wait_ms = (unsigned)wait_s * 1000},
               on_changes);
}

/* --- among the other groups: the leader stands for the writer, its term for the epoch --- */

static void copy_field(struct gtm_json *item, const char *key, const struct gtm_json *kv,
                       const char *from)
{
    gtm_json_add(gtm_json_without(item, key), key, gtm_json_copy(gtm_json_get(kv, from)));
}

static void set_field(struct gtm_json *item, const char *key, const char *text)
{
    gtm_json_add_str(gtm_json_without(item, key), key, text);
}

void gtm_api_kv_group(const struct gtm_api_parts *d, const char *name, struct gtm_json *item)
{
    struct gtm_json *kv = gtm_kvs_json(GTM_MODULE(d, kvs), name);
    if (!kv)
        return;
    int index = gtm_intent_group(d->now->intent, name);
    bool runs = gtm_json_bool(kv, "runs", false);
    struct gtm_json *voters = gtm_json_add_array(gtm_json_without(item, "voters"), "voters");
    EACH_ITEM(m, gtm_json_get(kv, "members"))
        if (!gtm_json_is(m, "role", "copy"))
            gtm_json_append_str(voters, gtm_json_str(m, "name", NULL));
    gtm_json_add_i64(gtm_json_without(item, "acks"), "acks", (int64_t)gtm_json_count(voters) / 2);
    copy_field(item, "writer", kv, "leader");
    copy_field(item, "epoch", kv, "term");
    copy_field(item, "automatic", kv, "runs");
    copy_field(item, "lossless", kv, "runs");
    set_field(item, "state", runs ? "ACTIVE" : "WAITING");
    set_field(item, "mode",
              index < 0 ? NULL : gtm_group_mode_words[d->now->intent->groups[index].mode]);
    set_field(item, "failover_needs", "a majority of its members; etcd elects by itself");
    gtm_json_add(item, "kv", kv);
}

void gtm_api_kv_overview(const struct gtm_api_parts *d, const char *name, struct gtm_json *item)
{
    struct gtm_json *kv = gtm_kvs_json(GTM_MODULE(d, kvs), name);
    if (kv) {
        copy_field(item, "writer", kv, "leader");
        copy_field(item, "region", kv, "leader_region");
    }
    gtm_json_free(kv);
}
