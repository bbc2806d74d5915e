/* SPDX-License-Identifier: Apache-2.0
 *
 * Asking the other nodes, by mutual TLS: all at once for their words, and those that they name too;
 * then one for its copy, and whoever has them for the chunks that this node lacks. Nothing is freed
 * from inside a client's callback: every step goes on by recover__later.
 */
#include "gtm/cluster/recover/recover_int.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define WORD_MS        3000u
#define WORD_BYTES_MAX (256u << 10)
#define PAGE_MS        20000u

static struct gtm_copy *copy_of(const struct recover__node *node)
{
    return &node->run->copies[node - node->run->nodes];
}

static void trouble(struct recover__node *node, enum gtm_copy_standing standing, const char *text)
{
    copy_of(node)->standing = standing;
    snprintf(node->trouble, sizeof(node->trouble), "%.199s", text);
}

/* False, with err. */
static bool get(struct recover__node *node, const char *path, struct gtm_http_ask ask,
                struct gtm_error *err)
{
    const struct gtm_recover *recover = node->run->recover;
    const struct gtm_node_api *api = &recover->host->now->node->api;
    char uri[160], url[sizeof(node->api) + 160];
    snprintf(uri, sizeof(uri), "gtm:node/%s/%s", node->region, copy_of(node)->node);
    snprintf(url, sizeof(url), "https://%s/api/v1/peer/%s", node->api, path);
    const struct gtm_http_opts opts = {
        .loop = recover->host->loop,
        .tls = {.ca = api->ca, .cert = api->cert, .key = api->key, .crl = api->crl, .uri = uri},
        .connections = 1,
        .http1_only = true};
    if (!api->has_listen || !node->api[0])
        return !gtm_error_set(err, GTM_ESTATE, "%s has no api.listen",
                              api->has_listen ? "it" : "this node");
    if (!node->http && !(node->http = gtm_http_new(&opts, err)))
        return false;
    struct gtm_http_request *request;
    ask.method = "GET";
    ask.url = url;
    ask.arg = node;
    int rc = gtm_http_start(node->http, &ask, &request);
    return !rc || !gtm_error_set(err, rc, "%s", gtm_err_text(rc));
}

/* False: the node's standing says why. */
static bool answered(struct recover__node *node, const struct gtm_http_result *result)
{
    char text[64];
    snprintf(text, sizeof(text), "it answered HTTP %d", result->status);
    if (result->code)
        trouble(node, GTM_COPY_UNREACHED, result->err->text);
    else if (result->status != 200)
        trouble(node, GTM_COPY_UNREACHED, text);
    return !result->code && result->status == 200;
}

/* --- words --- */

static bool name_ok(const char *name)
{
    return name && gtm_form_name.parse(name, NULL, &(struct gtm_error){0}) == GTM_OK;
}

static void add_node(void *arg, const char *name, const char *region, const char *api)
{
    struct recover__run *run = arg;
    size_t i = 0;
    if (!name_ok(name) || !name_ok(region))
        return;
    while (i < run->world.count && strcmp(run->copies[i].node, name) != 0)
        i++;
    run->crowded |= i == GTM_RECOVER_NODES_MAX;
    if (i < run->world.count || i == GTM_RECOVER_NODES_MAX)
        return;
    struct recover__node *node = &run->nodes[run->world.count++];
    node->run = run;
    snprintf(run->copies[i].node, sizeof(run->copies[i].node), "%s", name);
    snprintf(node->region, sizeof(node->region), "%s", region);
    snprintf(node->api, sizeof(node->api), "%s", gtm_host_port_ok(api) ? api : "");
}

static void ask_the_rest(struct recover__run *run);

static void on_word(void *arg, const struct gtm_http_result *result)
{
    struct recover__node *node = arg;
    struct recover__run *run = node->run;
    bool good = answered(node, result);
    struct gtm_json *root = good ? gtm_json_parse(result->body, result->body_len, NULL) : NULL;
    const struct gtm_json *word = gtm_json_get(root, "item");
    if (good && gtm_copy_word_read(word, gtm_wall_ms(run->recover->host->clock), copy_of(node)))
        trouble(node, GTM_COPY_HEARD, "");
    else if (good)
        trouble(node, GTM_COPY_DAMAGED, "its answer cannot be read");
    EACH_ITEM(one, gtm_json_get(word, "nodes"))
        add_node(run, gtm_json_key(one), gtm_json_str(one, "region", ""),
                 gtm_json_str(one, "api", ""));
    gtm_json_free(root);
    run->asking--;
    ask_the_rest(run);
}

static void ask_the_rest(struct recover__run *run)
{
    const struct gtm_http_ask ask = {
        .timeout_ms = WORD_MS, .body_max = WORD_BYTES_MAX, .done = on_word};
    for (size_t i = 1; i < run->world.count; i++) {
        struct recover__node *node = &run->nodes[i];
        struct gtm_error err = {0};
        if (node->asked)
            continue;
        node->asked = true;
        if (get(node, "copy", ask, &err))
            run->asking++;
        else
            trouble(node, GTM_COPY_UNREACHED, err.text);
    }
    if (run->asking)
        return;
    recover__own_copy(run->recover, &run->copies[0]);
    recover__later(run, recover__choose, 0);
}

void recover__ask_all(struct recover__run *run)
{
    run->nodes[0].run = run;
    run->world.count += !run->world.count;
    recover__own_copy(run->recover, &run->copies[0]);
    recover__each_node(run->recover, add_node, run);
    for (size_t i = 0; i < run->world.count; i++)
        run->nodes[i].asked = false;
    ask_the_rest(run);
}

/* --- chunks --- */

static void next_chunk(struct recover__run *run);
static void read_disk(void *arg);
static void disk_read(void *arg);

static void on_chunk(void *arg, const struct gtm_http_result *result)
{
    struct recover__node *node = arg;
    struct recover__run *run = node->run;
    bool in_force;
    const struct gtm_blob_ref *blob = gtm_content_wants(run->content, &run->place, &in_force);
    int rc = result->code || result->status != 200
                 ? GTM_ENOTFOUND
                 : gtm_content_chunk(run->content, blob, result->body, result->body_len);
    node->asked = !result->code; /* one that is silent would be waited for with every chunk */
    run->giver = rc ? run->giver + 1 : 0;
    if (rc == GTM_ENOMEM || rc == GTM_ELIMIT)
        recover__fail(run, rc, "the files of the configuration: %s", gtm_err_text(rc));
    else
        recover__later(run, next_chunk, 0);
}

/* The newest is asked first, and for the revision in force everybody. Of older ones nodes keep the
 * last, so the first that it lacks ends it. */
static void next_chunk(struct recover__run *run)
{
    const struct gtm_http_ask ask = {
        .timeout_ms = PAGE_MS, .body_max = GTM_BLOB_MAX_BYTES, .done = on_chunk};
    bool in_force;
    const struct gtm_blob_ref *blob = gtm_content_wants(run->content, &run->place, &in_force);
    for (; blob && run->giver < (in_force ? run->world.count : 1); run->giver++) {
        size_t i = ((size_t)run->choice.newest + run->giver) % run->world.count;
        char path[GTM_SHA256_HEX_BYTES + 32];
        snprintf(path, sizeof(path), "chunks/%s", blob->sha256);
        if (i > 0 && run->nodes[i].asked && run->copies[i].standing >= GTM_COPY_DAMAGED &&
            get(&run->nodes[i], path, ask, &(struct gtm_error){0}))
            return;
    }
    if (!gtm_content_read_lists(run->content)) {
        recover__fetched(run);
        return;
    }
    /* Most files of a list that another node gave are on this disk too. */
    int rc = gtm_loop_work_sure(run->recover->host->loop, read_disk, disk_read, run);
    run->away = !rc;
    if (rc)
        recover__fail(run, rc, "the files of the configuration: %s", gtm_err_text(rc));
}

static void read_disk(void *arg)
{
    struct recover__run *run = arg;
    run->code = gtm_content_read_disk(run->content, run->data_dir);
}

static void disk_read(void *arg)
{
    struct recover__run *run = arg;
    if (recover__came_back(run))
        return;
    run->place = run->giver = 0;
    if (run->code)
        recover__fail(run, run->code, "the files of the configuration: %s",
                      gtm_err_text(run->code));
    else
        next_chunk(run);
}

/* --- the copy --- */

static void next_page(struct recover__run *run);

/* A damaged copy leaves the choice to the others. */
static void take_page(struct recover__node *node, const char *text, size_t len)
{
    struct recover__run *run = node->run;
    struct gtm_error err = {0};
    int rc = gtm_content_page(run->content, text, len, &run->place, &err);
    if (!rc && !run->place)
        rc = gtm_content_check(run->content, &copy_of(node)->card, &err);
    if (!rc && !run->place) {
        rc = gtm_loop_work_sure(run->recover->host->loop, read_disk, disk_read, run);
        run->away = !rc;
    }
    if (rc == GTM_ECORRUPT || rc == GTM_EUNSUPPORTED) {
        trouble(node, GTM_COPY_DAMAGED, err.text);
        recover__later(run, recover__choose, 0);
    } else if (rc) {
        recover__fail(run, rc, "nothing was written; the copy of %s: %s", copy_of(node)->node,
                      err.text[0] ? err.text : gtm_err_text(rc));
    } else if (!run->away) {
        recover__later(run, next_page, 0);
    }
}

static void on_page(void *arg, const struct gtm_http_result *result)
{
    struct recover__node *node = arg;
    if (answered(node, result))
        take_page(node, result->body, result->body_len);
    else
        recover__fail(node->run, GTM_EUNREACHABLE,
                      "nothing was written; %s has the newest copy, and did not give it: %s",
                      copy_of(node)->node, node->trouble);
}

static void next_page(struct recover__run *run)
{
    const struct gtm_http_ask ask = {
        .timeout_ms = PAGE_MS, .body_max = GTM_STORE_PAGE_BYTES_MAX, .done = on_page};
    struct recover__node *node = &run->nodes[run->choice.newest];
    struct gtm_error err = {0};
    char path[48];
    size_t len;
    snprintf(path, sizeof(path), "keys?from=%zu", run->place);
    if (run->choice.newest > 0) {
        if (!get(node, path, ask, &err))
            recover__fail(run, err.code, "%s", err.text);
        return;
    }
    char *text = gtm_store_etcd_page(run->recover->store, run->place, gtm_key_is_kept, &len);
    if (text)
        take_page(node, text, len);
    else
        recover__fail(run, GTM_ENOMEM, "%s", gtm_err_text(GTM_ENOMEM));
    gtm_free(text);
}

void recover__fetch(struct recover__run *run)
{
    gtm_content_free(run->content);
    run->content = gtm_content_new(run->in_etcd);
    run->place = 0;
    if (run->content)
        next_page(run);
    else
        recover__fail(run, GTM_ENOMEM, "%s", gtm_err_text(GTM_ENOMEM));
}
