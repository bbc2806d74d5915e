/* SPDX-License-Identifier: Apache-2.0
 *
 * Fetches credentials from a file, a program, STS (IRSA) or a container's agent (EKS Pod Identity,
 * ECS). The variables of a role and their order are those of AWS's SDKs. Unlike them, gtm never
 * falls back to the role of the host, which is somebody else's.
 */
#include "gtm/base/child.h"
#include "gtm/base/fs.h"
#include "gtm/base/http_login.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/base/url.h"
#include "gtm/providers/aws/client/aws_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FETCH_MS     10000
#define FILE_BYTES   (64u << 10)
#define LIST_MAX     80 /* of a program's arguments, and of its variables */
#define BLANKS       " \t\r\n"
#define ECS_AGENT    "169.254.170.2"
#define AGENTS       "localhost,127.0.0.0/8,::1," ECS_AGENT ",169.254.170.23,fd00:ec2::23"
#define RELATIVE_URI "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define FULL_URI     "AWS_CONTAINER_CREDENTIALS_FULL_URI"

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value && value[0] ? value : NULL;
}

/* --- files; tokens are read for each fetch, because the kubelet replaces them --- */

typedef void text_fn(struct gtm_aws *aws, const char *text);
struct gtm_aws__reading {
    struct gtm_aws *aws; /* NULL: cancelled. The loop's thread only */
    text_fn *then;
    char *text;
    struct gtm_error err;
    char path[];
};

static void read_work(void *arg)
{
    struct gtm_aws__reading *r = arg;
    size_t len = 0;
    if (gtm_fs_read_text(r->path, FILE_BYTES, &r->text, &len, &r->err) != GTM_OK)
        return;
    len = gtm_glyph_fold(r->text, len);
    while (len > 0 && strchr(BLANKS, r->text[len - 1]))
        len--;
    r->text[len] = '\0';
    if (len == 0)
        gtm_error_set(&r->err, GTM_EPARSE, "it is empty");
}

static void read_done(void *arg)
{
    struct gtm_aws__reading *r = arg;
    if (r->aws) {
        r->aws->reading = NULL;
        if (r->text && !r->err.code)
            r->then(r->aws, r->text + strspn(r->text, BLANKS));
        else
            gtm_aws__failed(r->aws, r->err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EDENIED,
                            "%s cannot be read: %s; fix the file, which needs no reload", r->path,
                            r->err.text);
    }
    gtm_http_secret_free(r->text);
    gtm_free(r);
}

static void read_file(struct gtm_aws *aws, const char *path, text_fn *then)
{
    struct gtm_aws__reading *r = gtm_calloc(1, sizeof(*r) + strlen(path) + 1);
    int rc = GTM_ENOMEM;
    if (r) {
        r->aws = aws;
        r->then = then;
        memcpy(r->path, path, strlen(path) + 1);
        rc = gtm_loop_work_sure(aws->loop, read_work, read_done, r);
    }
    if (rc == GTM_OK) {
        aws->reading = r;
        return;
    }
    gtm_free(r);
    gtm_aws__failed(aws, rc, "%s cannot be read now: %s", path, gtm_err_text(rc));
}

/* Of a credentials file, or the output of a program. */
static void take_text(struct gtm_aws *aws, const char *text)
{
    struct gtm_error err = {0};
    struct aws_keys keys;
    const char *source = gtm_json_str(aws->settings, "file", "aws.credentials.program");
    int rc =
        gtm_aws_keys_parse(text, gtm_json_str(aws->settings, "profile", "default"), &keys, &err);
    if (rc == GTM_OK)
        gtm_aws__fetched(aws, &keys, source);
    else
        gtm_aws__failed(aws, rc == GTM_ENOMEM ? rc : GTM_EDENIED, "the credentials of %s: %s",
                        source, err.text);
}

/* --- a program --- */

static void on_program(void *arg, const struct gtm_child_result *result)
{
    struct gtm_aws *aws = arg;
    aws->child = NULL;
    if (result->status == 0 && result->out[strspn(result->out, BLANKS)] == '{')
        take_text(aws, result->out);
    else
        gtm_aws__failed(aws, result->code == GTM_ETIMEOUT ? GTM_ETIMEOUT : GTM_EDENIED,
                        "aws.credentials.program: %s",
                        result->status ? result->text : "it has printed no JSON");
}

/* What names a role and the way to it. Fixed keys are left out: they would win over the role. */
static bool is_inherited(const char *entry)
{
    static const char *const starts[] = {"AWS_ROLE_",         "AWS_WEB_IDENTITY_",
                                         "AWS_CONTAINER_",    "AWS_STS_",
                                         "AWS_EC2_METADATA_", "AWS_ENDPOINT_URL",
                                         "AWS_USE_",          "AWS_CA_BUNDLE=",
                                         "AWS_CONFIG_FILE=",  "AWS_SHARED_CREDENTIALS_FILE="};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++)
        if (strncmp(entry, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

static void run_program(struct gtm_aws *aws, const struct gtm_json *word)
{
    char region[64], profile[288];
    const char *name = gtm_json_str(aws->settings, "profile", NULL);
    const char *argv[LIST_MAX + 1] = {0}, *env[LIST_MAX + 1] = {region, name ? profile : NULL};
    snprintf(region, sizeof(region), "AWS_REGION=%s", aws->region);
    snprintf(profile, sizeof(profile), "AWS_PROFILE=%s", name ? name : "");
    for (size_t i = 0, count = name ? 2 : 1; environ[i] && count < LIST_MAX; i++)
        if (is_inherited(environ[i]))
            env[count++] = environ[i];
    for (size_t i = 0; word && i < LIST_MAX; word = gtm_json_next(word))
        argv[i++] = gtm_json_as_str(word);
    const struct gtm_child_ask ask = {.path = argv[0],
                                      .argv = argv,
                                      .env = env,
                                      .proxy = true,
                                      .timeout_ms = FETCH_MS,
                                      .done = on_program,
                                      .arg = aws};
    int rc = gtm_child_start(aws->loop, &ask, &aws->child);
    if (rc != GTM_OK)
        gtm_aws__failed(aws, rc, "aws.credentials.program cannot be started now: %s",
                        gtm_err_text(rc));
}

/* --- roles --- */

/* Of a refusal only the error's name is told, since its message may repeat the token. */
static void take_answer(struct gtm_aws *aws, const struct gtm_http_result *result, bool sts)
{
    const char *source = sts ? "STS" : "the container's credential agent";
    struct gtm_error err = {0};
    struct aws_fault fault = {0};
    struct aws_keys keys;
    aws->request = NULL;
    if (result->code != GTM_OK) {
        gtm_aws__failed(aws, result->code, "no credentials from %s: %s%s", source,
                        result->err->text,
                        sts ? "; aws.endpoints can name another address for sts" : "");
    } else if (result->status != 200) {
        gtm_aws_fault_read(result->status, result->body, result->body_len, "", &fault);
        bool passes = fault.again || strcmp(fault.word, "IDPCommunicationError") == 0;
        gtm_aws__failed(aws, passes ? GTM_EIO : GTM_EDENIED,
                        "no credentials from %s (HTTP %d%s%s): %s", source, result->status,
                        fault.word[0] ? " " : "", fault.word,
                        passes ? "gtm tries again"
                        : sts  ? "check that the role of AWS_ROLE_ARN trusts this service account"
                               : "check the pod identity association or the task role");
    } else if (gtm_aws_role_keys_parse(result->body, result->body_len, sts, &keys, &err) !=
               GTM_OK) {
        gtm_aws__failed(aws, GTM_EPARSE, "the answer of %s cannot be read: %s", source, err.text);
    } else {
        gtm_aws__fetched(aws, &keys, source);
    }
}

static void on_sts(void *arg, const struct gtm_http_result *result)
{
    take_answer(arg, result, true);
}

static void on_agent(void *arg, const struct gtm_http_result *result)
{
    take_answer(arg, result, false);
}

static void send_request(struct gtm_aws *aws, bool sts, struct gtm_http_ask ask)
{
    struct gtm_error err = {0};
    struct gtm_http **http = sts ? &aws->sts : &aws->agent;
    if (!*http)
        *http = gtm_http_new(
            &(struct gtm_http_opts){.loop = aws->loop, .connect_ms = FETCH_MS, .proxy = sts}, &err);
    ask.timeout_ms = FETCH_MS;
    ask.fresh = true;
    ask.done = sts ? on_sts : on_agent;
    ask.arg = aws;
    int rc = *http ? gtm_http_start(*http, &ask, &aws->request) : GTM_ENOMEM;
    if (rc != GTM_OK)
        gtm_aws__failed(aws, rc, "credentials cannot be requested: %s", gtm_err_text(rc));
}

/* STS is asked in the session's own region, so that no other region's loss matters. */
static void ask_sts(struct gtm_aws *aws, const char *token)
{
    char address[AWS_URL_BYTES], own_name[65];
    const char *name = variable("AWS_ROLE_SESSION_NAME");
    struct gtm_buf form = {0};
    snprintf(own_name, sizeof(own_name), "gtm-%.60s", gtm_json_str(aws->settings, "node", ""));
    gtm_buf_adds(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    gtm_aws_form_add(&form, "RoleArn", variable("AWS_ROLE_ARN"));
    gtm_aws_form_add(&form, "RoleSessionName", name ? name : own_name);
    gtm_aws_form_add(&form, "WebIdentityToken", token);
    if (form.failed)
        gtm_aws__failed(aws, GTM_ENOMEM, "out of memory");
    else
        send_request(aws, true,
                     (struct gtm_http_ask){.method = "POST",
                                           .url = gtm_aws__url(aws, "sts", address),
                                           .headers = (const char *[]){GTM_AWS_FORM_HEADER, NULL},
                                           .body = form.data,
                                           .body_len = form.len});
    gtm_http_secret_free(form.data);
}

char *gtm_aws__agent_url(const char *relative, const char *full)
{
    if (relative)
        return relative[0] == '/' ? gtm_asprintf("http://" ECS_AGENT "%s", relative) : NULL;
    bool safe =
        gtm_url_is_http(full) && (strncmp(full, "https:", 6) == 0 || gtm_url_matches(full, AGENTS));
    return safe ? gtm_strdup(full) : NULL;
}

static void ask_agent(struct gtm_aws *aws, const char *token)
{
    char *url = gtm_aws__agent_url(variable(RELATIVE_URI), variable(FULL_URI));
    char *header = token ? gtm_asprintf("Authorization: %s", token) : NULL;
    if (!url)
        gtm_aws__failed(aws, GTM_EINVAL, "%s",
                        variable(RELATIVE_URI) ? RELATIVE_URI " must start with '/'"
                                               : FULL_URI
                            " must have https://, or name this host or the agent of ECS or EKS");
    else if (token && !header)
        gtm_aws__failed(aws, GTM_ENOMEM, "out of memory");
    else if (token && strpbrk(token, "\r\n"))
        gtm_aws__failed(aws, GTM_EINVAL, "the container's authorization token must be one line");
    else
        send_request(aws, false,
                     (struct gtm_http_ask){
                         .method = "GET", .url = url, .headers = (const char *[]){header, NULL}});
    gtm_http_secret_free(header);
    gtm_free(url);
}

static void fetch_role(struct gtm_aws *aws)
{
    bool pod = gtm_json_i64(aws->settings, "role", 0) == GTM_AWS_ROLE_POD;
    const char *web_token = pod ? variable("AWS_WEB_IDENTITY_TOKEN_FILE") : NULL;
    const char *agent_token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    if (web_token && !variable("AWS_ROLE_ARN"))
        gtm_aws__failed(aws, GTM_EINVAL,
                        "AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN: set both");
    else if (web_token)
        read_file(aws, web_token, ask_sts);
    else if (!variable(RELATIVE_URI) && !variable(FULL_URI))
        gtm_aws__failed(aws, GTM_EDENIED, "gtmd's environment names no IAM role: %s",
                        pod ? "give the pod's service account one (IRSA or EKS Pod Identity), then "
                              "recreate the pod"
                            : "give the task definition a taskRoleArn");
    else if (agent_token)
        read_file(aws, agent_token, ask_agent);
    else
        ask_agent(aws, variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
}

void gtm_aws__fetch(struct gtm_aws *aws)
{
    const char *file = gtm_json_str(aws->settings, "file", NULL);
    const struct gtm_json *program = gtm_json_first(gtm_json_get(aws->settings, "program"));
    if (file)
        read_file(aws, file, take_text);
    else if (program)
        run_program(aws, program);
    else
        fetch_role(aws);
}

void gtm_aws__fetch_cancel(struct gtm_aws *aws)
{
    if (aws->reading)
        aws->reading->aws = NULL;
    gtm_child_cancel(aws->child);
    gtm_http_cancel(aws->request);
    aws->reading = NULL;
    aws->child = NULL;
    aws->request = NULL;
}
