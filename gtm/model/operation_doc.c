/* SPDX-License-Identifier: Apache-2.0
 *
 * The document of an operation. See operation.h.
 */
#include "gtm/model/fields.h"
#include "gtm/model/operation.h"

#include <string.h>

static const struct gtm_field step_fields[] = {
    {GTM_FIELD(gtm_step, name, gtm_field_name), .required = true},
    {GTM_FIELD(gtm_step, began_ms, gtm_field_time)},
    {GTM_FIELD(gtm_step, ended_ms, gtm_field_time)},
    {GTM_FIELD(gtm_step, found, gtm_field_text)},
    {0},
};

static const struct gtm_field operation_fields[] = {
    {GTM_FIELD(gtm_operation, id, gtm_field_name), .required = true},
    {GTM_FIELD(gtm_operation, kind, gtm_field_name), .required = true},
    {GTM_FIELD(gtm_operation, subject, gtm_field_name), .required = true},
    {GTM_FIELD_WORD(gtm_operation, state, gtm_operation_state_words), .required = true},
    {GTM_FIELD(gtm_operation, by, gtm_field_text)},
    {GTM_FIELD(gtm_operation, reason, gtm_field_text)},
    {GTM_FIELD(gtm_operation, automatic, gtm_field_bool)},
    {GTM_FIELD(gtm_operation, accept_loss, gtm_field_bool)},
    {GTM_FIELD(gtm_operation, owner, gtm_field_text)},
    {GTM_FIELD(gtm_operation, from, gtm_field_text)},
    {GTM_FIELD(gtm_operation, to, gtm_field_text)},
    {GTM_FIELD(gtm_operation, with, gtm_field_text)},
    {GTM_FIELD(gtm_operation, why, gtm_field_text)},
    {GTM_FIELD(gtm_operation, began_ms, gtm_field_time)},
    {GTM_FIELD(gtm_operation, ended_ms, gtm_field_time)},
    {GTM_FIELD(gtm_operation, steps_dropped, gtm_field_number)},
    {GTM_FIELD_LIST(gtm_operation, steps, steps_count, step_fields), .required = true},
    {0},
};

char *gtm_operation_print(const struct gtm_operation *op)
{
    return gtm_fields_print(operation_fields, op, NULL);
}

int gtm_operation_parse(const char *text, size_t len, struct gtm_operation *ret,
                        struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_fields_parse(operation_fields, text, len, ret, NULL, err);
}
