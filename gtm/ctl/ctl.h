/* SPDX-License-Identifier: Apache-2.0
 *
 * What every command of gtmctl shares: exit codes and the options given. One thread. Standard
 * output carries data only; notes, questions and warnings go to standard error.
 */
#ifndef GTM_CTL_CTL_H
#define GTM_CTL_CTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Exit codes that scripts may rely on (gtmctl(1), EXIT STATUS). */
enum ctl_exit {
    CTL_OK = 0,
    CTL_FAILED = 1,
    CTL_USAGE = 2,
    CTL_UNREACHABLE = 3,
    CTL_NOT_FOUND = 4,
    CTL_BLOCKED = 5,
    CTL_CONFLICT = 6,
    CTL_RUNNING = 7,
    CTL_DIFFERENCES = 8,
    CTL_DEGRADED = 9,
    CTL_DENIED = 10
};

/* The last two only with the group ctl_opt_paper. */
enum ctl_output { CTL_TABLE = 0, CTL_WIDE, CTL_JSON, CTL_YAML, CTL_MARKDOWN, CTL_HTML };

#define CTL_ARGS_MAX       8
#define CTL_NO_REV         UINT64_MAX
#define CTL_DEFAULT_SOCKET "/run/gtm/gtmd.sock"

struct ctl_client;
struct ctl_login;
struct ctl_reach;
struct gtm_contexts;
struct ctl_command;

/* The values of an option that may be repeated. */
#define CTL_TEXTS_MAX 16
struct ctl_texts {
    const char *items[CTL_TEXTS_MAX];
    size_t count;
};

/* One run of the program. Texts are borrowed from the command line. */
struct ctl {
    const struct ctl_command *command;
    int argc; /* arguments behind noun and verb */
    const char *argv[CTL_ARGS_MAX];

    const char *socket;            /* where gtmd listens, or NULL: then server is set (where.h) */
    const char *config;            /* node file that names the socket, or NULL */
    const char *server;            /* HOST:PORT over mutual TLS, or NULL */
    const char *ca, *cert, *key;   /* files for it */
    const char *node;              /* the name that the server must have; NULL = any node */
    const char *context;           /* named on the command line, or NULL */
    struct gtm_contexts *contexts; /* where they came from, or NULL */
    char *domains[2];              /* arguments with letters beyond ASCII, as DNS has them */
    char *socket_own;              /* the socket's path when it came from the node file */
    struct ctl_client *client;     /* made by the first request */
    struct ctl_reach *reach;       /* NULL: no other node may be asked */
    struct ctl_login *login;       /* of a context without a certificate, or NULL */
    bool renewing;                 /* the certificate in use, so its expiry needs no warning */
    bool repeatable;    /* the next requests do no harm if they arrive twice (client.h) */
    uint64_t waited_ms; /* how long their refusals and the pauses after them have taken */

    enum ctl_output output;
    bool output_given, no_headers, no_colour, colour;
    bool allow_mass_delete, allow_signed, standalone, keep, now;
    bool browser, device; /* how to log in */
    const char *dir;      /* where files are written to */
    /* Of an intent that was sent: its file and folder here. The answer calls it cluster.yaml. */
    const char *sent_file, *sent_dir;
    uint64_t to, rev;    /* revisions of the intent; 0 = not given */
    uint64_t expect_rev; /* CTL_NO_REV = not given; 0 = before the first */
    bool yes, dry_run, wait, verbose, exit_code, follow, up, down, clear, force;
    const char *reason, *client_address, *resolver, *file, *origin, *pool, *name, *text, *load,
        *connections;
    const char *rules, *steps, *from, *acknowledge, *plan;
    const char *region;
    const char *target; /* a member or a region */
    bool accept_loss, no_wait, graph, timeout_given;
    const char *min; /* replicas, as it was written */
    bool max;
    bool link, emergency;
    struct {
        bool wait, skip_unmeasured;
        const char *max_rate;
        uint64_t for_ms;
    } empty;
    struct {
        const char *regions, *types, *out;
        bool skip_zero;
    } catalog;
    struct {
        const char *severity, *owner, *due, *repeat;
        uint64_t duration_ms, days;
    } drill;
    struct {
        const char *member, *min_revision, *if_revision, *id, *acks, *after;
        bool local;
    } kv;
    struct {
        const char *files[CTL_ARGS_MAX], *file, *algorithm; /* each --import, and the last */
        size_t files_count;
        const char *ksk, *hook;
        bool split, cds, anyway, name_servers;
        uint64_t ds_ttl_ms;
    } sign;
    struct {
        const char *owner;
        uint64_t ttl_ms;
        bool add, all, hidden, take_over;
    } record;
    struct {
        const char *repository, *commits, *signed_off_by;
        uint64_t replaces; /* a revision; 0 = not given */
    } pipeline;
    struct {
        struct ctl_texts hosts, witnesses, groups;
        const char *zone, *etcd, *etcd_ca, *etcd_cert, *etcd_key, *cluster, *member, *holds;
        const char *driver, *ssh, *role, *settings;
        bool print_settings;
        bool etcd_member, agent_only, listen, configure, standby, offline, new_issuer, local;
        uint64_t new_etcd; /* an epoch; 0 = not given */
        uint64_t days;     /* likewise */
        const char *phase;
    } setup;
    struct {
        struct ctl_texts allow, roles;
        const char *pooling, *listen, *cert, *key, *server_ca, *server_cert, *server_key;
        const char *client, *database;
        uint64_t reader_port, pool_size, warm; /* 0 = not given; for warm, UINT64_MAX */
        bool remove;
    } proxy;
    struct {
        struct ctl_texts nodes;
        bool terraform;
    } route53;
    struct {
        const char *only;
        bool csv;
    } lost_rows;
    const char *health_listen; /* of the webhook */
    const char *whose;         /* sessions are ended */
    uint64_t port;             /* 0 = any */
    uint64_t step;             /* of an undo's look; 0 = not given */
    uint64_t pause_ms, batch;
    uint64_t timeout_ms, watch_ms, for_ms, over_ms,
        limit; /* 0: watch once, no end, no limit given */
};

/* Frees what belongs to the run; fine when parsing failed. */
void ctl_fini(struct ctl *ctl);

#endif
