/* SPDX-License-Identifier: Apache-2.0
 *
 * A struct of plain data as a JSON document with "v":1, by a table of its fields. A field that is
 * zero is left out unless it is required or always written, and a missing member leaves its field
 * as it is: so one that is added later must not be required, and one whose reader begins with
 * another value than zero must always be written. Unknown members are passed over. Pure; any
 * thread.
 */
#ifndef GTM_MODEL_CODEC_H
#define GTM_MODEL_CODEC_H

#include "gtm/base/json.h"

struct gtm_codec_field;

/* `at` is where the field is; ctx is the caller's, for kinds of its own. */
struct gtm_codec_kind {
    void (*print)(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                  const void *ctx);
    /* GTM_EPARSE; the key is put before err's text. */
    int (*parse)(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                 const void *ctx, struct gtm_error *err);
    bool own_default; /* zero is not "nothing": it is always asked, also with a NULL value */
};

/* A table ends with {0}. */
struct gtm_codec_field {
    const char *key;
    size_t offset, bytes;
    const struct gtm_codec_kind *kind;
    bool required;
    bool always;      /* it is written also when it is zero */
    bool lenient;     /* a member that cannot be read counts as missing; a list keeps what fits */
    int64_t min, max; /* number, time, integer: the range, unless max is 0 */
    const char *const *words;             /* word */
    const struct gtm_codec_field *fields; /* object, list */
    size_t count;                         /* of words; of a list's places */
    size_t count_offset, count_bytes;     /* list: of the int, unsigned or size_t that counts it */
};

extern const struct gtm_codec_kind gtm_codec_bool;
extern const struct gtm_codec_kind gtm_codec_number;  /* of 2, 4 or 8 bytes; from 0 to 2^62 */
extern const struct gtm_codec_kind gtm_codec_time;    /* int64_t; before 1970 is written as 0 */
extern const struct gtm_codec_kind gtm_codec_integer; /* of 8 bytes; may be negative */
extern const struct gtm_codec_kind gtm_codec_hex;     /* uint64_t, as 16 digits in lower case */
extern const struct gtm_codec_kind gtm_codec_name;    /* char[]; must fit; required: not empty */
extern const struct gtm_codec_kind gtm_codec_text;    /* char[]; is cut to fit */
extern const struct gtm_codec_kind gtm_codec_word; /* enum; unless required, unknown is missing */
extern const struct gtm_codec_kind gtm_codec_object;
extern const struct gtm_codec_kind gtm_codec_list; /* of objects; required: not empty */

/* The beginning of an entry: {GTM_CODEC(gtm_step, name, gtm_codec_name), .required = true} */
#define GTM_CODEC(type, member, its_kind) GTM_CODEC_AS(#member, type, member, its_kind)
#define GTM_CODEC_WORD(type, member, its_words) \
    GTM_CODEC(type, member, gtm_codec_word), GTM_CODEC_WORDS(its_words)
#define GTM_CODEC_OBJECT(type, member, table) \
    GTM_CODEC(type, member, gtm_codec_object), .fields = (table)
#define GTM_CODEC_LIST(type, member, counter, table) \
    GTM_CODEC_LIST_AS(#member, type, member, counter, table)

/* The same where the key is not the member's name. */
#define GTM_CODEC_AS(its_key, type, member, its_kind)          \
    .key = (its_key), .offset = offsetof(struct type, member), \
    .bytes = sizeof(((struct type *)0)->member), .kind = &(its_kind)
#define GTM_CODEC_WORDS(its_words) \
    .words = (its_words), .count = sizeof(its_words) / sizeof(*(its_words))
#define GTM_CODEC_LIST_AS(its_key, type, member, counter, table)           \
    GTM_CODEC_AS(its_key, type, member, gtm_codec_list),                   \
        .fields = (table), .count_offset = offsetof(struct type, counter), \
        .count_bytes = sizeof(((struct type *)0)->counter),                \
        .count = sizeof(((struct type *)0)->member) / sizeof(*((struct type *)0)->member)

/* A new object that has only "v", which is how every document begins; NULL: out of memory. */
struct gtm_json *gtm_codec_document(void);
/* A new text (gtm_free); NULL: out of memory. */
char *gtm_codec_print(const struct gtm_codec_field *fields, const void *from, const void *ctx);
/* Into a struct that is zero, or has its defaults. GTM_EPARSE, GTM_ENOMEM; err may be NULL. */
int gtm_codec_parse(const struct gtm_codec_field *fields, const char *text, size_t len, void *to,
                    const void *ctx, struct gtm_error *err) GTM_MUST_CHECK;

/* The same for one object within a document. */
void gtm_codec_add(struct gtm_json *object, const struct gtm_codec_field *fields, const void *from,
                   const void *ctx);
int gtm_codec_read(const struct gtm_json *object, const struct gtm_codec_field *fields, void *to,
                   const void *ctx, struct gtm_error *err) GTM_MUST_CHECK;

#endif
