/* SPDX-License-Identifier: Apache-2.0
 *
 * Texts that a server's owner has written: connection strings, a setting's value, files of
 * variables. libpq cannot read the first for us, since the server's may know more options than the
 * agent's. Any input is safe. Pure, any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_CONNINFO_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_CONNINFO_H

#include "replication/driver/postgresql/formats.h"

struct pg_option {
    char key[32], value[PG_PATH_BYTES]; /* what is longer is cut */
};
/* Reads "key=value" at *at and moves on; words without "=" are passed over. False: the end. */
bool pg_option_next(const char **at, struct pg_option *ret);
/* The last of that key. False: there is none, and the value is "". */
bool pg_option_get(const char *text, const char *key, struct pg_option *ret);
void pg_option_add(struct gtm_buf *out, const char *key, const char *value);
/* Appends a connection string as keys and values, also if it is a URI. */
void pg_options_add(struct gtm_buf *out, const char *conninfo);

/* The options that are kept are those of TLS, GSSAPI, time-outs, `options` and `user`. They say
 * nothing of where to connect, and none is a secret. */
bool pg_option_is_kept(const char *key);
enum pg_merging {
    PG_REPLACE,   /* `over` wins */
    PG_NO_WEAKER, /* the same, but not with a weaker sslmode, channel_binding or gssencmode */
    PG_BORROW     /* the same, and a weaker mode than libpq's default is not taken from `base` */
};
/* Replaces `out` by the kept options of both, without those that are libpq's defaults. */
void pg_options_merge(const char *base, const char *over, enum pg_merging how, struct gtm_buf *out);
/* Has `a` a weaker mode than `b`, or no client certificate where `b` has one? */
bool pg_options_weaker(const char *a, const char *b);

/* What the last line for that name in a configuration file sets. False: there is none. */
bool pg_conf_value(const char *text, const char *name, char *out, size_t bytes);

/* Lines of NAME=value, as Debian's file `environment` and systemd's EnvironmentFile have them.
 * Appends each as "NAME=value" with a NUL; other lines are passed over. */
void pg_parse_variables(const char *text, struct gtm_buf *out);

#endif
