/* SPDX-License-Identifier: Apache-2.0
 *
 * The kinds of field that a group's documents have beyond those of gtm/model/codec.h. The context
 * of each is the group's spec. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_DOCUMENTS_DOCUMENTS_INT_H
#define GTM_REPLICATION_CORE_DOCUMENTS_DOCUMENTS_INT_H

#include "gtm/model/codec.h"

/* An int, written as a member's name. An upstream that the spec lacks is read as REPL_FOREIGN. */
extern const struct gtm_codec_kind repl__member_kind, repl__upstream_kind;
/* A uint32_t, written as a list of names. A loose set drops the names that the spec lacks. */
extern const struct gtm_codec_kind repl__set_kind, repl__loose_set_kind;
/* A uint64_t, written as text: "0/3000148", and decimal digits. */
extern const struct gtm_codec_kind repl__lsn_kind, repl__id_kind;

extern const struct gtm_codec_field repl__position_fields[];
/* documents_undo.c has the tables for the structs of undo_state.h. */
extern const struct gtm_codec_field repl__undo_fields[], repl__delay_fields[],
    repl__search_result_fields[];

#endif
