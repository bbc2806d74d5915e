/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses texts that a server's owner has written: connection strings, a setting's value, and files
 * of variables. libpq cannot parse the first for us, since the server's libpq may know more options
 * than the agent's. Any input is safe. Pure, any thread. The caller owns the buffers, and checks
 * their `failed`.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_CONNINFO_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_CONNINFO_H

#include "replication/driver/postgresql/formats.h"

/* One option of a connection string. */
struct pg_option {
    char key[32], value[PG_PATH_BYTES]; /* what is longer is cut */
};
/* Reads "key=value" at *at and advances it, skipping words without "=". Returns false at the
 * end. */
bool pg_option_next(const char **at, struct pg_option *ret);
/* Finds the last option with that key in `text` (may be NULL). If none: false, and the value "". */
bool pg_option_get(const char *text, const char *key, struct pg_option *ret);
/* Appends one option, quoted as needed. */
void pg_option_add(struct gtm_buf *out, const char *key, const char *value);
/* Appends a connection string as keys and values, also if it is a URI. */
void pg_options_add(struct gtm_buf *out, const char *conninfo);

/* Whether gtm carries this option over to its own connections: those of TLS, GSSAPI, time-outs,
 * `options` and `user`. They say nothing of where to connect, and none is a secret. */
bool pg_option_is_kept(const char *key);
/* How pg_options_merge decides between two values. */
enum pg_merging {
    PG_REPLACE,   /* `over` wins */
    PG_NO_WEAKER, /* the same, but not with a weaker sslmode, channel_binding or gssencmode */
    PG_BORROW     /* the same, and a weaker mode than libpq's default is not taken from `base` */
};
/* Replaces `out` by the kept options of both, without libpq's defaults. Either may lie in `out`. */
void pg_options_merge(const char *base, const char *over, enum pg_merging how, struct gtm_buf *out);
/* Whether `a` has a weaker mode than `b`, or no client certificate where `b` has one. */
bool pg_options_are_weaker(const char *a, const char *b);

/* Copies the value of the last line of a configuration file that sets `name`. False: none does. */
bool pg_conf_value(const char *text, const char *name, char *out, size_t bytes);

/* Parses lines of NAME=value, as in Debian's file `environment` and systemd's EnvironmentFile.
 * Appends each as "NAME=value" with a NUL, and skips other lines. */
void pg_parse_variables(const char *text, struct gtm_buf *out);

#endif
