/* SPDX-License-Identifier: Apache-2.0
 *
 * See exec_formats.h.
 */
#include "replication/driver/exec_formats.h"

#include "gtm/base/sha.h"
#include "gtm/base/text.h"
#include "gtm/base/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POSITION_MAX       (INT64_C(1) << 62) /* as far as documents count */
#define STOPS_ALONE_MAX_MS 60000
#define ID_DIGITS          12
#define QUOTED_BYTES       64

/* --- requests --- */

static void add_member(struct gtm_json *object, const struct repl_member *member)
{
    gtm_json_add_str(object, "name", member->name);
    gtm_json_add_str(object, "region", member->region);
    gtm_json_add_str(object, "host", member->host);
    gtm_json_add_i64(object, "port", member->port);
}

bool repl_exec_discards(const struct repl_managed_task *task, bool blind)
{
    return blind || task->action->kind != REPL_DO_FOLLOW;
}

char *repl_exec_request(const struct repl_call *call, const struct repl_managed_task *task,
                        bool blind)
{
    const struct repl_spec *spec = call->spec;
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_str(root, "verb", task ? repl_managed_verb_names[task->verb] : "look");
    gtm_json_add_str(root, "group", spec->name);
    add_member(gtm_json_add_object(root, "member"), &spec->members[call->me]);
    struct gtm_json *members = gtm_json_add_array(root, "members");
    for (int m = 0; m < spec->members_count; m++)
        add_member(gtm_json_append_object(members), &spec->members[m]);
    if (task)
        gtm_json_add_i64(root, "epoch", task->action->epoch);
    if (task && task->verb == REPL_VERB_DEMOTE)
        gtm_json_add_bool(root, "planned", task->action->kind == REPL_DO_STOP);
    if (task && task->verb == REPL_VERB_FOLLOW) {
        add_member(gtm_json_add_object(root, "to"), &spec->members[task->action->member]);
        gtm_json_add_bool(root, "discard", repl_exec_discards(task, blind));
    }
    if (task && task->action->kind == REPL_DO_REWIND && task->action->fork.timeline && !blind)
        gtm_json_add_i64(root, "common", (int64_t)task->action->fork.lsn);
    return gtm_json_take(root);
}

/* --- answers --- */

void repl_exec_quote(const char *text, char *out, size_t bytes)
{
    struct gtm_buf clean = {0};
    gtm_utf8_clean(&clean, text, strnlen(text, bytes + 4), false);
    size_t len = clean.failed ? 0 : clean.len < bytes ? clean.len : bytes - 1;
    while (len > 0 && len < clean.len && ((unsigned char)clean.data[len] & 0xc0) == 0x80)
        len--;
    snprintf(out, bytes, "%.*s", (int)len, len ? clean.data : "");
    gtm_buf_fini(&clean);
}

/* NULL with err. */
static struct gtm_json *parse_answer(const char *answer, size_t len, struct gtm_error *err)
{
    struct gtm_text text = {0};
    struct gtm_json *root = NULL;
    char raw[QUOTED_BYTES / 2], quoted[QUOTED_BYTES];
    size_t at = 0;
    if (gtm_text_open(&text, answer, len, err) != GTM_OK)
        return NULL;
    while (at < text.len && memchr(" \t\n", text.data[at], 3))
        at++;
    if (at == text.len) {
        gtm_error_set(err, GTM_EPARSE, "it has printed nothing");
    } else if (text.data[at] != '{') {
        size_t shown = text.len - at < sizeof(raw) ? text.len - at : sizeof(raw) - 1;
        memcpy(raw, text.data + at, shown);
        raw[shown] = '\0';
        raw[strcspn(raw, "\n")] = '\0';
        repl_exec_quote(raw, quoted, sizeof(quoted));
        gtm_error_set(err, GTM_EPARSE, "it has printed '%s', not a JSON object", quoted);
    } else if (!(root = gtm_json_parse(text.data, text.len, err)) && err->code != GTM_ENOMEM) {
        err->code = GTM_EPARSE;
        gtm_error_wrap(err, "its JSON, line %u, column %u", err->line, err->col);
    }
    gtm_text_close(&text);
    return root;
}

static bool refuse_key(struct gtm_error *err, const char *key, const char *must)
{
    gtm_error_set(err, GTM_EPARSE, "'%s' must be %s", key, must);
    return false;
}

/* Also as a string of digits, since many languages round numbers beyond 2^53. */
static bool read_position(const struct gtm_json *value, const char *key, uint64_t *ret,
                          struct gtm_error *err)
{
    const char *text = gtm_json_as_str(value);
    int64_t number = gtm_json_as_i64(text ? NULL : value, -1);
    if (text && text[0] && !text[strspn(text, "0123456789")])
        number = strtoll(text, NULL, 10);
    *ret = (uint64_t)number;
    return (number >= 0 && number < POSITION_MAX) ||
           refuse_key(err, key, "a whole number from 0 and below 2^62");
}

static bool read_flag(const struct gtm_json *root, const char *key, bool *ret,
                      struct gtm_error *err)
{
    enum gtm_json_type type = gtm_json_type(gtm_json_get(root, key));
    *ret = gtm_json_bool(root, key, false);
    return type == GTM_JSON_BOOL || type == GTM_JSON_NULL || refuse_key(err, key, "true or false");
}

static bool is_address_of(const char *text, const char *host, unsigned port)
{
    char plain[REPL_HOST_BYTES + 16], bracketed[REPL_HOST_BYTES + 16];
    snprintf(plain, sizeof(plain), "%s:%u", host, port);
    snprintf(bracketed, sizeof(bracketed), "[%s]:%u", host, port);
    return host[0] && (strcmp(text, plain) == 0 || strcmp(text, bracketed) == 0);
}

/* By its name, or HOST:PORT; else REPL_FOREIGN. */
static int find_member(const struct repl_spec *spec, const char *text)
{
    for (int m = 0; m < spec->members_count; m++) {
        const struct repl_member *member = &spec->members[m];
        if (strcmp(text, member->name) == 0 || is_address_of(text, member->host, member->port) ||
            is_address_of(text, member->address, member->port))
            return m;
    }
    return REPL_FOREIGN;
}

/* No default: that it follows nobody is what a seal rests on. */
static bool read_standby(const struct gtm_json *root, const struct repl_spec *spec,
                         struct repl_observation *seen, struct gtm_error *err)
{
    const struct gtm_json *follows = gtm_json_get(root, "follows");
    const char *whom = gtm_json_as_str(follows);
    bool needed = seen->role == REPL_STANDBY;
    if (follows ? (whom ? !whom[0] : gtm_json_type(follows) != GTM_JSON_NULL) : needed)
        return refuse_key(err, "follows", "a member's name, HOST:PORT, or null for nobody");
    seen->upstream = whom ? find_member(spec, whom) : REPL_NOBODY;
    if (needed && whom && !gtm_json_get(root, "streaming"))
        return refuse_key(err, "streaming", "given by a standby that follows somebody");
    if (!read_flag(root, "streaming", &seen->streaming, err) ||
        !read_flag(root, "replaying", &seen->replaying, err))
        return false;
    return whom || !seen->streaming ||
           refuse_key(err, "streaming", "false while it follows nobody");
}

static bool read_primary(const struct gtm_json *root, const struct repl_spec *spec,
                         struct repl_observation *seen, struct repl_defects *defects,
                         struct gtm_error *err)
{
    const struct gtm_json *standbys = gtm_json_get(root, "standbys");
    const struct gtm_json *alone = gtm_json_get(root, "stops_alone_ms");
    int64_t alone_ms = gtm_json_type(alone) == GTM_JSON_NULL ? 0 : gtm_json_as_i64(alone, -1);
    seen->lists_followers = gtm_json_type(standbys) == GTM_JSON_OBJECT;
    if (!seen->lists_followers && gtm_json_type(standbys) != GTM_JSON_NULL)
        return refuse_key(err, "standbys", "an object: a position for each name or HOST:PORT");
    if (alone_ms < 0 || alone_ms > STOPS_ALONE_MAX_MS || (alone_ms && !seen->lists_followers))
        return refuse_key(err, "stops_alone_ms", "from 0 to 60000, and come with 'standbys'");
    EACH_ITEM(one, standbys) {
        int m = find_member(spec, gtm_json_key(one));
        char name[QUOTED_BYTES];
        uint64_t position;
        if (!read_position(one, "each of standbys", &position, err))
            return false;
        if (m < 0) {
            repl_exec_quote(gtm_json_key(one), name, sizeof(name));
            repl_defect_add(defects, REPL_DEFECT_NON_MEMBERS, name);
            alone_ms = 0; /* no seal takes that one away */
            continue;
        }
        seen->connected |= repl_bit(m);
        seen->followers[m] = position;
    }
    seen->min_replicas_ms = seen->connected ? (uint32_t)alone_ms : 0;
    return true;
}

static bool read_id(const struct gtm_json *root, uint64_t *ret, struct gtm_error *err)
{
    const struct gtm_json *value = gtm_json_get(root, "id");
    const char *id = gtm_json_as_str(value);
    char hex[GTM_SHA256_HEX_BYTES];
    if (!id)
        return gtm_json_type(value) == GTM_JSON_NULL || refuse_key(err, "id", "a string");
    if (!gtm_sha256_hex(id, strlen(id), hex)) {
        gtm_error_nomem(err);
        return false;
    }
    hex[ID_DIGITS] = '\0';
    *ret = strtoull(hex, NULL, 16) + 2;
    return true;
}

static bool read_observation(const struct gtm_json *root, const struct repl_spec *spec,
                             struct repl_observation *seen, struct repl_defects *defects,
                             struct gtm_error *err)
{
    const char *role = gtm_json_str(root, "role", "");
    while (seen->role < REPL_ROLES && strcmp(repl_role_names[seen->role], role) != 0)
        seen->role++;
    if (seen->role == REPL_ROLES)
        return refuse_key(err, "role", "primary, standby, empty, starting, stopped or unknown");
    if (seen->role == REPL_UNKNOWN)
        return true;
    if (seen->role == REPL_STOPPED || seen->role == REPL_STARTING) {
        seen->writer_unknown = gtm_json_type(gtm_json_get(root, "writer")) == GTM_JSON_NULL;
        if (!read_flag(root, "writer", &seen->writer, err))
            return false;
    }
    if (seen->role >= REPL_STANDBY &&
        (!read_position(gtm_json_get(root, "position"), "position", &seen->position, err) ||
         !read_id(root, &seen->system_id, err)))
        return false;
    return seen->role == REPL_PRIMARY ? read_primary(root, spec, seen, defects, err)
                                      : read_standby(root, spec, seen, err);
}

int repl_exec_read_inspection(const char *answer, size_t len, const struct repl_spec *spec,
                              struct repl_observation *ret, struct repl_findings *ret_findings,
                              struct gtm_error *err)
{
    struct repl_observation seen = {.upstream = REPL_NOBODY};
    struct repl_defects defects = {0};
    struct gtm_json *root = parse_answer(answer, len, err);
    bool good = root && read_observation(root, spec, &seen, &defects, err);
    if (good) {
        const char *error = gtm_json_str(root, "trouble", "");
        if (!error[0] && seen.role == REPL_UNKNOWN)
            error = "its program does not know what it is";
        repl_exec_quote(error, ret_findings->error, sizeof(ret_findings->error));
        ret_findings->defects = defects;
        *ret = seen;
    }
    gtm_json_free(root);
    return good ? GTM_OK : err->code;
}

void repl_exec_read_result(const char *answer, size_t len, struct repl_managed_task *task,
                           char ret_error[REPL_TEXT_BYTES])
{
    struct gtm_error ignored = {0};
    struct gtm_json *root = parse_answer(answer, len, &ignored);
    repl_exec_quote(gtm_json_str(root, "kept", ""), task->kept, sizeof(task->kept));
    repl_exec_quote(gtm_json_str(root, "trouble", ""), ret_error, REPL_TEXT_BYTES);
    gtm_json_free(root);
}
