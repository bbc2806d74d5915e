/* SPDX-License-Identifier: Apache-2.0
 *
 * Whom the names of replicated groups answer. The publisher is told by name, of groups and of
 * members, and keeps that through every install; addresses are those of the intent in force.
 * Control thread.
 */
#ifndef GTM_TRAFFIC_PUBLISH_GROUP_NAMES_H
#define GTM_TRAFFIC_PUBLISH_GROUP_NAMES_H

#include "gtm/traffic/publish/publisher.h"
#include "replication/core/group.h"

struct gtm_group_names {
    int64_t epoch;
    bool moving;                   /* no TTL above 1 s */
    char writer[REPL_NAME_BYTES];  /* "" = nobody */
    char address[REPL_NAME_BYTES]; /* the writer's, for when the intent has none; "" = none */
    char writing[REPL_NAME_BYTES]; /* for proxies, as in struct repl_names; "" = nobody */
    const char *why;               /* of nobody, after the group's name: "is not founded"; static */
    char last_writer[REPL_NAME_BYTES]; /* the publisher's: the last that was not nobody */
    size_t standbys_count;
    struct {
        char name[REPL_NAME_BYTES];
        uint32_t lag_ms;
    } standbys[REPL_MEMBERS_MAX];
};

/* Copies names; NULL: nothing is known of the group any more. Answers follow with the next flip or
 * install. GTM_ENOMEM: all is as before. */
int gtm_publisher_group(struct gtm_publisher *pub, const char *group,
                        const struct gtm_group_names *names) GTM_MUST_CHECK;
/* The member that proxies should write to, which may be ahead of the writer's DNS name; "" =
 * nobody. Borrowed until the next gtm_publisher_group. */
const char *gtm_publisher_writer(const struct gtm_publisher *pub, const char *group);
/* Does a name of the installed intent lead to that group? */
bool gtm_publisher_names_group(const struct gtm_publisher *pub, const char *group);

#endif
