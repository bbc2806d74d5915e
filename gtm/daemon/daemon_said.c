/* SPDX-License-Identifier: Apache-2.0
 *
 * What a start says on standard error, and the error that ended it once more, for those who do not
 * read there: the service manager, and a process that should have been replaced. See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "gtm/base/utf8.h"
#include "gtm/daemon/sdnotify.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A process has one standard error, and one start. */
static char last_error[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];

static void keep(const char *text)
{
    snprintf(last_error, sizeof(last_error), "%s", text);
}

int gtmd__say(int exit_code, const char *text)
{
    struct gtm_buf clean = {0};
    gtm_utf8_clean(&clean, text, strlen(text), true);
    const char *said = clean.failed || !clean.data ? "out of memory" : clean.data;
    fprintf(stderr, "gtmd: %s\n", said);
    keep(said);
    gtm_buf_fini(&clean);
    return exit_code;
}

int gtmd__say_error(int exit_code, const struct gtm_error *err)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    return gtmd__say(exit_code, gtm_error_format(err, text, sizeof(text)));
}

void gtmd__say_findings(const struct gtm_diags *diags)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    struct gtm_error first = {0};
    gtm_diags_print(diags, stderr);
    if (!diags->errors)
        return;
    gtm_diags_first(diags, &first);
    keep(gtm_error_format(&first, text, sizeof(text)));
}

void gtmd__tell_failure(struct gtmd *d, bool replace)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 64];
    if (replace) {
        /* First: the one that goes on opens these ports again as soon as it hears of it. */
        gtmd__close_listeners(d);
        gtm_takeover_failed(d->takeover, d->now.node ? d->now.node->data_dir : NULL, last_error);
        return;
    }
    snprintf(text, sizeof(text), "STATUS=not started: %s", last_error);
    gtm_diag_hide_placed(text); /* more people read it there than the file */
    for (char *c = text; *c; c++)
        *c = *c == '\n' ? ' ' : *c;
    gtm_sdnotify(text);
    if (d->exit_code == GTMD_USAGE && getenv("NOTIFY_SOCKET"))
        fprintf(stderr,
                "gtmd: a start would fail until that is fixed, so none is tried: gtmd --check "
                "--config %s, then systemctl start gtmd\n",
                d->node_path ? d->node_path : "FILE");
}
