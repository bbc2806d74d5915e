/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of a drill: agents write numbered rows as clients of their region would, and look
 * afterwards which of the acknowledged ones are there. Its documents, and the count. Pure.
 *
 *     group/<g>/ledger                 the order, by the drill; void when it is not renewed
 *     group/<g>/member/<name>/ledger   the tally, by that agent
 */
#ifndef GTM_REPLICATION_CORE_LEDGER_H
#define GTM_REPLICATION_CORE_LEDGER_H

#include "gtm/model/codec.h"
#include "replication/core/group.h"

#define REPL_LEDGER              "ledger"
#define REPL_LEDGER_EVERY_MS     250u
#define REPL_LEDGER_HOLDS_MS     110000u /* so that its rows are gone within two minutes */
#define REPL_LEDGER_VANTAGES_MAX 8

/* Rows are written in the first four. */
enum repl_ledger_phase {
    REPL_LEDGER_BEFORE = 0,
    REPL_LEDGER_LEAVE,
    REPL_LEDGER_SOAK,
    REPL_LEDGER_RETURN,
    REPL_LEDGER_COUNT,
    REPL_LEDGER_REMOVE,
    REPL_LEDGER_PHASES
};
extern const char *const repl_ledger_phase_words[REPL_LEDGER_PHASES]; /* "before", … */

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

struct repl_ledger_sum {
    enum repl_ledger_phase phase;
    uint64_t acknowledged, refused;
    uint64_t unanswered;     /* sent, and no word came: never counted as lost */
    uint64_t from_ms, to_ms; /* the longest time without writes lies between these */
    /* Once it is counted: */
    uint64_t lost, lost_ms; /* from the first of them, in whichever phase, to the last */
    uint64_t unanswered_kept;
};
struct repl_ledger_tally {
    char operation[GTM_OPERATION_ID_BYTES];
    enum repl_ledger_phase phase;
    bool none;     /* its driver has no ledger */
    bool broken;   /* its agent was restarted, or ran out of room: its figures are not whole */
    bool by_name;  /* it asks for the writer's name */
    int64_t epoch; /* the last whose primary has acknowledged a row; 0 = none has */
    bool counted;
    bool removed; /* as the primary, it has dropped all rows */
    char trouble[REPL_TEXT_BYTES];
    unsigned sums_count;
    struct repl_ledger_sum sums[REPL_LEDGER_COUNT]; /* by phase */
};
/* For gtm/model/codec.h, without ctx. */
extern const struct gtm_codec_field repl_ledger_order_fields[], repl_ledger_tally_fields[];

enum repl_row_fate { REPL_ROW_REFUSED = 0, REPL_ROW_UNANSWERED, REPL_ROW_ACKNOWLEDGED };
struct repl_row {
    uint32_t asked_ms; /* since the first */
    uint8_t phase, fate;
};
/* present: by number, whether the primary has it now. */
void repl_ledger_count(const struct repl_row *rows, const bool *present, size_t count,
                       struct repl_ledger_tally *tally);

#endif
