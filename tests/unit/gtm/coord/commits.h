/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes to a store of any kind, and what their commit came to.
 */
#ifndef GTM_TESTS_UNIT_GTM_COORD_COMMITS_H
#define GTM_TESTS_UNIT_GTM_COORD_COMMITS_H

#include "gtm/coord/store.h"
#include "tests/support/unit.h"

static struct gtm_loop *loop;

struct outcome {
    int code, calls;
    int64_t revision;
    char text[GTM_ERROR_TEXT_BYTES];
    bool stop;
};

static inline void done(void *arg, const struct gtm_store_result *result)
{
    struct outcome *o = arg;
    o->code = result->code;
    o->revision = result->revision;
    o->calls++;
    snprintf(o->text, sizeof(o->text), "%s", result->err->text);
    if (o->stop)
        gtm_loop_stop(loop);
}

static inline struct gtm_store_change put(const char *key, const char *value, int64_t expect)
{
    return (struct gtm_store_change){GTM_STORE_PUT, key, value, strlen(value), expect, false};
}

static inline struct gtm_store_change del(const char *key, int64_t expect)
{
    return (struct gtm_store_change){GTM_STORE_DELETE, key, NULL, 0, expect, false};
}

#endif
