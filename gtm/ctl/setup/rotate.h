/* SPDX-License-Identifier: Apache-2.0
 *
 * cert rotate replaces the CA, all that it has signed, and the secret key of a running cluster. It
 * needs nothing of the old folder. The new keys wait in the folder SETUP_STAGED until all hosts are
 * done, so a repeated command finds them. Every host finishes a phase before any begins the next.
 * No phase undoes a later one, so a repeated command simply runs all of them.
 *
 * Texts belong to the plan, and errors become its refusals. Blocks. One thread.
 *
 * A host's member of etcd restarts in SETUP_ACCEPT and in SETUP_RETIRE, since its trust list
 * changes. The last phase also checks that the node refuses a certificate from the old CA.
 */
#ifndef GTM_CTL_SETUP_ROTATE_H
#define GTM_CTL_SETUP_ROTATE_H

#include "gtm/ctl/setup/folder_int.h"

#define SETUP_STAGED SETUP_SECRETS ".new"

enum setup_phase {
    SETUP_CHECK = 0, /* changes nothing, and gets no key */
    SETUP_ACCEPT,    /* the new CA and key are accepted beside the old ones */
    SETUP_ISSUE,     /* the host gets its issuer and certificates, and encrypts with the new key */
    SETUP_REENCRYPT, /* one host waits until no stored secret needs the old key */
    SETUP_RETIRE,    /* the old CA and key are dropped */
    SETUP_PHASES
};

/* ---- on the administrator's machine (rotate_folder.c) ---- */

struct setup_rotate_args {
    const char *folder, *from; /* either may be NULL */
    const char *const *hosts;  /* the addresses of hosts that the cluster does not list */
    size_t hosts_count;
    const char *ssh;
    const char *contexts; /* the path of gtmctl.yaml */
    uint64_t timeout_ms;  /* of a step on a host */
    bool force;
};
/* Zero-initialise, set args, and end with setup_rotation_fini. */
struct setup_rotation {
    struct setup_rotate_args args;
    struct setup_folder folder; /* with the running cluster's hosts, and the new secrets */
    struct gtm_json *reports;   /* of the checked hosts, by their names */
};
void setup_rotation_fini(struct setup_rotation *rotation);

/* Asks a host for the list of hosts, and reads or makes the new keys. False after a refusal. */
bool setup_rotate_begin(struct setup_plan *plan, struct setup_rotation *rotation);
/* Runs a phase on a host, whose output is this process's. False after a refusal. */
bool setup_rotate_visit(struct setup_plan *plan, struct setup_rotation *rotation,
                        const struct setup_host *host, enum setup_phase phase);
/* After all hosts are checked: refuses if a node or agent would be shut out, and plans the files
 * of SETUP_STAGED. */
void setup_rotate_stage(struct setup_plan *plan, struct setup_rotation *rotation);
/* After the last phase. These are two plans, since the second needs what the first has moved. */
void setup_rotate_put_aside(struct setup_plan *plan, const struct setup_rotation *rotation);
void setup_rotate_finish(struct setup_plan *plan, struct setup_rotation *rotation);

/* ---- on a host (rotate_host.c) ---- */

extern const char *const setup_phase_words[SETUP_PHASES];

/* What the host's node must show once the steps are taken. `api` is NULL on a host without a node.
 */
struct setup_rotate_goal {
    const char *api;
    struct setup_tls accepted, refused; /* a NULL cert is not tried */
    const char *key_id;                 /* of the new secret key */
    const char *old_cas, *new_ca;       /* as setup_fingerprints gives them */
};
/* `input` is the host's new join file. SETUP_CHECK adds to `report` what runs on the host. */
void setup_rotate_host(struct setup_plan *plan, enum setup_phase phase, const char *input,
                       bool force, struct gtm_json *report, struct setup_rotate_goal *ret);
/* These return NULL if the goal is reached, or else why not. The second reads a CertificateList. */
const char *setup_rotate_try_api(struct setup_plan *plan, const struct setup_rotate_goal *goal);
const char *setup_rotate_try_secrets(struct setup_plan *plan, const struct setup_rotate_goal *goal,
                                     const struct gtm_json *certificates);
/* Deletes what the host has kept of the old CA. For after the goal of SETUP_RETIRE. */
void setup_rotate_forget(void);

#endif
