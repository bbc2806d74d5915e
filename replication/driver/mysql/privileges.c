/* SPDX-License-Identifier: Apache-2.0
 *
 * MariaDB has no super_read_only. So the agent of a standby revokes the privileges that pass
 * read_only, outside the binary log, and gives them back when the member becomes the primary or
 * leaves the group. The record of that is in the account's own row of mysql.global_priv, so it
 * follows a rename or a backup, and goes with the account.
 */
#include "replication/driver/mysql/mysql_int.h"

#define ACCESS "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED)"
/* READ_ONLY ADMIN, or a SUPER from before 10.11. */
#define PASSES \
    ACCESS " & (1 << 33 | (IFNULL(JSON_VALUE(Priv, '$.version_id'), 0) < 101100) << 15) > 0"
#define ACCOUNT                                                                                 \
    "IF(Host = '', CONCAT('`', REPLACE(User, '`', '``'), '`'), CONCAT(QUOTE(User), '@', QUOTE(" \
    "Host)))"
#define NAME   "IF(Host = '', CONCAT('the role ', User), CONCAT(User, '@', Host))"
#define AGENTS "(CONCAT(User, '@', Host) = CURRENT_USER() OR Host = '' AND User <=> CURRENT_ROLE())"
/* The writer's name does not lead to such an account. */
#define LOCAL "(Host = 'localhost' OR User = 'root' AND Host IN ('127.0.0.1', '::1', @@hostname))"

#define NO_SUCH_GRANT 1141u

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

/* Whoever has lost another privilege meanwhile, as by REVOKE ALL, gets nothing back. */
static bool give_back(struct ms *ms, const char *whom)
{
    struct ms_text condition = ms_text("JSON_EXISTS(Priv, '$.gtm_revoked') AND %s", whom);
    MYSQL_RES *rows;
    bool good = list_accounts(ms, condition.s,
                              "CASE WHEN JSON_VALUE(Priv, '$.gtm_left') & ~" ACCESS " THEN NULL "
                              "WHEN JSON_VALUE(Priv, '$.gtm_revoked') & 1 << 15 THEN 'SUPER, "
                              "READ_ONLY ADMIN' ELSE 'READ_ONLY ADMIN' END",
                              &rows);
    bool any = rows && mysql_num_rows(rows);
    for (MYSQL_ROW row; good && any && (row = mysql_fetch_row(rows));)
        good = !row[2] || MS_DO(ms, MS_NO_WAIT "GRANT %s ON *.* TO %s", row[2], row[0]);
    mysql_free_result(rows);
    return good && (!any || MS_DO(ms,
                                  MS_NO_WAIT "UPDATE mysql.global_priv SET Priv = JSON_REMOVE("
                                             "Priv, '$.gtm_revoked', '$.gtm_left') WHERE %s",
                                  condition.s));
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

/* Nothing waits for a lock: a backup that has one keeps the accounts from writing too. */
static bool revoke(struct ms *ms, const char *condition, MYSQL_RES *accounts)
{
    bool super = ms->version < 101100;
    const char *bits = super ? "(1 << 33 | 1 << 15)" : "(1 << 33)";
    ms->saved.revoking = true;
    ms_save(ms); /* a full disk must not leave them their privileges */
    bool good = MS_DO(ms,
                      MS_NO_WAIT "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, "
                                 "'$.gtm_revoked', " ACCESS " & %s, '$.gtm_left', " ACCESS
                                 " & ~%s) WHERE %s",
                      bits, bits, condition);
    for (MYSQL_ROW row; good && (row = mysql_fetch_row(accounts));)
        good = MS_DO(ms, MS_NO_WAIT "REVOKE READ_ONLY ADMIN%s ON *.* FROM %s",
                     super ? ", SUPER" : "", row[0]) ||
               ms->session.error == NO_SUCH_GRANT; /* it is only in the table, until a FLUSH */
    return good;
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
                (!rows || !mysql_num_rows(rows) || revoke(ms, condition.s, rows));
    mysql_free_result(rows);
    ms->revoke_failed = !good;
    return good && end_privileged_sessions(ms) && (!repairs || give_back(ms, LOCAL));
}
