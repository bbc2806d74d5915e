/* SPDX-License-Identifier: Apache-2.0
 *
 * A process that could not take over: what the one that goes on says of it. See handover.h; control
 * thread.
 */
#include "gtm/base/utf8.h"
#include "gtm/daemon/daemon.h"
#include "gtm/daemon/handover_int.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define NAME    "UpgradeFailed"
#define SUBJECT "gtmd"

/* "VERSION why", from another process: without the version when it has none. */
static void split(const char *said, char version[32], const char **ret_why)
{
    size_t n = strcspn(said, " ");
    bool has = n > 0 && n < 32 && strspn(said, "0123456789") > 0 && said[n] == ' ';
    snprintf(version, 32, "%.*s", has ? (int)n : 0, said);
    *ret_why = has ? said + n + 1 : said;
}

void gtm__handover_note(struct gtm_handover *h, const char *said)
{
    char version[32], detail[GTM_HANDOVER_TEXT_MAX + 128], time[GTM_TIME_TEXT_BYTES];
    struct gtm_buf clean = {0};
    const char *why;
    gtm_utf8_clean(&clean, said, strlen(said), false);
    split(clean.failed || !clean.data ? "no reason is known" : clean.data, version, &why);
    gtm_time_format(gtm_wall_ms(h->d->clock), time);
    snprintf(detail, sizeof(detail),
             "gtmd " GTM_VERSION " is still serving: %s%s could not take over: %s",
             version[0] ? "version " : "the next process", version, why);
    snprintf(h->failed, sizeof(h->failed), "%s: %s%s could not take over: %s", time,
             version[0] ? "version " : "the next process", version, why);
    h->noted = h->child;
    gtm_diag_hide_placed(h->failed); /* systemctl status shows it to everybody */
    gtm_faults_set(
        h->d->faults,
        &(struct gtm_fault){
            .name = NAME,
            .subject = SUBJECT,
            .detail = detail,
            .hint = "after a reboot the host would start the version that failed: fix the cause, "
                    "then try again with systemctl kill -s USR2 --kill-whom=main gtmd"});
    gtm_buf_fini(&clean);
    gtmd_tell_ready(h->d);
}

void gtm__handover_forget(struct gtm_handover *h)
{
    h->failed[0] = 0;
    gtm_faults_clear(h->d->faults, NAME, SUBJECT);
}

const char *gtm_handover_failed(const struct gtm_handover *h)
{
    return h ? h->failed : "";
}

void gtm_handover_reloaded(struct gtm_handover *h)
{
    struct stat installed, runs;
    if (h && h->failed[0] && !stat(h->program, &installed) && !stat("/proc/self/exe", &runs) &&
        installed.st_dev == runs.st_dev && installed.st_ino == runs.st_ino)
        gtm__handover_forget(h);
}
