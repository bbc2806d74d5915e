/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a roll-out and, after a NUL, the report of its first part. What is read can be
 * driven, and what comes of that is read again.
 */
#include "gtm/base/mem.h"
#include "policies/config/rollout.h"
#include "tests/support/must.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = size ? (const char *)data : "", *nul = memchr(text, 0, size);
    size_t len = nul ? (size_t)(nul - text) : size;
    struct policy_rollout rollout, again;
    struct policy_rollout_server server = {.able = true, .region = "r"};
    if (nul)
        policy_rollout_report_parse(nul + 1, size - len - 1, &server.report);
    if (!policy_rollout_parse(text, len, &rollout))
        return 0;
    memcpy(server.name, rollout.parts[0].node, sizeof(server.name));
    server.started_ms = server.report.started_ms;
    policy_rollout_step(&rollout, &(struct policy_rollout_world){
                                      .base_stands = true, .servers = &server, .servers_count = 1});
    gtm_json_free(policy_rollout_json(&rollout));
    char *printed = policy_rollout_print(&rollout);
    check(printed && policy_rollout_parse(printed, strlen(printed), &again));
    check(again.state == rollout.state && again.parts_count == rollout.parts_count);
    gtm_free(printed);
    return 0;
}
