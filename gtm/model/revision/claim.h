/* SPDX-License-Identifier: Apache-2.0
 *
 * What a pipeline says of a revision that it applies. Nobody has verified it, so it is always shown
 * as "claimed", beside the identity that was authenticated:
 *
 *     {"repository":…,"commit":…,"signed_off_by":… or null}
 *
 * A manifest keeps it inside its "summary": an older gtmd copies that as it is when it writes the
 * manifest anew, and would drop a member of its own, and with it change the manifest's hash. Pure.
 */
#ifndef GTM_MODEL_REVISION_CLAIM_H
#define GTM_MODEL_REVISION_CLAIM_H

#include "gtm/model/revision/manifest.h"

#define GTM_CLAIM_KEY        "claimed"
#define GTM_CLAIM_TEXT_MAX   255u /* bytes of the repository, and of who signed off */
#define GTM_CLAIM_COMMIT_MAX 64u

/* 7 to 64 lower-case hexadecimal digits. */
bool gtm_claim_commit_ok(const char *text, size_t len);
/* CI systems hand out addresses such as https://user:token@host/path, and every viewer reads the
 * history. How many bytes from *ret_start on are such a login, with its @; 0: there is none. */
size_t gtm_claim_login(const char *repository, size_t *ret_start);
/* GTM_EINVAL with what is wrong; a login is. */
int gtm_claim_check(const struct gtm_json *claim, struct gtm_error *err) GTM_MUST_CHECK;
/* Borrowed; NULL: it has none, or the manifest is NULL. */
const struct gtm_json *gtm_claim_of(const struct gtm_manifest *manifest);
/* Checks it and keeps a copy. GTM_EINVAL, GTM_ENOMEM. */
int gtm_claim_set(struct gtm_manifest *manifest, const struct gtm_json *claim,
                  struct gtm_error *err) GTM_MUST_CHECK;
/* Both have this member, and it is the same text. */
bool gtm_claim_same(const struct gtm_json *a, const struct gtm_json *b, const char *member);

#endif
