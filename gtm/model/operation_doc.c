/* SPDX-License-Identifier: Apache-2.0
 *
 * The document of an operation. See operation.h.
 */
#include "gtm/model/codec.h"
#include "gtm/model/operation.h"

#include <string.h>

static const struct gtm_codec_field step_fields[] = {
    {GTM_CODEC(gtm_step, name, gtm_codec_name), .required = true},
    {GTM_CODEC(gtm_step, began_ms, gtm_codec_time)},
    {GTM_CODEC(gtm_step, ended_ms, gtm_codec_time)},
    {GTM_CODEC(gtm_step, found, gtm_codec_text)},
    {0},
};

static const struct gtm_codec_field operation_fields[] = {
    {GTM_CODEC(gtm_operation, id, gtm_codec_name), .required = true},
    {GTM_CODEC(gtm_operation, kind, gtm_codec_name), .required = true},
    {GTM_CODEC(gtm_operation, subject, gtm_codec_name), .required = true},
    {GTM_CODEC_WORD(gtm_operation, state, gtm_operation_state_words), .required = true},
    {GTM_CODEC(gtm_operation, by, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, reason, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, automatic, gtm_codec_bool)},
    {GTM_CODEC(gtm_operation, accept_loss, gtm_codec_bool)},
    {GTM_CODEC(gtm_operation, loses, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, loses_writes, gtm_codec_bool)},
    {GTM_CODEC(gtm_operation, owner, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, from, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, to, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, with, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, parent, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, why, gtm_codec_text)},
    {GTM_CODEC(gtm_operation, began_ms, gtm_codec_time)},
    {GTM_CODEC(gtm_operation, ended_ms, gtm_codec_time)},
    {GTM_CODEC(gtm_operation, steps_dropped, gtm_codec_number)},
    {GTM_CODEC_LIST(gtm_operation, steps, steps_count, step_fields), .required = true},
    {0},
};

char *gtm_operation_print(const struct gtm_operation *op)
{
    return gtm_codec_print(operation_fields, op, NULL);
}

int gtm_operation_parse(const char *text, size_t len, struct gtm_operation *ret,
                        struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(operation_fields, text, len, ret, NULL, err);
}
