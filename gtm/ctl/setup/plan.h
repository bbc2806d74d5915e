/* SPDX-License-Identifier: Apache-2.0
 *
 * A plan is what one setup command would do: folders, files with their owners and modes, programs
 * to run, and changes to the members of etcd. It also collects the reasons to refuse the command,
 * and what the user is told afterwards. Building a plan is pure; apply.h carries it out.
 *
 * The plan owns the texts of setup_text and setup_take, and only borrows all others. A lack of
 * memory is sticky, so that callers check `failed` once. One thread.
 */
#ifndef GTM_CTL_SETUP_PLAN_H
#define GTM_CTL_SETUP_PLAN_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"

#include <sys/types.h>

#define SETUP_ARGV_MAX 10 /* with the NULL at the end */

enum setup_action {
    SETUP_FOLDER,
    SETUP_CREATE,  /* a file that stays as it is once it exists, since the user may edit it */
    SETUP_REPLACE, /* a file that is derived from others */
    SETUP_PAIR,    /* a certificate and its key, which are replaced together */
    SETUP_MOVE,
    SETUP_RUN,
    SETUP_REMOVE_MEMBER,
    SETUP_ADD_LEARNER,
    SETUP_PROMOTE,
    SETUP_UPDATE_MEMBER,
    SETUP_STORE_TRUST,
    SETUP_DELETE_REPORT,
    /* The rest change nothing. */
    SETUP_AWAIT_PORT,
    SETUP_AWAIT_PROXY,
    SETUP_AWAIT_FILE,
    SETUP_AWAIT_TRUST,
    SETUP_AWAIT_QUORUM
};

enum setup_state {
    SETUP_DUE = 0,
    SETUP_DONE,
    SETUP_KEPT /* the file exists with other content */
};

/* The PEM texts with which etcd is asked. */
struct setup_tls {
    const char *ca, *cert, *key;
};

struct setup_step {
    enum setup_action action;
    enum setup_state state;
    const char *path; /* the file or folder; the address of a port; the client URL of an etcd */
    const char *text; /* the content; where a folder is moved to; the peer URL of a member */
    const char *key_path, *key; /* of a pair */
    const char *owner;          /* the user who gets a file or makes a move; NULL: the caller */
    const char *group; /* of the proxy that `text` names; the name of a member that is updated */
    size_t binary_len; /* of a file's content that is no text; else 0 */
    mode_t mode;
    unsigned port;
    const char *argv[SETUP_ARGV_MAX];
    const char *hint; /* what to do if the step fails, or NULL */
};

struct setup_refusal {
    const char *text, *hint;
};

/* Zero-initialise, then setup_plan_fini. */
struct setup_plan {
    struct setup_step *steps;
    size_t count, cap;
    struct setup_refusal refusals[16]; /* further ones are dropped */
    size_t refusals_count;
    const char *risk; /* why the user must confirm the plan, or NULL */
    bool exclusive;   /* a file that exists with other content is a reason to refuse */
    bool host_locked;
    struct setup_tls tls;
    struct gtm_buf notes;   /* lines that are also shown by a dry run */
    struct gtm_buf closing; /* lines that are shown once the plan was carried out */
    bool failed;
    char **texts;
    size_t texts_count, texts_cap;
};
void setup_plan_fini(struct setup_plan *plan);

/* These return a text that lives as long as the plan; "" without memory. setup_take empties buf. */
const char *setup_text(struct setup_plan *plan, const char *fmt, ...) GTM_PRINTF(2, 3);
const char *setup_take(struct setup_plan *plan, struct gtm_buf *buf);
/* The content of a JSON file. */
const char *setup_json_text(struct setup_plan *plan, const struct gtm_json *json);
/* The text as one word of a shell; as a string of YAML. */
const char *setup_shell_word(struct setup_plan *plan, const char *text);
const char *setup_yaml_word(struct setup_plan *plan, const char *text);

/* Always returns false, so that a check can end with `return setup_refuse(...)`. */
bool setup_refuse(struct setup_plan *plan, const char *hint, const char *fmt, ...) GTM_PRINTF(3, 4);
static inline bool setup_refused(const struct setup_plan *plan)
{
    return plan->refusals_count > 0 || plan->failed || plan->notes.failed || plan->closing.failed;
}

void setup_add(struct setup_plan *plan, struct setup_step step);
void setup_add_folder(struct setup_plan *plan, const char *path, mode_t mode);
void setup_add_file(struct setup_plan *plan, enum setup_action action, const char *path,
                    const char *owner, mode_t mode, const char *text);
void setup_await_port(struct setup_plan *plan, const char *address, unsigned port,
                      const char *hint);
#define SETUP_ADD_RUN(plan, if_it_fails, ...) \
    setup_add(plan, (struct setup_step){      \
                        .action = SETUP_RUN, .hint = (if_it_fails), .argv = {__VA_ARGS__}})

/* What systemd says of a unit. */
struct setup_unit {
    bool installed, enabled, running; /* running includes starting */
};
/* Adds the steps that leave the unit enabled and running. */
void setup_add_unit(struct setup_plan *plan, const char *name, const struct setup_unit *unit,
                    bool wait);

/* The step as a line for people, such as "write /etc/gtm/node.yaml (owner root, mode 0644)". */
const char *setup_describe(struct setup_plan *plan, const struct setup_step *step);

#endif
