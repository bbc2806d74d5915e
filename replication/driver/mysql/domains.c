/* SPDX-License-Identifier: Apache-2.0
 *
 * FLUSH BINARY LOGS DELETE_DOMAIN_ID lowers a MariaDB primary's count of transactions (M1), as if
 * the server had gone back in time. So its agent keeps such a domain in gtid_slave_pos, as the
 * standbys do. The binary log stays without it, which is the statement's purpose.
 */
#include "replication/driver/mysql/mysql_int.h"

/* Adds the domains that have gone. False if there are none, or if another has gone back, as after
 * RESET MASTER. */
static bool add_deleted_domains(struct ms_gtids *now, const struct ms_gtids *before, uint32_t own)
{
    size_t count = now->count;
    for (const struct ms_origin *o = before->origins; o < before->origins + before->count; o++) {
        uint64_t last = ms_gtids_find(now, o->key)->last;
        if (last < o->last && (last || o->key == own || now->count == MS_ORIGINS_MAX))
            return false;
        if (last < o->last)
            now->origins[now->count++] = *o;
    }
    return now->count > count;
}

/* gtid_strict_mode would refuse a position that the binary log has passed meanwhile. */
static bool restore_domains(struct ms *ms)
{
    struct ms_gtids before = {0}, now = ms->status.executed;
    struct gtm_buf text = {0};
    if (!ms_gtids_add(&before, ms->written_gtids.data, true) ||
        !add_deleted_domains(&now, &before, (uint32_t)ms_number(ms_setting(ms, "gtid_domain_id"))))
        return true;
    ms_gtids_print(&now, &text);
    bool good = (!text.failed || ms_fail(ms, GTM_ENOMEM, "out of memory")) &&
                MS_DO(ms, "SET GLOBAL gtid_strict_mode = OFF") &&
                MS_DO(ms, "SET GLOBAL gtid_slave_pos = '%s'", text.data) &&
                MS_DO(ms, "SET GLOBAL gtid_strict_mode = ON");
    gtm_buf_fini(&text);
    return good && ms_read_status(ms);
}

bool ms_keep_domains(struct ms *ms)
{
    bool primary = ms->mariadb && ms_runs_as_primary(ms) && !ms->status.stream.channels;
    if (primary && ms->written_gtids.len && !ms->written_gtids.failed && !restore_domains(ms))
        return false;
    gtm_buf_clear(&ms->written_gtids);
    if (primary && ms->status.executed.count > 1)
        ms_gtids_print(&ms->status.executed, &ms->written_gtids);
    return true;
}
