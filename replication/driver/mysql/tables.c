/* SPDX-License-Identifier: Apache-2.0
 *
 * The database `gtm`. Its tables are ordinary ones, which a dump overwrites and an administrator
 * can drop. So each agent remembers the last generation of its data, and believes gtm.generation
 * only where it continues that one. The primary's agent writes damaged tables again.
 */
#include "replication/driver/mysql/mysql_int.h"

#include <fcntl.h>
#include <sys/stat.h>

#define REPAIR_MS \
    3000u /* a dump that is being loaded fails on a table or row that it did not make */

/* The same as long as the server has the same files. A copy of them gets another number. */
static uint32_t files_id(const struct ms *ms)
{
    struct statx file;
    if (statx(AT_FDCWD, ms_text("%s/ibdata1", ms->data).s, 0, STATX_BTIME, &file) != 0 ||
        !(file.stx_mask & STATX_BTIME))
        return (uint32_t)ms->server.start_ticks;
    return (uint32_t)file.stx_btime.tv_sec ^ file.stx_btime.tv_nsec;
}

/* A larger one could not be read back from mind.json. */
static uint64_t number_at(MYSQL_RES *rows, size_t row, unsigned column)
{
    return ms_number(ms_cell(rows, row, column)) & UINT64_MAX >> 2;
}

static struct ms_generation parse_generation(const struct ms *ms, MYSQL_RES *rows)
{
    const char *writer = ms_cell(rows, 0, 3);
    struct ms_generation found = {.number = (uint32_t)number_at(rows, 0, 0),
                                  .epoch = (int64_t)number_at(rows, 0, 1),
                                  .system_id = number_at(rows, 0, 2),
                                  .began = number_at(rows, 0, 5),
                                  .mine =
                                      ms_same(writer, ms_name(ms)) ||
                                      ms_same(writer, ms_text("%s" MS_ERRANT_MARK, ms_name(ms)).s),
                                  .files = files_id(ms)};
    for (size_t i = rows ? mysql_num_rows(rows) : 0; i-- > 0;)
        if (number_at(rows, i, 4))
            found.history.ends[found.history.count++] =
                (struct repl_position){(uint32_t)number_at(rows, i, 4), number_at(rows, i, 5)};
    return found;
}

static bool continues_known(const struct ms *ms, const struct ms_generation *found, uint64_t count)
{
    const struct ms_generation *known = &ms->saved.generation;
    if (found->system_id != known->system_id || found->number < known->number)
        return false;
    if (found->number == known->number)
        return found->began == known->began && found->epoch >= known->epoch &&
               found->history.count >= known->history.count;
    /* A standby may hear of a promotion before its agent does, but only at the place of the fork.
     */
    return found->number <= ms->call->timeline ||
           (!ms->saved.writer && found->began >= ms->standby_lsn && found->began <= count);
}

/* MariaDB does not send a standby the errant transactions that lie before its position. */
static void note_errant_primaries(struct ms *ms, MYSQL_RES *rows)
{
    for (size_t i = 0; !ms->saved.writer && number_at(rows, i, 0) > ms->saved.generation.number;
         i++) {
        const char *writer = ms_cell(rows, i, 3), *mark = strstr(writer, MS_ERRANT_MARK);
        if (mark)
            MS_FMT(ms->saved.lacks, "the errant transactions with which %.*s was promoted",
                   (int)(mark - writer), writer);
    }
}

bool ms_read_generation(struct ms *ms, uint64_t count)
{
    struct ms_status *s = &ms->status;
    struct ms_generation *known = &ms->saved.generation;
    bool knows = known->number && known->system_id == ms->call->system_id &&
                 count >= known->began && known->files == files_id(ms);
    /* A lock on the table must not make the server look silent. */
    bool hurries = knows && known->number == ms->call->timeline;
    MYSQL_RES *rows;
    bool read = MS_GET(ms, &rows,
                       "%s generation, epoch, system_id, member_name, parent, began FROM "
                       "gtm.generation ORDER BY generation DESC LIMIT %u",
                       !hurries      ? "SELECT"
                       : ms->mariadb ? "SET STATEMENT lock_wait_timeout = 0 FOR SELECT"
                                     : "SELECT /*+ MAX_EXECUTION_TIME(200) */",
                       REPL_HISTORY_MAX - 1) ||
                ms_lacks_table(&ms->session);
    if (!read && !(hurries && ms->session.sql))
        return false;
    struct ms_generation found = parse_generation(ms, rows);
    s->overwritten = read && knows && !continues_known(ms, &found, count);
    if (read && !s->overwritten) {
        if (knows)
            note_errant_primaries(ms, rows);
        *known = found;
    }
    mysql_free_result(rows);
    s->stamped = known->number > 0;
    s->position = (struct repl_position){s->stamped ? known->number : 1, known->began};
    s->epoch = known->epoch;
    s->system_id = known->system_id;
    s->mine = ms->saved.writer || known->mine;
    s->history = known->history;
    if (ms->saved.by_hand.timeline == s->position.timeline && s->history.count < REPL_HISTORY_MAX) {
        s->history.ends[s->history.count++] = ms->saved.by_hand;
        s->position.timeline++;
        s->mine = true;
    }
    return true;
}

/* --- repairs --- */

static bool is_damaged(const struct ms *ms)
{
    return !ms->check.has_tables || ms->status.overwritten || ms->lacks_heartbeat;
}

bool ms_needs_tables(struct ms *ms)
{
    if (!ms->status.stamped)
        return !ms->check.has_tables;
    bool commits = !ms->status.commits_wait || ms_counter(ms, "rpl_semi_sync_master_clients");
    return ms_has_lasted(&ms->damaged_ms, is_damaged(ms) && !ms->check.tables_in_use, REPAIR_MS) &&
           commits;
}

/* Of the earlier generations only the forks are known, and nothing reads more of them. */
static bool write_generations(struct ms *ms)
{
    const struct ms_generation *known = &ms->saved.generation;
    struct gtm_buf rows = {0};
    uint32_t number = known->number;
    for (unsigned left = known->history.count; number;) {
        struct repl_position fork = left ? known->history.ends[--left] : (struct repl_position){0};
        bool newest = number == known->number;
        gtm_buf_addf(&rows,
                     "%s(%" PRIu32 ", %" PRId64 ", %" PRIu64 ", %s, %" PRIu32 ", %" PRIu64 ")",
                     newest ? "" : ", ", number, newest ? known->epoch : 0, known->system_id,
                     ms_quote(newest && known->mine ? ms_name(ms) : "").s, fork.timeline, fork.lsn);
        number = fork.timeline;
    }
    bool good = rows.failed ? ms_fail(ms, GTM_ENOMEM, "out of memory")
                            : ms_run(ms, &ms->beat, NULL, "REPLACE INTO gtm.generation VALUES %s",
                                     rows.data);
    gtm_buf_fini(&rows);
    return good;
}

bool ms_make_tables(struct ms *ms)
{
    const char *const statements[] = {
        "CREATE DATABASE IF NOT EXISTS gtm",
        ms->lacks_heartbeat ? "DROP TABLE IF EXISTS gtm.heartbeat" : NULL,
        "CREATE TABLE IF NOT EXISTS gtm.heartbeat (id INT PRIMARY KEY, beat BIGINT UNSIGNED NOT "
        "NULL) ENGINE = InnoDB",
        "INSERT IGNORE INTO gtm.heartbeat (id, beat) VALUES (1, 0)",
        "CREATE TABLE IF NOT EXISTS gtm.ledger (book VARBINARY(128), number BIGINT, PRIMARY KEY "
        "(book, number)) ENGINE = InnoDB",
        ms->status.overwritten ? "DROP TABLE IF EXISTS gtm.generation" : NULL,
        ("CREATE TABLE IF NOT EXISTS gtm.generation (generation INT UNSIGNED PRIMARY KEY, epoch "
         "BIGINT NOT NULL, system_id BIGINT UNSIGNED NOT NULL, member_name VARCHAR(64) NOT NULL, "
         "parent INT UNSIGNED NOT NULL, began BIGINT UNSIGNED NOT NULL) ENGINE = InnoDB")};
    if (!is_damaged(ms))
        return true;
    gtm_invariant(ms->saved.writer, "only a primary writes gtm's tables");
    if (ms->beat.pending)
        return ms_fail(ms, GTM_ESTATE,
                       "its agent's last commit still waits for a standby or a lock");
    if (!ms_connect(ms, &ms->beat))
        return false;
    for (size_t i = 0; i < sizeof(statements) / sizeof(statements[0]); i++)
        if (statements[i] && !ms_run(ms, &ms->beat, NULL, "%s", statements[i]))
            return false;
    ms->lacks_heartbeat = false;
    ms->damaged_ms = 0;
    return !ms->status.overwritten || write_generations(ms);
}
