/* SPDX-License-Identifier: Apache-2.0
 *
 * See trace.h.
 */
#include "gtm/model/trace.h"

#include "gtm/base/log.h"
#include "gtm/base/sha.h"

#include <stdio.h>
#include <string.h>

static bool derive(const char *operation, const char *part, char *out, size_t bytes)
{
    char hex[GTM_SHA256_HEX_BYTES];
    if (!gtm_sha256_hex2(operation, strlen(operation), part, strlen(part), hex))
        return false;
    memcpy(out, hex, bytes - 1);
    out[bytes - 1] = '\0';
    return true;
}

bool gtm_trace_id(const char *operation, const char *parent, char out[GTM_TRACE_ID_BYTES])
{
    return derive(parent[0] ? parent : operation, "", out, GTM_TRACE_ID_BYTES);
}

bool gtm_span_id(const char *operation, const char *part, char out[GTM_SPAN_ID_BYTES])
{
    char name[96];
    snprintf(name, sizeof(name), "/%s", part);
    return derive(operation, name, out, GTM_SPAN_ID_BYTES);
}

void gtm_trace_tell_log(const char *operation, const char *parent)
{
    char id[GTM_TRACE_ID_BYTES];
    if (operation[0] && gtm_trace_id(operation, parent, id))
        gtm_log_name_trace(operation, id);
}
