/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy of a standby, made beside it to see that it starts, and removed again. A drill writes the
 * request (the order), "group/<name>/copy"; the member's agent answers in its report
 * (copy_state.h). Pure; any thread.
 *
 *     COPYING ► STARTING ► PROMOTING ► ASKING ► REMOVING ► GONE
 *        └──────────┴──────────┴─────────┴─────────▲ a failure, or repl_copy_check_end
 *
 * A copy that is restored from the owner's backup is VERIFYING before it starts, and again after
 * its checks if nothing has shown yet that its files are intact.
 *
 * An agent carries an order out once, and only while the drill keeps renewing it.
 */
#ifndef GTM_REPLICATION_CORE_DRILLS_COPY_H
#define GTM_REPLICATION_CORE_DRILLS_COPY_H

#include "gtm/model/codec.h"
#include "replication/core/group.h"

#define REPL_COPY_KEY       "copy"
#define REPL_COPY_EXPIRY_MS 110000u /* without a renewal: a copy is gone within two minutes */
#define REPL_COPY_RENEW_MS  10000u
#define REPL_COPY_SQL_BYTES 4001 /* for 1000 characters */

/* The document "group/<name>/copy". */
struct repl_copy_order {
    char operation[GTM_OPERATION_ID_BYTES]; /* letters, digits and dashes: it names a folder */
    char member[REPL_NAME_BYTES];
    int64_t epoch;    /* the group's, as it was ordered */
    uint64_t renewal; /* changes with each renewal; its value means nothing */
    bool withdrawn;   /* the agent is to say that it is GONE, also if it never began */
    /* From the newest backup, instead of the member. Such an order has no bytes_per_s, so an agent
     * that cannot restore finds it unreadable, and does not copy its member instead. */
    bool restores;
    uint64_t max_age_ms;         /* of that backup */
    uint64_t archive_ms;         /* how long a complete WAL segment may take to reach the archive */
    uint64_t bytes_per_s;        /* the limit on the speed of copying */
    uint32_t keep_free_permille; /* of the disk */
    uint64_t within_ms, check_ms;   /* time limits: for the copy, and for each check */
    char database[REPL_NAME_BYTES]; /* in which the checks run */
    unsigned checks_count;
    struct repl_copy_check {
        char sql[REPL_COPY_SQL_BYTES];
    } checks[REPL_COPY_CHECKS_MAX];
};
/* Returns the order as a new JSON text, which the caller frees with gtm_free, or NULL when out of
 * memory. */
char *repl_copy_order_print(const struct repl_copy_order *order);
/* Overwrites *ret, even on failure. Returns GTM_OK, GTM_EPARSE (err says what) or GTM_ENOMEM. */
int repl_copy_order_parse(const char *text, size_t len, struct repl_copy_order *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;

/* Returns true if the member cannot be the source of a copy; `why` then begins with its name.
 * `report` may be NULL. Without `begins` a copy is under way, and only the group's own needs end
 * it. */
bool repl_copy_is_blocked(const struct repl_view *view, int member,
                          const struct repl_report *report, bool begins, char why[REPL_TEXT_BYTES]);

/* What an agent knows of the order that it carries out. */
struct repl_copy_watch {
    const struct repl_view *view; /* NULL: the member is not this agent's any more */
    int me;
    const struct repl_report *report;
    int64_t epoch;         /* the order's */
    bool withdrawn;        /* the order is withdrawn, deleted or replaced */
    uint64_t unchanged_ms; /* since the order last changed, by the boot-time clock */
};
/* Returns REPL_COPY_OPEN if a running copy may go on; else how it ends, with `why`. */
enum repl_copy_end repl_copy_check_end(const struct repl_copy_watch *watch,
                                       char why[REPL_TEXT_BYTES]);

/* Returns the bytes of the disk that must stay free. */
static inline uint64_t repl_copy_reserve_bytes(const struct repl_copy_space *space,
                                               uint32_t permille)
{
    return space->disk_bytes / 1000 * permille;
}
/* Returns true if a copy fits and leaves that reserve. `text` gets the figures either way. */
bool repl_copy_fits(const struct repl_copy_space *space, uint32_t keep_free_permille,
                    char text[REPL_TEXT_BYTES]);
/* Writes a size, as "1.5 GB". Returns out. */
#define REPL_BYTES_TEXT 24
const char *repl_bytes_text(uint64_t bytes, char out[REPL_BYTES_TEXT]);

extern const char *const repl_copy_offer_names[REPL_COPY_OFFERS];
extern const char *const repl_copy_step_names[REPL_COPY_STEPS];
extern const struct gtm_codec_field repl_copy_fields[], repl_copy_space_fields[];

#endif
