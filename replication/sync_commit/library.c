/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm_sync_commit, a library for PostgreSQL's sessions: no client hears of a commit that a failover
 * would lose unannounced. README.md says how. It runs in the server's processes, so it uses nothing
 * of gtm's but the names of files. It raises no error after a commit, since that would be a crash.
 */
#include <postgres.h>

#include <access/xact.h>
#include <access/xlog.h>
#include <commands/prepare.h>
#include <executor/executor.h>
#include <executor/spi.h>
#include <fmgr.h>
#include <miscadmin.h>
#include <pgstat.h>
#include <postmaster/bgworker.h>
#include <replication/syncrep.h>
#include <replication/walsender_private.h>
#include <storage/fd.h>
#include <storage/lwlock.h>
#include <tcop/pquery.h>
#include <tcop/tcopprot.h>
#include <tcop/utility.h>
#include <utils/builtins.h>
#include <utils/guc.h>
#if PG_VERSION_NUM >= 160000
#include <utils/guc_hooks.h>
#endif

#include "replication/core/member/pg_conf.h"

#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

PG_MODULE_MAGIC;

#define POLL_US   1000
#define POLLS_MAX 5000 /* then the agent is absent, or cannot reach etcd */

#if PG_VERSION_NUM >= 140000
#define READ_ONLY_TREE_PARAMETER bool read_only_tree,
#define READ_ONLY_TREE           read_only_tree,
#else
#define READ_ONLY_TREE_PARAMETER
#define READ_ONLY_TREE
#endif
#if PG_VERSION_NUM >= 150000
#define FLUSHED_LSN() GetFlushRecPtr(NULL)
#else
#define FLUSHED_LSN() GetFlushRecPtr()
#endif
#if PG_VERSION_NUM >= 190000
#define SIGNAL_ARGUMENTS postgres_signal_arg, pg_siginfo
#else
#define SIGNAL_ARGUMENTS postgres_signal_arg
#endif

/* NOLINTNEXTLINE(bugprone-reserved-identifier,misc-use-internal-linkage): the server calls it */
PGDLLEXPORT void _PG_init(void);

static volatile sig_atomic_t committing, cancel_deferred;
static bool wrote_wal;      /* the transaction that is committing */
static time_t allowed_at_s; /* when this session last found PG_UNCONFIRMED_ALLOWED; 0 = never */
static ProcessUtility_hook_type next_utility_hook;
static ExecutorStart_hook_type next_start_hook;

/* --- cancels --- */

/* Cancel requests, pg_cancel_backend() and the server's own time-outs all arrive as this signal. */
static void on_cancel(SIGNAL_ARGS)
{
    if (committing)
        cancel_deferred = true;
    else
        StatementCancelHandler(SIGNAL_ARGUMENTS);
}

static void defer_cancels(void)
{
    committing = true;
    cancel_deferred = QueryCancelPending;
    QueryCancelPending = false;
}

/* A procedure that commits in a loop must stay cancellable. A statement that has ended must not get
 * an error, since its client would repeat what has been committed. */
static void resume_cancels(bool statement_goes_on)
{
    if (!committing)
        return;
    committing = false;
    if (cancel_deferred && statement_goes_on)
        InterruptPending = QueryCancelPending = true;
}

/* --- commits that do not want to wait --- */

static time_t now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec + 1;
}

/* The position makes each announcement differ from the last. */
static bool announce(XLogRecPtr lsn)
{
    char text[PG_UNCONFIRMED_BYTES] = "";
    snprintf(text, sizeof(text), "%u %u " UINT64_FORMAT "\n", GetSessionUserId(), MyDatabaseId,
             lsn);
    int fd = open(PG_UNCONFIRMED, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    bool written = write(fd, text, sizeof(text)) == (ssize_t)sizeof(text);
    close(fd);
    return written;
}

/* The announcement comes first, and the agent takes its permission back before it looks for
 * announcements. So one of the two always sees the other. */
static bool may_skip_wait(XLogRecPtr lsn)
{
    time_t asked_s = now_s();
    if (asked_s != allowed_at_s && announce(lsn) && access(PG_UNCONFIRMED_ALLOWED, F_OK) == 0)
        allowed_at_s = asked_s;
    return asked_s == allowed_at_s;
}

static bool is_confirmed(XLogRecPtr lsn)
{
    LWLockAcquire(SyncRepLock, LW_SHARED);
    bool confirmed = WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH] >= lsn;
    LWLockRelease(SyncRepLock);
    return confirmed;
}

static void wait_as_synchronous(XLogRecPtr lsn)
{
    int level = synchronous_commit;
    synchronous_commit = SYNCHRONOUS_COMMIT_REMOTE_FLUSH;
    assign_synchronous_commit(synchronous_commit, NULL);
    SyncRepWaitForLSN(lsn, false);
    synchronous_commit = level;
    assign_synchronous_commit(level, NULL);
}

static bool accepts_loss(void)
{
    const char *value = GetConfigOption("gtm.accept_loss", true, false);
    bool accepts = false;
    return value && parse_bool(value, &accepts) && accepts;
}

/* Returns once gtm's plans count such commits as lost, or the standbys have this one. The server's
 * own wait has the last word, since it knows about shutdowns and a quorum that is switched off. */
static void settle_skipped_wait(XLogRecPtr lsn)
{
    if (may_skip_wait(lsn))
        return;
    HOLD_INTERRUPTS();
    XLogFlush(lsn);
    bool allowed = false;
    for (int i = 0; i < POLLS_MAX && !allowed && !ProcDiePending && !is_confirmed(lsn); i++) {
        pg_usleep(POLL_US);
        allowed = access(PG_UNCONFIRMED_ALLOWED, F_OK) == 0 && may_skip_wait(lsn);
    }
    if (!allowed)
        wait_as_synchronous(lsn);
    RESUME_INTERRUPTS();
}

/* --- the record of what clients have heard --- */

static struct pg_acknowledged *map_acknowledged(void)
{
    struct pg_acknowledged *record = MAP_FAILED;
    int fd = open(PG_ACKNOWLEDGED, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return NULL;
    if (posix_fallocate(fd, 0, sizeof(*record)) == 0)
        record = mmap(NULL, sizeof(*record), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    return record == MAP_FAILED ? NULL : record;
}

static void stamp_boot(struct pg_acknowledged *record)
{
    int fd = open(PG_BOOT_ID, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, record->boot_id, sizeof(record->boot_id) - 1) <= 0)
        record->boot_id[0] = '\0';
    if (fd >= 0)
        close(fd);
}

/* The position comes before the boot's stamp, since the one from an earlier boot may be too low. */
static void note_acknowledged(void)
{
    static struct pg_acknowledged *record;
    bool is_first = !record;
    if (is_first)
        record = map_acknowledged();
    if (!record)
        return;
    uint64_t had = atomic_load(&record->lsn);
    while (had < ProcLastRecPtr &&
           !atomic_compare_exchange_weak(&record->lsn, &had, ProcLastRecPtr))
        continue;
    if (is_first)
        stamp_boot(record);
}

/* Call when the server has ended its own wait for the commit that ends at `lsn`. The agent's writes
 * are no client's, and must go on while no standby answers. A session that is ending tells its
 * client nothing more. */
static void finish_commit(XLogRecPtr lsn)
{
    if (strcmp(application_name, PG_AGENT_NAME) == 0)
        return;
    if (synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_FLUSH && SyncRepStandbyNames[0] &&
        !accepts_loss())
        settle_skipped_wait(lsn);
    if (whereToSendOutput != DestNone)
        note_acknowledged();
}

static void on_transaction(XactEvent event, void *arg)
{
    (void)arg;
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) {
        wrote_wal = XactLastRecEnd != InvalidXLogRecPtr;
        defer_cancels();
        return;
    }
    if (event == XACT_EVENT_COMMIT && wrote_wal && TransactionIdIsValid(GetTopTransactionIdIfAny()))
        finish_commit(XactLastCommitEnd);
    if (event == XACT_EVENT_PREPARE)
        finish_commit(FLUSHED_LSN());
    resume_cancels(event == XACT_EVENT_COMMIT && ActivePortal);
}

/* --- ALTER SYSTEM --- */

static bool finds_rows(const char *sql)
{
    if (SPI_connect() != SPI_OK_CONNECT)
        return false;
    bool found = SPI_execute(sql, false, 1) == SPI_OK_SELECT && SPI_processed > 0;
    SPI_finish();
    return found;
}

static bool file_mentions(const char *path, const char *text)
{
    FILE *file = AllocateFile(path, "r");
    char *line = NULL;
    size_t bytes = 0;
    bool found = false;
    while (file && !found && getline(&line, &bytes, file) > 0)
        found = strstr(line, text) != NULL;
    free(line); /* lint: libc free - getline has allocated it */
    if (file)
        FreeFile(file);
    return found;
}

/* Whoever resets settings does not mean to release the commits that wait for a standby. A new value
 * would last only until the agent's next look, so it takes effect only where there is no agent. */
static bool keeps_quorum(const VariableSetStmt *change)
{
    return !change->name || (pg_strcasecmp(change->name, "synchronous_standby_names") == 0 &&
                             (change->kind != VAR_SET_VALUE ||
                              finds_rows("SELECT FROM pg_catalog.pg_stat_activity WHERE "
                                         "application_name = '" PG_AGENT_NAME "'")));
}

/* A change of another of gtm's settings must take effect, so it leaves them all in the file until
 * the agent has dealt with it. */
static bool keeps_included_settings(const VariableSetStmt *change)
{
    if (access(PG_LOCAL_LINK, R_OK) != 0)
        return false;
    bool is_included = file_mentions(PG_AUTOCONF_FILENAME, PG_INCLUDE_LINE);
    if (keeps_quorum(change))
        return is_included || file_mentions(PG_AUTOCONF_FILENAME, PG_BLOCK_BEGIN);
    return is_included && !file_mentions(PG_LOCAL_LINK, change->name);
}

/* RESET ALL leaves no block. The last line wins, so gtm's settings go to the end. */
static bool copy_with_includes(FILE *from, FILE *to, bool with_settings, bool is_reset)
{
    char *line = NULL;
    size_t bytes = 0;
    bool in_block = false;
    while (getline(&line, &bytes, from) > 0) {
        in_block |= with_settings && strstr(line, PG_BLOCK_BEGIN " ") == line;
        if (!in_block)
            fputs(strstr(line, PG_LIBRARY_LINE_END "\n") ? PG_LIBRARY_INCLUDE_LINE "\n" : line, to);
        in_block &= strstr(line, PG_BLOCK_END " ") != line;
    }
    free(line); /* lint: libc free - getline has allocated it */
    if (with_settings)
        fputs(is_reset ? PG_LIBRARY_INCLUDE_LINE "\n" PG_INCLUDE_LINE "\n" : PG_INCLUDE_LINE "\n",
              to);
    return !in_block && feof(from) && !ferror(to);
}

/* ALTER SYSTEM replaces each include line by the settings of that file. A backup or an upgrade
 * would then take the names of this library and of gtm's certificate to a server that lacks them,
 * and that server would refuse every login, or not start. After a failure the agent puts the lines
 * back. */
static void restore_include_lines(bool with_settings, bool is_reset)
{
    static const char fresh[] = PG_LOCAL_FOLDER "/restored.conf";
    LWLockAcquire(AutoFileLock, LW_EXCLUSIVE);
    FILE *from = AllocateFile(PG_AUTOCONF_FILENAME, "r"), *to = AllocateFile(fresh, "w");
    bool copied = from && to && copy_with_includes(from, to, with_settings, is_reset);
    if (from)
        FreeFile(from);
    if (to && FreeFile(to) == 0 && copied)
        durable_rename(fresh, PG_AUTOCONF_FILENAME, LOG);
    unlink(fresh);
    LWLockRelease(AutoFileLock);
}

/* --- statements that pgbouncer has renamed --- */

static bool is_behind_pgbouncer(void)
{
    static const char sql[] = "SELECT FROM pg_catalog.pg_prepared_statements"
                              " WHERE pg_catalog.starts_with(name, 'PGBOUNCER_')";
    static bool is_behind;
    is_behind = is_behind || finds_rows(sql);
    return is_behind;
}

/* The names of PDO and DBD::Pg count even on a connection on which pgbouncer has prepared nothing.
 */
static bool frees_renamed_statement(const Node *statement)
{
    const char *name =
        IsA(statement, DeallocateStmt) ? ((const DeallocateStmt *)statement)->name : NULL;
    return name && !FetchPreparedStatement(name, false) &&
           (strstr(name, "pdo_stmt_") == name || strstr(name, "dbdpg_") == name ||
            is_behind_pgbouncer());
}

/* --- writers on a former primary --- */

/* The agent would end this session after its write has failed
 * (replication/core/clients/sessions.h). To end it in place of the failure lets a pool such as Go's
 * repeat the write elsewhere. */
static void send_writer_away(void)
{
    static const char sql[] =
        "SELECT WHERE pg_catalog.inet_client_addr() IS NOT NULL AND NOT EXISTS (SELECT"
        " FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND pid = "
        "pg_catalog.pg_backend_pid())";
    if (RecoveryInProgress() && !IsTransactionBlock() && !IsSubTransaction() &&
        strcmp(application_name, "psql") != 0 && access(PG_FORMER_PRIMARY, F_OK) == 0 &&
        finds_rows(sql))
        ereport(FATAL, (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
                        errmsg("terminating connection because this server is read-only, and no "
                               "longer the primary")));
}

static void on_executor_start(QueryDesc *query, int flags)
{
    if (query->operation != CMD_SELECT && !(flags & EXEC_FLAG_EXPLAIN_ONLY))
        send_writer_away();
    (next_start_hook ? next_start_hook : standard_ExecutorStart)(query, flags);
}

/* So does lib/pq begin each transaction. */
static bool begins_to_write(const Node *statement, const char *text)
{
    return IsA(statement, TransactionStmt) &&
           ((const TransactionStmt *)statement)->kind == TRANS_STMT_BEGIN &&
           strstr(text, " READ WRITE");
}

/* --- statements that the transaction callbacks do not see --- */

static bool finishes_prepared(const Node *statement)
{
    const TransactionStmt *transaction = (const TransactionStmt *)statement;
    return IsA(statement, TransactionStmt) && (transaction->kind == TRANS_STMT_COMMIT_PREPARED ||
                                               transaction->kind == TRANS_STMT_ROLLBACK_PREPARED);
}

/* After an error, the abort's callback resumes cancels. */
static void on_utility(PlannedStmt *plan, const char *text,
                       READ_ONLY_TREE_PARAMETER ProcessUtilityContext context, ParamListInfo params,
                       QueryEnvironment *environment, DestReceiver *receiver, QueryCompletion *done)
{
    if (frees_renamed_statement(plan->utilityStmt)) {
        /* A proxy's agent takes a DEALLOCATE that stays listed there for one that has failed. */
        pgstat_report_activity(STATE_RUNNING, "/* skipped by gtm */ DEALLOCATE");
        return;
    }
    if (begins_to_write(plan->utilityStmt, text))
        send_writer_away();
    bool finishes = finishes_prepared(plan->utilityStmt) && !IsTransactionBlock();
    const VariableSetStmt *change = IsA(plan->utilityStmt, AlterSystemStmt)
                                        ? ((const AlterSystemStmt *)plan->utilityStmt)->setstmt
                                        : NULL;
    bool with_settings = change && keeps_included_settings(change);
    if (finishes)
        defer_cancels();
    (next_utility_hook ? next_utility_hook : standard_ProcessUtility)(
        plan, text, READ_ONLY_TREE context, params, environment, receiver, done);
    if (finishes)
        finish_commit(FLUSHED_LSN());
    if (change)
        restore_include_lines(with_settings, !change->name);
    if (finishes)
        resume_cancels(false);
}

/* A parallel worker loads its leader's libraries, but commits nothing. */
void _PG_init(void) /* NOLINT(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
{
    if (!IsUnderPostmaster || MyBgworkerEntry)
        return;
    pqsignal(SIGINT, on_cancel);
    RegisterXactCallback(on_transaction, NULL);
    next_utility_hook = ProcessUtility_hook;
    ProcessUtility_hook = on_utility;
    next_start_hook = ExecutorStart_hook;
    ExecutorStart_hook = on_executor_start;
}
