/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares a primary with a standby while both run: the definitions and the tables that have
 * changed on the primary since the last comparison. It takes no lock beyond a SELECT's.
 *
 * Both sides are read as sets of keys with values: an object with its definition, or a bucket with
 * the sum of its rows' checksums. They are not read at the same position. But a logged change makes
 * a key differ only for a moment, while an unlogged one leaves the same difference in every round.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/thread.h"

#define ENTRIES_MAX 4000000u /* of one query */
#define SMALL_BYTES (256u << 20)
#define SCAN_MS     (UINT64_C(24) * 3600000)
#define CATCH_UP_MS 120000u
#define ROUNDS_MAX  24u
/* The rounds that a difference must last, since a row that flips between two values can repeat one.
 * A round in which the primary has not changed counts for half of them. */
#define SURE     16u
#define DOUBTFUL 6u

#define LOCK_TIMEOUT 1205u
#define INTERRUPTED  1317u

#define USERS(schema) \
    " WHERE " schema " NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'gtm')"
#define GRANTS(view, object)                                                   \
    "SELECT GRANTEE, " object ", PRIVILEGE_TYPE FROM information_schema." view \
    "_PRIVILEGES WHERE "                                                       \
    "GRANTEE NOT LIKE '''gtm\\_%' AND PRIVILEGE_TYPE NOT IN ('READ_ONLY ADMIN', 'SUPER', 'USAGE')"
/* Changes with each commit to a table. A time has only seconds, so a recent one proves nothing. */
#define STAMP                                                                                      \
    "CONCAT_WS(' ', CREATE_TIME, UPDATE_TIME, TABLE_ROWS = 0, IF(UPDATE_TIME >= NOW() - INTERVAL " \
    "1 SECOND, NOW(6), 0))"

enum { SCHEMA, NAME, HAS_ROWS, KEY_COLUMNS, TABLE_STAMP = KEY_COLUMNS, WAS_WRITTEN, BYTES };
/* Three columns name an object, and the others define it. The first query lists the tables, and its
 * further columns are only about this server. */
static const char *const catalog[] = {
    "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE <> 'SEQUENCE' AND ENGINE IN ('InnoDB', 'MyISAM', "
    "'Aria', 'ROCKSDB'), " STAMP ", UPDATE_TIME IS NOT NULL, DATA_LENGTH FROM "
    "information_schema.TABLES" USERS("TABLE_SCHEMA"),
    "SELECT SCHEMA_NAME, '', '', DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA" USERS(
        "SCHEMA_NAME") " AND SCHEMA_NAME NOT LIKE '#mysql50#%'",
    "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, COLUMN_TYPE, IS_NULLABLE, COLUMN_DEFAULT, "
    "COLLATION_NAME, EXTRA, GENERATION_EXPRESSION FROM information_schema.COLUMNS" USERS(
        "TABLE_SCHEMA"),
    "SELECT TABLE_SCHEMA, TABLE_NAME, CONCAT(INDEX_NAME, ' ', SEQ_IN_INDEX), COLUMN_NAME, "
    "NON_UNIQUE, SUB_PART FROM information_schema.STATISTICS" USERS("TABLE_SCHEMA"),
    "SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME FROM "
    "information_schema.TABLE_CONSTRAINTS" USERS("TABLE_SCHEMA"),
    "SELECT DISTINCT TABLE_SCHEMA, TABLE_NAME, PARTITION_NAME, PARTITION_DESCRIPTION FROM "
    "information_schema.PARTITIONS" USERS("TABLE_SCHEMA") " AND PARTITION_NAME IS NOT NULL",
    "SELECT TABLE_SCHEMA, TABLE_NAME, '', DEFINER, VIEW_DEFINITION FROM "
    "information_schema.VIEWS" USERS("TABLE_SCHEMA"),
    "SELECT ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_TYPE, DEFINER, SECURITY_TYPE, ROUTINE_DEFINITION "
    "FROM information_schema.ROUTINES" USERS("ROUTINE_SCHEMA"),
    "SELECT TRIGGER_SCHEMA, TRIGGER_NAME, EVENT_OBJECT_TABLE, ACTION_TIMING, EVENT_MANIPULATION, "
    "ACTION_STATEMENT FROM information_schema.TRIGGERS" USERS("TRIGGER_SCHEMA"),
    "SELECT EVENT_SCHEMA, EVENT_NAME, '', INTERVAL_VALUE, INTERVAL_FIELD, EVENT_DEFINITION FROM "
    "information_schema.EVENTS" USERS("EVENT_SCHEMA"),
    /* It fails where gtm's account may not read everything yet, and would see only a part. */
    "SELECT CONCAT(User, '@', Host), '', '', plugin, HEX(authentication_string) /*!80000 , "
    "account_locked */ /*M! , (SELECT JSON_EXTRACT(Priv, '$.account_locked') <=> 'true' FROM "
    "mysql.global_priv p WHERE p.User = u.User AND p.Host = u.Host) */ FROM mysql.user u WHERE "
    "User NOT LIKE 'gtm\\_%'",
    "SELECT /*!80000 TO_USER, FROM_USER, TO_HOST FROM mysql.role_edges */ /*M! User, Role, Host "
    "FROM mysql.roles_mapping */",
    "SELECT CONCAT(User, '@', Host), Db, Routine_name, Proc_priv FROM mysql.procs_priv",
    GRANTS("USER", "''"),
    GRANTS("SCHEMA", "TABLE_SCHEMA"),
    GRANTS("TABLE", "CONCAT(TABLE_SCHEMA, '.', TABLE_NAME)"),
    GRANTS("COLUMN", "CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, '.', COLUMN_NAME)"),
};
#define CATALOG_QUERIES (sizeof(catalog) / sizeof(catalog[0]))

struct entry {
    uint64_t key, value;
    uint64_t stamp; /* a table's, else 0 */
    MYSQL_ROW row;  /* borrowed from the set's results */
};
/* What one server has said, sorted by key. */
struct set {
    struct entry *entries;
    size_t count;
    MYSQL_RES *results[CATALOG_QUERIES];
};
/* A key that has differed in every round so far. */
struct doubt {
    uint64_t key, difference;
    unsigned rounds;
};
struct doubts {
    struct doubt *all;
    size_t count;
};
/* The catalog, or a table. */
struct subject {
    const char *const *queries;
    size_t count;
    const char *stamp; /* a query whose answer changes with it */
};

/* While the thread runs, others touch only the atomics. */
struct ms_comparer {
    struct ms ms; /* has only what ms_run needs */
    struct repl_call call;
    struct ms_link primary, standby;
    char standby_name[REPL_NAME_BYTES], where[REPL_DETAIL_BYTES];
    struct set before, now; /* the primary's catalog */
    bool has_before, thorough, runs;
    bool undecided;   /* a thorough comparison has left doubts */
    uint64_t busy_ms; /* that the primary has spent on this comparison */
    pthread_t thread;
    atomic_bool cancel, awaits_beat;
    _Atomic enum ms_outcome outcome;
};

/* --- sets --- */

static uint64_t hash_cells(uint64_t hash, MYSQL_ROW row, unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++)
        hash = ms_hash_more(hash, row[i] ? row[i] : "\1");
    return hash;
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = ((const struct entry *)a)->key, y = ((const struct entry *)b)->key;
    return (x > y) - (x < y);
}

static const struct entry *find_entry(const struct set *set, uint64_t key)
{
    static const struct entry none = {0};
    const struct entry *found = set->count ? bsearch(&(struct entry){.key = key}, set->entries,
                                                     set->count, sizeof(*found), by_key)
                                           : NULL;
    return found ? found : &none;
}

static void free_set(struct set *set)
{
    for (size_t i = 0; i < CATALOG_QUERIES; i++)
        mysql_free_result(set->results[i]);
    gtm_free(set->entries);
    *set = (struct set){0};
}

/* A table that a server lacks is an empty set. */
static bool read_set(struct ms_comparer *c, struct ms_link *link, const struct subject *subject,
                     struct set *set)
{
    bool of_rows = subject->queries != catalog;
    size_t count = 0;
    free_set(set);
    ms_set_timeout(&c->ms, SCAN_MS);
    for (size_t i = 0; i < subject->count; i++) {
        bool good = ms_run(&c->ms, link, &set->results[i], MS_SCAN_COMMENT " %s LIMIT %u",
                           subject->queries[i], ENTRIES_MAX);
        c->busy_ms += link == &c->primary ? gtm_boot_ms() - link->sent_ms : 0;
        if (!good)
            return of_rows && ms_lacks_table(link);
        if (mysql_num_rows(set->results[i]) == ENTRIES_MAX)
            return false;
        count += mysql_num_rows(set->results[i]);
    }
    set->entries = gtm_calloc(count + 1, sizeof(*set->entries));
    for (size_t i = 0; set->entries && i < subject->count; i++) {
        unsigned columns = mysql_num_fields(set->results[i]), keys = of_rows ? 1 : KEY_COLUMNS;
        bool of_tables = !of_rows && i == 0;
        for (MYSQL_ROW row; (row = mysql_fetch_row(set->results[i]));)
            set->entries[set->count++] = (struct entry){
                hash_cells(i + 1, row, 0, keys),
                of_rows ? ms_number(row[1]) : hash_cells(1, row, keys, of_tables ? keys : columns),
                of_tables ? hash_cells(1, row, TABLE_STAMP, TABLE_STAMP + 1) : 0, row};
    }
    if (set->entries)
        qsort(set->entries, set->count, sizeof(*set->entries), by_key);
    return set->entries != NULL;
}

/* Lists the keys whose values differ; with `tables_only`, only the tables of `a`. */
static bool find_doubts(const struct set *a, const struct set *b, bool tables_only,
                        struct doubts *ret)
{
    ret->count = 0;
    ret->all = gtm_calloc(a->count + b->count + 1, sizeof(*ret->all));
    for (const struct entry *e = a->entries; ret->all && e < a->entries + a->count; e++)
        if (e->value != find_entry(b, e->key)->value && (!tables_only || e->stamp))
            ret->all[ret->count++].key = e->key;
    for (size_t i = 0; ret->all && i < b->count; i++)
        if (!find_entry(a, b->entries[i].key)->row)
            ret->all[ret->count++].key = b->entries[i].key;
    return ret->all != NULL;
}

/* --- rounds --- */

/* Returns once `to` shows all that `from` shows now, and a later heartbeat. A standby can be ahead,
 * since the primary shows a commit only after the acknowledgement. MariaDB's domains may overtake
 * each other. */
static bool await_beat(struct ms_comparer *c, struct ms_link *from, struct ms_link *to)
{
    struct ms *ms = &c->ms;
    MYSQL_RES *then, *now = NULL;
    ms_set_timeout(ms, CATCH_UP_MS);
    bool good =
        ms_run(ms, from, &then, "SELECT beat /*M! , @@gtid_binlog_pos */ FROM gtm.heartbeat");
    const char *gtids = to == &c->standby ? ms_cell(then, 0, 1) : "";
    atomic_store(&c->awaits_beat, true);
    while (good && !ms_number(ms_cell(now, 0, 0))) {
        mysql_free_result(now);
        now = NULL;
        good = ms_wait(ms, 50, "") &&
               ms_run(ms, to, &now,
                      "SELECT beat > %" PRIu64
                      " /*M! AND MASTER_GTID_WAIT('%s', 0) = 0 */ FROM gtm.heartbeat",
                      ms_number(ms_cell(then, 0, 0)), gtids);
    }
    atomic_store(&c->awaits_beat, false);
    mysql_free_result(then);
    mysql_free_result(now);
    return good;
}

static bool read_stamp(struct ms_comparer *c, const struct subject *subject, uint64_t *ret)
{
    MYSQL_RES *rows;
    if (!ms_run(&c->ms, &c->primary, &rows, "%s", subject->stamp))
        return false;
    *ret = 1;
    for (MYSQL_ROW row; (row = mysql_fetch_row(rows));)
        *ret = hash_cells(*ret, row, 0, mysql_num_fields(rows));
    mysql_free_result(rows);
    return true;
}

/* Drops the doubts that are settled, and returns the one that has lasted longest. */
static struct doubt weigh_doubts(struct doubts *doubts, const struct set *primary,
                                 const struct set *standby, unsigned weight)
{
    struct doubt worst = {0};
    size_t kept = 0;
    for (size_t i = 0; i < doubts->count; i++) {
        struct doubt d = doubts->all[i];
        uint64_t difference = find_entry(primary, d.key)->value - find_entry(standby, d.key)->value;
        if (!difference)
            continue;
        d.rounds = !d.difference || d.difference == difference ? d.rounds + weight : 0;
        d.difference = difference;
        doubts->all[kept++] = d;
        worst = d.rounds > worst.rounds ? d : worst;
    }
    doubts->count = kept;
    return worst;
}

static void name_object(struct ms_comparer *c, MYSQL_ROW row)
{
    if (row && row[SCHEMA] && row[NAME])
        MS_FMT(c->where, "%s%s%s", row[SCHEMA], row[NAME][0] ? "." : "", row[NAME]);
}

/* Most subjects are the same at once, so the first round does not wait. It also finds the doubts,
 * unless they are given. */
static enum ms_outcome settle(struct ms_comparer *c, const struct subject *subject,
                              struct doubts *doubts)
{
    struct set primary = {0}, standby = {0};
    struct doubt worst = {0};
    uint64_t stamp = 0, last = 0;
    bool good = true;
    for (unsigned round = 0; good && round < ROUNDS_MAX && worst.rounds < SURE; round++) {
        good = (!round || await_beat(c, &c->standby, &c->primary)) &&
               read_set(c, &c->primary, subject, &primary) &&
               (!round || await_beat(c, &c->primary, &c->standby)) &&
               read_set(c, &c->standby, subject, &standby) && read_stamp(c, subject, &stamp) &&
               (doubts->all || find_doubts(&primary, &standby, false, doubts));
        if (good)
            worst = weigh_doubts(doubts, &primary, &standby,
                                 !round          ? 0
                                 : stamp == last ? SURE / 2
                                                 : 1);
        if (!doubts->count)
            break;
        last = stamp;
        if (worst.rounds >= DOUBTFUL)
            atomic_store(&c->outcome, MS_DOUBTING);
    }
    if (subject->queries == catalog) {
        name_object(c, find_entry(&standby, worst.key)->row);
        name_object(c, find_entry(&primary, worst.key)->row);
    }
    bool differs = worst.rounds >= SURE;
    c->undecided |= good && !differs && doubts->count && c->thorough;
    free_set(&primary);
    free_set(&standby);
    gtm_free(doubts->all);
    return !good ? MS_UNFINISHED : differs ? MS_DIFFERENT : MS_SAME;
}

/* --- what is compared --- */

/* Only what has changed on the primary: a standby may have indexes or accounts of its own. */
static enum ms_outcome compare_catalog(struct ms_comparer *c)
{
    const struct subject subject = {
        catalog, CATALOG_QUERIES,
        "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Com_(create|alter|drop|rename|grant|"
        "revoke|set_password)'"};
    struct doubts doubts;
    if (!read_set(c, &c->primary, &subject, &c->now) ||
        !find_doubts(&c->now, &c->before, !c->has_before, &doubts))
        return MS_UNFINISHED;
    if (doubts.count)
        return settle(c, &subject, &doubts);
    gtm_free(doubts.all);
    return MS_SAME;
}

static void add_identifier(struct gtm_buf *out, const char *name)
{
    gtm_buf_adds(out, "`");
    for (; *name; name++)
        gtm_buf_addf(out, *name == '`' ? "`%c" : "%c", *name);
    gtm_buf_adds(out, "`");
}

/* Each column has a checksum of its own, so that no value can exceed max_allowed_packet. */
static bool compose_scan(struct ms_comparer *c, MYSQL_ROW table, const char *where,
                         struct gtm_buf *out)
{
    MYSQL_RES *columns;
    if (!ms_run(&c->ms, &c->primary, &columns,
                "SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE %s AND EXTRA NOT REGEXP "
                "'VIRTUAL|STORED' ORDER BY ORDINAL_POSITION",
                where))
        return false;
    gtm_buf_adds(out, "SELECT crc % 65536, SUM(crc + 1) FROM (SELECT CRC32(CONCAT_WS(' ', 0");
    for (MYSQL_ROW column; (column = mysql_fetch_row(columns));) {
        gtm_buf_adds(out, ", IFNULL(CRC32(");
        add_identifier(out, column[0]);
        gtm_buf_adds(out, "), -1)");
    }
    mysql_free_result(columns);
    gtm_buf_adds(out, ")) crc FROM ");
    add_identifier(out, table[SCHEMA]);
    gtm_buf_adds(out, ".");
    add_identifier(out, table[NAME]);
    gtm_buf_adds(out, ") checksums GROUP BY 1");
    return !out->failed;
}

static bool may_work_later(const struct ms_link *link)
{
    return !link->sql || link->error == LOCK_TIMEOUT || link->error == INTERRUPTED;
}

static enum ms_outcome compare_table(struct ms_comparer *c, MYSQL_ROW table)
{
    struct ms_text where = ms_text("TABLE_SCHEMA = %s AND TABLE_NAME = %s",
                                   ms_quote(table[SCHEMA]).s, ms_quote(table[NAME]).s),
                   stamp =
                       ms_text("SELECT " STAMP " FROM information_schema.TABLES WHERE %s", where.s);
    struct gtm_buf scan = {0};
    enum ms_outcome outcome = MS_UNFINISHED;
    name_object(c, table);
    if (compose_scan(c, table, where.s, &scan))
        outcome = settle(c, &(struct subject){(const char *[]){scan.data}, 1, stamp.s},
                         &(struct doubts){0});
    gtm_buf_fini(&scan);
    /* A table that the primary itself cannot read must not hide the others. */
    bool unreadable =
        c->primary.error && !ms_lacks_table(&c->primary) && !may_work_later(&c->primary);
    return outcome == MS_UNFINISHED && unreadable ? MS_SAME : outcome;
}

static uint64_t number_of(const struct entry *table, unsigned column)
{
    return table->row[column] ? ms_number(table->row[column]) : 0;
}

/* Small tables come first, since the first difference ends it. A restart has made the server forget
 * which were written. */
static enum ms_outcome compare_tables(struct ms_comparer *c)
{
    enum ms_outcome outcome = MS_SAME;
    for (int large = 0; large <= c->thorough; large++)
        for (size_t i = 0; outcome == MS_SAME && i < c->now.count; i++) {
            const struct entry *e = &c->now.entries[i];
            if (e->stamp && number_of(e, HAS_ROWS) &&
                (number_of(e, BYTES) > SMALL_BYTES) == large &&
                (c->has_before ? e->stamp != find_entry(&c->before, e->key)->stamp
                               : c->thorough || number_of(e, WAS_WRITTEN)))
                outcome = compare_table(c, e->row);
        }
    return outcome;
}

/* --- the thread --- */

static bool prepare_session(struct ms_comparer *c, struct ms_link *link)
{
    ms_set_timeout(&c->ms, MS_ACT_MS);
    return ms_run(
               &c->ms, link, NULL,
               "SET SESSION sql_mode = '', time_zone = '+00:00', autocommit = 1, sql_big_selects "
               "= 1, lock_wait_timeout = 10, wait_timeout = 86400, %s = 0",
               c->ms.mariadb ? "max_statement_time"
                             : "information_schema_stats_expiry = 0, max_execution_time") &&
           ms_run(&c->ms, link, NULL, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
}

static void *run_comparison(void *arg)
{
    struct ms_comparer *c = arg;
    enum ms_outcome outcome = MS_UNFINISHED;
    if (prepare_session(c, &c->primary) && prepare_session(c, &c->standby))
        outcome = compare_catalog(c);
    if (outcome == MS_SAME)
        outcome = compare_tables(c);
    /* Heavy writes alone can leave doubts, so they justify no copy. The suspicion stays. */
    c->undecided &= outcome == MS_SAME;
    if (c->undecided)
        outcome = MS_UNFINISHED;
    if (outcome != MS_UNFINISHED) {
        free_set(&c->before);
        c->before = c->now;
        c->now = (struct set){0};
        c->has_before = true;
    }
    ms_disconnect(&c->primary);
    atomic_store(&c->outcome, outcome);
    return NULL;
}

struct ms_comparer *ms_comparer_new(void)
{
    return gtm_calloc(1, sizeof(struct ms_comparer));
}

/* The session with the standby is kept, since a login from afar holds up an inspection. */
bool ms_compare(struct ms *ms, struct ms_comparer *c, int standby, bool thorough)
{
    const struct repl_member *to = &ms->call->spec->members[standby];
    bool stands =
        c->standby.sql && ms_same(c->standby_name, to->name) && !ms_is_answered(&c->standby, 0);
    bool good = stands || ms_dial(ms, &c->standby, standby, MS_READ_MS);
    ms_set_timeout(ms, MS_READ_MS);
    MS_FMT(c->standby_name, "%s", to->name);
    c->call.cancel = &c->cancel;
    c->ms.call = &c->call;
    c->ms.mariadb = ms->mariadb;
    c->thorough = thorough;
    c->undecided = false;
    c->busy_ms = 0;
    atomic_store(&c->cancel, false);
    atomic_store(&c->outcome, MS_COMPARING);
    c->runs =
        good && ms_connect(ms, &c->primary) && gtm_thread_start(&c->thread, run_comparison, c) == 0;
    return c->runs;
}

enum ms_outcome ms_comparer_poll(struct ms_comparer *c, char where[REPL_DETAIL_BYTES],
                                 uint64_t *ret_busy_ms)
{
    enum ms_outcome outcome = c->runs ? atomic_load(&c->outcome) : MS_IDLE;
    if (outcome < MS_SAME)
        return outcome;
    pthread_join(c->thread, NULL);
    c->runs = false;
    memcpy(where, c->where, sizeof(c->where));
    if (outcome == MS_UNFINISHED && !c->undecided)
        where[0] = '\0';
    *ret_busy_ms = c->busy_ms;
    return outcome;
}

void ms_comparer_cancel(struct ms_comparer *c)
{
    atomic_store(&c->cancel, true);
}

bool ms_comparer_awaits_beat(const struct ms_comparer *c)
{
    return c && atomic_load(&c->awaits_beat);
}

void ms_comparer_free(struct ms_comparer *c)
{
    if (!c)
        return;
    ms_comparer_cancel(c);
    if (c->runs)
        pthread_join(c->thread, NULL);
    ms_disconnect(&c->primary);
    ms_disconnect(&c->standby);
    free_set(&c->before);
    free_set(&c->now);
    gtm_free(c);
}
