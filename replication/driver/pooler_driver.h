/* SPDX-License-Identifier: Apache-2.0
 *
 * The contract between an agent and the driver of a connection pooler or proxy on its host. The
 * driver inspects the pooler and carries out actions. It decides nothing
 * (replication/core/clients/pooler.h does). Calls block, each for a few seconds at most, and come
 * from one thread at a time. An action may be repeated, and the agent may die at any point of it.
 *
 * The owner's pgbouncer is controlled through its console, and through a file that its
 * configuration includes. That file has the lines of the group's databases, and the driver changes
 * only their `host` and `port`.
 */
#ifndef GTM_REPLICATION_DRIVER_POOLER_DRIVER_H
#define GTM_REPLICATION_DRIVER_POOLER_DRIVER_H

#include "gtm/base/buf.h"
#include "gtm/base/err.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/clients/proxy.h"

/* Where a proxy that gtm has set up is to send its clients. */
struct repl_proxy_target {
    const struct repl_spec *spec; /* may be NULL unless the route is known */
    struct repl_route route;
    const char *logins; /* for transaction pooling (postgresql/logins.h); NULL = as before */
    /* Unless it is 0, a driver that can log in tests the writers' way, once for each number. */
    unsigned test;
};

struct gtm_node_proxy;
struct repl_pooler_driver;
/* `member` is the primary, to which clients are to go. If none is known it is REPL_NOBODY, and spec
 * may be NULL. Each call returns 0, or a code with err, which says what to do. */
struct repl_pooler_ops {
    /* Fills *ret with what is known of the pooler, also after an error. */
    int (*inspect)(struct repl_pooler_driver *driver, const struct repl_spec *spec, int member,
                   struct repl_pooler *ret, struct gtm_error *err);
    int (*act)(struct repl_pooler_driver *driver, const struct repl_spec *spec, int member,
               enum repl_pooler_action action, struct gtm_error *err);
    void (*close)(struct repl_pooler_driver *driver); /* frees it; held clients go on */
    /* A proxy that gtm has set up has this instead of `inspect` and `act`. It brings the proxy and
     * its files to the target, also if only one of them can be reached, and then fills *ret. */
    int (*route)(struct repl_pooler_driver *driver, const struct repl_proxy_target *target,
                 struct repl_pooler *ret, struct gtm_error *err);
};
struct repl_pooler_driver {
    const struct repl_pooler_ops *ops;
    bool primary_has_tls; /* the agent sets it before each inspection */
};

/* What these point to must outlive the driver. */
struct repl_pooler_opts {
    const char *file; /* the configuration file that the driver writes */
    const char *dsn;  /* of the console; default: port 6432 on the unix socket, user pgbouncer */
    const char *pause_file;             /* exists while the driver holds the clients back */
    const struct gtm_node_proxy *proxy; /* with it, the whole folder of `file` is the driver's */
};
/* Each returns a new driver for ops->close, or NULL without memory. None touches the pooler or the
 * disk. repl_pooler_open chooses among the others by opts->proxy. */
struct repl_pooler_driver *repl_pooler_open(const struct repl_pooler_opts *opts);
struct repl_pooler_driver *repl_pgbouncer_open(const struct repl_pooler_opts *opts);
struct repl_pooler_driver *repl_pgbouncer_proxy_open(const struct repl_pooler_opts *opts);
struct repl_pooler_driver *repl_haproxy_open(const struct repl_pooler_opts *opts);

/* Returns the member of `readers` that gets a proxy's new readers; REPL_NOBODY if the set is empty.
 * All get one member, because a request to cancel a query comes over a new connection. It stays
 * `current` if it can. Proxies spread over the standbys by their names. */
int repl_proxy_choose_reader(const struct repl_pooler_opts *opts, uint32_t readers, int current);
/* Finds out whether the primary would let a proxy's client begin a login. Zero it first. */
struct repl_proxy_probe {
    uint64_t began_ms; /* of the last try */
    int fd;
    bool open, sent, passed;
    bool direct; /* the next try goes past the proxy */
    size_t len;
    char reply[256], why[REPL_TEXT_BYTES]; /* the latter: why it has not passed */
};
/* Advances it without waiting, and returns `passed`. After a failure it tries once a second. */
bool repl_proxy_probe(struct repl_proxy_probe *probe, const struct gtm_node_proxy *proxy,
                      const struct repl_spec *spec, int primary, uint64_t now_ms);
/* Closes its connection, and zeroes it. */
void repl_proxy_probe_reset(struct repl_proxy_probe *probe);
/* Sets `out` to the address from which this host connects to the member, or to "". */
void repl_proxy_source_address(const struct repl_member *member, char out[REPL_NAME_BYTES]);
/* Replaces the file with `text` if it differs, and then sets *changed, unless that is NULL. Always
 * empties `text`. */
int repl_proxy_write(const char *path, struct gtm_buf *text, bool *changed, struct gtm_error *err);

/* --- pgbouncer's included file (postgresql/pgbouncer_file.c); pure --- */

#define REPL_POOLED_BYTES_MAX     65536u
#define REPL_POOLED_DATABASES_MAX 64
/* The names of the databases in that file. */
struct repl_pooled {
    size_t count;
    char names[REPL_POOLED_DATABASES_MAX][REPL_NAME_BYTES];
};
/* Lists the databases of the file's clean text in *ret, and appends the text to `out` with that
 * host and port in each of their lines. Returns GTM_OK, GTM_EPARSE or GTM_ELIMIT. err names the
 * line, but does not quote it, since it may have a password. */
int repl_pgbouncer_retarget(const char *text, const char *host, unsigned port,
                            struct repl_pooled *ret, struct gtm_buf *out,
                            struct gtm_error *err) GTM_MUST_CHECK;

#endif
