/* SPDX-License-Identifier: Apache-2.0
 *
 * See client_files.h.
 */
#include "gtm/daemon/client_files.h"

#include "gtm/base/credentials.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/daemon/daemon.h"

#include <limits.h>
#include <stdio.h>

#define FAULT "CertificateWrong"

/* Files that are used together, by however many; found by their paths. */
struct set {
    uint64_t seen, looked;           /* when they were last judged; at the last look */
    bool named;                      /* in this round */
    char subject[GTM_NAME_MAX + 16]; /* of its fault; "" = there is none */
};

static void clear(struct gtmd *d, struct set *set)
{
    if (set->subject[0])
        gtm_faults_clear(d->faults, FAULT, set->subject);
    set->subject[0] = 0;
}

/* True: they can be used. */
static bool judge(struct gtmd *d, struct set *set, const struct gtm_tls_files *files)
{
    struct gtm_error err = {0};
    char detail[GTM_ERROR_TEXT_BYTES + 128];
    if (gtm_tls_client_check(files, &err) == GTM_OK) {
        clear(d, set);
        return true;
    }
    if (!set->subject[0])
        snprintf(set->subject, sizeof(set->subject), "%s", files->section);
    snprintf(detail, sizeof(detail),
             "%s; the loaded certificate stays in use, but a restart would have none", err.text);
    const char *hint = gtm_credentials_hint(
        err.text, "install a valid certificate with its key; new files are seen within seconds");
    gtm_faults_set(d->faults,
                   &(struct gtm_fault){
                       .name = FAULT, .subject = set->subject, .detail = detail, .hint = hint});
    return false;
}

/* Are there new ones that can be used? They are written one after the other, so they must have
 * looked the same twice. What is wrong from the start is told by who fails with it. */
static bool renewed(struct gtmd *d, const struct gtm_tls_files *files)
{
    const char *const paths[] = {files->ca, files->cert, files->key};
    char name[3 * PATH_MAX];
    if (!files->ca && !files->cert)
        return false;
    snprintf(name, sizeof(name), "%s\n%s\n%s", files->ca ? files->ca : "",
             files->cert ? files->cert : "", files->key ? files->key : "");
    struct set *set = gtm_map_get(d->client_files, name);
    if (set && set->named)
        return false;
    uint64_t look = gtm_fs_look(paths, 3);
    if (!set) {
        set = gtm_map_put_new(d->client_files, name, sizeof(*set));
        if (!set)
            return false;
        set->seen = look;
    }
    bool changed = look != set->seen && look == set->looked;
    set->named = true;
    set->looked = look;
    if (changed)
        set->seen = look;
    return changed && judge(d, set, files);
}

static bool monitors_renewed(struct gtmd *d)
{
    const struct gtm_intent *intent = d->now.intent;
    char subject[GTM_NAME_MAX + 16];
    bool any = false;
    for (size_t i = 0; d->health && i < intent->monitors_count; i++) {
        struct gtm_tls_files files = {.section = subject};
        snprintf(subject, sizeof(subject), "monitor/%s", intent->monitors[i].name);
        health_monitor_files(&intent->monitors[i], &files.ca, &files.cert, &files.key);
        any |= renewed(d, &files);
    }
    return any;
}

void gtm_client_files_look(struct gtmd *d)
{
    const struct gtm_node_etcd *etcd = &d->now.node->etcd;
    const char *name;
    void *value;
    if (!d->client_files && !(d->client_files = gtm_map_new()))
        return;
    bool for_etcd = renewed(
        d, &(struct gtm_tls_files){
               .section = "etcd.tls", .ca = etcd->ca, .cert = etcd->cert, .key = etcd->key});
    if (monitors_renewed(d) || for_etcd) /* a monitor may have the same files */
        d->probes_due = true;
    for (size_t it = 0; gtm_map_next(d->client_files, &it, &name, &value);) {
        struct set *set = value;
        if (set->named) {
            set->named = false;
            continue;
        }
        clear(d, set);
        gtm_free(gtm_map_remove(d->client_files, name));
    }
}

void gtm_client_files_free(struct gtmd *d)
{
    gtm_map_free(d->client_files, gtm_free);
    d->client_files = NULL;
}
