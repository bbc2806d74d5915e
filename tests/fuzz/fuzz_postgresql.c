/* SPDX-License-Identifier: Apache-2.0
 *
 * PostgreSQL's files and texts: any bytes are read safely, what is set in a configuration is found
 * there again, and a second edit changes nothing.
 */
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/conninfo.h"
#include "replication/driver/postgresql/hba.h"
#include "replication/driver/postgresql/restore_formats.h"
#include "tests/support/must.h"

#include <stdio.h>
#include <string.h>

static void check_edits(const char *text)
{
    static const char block[] = PG_HBA_BEGIN "\nhost a gtm_replication b c\n" PG_HBA_END;
    char *value = gtm_strndup(text, strcspn(text, "\n"));
    const struct pg_setting settings[] = {{"port", value}, {0}};
    struct gtm_buf once = {0}, twice = {0};
    pg_conf_edit(text, settings, &once);
    pg_conf_edit(once.data, settings, &twice);
    must(pg_conf_has(once.data, "port", value), "a setting is not found again");
    must(!*value || !pg_conf_has(once.data, "port", ""), "a setting passes for empty");
    must(strcmp(once.data, twice.data) == 0, "settings pile up");
    gtm_buf_clear(&once);
    gtm_buf_clear(&twice);
    pg_hba_edit(text, block, &once);
    pg_hba_edit(once.data, block, &twice);
    must(strcmp(once.data, twice.data) == 0, "rules pile up");
    gtm_buf_fini(&once);
    gtm_buf_fini(&twice);
    gtm_free(value);
}

/* Moving gtm's settings out and reading them back gives the same two layers. */
static void check_layers(const char *text)
{
    struct pg_layers first = {0}, second = {0};
    struct gtm_buf expanded = {0}, block = {0};
    pg_conf_expand(text, "", &expanded);
    pg_conf_split(expanded.data, &first);
    pg_conf_take_unmarked(&first, NULL);
    pg_conf_add_block(first.gtms.data, &block);
    char *stored = gtm_asprintf("%s" PG_INCLUDE_LINE "\n", first.owners.data);
    gtm_buf_clear(&expanded);
    pg_conf_expand(stored, block.data, &expanded);
    pg_conf_split(expanded.data, &second);
    must(strcmp(first.owners.data, second.owners.data) == 0, "the owner's settings change");
    must(strcmp(first.gtms.data, second.gtms.data) == 0, "gtm's settings change");
    pg_layers_fini(&first);
    pg_layers_fini(&second);
    gtm_buf_fini(&expanded);
    gtm_buf_fini(&block);
    gtm_free(stored);
}

static void check_quorum(const char *text)
{
    static const struct repl_spec spec = {.members_count = 2,
                                          .members = {{.name = "a"}, {.name = "b-1"}}};
    struct repl_quorum quorum, again;
    char written[PG_VALUE_BYTES];
    if (!pg_parse_quorum(&spec, text, &quorum))
        return;
    pg_quorum_text(&spec, quorum, written);
    must(pg_parse_quorum(&spec, written, &again) && again.acks == quorum.acks &&
             again.voters == quorum.voters,
         "a quorum changes in writing");
}

static void check_owners_texts(const char *text)
{
    static const struct repl_spec spec = {.members_count = 2,
                                          .members = {{.host = "10.0.0.1"}, {.host = "::1"}}};
    struct gtm_buf plain = {0}, once = {0}, twice = {0}, other = {0};
    char digest[REPL_CLIENTS_BYTES], value[8];
    bool own;
    pg_options_add(&plain, text);
    pg_options_merge("", plain.data, PG_REPLACE, &once);
    pg_options_merge(once.data, once.data, PG_NO_WEAKER, &twice);
    must(strcmp(once.data, twice.data) == 0, "options change in keeping");
    pg_conf_value(text, "port", value, sizeof(value));
    pg_parse_variables(text, &other);
    pg_rules_demand(text, &spec, 0, "", 0, &own);
    pg_rules_digest(text, &spec.members[0], digest);
    pg_rules_compare(digest, text, &spec.members[1], &other);
    pg_rules_compare(text, text + strlen(text) / 2, &spec.members[1], &other);
    gtm_buf_fini(&plain);
    gtm_buf_fini(&once);
    gtm_buf_fini(&twice);
    gtm_buf_fini(&other);
}

static void check_restore(const char *text)
{
    struct pg_backup backup;
    if (pg_parse_backup(text, &backup))
        must(backup.end_ms > 0 && backup.id[0] != '-', "a backup without an end, or an option");
    must(pg_parse_commit_ms(text) >= 0, "a commit before 1970");
    must(!pg_is_archive_name(text) || !strchr(text, '/'), "a WAL file's name is a path");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = gtm_strndup(size ? (const char *)data : "", size);
    struct pg_control control;
    struct pg_pid_file lock;
    struct pg_record record;
    struct repl_history history;
    const char *words[8];
    pg_parse_control(data, size, &control);
    if (!pg_parse_controldata(text, &control))
        must(control.segment_bytes > 0, "a segment size that cannot be divided by");
    pg_parse_record(text, &record);
    pg_parse_pid_file(text, &lock);
    must(lock.pid >= 0, "a pid that means a group");
    if (pg_parse_history(text, &history))
        for (unsigned i = 1; i < history.count; i++)
            must(history.ends[i - 1].timeline < history.ends[i].timeline, "timelines fall");
    must(pg_history_prefix(text, 2) <= size, "a prefix beyond the end");
    check_restore(text);
    check_edits(text);
    check_layers(text);
    check_quorum(text);
    check_owners_texts(text);
    for (size_t i = pg_parse_options(text, words, 8); i > 0; i--)
        must(strlen(words[i - 1]) < size, "a word beyond the end");
    gtm_free(text);
    return 0;
}
