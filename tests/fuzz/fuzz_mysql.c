/* SPDX-License-Identifier: Apache-2.0
 *
 * What MySQL, MariaDB and other agents say, through every parser of their driver. A set that is
 * merged with itself stays the same, has no excess over its own digest, and MariaDB's reads back.
 */
#include "replication/driver/mysql/formats.h"
#include "tests/support/must.h"

#include <stdlib.h>
#include <string.h>

static void gtids(const char *text, bool mariadb, size_t room)
{
    static struct ms_gtids set, again;
    static const struct ms_gtids none;
    struct gtm_buf printed = {0};
    uint64_t excess = 0;
    set.count = again.count = 0;
    if (!ms_gtids_add(&set, text, mariadb))
        return;
    uint64_t count = ms_gtids_count(&set), reach = ms_gtids_reach(&set, &none);
    check(count <= reach && reach <= INT64_MAX && reach == ms_gtids_reach(&none, &set));
    check(ms_gtids_add(&set, text, mariadb) && ms_gtids_count(&set) == count);
    char *digest = malloc(room);
    check(digest != NULL);
    ms_digest_print(&set, 7, set.origins[0].key, digest, room);
    ms_digest_excess(digest, 7, &set, &none, &excess);
    check(excess == 0);
    free(digest);
    ms_gtids_print(&set, &printed);
    if (mariadb)
        check(ms_gtids_add(&again, printed.data, true) && again.count == set.count &&
              memcmp(again.origins, set.origins, set.count * sizeof(set.origins[0])) == 0);
    gtm_buf_fini(&printed);
}

static void foreign_digest(const char *text)
{
    static const struct ms_gtids none, own = {2, {{1, 0, 5, 5}, {2, 0, 3, 9}}};
    uint64_t excess = 0;
    ms_digest_excess(text, 7, &own, &none, &excess);
    check(excess <= ms_gtids_count(&own));
}

static void options(const char *text)
{
    struct gtm_buf lines = {0};
    struct ms_tls tls;
    char value[8], account[MS_ACCOUNT_BYTES];
    ms_options_add_printed(&lines, text);
    ms_options_add(&lines, text, strlen(text));
    check(!lines.len || lines.data[lines.len - 1] == '\n');
    ms_options_find(lines.data, "rpl_semi_sync_master_enabled", value, sizeof(value));
    ms_options_find(text, "log_slave_updates", value, sizeof(value));
    check(!strchr(value, '\n') && ms_same_value(text, text));
    gtm_buf_fini(&lines);
    if (ms_tls_parse(text, &tls))
        for (enum ms_tls_key key = 0; key < MS_TLS_KEYS; key++)
            check(!tls.values[key][0] || strcmp(tls.values[MS_SSL], "1") == 0);
    check(strncmp(ms_voter_account(text, account), MS_VOTER_PREFIX, strlen(MS_VOTER_PREFIX)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* It has no spare bytes, so that the sanitizer sees a read past the NUL. */
    char *text = calloc(1, size + 1);
    if (text && size)
        memcpy(text, data, size);
    check(text != NULL);
    gtids(text, false, size + 1);
    gtids(text, true, size + 1);
    foreign_digest(text);
    options(text);
    check(ms_event_changes_data("Query", text) || text[0]);
    free(text);
    return 0;
}
