/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server may answer to an http monitor. The first octet is the size of the pieces in which
 * the answer arrives. The pieces never change the outcome, and nothing passes without the expected
 * status and text.
 */
#include "health/probe/http1.h"

#include <stdlib.h>
#include <string.h>

#define TEXT(literal) ((char *)(uintptr_t)(literal))

static struct health_outcome judge(const struct health_spec *spec, const char *data, size_t size,
                                   size_t piece)
{
    struct health_http1 reader = {.answer.spec = spec};
    bool more = true;
    for (size_t at = 0; more && at < size; at += piece)
        more = health_http1_read(&reader, data + at, piece < size - at ? piece : size - at);
    if (more)
        health_http1_closed(&reader, 0);
    if (more && reader.reusable)
        abort();
    return health_answer_take(&reader.answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct health_spec spec = {
        .method = TEXT("GET"), .expect_body = TEXT("fine"), .wants_load = true};
    if (size == 0 || health_needle_init(&spec.needle, spec.expect_body, 4) != GTM_OK)
        return 0;
    struct health_outcome whole = judge(&spec, (const char *)data + 1, size - 1, size);
    struct health_outcome split = judge(&spec, (const char *)data + 1, size - 1, data[0] + 1u);
    if (whole.result == HEALTH_RESULT_NONE || whole.result != split.result ||
        whole.status != split.status || whole.body_len != split.body_len)
        abort();
    if (whole.result == HEALTH_RESULT_OK &&
        (whole.status / 100 != 2 || !memmem(whole.body, whole.body_len, "fine", 4)))
        abort();
    health_outcome_clear(&whole);
    health_outcome_clear(&split);
    health_needle_fini(&spec.needle);
    return 0;
}
