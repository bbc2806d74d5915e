/* SPDX-License-Identifier: Apache-2.0
 *
 * What a program of the driver exec prints. Whatever is taken from it can stand in a report, and
 * steers no terminal.
 */
#include "replication/core/documents/documents.h"
#include "replication/driver/exec_formats.h"
#include "replication/driver/managed_state.h"

#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

static void check_text(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct repl_spec spec = {.name = "g",
                                          .driver = REPL_EXEC,
                                          .members_count = 2,
                                          .members = {{.name = "a", .host = "10.0.0.1", .port = 1},
                                                      {.name = "b", .host = "::1", .port = 2}}};
    static struct repl_findings findings;
    static struct repl_report report, again;
    const struct repl_call call = {.spec = &spec, .primary = 1, .timeline = 1};
    const char *answer = size ? (const char *)data : "";
    struct repl_managed_state runtime = {0};
    struct repl_managed_task deed = {0};
    struct repl_observation observation;
    struct gtm_error err = {0};
    char said[REPL_TEXT_BYTES];
    repl_exec_read_result(answer, size, &deed, said);
    check_text(said);
    check_text(deed.kept);
    if (repl_exec_read_inspection(answer, size, &spec, &observation, &findings, &err) != GTM_OK) {
        if (!err.text[0])
            abort();
        return 0;
    }
    check_text(findings.error);
    if (observation.upstream >= spec.members_count ||
        (observation.streaming && observation.upstream == REPL_NOBODY))
        abort();
    repl_managed_describe(&runtime, &call, &observation, &report.db);
    report.flaws = findings.defects;
    memcpy(report.trouble, findings.error, sizeof(report.trouble));
    char *text = repl_report_print(&spec, &report);
    if (text && (repl_report_parse(&spec, text, strlen(text), &again, NULL) != GTM_OK ||
                 again.db.position.lsn != report.db.position.lsn ||
                 again.db.system_id != report.db.system_id))
        abort();
    gtm_free(text);
    return 0;
}
