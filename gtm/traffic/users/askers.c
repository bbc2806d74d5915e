/* SPDX-License-Identifier: Apache-2.0
 *
 * Askers with their counts, and the window over them. Thinning is priority sampling (Duffield, Lund
 * and Thorup, JACM 2007), which keeps the sum over any subset right on average. Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/traffic/users/users_int.h"

#include <math.h>
#include <stdlib.h>

#define FADED          0.05 /* questions: less of one is forgotten */
#define RUSH_QUESTIONS 10
#define RUSH_TIMES     3

bool gtm__askers_add(struct gtm__askers *askers, const char *text, double amount)
{
    if (!askers->map && !(askers->map = gtm_map_new()))
        return false;
    double *sum = gtm_map_ensure(askers->map, text, sizeof(*sum));
    if (!sum)
        return false;
    *sum += amount;
    askers->total += amount;
    return true;
}

size_t gtm__askers_count(const struct gtm__askers *askers)
{
    return askers->map ? gtm_map_count(askers->map) : 0;
}

bool gtm__askers_next(const struct gtm__askers *askers, size_t *it, const char **ret_text,
                      double *ret_amount)
{
    void *amount = NULL;
    if (!askers->map || !gtm_map_next(askers->map, it, ret_text, &amount))
        return false;
    *ret_amount = *(double *)amount;
    return true;
}

void gtm__askers_fini(struct gtm__askers *askers)
{
    gtm_map_free(askers->map, gtm_free);
    *askers = (struct gtm__askers){.map = NULL};
}

/* Drops what is less than `least` afterwards. */
static void scale(struct gtm__askers *askers, double factor, double least)
{
    const char *text = NULL;
    void *value = NULL;
    askers->total = 0;
    for (size_t it = 0; askers->map && gtm_map_next(askers->map, &it, &text, &value);) {
        double *amount = value;
        *amount *= factor;
        if (*amount < least)
            gtm_free(gtm_map_remove(askers->map, text));
        else
            askers->total += *amount;
    }
}

/* ---- thinning ---- */

struct ranked {
    const char *text;
    double *amount, priority;
};

static int by_priority(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    return (x->priority < y->priority) - (x->priority > y->priority);
}

/* Even in (0, 1]. */
static double lot_of(const char *text, uint64_t salt)
{
    uint64_t h = salt;
    for (; *text; text++)
        h = gtm_scatter64(h + (uint8_t)*text);
    return (double)((h >> 11) + 1) / 0x1p53;
}

bool gtm__askers_thin(struct gtm__askers *askers, size_t most, uint64_t salt)
{
    size_t count = gtm__askers_count(askers), it = 0;
    if (count <= most)
        return true;
    struct ranked *all = gtm_calloc(count, sizeof(*all));
    void *value = NULL;
    if (!all)
        return false;
    for (size_t i = 0; i < count && gtm_map_next(askers->map, &it, &all[i].text, &value); i++) {
        all[i].amount = value;
        all[i].priority = *all[i].amount / lot_of(all[i].text, salt);
    }
    qsort(all, count, sizeof(*all), by_priority);
    double bar = all[most].priority, large = 0;
    size_t small = 0;
    for (size_t i = 0; i < most; i++) {
        small += *all[i].amount < bar;
        large += *all[i].amount < bar ? 0 : *all[i].amount;
    }
    /* The small ones share what is not of the large ones: those stay exact, and so does the total.
     */
    for (size_t i = 0; i < most; i++)
        if (*all[i].amount < bar)
            *all[i].amount = (askers->total - large) / (double)small;
        else if (small == 0)
            *all[i].amount *= askers->total / large;
    for (size_t i = most; i < count; i++)
        gtm_free(gtm_map_remove(askers->map, all[i].text));
    gtm_free(all);
    askers->thinned = true;
    return true;
}

/* ---- the window ---- */

/* A node that was idle gets users, those of a lost one perhaps: its long silence must not make them
 * weigh less than those of other nodes. One question now and then is no such news. */
static void notice_rush(struct gtm__window *window)
{
    double per_s = window->lately / GTM__WINDOW_S;
    if (window->lately >= RUSH_QUESTIONS &&
        per_s > RUSH_TIMES * window->askers.total / window->seconds)
        window->seconds = fmax(GTM__WINDOW_S, window->askers.total / per_s);
}

void gtm__window_age(struct gtm__window *window, double seconds)
{
    struct gtm__askers *askers = &window->askers;
    window->quiet_s += seconds;
    if (gtm__askers_count(askers) == 0 || window->quiet_s > GTM__WINDOW_MAX_S) {
        gtm__askers_fini(askers);
        window->seconds = fmin(window->seconds + seconds, GTM__WINDOW_MAX_S);
        window->lately = 0;
        return;
    }
    notice_rush(window);
    window->lately *= fmax(0, 1 - seconds / GTM__WINDOW_S);
    double shortest = (GTM__WINDOW_S - seconds) / window->seconds;
    double longest = (GTM__WINDOW_MAX_S - seconds) / window->seconds;
    double keep = fmin(fmax(GTM__WINDOW_ENOUGH / askers->total, shortest), longest);
    keep = fmax(0, fmin(1, keep));
    scale(askers, keep, FADED);
    window->seconds = window->seconds * keep + seconds;
    askers->thinned &= gtm__askers_count(askers) > GTM__WINDOW_ASKERS / 2;
}

bool gtm__window_add(struct gtm__window *window, const char *text, double questions)
{
    window->quiet_s = 0;
    window->lately += questions;
    return gtm__askers_add(&window->askers, text, questions);
}
