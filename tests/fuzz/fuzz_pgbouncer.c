/* SPDX-License-Identifier: Apache-2.0
 *
 * A pooler's file of databases: pointing it twice gives what the second alone would.
 */
#include "replication/driver/pooler_driver.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_buf text = {0}, first = {0}, both = {0}, second = {0};
    struct gtm_error err = {0};
    struct repl_pooled pooled, again;
    gtm_buf_addf(&text, "%.*s\n", (int)size, size ? (const char *)data : "");
    int rc = repl_pgbouncer_retarget(text.data, "10.0.0.1", 1, &pooled, &first, &err);
    if (rc ? rc != GTM_EPARSE || !err.text[0]
           : repl_pgbouncer_retarget(first.data, "::2", 2, &again, &both, &err) ||
                 repl_pgbouncer_retarget(text.data, "::2", 2, &pooled, &second, &err) ||
                 pooled.count != again.count || strcmp(both.data, second.data) != 0)
        abort();
    gtm_buf_fini(&text);
    gtm_buf_fini(&first);
    gtm_buf_fini(&both);
    gtm_buf_fini(&second);
    return 0;
}
