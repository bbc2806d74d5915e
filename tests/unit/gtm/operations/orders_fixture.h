/* SPDX-License-Identifier: Apache-2.0
 *
 * A small world with a real store, to give orders to.
 */
#ifndef GTM_TESTS_UNIT_GTM_OPERATIONS_ORDERS_FIXTURE_H
#define GTM_TESTS_UNIT_GTM_OPERATIONS_ORDERS_FIXTURE_H

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_file.h"
#include "gtm/operations/operations.h"
#include "tests/support/parse.h"
#include "tests/support/temp_dir.h"

#include <stdio.h>
#include <string.h>

static const char intent_text[] = "regions:\n"
                                  "  - {name: r1, location: [1, 1]}\n"
                                  "  - {name: r2, location: [2, 2]}\n"
                                  "monitors:\n"
                                  "  - {name: m1, kind: tcp, port: 80, interval: 1s}\n"
                                  "pools:\n"
                                  "  - name: a\n"
                                  "    monitors: [m1]\n"
                                  "    endpoints:\n"
                                  "      - {name: a1, region: r1, addresses: [192.0.2.1]}\n"
                                  "      - {name: a2, region: r2, addresses: [192.0.2.2]}\n"
                                  "  - name: b\n"
                                  "    monitors: [m1]\n"
                                  "    endpoints:\n"
                                  "      - {name: b1, region: r1, addresses: [192.0.2.3]}\n";

struct world {
    char dir[TEST_TEMP_DIR_BYTES], away[TEST_TEMP_DIR_BYTES + 8];
    struct gtm_loop *loop;
    struct gtm_store *store;
    struct gtm_events *events;
    struct gtm_intent *intent;
    struct gtm_state *state;
    struct gtm_operations *ops;
    const struct gtm_clock *clock; /* of the orders; NULL = the system's */
    bool leads;
    unsigned done;
    int codes[4];
};

static inline int on_flip(void *ctx, const struct gtm_states *states,
                          const struct gtm_touched *touched)
{
    struct world *w = ctx;
    gtm_loop_stop(w->loop); /* whoever runs it looks at what has changed */
    return 0;
}

static inline bool lead_valid(void *ctx, uint32_t need_ms)
{
    return ((struct world *)ctx)->leads;
}

static inline int64_t lead_fence(void *ctx)
{
    return ((struct world *)ctx)->leads;
}

static inline int lead_guard(void *ctx, struct gtm_store_change *ret_change)
{
    return ((struct world *)ctx)->leads ? gtm_lead_alone.guard(NULL, ret_change) : GTM_ESTATE;
}

static inline void boot(struct world *w, bool cluster)
{
    struct gtm_error damage, err = {0};
    w->loop = gtm_loop_new();
    assert_int_equal(gtm_store_file_open(w->loop, w->dir, &w->store, &damage, &err), 0);
    w->events = gtm_events_new(gtm_clock_system());
    w->state = gtm_state_new_alone(&(struct gtm_state_opts){
        .loop = w->loop, .store = w->store, .events = w->events, .flip = on_flip, .ctx = w});
    assert_int_equal(gtm_state_restore(w->state), 0);
    gtm_state_commit(w->state, gtm_state_prepare(w->state, w->intent));
    w->ops = gtm_operations_new(
        &(struct gtm_operations_opts){.loop = w->loop,
                                      .clock = w->clock ? w->clock : gtm_clock_system(),
                                      .store = w->store,
                                      .state = w->state,
                                      .events = w->events,
                                      .node = "n1",
                                      .cluster = cluster,
                                      .lead = {lead_valid, lead_fence, lead_guard, w}});
    assert_non_null(w->ops);
    w->leads = true;
    w->done = 0;
}

static inline void halt(struct world *w)
{
    gtm_state_flush(w->state);
    gtm_store_close(w->store);
    gtm_operations_free(w->ops);
    gtm_state_free(w->state);
    gtm_events_free(w->events);
    gtm_loop_free(w->loop);
}

static inline int setup(void **state)
{
    struct world *w = gtm_calloc(1, sizeof(*w));
    *state = w;
    if (test_temp_dir_make("orders", w->dir))
        return -1;
    snprintf(w->away, sizeof(w->away), "%s-away", w->dir);
    w->intent = cluster_parse(intent_text);
    return 0;
}

static inline int teardown(void **state)
{
    struct world *w = *state;
    gtm_intent_unref(w->intent);
    test_temp_dir_remove(w->dir);
    gtm_free(w);
    return 0;
}

static inline void on_done(void *arg, int code, const struct gtm_error *err)
{
    struct world *w = arg;
    w->codes[w->done++] = code;
    gtm_loop_stop(w->loop);
}

static inline int give(struct world *w, const struct gtm_order_change *change)
{
    struct gtm_order_plan plan;
    assert_int_equal(gtm_operations_plan(w->ops, change, &plan, NULL), 0);
    int rc = gtm_operations_commit(w->ops, change, &plan, on_done, w);
    gtm_order_plan_fini(&plan);
    return rc;
}

static inline const struct gtm_order *in_force(const struct world *w, const char *key)
{
    return gtm_orders_get(&gtm_state_facts(w->state)->orders, key);
}

static inline void run_until_done(struct world *w, unsigned count)
{
    while (w->done < count)
        assert_int_equal(gtm_loop_run(w->loop), 0);
}

#endif
