/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes a group's spec from its configuration. Pure.
 */
#include "gtm/failover/groups/groups_int.h"
#include "gtm/model/fate.h"
#include "gtm/model/totals.h"

#include <arpa/inet.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert(REPL_MEMBERS_MAX == GTM_AGENT_MEMBERS_MAX);

/* NULL: not given. */
static const char *find_option(const PQconninfoOption *options, const char *keyword)
{
    for (; options->keyword; options++)
        if (strcmp(options->keyword, keyword) == 0)
            return options->val && options->val[0] ? options->val : NULL;
    return NULL;
}

/* These three return what is wrong with the member, or NULL. */
static const char *parse_options(const PQconninfoOption *options, struct repl_member *ret)
{
    const char *host = find_option(options, "host"), *port = find_option(options, "port");
    char *end = NULL;
    long number = port ? strtol(port, &end, 10) : ret->port;
    if (!host || host[0] == '/' || host[0] == '@') /* no other member reaches a unix socket */
        host = find_option(options, "hostaddr");
    if (find_option(options, "password"))
        return "has a password in its dsn: take it out";
    if (host && strchr(host, ','))
        return "has several hosts in its dsn: name only its own";
    if (host && strlen(host) >= sizeof(ret->host))
        return "has a host in its dsn that is too long for a name: correct it";
    if ((end && *end) || number < 1 || number > UINT16_MAX)
        return "has a port in its dsn that is not 1 to 65535: correct it";
    if (host)
        snprintf(ret->host, sizeof(ret->host), "%s", host);
    ret->port = (uint16_t)number;
    return NULL;
}

static const char *parse_dsn(const char *dsn, struct repl_member *ret)
{
    if (strlen(dsn) >= sizeof(ret->dsn))
        return "has a dsn of more than 511 bytes: shorten it";
    /* libpq's own message is not used: it quotes the text, which may hold a password. */
    PQconninfoOption *options = PQconninfoParse(dsn, NULL);
    if (!options)
        return "has a dsn that libpq cannot read: write \"host=HOST port=PORT\" or "
               "postgresql://HOST:PORT";
    const char *wrong = parse_options(options, ret);
    PQconninfoFree(options);
    snprintf(ret->dsn, sizeof(ret->dsn), "%s", dsn);
    return wrong;
}

/* "HOST:PORT" with or without a scheme, which libpq reads under its own; or its keywords for those
 * two. */
static const char *parse_host_port(const char *dsn, const char *scheme, struct repl_member *ret)
{
    const char *after = strstr(dsn, "://");
    char uri[REPL_DSN_BYTES + 16];
    bool is_redis = scheme && strcmp(scheme, "redis") == 0;
    bool foreign = scheme && after &&
                   (dsn + strlen(scheme) != after || strncmp(dsn, scheme, strlen(scheme)) != 0);
    snprintf(uri, sizeof(uri), "%s%s",
             after || (dsn[0] && !strchr(dsn, '=')) ? "postgresql://" : "",
             after ? after + strlen("://") : dsn);
    if (strpbrk(dsn, "@?") || foreign || parse_dsn(uri, ret))
        return is_redis ? "has a dsn that is not redis://HOST:PORT, without user and password: "
                          "correct it"
                        : "needs a dsn that is HOST:PORT, without user and password: say where its "
                          "clients connect";
    ret->dsn[0] = '\0';
    return NULL;
}

static const char *add_member(const struct gtm__spec_source *source,
                              const struct gtm_member *member, struct repl_spec *spec)
{
    struct repl_member *m = &spec->members[spec->members_count++];
    snprintf(m->name, sizeof(m->name), "%s", member->name);
    snprintf(m->region, sizeof(m->region), "%s", source->intent->regions[member->region].name);
    m->async = member->async;
    m->delay_ms = member->delay_ms;
    m->log = member->holds == GTM_HOLDS_LOG;
    int was = source->in_use ? repl_member_find(source->old, m->name) : REPL_NOBODY;
    if (was >= 0 && source->old->members[was].log != m->log)
        return "cannot change what it holds: take that back, or give the new member another name "
               "and port";
    m->port = repl_traits(spec)->port;
    if (member->addresses_count > 0)
        inet_ntop(member->addresses[0].family == 4 ? AF_INET : AF_INET6, member->addresses[0].addr,
                  m->address, sizeof(m->address));
    memcpy(m->host, m->address, sizeof(m->address));
    const char *dsn = member->dsn ? member->dsn : "";
    const char *wrong = repl_traits(spec)->libpq
                            ? parse_dsn(dsn, m)
                            : parse_host_port(dsn, repl_traits(spec)->scheme, m);
    if (wrong)
        return wrong;
    if (!m->host[0])
        return "has no address: give it 'addresses', or a 'dsn' with a host";
    if (!m->address[0] && source->named)
        return "has no address that the database's names could answer: give it 'addresses'";
    uint8_t octets[16];
    if (!m->address[0] &&
        inet_pton(strchr(m->host, ':') ? AF_INET6 : AF_INET, m->host, octets) != 1)
        return "has only a host name, and its loss must be seen without DNS: give it 'addresses'";
    return NULL;
}

static int add_leaving(const struct gtm__spec_source *source, struct repl_spec *spec,
                       struct gtm_error *err)
{
    for (int i = 0; source->old && i < source->old->members_count; i++) {
        const struct repl_member *old = &source->old->members[i];
        if (!(source->in_use & repl_bit(i)) || repl_member_find(spec, old->name) != REPL_NOBODY)
            continue;
        if (spec->members_count == REPL_MEMBERS_MAX)
            return gtm_error_set(
                err, GTM_EINVAL,
                "with %s, which is still in use, it has more than %d members: remove old ones with "
                "one gtmctl apply FILE, and add new ones with the next",
                old->name, REPL_MEMBERS_MAX);
        struct repl_member *m = &spec->members[spec->members_count++];
        *m = *old;
        m->leaving = true;
    }
    return GTM_OK;
}

/* One server under two names would be told to follow itself, or be counted as two voters. */
static int check_servers(const struct repl_spec *spec, struct gtm_error *err)
{
    for (const struct repl_member *b = spec->members; b < spec->members + spec->members_count; b++)
        for (const struct repl_member *a = spec->members; a < b; a++)
            if (a->port == b->port && strcmp(a->host, b->host) == 0)
                return gtm_error_set(
                    err, GTM_EINVAL, "%s and %s have the same host and port: %s", a->name, b->name,
                    b->leaving
                        ? "to rename a member, remove it with one gtmctl apply FILE, and add it "
                          "once it has left"
                        : "give each its own in its dsn, then gtmctl apply FILE");
    return GTM_OK;
}

static void set_successors(const struct gtm__spec_source *source, struct repl_spec *spec)
{
    const struct gtm_group *group = source->group;
    uint32_t in[GTM_REGIONS_MAX] = {0}, paired[GTM_REGIONS_MAX] = {0}, all = 0;
    for (int i = 0; i < spec->members_count; i++) {
        int region = gtm_intent_region(source->intent, spec->members[i].region);
        all |= repl_bit(i);
        if (region >= 0)
            in[region] |= repl_bit(i);
    }
    for (size_t p = 0; p < group->pairs_count; p++) {
        paired[group->pairs[p][0]] |= in[group->pairs[p][1]];
        paired[group->pairs[p][1]] |= in[group->pairs[p][0]];
    }
    for (int i = 0; i < spec->members_count; i++) {
        /* No pair can name a region that is no longer configured, and a primary must get out of
         * it. */
        int region = gtm_intent_region(source->intent, spec->members[i].region);
        uint32_t set = group->has_pairs && region >= 0 ? in[region] | paired[region] : all;
        spec->members[i].successors = set & ~repl_bit(i);
    }
}

/* Returns the other configured members whose regions have the same value for the key as this
 * member's; none if all have. */
static uint32_t same_domain_members(const struct gtm__spec_source *source, size_t member,
                                    const char *key)
{
    const struct gtm_region *regions = source->intent->regions;
    const struct gtm_member *members = source->group->members;
    uint32_t set = 0;
    for (size_t i = 0; i < source->group->members_count; i++)
        if (gtm_fate_shared(&regions[members[member].region], &regions[members[i].region], key))
            set |= repl_bit((int)i);
    return repl_count(set) == source->group->members_count ? 0 : set & ~repl_bit((int)member);
}

/* The configured members come first in a spec, in their order. */
static void set_shared_domains(const struct gtm__spec_source *source, struct repl_spec *spec)
{
    size_t count = gtm_fates_named(source->intent) ? source->group->members_count : 0;
    for (size_t i = 0; i < (size_t)spec->members_count; i++)
        spec->members[i].kin = i < count ? same_domain_members(source, i, GTM_FATE_REGION) : 0;
    for (size_t i = 0; i < count; i++) {
        const struct gtm_fate *domains =
            source->intent->regions[source->group->members[i].region].fate;
        for (size_t w = 0; domains && w < domains->count; w++)
            spec->members[i].kin |= same_domain_members(source, i, domains->words[w].key);
    }
}

/* An asynchronous group has no voters that could renew the write lease. With a minimum of replicas
 * to write, any standby can. */
static enum repl_store_loss store_loss_mode(const struct gtm_group *group, bool has_min_replicas)
{
    if (group->on_store_loss == GTM_STORE_LOSS_FENCE)
        return REPL_FENCE;
    return group->on_store_loss == GTM_STORE_LOSS_PROMISE && (group->acks || has_min_replicas)
               ? REPL_PROMISE
               : REPL_KEEP;
}

static int check_driver(const struct gtm__spec_source *source, const struct repl_spec *spec,
                        struct gtm_error *err)
{
    if (spec->driver == REPL_KINDS)
        return gtm_error_set(err, GTM_EINVAL, "no agent runs database clusters with driver: %s",
                             gtm_group_driver_words[source->group->driver]);
    if (repl_traits(spec)->in_memory && spec->acks)
        return gtm_error_set(err, GTM_EINVAL,
                             "%s acknowledges a write before any standby has it, so it cannot be "
                             "synchronous: write mode: asynchronous, bound the loss by "
                             "on_store_loss: promise and targets.rpo, then gtmctl apply FILE",
                             repl_traits(spec)->product);
    if (repl_traits(spec)->managed && spec->acks)
        return gtm_error_set(
            err, GTM_EINVAL,
            "with driver: %s gtm cannot make a write wait for a standby, so the database cannot be "
            "synchronous: write mode: asynchronous, then gtmctl apply FILE",
            repl_kind_names[spec->driver]);
    if (repl_traits(spec)->one_ack && spec->acks > 1)
        return gtm_error_set(err, GTM_EINVAL,
                             "%s lets a commit wait for only one standby: write sync: {acks: 1}, "
                             "then gtmctl apply FILE",
                             repl_traits(spec)->product);
    if (source->in_use && source->old->driver != spec->driver)
        return gtm_error_set(err, GTM_EINVAL,
                             "it runs with driver: %s, which cannot change: remove the database "
                             "cluster with one gtmctl apply FILE, and bring it back with the next",
                             repl_kind_names[source->old->driver]);
    return GTM_OK;
}

int gtm_groups__make_spec(const struct gtm__spec_source *source, struct repl_spec *ret,
                          struct gtm_error *err)
{
    const struct gtm_group *group = source->group;
    *ret =
        (struct repl_spec){.driver = repl_kind_find(gtm_group_driver_words[group->driver]),
                           .acks = group->acks,
                           .go_on_alone = group->when_no_voter == GTM_NO_VOTER_CONTINUE,
                           .automatic = group->failover_mode == GTM_FAILOVER_AUTO,
                           .asks = group->failover_mode != GTM_FAILOVER_MANUAL,
                           .prefers_region = group->prefer == GTM_PREFER_SAME_REGION,
                           .asks_to_leave = group->other_regions == GTM_OTHER_REGIONS_APPROVE,
                           .local_voters = group->standbys == GTM_STANDBYS_SAME_REGION,
                           .switches_on_shutdown = group->on_shutdown == GTM_ON_SHUTDOWN_SWITCHOVER,
                           .rpo_ms = group->rpo_ms,
                           .cooldown_ms = group->cooldown_ms,
                           .after_ms = (uint32_t)group->after_ms,
                           .recovery_timeout_ms = (uint32_t)group->recovery_timeout_ms,
                           .busy_timeout_ms = (uint32_t)group->busy_timeout_ms,
                           .commit_timeout_ms = (uint32_t)group->commit_timeout_ms,
                           .slow_commit_ms = (uint32_t)group->slow_commit_ms,
                           .vantages = (unsigned)source->intent->vantages_count};
    snprintf(ret->name, sizeof(ret->name), "%s", group->name);
    int rc = check_driver(source, ret, err);
    if (rc)
        return rc;
    /* A managed member may be several hosts, whose own manager replaces one that shuts down. The
     * field is separate, or we and a controller of GTM_LEVEL_PREVIOUS would rewrite the spec in
     * turn. */
    ret->switches_by_default = !group->has_on_shutdown && !repl_traits(ret)->managed;
    ret->on_store_loss = store_loss_mode(group, repl_traits(ret)->has_min_replicas);
    ret->strict = group->strict || (!group->acks && ret->on_store_loss != REPL_PROMISE);
    if (group->members_count > REPL_MEMBERS_MAX)
        return gtm_error_set(
            err, GTM_EINVAL,
            "it has %zu members, and gtm runs at most %d: remove some, then gtmctl apply FILE",
            group->members_count, REPL_MEMBERS_MAX);
    for (size_t i = 0; i < group->members_count; i++) {
        const struct gtm_member *member = &group->members[i];
        const char *wrong = add_member(source, member, ret);
        if (wrong)
            return gtm_error_set(err, GTM_EINVAL, "member %s (line %u) %s, then gtmctl apply FILE",
                                 member->name, member->pos.line, wrong);
    }
    rc = add_leaving(source, ret, err);
    set_successors(source, ret);
    set_shared_domains(source, ret);
    return rc ? rc : check_servers(ret, err);
}
