/* SPDX-License-Identifier: Apache-2.0
 *
 * See picture.h. While a picture is made its figures are questions a second, and its sums may have
 * a key more than once. Pure.
 */
#include "gtm/traffic/users/picture.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/users/users_int.h"

#include <stdlib.h>

const char *const gtm_flow_why_words[GTM_FLOW_WHYS] = {"down", "drained",    "shifted",
                                                       "full", "recovering", "other"};

/* ---- sums ---- */

static uint64_t key_of(const struct gtm_sum *sum)
{
    return (uint64_t)sum->of << 32 | (uint32_t)sum->from << 16 | sum->to;
}

static int by_key(const void *a, const void *b)
{
    return (key_of(a) > key_of(b)) - (key_of(a) < key_of(b));
}

static int by_value(const void *a, const void *b)
{
    const struct gtm_sum *x = a, *y = b;
    return x->value < y->value ? 1 : x->value > y->value ? -1 : by_key(a, b);
}

/* Each key once, in order. */
static void merge(struct gtm_sums *sums)
{
    size_t last = 0;
    if (sums->count == 0)
        return;
    qsort(sums->items, sums->count, sizeof(*sums->items), by_key);
    for (size_t i = 1; i < sums->count; i++) {
        if (key_of(&sums->items[i]) == key_of(&sums->items[last]))
            sums->items[last].value += sums->items[i].value;
        else
            sums->items[++last] = sums->items[i];
    }
    sums->count = last + 1;
}

bool gtm__sums_add(struct gtm_sums *sums, struct gtm_sum sum)
{
    if (sums->count == sums->cap) { /* memory follows the keys, not what is added */
        merge(sums);
        if (GTM_GROW(sums->items, sums->cap, 2 * sums->count + 64) != GTM_OK)
            return false;
    }
    sums->items[sums->count++] = sum;
    return true;
}

const struct gtm_sum *gtm_sums_of(const struct gtm_sums *sums, uint32_t of, size_t *ret_count)
{
    size_t first = 0, end = sums->count;
    while (first < end) {
        size_t mid = first + (end - first) / 2;
        if (sums->items[mid].of < of)
            first = mid + 1;
        else
            end = mid;
    }
    while (end < sums->count && sums->items[end].of == of)
        end++;
    *ret_count = end - first;
    return *ret_count ? &sums->items[first] : NULL;
}

static void to_shares(struct gtm_sum *items, size_t count, double total)
{
    for (size_t i = 0; i < count; i++)
        items[i].value /= total;
    if (count > 1)
        qsort(items, count, sizeof(*items), by_value);
}

/* ---- the picture ---- */

uint32_t gtm_subject_of(const struct gtm_intent *intent, const struct gtm_steered *steered)
{
    return steered->group ? (uint32_t)intent->policies_count + 2 * steered->index + steered->reader
                          : steered->index;
}

size_t gtm_subjects(const struct gtm_intent *intent)
{
    return intent->policies_count + 2 * intent->groups_count;
}

struct gtm_picture *gtm__picture_new(const struct gtm_intent *intent)
{
    struct gtm_picture *p = gtm_calloc(1, sizeof(*p) + 2 * intent->regions_count * sizeof(double));
    if (!p)
        return NULL;
    p->refs = 1;
    p->intent = gtm_intent_ref(intent);
    p->now = (double *)(void *)(p + 1);
    p->before = p->now + intent->regions_count;
    return p;
}

void gtm__picture_finish(struct gtm_picture *p)
{
    double total = 0;
    for (size_t r = 0; r < p->intent->regions_count; r++)
        total += p->before[r];
    merge(&p->rates);
    p->known = total > 0;
    if (!p->known)
        return;
    for (size_t r = 0; r < p->intent->regions_count; r++) {
        p->now[r] /= total;
        p->before[r] /= total;
    }
    p->nowhere /= total;
    merge(&p->flows);
    to_shares(p->flows.items, p->flows.count, total);
    merge(&p->choices);
    to_shares(p->choices.items, p->choices.count, total);
    merge(&p->spread);
    for (size_t first = 0, end = 0; first < p->spread.count; first = end) {
        double all = 0;
        for (; end < p->spread.count && p->spread.items[end].of == p->spread.items[first].of; end++)
            all += p->spread.items[end].value;
        to_shares(&p->spread.items[first], end - first, all);
    }
}

struct gtm_picture *gtm_picture_ref(struct gtm_picture *picture)
{
    if (picture)
        picture->refs++;
    return picture;
}

void gtm_picture_unref(struct gtm_picture *picture)
{
    if (!picture || --picture->refs > 0)
        return;
    gtm_free(picture->asking);
    gtm_free(picture->flows.items);
    gtm_free(picture->choices.items);
    gtm_free(picture->rates.items);
    gtm_free(picture->spread.items);
    gtm_intent_unref(picture->intent);
    gtm_free(picture);
}
