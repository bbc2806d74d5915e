/* SPDX-License-Identifier: Apache-2.0
 *
 * Tables of measured times for latency policies: loaded by a compile, immutable afterwards, shared
 * with compiles of some zones only. Worker thread.
 *
 * Happy path: for every latency policy the table that was pushed, else its file, is read and
 * parsed. Failure modes: a table that is missing or wrong stops the compile with all its errors,
 * and the previous compile stays in force; where faults are taken it is replaced by the one that
 * was good last.
 */
#include "policies/latency.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/traffic/publish/good.h"
#include "gtm/traffic/publish/kept.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define GOOD_FILE_BYTES (GTM_NAME_MAX + sizeof(GTM__LATENCY_SUFFIX))

void gtm__latency_unref(struct gtm__latency *s)
{
    if (!s || atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t p = 0; s->tables && p < s->policies; p++)
        policy_latency_free(s->tables[p]);
    for (size_t p = 0; s->faults && p < s->policies; p++)
        gtm_free(s->faults[p]);
    gtm_free(s->tables);
    gtm_free(s->infos);
    gtm_free(s->prints);
    gtm_free(s->faults);
    gtm_free(s);
}

struct gtm__latency *gtm__latency_ref(struct gtm__latency *s)
{
    if (s)
        atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
    return s;
}

char *gtm_latency_pushed_path(const char *copies_dir, const char *policy)
{
    char file[GOOD_FILE_BYTES];
    snprintf(file, sizeof(file), "%s%s", policy, GTM__LATENCY_SUFFIX);
    return gtm_fs_join(copies_dir, file);
}

/* The table in force: what was pushed, else the file; NULL without an error when there is neither.
 */
static char *table_path(const struct gtm_compiled *c, const struct gtm_policy *p, bool *ret_nomem)
{
    char *path = c->copies_dir ? gtm_latency_pushed_path(c->copies_dir, p->name) : NULL;
    *ret_nomem = c->copies_dir && !path;
    if (path && access(path, F_OK) == 0)
        return path;
    gtm_free(path);
    path = p->latency_file && !*ret_nomem ? gtm_strdup(p->latency_file) : NULL;
    *ret_nomem |= p->latency_file && !path;
    return path;
}

static void note_info(struct gtm_latency_info *info, const struct gtm_policy *p, const char *path)
{
    struct stat st;
    size_t suffix = strlen(path) > strlen(GTM__LATENCY_SUFFIX) ? strlen(GTM__LATENCY_SUFFIX) : 0;
    info->pushed = (!p->latency_file || strcmp(path, p->latency_file) != 0) &&
                   strcmp(path + strlen(path) - suffix, GTM__LATENCY_SUFFIX) == 0;
    info->changed_ms = stat(path, &st) == 0 ? (int64_t)st.st_mtim.tv_sec * 1000 : 0;
}

/* Blanks, comments, and the zero octets that a crash leaves of a file. */
static bool says_nothing(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const char *end = text[i] == '#' ? memchr(text + i, '\n', len - i) : NULL;
        if (text[i] == '#')
            i = end ? (size_t)(end - text) : len;
        else if (!memchr(" \t\r\n", text[i], sizeof(" \t\r\n")))
            return false;
    }
    return true;
}

/* As it was good last; without one its policy goes by distance. */
static struct policy_latency *good_table(const struct gtm_compiled *c, unsigned policy)
{
    struct policy_latency *table = NULL;
    struct gtm_diags quiet = {0};
    struct gtm_error err = {0};
    char *text = NULL, file[GOOD_FILE_BYTES];
    size_t len = 0;
    snprintf(file, sizeof(file), "%s" GTM__LATENCY_SUFFIX, c->intent->policies[policy].name);
    if (c->good_dir && gtm_good_load(c->good_dir, file, &text, &len, &err) == GTM_OK)
        table = policy_latency_parse(c->intent, policy, file, text, len, &quiet);
    gtm_diags_fini(&quiet);
    gtm_free(text);
    return table;
}

/* Has it lost most of the networks that it had when it was good last? Then that one is returned. */
static struct policy_latency *fuller(const struct gtm_compiled *c, unsigned policy,
                                     const char *path, const struct policy_latency *table)
{
    if (c->if_shrunk == GTM_SHRUNK_TAKEN || !gtm_good_wants(c->good_dir, path))
        return NULL;
    struct policy_latency *good = good_table(c, policy);
    size_t had = good ? policy_latency_networks(good) : 0, has = policy_latency_networks(table);
    if (has < had && gtm_intent_mass_records(had - has, had))
        return good;
    policy_latency_free(good);
    return NULL;
}

/* The table at path; kept for the next start when it is fine. *ret_fault: why it is the one before
 * instead, new. */
static struct policy_latency *read_table(struct gtm_compiled *c, unsigned policy, const char *path,
                                         bool pushed, char **ret_fault, bool *ret_empty,
                                         struct gtm_diags *diags)
{
    const struct gtm_policy *p = &c->intent->policies[policy];
    struct gtm_error err = {0};
    struct policy_latency *table = NULL;
    char *text = NULL, file[GOOD_FILE_BYTES];
    size_t len = 0;
    snprintf(file, sizeof(file), "%s" GTM__LATENCY_SUFFIX, p->name);
    /* Else it is a part of a cluster's revision. */
    bool alone = c->good_dir && (pushed || gtm_good_wants(c->good_dir, path));
    struct gtm_kept *kept = alone ? c->kept : NULL;
    struct gtm_kept_version version = {.kind = GTM_KEPT_LATENCY, .name = file};
    int rc = gtm_fs_read(path, POLICY_LATENCY_BYTES_MAX, &text, &len, &err);
    version.print = rc == GTM_OK && kept ? gtm_good_print(text, len) : 0;
    if (rc != GTM_OK || gtm_kept_read(kept, &version, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, c->intent->path, p->pos.line, p->pos.col,
                      "policy %s: its table of latencies: %s: %s", p->name, path, err.text);
    } else {
        table = policy_latency_parse(c->intent, policy, path, text, len, diags);
        gtm_kept_read_ends(kept, &version, table != NULL);
    }
    *ret_empty = !err.code && !table && says_nothing(text, len);
    struct policy_latency *good = table && !pushed ? fuller(c, policy, path, table) : NULL;
    if (good && c->if_shrunk == GTM_SHRUNK_HELD) {
        size_t had = policy_latency_networks(good), has = policy_latency_networks(table);
        *ret_fault = gtm_asprintf("%s: " GTM_SHRUNK_TEXT
                                  "; if that is intended, run gtmctl reload --allow-mass-delete",
                                  path, had - has, had, "networks");
        policy_latency_free(table);
        gtm_free(text);
        return good;
    }
    bool keeps = table && !good;
    policy_latency_free(good);
    c->latency->prints[policy] = table ? version.print : 0;
    if (keeps && alone && gtm_good_save(c->good_dir, file, text, len, &err) != GTM_OK)
        gtm__good_failed(c, path, &err);
    else if (keeps)
        gtm_kept_saved(kept, &version);
    gtm_free(text);
    return table;
}

static bool load_table(struct gtm_compiled *c, struct gtm__latency *s, unsigned policy,
                       struct gtm_diags *faults, struct gtm_diags *diags)
{
    const struct gtm_policy *p = &c->intent->policies[policy];
    struct gtm_diags own = {0}, none = {0};
    bool nomem = false, empty = false;
    char *path = table_path(c, p, &nomem);
    if (nomem)
        gtm_diags_add(diags, GTM_SEV_ERROR, c->intent->path, 0, 0, "no memory for latencies");
    if (!path)
        return !nomem;
    note_info(&s->infos[policy], p, path);
    s->tables[policy] =
        read_table(c, policy, path, s->infos[policy].pushed, &s->faults[policy], &empty, &own);
    gtm_free(path);
    if (empty && c->takes_over && !faults)
        faults = &none;
    bool fine = s->tables[policy] || !faults;
    char *fault = gtm_diags_move(&own, fine ? diags : faults);
    if (fine) {
        gtm_free(fault); /* warnings */
        return s->tables[policy] != NULL;
    }
    gtm_diags_fini(&none);
    s->faults[policy] = fault;
    s->tables[policy] = good_table(c, policy);
    return fault != NULL;
}

const char *gtm_compiled_latency_fault(const struct gtm_compiled *c, size_t policy)
{
    return c->latency && policy < c->latency->policies ? c->latency->faults[policy] : NULL;
}

bool gtm__latency_load(struct gtm_compiled *c, struct gtm_diags *faults, struct gtm_diags *diags)
{
    struct gtm__latency *s = gtm_calloc(1, sizeof(*s));
    bool fine = true;
    if (s) {
        atomic_init(&s->refs, 1);
        s->policies = c->intent->policies_count;
        s->tables = gtm_calloc(s->policies, sizeof(struct policy_latency *));
        s->infos = gtm_calloc(s->policies + 1, sizeof(*s->infos));
        s->prints = gtm_calloc(s->policies + 1, sizeof(*s->prints));
        s->faults = gtm_calloc(s->policies + 1, sizeof(char *));
    }
    c->latency = s;
    if (!s || !s->tables || !s->infos || !s->prints || !s->faults) {
        gtm_diags_add(diags, GTM_SEV_ERROR, c->intent->path, 0, 0, "no memory for latencies");
        return false;
    }
    for (unsigned p = 0; p < s->policies; p++)
        if (c->intent->policies[p].steer == GTM_STEER_LATENCY && c->intent->policies[p].has_pool)
            fine &= load_table(c, s, p, faults, diags);
    return fine;
}

bool gtm_compiled_latency(const struct gtm_compiled *c, size_t policy, struct gtm_latency_info *ret)
{
    const struct gtm__latency *s = c->latency;
    if (!s || policy >= s->policies || !s->tables[policy])
        return false;
    *ret = s->infos[policy];
    ret->networks = policy_latency_networks(s->tables[policy]);
    return true;
}

int gtm_latency_push(const struct gtm_intent *intent, const char *copies_dir, const char *policy,
                     const char *text, size_t len, struct gtm_diags *diags)
{
    int at = gtm_intent_policy(intent, policy);
    struct gtm_error err = {0};
    if (at < 0 || intent->policies[at].steer != GTM_STEER_LATENCY)
        return GTM_ENOTFOUND;
    if (!text) {
        char *gone = gtm_latency_pushed_path(copies_dir, policy);
        int rc = !gone ? GTM_ENOMEM : unlink(gone) == 0 ? GTM_OK : GTM_ENOTFOUND;
        gtm_free(gone);
        return rc;
    }
    struct policy_latency *table =
        policy_latency_parse(intent, (unsigned)at, "pushed", text, len, diags);
    if (!table)
        return GTM_EPARSE;
    policy_latency_free(table);
    char *path = gtm_latency_pushed_path(copies_dir, policy);
    int rc = path ? gtm_fs_mkdirs(copies_dir, 0750, &err) : GTM_ENOMEM;
    if (rc == GTM_OK)
        rc = gtm_fs_write_atomic(path, text, len, 0640, &err);
    if (rc != GTM_OK)
        gtm_diags_add(diags, GTM_SEV_ERROR, "pushed", 0, 0, "%s",
                      err.code ? err.text : gtm_err_text(rc));
    gtm_free(path);
    return rc;
}
