/* SPDX-License-Identifier: Apache-2.0
 *
 * See tracked.h.
 */
#include "dns/server/tracked.h"

#include "dns/server/socket.h"

#include <netinet/in.h>
#include <sys/socket.h>

#define ORIGINAL_DST 80 /* in linux/netfilter_ipv4.h, and the same for IPv6 */

static bool on_loopback(const struct dns_listen *at)
{
    const struct sockaddr_in *v4 = (const void *)&at->addr;
    const struct sockaddr_in6 *v6 = (const void *)&at->addr;

    return at->addr.ss_family == AF_INET ? ntohl(v4->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET
                                         : IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr);
}

enum dns_tracked dns__tracked(int fd)
{
    struct dns_listen own = {.addr_len = sizeof(own.addr)}, asked = own, peer = own;

    if (getpeername(fd, (struct sockaddr *)&peer.addr, &peer.addr_len) != 0 || on_loopback(&peer))
        return DNS_TRACKED_UNKNOWN;
    int level = peer.addr.ss_family == AF_INET ? IPPROTO_IP : IPPROTO_IPV6;
    if (getsockopt(fd, level, ORIGINAL_DST, &asked.addr, &asked.addr_len) != 0)
        return DNS_TRACKED_NO;
    if (getsockname(fd, (struct sockaddr *)&own.addr, &own.addr_len) != 0)
        return DNS_TRACKED_UNKNOWN;
    return dns__socket_same(&asked, &own) ? DNS_TRACKED_YES : DNS_TRACKED_TRANSLATED;
}
