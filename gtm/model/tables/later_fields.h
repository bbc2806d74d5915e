/* SPDX-License-Identifier: Apache-2.0
 *
 * Short initialisers of fields, for the tables of groups and of
 * the kinds whose engine comes later. Macros only; nothing runs here.
 */
#ifndef GTM_MODEL_TABLES_LATER_FIELDS_H
#define GTM_MODEL_TABLES_LATER_FIELDS_H

#include "gtm/model/schema/schema.h"

#define DAY 86400000.0 /* ms */

/* Trailing arguments: flags, bounds, default (as written, or NULL), documentation, and for a field
 * that is stored, where (GTM_AT). */
#define TEXT(name, f, maximum, ...)                                                       \
    {                                                                                     \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_STRING, .flags = f, .max = maximum \
    }
#define FORM(name, f, text_form, ...)                                                       \
    {                                                                                       \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_FORM, .flags = f, .form = &text_form \
    }
#define NAMED(...) FORM("name", GTM_F_REQUIRED, gtm_form_name, __VA_ARGS__)
#define UINT(name, f, low, high, initial, ...)                                                    \
    {                                                                                             \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_UINT, .flags = f, .min = low, .max = high, \
        .def = initial                                                                            \
    }
/* Both bounds 0 = any number. */
#define NUMBER(name, f, low, high, ...)                                                            \
    {                                                                                              \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_NUMBER, .flags = f, .min = low, .max = high \
    }
#define RATIO(name, f, high, ...)                                                     \
    {                                                                                 \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_RATIO, .flags = f, .max = high \
    }
#define DURATION(name, f, low, high, initial, ...)                                       \
    {                                                                                    \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_DURATION, .flags = f, .min = low, \
        .max = high, .def = initial                                                      \
    }
#define ENUM(name, f, enum_words, initial, ...)                                                 \
    {                                                                                           \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_ENUM, .flags = f, GTM_WORDS(enum_words), \
        .def = initial                                                                          \
    }
#define REF(name, f, kind, ...)                                                     \
    {                                                                               \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_REF, .flags = f, .ref = kind \
    }
#define OBJECT(name, f, object_table, ...)                                                        \
    {                                                                                             \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_OBJECT, .flags = f, .table = &object_table \
    }
#define LIST(name, f, element, low, high, ...)                                             \
    {                                                                                      \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_LIST, .flags = f, .item = &element, \
        .min = low, .max = high                                                            \
    }
#define OBJECT_ITEM(object_table)                    \
    {                                                \
        .type = GTM_T_OBJECT, .table = &object_table \
    }

#endif
