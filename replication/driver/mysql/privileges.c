/* SPDX-License-Identifier: Apache-2.0
 *
 * MariaDB has no super_read_only. So the agent of a standby revokes the privileges that pass
 * read_only, outside the binary log, and gives them back when the member becomes the primary or
 * leaves the group. The record of that is in the account's own row of mysql.global_priv, so it
 * follows a rename or a backup, and goes with the account.
 *
 * The owner's REVOKE of such a privilege finds nothing to take on a standby. But like every change
 * of an account, it writes the server's version into the row. So a record counts only while that
 * version has the patch level CONFIRMED, and after a change the primary must confirm it again.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/log.h"

#define ACCESS  "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED)"
#define VERSION "IFNULL(JSON_VALUE(Priv, '$.version_id'), 0)"
/* READ_ONLY ADMIN, or a SUPER from before 10.11. */
#define PASSES    ACCESS " & (1 << 33 | (" VERSION " < 101100) << 15) > 0"
#define RECORDED  "JSON_EXISTS(Priv, '$.gtm_revoked')"
#define RECORD    "CAST(JSON_VALUE(Priv, '$.gtm_revoked') AS UNSIGNED)"
#define ASKING    "98"
#define CONFIRMED "99"
#define LEVEL     VERSION " MOD 100"
#define SET_LEVEL "'$.version_id', CAST(" VERSION " AS UNSIGNED) DIV 100 * 100 + "
#define UPDATE    MS_NO_WAIT "UPDATE mysql.global_priv SET Priv = "
#define KEY       "HEX(CONCAT(User, '@', Host))"
/* How many of these statements other sessions and the applier have begun. */
#define REVOKES                                                                                 \
    "(SELECT SUM(g.VARIABLE_VALUE - s.VARIABLE_VALUE) FROM information_schema.GLOBAL_STATUS g " \
    "JOIN information_schema.SESSION_STATUS s USING (VARIABLE_NAME) WHERE VARIABLE_NAME LIKE "  \
    "'COM_REVOKE%%')"
#define ACCOUNT                                                                                 \
    "IF(Host = '', CONCAT('`', REPLACE(User, '`', '``'), '`'), CONCAT(QUOTE(User), '@', QUOTE(" \
    "Host)))"
#define NAME   "IF(Host = '', CONCAT('the role ', User), CONCAT(User, '@', Host))"
#define AGENTS "(CONCAT(User, '@', Host) = CURRENT_USER() OR Host = '' AND User <=> CURRENT_ROLE())"
/* The writer's name does not lead to such an account. */
#define LOCAL "(Host = 'localhost' OR User = 'root' AND Host IN ('127.0.0.1', '::1', @@hostname))"

#define NO_SUCH_GRANT 1141u
#define ASK_AGAIN_MS  10000u /* a primary that does not answer delays the inspection */

/* Each row has the account for a statement, its name for people, and the third value. A dump drops
 * the table for a moment, and *ret is NULL then. */
static bool list_accounts(struct ms *ms, const char *condition, const char *third, MYSQL_RES **ret)
{
    return MS_GET(ms, ret, "SELECT " ACCOUNT ", " NAME ", %s FROM mysql.global_priv WHERE %s",
                  third, condition) ||
           ms_lacks_table(&ms->session);
}

struct ms_text ms_name_privileged(struct ms *ms, bool revocable)
{
    struct ms_text names = {""};
    MYSQL_RES *rows = NULL;
    if (ms->mariadb)
        list_accounts(
            ms, revocable ? PASSES " AND NOT " AGENTS : PASSES " AND NOT " LOCAL " AND " AGENTS,
            "0", &rows);
    for (MYSQL_ROW row; rows && (row = mysql_fetch_row(rows));)
        names = ms_text("%s%s%s", names.s, names.s[0] ? ", " : "", row[1]);
    mysql_free_result(rows);
    return names;
}

static bool give_back(struct ms *ms, const char *whom)
{
    struct ms_text condition = ms_text(RECORDED " AND %s", whom);
    MYSQL_RES *rows;
    bool good =
        list_accounts(ms, condition.s,
                      "IF(" LEVEL " = " CONFIRMED ", MAKE_SET(" RECORD " >> 15 & 1 | " RECORD
                      " >> 32 & 2, 'SUPER', 'READ_ONLY ADMIN'), NULL)",
                      &rows);
    bool any = rows && mysql_num_rows(rows);
    for (MYSQL_ROW row; good && any && (row = mysql_fetch_row(rows));) {
        if (!row[2])
            gtm_log(GTM_LOG_WARN, "agent",
                    "an account has just been changed, so it does not get back the privilege to "
                    "pass read_only: grant that again if it needs it",
                    gtm_kv_str("account", row[1]));
        else if (*row[2])
            good = MS_DO(ms, MS_NO_WAIT "GRANT %s ON *.* TO %s", row[2], row[0]);
    }
    mysql_free_result(rows);
    return good &&
           (!any || MS_DO(ms, UPDATE "JSON_REMOVE(Priv, '$.gtm_revoked') WHERE %s", condition.s));
}

bool ms_restore_privileges(struct ms *ms)
{
    return !ms->mariadb || give_back(ms, "TRUE");
}

/* A session keeps the global privileges of its login, and of the role that it has set. */
static bool end_privileged_sessions(struct ms *ms)
{
    if (ms->saved.revoking &&
        !ms_end_sessions(ms, &ms->session,
                         "(USER = 'unauthenticated user' OR " MS_CLIENTS " AND EXISTS (SELECT 1 "
                         "FROM mysql.global_priv p WHERE JSON_EXISTS(Priv, '$.gtm_revoked') AND "
                         "(p.Host = '' OR p.User IN ('', BINARY PROCESSLIST.USER))))",
                         NULL))
        return false;
    ms->saved.revoking = false;
    return true;
}

/* Gives the bits of a row that gtm revokes. In a row of an older version, SUPER stands for both. */
static const char *held_bits(const struct ms *ms)
{
    return ms->version < 101100 ? "(" ACCESS " & (1 << 33 | 1 << 15) | (" ACCESS
                                  " >> 15 & (" VERSION " < 100502)) << 33)"
                                : "((" PASSES ") << 33)";
}

/* Nothing waits for a lock: a backup that has one keeps the accounts from writing too. If the
 * owner's REVOKE may have come in between, the record is left for the primary to confirm. */
static bool revoke(struct ms *ms, const char *condition)
{
    MYSQL_RES *rows = NULL;
    ms->saved.revoking = true;
    ms_save(ms); /* a full disk must not leave them their privileges */
    bool good =
        MS_DO(ms, "SET @revokes = " REVOKES) && list_accounts(ms, condition, KEY, &rows) &&
        MS_DO(ms, UPDATE "JSON_SET(Priv, '$.gtm_revoked', %s) WHERE %s", held_bits(ms), condition);
    for (MYSQL_ROW row; good && rows && (row = mysql_fetch_row(rows));)
        good =
            MS_DO(ms, MS_NO_WAIT "REVOKE READ_ONLY ADMIN%s ON *.* FROM %s",
                  ms->version < 101100 ? ", SUPER" : "", row[0])
                ? MS_DO(ms,
                        UPDATE "JSON_SET(Priv, " SET_LEVEL CONFIRMED ") WHERE " KEY
                               " = '%s' AND @revokes = " REVOKES,
                        row[2])
                : ms->session.error == NO_SUCH_GRANT; /* it is only in the table, until a FLUSH */
    mysql_free_result(rows);
    return good;
}

/* A change that arrives after the question removes ASKING, so the answer then confirms nothing. A
 * primary that is handing over has only its own record. */
static bool confirm_record(struct ms *ms, struct ms_link *primary, const char *key)
{
    MYSQL_RES *held = NULL;
    bool good =
        MS_DO(ms,
              UPDATE "JSON_SET(Priv, " SET_LEVEL ASKING ") WHERE " KEY " = '%s' AND NOT " PASSES
                     " AND " VERSION " > 0",
              key) &&
        ms_run(ms, primary, &held,
               "SELECT %s | IF(" LEVEL " = " CONFIRMED ", IFNULL(" RECORD
               ", 0), 0) FROM mysql.global_priv WHERE " KEY " = '%s'",
               held_bits(ms), key) &&
        MS_DO(ms,
              UPDATE "JSON_SET(Priv, '$.gtm_revoked', " RECORD " & %" PRIu64
                     ", " SET_LEVEL CONFIRMED ") WHERE " KEY " = '%s' AND " LEVEL " = " ASKING,
              ms_number(ms_cell(held, 0, 0)), key);
    mysql_free_result(held);
    return good;
}

void ms_confirm_privileges(struct ms *ms)
{
    const struct repl_call *call = ms->call;
    struct ms_link link = {0};
    MYSQL_RES *rows;
    if (!ms->mariadb || !ms->saved.accounts || !ms->status.stream.connected || call->changing ||
        call->primary < 0 || call->primary == call->me || gtm_boot_ms() < ms->confirm_ms ||
        !list_accounts(ms, RECORD " > 0 AND " LEVEL " <> " CONFIRMED, KEY, &rows))
        return;
    bool good = !rows || !mysql_num_rows(rows) || ms_dial(ms, &link, call->primary, MS_READ_MS);
    for (MYSQL_ROW row; good && rows && (row = mysql_fetch_row(rows));) {
        ms_set_timeout(ms, MS_READ_MS);
        good = confirm_record(ms, &link, row[2]);
    }
    ms->confirm_ms = good ? 0 : gtm_boot_ms() + ASK_AGAIN_MS;
    mysql_free_result(rows);
    ms_disconnect(&link);
    ms_set_timeout(ms, MS_READ_MS);
}

bool ms_revoke_privileges(struct ms *ms)
{
    bool repairs = ms->call->maintenance;
    struct ms_text condition =
        ms_text(PASSES " AND NOT " AGENTS "%s", repairs ? " AND NOT " LOCAL : "");
    MYSQL_RES *rows;
    if (!ms->mariadb || !ms->saved.accounts)
        return true;
    bool good = list_accounts(ms, condition.s, "0", &rows) &&
                (!rows || !mysql_num_rows(rows) || revoke(ms, condition.s));
    mysql_free_result(rows);
    ms->revoke_failed = !good;
    return good && end_privileged_sessions(ms) && (!repairs || give_back(ms, LOCAL));
}
