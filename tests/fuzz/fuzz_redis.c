/* SPDX-License-Identifier: Apache-2.0
 *
 * What Redis says and is started with, through every parser of its driver. Sifting a stream twice
 * gives what once does.
 */
#include "replication/driver/redis_formats.h"

#include <stdlib.h>
#include <string.h>

static bool include(void *arg, const char *pattern)
{
    (void)arg;
    return pattern[0] != '!';
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct rd_facts facts;
    struct gtm_buf text = {0}, once = {0}, twice = {0};
    struct rd_start start = rd_start_default;
    struct rd_mind mind = {0};
    struct repl_database db = {0};
    gtm_buf_addf(&text, "%.*s\n", (int)size, size ? (const char *)data : "");
    rd_parse_start(text.data, &start, include, NULL);
    rd_listens(text.data, start.host);
    if (rd_parse_info(text.data, &facts)) {
        rd_parse_stamp(text.data, &facts.stamp);
        rd_place(&mind, &facts, size % 2, &db);
    }
    char name[REPL_HOST_BYTES];
    bool whole;
    rd_parse_manifest(text.data, name);
    int64_t bytes = rd_weigh_stream((const char *)data, size);
    const struct rd_fork fork = {3, 100, bytes > 0 ? (uint64_t)bytes : 0};
    int64_t from = rd_find_fork((const char *)data, size, &fork, &whole);
    int64_t count =
        rd_sift_stream((const char *)data, size, from < 0 ? size % 64 : (size_t)from, &once);
    if (from >= 0 && count < 0)
        abort();
    if (count >= 0 &&
        (rd_sift_stream(once.data, once.len, 0, &twice) != count || once.len != twice.len))
        abort();
    gtm_buf_fini(&text);
    gtm_buf_fini(&once);
    gtm_buf_fini(&twice);
    return 0;
}
