/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads of single keys that begin in one turn of the loop travel as one read-only transaction,
 * because a request costs etcd's gateway far more than a key does. No read waits for another to
 * begin, and the transaction begins after all of them, so each is as linearizable as on its own.
 *
 * The reads stay calls of their client, so they are cancelled and freed like any other. Whatever
 * goes wrong with the transaction, such as one key that is denied, they go on alone.
 */
#include "gtm/etcdc/call_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_MIN 4u
#define BATCH_MAX 16u /* the largest values still fit into one answer */

static bool fits(const struct etcdc__call *read, const struct etcdc__call *first)
{
    return read->may_batch && read->leader_check == first->leader_check;
}

/* etcd 3.5 before 3.5.7 panics when a read-only transaction times out (its issue 14110). */
static bool etcd_bears_it(const struct etcdc *client)
{
    bool known = false;
    for (size_t i = 0; i < client->endpoints_count; i++) {
        const char *version = client->endpoints[i].version;
        if (strncmp(version, "3.5.", 4) == 0 && strtol(version + 4, NULL, 10) < 7)
            return false;
        known = known || version[0];
    }
    return known;
}

/* A callback may end any call, so the list is searched again for each. */
static struct etcdc__call *next_read(const struct etcdc__call *batch)
{
    struct etcdc__call *read = batch->client->calls;
    while (read && read->batch != batch)
        read = read->next;
    return read;
}

static void on_answer(void *arg, const struct etcdc_answer *answer)
{
    const struct etcdc__call *batch = arg;
    for (struct etcdc__call *read; (read = next_read(batch)) != NULL;) {
        read->batch = NULL;
        read->endpoint = batch->endpoint;
        if (answer->code == ETCDC_OK && read->part < answer->parts_count) {
            struct etcdc__decoded one = {.answer = {.header = answer->header,
                                                    .parts = &answer->parts[read->part],
                                                    .parts_count = 1}};
            etcdc__call_finish(read, ETCDC_OK, "", &one);
            continue;
        }
        if (etcdc_class(answer->code) == ETCDC_RETRY_SAFE) { /* said if no time is left */
            read->code = answer->code;
            snprintf(read->text, sizeof(read->text), "%s", batch->text);
        }
        read->deadline_ns = batch->deadline_ns; /* which a patient client may have moved */
        gtm_timer_start(read->timer, 0);
    }
}

bool etcdc__batch(struct etcdc__call *first)
{
    struct etcdc__call *reads[BATCH_MAX] = {first}, *batch;
    struct gtm_buf body = {0};
    size_t count = 1;
    first->may_batch = false;
    if (!etcd_bears_it(first->client))
        return false;
    for (struct etcdc__call *read = first->client->calls; read && count < BATCH_MAX;
         read = read->next)
        if (fits(read, first))
            reads[count++] = read;
    if (count < BATCH_MIN)
        return false;
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(&body, "%s{\"request_range\":%s}", i ? "," : "{\"success\":[", reads[i]->body);
    gtm_buf_adds(&body, "]}");
    if (etcdc__call_start(first->client, ETCDC__TXN, first->leader_check ? 0 : ETCDC_SERIALIZABLE,
                          &body, on_answer, NULL, &batch) != ETCDC_OK)
        return false;
    batch->write = false;
    batch->deadline_ns = first->deadline_ns;
    batch->limit_ns = first->limit_ns;
    batch->user = batch->arg = batch;
    for (size_t i = 0; i < count; i++) {
        reads[i]->may_batch = false;
        reads[i]->batch = batch;
        reads[i]->part = i;
        gtm_timer_stop(reads[i]->timer);
    }
    return true;
}
