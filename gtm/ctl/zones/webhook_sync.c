/* SPDX-License-Identifier: Apache-2.0
 *
 * What the webhook asks of gtmd. Nothing of gtmd's is kept between requests. See
 * cmd_external_dns.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/zones/cmd_external_dns.h"
#include "gtm/ctl/zones/webhook.h"

#include <stdio.h>
#include <string.h>

#define BATCH_STEPS 1000 /* a refusal costs a batch's parsing once more */
#define BATCH_BYTES (256u << 10)
#define BATCH_WORTH 64  /* names that are worth a change of their own */
#define LINES_MAX   100 /* of an answer; the log has all */
#define TIME_OVER   "the request has timed out (--timeout)"

/* --- which node --- */

static unsigned moves_of(const struct ctl_sync *s)
{
    return s->ctl->reach != NULL ? s->ctl->reach->moves : 0;
}

/* One request within the time that is left. Takes path. Without success err says why. */
static long ask(struct ctl_sync *s, char *path, const char *body, struct gtm_json **ret,
                struct gtm_error *err)
{
    struct ctl *ctl = s->ctl;
    uint64_t now = ctl_now_ms();

    *ret = NULL;
    if (now >= s->ends_ms) {
        gtm_free(path);
        gtm_error_set(err, GTM_ETIMEOUT, TIME_OVER);
        return 0;
    }
    ctl->timeout_ms = s->ends_ms - now;
    long status = ctl_request_quietly(ctl, body != NULL ? "POST" : "GET", path, body, ret);
    const char *where = ctl->server != NULL ? ctl->server : ctl->socket;
    if (status == 0 || (status == 200 && *ret == NULL)) {
        status = 0;
        gtm_error_set(err, GTM_EUNREACHABLE, "no answer from gtmd at %s%s", where,
                      ctl_now_ms() >= s->ends_ms ? ": " TIME_OVER : "");
    } else if (status != 200) {
        gtm_error_set(err, GTM_EBLOCKED, "%s",
                      gtm_json_str(*ret, "detail", "gtmd gives no reason"));
    }
    if (status == 503 && ctl->reach != NULL)
        ctl_reach_choose(ctl, true, now + ctl->timeout_ms / 2);
    return status;
}

/* --- reading --- */

/* Every page of the zones, or (with a zone) of the owner's sets there. */
static int read_list(struct ctl_sync *s, const char *zone, const char *owner, struct ctl_held *held,
                     struct gtm_error *err)
{
    int rc = GTM_OK;

    for (int64_t after = 0; after >= 0 && rc == GTM_OK;) {
        struct gtm_json *root = NULL;
        char at[24];
        snprintf(at, sizeof(at), "%lld", (long long)after);
        char *path = zone != NULL
                         ? ctl_path("/api/v1/zones/%s/sets?owner=%s&after=%s", zone, owner, at)
                         : ctl_path("/api/v1/zones?limit=1000&after=%s", at);
        rc = ask(s, path, NULL, &root, err) == 200 ? GTM_OK : GTM_EUNREACHABLE;
        for (const struct gtm_json *one = gtm_json_first(gtm_json_get(root, "items"));
             one != NULL && rc == GTM_OK; one = gtm_json_next(one)) {
            if ((zone != NULL ? ctl_held_add_set(held, zone, one) : ctl_held_add_zone(held, one)) !=
                GTM_OK)
                rc = gtm_error_nomem(err);
        }
        after = gtm_json_i64(root, "next", -1);
        gtm_json_free(root);
    }
    return rc;
}

static int read_sets(struct ctl_sync *s, struct ctl_held *held, struct gtm_error *err)
{
    struct gtm_json *session = NULL;
    const char *owner = s->ctl->record.owner, *name;
    void *zone;
    int rc = GTM_OK;

    if (owner == NULL && ask(s, ctl_path("/api/v1/session"), NULL, &session, err) != 200)
        rc = GTM_EUNREACHABLE;
    if (owner == NULL)
        owner = ctl_text(gtm_json_get(session, "item"), "name");
    for (size_t it = 0; rc == GTM_OK && gtm_map_next(held->zones, &it, &name, &zone);)
        if (gtm_json_i64(zone, "sets", 0) > 0)
            rc = read_list(s, name, owner, held, err);
    gtm_json_free(session);
    return rc;
}

/* Begins a request. All is read from one node; ctl_held_fini follows in any case. */
static int read_held(struct ctl_sync *s, bool with_sets, struct ctl_held *held,
                     struct gtm_error *err)
{
    s->ends_ms = ctl_now_ms() + s->limit_ms;
    for (size_t tries = 1;; tries++) {
        unsigned moves = moves_of(s);
        if (ctl_held_init(held) != GTM_OK)
            return gtm_error_nomem(err);
        int rc = read_list(s, NULL, NULL, held, err);
        if (rc == GTM_OK && with_sets)
            rc = read_sets(s, held, err);
        if (moves_of(s) == moves)
            return rc;
        if (tries > s->ctl->reach->nodes.count)
            return rc != GTM_OK ? rc
                                : gtm_error_set(err, GTM_EUNREACHABLE, "no node stays available");
        ctl_held_fini(held);
    }
}

int ctl_sync_answer(char *text, const struct gtm_error *err, struct gtm_buf *out)
{
    int status = text != NULL ? 200 : err->code == GTM_EPARSE ? 400 : 503;

    gtm_buf_addf(out, "%s\n", text != NULL ? text : err->text);
    if (text == NULL)
        gtm_log(GTM_LOG_ERROR, "external-dns", "a request has failed",
                gtm_kv_str("error", err->text));
    gtm_free(text);
    return status;
}

static int read_and_answer(struct ctl_sync *s, bool with_sets, struct gtm_buf *out)
{
    struct gtm_error err = {0};
    struct ctl_held held;
    char *text = NULL;

    if (read_held(s, with_sets, &held, &err) == GTM_OK)
        text = with_sets ? ctl_webhook_records(&held, &err) : ctl_webhook_filter(&held, &err);
    ctl_held_fini(&held);
    return ctl_sync_answer(text, &err, out);
}

int ctl_sync_negotiate(struct ctl_sync *s, struct gtm_buf *out)
{
    return read_and_answer(s, false, out);
}

static void remember(struct ctl_sync *s, struct gtm_map *refused)
{
    gtm_map_free(s->refused, gtm_free);
    s->refused = refused;
    s->names.refused_now = refused != NULL ? gtm_map_count(refused) : 0;
}

int ctl_sync_records(struct ctl_sync *s, struct gtm_buf *out)
{
    if (!s->applied) /* the last sync wanted nothing, so what was refused is no longer asked for */
        remember(s, NULL);
    int status = read_and_answer(s, true, out);
    s->applied = status != 200;
    return status;
}

/* --- changing --- */

struct batch {
    struct ctl_name_change *each[BATCH_STEPS];
    size_t count;
    size_t from; /* in the plan: no name before it is left for this round */
};

static const char *refused_before(const struct ctl_sync *s, const char *name)
{
    return s->refused != NULL ? gtm_map_get(s->refused, name) : NULL;
}

/* Of names that wait, in one zone. Those that were refused before come after all others: however
 * many they are, they cannot use up the others' time. */
static bool gather(const struct ctl_sync *s, const struct gtm_map *plan, bool again, size_t most,
                   struct batch *b)
{
    size_t steps = 0, bytes = 0;
    const char *name;
    void *value;

    b->count = 0;
    for (size_t it = b->from; b->count < most && gtm_map_next(plan, &it, &name, &value);) {
        struct ctl_name_change *one = value;
        if (one->state != CTL_NAME_WAITS || one->count == 0 ||
            (b->count > 0 && one->zone != b->each[0]->zone) ||
            (refused_before(s, name) != NULL) != again) {
            b->from = b->count == 0 ? it : b->from;
            continue;
        }
        steps += one->count;
        bytes += one->steps.len;
        if (b->count > 0 && (steps > BATCH_STEPS || bytes > BATCH_BYTES))
            break;
        b->each[b->count++] = one;
    }
    return b->count > 0;
}

static long send_batch(struct ctl_sync *s, const struct batch *b, struct gtm_json **ret,
                       struct gtm_error *err)
{
    const char *owner = s->ctl->record.owner;
    struct gtm_buf body = {0};
    long status = 0;

    gtm_buf_adds(&body, "{\"reason\":\"external-dns\",");
    if (owner != NULL) {
        gtm_buf_adds(&body, "\"owner\":");
        gtm_json_quote(&body, owner, strlen(owner));
        gtm_buf_addc(&body, ',');
    }
    gtm_buf_adds(&body, "\"changes\":[");
    for (size_t i = 0; i < b->count; i++)
        gtm_buf_adds(&body, b->each[i]->steps.data + (i == 0));
    gtm_buf_adds(&body, "]}");
    if (body.failed)
        gtm_error_nomem(err);
    else
        status = ask(s, ctl_path("/api/v1/zones/%s/sets", b->each[0]->zone), body.data, ret, err);
    gtm_buf_fini(&body);
    return status;
}

static struct ctl_name_change *name_of_step(const struct batch *b, int64_t step)
{
    for (size_t i = 0; step >= 0 && i < b->count; i++) {
        step -= (int64_t)b->each[i]->count;
        if (step < 0)
            return b->each[i];
    }
    return b->count == 1 ? b->each[0] : NULL;
}

/* How many names the next batch may have. gtmd refuses one name at a time and reads the whole batch
 * for it, so among many refusals batches shrink; not to single names, as each change builds a zone.
 */
static size_t after_refusal(const struct batch *b, const struct ctl_name_change *faulty)
{
    size_t passed = 0;

    while (passed < b->count && b->each[passed] != faulty)
        passed++;
    if (passed >= BATCH_WORTH)
        return passed;
    return b->count / 2 > 2 * (passed + 1) ? b->count / 2 : 2 * (passed + 1);
}

/* Gives how many names the next batch may have: half, when it is unknown which one is at fault. */
static size_t try_batch(struct ctl_sync *s, const struct batch *b, size_t most,
                        struct gtm_error *ret_put_off)
{
    struct gtm_json *root = NULL;
    struct gtm_error err = {0};
    long status = send_batch(s, b, &root, &err);
    bool refused = status == 400 || status == 409 || status == 413 ||
                   (status == 403 && gtm_json_get(root, "refusal") != NULL);
    bool closed = status == 404 || ctl_has(root, "refusal", "closed");
    struct ctl_name_change *faulty = name_of_step(b, gtm_json_i64(root, "step", -1));

    gtm_json_free(root);
    if (refused && !closed && faulty == NULL)
        return b->count / 2;
    for (size_t i = 0; i < b->count; i++) {
        struct ctl_name_change *one = b->each[i];
        if (closed || (refused && one == faulty))
            ctl_name_refuse(one, "%s", err.text);
        else if (!refused)
            one->state = status == 200 ? CTL_NAME_DONE : CTL_NAME_PUT_OFF;
    }
    if (status != 200 && !refused && !closed && ret_put_off->code == GTM_OK)
        *ret_put_off = err;
    if (refused)
        return closed ? most : after_refusal(b, faulty);
    return most <= BATCH_STEPS / 2 ? most * 2 : most;
}

/* Afterwards no name waits. */
static void send_all(struct ctl_sync *s, const struct gtm_map *plan, struct gtm_error *ret_put_off)
{
    void *value;

    for (int again = 0; again <= 1; again++) {
        struct batch batch = {0};
        for (size_t most = BATCH_STEPS;
             ctl_now_ms() < s->ends_ms && gather(s, plan, again, most, &batch);)
            most = try_batch(s, &batch, most, ret_put_off);
    }
    for (size_t it = 0; gtm_map_next(plan, &it, NULL, &value);) {
        struct ctl_name_change *one = value;
        if (one->state == CTL_NAME_WAITS)
            one->state = one->count == 0 ? CTL_NAME_DONE : CTL_NAME_PUT_OFF;
    }
    if (ret_put_off->code == GTM_OK)
        gtm_error_set(ret_put_off, GTM_ETIMEOUT, TIME_OVER);
}

/* Counts, logs what is new, and gives the status. */
static int report(struct ctl_sync *s, const struct gtm_map *plan, const struct gtm_error *put_off,
                  struct gtm_buf *out)
{
    struct gtm_map *refused = gtm_map_new();
    size_t count[CTL_NAME_PUT_OFF + 1] = {0};
    const char *name;
    void *value;

    for (size_t it = 0; gtm_map_next(plan, &it, &name, &value);) {
        const struct ctl_name_change *one = value;
        const char *before = refused_before(s, name), *why = before;
        count[one->state]++;
        if (one->state == CTL_NAME_REFUSED) {
            why = one->why != NULL ? one->why : "out of memory";
            if (count[one->state] <= LINES_MAX)
                gtm_buf_addf(out, "refused: %s\n", why);
            if (before == NULL || strcmp(before, why) != 0)
                gtm_log(GTM_LOG_WARN, "external-dns", "refused", gtm_kv_str("name", name),
                        gtm_kv_str("why", why));
        }
        char *kept = one->state != CTL_NAME_DONE && why != NULL ? gtm_strdup(why) : NULL;
        if (kept != NULL && (refused == NULL || gtm_map_put(refused, name, kept, NULL) != GTM_OK))
            gtm_free(kept);
    }
    remember(s, refused);
    s->names.done += count[CTL_NAME_DONE];
    s->names.refused += count[CTL_NAME_REFUSED];
    s->names.put_off += count[CTL_NAME_PUT_OFF];
    gtm_log(GTM_LOG_INFO, "external-dns", "changes", gtm_kv_int("done", count[CTL_NAME_DONE]),
            gtm_kv_int("refused", count[CTL_NAME_REFUSED]),
            gtm_kv_int("put_off", count[CTL_NAME_PUT_OFF]));
    if (count[CTL_NAME_DONE] == gtm_map_count(plan))
        return 204;
    gtm_buf_addf(out, "names: %zu done, %zu refused, %zu postponed\n", count[CTL_NAME_DONE],
                 count[CTL_NAME_REFUSED], count[CTL_NAME_PUT_OFF]);
    return count[CTL_NAME_PUT_OFF] > 0 ? ctl_sync_answer(NULL, put_off, out) : 500;
}

int ctl_sync_apply(struct ctl_sync *s, const struct gtm_json *changes, struct gtm_buf *out)
{
    struct gtm_error err = {0}, put_off = {0};
    struct gtm_map *plan = NULL;
    struct ctl_held held;

    s->applied = true;
    if (read_held(s, true, &held, &err) == GTM_OK)
        plan = ctl_webhook_plan(&held, changes, &err);
    if (plan != NULL)
        send_all(s, plan, &put_off);
    int status = plan != NULL ? report(s, plan, &put_off, out) : ctl_sync_answer(NULL, &err, out);
    ctl_webhook_plan_free(plan);
    ctl_held_fini(&held);
    return status;
}

void ctl_sync_fini(struct ctl_sync *s)
{
    remember(s, NULL);
}
