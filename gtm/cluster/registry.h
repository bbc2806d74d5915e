/* SPDX-License-Identifier: Apache-2.0
 *
 * Who is there: this node's own entry "node/<name>" in the store (leased, so it goes with the
 * node), and what the others' entries say. Control thread.
 *
 * {"v":1,"node","region","roles":["dns",…],"build","api":"HOST:PORT"|null,"dns":["ADDR:PORT",…],
 *  "started":MS,"mode":"follow","view":N,"intent":N,"vantage":{"fit":bool,"why":""},
 *  "state":"starting|serving|draining|stepped_back|stopping","level":4,"can":[…] (levels.h),
 *  "fault":WHY (only while it has one; see gtm_cluster_opts), "problems":{…} (told.c),
 *  "etcd_unreached":{URL:WHY},"etcd_member":HEX (members.h),
 *  "credentials":{"expires":{"api.tls":MS,…},"secret_key":ID|null,"old_secrets":N}
 *  (gtm/daemon/outlook.h)}
 *
 * Written when something of it changes, at most once a second, and whenever the lease is another.
 *
 * A name taken twice: who was there first keeps it for as long as its entry stands. The other one
 * says so (problem NodeNameTaken), follows and answers, but writes neither its entry nor
 * observations and does not lead. "process" tells the two apart: the same folder on the same
 * running machine is the same node, started again or handed over, and goes on at once. (Made anew
 * with another folder, or after a quick reboot, it waits for the old entry's lease to run out.)
 */
#ifndef GTM_CLUSTER_REGISTRY_H
#define GTM_CLUSTER_REGISTRY_H

#include "gtm/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_NODES_MAX       1000
#define GTM_NODE_KEY_PREFIX "node/"

struct gtm_cluster;
struct gtm_registry;
struct gtm_store;
struct gtm_store_entry;

/* An entry, parsed; texts cut to fit. */
struct gtm_node_entry {
    char name[64], region[64], api[128], build[32], mode[16], state[16], why[160], started_by[40];
    bool dns, health, controller, witness;
    bool keyless;   /* "keyless":true; it has only the signatures of what others serve */
    bool fit;       /* as a vantage */
    bool faulty;    /* "fault" is there */
    bool status;    /* "status":true; it has status endpoints */
    unsigned level; /* gtm/model/level.h */
    int64_t started_ms, view, intent;
    uint64_t etcd_member;      /* the one in its region (etcd_leader.h); 0: it does not say */
    int64_t missing_ms;        /* of a record of roster.h: since when, Unix time; 0 = not yet */
    int64_t critical, warning; /* problems of its own; -1: it does not say */
};
/* GTM_EPARSE for what is no entry. Pure. */
int gtm_node_entry_parse(const struct gtm_store_entry *entry,
                         struct gtm_node_entry *ret) GTM_MUST_CHECK;
/* Every node in the store's copy, by name. */
void gtm_nodes_each(const struct gtm_store *store,
                    void (*visit)(void *arg, const struct gtm_node_entry *node), void *arg);

/* What "process" says of one that runs with this folder: the same until the machine starts again,
 * and never the same as with another folder or on another machine. Without the kernel's word
 * (boot_id, NULL = ask it) or the folder: at random. */
#define GTM_NODE_PROCESS_BYTES 33
void gtm_node_process(const char *data_dir, const char *boot_id, char ret[GTM_NODE_PROCESS_BYTES]);

struct gtm_registry *gtm_registry_new(struct gtm_cluster *cluster); /* NULL: out of memory */
void gtm_registry_free(struct gtm_registry *registry);              /* NULL is fine */
/* Something of this node's entry may have changed. */
void gtm_registry_poke(struct gtm_registry *registry);
/* Writes the entry although it is the same. */
void gtm_registry_rewrite(struct gtm_registry *registry);
/* The session is another: the entry needs its lease. */
void gtm_registry_session(struct gtm_registry *registry);
/* Whose is this node's name? */
enum gtm_registry_name {
    GTM_NAME_UNKNOWN = 0, /* not written yet in this session */
    GTM_NAME_OURS,
    GTM_NAME_TAKEN,
    GTM_NAME_REFUSED, /* this node may not come in (levels.h), and behaves as if it were taken */
};
enum gtm_registry_name gtm_registry_name(const struct gtm_registry *registry);
/* Is it taken or refused? */
bool gtm_registry_is_shut_out(const struct gtm_registry *registry);
/* Another process has this node's name, and not as one whose lease is about to run out: who, for
 * people; NULL = none. */
const char *gtm_registry_rival(const struct gtm_registry *registry, int64_t *ret_since_ms);

#endif
