/* SPDX-License-Identifier: Apache-2.0
 *
 * See obs.h.
 */
#include "gtm/model/obs.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/doc_int.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static int same_group(const struct gtm_obs_slot *a, const struct gtm_obs_slot *b)
{
    int by_monitor = strcmp(a->monitor, b->monitor);
    return by_monitor ? by_monitor : (int)a->family - (int)b->family;
}

static int compare(const void *a, const void *b)
{
    const struct gtm_obs_slot *x = *(const struct gtm_obs_slot *const *)a;
    const struct gtm_obs_slot *y = *(const struct gtm_obs_slot *const *)b;
    int group = same_group(x, y);
    return group ? group : strcmp(x->endpoint, y->endpoint);
}

/* The slots sorted by monitor, family and endpoint; NULL: GTM_ENOMEM. */
static const struct gtm_obs_slot **sorted(const struct gtm_obs *obs)
{
    const struct gtm_obs_slot **slots = gtm_calloc(obs->count + 1, sizeof(*slots));
    for (size_t i = 0; slots && i < obs->count; i++)
        slots[i] = &obs->slots[i];
    size_t in_order = 1;
    while (slots && in_order < obs->count && compare(&slots[in_order - 1], &slots[in_order]) < 0)
        in_order++;
    if (slots && in_order < obs->count)
        qsort(slots, obs->count, sizeof(*slots), compare);
    return slots;
}

static const struct gtm_obs_slot *twice(const struct gtm_obs_slot *const *slots, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        if (compare(&slots[i - 1], &slots[i]) == 0)
            return slots[i];
    }
    return NULL;
}

/* --- printing --- */

#define MONITORS ",\"m\":{" /* only observations follow */

static bool printable(const struct gtm_obs *obs)
{
    if (!gtm__doc_name_ok(obs->region) || obs->at_ms < 0 || obs->seq > INT64_MAX)
        return false;
    for (size_t i = 0; i < obs->count; i++) {
        const struct gtm_obs_slot *slot = &obs->slots[i];
        if (!gtm__doc_name_ok(slot->endpoint) || !gtm__doc_name_ok(slot->monitor) ||
            slot->family >= GTM_FAMILY_COUNT || slot->since_ms < 0)
            return false;
    }
    return true;
}

static void print_down(struct gtm_buf *buf, const struct gtm_obs_slot *slot,
                       enum gtm__doc_detail detail, bool ditto)
{
    gtm_buf_addc(buf, '[');
    gtm__doc_quote(buf, slot->endpoint, SIZE_MAX);
    gtm_buf_addc(buf, ',');
    gtm_buf_add_i64(buf, detail > GTM__DOC_BARE ? slot->since_ms : 0);
    gtm_buf_addc(buf, ',');
    gtm__doc_quote(buf, detail > GTM__DOC_BARE && !ditto ? slot->result : "", GTM_OBS_RESULT);
    gtm_buf_addc(buf, ',');
    gtm__doc_quote(buf, detail == GTM__DOC_ALL && !ditto ? slot->evidence : "", GTM_OBS_EVIDENCE);
    gtm_buf_adds(buf, slot->content ? ",\"content\"]" : "]");
}

static enum gtm_health said(const struct gtm_obs_slot *slot)
{
    if (slot->health == GTM_HEALTH_DOWN)
        return GTM_HEALTH_DOWN;
    return slot->health == GTM_HEALTH_UP || slot->health == GTM_HEALTH_DEGRADED
               ? GTM_HEALTH_UP
               : GTM_HEALTH_UNKNOWN;
}

static bool same_text(const char *a, const char *b)
{
    return !strcmp(a ? a : "", b ? b : "");
}

static void print_pretended(struct gtm_buf *buf, const struct gtm_obs_slot *const *slots,
                            size_t count)
{
    size_t place = 0, printed = 0;
    for (size_t i = 0; i < count; i++) {
        if (said(slots[i]) != GTM_HEALTH_UP)
            continue;
        if (slots[i]->pretended)
            gtm_buf_addf(buf, "%s%zu", printed++ ? "," : ",\"pretended\":[", place);
        place++;
    }
    if (printed > 0)
        gtm_buf_addc(buf, ']');
}

static void print_struggles(struct gtm_buf *buf, const struct gtm_obs_slot *const *slots,
                            size_t count)
{
    size_t printed = 0;
    for (size_t i = 0; i < count; i++) {
        if (!slots[i]->struggle)
            continue;
        gtm_buf_adds(buf, printed++ ? "," : ",\"struggle\":{");
        gtm__doc_quote(buf, slots[i]->endpoint, SIZE_MAX);
        gtm_buf_addf(buf, ":%u", slots[i]->struggle);
    }
    if (printed > 0)
        gtm_buf_addc(buf, '}');
}

/* One monitor and family: {"up":[…],"unknown":[…],"down":[…]}, empty lists left out. */
static void print_group(struct gtm_buf *buf, const struct gtm_obs_slot *const *slots, size_t count,
                        enum gtm__doc_detail detail)
{
    static const enum gtm_health order[] = {GTM_HEALTH_UP, GTM_HEALTH_UNKNOWN, GTM_HEALTH_DOWN};
    const struct gtm_obs_slot *above = NULL;
    size_t run = 0;
    bool may_ditto = detail > GTM__DOC_BARE, dittos = false;
    for (size_t i = 0; i < count && may_ditto; i++) /* an empty result would be taken for one */
        may_ditto = slots[i]->health != GTM_HEALTH_DOWN || !same_text(slots[i]->result, "");
    gtm_buf_addc(buf, '{');
    for (size_t h = 0, lists = 0; h < sizeof(order) / sizeof(order[0]); h++) {
        size_t printed = 0;
        for (size_t i = 0; i < count; i++) {
            if (said(slots[i]) != order[h])
                continue;
            if (printed++ == 0)
                gtm_buf_addf(buf, "%s\"%s\":[", lists++ ? "," : "", gtm_health_word(order[h]));
            else
                gtm_buf_addc(buf, ',');
            if (order[h] != GTM_HEALTH_DOWN) {
                gtm__doc_quote(buf, slots[i]->endpoint, SIZE_MAX);
                continue;
            }
            bool same = may_ditto && above && same_text(above->result, slots[i]->result) &&
                        same_text(above->evidence, slots[i]->evidence);
            run = same ? run + 1 : 0;
            above = slots[i];
            dittos = dittos || run >= GTM__DOC_DITTO_AFTER;
            print_down(buf, slots[i], detail, run >= GTM__DOC_DITTO_AFTER);
        }
        if (printed > 0)
            gtm_buf_addc(buf, ']');
    }
    print_pretended(buf, slots, count);
    if (detail > GTM__DOC_BARE)
        print_struggles(buf, slots, count);
    gtm_buf_adds(buf, dittos ? ",\"ditto\":true}" : "}");
}

struct printing {
    const struct gtm_obs *obs;
    const struct gtm_obs_slot **slots;
    const char **names; /* the endpoints in order, each once; NULL: not packed */
    size_t names_count;
};

static void print_packed(struct gtm_buf *buf, const struct printing *printing,
                         const struct gtm_obs_slot *const *slots, size_t count)
{
    gtm_buf_addc(buf, '"');
    for (size_t n = 0, i = 0; i < count; n++) {
        const struct gtm_obs_slot *slot = slots[i];
        bool is_checked = strcmp(slot->endpoint, printing->names[n]) == 0;
        gtm_buf_adds(buf, !is_checked                     ? "-"
                          : said(slot) == GTM_HEALTH_UP   ? slot->pretended ? "p" : "u"
                          : said(slot) == GTM_HEALTH_DOWN ? slot->content ? "c" : "d"
                                                          : "?");
        i += is_checked;
    }
    gtm_buf_addc(buf, '"');
}

static void print_all(struct gtm_buf *buf, const void *arg, enum gtm__doc_detail detail)
{
    const struct printing *printing = arg;
    const struct gtm_obs *obs = printing->obs;
    const struct gtm_obs_slot *const *slots = printing->slots;
    gtm_buf_addf(buf, "{\"v\":%d,\"region\":", GTM_OBS_FORMAT);
    gtm__doc_quote(buf, obs->region, SIZE_MAX);
    gtm__doc_add_i64(buf, "at", obs->at_ms);
    gtm__doc_add_i64(buf, "seq", (int64_t)obs->seq);
    gtm_buf_adds(buf, MONITORS);
    for (size_t n = 0; n < printing->names_count; n++) {
        gtm_buf_adds(buf, n > 0 ? "," : "},\"names\":[");
        gtm__doc_quote(buf, printing->names[n], SIZE_MAX);
    }
    gtm_buf_adds(buf, printing->names ? "],\"packed\":{" : "");
    for (size_t i = 0, end; i < obs->count; i = end) {
        bool another = i > 0 && strcmp(slots[i - 1]->monitor, slots[i]->monitor) == 0;
        if (i > 0)
            gtm_buf_adds(buf, another ? "," : "},");
        if (!another) {
            gtm__doc_quote(buf, slots[i]->monitor, SIZE_MAX);
            gtm_buf_adds(buf, ":{");
        }
        gtm_buf_addf(buf, "\"%s\":", gtm__doc_family(slots[i]->family));
        for (end = i; end < obs->count && same_group(slots[i], slots[end]) == 0;)
            end++;
        if (printing->names)
            print_packed(buf, printing, &slots[i], end - i);
        else
            print_group(buf, &slots[i], end - i, detail);
    }
    gtm_buf_adds(buf, obs->count > 0 ? "}}}" : "}}");
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int pack(struct printing *printing, struct gtm_buf *ret)
{
    const struct gtm_obs *obs = printing->obs;
    struct gtm_map *seen = gtm_map_new();
    printing->names = gtm_calloc(obs->count + 1, sizeof(*printing->names));
    int rc = seen && printing->names ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; rc == GTM_OK && i < obs->count; i++) {
        void *before = NULL;
        rc = gtm_map_put(seen, obs->slots[i].endpoint, seen, &before);
        if (!before)
            printing->names[printing->names_count++] = obs->slots[i].endpoint;
    }
    if (rc == GTM_OK) {
        qsort(printing->names, printing->names_count, sizeof(*printing->names), compare_names);
        rc = gtm__doc_print(ret, GTM_OBS_BYTES_MAX, print_all, printing);
    }
    gtm_map_free(seen, NULL);
    gtm_free(printing->names);
    return rc;
}

int gtm_obs_print(const struct gtm_obs *obs, struct gtm_buf *ret)
{
    if (obs->count > GTM_OBS_SLOTS_MAX)
        return GTM_ELIMIT;
    if (!printable(obs))
        return GTM_EINVAL;
    struct printing printing = {.obs = obs, .slots = sorted(obs)};
    if (!printing.slots)
        return GTM_ENOMEM;
    int rc = twice(printing.slots, obs->count)
                 ? GTM_EINVAL
                 : gtm__doc_print(ret, GTM_OBS_BYTES_MAX, print_all, &printing);
    if (rc == GTM_ELIMIT)
        rc = pack(&printing, ret);
    gtm_free(printing.slots);
    return rc;
}

bool gtm_obs_same(const char *a, const char *b)
{
    a = strstr(a, MONITORS);
    b = strstr(b, MONITORS);
    return a && b && !strcmp(a, b);
}

/* --- parsing --- */

static const char *const lists[] = {"up", "unknown", "down"};
enum { LISTS = 3, UP_LIST = 0, DOWN_LIST = 2 };

/* Calls each for every list of names or of findings, with its family and which of them it is. */
struct walk {
    int (*each)(struct walk *walk, const struct gtm_json *list, int family, int which);
    const char *monitor;              /* whose lists they are; kept in texts once there is room */
    bool ditto;                       /* of the group */
    const struct gtm_json *pretended; /* likewise; may be NULL */
    const struct gtm_json *struggles; /* likewise */
    const char **names;               /* of "packed"; kept in texts */
    size_t names_count;
    struct gtm_obs *obs;
    struct gtm__doc_texts texts;
    size_t slots; /* in all lists */
    struct gtm_error *err;
};

/* Counts the group's characters until there are slots, and then reads them. */
static int walk_packed(struct walk *walk, const struct gtm_json *group)
{
    int family = gtm__doc_family_of(gtm_json_key(group));
    const char *text = gtm_json_as_str(group);
    if (family < 0)
        return GTM_OK;
    if (!text || strlen(text) > walk->names_count || text[strspn(text, "up?dc-")])
        return gtm_error_set(walk->err, GTM_EPARSE,
                             "monitor \"%.63s\": \"packed\" must have one of up?dc- for each name",
                             walk->monitor);
    for (size_t n = 0; text[n]; n++)
        if (text[n] != '-' && !walk->obs->slots)
            walk->slots++;
        else if (text[n] != '-')
            walk->obs->slots[walk->obs->count++] =
                (struct gtm_obs_slot){.endpoint = walk->names[n],
                                      .monitor = walk->monitor,
                                      .family = (uint8_t)family,
                                      .health = strchr("up", text[n])   ? GTM_HEALTH_UP
                                                : strchr("dc", text[n]) ? GTM_HEALTH_DOWN
                                                                        : GTM_HEALTH_UNKNOWN,
                                      .content = text[n] == 'c',
                                      .pretended = text[n] == 'p',
                                      .result = "",
                                      .evidence = ""};
    return GTM_OK;
}

static int walk_group(struct walk *walk, const struct gtm_json *group)
{
    int family = gtm__doc_family_of(gtm_json_key(group)), rc = GTM_OK;
    if (family < 0)
        return GTM_OK;
    if (gtm_json_type(group) != GTM_JSON_OBJECT)
        return gtm_error_set(walk->err, GTM_EPARSE, "monitor \"%.63s\": \"%s\" must be an object",
                             walk->monitor, gtm_json_key(group));
    walk->ditto = gtm_json_bool(group, "ditto", false);
    walk->pretended = walk->struggles = NULL;
    rc = gtm__doc_member(group, "pretended", GTM_JSON_ARRAY, &walk->pretended, walk->err);
    if (rc == GTM_OK)
        rc = gtm__doc_member(group, "struggle", GTM_JSON_OBJECT, &walk->struggles, walk->err);
    for (int i = 0; i < LISTS && rc == GTM_OK; i++) {
        const struct gtm_json *list = NULL;
        rc = gtm__doc_member(group, lists[i], GTM_JSON_ARRAY, &list, walk->err);
        if (rc == GTM_OK && list)
            rc = walk->each(walk, list, family, i);
    }
    return rc;
}

static int walk_monitors(struct walk *walk, const struct gtm_json *root, bool is_packed)
{
    const struct gtm_json *monitors = NULL;
    int rc =
        gtm__doc_member(root, is_packed ? "packed" : "m", GTM_JSON_OBJECT, &monitors, walk->err);
    if (rc == GTM_OK && !monitors && !is_packed)
        return gtm_error_set(walk->err, GTM_EPARSE, "\"m\" must be an object");
    const struct gtm_json *monitor = gtm_json_first(monitors);
    for (; rc == GTM_OK && monitor; monitor = gtm_json_next(monitor)) {
        const char *name = gtm_json_key(monitor);
        if (!gtm__doc_name_ok(name) || gtm_json_type(monitor) != GTM_JSON_OBJECT)
            return gtm_error_set(walk->err, GTM_EPARSE,
                                 "a member of \"m\" must be a monitor's name with an object");
        walk->monitor = walk->texts.at ? gtm__doc_keep(&walk->texts, name, GTM_NAME_MAX + 1) : name;
        const struct gtm_json *group = gtm_json_first(monitor);
        for (; rc == GTM_OK && group; group = gtm_json_next(group))
            rc = is_packed ? walk_packed(walk, group) : walk_group(walk, group);
    }
    return rc;
}

static int walk_all(struct walk *walk, const struct gtm_json *root)
{
    int rc = walk_monitors(walk, root, false);
    return rc ? rc : walk_monitors(walk, root, true);
}

static int count_list(struct walk *walk, const struct gtm_json *list, int family, int which)
{
    (void)family;
    (void)which;
    walk->slots += gtm_json_count(list);
    return GTM_OK;
}

/* [name, since, result, evidence, "content"?] */
static int read_down(struct walk *walk, const struct gtm_json *item, struct gtm_obs_slot *slot)
{
    const struct gtm_json *since = gtm_json_next(gtm_json_first(item));
    const struct gtm_json *result = since ? gtm_json_next(since) : NULL;
    const struct gtm_json *evidence = result ? gtm_json_next(result) : NULL;
    const struct gtm_json *kind = evidence ? gtm_json_next(evidence) : NULL;
    if (!gtm_json_as_str(result) || !gtm_json_as_str(evidence))
        return gtm_error_set(walk->err, GTM_EPARSE,
                             "\"down\" must hold [name, since, result, evidence]");
    slot->result = gtm__doc_keep(&walk->texts, gtm_json_as_str(result), GTM_OBS_RESULT);
    slot->evidence = gtm__doc_keep(&walk->texts, gtm_json_as_str(evidence), GTM_OBS_EVIDENCE);
    const char *word = gtm_json_as_str(kind);
    slot->content = word && strcmp(word, "content") == 0;
    return gtm__doc_uint(since, "since", INT64_MAX, &slot->since_ms, walk->err);
}

/* `first`: of the slots that are up, which were read last. */
static int read_pretended(struct walk *walk, size_t first)
{
    int rc = GTM_OK;
    const struct gtm_json *item = walk->obs->count > first ? gtm_json_first(walk->pretended) : NULL;
    for (; item && rc == GTM_OK; item = gtm_json_next(item)) {
        int64_t place = 0;
        rc = gtm__doc_uint(item, "pretended", (int64_t)(walk->obs->count - first - 1), &place,
                           walk->err);
        if (rc == GTM_OK)
            walk->obs->slots[first + (size_t)place].pretended = true;
    }
    return rc;
}

/* Both are sorted by name, so `*at` only moves on. */
static uint8_t struggle_of(const struct gtm_json **at, const char *name)
{
    while (*at && strcmp(gtm_json_key(*at), name) < 0)
        *at = gtm_json_next(*at);
    double level = *at && strcmp(gtm_json_key(*at), name) == 0 ? gtm_json_as_num(*at, 0) : 0;
    return level >= 1 && level <= 3 ? (uint8_t)level : 0;
}

static int read_list(struct walk *walk, const struct gtm_json *list, int family, int which)
{
    int rc = GTM_OK;
    size_t first = walk->obs->count;
    const struct gtm_json *item = gtm_json_first(list), *struggle = gtm_json_first(walk->struggles);
    for (; item && rc == GTM_OK; item = gtm_json_next(item)) {
        bool down = which == DOWN_LIST && gtm_json_type(item) == GTM_JSON_ARRAY;
        const char *name = gtm_json_as_str(down ? gtm_json_first(item) : item);
        if (!gtm__doc_name_ok(name) || down != (which == DOWN_LIST))
            return gtm_error_set(walk->err, GTM_EPARSE,
                                 "monitor \"%.63s\": \"%s\" holds what is no endpoint",
                                 walk->monitor, lists[which]);
        struct gtm_obs_slot *slot = &walk->obs->slots[walk->obs->count++];
        slot->endpoint = gtm__doc_keep(&walk->texts, name, GTM_NAME_MAX + 1);
        slot->monitor = walk->monitor;
        slot->family = (uint8_t)family;
        slot->health = (uint8_t)gtm_health_parse(lists[which]);
        slot->struggle = struggle_of(&struggle, name);
        slot->result = slot->evidence = "";
        if (down)
            rc = read_down(walk, item, slot);
        if (down && walk->ditto && !slot->result[0] && item != gtm_json_first(list)) {
            slot->result = slot[-1].result;
            slot->evidence = slot[-1].evidence;
        }
    }
    return rc == GTM_OK && which == UP_LIST ? read_pretended(walk, first) : rc;
}

static int refuse_twice(const struct gtm_obs *obs, struct gtm_error *err)
{
    const struct gtm_obs_slot **slots = sorted(obs);
    if (!slots)
        return gtm_error_nomem(err);
    const struct gtm_obs_slot *slot = twice(slots, obs->count);
    gtm_free(slots);
    return slot ? gtm_error_set(err, GTM_EPARSE, "monitor \"%.63s\" says \"%.63s\" twice",
                                slot->monitor, slot->endpoint)
                : GTM_OK;
}

static int read_names(struct walk *walk, const struct gtm_json *names)
{
    size_t n = 0;
    walk->names = gtm_calloc(walk->names_count, sizeof(*walk->names));
    if (!walk->names)
        return gtm_error_nomem(walk->err);
    EACH_ITEM(name, names) {
        if (!gtm__doc_name_ok(gtm_json_as_str(name)))
            return gtm_error_set(walk->err, GTM_EPARSE, "\"names\" holds what is no endpoint");
        walk->names[n++] = gtm__doc_keep(&walk->texts, gtm_json_as_str(name), GTM_NAME_MAX + 1);
    }
    return GTM_OK;
}

static int read_slots(struct walk *walk, const struct gtm_json *root, size_t len)
{
    const struct gtm_json *names = gtm_json_get(root, "names");
    walk->names_count = gtm_json_count(names);
    walk->each = count_list;
    int rc = walk_all(walk, root);
    if (rc != GTM_OK)
        return rc;
    if (walk->slots > GTM_OBS_SLOTS_MAX)
        return gtm_error_set(walk->err, GTM_ELIMIT, "more than %d observations", GTM_OBS_SLOTS_MAX);
    struct gtm_obs *obs = walk->obs;
    obs->own = gtm_malloc(len + 1);
    obs->slots = gtm_calloc(walk->slots + 1, sizeof(*obs->slots));
    if (!obs->own || !obs->slots)
        return gtm_error_nomem(walk->err);
    walk->texts = (struct gtm__doc_texts){.at = obs->own, .end = (char *)obs->own + len + 1};
    walk->each = read_list;
    rc = walk->names_count ? read_names(walk, names) : GTM_OK;
    if (rc == GTM_OK)
        rc = walk_all(walk, root);
    gtm_free(walk->names);
    return rc == GTM_OK ? refuse_twice(obs, walk->err) : rc;
}

int gtm_obs_parse(const char *text, size_t len, struct gtm_obs *ret_obs, struct gtm_error *err)
{
    int rc = GTM_OK;
    int64_t seq = 0;
    *ret_obs = (struct gtm_obs){0};
    struct gtm_json *root =
        gtm__doc_parse(text, len, GTM_OBS_BYTES_MAX, GTM_OBS_FORMAT, "an observation", &rc, err);
    if (!root)
        return rc;
    struct walk walk = {.obs = ret_obs, .err = err};
    rc = gtm__doc_name(root, "region", ret_obs->region, sizeof(ret_obs->region), err);
    if (rc == GTM_OK)
        rc = gtm__doc_i64(root, "at", &ret_obs->at_ms, err);
    if (rc == GTM_OK)
        rc = gtm__doc_i64(root, "seq", &seq, err);
    if (rc == GTM_OK)
        rc = read_slots(&walk, root, len);
    ret_obs->seq = (uint64_t)seq;
    gtm_json_free(root);
    if (rc != GTM_OK)
        gtm_obs_fini(ret_obs);
    return rc;
}

void gtm_obs_fini(struct gtm_obs *obs)
{
    gtm_free(obs->slots);
    gtm_free(obs->own);
    *obs = (struct gtm_obs){0};
}
