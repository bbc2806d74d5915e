/* SPDX-License-Identifier: Apache-2.0
 *
 * The structs of group.h and member.h as JSON texts, each with "v":1. Members and states are
 * written by name, and positions as PostgreSQL writes them. Pure; any thread.
 *
 * Each *_print returns a new text, which the caller frees with gtm_free, or NULL when out of
 * memory. Each *_parse overwrites *ret, ignores unknown keys, and returns GTM_OK, GTM_EPARSE (err
 * says what) or GTM_ENOMEM.
 *
 * What parses is safe to decide on: every index is one of the spec's or stands for nobody where it
 * may, and no quorum has more acks than voters. `own` and `sync` with a name that the spec lacks do
 * not parse; a report does, and such an upstream is REPL_FOREIGN.
 */
#ifndef GTM_REPLICATION_CORE_DOCUMENTS_DOCUMENTS_H
#define GTM_REPLICATION_CORE_DOCUMENTS_DOCUMENTS_H

#include "replication/core/clients/pooler.h"
#include "replication/core/member/member.h"

char *repl_spec_print(const struct repl_spec *spec);
char *repl_own_print(const struct repl_spec *spec, const struct repl_own *own);
char *repl_sync_print(const struct repl_spec *spec, const struct repl_sync *sync);
char *repl_report_print(const struct repl_spec *spec, const struct repl_report *report);
char *repl_probe_vote_print(const struct repl_probe_vote *vote);
char *repl_pooler_report_print(const struct repl_pooler_report *report);
char *repl_saved_state_print(const struct repl_saved_state *saved);

int repl_spec_parse(const char *text, size_t len, struct repl_spec *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;
int repl_own_parse(const struct repl_spec *spec, const char *text, size_t len, struct repl_own *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;
int repl_sync_parse(const struct repl_spec *spec, const char *text, size_t len,
                    struct repl_sync *ret, struct gtm_error *err) GTM_MUST_CHECK;
int repl_report_parse(const struct repl_spec *spec, const char *text, size_t len,
                      struct repl_report *ret, struct gtm_error *err) GTM_MUST_CHECK;
int repl_probe_vote_parse(const char *text, size_t len, struct repl_probe_vote *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;
int repl_pooler_report_parse(const char *text, size_t len, struct repl_pooler_report *ret,
                             struct gtm_error *err) GTM_MUST_CHECK;
int repl_saved_state_parse(const char *text, size_t len, struct repl_saved_state *ret,
                           struct gtm_error *err) GTM_MUST_CHECK;

/* For a driver that keeps its last tail in a file of its own. */
extern const struct gtm_codec_field repl_tail_fields[];

#endif
