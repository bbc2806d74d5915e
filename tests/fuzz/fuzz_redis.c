/* SPDX-License-Identifier: Apache-2.0
 *
 * What Redis says and is started with, through every parser of its driver. Sifting a stream twice
 * gives what once does.
 */
#include "replication/driver/redis/profile.h"

#include <stdlib.h>
#include <string.h>

static bool include(void *arg, const char *pattern)
{
    (void)arg;
    return pattern[0] != '!';
}

static const char *setting(const void *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? at + strlen(name) : "";
}

/* The text as settings, as users, and as another agent's profile. */
static void profile(const char *text, const struct rd_info *facts)
{
    char own[REPL_PROFILE_BYTES];
    struct repl_defects defects = {0};
    rd_profile(&(struct rd_profile_source){facts, setting, text, text, "agent", "salt"}, own);
    rd_compare_profiles(own, text, facts, &defects);
    rd_compare_profiles(text, own, facts, &defects);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct rd_info facts;
    struct gtm_buf text = {0}, once = {0}, twice = {0};
    struct rd_conf start = rd_conf_default;
    struct rd_saved_state runtime = {0};
    struct repl_database db = {0};
    gtm_buf_addf(&text, "%.*s\n", (int)size, size ? (const char *)data : "");
    rd_parse_conf(text.data, &start, include, NULL);
    rd_listens(text.data, start.host);
    if (rd_parse_info(text.data, &facts)) {
        rd_parse_stamp(text.data, &facts.stamp);
        rd_find_position(&runtime, &facts, size % 2, &db);
    }
    profile(text.data, &facts);
    char name[REPL_HOST_BYTES];
    bool whole;
    rd_parse_manifest(text.data, name);
    int64_t bytes = rd_bytes_after_stamp((const char *)data, size);
    const struct rd_fork fork = {3, 100, bytes > 0 ? (uint64_t)bytes : 0};
    int64_t from = rd_find_fork((const char *)data, size, &fork, &whole);
    int64_t count =
        rd_extract_writes((const char *)data, size, from < 0 ? size % 64 : (size_t)from, &once);
    if (from >= 0 && count < 0)
        abort();
    if (count >= 0 &&
        (rd_extract_writes(once.data, once.len, 0, &twice) != count || once.len != twice.len))
        abort();
    gtm_buf_fini(&text);
    gtm_buf_fini(&once);
    gtm_buf_fini(&twice);
    return 0;
}
