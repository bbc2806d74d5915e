/* SPDX-License-Identifier: Apache-2.0
 *
 * The text of an event. Pure. See stream.h.
 */
#include "gtm/api/httpd/stream.h"

#include "gtm/base/mem.h"

void gtm_api_stream_event(struct gtm_buf *out, const char *event, const char *id,
                          const struct gtm_json *data)
{
    char *line = data ? gtm_json_print(data, false) : NULL; /* which escapes CR and LF */
    gtm_buf_addf(out, "event: %s\n", event);
    if (id)
        gtm_buf_addf(out, "id: %s\n", id);
    gtm_buf_adds(out, "data: ");
    gtm_buf_adds(out, line ? line : "");
    gtm_buf_adds(out, "\n\n");
    out->failed |= !line;
    gtm_free(line);
}
