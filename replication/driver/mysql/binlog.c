/* SPDX-License-Identifier: Apache-2.0
 *
 * See binlog.h. MySQL's manual of internals describes the formats of the values.
 */
#include "replication/driver/mysql/binlog.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#define JSON_DEPTH_MAX  100u
#define JSON_GROWTH_MAX 16u /* of a value as text; offsets that overlap could make it endless */

enum { TINY = 1, SHORT, LONG, FLOAT, DOUBLE, LONGLONG = 8, INT24, DATE, YEAR = 13, VARCHAR = 15 };
enum { BIT = 16, TIMESTAMP, DATETIME, TIME, VECTOR = 242, JSON = 245, DECIMAL, ENUM, SET };
enum { BLOB = 252, STRING = 254, GEOMETRY };
enum { JSON_LARGE = 1, JSON_ARRAY, JSON_LITERAL = 4, JSON_INT16, JSON_UINT16, JSON_INT32 };
enum { JSON_UINT32 = 8, JSON_INT64, JSON_UINT64, JSON_DOUBLE, JSON_STRING, JSON_OPAQUE = 15 };

struct ms_bytes ms_take_bytes(struct ms_bytes *from, uint64_t len)
{
    from->failed |= len > from->left;
    struct ms_bytes part = {from->at, from->failed ? 0 : (size_t)len, from->failed};
    if (part.left)
        from->at += part.left;
    from->left -= part.left;
    return part;
}

uint64_t ms_take(struct ms_bytes *from, size_t len)
{
    struct ms_bytes part = ms_take_bytes(from, len);
    uint64_t value = 0;
    for (size_t i = part.left; i > 0; i--)
        value = value << 8 | part.at[i - 1];
    return value;
}

static uint64_t take_big_endian(struct ms_bytes *from, size_t len)
{
    uint64_t value = 0;
    for (size_t i = 0; i < len; i++)
        value = value << 8 | ms_take(from, 1);
    return value;
}

uint64_t ms_take_packed(struct ms_bytes *from)
{
    uint64_t first = ms_take(from, 1);
    return first < 252 ? first : ms_take(from, first == 252 ? 2 : first == 253 ? 3 : 8);
}

struct ms_log_column ms_take_column(struct ms_bytes *metadata, unsigned type)
{
    struct ms_log_column column = {.type = type};
    if (type == STRING) { /* its first byte has the real type, and the top bits of the length */
        unsigned first = (unsigned)ms_take(metadata, 1);
        column.type = first | 0x30;
        column.meta = (unsigned)ms_take(metadata, 1) | ((first & 0x30) ^ 0x30) << 4;
    } else if (type == VARCHAR || type == BIT || type == DECIMAL) {
        column.meta = (unsigned)ms_take(metadata, 2);
    } else if (type == FLOAT || type == DOUBLE || type > BIT) {
        column.meta = (unsigned)ms_take(metadata, 1);
    }
    return column;
}

/* --- numbers and times --- */

static void add_integer(struct ms_bytes *from, size_t len, bool is_unsigned, struct gtm_buf *out)
{
    uint64_t value = ms_take(from, len), sign = UINT64_C(1) << (8 * len + 63) % 64;
    if (!is_unsigned && (value & sign))
        gtm_buf_addf(out, "-%" PRIu64, sign - (value ^ sign));
    else
        gtm_buf_addf(out, "%" PRIu64, value);
}

/* A FLOAT is printed as the double that the server compares it as. */
static void add_real(struct ms_bytes *from, size_t len, struct gtm_buf *out)
{
    uint64_t bits = ms_take(from, len);
    uint32_t half = (uint32_t)bits;
    float single;
    double value;
    memcpy(&single, &half, sizeof(single));
    memcpy(&value, &bits, sizeof(value));
    gtm_buf_addf(out, "%.17g", len == sizeof(single) ? (double)single : value);
}

/* Nine digits take four bytes. The top bit is set unless it is negative, and then all bits are
 * inverted. */
static bool add_decimal(struct ms_bytes *from, unsigned precision, unsigned scale,
                        struct gtm_buf *out)
{
    static const uint8_t bytes[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
    if (!from->left || scale > precision)
        return false;
    bool is_negative = !(*from->at & 0x80), has_digits = false;
    gtm_buf_adds(out, is_negative ? "-" : "");
    for (unsigned left = precision, digits; left; left -= digits) {
        digits = left > scale ? (left - scale - 1) % 9 + 1 : left < 9 ? left : 9;
        uint64_t top = UINT64_C(1) << (8 * bytes[digits] - 1);
        uint64_t group = take_big_endian(from, bytes[digits]) ^ (left == precision ? top : 0) ^
                         (is_negative ? 2 * top - 1 : 0);
        if (left == scale)
            gtm_buf_adds(out, has_digits ? "." : "0.");
        has_digits |= left <= scale;
        if (has_digits || group)
            gtm_buf_addf(out, "%0*" PRIu64, has_digits ? (int)digits : 1, group);
        has_digits |= group != 0;
    }
    gtm_buf_adds(out, has_digits ? "" : "0");
    return true;
}

static void add_clock(uint64_t packed, struct gtm_buf *out)
{
    gtm_buf_addf(out, "%02u:%02u:%02u", (unsigned)(packed >> 12), (unsigned)(packed >> 6) % 64,
                 (unsigned)packed % 64);
}

/* A TIME is one signed number together with its fraction. */
static bool add_time(struct ms_bytes *from, struct ms_log_column column, struct gtm_buf *out)
{
    unsigned bytes = (column.meta + 1) / 2;
    if (bytes > 3)
        return false;
    uint64_t value = take_big_endian(from, column.type == TIME       ? 3 + bytes
                                           : column.type == DATETIME ? 5
                                                                     : 4);
    uint64_t fraction = column.type == TIME ? 0 : take_big_endian(from, bytes);
    struct tm tm;
    if (column.type == TIME) {
        uint64_t zero = UINT64_C(0x800000) << 8 * bytes;
        gtm_buf_adds(out, value < zero ? "-" : "");
        value = value < zero ? zero - value : value - zero;
        add_clock(value >> 8 * bytes, out);
        fraction = value % (UINT64_C(1) << 8 * bytes);
    } else if (column.type == DATETIME) {
        unsigned months = (unsigned)(value >> 22) % (1u << 17);
        gtm_buf_addf(out, "%04u-%02u-%02u ", months / 13, months % 13,
                     (unsigned)(value >> 17) % 32);
        add_clock(value % (1u << 17), out);
    } else if (value && gmtime_r(&(time_t){(time_t)value}, &tm)) {
        gtm_buf_addf(out, "%04d-%02d-%02d %02d:%02d:%02d", tm.tm_year + 1900, tm.tm_mon + 1,
                     tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec);
    } else {
        gtm_buf_adds(out, "0000-00-00 00:00:00");
    }
    if (bytes)
        gtm_buf_addf(out, ".%0*" PRIu64, 2 * (int)bytes, fraction);
    return true;
}

/* --- MySQL's binary JSON --- */

static bool add_json(unsigned type, struct ms_bytes value, unsigned depth, uint64_t max_len,
                     struct gtm_buf *out);

static struct ms_bytes bytes_from(struct ms_bytes all, uint64_t offset)
{
    ms_take_bytes(&all, offset);
    return all;
}

/* Its length comes first, with seven bits in each byte. */
static struct ms_bytes take_json_string(struct ms_bytes *from)
{
    uint64_t len = 0, byte = 0x80;
    for (unsigned shift = 0; (byte & 0x80) && shift < 35; shift += 7) {
        byte = ms_take(from, 1);
        len |= (byte & 0x7F) << shift;
    }
    return ms_take_bytes(from, len);
}

static bool add_json_string(struct ms_bytes text, struct gtm_buf *out)
{
    gtm_buf_addc(out, '"');
    for (size_t i = 0; i < text.left; i++) {
        if (text.at[i] < ' ' || text.at[i] == '"' || text.at[i] == '\\')
            gtm_buf_addf(out, "\\u%04x", text.at[i]);
        else
            gtm_buf_addc(out, (char)text.at[i]);
    }
    gtm_buf_addc(out, '"');
    return !text.failed;
}

/* After the count and the size come the places of the keys, and then a type and a place for each
 * value. A small value stands there instead of its place. */
static bool add_json_container(unsigned type, struct ms_bytes all, unsigned depth, uint64_t max_len,
                               struct gtm_buf *out)
{
    size_t width = type & JSON_LARGE ? 4 : 2;
    bool is_array = type & JSON_ARRAY, ok = depth < JSON_DEPTH_MAX;
    struct ms_bytes entries = all;
    uint64_t count = ms_take(&entries, width);
    ms_take_bytes(&entries, width);
    struct ms_bytes keys = ms_take_bytes(&entries, is_array ? 0 : count * (width + 2));
    gtm_buf_addc(out, is_array ? '[' : '{');
    for (uint64_t i = 0; ok && !entries.failed && i < count; i++) {
        gtm_buf_adds(out, i ? ", " : "");
        if (!is_array) {
            struct ms_bytes key = bytes_from(all, ms_take(&keys, width));
            ok = add_json_string(ms_take_bytes(&key, ms_take(&keys, 2)), out);
            gtm_buf_adds(out, ": ");
        }
        unsigned inner = (unsigned)ms_take(&entries, 1);
        struct ms_bytes value = ms_take_bytes(&entries, width);
        if (inner < JSON_LITERAL || inner > (width == 4 ? JSON_UINT32 : JSON_UINT16))
            value = bytes_from(all, ms_take(&value, width));
        ok = ok && out->len < max_len && !out->failed &&
             add_json(inner, value, depth + 1, max_len, out);
    }
    gtm_buf_addc(out, is_array ? ']' : '}');
    return ok && !entries.failed;
}

/* Of SQL's own types within JSON, only a DECIMAL has a text that reads back as an equal value. */
static bool add_json(unsigned type, struct ms_bytes value, unsigned depth, uint64_t max_len,
                     struct gtm_buf *out)
{
    static const char *const literals[] = {"null", "true", "false"};
    size_t start = out->len;
    if (type < JSON_LITERAL)
        return add_json_container(type, value, depth, max_len, out);
    if (type == JSON_STRING)
        return add_json_string(take_json_string(&value), out);
    if (type == JSON_LITERAL) {
        gtm_buf_adds(out, literals[ms_take(&value, 1) % 3]);
    } else if (type <= JSON_UINT64) {
        add_integer(&value, (size_t)2 << (type - JSON_INT16) / 2, type % 2 == 0, out);
    } else if (type == JSON_DOUBLE) {
        add_real(&value, 8, out);
        gtm_buf_adds(out, out->failed || strpbrk(out->data + start, ".e") ? "" : ".0");
    } else if (type == JSON_OPAQUE && ms_take(&value, 1) == DECIMAL) {
        value = take_json_string(&value);
        unsigned precision = (unsigned)ms_take(&value, 1), scale = (unsigned)ms_take(&value, 1);
        return add_decimal(&value, precision, scale, out) && !value.failed;
    } else {
        return false;
    }
    return !value.failed;
}

/* --- values --- */

static bool add_string(struct ms_bytes *row, struct ms_log_column column, struct gtm_buf *out)
{
    size_t width = column.type != VARCHAR && column.type != STRING ? column.meta
                   : column.meta > UINT8_MAX                       ? 2
                                                                   : 1;
    struct ms_bytes value = ms_take_bytes(row, ms_take(row, width));
    if (column.type != JSON) {
        gtm_buf_add(out, value.at, value.left);
        return true;
    }
    if (!value.left) {
        gtm_buf_adds(out, "null");
        return true;
    }
    unsigned type = (unsigned)ms_take(&value, 1);
    return add_json(type, value, 0, out->len + JSON_GROWTH_MAX * (uint64_t)value.left, out);
}

bool ms_take_value(struct ms_bytes *row, struct ms_log_column column, struct gtm_buf *out)
{
    static const uint8_t widths[] = {
        [TINY] = 1, [SHORT] = 2, [INT24] = 3, [LONG] = 4, [LONGLONG] = 8};
    unsigned type = column.type, low = column.meta % 256, high = column.meta / 256;
    bool ok = true;
    if (type < sizeof(widths) && widths[type]) {
        add_integer(row, widths[type], column.is_unsigned, out);
    } else if (type == FLOAT || type == DOUBLE) {
        add_real(row, type == FLOAT ? 4 : 8, out);
    } else if (type == DECIMAL) {
        ok = add_decimal(row, low, high, out);
    } else if (type == ENUM || type == SET) {
        gtm_buf_addf(out, "%" PRIu64, ms_take(row, low));
    } else if (type == BIT) {
        gtm_buf_addf(out, "%" PRIu64, take_big_endian(row, high + (low > 0)));
    } else if (type == YEAR) {
        unsigned year = (unsigned)ms_take(row, 1);
        gtm_buf_addf(out, "%04u", year ? 1900 + year : 0);
    } else if (type == DATE) {
        unsigned date = (unsigned)ms_take(row, 3);
        gtm_buf_addf(out, "%04u-%02u-%02u", date >> 9, (date >> 5) % 16, date % 32);
    } else if (type >= TIMESTAMP && type <= TIME) {
        ok = add_time(row, column, out);
    } else {
        ok =
            (type == VARCHAR || type == VECTOR || type == JSON || type == BLOB || type >= STRING) &&
            add_string(row, column, out);
    }
    return ok && !row->failed;
}
