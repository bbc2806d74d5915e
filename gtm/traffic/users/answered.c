/* SPDX-License-Identifier: Apache-2.0
 *
 * The share of questions answered. Nodes begin at different times, so their totals cannot be added
 * under one date. Each node adds up by how much the totals of all have grown since it began itself:
 * what a node had counted stays in the sum when that one is lost or starts again. Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/users/users_int.h"

#define HOUR_MS   3600000u
#define NODES_MAX 1024

static struct dns_answered *this_hour(struct gtm__answered *a, uint64_t now_ms)
{
    uint64_t hour = (now_ms - a->began_ms) / HOUR_MS;
    for (unsigned n = 0; a->hour + n < hour && n < GTM__ANSWERED_HOURS; n++)
        a->hours[(hour - n) % GTM__ANSWERED_HOURS] = (struct dns_answered){0, 0};
    a->hour = hour;
    return &a->hours[hour % GTM__ANSWERED_HOURS];
}

/* As heard last; of one that was never heard, all zero. */
static struct gtm__counted *last_of(struct gtm__answered *a, const char *node)
{
    if (!a->nodes && !(a->nodes = gtm_map_new()))
        return NULL;
    struct gtm__counted *last = gtm_map_get(a->nodes, node);
    if (last || gtm_map_count(a->nodes) == NODES_MAX)
        return last;
    return gtm_map_put_new(a->nodes, node, sizeof(*last));
}

void gtm__answered_hear(struct gtm__answered *answered, const char *node,
                        const struct gtm__counted *counted, uint64_t now_ms)
{
    struct gtm__counted *last = last_of(answered, node);
    if (!last)
        return;
    if (last->run != counted->run) { /* of a run that began before this one, only what follows */
        bool younger = counted->age_ms <= now_ms - answered->began_ms;
        last->sum = younger ? (struct dns_answered){0, 0} : counted->sum;
    }
    struct dns_answered *hour = this_hour(answered, now_ms);
    if (counted->sum.questions >= last->sum.questions && counted->sum.failed >= last->sum.failed) {
        hour->questions += counted->sum.questions - last->sum.questions;
        hour->failed += counted->sum.failed - last->sum.failed;
    }
    *last = *counted;
}

uint64_t gtm__answered_sum(struct gtm__answered *answered, uint64_t now_ms,
                           struct dns_answered *ret)
{
    this_hour(answered, now_ms);
    *ret = (struct dns_answered){0, 0};
    for (unsigned h = 0; h < GTM__ANSWERED_HOURS; h++) {
        ret->questions += answered->hours[h].questions;
        ret->failed += answered->hours[h].failed;
    }
    ret->failed = ret->failed < ret->questions ? ret->failed : ret->questions;
    uint64_t gone =
        answered->hour < GTM__ANSWERED_HOURS ? 0 : answered->hour + 1 - GTM__ANSWERED_HOURS;
    return answered->began_ms + gone * HOUR_MS;
}

void gtm__answered_fini(struct gtm__answered *answered)
{
    gtm_map_free(answered->nodes, gtm_free);
    answered->nodes = NULL;
}
