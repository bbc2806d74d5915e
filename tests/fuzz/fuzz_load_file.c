/* SPDX-License-Identifier: Apache-2.0
 *
 * Load files: any text is refused with a finding, or gives rows in order and within their bounds,
 * of which a table and a simulation can be printed.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/loss_table.h"
#include "tests/support/loss_world.h"
#include "tests/support/must.h"

static void print(struct gtm_json *root)
{
    char *text = gtm_json_print(root, false);
    must(text != NULL, "it cannot be printed");
    gtm_free(text);
    gtm_json_free(root);
}

static void try_with(const struct gtm_intent *intent, const uint8_t *data, size_t size)
{
    struct gtm_diags diags = {0};
    struct policy_load *load = policy_load_parse(intent, -1, "f", (const char *)data, size, &diags);
    must((load == NULL) == (diags.errors > 0), "rows with errors, or none without");
    for (size_t i = 0; load && i < load->count; i++) {
        const struct policy_load_row *row = &load->rows[i];
        must(i == 0 || row[-1].at_ms <= row->at_ms, "rows are not in order");
        must(row->at_ms >= 0 && row->requests_per_s <= POLICY_LOAD_MAX &&
                 row->capacity <= POLICY_LOAD_MAX &&
                 row->utilisation <= POLICY_LOAD_UTILISATION_MAX,
             "a figure is out of bounds");
    }
    if (load && intent) {
        struct policy_table_input of = {.study = policy_study_new(intent, load), .pool = -1};
        of.survey = policy_study_survey(of.study);
        print(policy_loss_table_json(&of));
        print(policy_simulate_loss(
            &of, &(struct policy_scenario){.region = {0, 2}, .count = 1 + size % 2}));
        policy_study_free(of.study);
    }
    policy_load_free(load);
    gtm_diags_fini(&diags);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct gtm_intent *one, *two;
    if (!one) {
        one = loss_world((struct loss_world){LOSS_WORLD_SHEDS});
        two = loss_world((struct loss_world){.endpoint = LOSS_WORLD_1000, .api = true});
    }
    try_with(NULL, data, size);
    try_with(size % 3 ? one : two, data, size);
    return 0;
}
