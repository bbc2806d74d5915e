/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server may answer to a redis monitor. The first octet is the size of the pieces in which
 * the answer arrives. Whatever comes, no outcome quotes the password in answer to AUTH, and nothing
 * passes without the expected value.
 */
#include "health/probe/redis_exchange.h"

#include <stdlib.h>
#include <string.h>

#define TEXT(literal) ((char *)(uintptr_t)(literal))

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct health_database database = {.password = TEXT("s3cret"),
                                       .query = TEXT("GET state"),
                                       .answer = TEXT("open"),
                                       .max_lag_ms = 5000};
    struct health_spec spec = {.database = &database};
    struct health_session session = {.spec = &spec};
    struct health_redis_exchange exchange = {0};
    struct health_lag lag = {0};
    bool more = size > 0 && health_redis_ask(&exchange, &session), over = false;
    for (size_t at = 1, piece = size ? data[0] + 1u : 0; more && at < size; at += piece) {
        more = health_redis_feed(&exchange, &session, (const char *)data + at,
                                 piece < size - at ? piece : size - at);
        over = !more;
    }
    if (!session.logged_in && session.outcome.text &&
        !strncmp(session.outcome.text, "the login", 9) &&
        strstr(session.outcome.text, database.password))
        abort();
    if (over && !session.outcome.result)
        health_database_judge(
            &database, &session.facts,
            health_lag_update(&lag, &session.facts, &(struct health_others){0}, 1000),
            &session.outcome);
    if (session.outcome.result == HEALTH_RESULT_OK && !memmem(data, size, "open", 4))
        abort();
    health_outcome_clear(&session.outcome);
    health_redis_fini(&exchange);
    return 0;
}
