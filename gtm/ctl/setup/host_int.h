/* SPDX-License-Identifier: Apache-2.0
 *
 * A host of the cluster: the facts that join_facts.c and enroll_facts.c gather, and the plans that
 * join_plan.c and enroll_plan.c make of them. The functions here are pure. Texts belong to the
 * plan. One thread.
 */
#ifndef GTM_CTL_SETUP_HOST_INT_H
#define GTM_CTL_SETUP_HOST_INT_H

#include "gtm/base/renewal.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/ctl/setup/system_int.h"

#define SETUP_ETCD_DATA   "/var/lib/gtm-etcd"
#define SETUP_FIRST_START SETUP_ETC "/etcd/first-start.env"
#define SETUP_ETCD_TRUST  SETUP_ETC "/etcd/" SETUP_CA
#define SETUP_NODE_DATA   "/var/lib/gtm"
#define SETUP_NODE_FILE   SETUP_ETC "/node.yaml"
#define SETUP_CRL_FILE    SETUP_ETC "/" SETUP_CRL
#define SETUP_AGENT_FILE  SETUP_ETC "/db.yaml"
#define SETUP_MYSQL_FILE  SETUP_ETC "/mysql-db.yaml"
#define SETUP_AGENT_KEYS  SETUP_ETC "/agent"
#define SETUP_MYSQL_KEYS  SETUP_ETC "/agent-mysql"
#define SETUP_PROXY_KEYS  SETUP_ETC "/proxy"

/* ---- what node and agent have in common (host_files.c) ---- */

/* The files with which the node or the agent logs in at etcd. */
struct setup_tls setup__etcd_login(struct setup_plan *plan, const struct setup_join_file *file,
                                   enum setup_holder holder);
const char *setup__folder_of(const struct setup_join_file *file, enum setup_holder holder);
const char *setup__agent_file(const struct setup_join_file *file);
const char *setup__agent_unit(const struct setup_join_file *file);
/* Adds the steps that write the holder's certificates and keys into its folder. */
void setup__add_keys(struct setup_plan *plan, const struct setup_join_file *file,
                     enum setup_holder holder);
/* Of those, only the holder's own certificate and key, and only if they are due. */
void setup__add_pair(struct setup_plan *plan, const struct setup_join_file *file,
                     enum setup_holder holder);
/* Adds the step that describes the host to its services (gtm/model/tables/host_file.h). */
void setup__add_description(struct setup_plan *plan, const struct setup_join_file *file);
/* An application's host has only the key of transaction proxies, which takes the place of the
 * secret key in its join file. These return that key with a line end, and say whether the file is
 * such a one. */
const char *setup__proxy_key(struct setup_plan *plan, const struct setup_join_file *file);
bool setup__has_only_proxy_key(const struct setup_join_file *file);
/* Whether this host, whose own join file that is, has the secret key and a use for it. */
bool setup__needs_secret_key(const struct setup_join_file *file);
/* Puts the secret key, or that of proxies, into the file and its text. */
void setup__set_key(struct setup_plan *plan, struct setup_join_file *file, const char *key,
                    bool only_proxy_key);
/* The client URLs of etcd, the nearest first. Returns how many. */
size_t setup__etcd_urls(struct setup_plan *plan, const struct setup_join_file *file,
                        const char *ret[SETUP_ETCD_MAX]);
/* The sections node, etcd and secret_key of a node file. `keys` is "" or a folder with its '/'. */
const char *setup__common_sections(struct setup_plan *plan, const struct setup_join_file *file,
                                   enum setup_holder holder, const char *keys);

/* ---- the host's certificates (renew.c); these read the disk and the clock ---- */

struct gtm_validity setup__issuer_validity(struct setup_plan *plan,
                                           const struct setup_join_file *file);
/* False after a refusal: the issuer is not valid now. */
bool setup__check_time(struct setup_plan *plan, const struct setup_join_file *file);
/* Whether that folder has the certificate of the host's agent. */
bool setup__has_agent(struct setup_plan *plan, const struct setup_join_file *file,
                      const char *folder);
/* Sets file->mysql_agent by what is on the disk. */
void setup__find_agent(struct setup_plan *plan, struct setup_join_file *file);
/* Checks the keys of the join file, and fills in file->pairs. False after a refusal. */
bool setup__gather_pairs(struct setup_plan *plan, const char *source, struct setup_join_file *file,
                         bool force);

/* ---- join ---- */

/* A member of etcd on another host. */
struct setup_peer {
    const struct setup_host *host; /* NULL: it is one of the user's etcd */
    const char *url;
    enum setup_port port;
    unsigned round_trip_ms;
    const char *source; /* the address from which this host sends to it, or NULL */
    bool answers;
    const char *error; /* it took the connection, but did not answer as an etcd of this cluster */
    int64_t ahead_s;
};

#define SETUP_PORTS       5
#define SETUP_MOVED_FILES 4
struct setup_join_facts {
    const struct setup_join_args *args;
    const struct setup_join_file *file;
    const struct setup_join_file *joined; /* with which the host has joined before, or NULL */
    bool has_node_file, has_node_data, has_etcd_data;
    bool has_etcd_folder;    /* also without the log that makes it data */
    const char *first_start; /* the content of SETUP_FIRST_START, or "" */
    const char *resolver;    /* the host's, or NULL */
    int address_error;       /* an errno: the address is not this host's */
    struct {
        unsigned number;
        bool udp, of_etcd;
        int error;
    } ports[SETUP_PORTS];
    bool has_public_address; /* on an interface, and not only by NAT */
    bool node_file_fits;     /* node.yaml has the API listen where join would */
    bool older;              /* than `joined`, by their issuers */
    bool has_agent_file, has_token_file, has_proxy;
    bool synchronized; /* the clock, by the kernel */
    struct setup_unit gtmd, etcd, debian_etcd, timer;
    struct setup_host learned[SETUP_ETCD_MAX]; /* peers that the join file does not list */
    struct {
        const char *path, *text; /* the second is NULL if there is no such file */
    } moved[SETUP_MOVED_FILES];  /* the files that name the host's former address */
    struct setup_peer peers[SETUP_ETCD_MAX];
    size_t peers_count;
    struct gtm_json *members; /* as the first peer that answered lists them, or NULL */
    const char *revoked;      /* from setup__fetch_revoked, or NULL */
};
/* What is wrong with the host itself. The peers are only asked if this finds nothing. */
void setup__check_host(struct setup_plan *plan, const struct setup_join_facts *facts);
/* Refuses if the peer's clock differs too much. */
void setup__check_offset(struct setup_plan *plan, const struct setup_peer *peer);
/* Looks at the host, and checks it against a join file that lacks its keys (join_facts.c). */
void setup__check_preview(struct setup_plan *plan, const struct setup_join_args *args,
                          const struct setup_join_file *preview);
void setup__plan_join(struct setup_plan *plan, const struct setup_join_facts *facts);

/* A host that has got another address (join_move.c). The first reads the disk. The second adds the
 * steps that correct the files, and returns whether node.yaml changes. */
void setup__read_moved_files(struct setup_plan *plan, struct setup_join_facts *facts);
bool setup__plan_move(struct setup_plan *plan, const struct setup_join_facts *facts);

/* Whether the etcd with that list of members has ever had a quorum. */
bool setup__had_quorum(const struct gtm_json *members);
/* etcd's election time-out for a member with that longest round trip. */
unsigned setup__election_ms(unsigned round_trip_ms);
/* Adds all that concerns this host's member of etcd (join_etcd.c). Returns whether etcd will have
 * a quorum afterwards. */
bool setup__plan_member(struct setup_plan *plan, const struct setup_join_facts *facts);

/* ---- enroll ---- */

enum setup_content {
    SETUP_NO_DATA = 0, /* the data folder is empty or missing */
    SETUP_UNUSED,      /* nobody has created anything since the installation */
    SETUP_STANDBY,
    SETUP_IN_USE /* or it cannot be told */
};

struct setup_mysql {
    const char *driver;           /* also the name of its unit and of its client */
    const char *product, *folder; /* the second: of its option files */
    bool mariadb;
    bool one_address; /* its bind_address takes no list */
    /* Lines of NAME=VALUE, each after a line end: by its option files; as the server runs. */
    const char *options, *variables;
    const char *login, *socket; /* options for its client */
    const char *no_login;       /* why the existing account of the agent is of no use, or NULL */
    const char *own_settings;   /* the content of SETUP_MYSQL_SETTINGS, or "" */
    bool has_folder;            /* for its data */
    bool has_option_file, has_drop_in, can_copy;
    bool option_file_used; /* it is not empty */
};
#define SETUP_MYSQL_DROP_INS    "/etc/systemd/system/mysql.service.d"
#define SETUP_MYSQL_SETTINGS    "/zy-gtm-enroll.cnf"
#define SETUP_MYSQL_OPTION_FILE "/zz-gtm.cnf"

struct setup_enroll_facts {
    struct setup_mysql my; /* if file->mysql_agent */
    const struct setup_join_file *file;
    const char *version, *name, *data; /* of Debian's cluster */
    unsigned port;
    bool running, reachable; /* the second: at the host's address */
    bool mount_point;
    /* Of the folder above the data: only root can change it and the path to it; the server's user
     * can write to it; its path if it does not exist. */
    bool parent_root_only, parent_writable;
    const char *missing_parent;
    /* Only root can change the path to Debian's postgresql.conf; to its pg_hba.conf. */
    bool config_root_only, rules_root_only;
    bool log; /* a log voter, which has no cluster; `reachable` means that its port is taken */
    enum setup_content content;
    const char *doubt;              /* why the content is not known, or NULL */
    const char *listen;             /* listen_addresses by postgresql.conf */
    const char *listen_source;      /* another place that sets it and wins, or NULL */
    const char *rules_path, *rules; /* its pg_hba.conf, if the user gives another one */
    const char *settings;           /* likewise, from setup__read_settings */
    bool has_agent_file;
    const char *member; /* that this file has for the group and the data folder, or NULL */
    struct setup_unit agent;
};
void setup__plan_enroll(struct setup_plan *plan, const struct setup_enroll_args *args,
                        const struct setup_enroll_facts *facts);
/* Moves the data folder aside, creates an empty one, or both. Root does that only on a path in
 * which nobody else can swap a folder for a symlink. Otherwise the server's user does, or it is
 * refused. */
void setup__plan_data_folder(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                             bool move, bool create);
bool setup__lists_address(const char *list, const char *address);
/* Fills in facts->rules_path and facts->rules. False after a refusal. */
bool setup__read_rules(struct setup_plan *plan, struct setup_enroll_facts *facts);
/* Replaces a pg_hba.conf that lets no other host in. Returns whether it will have the given text.
 */
bool setup__plan_rules(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                       const char *given);
/* In the text of --settings, this line parts the rules from the settings. */
#define SETUP_SETTINGS_LINE "[postgresql.conf]"
/* Each setting of Debian's postgresql.conf after a line end. One that may hold a secret has only
 * its name. NULL after a refusal. */
const char *setup__read_settings(struct setup_plan *plan, const struct setup_enroll_facts *facts);
/* Sets those of such a text that work on any host, unless the owner has. A note names the others.
 */
void setup__plan_settings(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                          const char *given);

/* Fills in facts->my, the data folder and the port. False: that server is not installed. */
bool setup__find_mysql(struct setup_plan *plan, const char *driver,
                       struct setup_enroll_facts *facts);
/* Asks the server, unless its data folder is empty. False after a refusal. */
bool setup__look_at_mysql(struct setup_plan *plan, struct setup_enroll_facts *facts, bool empty);
/* The last value of that name in such lines, or "". */
const char *setup__mysql_value(struct setup_plan *plan, const char *lines, const char *name);
/* All that concerns the server. `replaced`: it will not run until its agent has copied the primary.
 */
void setup__plan_mysql(struct setup_plan *plan, const struct setup_enroll_args *args,
                       const struct setup_enroll_facts *facts, const char *member, bool replaced);

/* Locks the host and reads the file with which it has joined. The hint is for a host that has not.
 * False after a refusal; the caller finishes *ret in either case. */
bool setup__open_host(struct setup_plan *plan, const char *hint, struct setup_join_file *ret);

#endif
