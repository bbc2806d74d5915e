/* SPDX-License-Identifier: Apache-2.0
 *
 * See clients.h.
 */
#include "replication/core/clients/clients.h"

const char *const repl_client_use_names[REPL_CLIENT_USES] = {"gone",   "tool", "occasional",
                                                             "pooled", "idle", "active"};

static const struct gtm_codec_field id_fields[] = {
    {GTM_CODEC(repl_client_id, role, gtm_codec_text)},
    {GTM_CODEC(repl_client_id, address, gtm_codec_text)},
    {GTM_CODEC(repl_client_id, application, gtm_codec_text)},
    {0},
};
static const struct gtm_codec_field client_fields[] = {
    {GTM_CODEC_OBJECT(repl_client, id, id_fields)},
    {GTM_CODEC_WORD(repl_client, use, repl_client_use_names)},
    {GTM_CODEC(repl_client, sessions, gtm_codec_number)},
    {GTM_CODEC(repl_client, arrived_ms, gtm_codec_time)},
    {0},
};
const struct gtm_codec_field repl_clients_fields[] = {
    {GTM_CODEC(repl_clients, max_connections, gtm_codec_number)},
    {GTM_CODEC(repl_clients, sessions, gtm_codec_number)},
    {GTM_CODEC(repl_clients, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_clients, settled, gtm_codec_bool)},
    {GTM_CODEC(repl_clients, operation, gtm_codec_name)},
    {GTM_CODEC(repl_clients, moved_ms, gtm_codec_time)},
    {GTM_CODEC(repl_clients, partial, gtm_codec_bool)},
    {GTM_CODEC_LIST(repl_clients, list, count, client_fields)},
    {0},
};
