/* SPDX-License-Identifier: Apache-2.0
 *
 * See tracking.h.
 */
#include "gtm/daemon/tracking.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <stdlib.h>

#define TABLE        "/proc/sys/net/netfilter/nf_conntrack_"
#define QUERIES_TELL 200 /* between two looks: fewer say nothing about the table */
#define NUMBER_BYTES 64

static uint64_t number_in(const char *path)
{
    struct gtm_error hidden = {0}; /* a container may not show it: the problem does without */
    char *text = NULL;
    if (gtm_fs_read(path, NUMBER_BYTES, &text, NULL, &hidden) != GTM_OK)
        return 0;
    uint64_t number = strtoull(text, NULL, 10);
    gtm_free(text);
    return number;
}

void gtm_tracking_look(struct gtm_tracking *t, const struct dns_server *dns, uint64_t udp)
{
    struct dns_stream_events now = {0};
    if (dns)
        dns_server_stream_events(dns, &now);
    bool translated = now.translated != t->seen.translated;
    bool tracked = translated || now.tracked != t->seen.tracked;
    if (tracked || now.untracked != t->seen.untracked) {
        t->tracked = tracked;
        t->translated = translated;
    }
    uint64_t queries = udp - t->udp;
    t->seen = now;
    t->udp = udp;
    if (!t->tracked)
        return;
    t->entries = number_in(TABLE "count");
    t->max = number_in(TABLE "max");
    if (queries >= QUERIES_TELL && t->max > 0)
        t->udp_spared = t->entries < queries / 2 && t->entries < t->max / 2;
}

void gtm_tracking_problems(const struct gtm_tracking *t, struct gtm_problem_list *list)
{
    bool filling = t->max > 0 && t->entries >= t->max / 2;
    if (!t->tracked || t->udp_spared || (t->translated && !filling))
        return;
    const struct gtm_problem problem = {
        filling ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "DnsTracked", "dns.listen",
        t->translated ? "addresses are translated, which needs the table: raise "
                        "net.netfilter.nf_conntrack_max, or let gtmd listen on the public address"
                      : "load examples/dns/notrack.nft with nft -f, and keep it in the firewall's "
                        "configuration",
        0};
    /* Without the count, which would make news of it each second. */
    gtm_problem_add(list, &problem,
                    "the firewall keeps an entry for each query, and drops queries "
                    "when its table is full%s",
                    filling ? ": more than half of it is used" : "");
}
