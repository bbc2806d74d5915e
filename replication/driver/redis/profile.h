/* SPDX-License-Identifier: Apache-2.0
 *
 * What clients would notice if another Redis became the master. Redis replicates neither settings,
 * users nor modules, so each agent publishes a profile of its server, and a replica's agent
 * compares its own with the master's. A profile is one line of words KEY=VALUE; keys that a reader
 * does not know are ignored, and a missing one is not compared. Pure; any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_REDIS_PROFILE_H
#define GTM_REPLICATION_DRIVER_REDIS_PROFILE_H

#include "replication/driver/redis/formats.h"

/* The arguments of the CONFIG GET that a profile needs. */
#define RD_PROFILE_SETTINGS                                                                      \
    "maxmemory maxmemory-policy databases maxclients proto-max-bulk-len notify-keyspace-events " \
    "client-output-buffer-limit appendonly appendfsync save port tls-port tls-auth-clients "     \
    "protected-mode"

/* What a profile is made from. All of it is borrowed. */
struct rd_profile_source {
    const struct rd_info *facts;
    const char *(*setting)(const void *ctx, const char *name); /* "" = there is none such */
    const void *ctx;
    const char *users;   /* ACL LIST, a line for each */
    const char *skipped; /* a user that is no client's; may be NULL */
    const char *salt;    /* the group's secret, so that no password can be guessed from a profile */
};
/* Writes the server's profile, or "" if that fails. With more users than fit, all are compared by
 * one digest. */
void rd_profile(const struct rd_profile_source *source, char out[REPL_PROFILE_BYTES]);
/* Adds the defects of a server with the profile `own` and that INFO, if it took over from one with
 * the profile `master`. Does nothing if either profile is "". */
void rd_compare_profiles(const char *own, const char *master, const struct rd_info *info,
                         struct repl_defects *defects);

#endif
