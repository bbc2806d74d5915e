/* SPDX-License-Identifier: Apache-2.0
 *
 * A person's key and context. See setup.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/folder_int.h"
#include "gtm/ctl/setup/system_int.h"
#include "gtm/model/tables/contexts.h"
#include "gtm/model/tables/identity.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

/* The nodes know the certificate by its fingerprint, so its signature means nothing. It is signed
 * with a key that is thrown away, under the CA's name, for which browsers look. */
bool setup_new_person(struct setup_plan *plan, const char *cluster, const char *role,
                      const char *name, int64_t lasts_ms, struct setup_tls *ret)
{
    const struct setup_identity who = {.name = name,
                                       .uri = setup_text(plan, "gtm:user/%s/%s", role, name)};
    struct gtm_error err = {0};
    struct gtm_identity id;

    if (gtm_identity_parse(who.uri, &id, &err) != GTM_OK)
        return setup_refuse(
            plan,
            "The roles are viewer, operator, admin and breakglass. A name has up to 63 letters and "
            "digits, and may have '-', '_', '.' and '@' inside.",
            "'%.80s' with the role '%.20s' cannot be a person", name, role);
    const char *signer = setup__new_key(plan), *ca = setup__new_ca(plan, cluster, signer);
    ret->key = setup__new_key(plan);
    ret->cert = ca != NULL
                    ? setup__sign(plan, ca, signer, &who, ret->key, setup__from_now(lasts_ms))
                    : NULL;
    plan->failed |= ret->cert == NULL;
    return !plan->failed;
}

#define OTHER_NAME "Choose another name for the new context with --name."

static bool shares_server(const struct gtm_context *context, const struct gtm_json *servers)
{
    EACH_ITEM(one, servers)
        if (setup__has_server(context, gtm_json_as_str(one)))
            return true;
    return false;
}

/* Whether the files at `paths` are absent, or of this person and cluster. Any other may be the only
 * key of an admin. Either the hosts or the CA may have been replaced since an earlier import. */
static bool may_replace(struct setup_plan *plan, const struct setup_tls *texts,
                        const struct setup_tls *paths, bool same_hosts)
{
    const char *ca = setup__read(plan, paths->ca), *cert = setup__read(plan, paths->cert);
    const char *person = setup__cert_names(plan, cert != NULL ? cert : "").common;

    return (same_hosts || ca == NULL || strcmp(ca, texts->ca) == 0) &&
           (person[0] == 0 || strcasecmp(person, setup__cert_names(plan, texts->cert).common) == 0);
}

static void read_contexts(struct setup_plan *plan, const char *name, const struct gtm_json *servers,
                          const struct setup_tls *paths, struct setup_contexts *file)
{
    struct gtm_diags diags = {0};
    struct stat st;

    file->mode = stat(file->path, &st) == 0 ? st.st_mode & 0777 : 0644;
    if ((file->text = setup__read(plan, file->path)) == NULL)
        return;
    struct gtm_contexts *all = gtm_contexts_load(file->path, &diags);
    const struct gtm_context *context = all != NULL ? gtm_contexts_find(all, name) : NULL;
    file->complete = context != NULL && shares_server(context, servers);
    if (all == NULL)
        setup_refuse(plan, "Fix that file first.", "%s has errors", file->path);
    else if (context != NULL && strcmp(context->ca, paths->ca) != 0)
        setup_refuse(plan, OTHER_NAME,
                     "%s has a context %s already, which may be for another person or cluster",
                     file->path, name);
    file->current =
        all != NULL && all->current != NULL ? setup_text(plan, "%s", all->current) : NULL;
    file->listed = file->ours = context != NULL;
    gtm_contexts_free(all);
    gtm_diags_fini(&diags);
}

void setup_import_access(struct setup_plan *plan, const char *contexts, const char *name,
                         const struct gtm_json *servers, const struct setup_tls *texts,
                         struct setup_tls *ret_paths)
{
    char real[PATH_MAX], *own = gtm_fs_dirname(contexts);
    const char *folder = setup_text(plan, "%s", own != NULL ? own : ".");
    struct setup_contexts file = {
        .path = realpath(contexts, real) != NULL ? setup_text(plan, "%s", real) : contexts};
    struct gtm_buf list = {0};

    gtm_free(own);
    if (!setup_name_ok(plan, "a context", name))
        return;
    *ret_paths = (struct setup_tls){setup_text(plan, "%s/%s.ca.pem", folder, name),
                                    setup_text(plan, "%s/%s.user.pem", folder, name),
                                    setup_text(plan, "%s/%s.user.key", folder, name)};
    read_contexts(plan, name, servers, ret_paths, &file);
    if (!setup_refused(plan) && !may_replace(plan, texts, ret_paths, file.complete))
        setup_refuse(plan, OTHER_NAME, "%s exists, and may be for another person or cluster",
                     ret_paths->key);
    EACH_ITEM(one, servers)
        gtm_buf_addf(&list, "%s%s", list.len > 0 ? ", " : "",
                     setup_yaml_word(plan, gtm_json_as_str(one)));
    setup_add_folder(plan, folder, 0700);
    setup_add_file(plan, SETUP_REPLACE, ret_paths->ca, NULL, 0644, texts->ca);
    setup_add(plan, (struct setup_step){.action = SETUP_PAIR,
                                        .path = ret_paths->cert,
                                        .text = texts->cert,
                                        .key_path = ret_paths->key,
                                        .key = texts->key,
                                        .mode = 0600});
    setup__add_context(plan, &file, name, setup_take(plan, &list), ret_paths);
}
