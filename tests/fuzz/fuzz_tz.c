/* SPDX-License-Identifier: Apache-2.0
 *
 * The first line is a cron line, the rest the file of a time zone. Offsets keep their bound, and a
 * firing lies on the right side of the moment, whatever the zone does.
 */
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "policies/schedule.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const int64_t moments_s[] = {0, 1806195600, 1824944400, 4102444800};
    char line[257] = "";
    const uint8_t *end = memchr(data, '\n', size < 256 ? size : 256);
    size_t len = end ? (size_t)(end - data) + 1 : 0;
    memcpy(line, data, len ? len - 1 : 0);
    struct gtm_tz *tz = NULL;
    struct policy_schedule s = {.zone.offset_s = gtm_tz_offset_s};
    bool fires = gtm_cron_parse(line, &s.cron, NULL) == GTM_OK;
    if (gtm_tz_parse(data + len, size - len, &tz) == GTM_OK)
        s.zone.ctx = tz;
    for (size_t i = 0; i < sizeof(moments_s) / sizeof(moments_s[0]); i++) {
        int64_t now_ms = moments_s[i] * 1000, at_ms;
        if (abs(gtm_tz_offset_s(tz, moments_s[i])) > 26 * 3600 ||
            (fires && policy_schedule_next(&s, now_ms, &at_ms) && at_ms <= now_ms) ||
            (fires && policy_schedule_last(&s, now_ms, &at_ms) && at_ms > now_ms))
            abort();
    }
    gtm_free(tz);
    return 0;
}
