/* SPDX-License-Identifier: Apache-2.0
 *
 * See module.h.
 */
#include "gtm/coord/module.h"

#include "gtm/base/assert.h"

static const struct gtm_module_entry *end(const struct gtm_modules *modules)
{
    return modules->entries + modules->count;
}

bool gtm_modules_add(struct gtm_modules *modules, const struct gtm_module *module, void *self)
{
    gtm_invariant(modules->count < GTM_MODULES_MAX, "GTM_MODULES_MAX covers all modules");
    if (self)
        modules->entries[modules->count++] = (struct gtm_module_entry){module, self};
    return self != NULL;
}

void *gtm_modules_find(const struct gtm_modules *modules, const struct gtm_module *module)
{
    for (size_t i = 0; modules && i < modules->count; i++)
        if (modules->entries[i].module == module)
            return modules->entries[i].self;
    return NULL;
}

void gtm_modules_second(const struct gtm_modules *modules)
{
    for (const struct gtm_module_entry *e = modules->entries; e < end(modules); e++)
        if (e->self && e->module->second)
            e->module->second(e->self);
}

void gtm_modules_installed(const struct gtm_modules *modules)
{
    for (const struct gtm_module_entry *e = modules->entries; e < end(modules); e++)
        if (e->self && e->module->installed)
            e->module->installed(e->self);
}

void gtm_modules_problems(const struct gtm_modules *modules, struct gtm_problem_list *list)
{
    for (const struct gtm_module_entry *e = modules->entries; e < end(modules); e++)
        if (e->self && e->module->problems)
            e->module->problems(e->self, list);
}

void gtm_modules_problems_own(const struct gtm_modules *modules, struct gtm_problem_list *list)
{
    for (const struct gtm_module_entry *e = modules->entries; e < end(modules); e++)
        if (e->self && e->module->problems_own)
            e->module->problems_own(e->self, list);
}

void gtm_modules_metrics(const struct gtm_modules *modules, struct gtm_metrics *m)
{
    for (const struct gtm_module_entry *e = modules->entries; e < end(modules); e++)
        if (e->self && e->module->metrics)
            e->module->metrics(e->self, m);
}

void gtm_modules_stop(struct gtm_modules *modules)
{
    for (size_t i = modules->count; i > 0; i--) {
        struct gtm_module_entry *e = &modules->entries[i - 1];
        if (e->self && e->module->stop)
            e->module->stop(e->self);
        if (!e->module->free)
            e->self = NULL;
    }
}

void gtm_modules_free(struct gtm_modules *modules)
{
    for (; modules->count > 0; modules->count--) {
        const struct gtm_module_entry *e = &modules->entries[modules->count - 1];
        if (e->self && e->module->free)
            e->module->free(e->self);
    }
}
