/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl operation export and verify: saves the failover record of a failover or switchover, and
 * verifies it without gtmd.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "replication/core/documents/failover_record.h"

#include <inttypes.h>
#include <string.h>

int ctl_operation_export(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = ctl_get(ctl, ctl_path("/api/v1/operations/%s/certificate", ctl->argv[0]), &root);
    char *text = rc == CTL_OK ? gtm_json_print(root, true) : NULL;

    if (text != NULL)
        gtm_buf_addf(&out, "%s\n", text);
    if (rc == CTL_OK && (text == NULL || out.failed))
        rc = ctl_out_of_memory();
    if (rc == CTL_OK)
        ctl_put_text(&out);
    gtm_buf_fini(&out);
    gtm_free(text);
    gtm_json_free(root);
    return rc;
}

static int check_file(const char *path, struct gtm_json **ret_result)
{
    struct gtm_json *root = NULL;
    struct gtm_error err = {0};
    int rc = ctl_read_saved(
        path, REPL_RECORD_BYTES_MAX,
        "If the record was truncated or edited, export it again: gtmctl operation export ID",
        &root);

    if (rc == CTL_OK && repl_record_verify(gtm_json_get(root, "item"), ret_result, &err))
        rc = ctl_fail(CTL_FAILED, "%s: %s", strcmp(path, "-") == 0 ? "standard input" : path,
                      err.text);
    gtm_json_free(root);
    return rc;
}

static int check_audit_log(const char *path, struct gtm_json *result)
{
    struct ctl_audit_find find = {.seq = gtm_json_i64(result, "audit_seq", 0)};
    struct gtm_json *root = NULL;
    int rc = ctl_audit_check_file(path, &find, &root);
    const struct gtm_json *chain = gtm_json_get(root, "item");

    if (rc != CTL_OK)
        return rc;
    bool same = strcmp(find.hash, gtm_json_str(result, "audit_hash", "?")) == 0;
    if (!gtm_json_bool(chain, "sound", false)) { /* that says nothing about the record */
        ctl_error("that audit log is broken, so it proves nothing: %s", ctl_text(chain, "error"));
        ctl_hint("Export the audit log again: gtmctl audit export");
        rc = CTL_FAILED;
    } else if (find.hash[0] == 0)
        repl_record_add_claim(result, "genuine", REPL_UNPROVEN, "%s does not have entry %" PRId64,
                              path, find.seq);
    else
        repl_record_add_claim(result, "genuine", same ? REPL_HOLDS : REPL_FALSE,
                              "entry %" PRId64 " of %s is %s; that audit log ends with hash %s",
                              find.seq, path, same ? "the same" : "another",
                              ctl_text(chain, "hash"));
    gtm_json_free(root);
    return rc;
}

void ctl_print_claims(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *result)
{
    static const struct ctl_column columns[] = {{"CLAIM", "name", CTL_COL_TEXT, false, false},
                                                {"RESULT", "word", CTL_COL_TEXT, false, false},
                                                {"WHY", "why", CTL_COL_LINE, false, false},
                                                {0}};

    ctl_line(out, 2, "%s: %s %s of %s, from %s to %s, %s", ctl_text(result, "verdict"),
             ctl_text(result, "kind"), ctl_text(result, "operation"), ctl_text(result, "group"),
             ctl_text(result, "from"), gtm_json_str(result, "to", "nobody"),
             ctl_text(result, "state"));
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, gtm_json_get(result, "claims"), columns);
    gtm_buf_addc(out, '\n');
    if (gtm_json_str(result, "audit_hash", NULL) != NULL)
        ctl_line(out, 2, "audit_hash, of entry %" PRId64 ": %s",
                 gtm_json_i64(result, "audit_seq", 0), ctl_text(result, "audit_hash"));
    ctl_line(out, 0, "What a failover record cannot prove by itself");
    EACH_ITEM(one, gtm_json_get(result, "not_proven"))
        ctl_line(out, 4, "  - %s", gtm_json_as_str(one));
}

int ctl_verify_record(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *result = NULL;

    if (ctl->file != NULL && strcmp(ctl->file, "-") == 0 && strcmp(ctl->argv[0], "-") == 0)
        return ctl_fail(
            CTL_USAGE,
            "only one of the failover record and the audit log can come from standard input");
    int rc = check_file(ctl->argv[0], &result);
    if (rc == CTL_OK && ctl->file != NULL)
        rc = check_audit_log(ctl->file, result);
    *ret_root = ctl_envelope("CertificateCheck", NULL);
    gtm_json_add(*ret_root, "item", result);
    return rc;
}

int ctl_claims_status(const struct ctl *ctl, const struct gtm_json *result)
{
    (void)ctl;
    if (ctl_has(result, "verdict", repl_record_verdict_names[REPL_HOLDS]))
        return CTL_OK;
    return ctl_has(result, "verdict", repl_record_verdict_names[REPL_UNPROVEN]) ? CTL_DEGRADED
                                                                                : CTL_FAILED;
}
