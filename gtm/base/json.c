/* SPDX-License-Identifier: Apache-2.0
 *
 * Strict JSON: json_scan.c checks the text, cJSON builds the tree. An integer that a double would
 * round is kept as a cJSON "raw" node with its digits, and counts as a number here. See json.h; a
 * value belongs to one thread.
 */
#include "gtm/base/json.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/json_lasting.h"
#include "gtm/base/json_scan.h"
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"

#include <cjson/cJSON.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define TYPE_MASK     0xff
#define INCOMPLETE    (1 << 20) /* our own bit in cJSON's type; cJSON itself uses the lowest ten */
#define PACKED        (1 << 21) /* the root of a struct packed */
#define BLOCK_BYTES   65536u
#define LASTING_BYTES (1u << 30)

struct block {
    struct block *next;
    _Alignas(cJSON) char bytes[];
};

/* A read-only tree, whose nodes and texts lie in blocks. */
struct packed {
    cJSON root;
    struct block *blocks; /* the newest first */
    size_t left;          /* unused bytes at the start of the newest */
};

static pthread_once_t hooks_once = PTHREAD_ONCE_INIT;
static _Thread_local struct packed *packing; /* takes what cJSON allocates; mostly NULL */
static struct {
    char *start;
    size_t used, bytes;
} lasting; /* see json_lasting.h */

void gtm_json_keep_until_exit(void)
{
    if (lasting.start)
        return;
    void *region = mmap(NULL, LASTING_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (region == MAP_FAILED)
        return;
    madvise(region, LASTING_BYTES, MADV_HUGEPAGE);
    lasting.start = region;
    lasting.bytes = LASTING_BYTES;
}

static void *allocate(size_t bytes)
{
    struct packed *p = packing;
    size_t aligned = bytes + -bytes % _Alignof(cJSON);
    if (aligned < lasting.bytes - lasting.used) {
        lasting.used += aligned;
        return lasting.start + lasting.used - aligned;
    }
    if (!p)
        return gtm_malloc(bytes);
    bytes = aligned;
    if (bytes > p->left) {
        size_t room = bytes > BLOCK_BYTES ? bytes : BLOCK_BYTES;
        struct block *block = gtm_malloc(sizeof(*block) + room);
        if (!block)
            return NULL;
        block->next = p->blocks;
        p->blocks = block;
        p->left = room;
    }
    p->left -= bytes;
    return p->blocks->bytes + p->left;
}

static void release(void *ptr)
{
    if (!packing && (uintptr_t)ptr - (uintptr_t)lasting.start >= lasting.used)
        gtm_free(ptr);
}

static void free_packed(struct packed *p)
{
    for (struct block *block = p->blocks, *next; block; block = next) {
        next = block->next;
        gtm_free(block);
    }
    gtm_free(p);
}

static void install_hooks(void)
{
    cJSON_Hooks hooks = {.malloc_fn = allocate, .free_fn = release};
    cJSON_InitHooks(&hooks);
}

static void ready(void)
{
    pthread_once(&hooks_once, install_hooks);
}

static cJSON *node(struct gtm_json *value)
{
    return (cJSON *)value;
}

static const cJSON *cnode(const struct gtm_json *value)
{
    return (const cJSON *)value;
}

static struct gtm_json *value_of(cJSON *item)
{
    return (struct gtm_json *)item;
}

/* Walks the tree in document order and gives the big integers their digits back. */
static int restore_bigints(cJSON *item, const char *text, const struct base__json_bigints *big,
                           size_t *number, size_t *next)
{
    if (cJSON_IsNumber(item)) {
        size_t ordinal = (*number)++;
        if (*next >= big->count || big->items[*next].ordinal != ordinal)
            return GTM_OK;
        const struct base__json_bigint *b = &big->items[(*next)++];
        item->valuestring = allocate(b->len + 1);
        if (!item->valuestring)
            return GTM_ENOMEM;
        *(char *)mempcpy(item->valuestring, text + b->offset, b->len) = '\0';
        item->type = (item->type & ~TYPE_MASK) | cJSON_Raw;
        return GTM_OK;
    }
    for (cJSON *child = item->child; child && *next < big->count; child = child->next) {
        int rc = restore_bigints(child, text, big, number, next);
        if (rc != GTM_OK)
            return rc;
    }
    return GTM_OK;
}

struct gtm_json *gtm_json_parse(const char *text, size_t len, struct gtm_error *err)
{
    ready();
    struct base__json_bigints big = {0};
    cJSON *root = NULL;
    if (base__json_scan(text, len, &big, err) != GTM_OK)
        goto out;
    root = cJSON_ParseWithLengthOpts(text, len, NULL, 0);
    size_t number = 0, next = 0;
    if (!root || restore_bigints(root, text, &big, &number, &next) != GTM_OK) {
        /* The text was found good, so only memory can be missing. */
        gtm_error_nomem(err);
        cJSON_Delete(root);
        root = NULL;
    }
out:
    base__json_bigints_fini(&big);
    return value_of(root);
}

struct gtm_json *gtm_json_parse_read_only(const char *text, size_t len, struct gtm_error *err)
{
    struct packed *p = gtm_calloc(1, sizeof(*p));
    if (!p) {
        gtm_error_nomem(err);
        return NULL;
    }
    packing = p;
    const cJSON *root = node(gtm_json_parse(text, len, err));
    packing = NULL;
    if (!root) {
        free_packed(p);
        return NULL;
    }
    p->root = *root;
    p->root.type |= PACKED;
    return value_of(&p->root);
}

int gtm_json_parse_member(const char *text, size_t len, const char *key, struct gtm_json **ret)
{
    size_t at = 0, member_len = 0;
    int rc = base__json_find(text, len, key, &at, &member_len);
    *ret = NULL;
    if (rc != GTM_OK || member_len == 0)
        return rc;
    *ret = gtm_json_parse(text + at, member_len, NULL);
    return *ret ? GTM_OK : GTM_ENOMEM;
}

struct gtm_json *gtm_json_read(const char *path, size_t max_bytes, struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read(path, max_bytes, &text, &len, err) != GTM_OK)
        return NULL;
    struct gtm_json *root = gtm_json_parse(text, len, err);
    gtm_free(text);
    return root;
}

void gtm_json_free(struct gtm_json *value)
{
    if (value && node(value)->type & PACKED)
        free_packed((struct packed *)value);
    else
        cJSON_Delete(node(value));
}

enum gtm_json_type gtm_json_type(const struct gtm_json *value)
{
    if (!value)
        return GTM_JSON_NULL;
    switch (cnode(value)->type & TYPE_MASK) {
    case cJSON_True:
    case cJSON_False:
        return GTM_JSON_BOOL;
    case cJSON_Number:
    case cJSON_Raw:
        return GTM_JSON_NUMBER;
    case cJSON_String:
        return GTM_JSON_STRING;
    case cJSON_Array:
        return GTM_JSON_ARRAY;
    case cJSON_Object:
        return GTM_JSON_OBJECT;
    default:
        return GTM_JSON_NULL;
    }
}

struct gtm_json *gtm_json_get(const struct gtm_json *object, const char *key)
{
    if (gtm_json_type(object) != GTM_JSON_OBJECT)
        return NULL;
    for (cJSON *child = cnode(object)->child; child; child = child->next)
        if (child->string && child->string[0] == key[0] && strcmp(child->string, key) == 0)
            return value_of(child);
    return NULL;
}

const char *gtm_json_as_str(const struct gtm_json *value)
{
    return gtm_json_type(value) == GTM_JSON_STRING ? cnode(value)->valuestring : NULL;
}

double gtm_json_as_num(const struct gtm_json *value, double fallback)
{
    return gtm_json_type(value) == GTM_JSON_NUMBER ? cnode(value)->valuedouble : fallback;
}

int64_t gtm_json_as_i64(const struct gtm_json *value, int64_t fallback)
{
    if (gtm_json_type(value) != GTM_JSON_NUMBER)
        return fallback;
    const cJSON *item = cnode(value);
    if ((item->type & TYPE_MASK) == cJSON_Raw) {
        errno = 0;
        long long v = strtoll(item->valuestring, NULL, 10);
        return errno == ERANGE ? fallback : (int64_t)v;
    }
    double d = item->valuedouble;
    /* 2^63 itself is a double, INT64_MAX is not. */
    if (!(d >= -9223372036854775808.0 && d < 9223372036854775808.0) || d != (double)(int64_t)d)
        return fallback;
    return (int64_t)d;
}

bool gtm_json_as_bool(const struct gtm_json *value, bool fallback)
{
    return gtm_json_type(value) == GTM_JSON_BOOL ? cJSON_IsTrue(cnode(value)) : fallback;
}

const char *gtm_json_str(const struct gtm_json *object, const char *key, const char *fallback)
{
    const char *s = gtm_json_as_str(gtm_json_get(object, key));
    return s ? s : fallback;
}

bool gtm_json_is(const struct gtm_json *object, const char *key, const char *text)
{
    return strcmp(gtm_json_str(object, key, ""), text) == 0;
}

double gtm_json_num(const struct gtm_json *object, const char *key, double fallback)
{
    return gtm_json_as_num(gtm_json_get(object, key), fallback);
}

int64_t gtm_json_i64(const struct gtm_json *object, const char *key, int64_t fallback)
{
    return gtm_json_as_i64(gtm_json_get(object, key), fallback);
}

bool gtm_json_bool(const struct gtm_json *object, const char *key, bool fallback)
{
    return gtm_json_as_bool(gtm_json_get(object, key), fallback);
}

struct gtm_json *gtm_json_first(const struct gtm_json *value)
{
    return value ? value_of(cnode(value)->child) : NULL;
}

struct gtm_json *gtm_json_next(const struct gtm_json *value)
{
    return value ? value_of(cnode(value)->next) : NULL;
}

const char *gtm_json_key(const struct gtm_json *member)
{
    return member ? cnode(member)->string : NULL;
}

size_t gtm_json_count(const struct gtm_json *value)
{
    size_t n = 0;
    EACH_ITEM(child, value)
        n++;
    return n;
}

void gtm_json_edit(struct gtm_json *value, void (*edit)(char *text))
{
    if (!value)
        return;
    if (cJSON_IsString(node(value)))
        edit(node(value)->valuestring);
    for (struct gtm_json *child = gtm_json_first(value); child; child = gtm_json_next(child))
        gtm_json_edit(child, edit);
}

/* Returns a node that has its key and text (either may be NULL) in the same allocation, which
 * halves the cost of a long list. The flags tell cJSON_Delete not to free them separately. */
static cJSON *new_node(int type, const char *key, const char *text, double number)
{
    size_t key_bytes = key ? strlen(key) + 1 : 0, text_bytes = text ? strlen(text) + 1 : 0;
    ready();
    cJSON *item = allocate(sizeof(*item) + key_bytes + text_bytes);
    if (!item)
        return NULL;
    char *rest = (char *)(item + 1);
    *item = (cJSON){.type = type | (key ? cJSON_StringIsConst : 0) | (text ? cJSON_IsReference : 0),
                    .string = key ? memcpy(rest, key, key_bytes) : NULL,
                    .valuestring = text ? memcpy(rest + key_bytes, text, text_bytes) : NULL,
                    .valuedouble = number};
    return item;
}

/* cJSON_Duplicate would share the keys of new_node with the original. */
static cJSON *copy_node(const cJSON *item)
{
    cJSON *copy = new_node(item->type & (TYPE_MASK | INCOMPLETE), item->string, item->valuestring,
                           item->valuedouble);
    for (const cJSON *child = item->child; copy && child; child = child->next) {
        if (!cJSON_AddItemToArray(copy, copy_node(child))) {
            cJSON_Delete(copy);
            return NULL;
        }
    }
    return copy;
}

struct gtm_json *gtm_json_copy(const struct gtm_json *value)
{
    return value ? value_of(copy_node(cnode(value))) : NULL;
}

/* --- builders --- */

static void spoil(struct gtm_json *container)
{
    if (container)
        node(container)->type |= INCOMPLETE;
}

struct gtm_json *gtm_json_object(void)
{
    return value_of(new_node(cJSON_Object, NULL, NULL, 0));
}

struct gtm_json *gtm_json_array(void)
{
    return value_of(new_node(cJSON_Array, NULL, NULL, 0));
}

/* s as UTF-8, or NULL. Only a text that may need a repair is copied, into buf. */
static const char *clean_text(const char *s, struct gtm_buf *buf)
{
    size_t len = strlen(s);
    if (base__json_plain(s, len) == len)
        return s;
    gtm_utf8_repair(buf, s, len);
    return buf->failed ? NULL : buf->data;
}

void gtm_json_add(struct gtm_json *object, const char *key, struct gtm_json *child)
{
    struct gtm_buf buf = {0};
    const char *clean =
        object && child && gtm_json_type(object) == GTM_JSON_OBJECT ? clean_text(key, &buf) : NULL;
    if (!clean || !cJSON_AddItemToObject(node(object), clean, node(child))) {
        gtm_json_free(child);
        spoil(object);
    }
    gtm_buf_fini(&buf);
}

struct gtm_json *gtm_json_without(struct gtm_json *object, const char *key)
{
    if (gtm_json_type(object) == GTM_JSON_OBJECT)
        cJSON_DeleteItemFromObjectCaseSensitive(node(object), key);
    return object;
}

void gtm_json_append(struct gtm_json *array, struct gtm_json *child)
{
    if (!array || !child || gtm_json_type(array) != GTM_JSON_ARRAY ||
        !cJSON_AddItemToArray(node(array), node(child))) {
        gtm_json_free(child);
        spoil(array);
    }
}

void gtm_json_move_items(struct gtm_json *to, struct gtm_json *from)
{
    while (gtm_json_type(from) == GTM_JSON_ARRAY && node(from)->child)
        gtm_json_append(to, value_of(cJSON_DetachItemViaPointer(node(from), node(from)->child)));
}

/* Adds a new value to an object, or without a key to an array. Returns it, or NULL if the container
 * is incomplete. */
static struct gtm_json *put(struct gtm_json *container, const char *key, int type, const char *text,
                            double number)
{
    struct gtm_buf key_buf = {0}, text_buf = {0};
    const char *clean_key = key ? clean_text(key, &key_buf) : NULL;
    const char *clean = text ? clean_text(text, &text_buf) : NULL;
    bool fits = gtm_json_type(container) == (key ? GTM_JSON_OBJECT : GTM_JSON_ARRAY) &&
                !key_buf.failed && !text_buf.failed;
    cJSON *item = fits ? new_node(type, clean_key, clean, number) : NULL;
    if (!item || !cJSON_AddItemToArray(node(container), item))
        spoil(container);
    gtm_buf_fini(&key_buf);
    gtm_buf_fini(&text_buf);
    return item && !base__json_is_incomplete(container) ? value_of(item) : NULL;
}

struct gtm_json *gtm_json_add_object(struct gtm_json *object, const char *key)
{
    return put(object, key, cJSON_Object, NULL, 0);
}

struct gtm_json *gtm_json_add_array(struct gtm_json *object, const char *key)
{
    return put(object, key, cJSON_Array, NULL, 0);
}

struct gtm_json *gtm_json_append_object(struct gtm_json *array)
{
    return put(array, NULL, cJSON_Object, NULL, 0);
}

void gtm_json_add_str(struct gtm_json *object, const char *key, const char *s)
{
    put(object, key, s ? cJSON_String : cJSON_NULL, s, 0);
}

void gtm_json_add_text(struct gtm_json *object, const char *key, const char *s)
{
    gtm_json_add_str(object, key, s && s[0] ? s : NULL);
}

void gtm_json_add_i64(struct gtm_json *object, const char *key, int64_t v)
{
    char digits[24];
    bool exact = v >= -(1LL << 53) && v <= 1LL << 53;
    if (!exact)
        snprintf(digits, sizeof(digits), "%lld", (long long)v);
    put(object, key, exact ? cJSON_Number : cJSON_Raw, exact ? NULL : digits, (double)v);
}

void gtm_json_add_num(struct gtm_json *object, const char *key, double v)
{
    put(object, key, cJSON_Number, NULL, v);
}

void gtm_json_add_figure(struct gtm_json *object, const char *key, double v)
{
    gtm_json_add_num_if(object, key, v >= 0, v);
}

void gtm_json_add_bool(struct gtm_json *object, const char *key, bool v)
{
    put(object, key, v ? cJSON_True : cJSON_False, NULL, 0);
}

void gtm_json_add_null(struct gtm_json *object, const char *key)
{
    put(object, key, cJSON_NULL, NULL, 0);
}

void gtm_json_add_i64_if(struct gtm_json *object, const char *key, bool known, int64_t v)
{
    if (known)
        gtm_json_add_i64(object, key, v);
    else
        gtm_json_add_null(object, key);
}

void gtm_json_add_num_if(struct gtm_json *object, const char *key, bool known, double v)
{
    put(object, key, known ? cJSON_Number : cJSON_NULL, NULL, v);
}

void gtm_json_add_bool_if(struct gtm_json *object, const char *key, bool known, bool v)
{
    if (known)
        gtm_json_add_bool(object, key, v);
    else
        gtm_json_add_null(object, key);
}

void gtm_json_add_time(struct gtm_json *object, const char *key, int64_t wall_ms)
{
    char text[GTM_TIME_TEXT_BYTES];
    gtm_json_add_str(object, key, wall_ms ? gtm_time_format(wall_ms, text) : NULL);
}

void gtm_json_append_str(struct gtm_json *array, const char *s)
{
    gtm_json_add_str(array, NULL, s);
}

void gtm_json_append_i64(struct gtm_json *array, int64_t v)
{
    gtm_json_add_i64(array, NULL, v);
}

void gtm_json_append_num(struct gtm_json *array, double v)
{
    gtm_json_add_num(array, NULL, v);
}

bool base__json_is_incomplete(const struct gtm_json *value)
{
    return cnode(value)->type & INCOMPLETE;
}

const char *base__json_raw_digits(const struct gtm_json *value)
{
    return (cnode(value)->type & TYPE_MASK) == cJSON_Raw ? cnode(value)->valuestring : NULL;
}
