/* SPDX-License-Identifier: Apache-2.0
 *
 * Where an apply comes from, and what it would undo. See pipeline.h.
 */
#include "gtm/ctl/config/pipeline.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/revision/claim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COMMITS_MAX_BYTES (256u << 20) /* six million commits */
#define SHOWN_MAX         10

bool ctl_pipeline_wanted(const struct ctl *ctl)
{
    return ctl->plan != NULL || ctl->pipeline.repository != NULL || ctl->pipeline.commits != NULL ||
           ctl->pipeline.signed_off_by != NULL || ctl->pipeline.replaces != 0 ||
           ctl->output >= CTL_MARKDOWN;
}

void ctl_pipeline_fini(struct ctl_pipeline *p)
{
    gtm_free(p->commits);
    gtm_json_free(p->claim);
    gtm_json_free(p->history);
    gtm_json_free(p->undoes);
}

/* ---- the source ---- */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line == '\n' ? line + 1 : line;
}

static int read_commits(const char *path, struct ctl_pipeline *p)
{
    struct gtm_error err = {0};
    size_t len = 0, number = 1;
    if (gtm_fs_read_text(path, COMMITS_MAX_BYTES, &p->commits, &len, &err) != GTM_OK)
        return ctl_fail_with(CTL_USAGE, &err);
    for (const char *line = p->commits; *line != 0 || number == 1; line = next_line(line), number++)
        if (!gtm_claim_commit_ok(line, strcspn(line, "\n")))
            return ctl_fail(CTL_USAGE,
                            "%s:%zu: not a commit; --commits needs the output of git rev-list HEAD",
                            path, number);
    return CTL_OK;
}

/* Such tokens change with every job, and the name must stay the same. */
static char *without_login(const char *repository)
{
    size_t start = 0, len = gtm_claim_login(repository, &start);
    return gtm_asprintf("%.*s%s", (int)start, repository, repository + start + len);
}

static int read_source(const struct ctl *ctl, struct ctl_pipeline *p)
{
    struct gtm_error err = {0};
    char commit[GTM_CLAIM_COMMIT_MAX + 1];
    if (ctl->pipeline.repository == NULL && ctl->pipeline.commits == NULL &&
        ctl->pipeline.signed_off_by == NULL && ctl->pipeline.replaces == 0)
        return CTL_OK;
    if (ctl->pipeline.repository == NULL || ctl->pipeline.commits == NULL)
        return ctl_fail(
            CTL_USAGE,
            "a pipeline must say where its files come from: give both --repository and --commits");
    if (ctl->now)
        return ctl_fail(
            CTL_USAGE,
            "--now cannot be used with --repository, because it could replace a revision that is "
            "still rolling out without your seeing it; in an emergency, apply by hand");
    int rc = read_commits(ctl->pipeline.commits, p);
    if (rc != CTL_OK)
        return rc;
    snprintf(commit, sizeof(commit), "%.*s", (int)strcspn(p->commits, "\n"), p->commits);
    char *repository = without_login(ctl->pipeline.repository);
    if (repository == NULL)
        return ctl_out_of_memory();
    p->claim = gtm_json_object();
    gtm_json_add_str(p->claim, "repository", repository);
    gtm_free(repository);
    gtm_json_add_str(p->claim, "commit", commit);
    gtm_json_add_str(p->claim, "signed_off_by", ctl->pipeline.signed_off_by);
    if (gtm_claim_check(p->claim, &err) == GTM_OK)
        return CTL_OK;
    return ctl_fail(CTL_USAGE, "%s", err.text);
}

/* ---- digests ---- */

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct gtm_manifest_file *)a)->name,
                  ((const struct gtm_manifest_file *)b)->name);
}

/* Of the lines that sha256sum prints for the files, in the order of their names. */
static bool digest(const struct gtm_manifest *m, char ret[GTM_SHA256_HEX_BYTES])
{
    struct gtm_manifest_file *sorted = gtm_calloc(m->files_count + 1, sizeof(*sorted));
    struct gtm_buf lines = {0};
    if (sorted == NULL)
        return false;
    for (size_t i = 0; i < m->files_count; i++)
        sorted[i] = m->files[i];
    qsort(sorted, m->files_count, sizeof(*sorted), by_name);
    for (size_t i = 0; i < m->files_count; i++)
        gtm_buf_addf(&lines, "%s  %s\n", sorted[i].sha256, sorted[i].name);
    bool ok = !lines.failed && gtm_sha256_hex(lines.data != NULL ? lines.data : "", lines.len, ret);
    gtm_buf_fini(&lines);
    gtm_free(sorted);
    return ok;
}

static int read_base(struct ctl *ctl, struct ctl_pipeline *p)
{
    struct gtm_json *root = NULL;
    struct gtm_error err = {0};
    struct gtm_manifest *base = gtm_manifest_new();
    if (base == NULL)
        return ctl_out_of_memory();
    int rc = ctl_get(ctl, ctl_path("/api/v1/intent"), &root);
    const struct gtm_json *files = gtm_json_pointer(root, "/item/files");
    p->base_rev = gtm_json_i64(gtm_json_get(root, "item"), "current_rev", 0);
    if (gtm_json_count(files) > 0 && gtm_manifest_files_parse(base, files, &err) != GTM_OK)
        rc = ctl_fail(CTL_FAILED, "revision %" PRId64 ": %s", p->base_rev, err.text);
    if (rc == CTL_OK && !digest(base, p->base_sha256))
        rc = ctl_out_of_memory();
    gtm_manifest_free(base);
    gtm_json_free(root);
    return rc;
}

/* ---- what it would undo ---- */

static const struct gtm_json *revision(const struct ctl_pipeline *p, int64_t rev)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(p->history, "items"));
    while (one != NULL && gtm_json_i64(one, "rev", 0) != rev)
        one = gtm_json_next(one);
    return one;
}

static const struct gtm_json *claim_of(const struct gtm_json *one)
{
    return gtm_json_get(one, GTM_CLAIM_KEY);
}

static bool is_ancestor(const struct ctl_pipeline *p, const struct gtm_json *claim)
{
    const char *commit = ctl_text(claim, "commit");
    size_t len = strlen(commit);
    if (!gtm_claim_same(claim, p->claim, "repository"))
        return false;
    for (const char *line = p->commits; *line != 0; line = next_line(line))
        if (strcspn(line, "\n") == len && memcmp(line, commit, len) == 0)
            return true;
    return false;
}

static const char *origin_of(const struct ctl_pipeline *p, const struct gtm_json *claim)
{
    if (claim == NULL)
        return "hand";
    if (!gtm_claim_same(claim, p->claim, "repository"))
        return "other_repository";
    return gtm_claim_same(claim, p->claim, "commit") ? "same_commit" : "other_commit";
}

static bool first_is_from(const struct ctl_pipeline *p, const char *origin)
{
    return ctl_has(gtm_json_first(p->undoes), "from", origin);
}

static void note_undone(struct ctl_pipeline *p, int64_t rev, const struct gtm_json *one)
{
    const struct gtm_json *claim = claim_of(one);
    struct gtm_json *undone = gtm_json_append_object(p->undoes);
    gtm_json_add_i64(undone, "rev", rev);
    gtm_json_add_str(undone, "from", origin_of(p, claim));
    gtm_json_add_str(undone, "who", gtm_json_str(one, "who", NULL));
    gtm_json_add_str(undone, "time", gtm_json_str(one, "time", NULL));
    gtm_json_add_str(undone, "reason", gtm_json_str(one, "reason", NULL));
    if (claim != NULL)
        gtm_json_add(undone, GTM_CLAIM_KEY, gtm_json_copy(claim));
}

/* Back from the revision in force to the last that an ancestor of the commit made. True: one on
 * the way is a pipeline's. */
static bool walk(struct ctl_pipeline *p)
{
    bool piped = false;
    for (int64_t rev = p->base_rev; rev > 0;) {
        const struct gtm_json *one = revision(p, rev);
        if (is_ancestor(p, claim_of(one)) || (one == NULL && rev != p->base_rev))
            break;
        note_undone(p, rev, one);
        piped = piped || claim_of(one) != NULL;
        int64_t parent = gtm_json_i64(one, "parent", 0);
        rev = parent < rev ? parent : 0;
    }
    return piped;
}

static void judge(const struct ctl *ctl, struct ctl_pipeline *p)
{
    bool piped = walk(p),
         replaces = ctl->pipeline.replaces != 0 && (int64_t)ctl->pipeline.replaces == p->base_rev;
    if (strcmp(p->files_sha256, p->base_sha256) != 0) {
        /* One of the two is not what the commit holds, and nothing tells which is newer. */
        const struct gtm_json *base = revision(p, p->base_rev);
        if (strcmp(origin_of(p, claim_of(base)), "same_commit") == 0)
            note_undone(p, p->base_rev, base);
        p->refused = gtm_json_count(p->undoes) > 0 && !replaces;
        p->claims = true;
        return;
    }
    /* The same files undo nothing, and what was done by hand is in the repository now. But a late
     * run must not put its commit in the place of a newer one: the next late run would pass. */
    p->claims = !piped || replaces;
    gtm_json_free(p->undoes);
    p->undoes = gtm_json_array();
}

int ctl_pipeline_begin(struct ctl *ctl, const struct gtm_manifest *files, struct ctl_pipeline *p)
{
    int rc = read_source(ctl, p);
    if (rc == CTL_OK)
        rc = read_base(ctl, p);
    if (rc == CTL_OK)
        rc = ctl_get(ctl, ctl_path("/api/v1/intent/history?limit=10000"), &p->history);
    if (rc != CTL_OK)
        return rc;
    p->undoes = gtm_json_array();
    if (p->undoes == NULL || !digest(files, p->files_sha256))
        return ctl_out_of_memory();
    if (p->claim != NULL)
        judge(ctl, p);
    return CTL_OK;
}

/* ---- saying it ---- */

static void add_claim(struct gtm_buf *out, const struct gtm_json *claim)
{
    const char *signer = gtm_json_str(claim, "signed_off_by", NULL);
    ctl_addf(out, "commit %.12s of %s%s%s", gtm_json_str(claim, "commit", "?"),
             gtm_json_str(claim, "repository", "?"), signer != NULL ? ", signed off by " : "",
             signer != NULL ? signer : "");
}

void ctl_add_claim_cell(struct gtm_json *item, const struct gtm_json *claimed)
{
    struct gtm_buf text = {0};
    if (claimed == NULL)
        return;
    add_claim(&text, claimed);
    gtm_json_add_str(item, "claim", text.data);
    gtm_buf_fini(&text);
}

void ctl_add_revisions(struct gtm_buf *out, const struct gtm_json *list)
{
    size_t shown = 0;
    const struct gtm_json *one = gtm_json_first(list);
    for (; one != NULL && shown < SHOWN_MAX; one = gtm_json_next(one), shown++) {
        const char *reason = gtm_json_str(one, "reason", NULL);
        ctl_addf(out, "  revision %" PRId64 " by %s, %s, %s", gtm_json_i64(one, "rev", 0),
                 gtm_json_str(one, "who", "?"), gtm_json_str(one, "time", "?"),
                 claim_of(one) != NULL ? "claims " : "by hand");
        if (claim_of(one) != NULL)
            add_claim(out, claim_of(one));
        if (reason != NULL)
            ctl_addf(out, ": %s", reason);
        gtm_buf_adds(out, "\n");
    }
    if (one != NULL)
        ctl_addf(out, "  … and %zu more (gtmctl history)\n", gtm_json_count(list) - shown);
}

static void tell_way_on(const struct ctl *ctl, const struct ctl_pipeline *p)
{
    if (first_is_from(p, "same_commit"))
        ctl_hint("These files, or those of the active revision, were uncommitted, generated or "
                 "from another folder. Commit the files that should be active, and run the "
                 "pipeline for that commit.");
    else if (first_is_from(p, "other_commit"))
        ctl_hint("This pipeline run is late, is for another branch, or has a shallow clone. Run "
                 "the pipeline for the newest commit, with the whole history.");
    else if (first_is_from(p, "other_repository"))
        ctl_hint(
            "A cluster takes its whole configuration from one repository. Make the change there.");
    else
        ctl_hint(
            "To keep the manual change, run gtmctl export -d FOLDER --yes, and commit the result.");
    if (ctl->pipeline.replaces != 0)
        ctl_hint("--replaces names revision %" PRIu64 ", which is not the active one.",
                 ctl->pipeline.replaces);
    ctl_hint("To replace the active revision anyway, add --replaces %" PRId64
             ". To see what that removes: gtmctl diff FILE.",
             p->base_rev);
}

int ctl_pipeline_guard(const struct ctl *ctl, const struct ctl_pipeline *p)
{
    struct gtm_buf out = {0};
    if (gtm_json_count(p->undoes) == 0)
        return CTL_OK;
    if (p->refused)
        ctl_error("commit %.12s %s; nothing was changed:", gtm_json_str(p->claim, "commit", "?"),
                  first_is_from(p, "same_commit")
                      ? "is already active, but with different files"
                      : "would undo revisions that it does not descend from");
    else
        gtm_buf_adds(&out, "The change replaces these revisions, as --replaces allows:\n");
    ctl_add_revisions(&out, p->undoes);
    ctl_put_stderr(&out);
    if (p->refused)
        tell_way_on(ctl, p);
    return p->refused ? CTL_CONFLICT : CTL_OK;
}
