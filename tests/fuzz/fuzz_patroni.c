/* SPDX-License-Identifier: Apache-2.0
 *
 * What Patroni's API says, through every parser of its driver. No answer makes it name a socket of
 * its own host, or put a null into a standby_cluster that Patroni would store.
 */
#include "replication/driver/postgresql/formats.h"
#include "replication/driver/postgresql/patroni_formats.h"

#include <stdlib.h>
#include <string.h>

static void patch(const struct gtm_json *config, const struct repl_member *to)
{
    struct gtm_json *adding = pt_patch_adding(config, to);
    const struct gtm_json *standby = gtm_json_get(adding, "standby_cluster");
    for (const struct gtm_json *v = gtm_json_first(standby); v; v = gtm_json_next(v))
        if (gtm_json_type(v) == GTM_JSON_NULL)
            abort();
    gtm_json_free(pt_patch_removing(config, adding));
    gtm_json_free(adding);
}

static struct pt_lineage line_of(const struct gtm_json *object)
{
    struct pt_lineage line = {.position = {(uint32_t)gtm_json_i64(object, "timeline", 1),
                                           pg_parse_lsn(gtm_json_str(object, "lsn", ""))}};
    pg_parse_history(gtm_json_str(object, "history", ""), &line.history);
    return line;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct repl_spec spec = {
        .members_count = 2, .members = {{.host = "a", .port = 5432}, {.host = "b", .port = 5432}}};
    struct gtm_json *answer = gtm_json_parse(size ? (const char *)data : "", size, NULL);
    struct pt_cluster cluster;
    struct pt_config config;
    if (pt_parse_cluster(answer, &cluster) &&
        (strpbrk(cluster.host, "/@, ") || (cluster.host[0] && !cluster.port) ||
         strchr(cluster.api, '@')))
        abort();
    if (pt_parse_config(answer, &config)) {
        if (pt_upstream(&config, &spec, 0) == REPL_NOBODY && (config.host[0] || !config.standby))
            abort();
        patch(answer, NULL);
        patch(answer, &spec.members[1]);
    }
    pt_is_down(answer);
    struct pt_lineage mine = line_of(answer), theirs = line_of(gtm_json_get(answer, "theirs"));
    pt_compare_lineage(&mine, &theirs, size % 2 ? mine.position.lsn / 2 : 0);
    if (pt_compare_lineage(&mine, &mine, 0) != PT_WITHIN)
        abort();
    gtm_json_free(answer);
    return 0;
}
