/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose store it is. See identity.h.
 */
#include "gtm/coord/identity.h"

#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/rand.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORMAT      1
#define ANSWERS_MIN 3u /* before a store is taken for a restored one */
#define ADOPTS      "; gtmctl snapshot adopt accepts it"

bool coord__identity_same_id(const char *a, const char *b)
{
    return a[0] == '\0' || b[0] == '\0' || strcmp(a, b) == 0;
}

void coord__identity_take(struct coord__identity *known, int64_t epoch, const char *id)
{
    if (id[0] != '\0' || epoch != known->epoch)
        snprintf(known->id, sizeof(known->id), "%s", id);
    known->refused = known->refused && epoch <= known->epoch;
    known->epoch = epoch;
}

bool coord__identity_set_id(struct coord__identity *identity, const char *id)
{
    size_t len = strlen(id);
    bool good = len < sizeof(identity->id) &&
                strspn(id, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") == len;
    snprintf(identity->id, sizeof(identity->id), "%s", good ? id : "");
    return good;
}

/* Verdicts and what operators did, of a store with the known epoch and id. */
static bool lacks_marks(const struct coord__marks *known, const struct coord__marks *found,
                        char why[COORD__WHY_BYTES])
{
    if (found->audit < known->audit)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd's audit chain ends with entry %" PRId64 ", this node has seen %" PRId64
                 ": an older copy was restored" ADOPTS,
                 found->audit, known->audit);
    else if (found->audit_hash[0] && known->audit_hash[0] &&
             strcmp(found->audit_hash, known->audit_hash) != 0)
        snprintf(why, COORD__WHY_BYTES,
                 "entry %" PRId64 " of etcd's audit chain is another than this node has seen: an "
                 "older copy was restored, and others went on with it" ADOPTS,
                 known->audit);
    else if (found->view < known->view)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd has the agreed health status of view %" PRId64
                 ", this node has seen %" PRId64 ": an older copy was restored" ADOPTS,
                 found->view, known->view);
    else
        return false;
    return true;
}

/* Is anything of the known cluster earlier than it was here? */
static bool is_behind(const struct coord__identity *known, const struct coord__identity *found,
                      char why[COORD__WHY_BYTES])
{
    if (found->epoch == 0 && known->epoch > 0)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd has no identity key (store/id), this node has seen epoch %" PRId64
                 ": it was recreated, or an older copy was restored" ADOPTS,
                 known->epoch);
    else if (found->epoch < known->epoch)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd's data has epoch %" PRId64 ", this node has seen %" PRId64
                 ": an older copy was restored" ADOPTS,
                 found->epoch, known->epoch);
    else if (!coord__identity_same_id(found->id, known->id))
        return false;
    else if (found->revision < known->revision)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd's revision went back from %" PRId64 " to %" PRId64
                 ": an older copy was restored" ADOPTS,
                 known->revision, found->revision);
    else if (lacks_marks(&known->marks, &found->marks, why))
        return true;
    else if (found->term && found->term < known->term)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd's raft term went back from %" PRIu64 " to %" PRIu64
                 ": it was restored from a backup" ADOPTS,
                 known->term, found->term);
    else
        return false;
    return true;
}

enum coord__judgement coord__doubt_next(struct coord__doubt *doubt, enum coord__judgement word,
                                        uint64_t now_ms, uint64_t for_ms)
{
    if (word != COORD__BEHIND) {
        *doubt = (struct coord__doubt){0};
        return word;
    }
    if (!doubt->since_ms || now_ms - doubt->last_ms > for_ms)
        *doubt = (struct coord__doubt){.since_ms = now_ms ? now_ms : 1};
    doubt->last_ms = now_ms;
    doubt->answers++;
    bool sure = doubt->answers >= ANSWERS_MIN && now_ms >= doubt->since_ms + for_ms;
    return sure ? COORD__REFUSED : COORD__BEHIND;
}

enum coord__judgement coord__identity_judge(const struct coord__identity *known,
                                            const struct coord__identity *found,
                                            char why[COORD__WHY_BYTES])
{
    why[0] = '\0';
    if (found->restoring) {
        snprintf(why, COORD__WHY_BYTES,
                 "a snapshot is being restored, or etcd recovered (epoch %" PRId64
                 "); if nobody is doing so, do it again or run gtmctl snapshot adopt",
                 found->epoch);
        return COORD__REFUSED;
    }
    if (known->cluster_id == 0 || found->epoch > known->epoch)
        return COORD__ADOPTED;
    if (found->cluster_id != known->cluster_id)
        snprintf(why, COORD__WHY_BYTES,
                 "etcd is another cluster (%" PRIx64 ", not %" PRIx64
                 "): check the endpoints" ADOPTS,
                 found->cluster_id, known->cluster_id);
    else if (is_behind(known, found, why))
        return known->refused ? COORD__REFUSED : COORD__BEHIND;
    else if (!coord__identity_same_id(found->id, known->id))
        snprintf(why, COORD__WHY_BYTES,
                 "etcd has other data of the same epoch: it was recreated, or another cluster "
                 "answers" ADOPTS);
    else if (known->refused)
        snprintf(why, COORD__WHY_BYTES,
                 "an older copy was restored and refused; it has grown since, but what was lost is "
                 "not in it" ADOPTS);
    else
        return COORD__OURS;
    return COORD__REFUSED;
}

int coord__identity_parse(const char *text, size_t len, struct coord__identity *ret,
                          struct gtm_error *err)
{
    ret->epoch = 0;
    ret->restoring = false;
    ret->id[0] = '\0';
    if (!text)
        return GTM_OK;
    struct gtm_error why = {0};
    struct gtm_json *json = gtm_json_parse(text, len, &why);
    if (!json)
        return gtm_error_set(err, why.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_ECORRUPT,
                             "store/id is not JSON: %.200s", why.text);
    int64_t v = gtm_json_i64(json, "v", 0);
    ret->epoch = gtm_json_i64(json, "epoch", 0);
    ret->restoring = gtm_json_bool(json, "restoring", false);
    bool good = coord__identity_set_id(ret, gtm_json_str(json, "id", ""));
    gtm_json_free(json);
    if (v > FORMAT)
        return gtm_error_set(err, GTM_EUNSUPPORTED, "store/id is of a newer version (v %lld)",
                             (long long)v);
    if (v != FORMAT || !good || ret->epoch < 1 || ret->epoch == INT64_MAX)
        return gtm_error_set(err, GTM_ECORRUPT, "store/id is damaged");
    return GTM_OK;
}

char *coord__identity_print(int64_t epoch, bool restoring, int64_t made_ms, const char *node,
                            const char *owner, const char *reason,
                            const struct gtm_store_forebears *before)
{
    unsigned char id[16];
    char text[33];
    if (gtm_rand_secure(id, sizeof(id)) != 0)
        return NULL;
    gtm_hex(id, sizeof(id), text);
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", FORMAT);
    gtm_json_add_str(json, "id", text);
    gtm_json_add_i64(json, "epoch", epoch);
    gtm_json_add_i64(json, "made", made_ms);
    gtm_json_add_str(json, "by", owner ? owner : "local");
    gtm_json_add_str(json, "node", node);
    gtm_json_add_str(json, "reason", reason);
    if (before)
        gtm_store_forebears_print(before, json);
    if (restoring)
        gtm_json_add_bool(json, "restoring", true);
    return gtm_json_take(json);
}
