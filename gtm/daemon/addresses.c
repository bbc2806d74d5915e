/* SPDX-License-Identifier: Apache-2.0
 *
 * See addresses.h.
 */
#include "gtm/daemon/addresses.h"

#include "gtm/daemon/daemon.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FAULT   "AddressMissing"
#define LATE_MS 5000 /* IPv6 looks for duplicates first, which takes a second or two */

static_assert(GTM_LISTEN_MAX <= 64, "a bit for each");

/* Why no socket can be bound to the address, whoever has its port; 0 = one can. */
static int missing(const struct gtm_listen *at)
{
    union {
        struct sockaddr_storage any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } addr = {.any = at->addr};
    if (at->addr.ss_family == AF_INET)
        addr.v4.sin_port = 0;
    else
        addr.v6.sin6_port = 0;
    int fd = socket(at->addr.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int rc = fd < 0 ? -1 : bind(fd, (const struct sockaddr *)&addr.any, at->addr_len);
    int why = rc && (errno == EADDRNOTAVAIL || errno == EAFNOSUPPORT) ? errno : 0;
    if (fd >= 0)
        close(fd);
    return why;
}

static void tell(struct gtmd *d, const struct gtm_listen *at, int why)
{
    char detail[160];
    snprintf(detail, sizeof(detail), "no query arrives at %s: %s", at->text, strerror(why));
    gtm_faults_set(
        d->faults,
        &(struct gtm_fault){
            .name = FAULT,
            .subject = at->text,
            .detail = detail,
            .hint = "gtmd answers as soon as the host has the address (see ip address); for a "
                    "floating address, set net.ipv4.ip_nonlocal_bind=1, or the same for net.ipv6",
        });
}

static void look(struct gtmd *d, const struct gtm_listen *list, size_t count, uint64_t *seen)
{
    bool late = gtm_mono_ms(d->clock) - d->started_mono_ms >= LATE_MS;
    for (size_t i = 0; i < count; i++) {
        uint64_t bit = UINT64_C(1) << i;
        int why = *seen & bit ? 0 : missing(&list[i]);
        if (why && late)
            tell(d, &list[i], why);
        if (why || (*seen & bit))
            continue;
        *seen |= bit;
        gtm_faults_clear(d->faults, FAULT, list[i].text);
    }
}

void gtm_addresses_look(struct gtmd *d)
{
    const struct gtm_node *node = d->now.node;
    if (!d->dns)
        return;
    look(d, node->dns_listen, node->dns_listen_count, &d->addresses.seen[0]);
    look(d, node->dns.tls_listen, node->dns.tls_listen_count, &d->addresses.seen[1]);
}
