/* SPDX-License-Identifier: Apache-2.0
 *
 * One message on its way, by HTTP or to a command, and the files that say where to. See
 * alerts_int.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/base/child.h"
#include "gtm/base/fs.h"
#include "gtm/base/http.h"
#include "gtm/base/http_login.h"
#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS   10000
#define CONNECT_MS   4000
#define SECRET_BYTES 8192 /* of a file, in any encoding */
#define WORDS_MAX    64   /* of a command */

struct alerts__post {
    struct alerts__post *next;
    struct gtm_alerts *alerts;
    struct gtm_http_request *request;
    struct gtm_child *child;
    char host[256]; /* of a secret address, which errors must not name; else "" */
    alerts__post_fn *done;
    void *arg;
};

/* --- files --- */

void alerts__secrets_fini(struct alerts__secrets *secrets)
{
    gtm_http_secret_free(secrets->webhook);
    gtm_http_secret_free(secrets->key);
    *secrets = (struct alerts__secrets){0};
}

/* One word of printable ASCII, without what editors put around it. NULL: why says what is wrong. */
static char *read_word(const char *path, bool address, char why[ALERTS__WHY_BYTES])
{
    struct gtm_error err = {0};
    char *text = NULL, *word = NULL;
    int rc = gtm_fs_read_text(path, SECRET_BYTES, &text, NULL, &err);
    if (rc) {
        snprintf(why, ALERTS__WHY_BYTES, "%.300s: %s", path, gtm_err_text(rc));
        return NULL;
    }
    const char *first = text + strspn(text, " \t\r\n"), *end = first;
    while (*end > ' ' && *end < 0x7f)
        end++;
    if (end > first && !end[strspn(end, " \t\r\n")])
        word = gtm_strndup(first, (size_t)(end - first));
    if (word && address && gtm_form_url.parse(word, NULL, &err) != GTM_OK) {
        gtm_http_secret_free(word);
        word = NULL;
    }
    if (!word)
        snprintf(why, ALERTS__WHY_BYTES, "%.300s must hold %s, and nothing else", path,
                 address ? gtm_form_url.what : "a key");
    gtm_http_secret_free(text);
    return word;
}

void alerts__secrets_read(const struct gtm_receiver *to, const char *exec_dir,
                          struct alerts__secrets *ret)
{
    char why[GTM_SPAWN_WHY_BYTES];
    *ret = (struct alerts__secrets){0};
    if (to->webhook_in_file)
        ret->webhook = read_word(to->webhook, true, ret->why);
    if (to->key_file)
        ret->key = read_word(to->key_file, false, ret->why);
    if (to->command_count && !gtm_spawn_allowed(exec_dir, to->command[0], why))
        ALERT_COPY(ret->why, why);
}

/* --- the end of a post --- */

static void unlink_post(struct alerts__post *post)
{
    struct alerts__post **at = &post->alerts->posts;
    while (*at != post)
        at = &(*at)->next;
    *at = post->next;
}

void alerts__post_cancel(struct alerts__post *post)
{
    if (!post)
        return;
    unlink_post(post);
    gtm_http_cancel(post->request);
    gtm_child_cancel(post->child);
    gtm_free(post);
}

static void finish(struct alerts__post *post, enum alert_outcome outcome, const char *why,
                   uint64_t retry_after_ms)
{
    unlink_post(post);
    post->done(post->arg, outcome, why, retry_after_ms);
    gtm_free(post);
}

void alerts__posts_end(struct gtm_alerts *alerts)
{
    for (struct alerts__post *post = alerts->posts, *next; post; post = next) {
        next = post->next;
        gtm_http_cancel(post->request);
        gtm_child_cancel(post->child);
        finish(post, ALERT_IN_DOUBT, "gtmd stops", 0);
    }
}

/* --- HTTP --- */

static void keep_host(struct alerts__post *post, const char *url)
{
    const char *host = strstr(url, "://") + 3;
    const char *at = memchr(host, '@', strcspn(host, "/?#"));
    host = at ? at + 1 : host;
    host += *host == '[';
    snprintf(post->host, sizeof(post->host), "%.*s",
             (int)strcspn(host, host[-1] == '[' ? "]" : ":/?#"), host);
}

static const char *status_words(int status)
{
    return status == 401 || status == 403   ? ": check that the key and the address are still valid"
           : status == 404 || status == 410 ? ": check that the address is still valid"
           : status == 429                  ? ": too many messages"
           : status / 100 == 3              ? ": a redirection, which gtm does not follow"
           : alert_message_outcome(status) == ALERT_REFUSED
               ? ": it refuses the message; check the format and the key"
               : "";
}

/* Nothing of the answer's body is told: it may repeat what was sent. */
static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct alerts__post *post = arg;
    char why[ALERTS__WHY_BYTES];
    if (!result->code) {
        snprintf(why, sizeof(why), "it answers HTTP %d%s", result->status,
                 status_words(result->status));
        finish(post, alert_message_outcome(result->status), why, result->retry_after_ms);
        return;
    }
    const char *text = result->err && result->err->text[0] ? result->err->text : NULL;
    const char *host = text && post->host[0] ? strcasestr(text, post->host) : NULL;
    if (host && !strcasestr(host + 1, post->host))
        snprintf(why, sizeof(why), "%.*s(its host)%.200s", (int)(host - text), text,
                 host + strlen(post->host));
    else
        ALERT_COPY(why, text && !host ? text : gtm_err_text(result->code));
    finish(post, result->sent == GTM_HTTP_SENT ? ALERT_IN_DOUBT : ALERT_NOT_SENT, why, 0);
}

static int start_http(struct alerts__post *post, const struct alerts__line *line, const char *body)
{
    struct gtm_alerts *alerts = line->alerts;
    const struct gtm_receiver *to = line->to;
    struct gtm_error err = {0};
    if (!alerts->http)
        alerts->http = gtm_http_new(&(struct gtm_http_opts){.loop = alerts->host->loop,
                                                            .connect_ms = CONNECT_MS,
                                                            .proxy = true},
                                    &err);
    bool bears = line->secrets.key && to->format != GTM_ALERT_PAGERDUTY;
    char *url = alert_message_url(to, to->webhook_in_file ? line->secrets.webhook : to->webhook);
    char *bearer = bears ? gtm_asprintf("Authorization: Bearer %s", line->secrets.key) : NULL;
    const char *headers[] = {"Content-Type: application/json", "User-Agent: gtm/" GTM_VERSION,
                             bearer, NULL};
    int rc = alerts->http && url && (bearer || !bears) ? GTM_OK : GTM_ENOMEM;
    if (rc == GTM_OK && to->webhook_in_file)
        keep_host(post, url);
    if (rc == GTM_OK)
        rc = gtm_http_start(alerts->http,
                            &(struct gtm_http_ask){.method = "POST",
                                                   .url = url,
                                                   .headers = headers,
                                                   .body = body,
                                                   .body_len = strlen(body),
                                                   .timeout_ms = TIMEOUT_MS,
                                                   .fresh = true, /* an idle one may be dead */
                                                   .done = on_answer,
                                                   .arg = post},
                            &post->request);
    gtm_http_secret_free(url);
    gtm_http_secret_free(bearer);
    return rc;
}

/* --- commands --- */

static void on_exit_of(void *arg, const struct gtm_child_result *result)
{
    finish(arg,
           result->status == 0           ? ALERT_TAKEN
           : result->code == GTM_EDENIED ? ALERT_NOT_SENT
                                         : ALERT_IN_DOUBT,
           result->text, 0);
}

static int start_command(struct alerts__post *post, const struct alerts__line *line,
                         const char *body)
{
    const struct gtm_host *host = line->alerts->host;
    const char *argv[WORDS_MAX + 1] = {0};
    for (size_t i = 0; i < line->to->command_count && i < WORDS_MAX; i++)
        argv[i] = line->to->command[i];
    return gtm_child_start(host->loop,
                           &(struct gtm_child_ask){.exec_dir = host->now->node->exec_dir,
                                                   .argv = argv,
                                                   .proxy = true,
                                                   .input = body,
                                                   .input_len = strlen(body),
                                                   .out_max = 1024,
                                                   .timeout_ms = TIMEOUT_MS,
                                                   .done = on_exit_of,
                                                   .arg = post},
                           &post->child);
}

struct alerts__post *alerts__post(const struct alerts__line *line, struct alert_message *message,
                                  alerts__post_fn *done, void *arg, char ret_why[ALERTS__WHY_BYTES])
{
    struct gtm_alerts *alerts = line->alerts;
    const struct gtm_receiver *to = line->to;
    if ((to->webhook_in_file && !line->secrets.webhook) || (to->key_file && !line->secrets.key)) {
        snprintf(ret_why, ALERTS__WHY_BYTES, "%s",
                 line->secrets.why[0] ? line->secrets.why : "its files are not read yet");
        return NULL;
    }
    message->to = to;
    message->key = line->secrets.key;
    message->node = alerts->host->now->node->name;
    message->ui_url = alerts->host->now->node->ui_url;
    message->now_ms = gtm_wall_ms(alerts->host->common);
    char *body = alert_message_body(message);
    struct alerts__post *post = body ? gtm_calloc(1, sizeof(*post)) : NULL;
    int rc = GTM_ENOMEM;
    if (post) {
        *post = (struct alerts__post){
            .next = alerts->posts, .alerts = alerts, .done = done, .arg = arg};
        rc = to->command_count ? start_command(post, line, body) : start_http(post, line, body);
    }
    gtm_http_secret_free(body);
    if (rc == GTM_OK) {
        alerts->posts = post;
        return post;
    }
    snprintf(ret_why, ALERTS__WHY_BYTES, "it cannot be sent: %s", gtm_err_text(rc));
    gtm_free(post);
    return NULL;
}
