/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server may answer to a mysql monitor. The first octet is the size of the pieces in which
 * the answer arrives, and the second says how TLS goes. Whatever comes, the password is never sent
 * in the clear or to a refused certificate, and nothing passes without the expected value.
 */
#include "health/probe/mysql_exchange.h"
#include "health/probe/trust.h"

#include <stdlib.h>
#include <string.h>

#define TEXT(literal) ((char *)(uintptr_t)(literal))

static void send_request(struct health_mysql_exchange *x, const struct health_session *session)
{
    const char *password = session->spec->database->password;
    bool is_safe = x->mysql.uses_tls && !x->awaits_tls && !session->peer.refused;
    if (!is_safe && x->mysql.out.len > 0 &&
        memmem(x->mysql.out.data, x->mysql.out.len, password, strlen(password)))
        abort();
    health_mysql_sent(&x->mysql);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    struct health_database database = {.user = TEXT("watcher"),
                                       .password = TEXT("s3cret"),
                                       .name = TEXT("shop"),
                                       .query = TEXT("SELECT state"),
                                       .answer = TEXT("open"),
                                       .max_lag_ms = 5000};
    struct health_trust trust = {0};
    struct health_spec spec = {.database = &database, .trust = &trust, .tls = data[1] & 1};
    struct health_session session = {.spec = &spec, .peer.refused = data[1] & 2};
    struct health_mysql_exchange x = {0};
    struct health_lag lag = {0};
    bool more = true;
    for (size_t at = 2, piece = data[0] + 1u; more && at < size; at += piece) {
        more = health_mysql_feed(&x, &session, (const char *)data + at,
                                 piece < size - at ? piece : size - at);
        send_request(&x, &session);
        if (more && x.awaits_tls)
            health_mysql_secured(&x, &session);
        send_request(&x, &session);
    }
    if (!more && !session.outcome.result)
        health_database_judge(
            &database, &session.facts,
            health_lag_update(&lag, &session.facts, &(struct health_others){0}, 1000),
            &session.outcome);
    bool is_trusted = x.mysql.uses_tls ? !session.peer.refused : !spec.tls;
    if (session.outcome.result == HEALTH_RESULT_OK &&
        (!is_trusted || !memmem(data, size, "open", 4)))
        abort();
    health_outcome_clear(&session.outcome);
    health_mysql_fini(&x.mysql);
    return 0;
}
