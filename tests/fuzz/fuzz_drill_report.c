/* SPDX-License-Identifier: Apache-2.0
 *
 * A saved report of a drill, whatever its members are: it is drawn in each form, nothing in that
 * steers a terminal, and in HTML every tag is one of ours.
 */
#include "gtm/ctl/failover/drill_report.h"

#include <stdlib.h>
#include <string.h>

static bool is_ours(const char *tag)
{
    static const char ours[] = " html head meta style title body main h1 h2 span p ul li table "
                               "thead tbody tr th td i !DOCTYPE ";
    char word[16] = " ";
    tag += *tag == '/';
    size_t n = strcspn(tag, " >");
    if (n == 0 || n > sizeof(word) - 3)
        return false;
    memcpy(word + 1, tag, n);
    word[n + 1] = ' ';
    return strstr(ours, word) != NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum ctl_output forms[] = {CTL_TABLE, CTL_MARKDOWN, CTL_HTML};
    struct gtm_json *report = gtm_json_parse((const char *)data, size, NULL);
    for (size_t i = 0; report && i < sizeof(forms) / sizeof(forms[0]); i++) {
        struct gtm_buf out = {0};
        ctl_drill_render(&(struct ctl){.output = forms[i]}, report, false, &out);
        if (out.failed || !out.data || strpbrk(out.data, "\033\r\a\b"))
            abort();
        for (const char *at = out.data; forms[i] != CTL_TABLE && (at = strchr(at, '<')); at++)
            if (forms[i] == CTL_HTML ? !is_ours(at + 1) : at[-1] != '\\')
                abort();
        gtm_buf_fini(&out);
    }
    gtm_json_free(report);
    return 0;
}
