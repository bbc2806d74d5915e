/* SPDX-License-Identifier: Apache-2.0
 *
 * Any request to a status endpoint gets one line, and nothing but a refusal without the token. A
 * file of tokens is refused, or gives one to four of them.
 */
#include "gtm/api/status/status_int.h"

#include <stdlib.h>
#include <string.h>

#define TOKEN "0123456789abcdef"

static void set_up(struct status__view *view)
{
    static const char config[] =
        "regions: [{name: us}, {name: eu}]\n"
        "pools: [{name: www, endpoints: [{name: a, region: us, addresses: 192.0.2.1}]}]\n";
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", config, strlen(config), &diags);
    view->table = intent ? policy_status_new(intent) : NULL;
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    if (!view->table || status__tokens_parse(TOKEN, strlen(TOKEN), &view->tokens, NULL) != GTM_OK)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct status__view view;
    const char *text = size > 0 ? (const char *)data : "";
    struct status__tokens tokens;
    if (!view.table)
        set_up(&view);
    for (unsigned protocol = 0; protocol < STATUS_PROTOCOLS; protocol++) {
        struct status__answer answer;
        char line[STATUS_LINE_BYTES];
        status__answer(&view, protocol, text, size, 0, &answer);
        size_t len = status__agent_line(&answer, line);
        if (len >= sizeof(line) || strcspn(line, "\r\n") != len - 1 ||
            (answer.result != STATUS_DENIED && !memmem(text, size, TOKEN, strlen(TOKEN))))
            abort();
    }
    if (status__tokens_parse(text, size, &tokens, NULL) == GTM_OK &&
        (tokens.count == 0 || tokens.count > STATUS_TOKENS_MAX))
        abort();
    return 0;
}
