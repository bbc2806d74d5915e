/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of a drill: agents write numbered rows as clients of their region would, and check
 * afterwards which of the acknowledged ones are there. This file has its documents, and the count.
 * Pure; any thread.
 *
 *     group/<g>/ledger                 the order, by the drill; void when it is not renewed
 *     group/<g>/member/<name>/ledger   the tally, by that agent
 */
#ifndef GTM_REPLICATION_CORE_DRILLS_LEDGER_H
#define GTM_REPLICATION_CORE_DRILLS_LEDGER_H

#include "gtm/model/codec.h"
#include "replication/core/group.h"

#define REPL_LEDGER              "ledger"
#define REPL_LEDGER_EVERY_MS     250u
#define REPL_LEDGER_EXPIRY_MS    110000u /* so that its rows are gone within two minutes */
#define REPL_LEDGER_VANTAGES_MAX 8

/* The phases of a drill. Rows are written in the first four. */
enum repl_ledger_phase {
    REPL_LEDGER_BEFORE = 0,
    REPL_LEDGER_LEAVE,
    REPL_LEDGER_SOAK,
    REPL_LEDGER_RETURN,
    REPL_LEDGER_COUNT,
    REPL_LEDGER_REMOVE,
    REPL_LEDGER_PHASES
};
extern const char *const repl_ledger_phase_names[REPL_LEDGER_PHASES]; /* "before", … */

/* What the drill asks for. A vantage is a member whose agent writes rows. */
struct repl_ledger_order {
    char operation[GTM_OPERATION_ID_BYTES];
    enum repl_ledger_phase phase;
    char name[REPL_HOST_BYTES]; /* the writer's; "" = it has none, and `own` says who writes */
    unsigned vantages_count;
    struct repl_ledger_vantage {
        char member[REPL_NAME_BYTES];
        char server[REPL_NAME_BYTES]; /* that is asked for the name: "ADDRESS:PORT", or "" */
    } vantages[REPL_LEDGER_VANTAGES_MAX];
};

/* What became of one agent's rows in one phase. */
struct repl_ledger_sum {
    enum repl_ledger_phase phase;
    uint64_t acknowledged, refused;
    uint64_t unanswered;     /* sent, and no reply came: never counted as lost */
    uint64_t from_ms, to_ms; /* the longest time without writes lies between these */
    /* Once it is counted: */
    uint64_t lost, lost_ms;   /* missing rows; the time from the first, in any phase, to the last */
    uint64_t unanswered_kept; /* unanswered rows that the primary has */
};
/* What one agent reports. */
struct repl_ledger_tally {
    char operation[GTM_OPERATION_ID_BYTES];
    enum repl_ledger_phase phase;
    bool none;     /* its driver has no ledger */
    bool broken;   /* its agent was restarted, or ran out of space: its figures are incomplete */
    bool by_name;  /* it asks for the writer's name */
    int64_t epoch; /* the last whose primary has acknowledged a row; 0 = none has */
    bool counted;  /* repl_ledger_count has run */
    bool removed;  /* as the primary, it has dropped all rows */
    char trouble[REPL_TEXT_BYTES];
    unsigned sums_count;
    struct repl_ledger_sum sums[REPL_LEDGER_COUNT]; /* by phase */
};
/* For gtm/model/codec.h, without ctx. */
extern const struct gtm_codec_field repl_ledger_order_fields[], repl_ledger_tally_fields[];

enum repl_row_outcome { REPL_ROW_REFUSED = 0, REPL_ROW_UNANSWERED, REPL_ROW_ACKNOWLEDGED };
/* One write that an agent has tried. Its number is its index. */
struct repl_row {
    uint32_t asked_ms;      /* since the first row */
    uint8_t phase, outcome; /* enum repl_ledger_phase, below COUNT; enum repl_row_outcome */
};
/* Adds the lost and kept rows to the tally; call it once. present[n]: the primary has row n now. */
void repl_ledger_count(const struct repl_row *rows, const bool *present, size_t count,
                       struct repl_ledger_tally *tally);

#endif
