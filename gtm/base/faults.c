/* SPDX-License-Identifier: Apache-2.0
 *
 * See faults.h.
 */
#include "gtm/base/faults.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"

#include <string.h>

struct item {
    struct gtm_fault fault; /* each text is owned */
    bool old;               /* not set again in this round */
};

struct gtm_faults {
    const struct gtm_clock *clock;
    struct item *items;
    size_t count, cap;
};

static void fini(struct gtm_fault *fault)
{
    const char *const texts[] = {fault->name, fault->subject, fault->detail, fault->hint};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        gtm_free((void *)(uintptr_t)texts[i]);
}

static struct item *find(const struct gtm_faults *faults, const char *name, const char *subject)
{
    for (size_t i = 0; i < faults->count; i++)
        if (strcmp(faults->items[i].fault.name, name) == 0 &&
            strcmp(faults->items[i].fault.subject, subject) == 0)
            return &faults->items[i];
    return NULL;
}

struct gtm_faults *gtm_faults_new(const struct gtm_clock *clock)
{
    struct gtm_faults *faults = gtm_calloc(1, sizeof(*faults));
    if (faults)
        faults->clock = clock;
    return faults;
}

void gtm_faults_free(struct gtm_faults *faults)
{
    if (!faults)
        return;
    for (size_t i = 0; i < faults->count; i++)
        fini(&faults->items[i].fault);
    gtm_free(faults->items);
    gtm_free(faults);
}

/* In the place of old (may be NULL) or as a new one. False: no room. */
static bool put(struct gtm_faults *faults, struct item *old, const struct gtm_fault *copy)
{
    if (!copy->name || !copy->subject || !copy->detail || !copy->hint)
        return false;
    if (old) {
        fini(&old->fault);
    } else {
        if (faults->count >= GTM_FAULTS_MAX ||
            GTM_GROW(faults->items, faults->cap, faults->count + 1) != GTM_OK)
            return false;
        old = &faults->items[faults->count++];
    }
    *old = (struct item){.fault = *copy};
    return true;
}

void gtm_faults_set(struct gtm_faults *faults, const struct gtm_fault *fault)
{
    struct item *old = find(faults, fault->name, fault->subject);
    if (old)
        old->old = false;
    if (old && strcmp(old->fault.detail, fault->detail) == 0)
        return;
    gtm_log(GTM_LOG_ERROR, "fault", fault->detail, gtm_kv_str("name", fault->name),
            gtm_kv_str("subject", fault->subject), gtm_kv_str("hint", fault->hint));
    struct gtm_fault copy = {gtm_strdup(fault->name), gtm_strdup(fault->subject),
                             gtm_strdup(fault->detail), gtm_strdup(fault->hint),
                             old ? old->fault.since_ms : gtm_wall_ms(faults->clock)};
    if (!put(faults, old, &copy))
        fini(&copy); /* it is in the log */
}

/* subject NULL: any. */
static void clear(struct gtm_faults *faults, const char *name, const char *subject, bool only_old)
{
    size_t kept = 0;
    for (size_t i = 0; i < faults->count; i++) {
        const struct gtm_fault *fault = &faults->items[i].fault;
        if (strcmp(fault->name, name) != 0 || (subject && strcmp(fault->subject, subject) != 0) ||
            (only_old && !faults->items[i].old)) {
            faults->items[kept++] = faults->items[i];
            continue;
        }
        gtm_log(GTM_LOG_INFO, "fault", "mended", gtm_kv_str("name", fault->name),
                gtm_kv_str("subject", fault->subject));
        fini(&faults->items[i].fault);
    }
    faults->count = kept;
}

void gtm_faults_clear(struct gtm_faults *faults, const char *name, const char *subject)
{
    clear(faults, name, subject, false);
}

void gtm_faults_begin(struct gtm_faults *faults, const char *name)
{
    for (size_t i = 0; i < faults->count; i++)
        faults->items[i].old |= strcmp(faults->items[i].fault.name, name) == 0;
}

void gtm_faults_end(struct gtm_faults *faults, const char *name)
{
    clear(faults, name, NULL, true);
}

const struct gtm_fault *gtm_faults_at(const struct gtm_faults *faults, size_t i)
{
    return i < faults->count ? &faults->items[i].fault : NULL;
}

void gtm_faults_problems(const struct gtm_faults *faults, struct gtm_problem_list *list)
{
    const struct gtm_fault *fault;
    for (size_t i = 0; (fault = gtm_faults_at(faults, i)) != NULL; i++)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, fault->name, fault->subject,
                                              fault->hint, fault->since_ms},
                        "%s", fault->detail);
}
