/* SPDX-License-Identifier: Apache-2.0
 *
 * See lags.h.
 */
#include "gtm/failover/groups/lags.h"

#include "gtm/base/mem.h"

#include <stdio.h>

#define KEY_BYTES (2 * (size_t)REPL_NAME_BYTES)

struct ring {
    uint64_t newest;                   /* number of the step */
    uint32_t worst_ms[GTM_LAGS_STEPS]; /* + 1; 0 = not known */
};

static const char *key_of(const char *group, const char *member, char out[KEY_BYTES])
{
    snprintf(out, KEY_BYTES, "%.63s/%.63s", group, member);
    return out;
}

static struct ring *get_or_add_ring(struct gtm_lags *lags, const char *key)
{
    if (!lags->rings && !(lags->rings = gtm_map_new()))
        return NULL;
    return gtm_map_ensure(lags->rings, key, sizeof(struct ring));
}

void gtm_lags_note(struct gtm_lags *lags, const char *group, const char *member, uint32_t lag_ms,
                   uint64_t now_ms)
{
    char key[KEY_BYTES];
    uint64_t step = now_ms / GTM_LAGS_STEP_MS;
    struct ring *ring = get_or_add_ring(lags, key_of(group, member, key));
    if (!ring)
        return;
    for (uint64_t i = 1; i <= GTM_LAGS_STEPS && ring->newest + i <= step; i++)
        ring->worst_ms[(ring->newest + i) % GTM_LAGS_STEPS] = 0;
    ring->newest = step;
    uint32_t *worst_ms = &ring->worst_ms[step % GTM_LAGS_STEPS];
    if (lag_ms >= *worst_ms)
        *worst_ms = lag_ms < UINT32_MAX ? lag_ms + 1 : lag_ms;
}

void gtm_lags_note_group(struct gtm_lags *lags, const struct repl_view *view, uint64_t now_ms)
{
    const struct repl_report *primary =
        view->linked_ms ? repl_fresh_report(view, view->own->member) : NULL;
    if (!primary || primary->db.role != REPL_PRIMARY)
        return;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *f = &primary->db.followers[m];
        /* Of one that is away the primary knows a lower bound, and one of 0 says nothing. */
        if (m != view->own->member && (f->connected || f->replay_lag_ms))
            gtm_lags_note(lags, view->spec->name, view->spec->members[m].name, f->replay_lag_ms,
                          now_ms);
    }
}

void gtm_lags_sweep(struct gtm_lags *lags, uint64_t now_ms)
{
    uint64_t step = now_ms / GTM_LAGS_STEP_MS;
    const char *key;
    void *value;
    if (!lags->rings || lags->swept == step)
        return;
    lags->swept = step;
    for (size_t it = 0; gtm_map_next(lags->rings, &it, &key, &value);)
        if (((const struct ring *)value)->newest + GTM_LAGS_STEPS <= step)
            gtm_free(gtm_map_remove(lags->rings, key));
}

void gtm_lags_read(const struct gtm_lags *lags, const char *group, const char *member,
                   uint64_t now_ms, int64_t ret_ms[GTM_LAGS_STEPS])
{
    char key[KEY_BYTES];
    uint64_t now = now_ms / GTM_LAGS_STEP_MS;
    const struct ring *ring =
        lags->rings ? gtm_map_get(lags->rings, key_of(group, member, key)) : NULL;
    for (uint64_t ago = 0; ago < GTM_LAGS_STEPS; ago++) {
        int64_t lag_ms = GTM_LAGS_UNKNOWN;
        if (ring && ago <= now && now - ago <= ring->newest)
            lag_ms = (int64_t)ring->worst_ms[(now - ago) % GTM_LAGS_STEPS] - 1;
        ret_ms[GTM_LAGS_STEPS - 1 - ago] = lag_ms;
    }
}

void gtm_lags_fini(struct gtm_lags *lags)
{
    gtm_map_free(lags->rings, gtm_free);
    *lags = (struct gtm_lags){0};
}
