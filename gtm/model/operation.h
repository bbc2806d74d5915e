/* SPDX-License-Identifier: Apache-2.0
 *
 * An operation: who changes a subject next, how far that has come, and why it stopped. It is one
 * document, "operation/<id>", with its steps in it; "run/<subject>" names it until it has ended.
 *
 * A machine is a table of step kinds. What a step does is written in the commit that records its
 * beginning, and is a state to reach, never an event: so a step is begun once, and whoever finds
 * the document goes on by looking.
 *
 *     RUNNING ──► DONE · ABORTED          RUNNING ◄──► PARKED (past a bound; verbs lead out)
 *
 * Pure; plain data; any thread. Keeping it in the store is gtm/operations/journal.h.
 */
#ifndef GTM_MODEL_OPERATION_H
#define GTM_MODEL_OPERATION_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_OPERATION_PREFIX     "operation/"
#define GTM_RUN_PREFIX           "run/"
#define GTM_OPERATION_ID_BYTES   24 /* "20261225-031407-9f3a1c": sorts by its beginning */
#define GTM_OPERATION_WORD_BYTES 16
#define GTM_OPERATION_NAME_BYTES 64
#define GTM_OPERATION_TEXT_BYTES 320
#define GTM_OPERATION_STEPS_MAX  40 /* kept; the oldest give way */

enum gtm_operation_state {
    GTM_OPERATION_RUNNING = 0,
    GTM_OPERATION_PARKED,
    GTM_OPERATION_DONE,
    GTM_OPERATION_ABORTED,
    GTM_OPERATION_STATES
};
extern const char *const gtm_operation_state_words[GTM_OPERATION_STATES]; /* "RUNNING", … */

struct gtm_step {
    char name[GTM_OPERATION_WORD_BYTES];  /* of its kind */
    int64_t began_ms, ended_ms;           /* Unix time, for people; ended 0 = it runs */
    char found[GTM_OPERATION_TEXT_BYTES]; /* the evidence on which it ended */
};

struct gtm_operation {
    char id[GTM_OPERATION_ID_BYTES];
    char kind[GTM_OPERATION_WORD_BYTES];                               /* its machine's */
    char subject[GTM_OPERATION_WORD_BYTES + GTM_OPERATION_NAME_BYTES]; /* "group/orders" */
    enum gtm_operation_state state;
    char parent[GTM_OPERATION_ID_BYTES]; /* the operation that began it; "" = none */
    char by[GTM_OPERATION_NAME_BYTES], reason[GTM_OPERATION_TEXT_BYTES];
    bool automatic;                       /* nobody asked for it */
    bool accept_loss;                     /* an operator allowed it to go on without its proof */
    char owner[GTM_OPERATION_NAME_BYTES]; /* the node that moved it last: others give it time */
    char from[GTM_OPERATION_NAME_BYTES], to[GTM_OPERATION_NAME_BYTES]; /* "" = none, or open */
    char with[GTM_OPERATION_TEXT_BYTES];  /* further parameters, as its kind writes them */
    char why[GTM_OPERATION_TEXT_BYTES];   /* of PARKED and ABORTED */
    char loses[GTM_OPERATION_TEXT_BYTES]; /* what a move left behind, such as unlogged tables */
    bool loses_writes;                    /* acknowledged writes may be among that */
    int64_t began_ms, ended_ms;
    unsigned steps_dropped, steps_count;
    struct gtm_step steps[GTM_OPERATION_STEPS_MAX]; /* the last is the present one */
};

/* --- machines --- */

enum gtm_check_result {
    GTM_STEP_WAIT = 0, /* not done, or it cannot be told */
    GTM_STEP_DONE,
    GTM_STEP_STUCK,  /* waiting does not help: PARKED */
    GTM_STEP_GIVE_UP /* undo, where there is one; ABORTED */
};
struct gtm_step_check {
    uint64_t waited_ms;                  /* in: since the step began or was resumed */
    const char *next;                    /* out, with DONE: the next step; NULL = the end */
    char text[GTM_OPERATION_TEXT_BYTES]; /* out: what was found, or what is waited for */
};

/* ctx is the machine's own: the world as it is known, and the writes that are being gathered. */
struct gtm_step_kind {
    const char *name;
    const char *does; /* a sentence for operators */
    /* Names that look may give, space between, the usual one first; "end" for NULL. */
    const char *next;
    uint32_t bound_ms; /* still WAIT after so long: PARKED. 0 = look bounds itself */
    /* Gathers the writes with which it begins. NULL: it only looks. */
    void (*act)(void *ctx, struct gtm_operation *op);
    enum gtm_check_result (*evaluate)(void *ctx, const struct gtm_operation *op,
                                      struct gtm_step_check *out);
    /* Gathers the writes that take the whole operation back from here. False, or NULL: there is
     * no way back any more. */
    bool (*undo)(void *ctx, const struct gtm_operation *op);
    uint32_t (*forecast_ms)(const void *ctx); /* NULL = no time to speak of */
};
struct gtm_machine {
    const char *kind, *first;
    const struct gtm_step_kind *steps;
    size_t steps_count;
};

/* NULL: it has none of that name. */
const struct gtm_step_kind *gtm_machine_step(const struct gtm_machine *machine, const char *name);
/* The step that usually follows; NULL at the end. */
const struct gtm_step_kind *gtm_machine_after(const struct gtm_machine *machine,
                                              const struct gtm_step_kind *step);

/* One turn of a machine. */
struct gtm_operation_turn {
    const struct gtm_machine *machine;
    void *ctx;
    int64_t now_ms;     /* Unix time */
    uint64_t waited_ms; /* by the caller's monotonic clock, since the document last changed */
};

void gtm_operation_id(int64_t now_ms, uint32_t chance, char out[GTM_OPERATION_ID_BYTES]);
static inline bool gtm_operation_ended(const struct gtm_operation *op)
{
    return op->state == GTM_OPERATION_DONE || op->state == GTM_OPERATION_ABORTED;
}
/* The name of the present, or last, step. */
const char *gtm_operation_step(const struct gtm_operation *op);
/* Copies only the steps that there are. */
void gtm_operation_copy(struct gtm_operation *to, const struct gtm_operation *from);

/* op has its id, subject and parameters. Takes the first step, and all that are done at once. */
void gtm_operation_begin(struct gtm_operation *op, const struct gtm_operation_turn *turn);
/* Looks, and takes every step that is due. True: *ret is to be committed with what was gathered.
 * False: nothing has changed, and ret->why alone is set: what is waited for. A PARKED one goes on
 * when its step is found done, so who wants it to stand does not call this. */
bool gtm_operation_advance(const struct gtm_operation *op, const struct gtm_operation_turn *turn,
                           struct gtm_operation *ret);
/* GTM_ESTATE, with err: it has ended, or there is no way back. */
int gtm_operation_abort(struct gtm_operation *op, const struct gtm_operation_turn *turn,
                        const char *why, struct gtm_error *err) GTM_MUST_CHECK;

/* --- the document (operation_doc.c) --- */

/* New (gtm_free); NULL: out of memory. */
char *gtm_operation_print(const struct gtm_operation *op);
/* GTM_EPARSE, GTM_ENOMEM. What parses has at least one step. Unknown members are passed over. */
int gtm_operation_parse(const char *text, size_t len, struct gtm_operation *ret,
                        struct gtm_error *err) GTM_MUST_CHECK;

#endif
