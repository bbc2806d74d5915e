/* SPDX-License-Identifier: Apache-2.0
 *
 * The texts of a stream: what asks for one, and an event. Pure. See stream.h.
 */
#include "gtm/httpd/stream.h"

#include "gtm/base/mem.h"

#include <string.h>
#include <strings.h>

#define BLANKS " \t"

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

/* RFC 9110 12.4.2: "q=0", "q=0.000". parameters: up to the next comma, each behind its ';'. */
static bool is_refused(const char *parameters)
{
    for (const char *at = parameters; *at == ';'; at += strcspn(at, ";,")) {
        at += 1 + strspn(at + 1, BLANKS);
        if (strncasecmp(at, "q=", 2) == 0)
            return strspn(at + 2, "0.") == strcspn(at + 2, ";," BLANKS);
    }
    return false;
}

bool gtm_api_stream_accepted(const char *accept)
{
    static const char type[] = "text/event-stream";
    for (const char *at = accept; at && *at; at += strcspn(at, ",")) {
        at += strspn(at, "," BLANKS);
        size_t len = strcspn(at, ";," BLANKS);
        if (len == sizeof(type) - 1 && strncasecmp(at, type, len) == 0)
            return !is_refused(at + len + strspn(at + len, BLANKS));
    }
    return false;
}
