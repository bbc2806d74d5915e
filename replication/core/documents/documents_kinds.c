/* SPDX-License-Identifier: Apache-2.0
 *
 * How members, sets of members and 64-bit numbers are written in documents. See documents_int.h.
 */
#include "replication/core/documents/documents_int.h"

#include "replication/core/group.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOREIGN_NAME "(stranger)" /* no member can have this name */
#define HEX_DIGITS   "0123456789ABCDEFabcdef"

/* --- members, by name --- */

static int find_member(const struct repl_spec *spec, const struct gtm_json *value)
{
    const char *name = gtm_json_as_str(value);
    return name ? repl_member_find(spec, name) : REPL_NOBODY;
}

static int refuse_member(struct gtm_error *err)
{
    return gtm_error_set(err, GTM_EPARSE, "names a member that the database cluster does not have");
}

static void print_member(struct gtm_json *object, const struct gtm_codec_field *field,
                         const void *at, const void *spec)
{
    int member = *(const int *)at;
    if (member != REPL_NOBODY)
        gtm_json_add_str(object, field->key,
                         member == REPL_FOREIGN ? FOREIGN_NAME : repl_member_name(spec, member));
}

static int parse_member(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                        const void *spec, struct gtm_error *err)
{
    (void)field;
    *(int *)at = find_member(spec, value);
    return value && *(int *)at == REPL_NOBODY ? refuse_member(err) : GTM_OK;
}

static int parse_upstream(const struct gtm_json *value, const struct gtm_codec_field *field,
                          void *at, const void *spec, struct gtm_error *err)
{
    (void)err;
    if (parse_member(value, field, at, spec, NULL) != GTM_OK)
        *(int *)at = REPL_FOREIGN;
    return GTM_OK;
}

static void print_set(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                      const void *spec)
{
    struct gtm_json *list = gtm_json_add_array(object, field->key);
    for (int m = 0; m < ((const struct repl_spec *)spec)->members_count; m++)
        if (*(const uint32_t *)at & repl_bit(m))
            gtm_json_append_str(list, repl_member_name(spec, m));
}

static int parse_set(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                     const void *spec, struct gtm_error *err)
{
    (void)field;
    if (gtm_json_type(value) != GTM_JSON_ARRAY)
        return gtm_error_set(err, GTM_EPARSE, "is no list");
    EACH_ITEM(one, value) {
        int member = find_member(spec, one);
        if (member == REPL_NOBODY)
            return refuse_member(err);
        *(uint32_t *)at |= repl_bit(member);
    }
    return GTM_OK;
}

/* Who leaves the group leaves such a set too. */
static int parse_loose_set(const struct gtm_json *value, const struct gtm_codec_field *field,
                           void *at, const void *spec, struct gtm_error *err)
{
    (void)field;
    if (gtm_json_type(value) != GTM_JSON_ARRAY)
        return gtm_error_set(err, GTM_EPARSE, "is no list");
    EACH_ITEM(one, value)
        *(uint32_t *)at |= repl_bit(find_member(spec, one));
    return GTM_OK;
}

const struct gtm_codec_kind repl__loose_set_kind = {print_set, parse_loose_set, false};
const struct gtm_codec_kind repl__member_kind = {print_member, parse_member, true};
const struct gtm_codec_kind repl__upstream_kind = {print_member, parse_upstream, true};
const struct gtm_codec_kind repl__set_kind = {print_set, parse_set, false};

/* --- numbers of 64 bits, as texts --- */

static void print_lsn(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                      const void *spec)
{
    (void)spec;
    char text[24];
    uint64_t lsn = *(const uint64_t *)at;
    snprintf(text, sizeof(text), "%" PRIX32 "/%" PRIX32, (uint32_t)(lsn >> 32), (uint32_t)lsn);
    gtm_json_add_str(object, field->key, text);
}

static int parse_lsn(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                     const void *spec, struct gtm_error *err)
{
    (void)field, (void)spec;
    const char *text = gtm_json_as_str(value);
    size_t high = text ? strspn(text, HEX_DIGITS) : 0;
    size_t low = high && text[high] == '/' ? strspn(text + high + 1, HEX_DIGITS) : 0;
    if (!low || high > 8 || low > 8 || text[high + 1 + low])
        return gtm_error_set(err, GTM_EPARSE, "is no position like 0/3000148");
    *(uint64_t *)at = strtoull(text, NULL, 16) << 32 | strtoull(text + high + 1, NULL, 16);
    return GTM_OK;
}

static void print_id(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                     const void *spec)
{
    (void)spec;
    char text[24];
    snprintf(text, sizeof(text), "%" PRIu64, *(const uint64_t *)at);
    gtm_json_add_str(object, field->key, text);
}

static int parse_id(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                    const void *spec, struct gtm_error *err)
{
    (void)field, (void)spec;
    const char *text = gtm_json_as_str(value);
    if (!text || !text[0] || text[strspn(text, "0123456789")])
        return gtm_error_set(err, GTM_EPARSE, "is no text of digits");
    errno = 0;
    *(uint64_t *)at = strtoull(text, NULL, 10);
    return errno ? gtm_error_set(err, GTM_EPARSE, "has more than 64 bits") : GTM_OK;
}

const struct gtm_codec_kind repl__lsn_kind = {print_lsn, parse_lsn, false};
const struct gtm_codec_kind repl__id_kind = {print_id, parse_id, false};
