/* SPDX-License-Identifier: Apache-2.0
 *
 * db proxy: the facts that proxy_facts.c gathers, and the plan that proxy_plan.c makes of them. A
 * proxy is the instance GROUP.POOLING. Its agent writes its configuration, so the command writes
 * only that agent's file. Texts belong to the plan. One thread.
 */
#ifndef GTM_CTL_SETUP_PROXY_INT_H
#define GTM_CTL_SETUP_PROXY_INT_H

#include "gtm/ctl/setup/host_int.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/group.h"

#define SETUP_PROXY_DATA        "/var/lib/gtm-proxy"
#define SETUP_PROXY_TLS         "/etc/gtm-proxy" /* the units hide SETUP_ETC from the proxies */
#define SETUP_PROXY_SELF_SIGNED SETUP_PROXY_TLS "/self-signed" /* the rest is the owner's */

/* What etcd has of the group. */
struct setup_group {
    const char *error; /* why etcd has not answered, or NULL */
    bool exists;
    struct repl_spec spec;
    int primary;                       /* REPL_NOBODY unless the group is ACTIVE */
    struct repl_pooler_report report;  /* this proxy's; at_ms is 0 without one */
    unsigned pooled;                   /* connections that the other proxies may open to a member */
    unsigned limits[REPL_MEMBERS_MAX]; /* how many ordinary clients each takes; 0 = unknown */
};

struct setup_proxy_facts {
    bool has_proxy_key; /* in its key file, beside which a rotation may have put another */
    const struct setup_proxy_args *args;
    const struct setup_join_file *file;
    bool transaction;
    const char *pooling, *program, *address, *instance, *name, *path, *agent_unit, *proxy_unit;
    const char *etcd; /* the URL of the member that was asked */
    struct setup_group group;
    const char *text;                       /* of the file `path`, or NULL */
    bool has_data, has_others, has_sibling; /* the last: this group's proxy of the other kind */
    struct setup_unit agent, proxy;
    const char *version;    /* as the program prints it; NULL: it is missing */
    unsigned ports[2];      /* for writers and for readers; 0 = none */
    int port_errors[2];     /* an errno */
    uint32_t unreachable;   /* members */
    const char *cert, *key; /* a new self-signed pair, if one is needed */
};

/* Checks the arguments, and fills in the names. False after a refusal. Pure. */
bool setup__name_proxy(struct setup_plan *plan, struct setup_proxy_facts *facts);
/* The address at which clients find it. Pure. */
const char *setup__proxy_address(const struct setup_proxy_facts *facts);
void setup__plan_proxy(struct setup_plan *plan, const struct setup_proxy_facts *facts);

/* One try at a step that concerns a proxy's report. NULL if its goal is reached. Blocks. */
const char *setup__proxy_step(struct setup_plan *plan, const struct setup_step *step,
                              int64_t began_ms);

#endif
