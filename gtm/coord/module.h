/* SPDX-License-Identifier: Apache-2.0
 *
 * How a module plugs into gtmd. The daemon gives every module the same host, and the module gives
 * the daemon a table of hooks. gtm/daemon/modules.c makes the modules and adds them to one list,
 * and the daemon runs each hook over that list. Everything here belongs to the control thread.
 *
 * A module NAME has a `struct gtm_NAME`, a constructor `gtm_NAME_new(host, opts)` that returns NULL
 * when memory runs out, and a table `gtm_NAME_module`.
 */
#ifndef GTM_COORD_MODULE_H
#define GTM_COORD_MODULE_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/coord/leader.h"

#define GTM_MODULES_MAX 48

struct gtm_events;
struct gtm_in_force;
struct gtm_modules;

/* What every module is given. Modules borrow it, and it outlives them. */
struct gtm_host {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;  /* this machine's */
    const struct gtm_clock *common; /* the same, but with the time of day that most nodes have */
    const struct gtm_in_force *now; /* the active configuration */
    struct gtm_store *store;        /* must not be used in the hook `free` */
    struct gtm_events *events;
    const struct gtm_modules *modules; /* to find a module that is made later; may be NULL */
    struct gtm_lead lead;
    bool in_cluster;
    /* False while the node starts, stops or hands over: a module then writes nothing. */
    bool (*serves)(void *ctx);
    /* True when the time of day of `common` is good enough for schedules and expiry. */
    bool (*knows_the_time)(void *ctx);
    void *ctx;
};

/* A module's hooks; each may be NULL. `self` is what the module's constructor returned. */
struct gtm_module {
    void (*second)(void *self);    /* once a second while the node serves */
    void (*installed)(void *self); /* another configuration or node file has become active */
    void (*problems)(void *self, struct gtm_problem_list *list);     /* that all nodes see alike */
    void (*problems_own)(void *self, struct gtm_problem_list *list); /* that only this node sees */
    void (*metrics)(void *self, struct gtm_metrics *m);
    /* Runs before the store is closed. A module without the hook `free` is gone afterwards. */
    void (*stop)(void *self);
    /* Runs after the store was closed, when all commits have been answered. */
    void (*free)(void *self);
};

/* The modules of a node; all zero is an empty list. */
struct gtm_modules {
    struct gtm_module_entry {
        const struct gtm_module *module;
        void *self; /* NULL once the module is gone */
    } entries[GTM_MODULES_MAX];
    size_t count;
};

/* Appends a module. Returns false, and adds nothing, if self is NULL. */
bool gtm_modules_add(struct gtm_modules *modules, const struct gtm_module *module, void *self);

/* Returns NULL if this node does not have the module, or no longer has it. modules may be NULL. */
void *gtm_modules_find(const struct gtm_modules *modules, const struct gtm_module *module);
/* The same with its type, for a pointer to a host or to another struct that has `modules`:
 * GTM_MODULE(host, drills) is a `struct gtm_drills *`. */
#define GTM_MODULE(owner, name) \
    ((struct gtm_##name *)gtm_modules_find((owner)->modules, &gtm_##name##_module))

/* These run a hook of every module, in the order in which the modules were added. */
void gtm_modules_second(const struct gtm_modules *modules);
void gtm_modules_installed(const struct gtm_modules *modules);
void gtm_modules_problems(const struct gtm_modules *modules, struct gtm_problem_list *list);
void gtm_modules_problems_own(const struct gtm_modules *modules, struct gtm_problem_list *list);
void gtm_modules_metrics(const struct gtm_modules *modules, struct gtm_metrics *m);
/* These go in reverse order, so that a module ends before those that it was given. */
void gtm_modules_stop(struct gtm_modules *modules);
void gtm_modules_free(struct gtm_modules *modules);

#endif
