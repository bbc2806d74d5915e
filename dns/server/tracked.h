/* SPDX-License-Identifier: Apache-2.0
 *
 * Does the kernel's firewall keep an entry for each client? Only of a TCP connection does it tell
 * a process without privileges, by SO_ORIGINAL_DST. Internal to dns/. Any thread.
 */
#ifndef DNS_SERVER_TRACKED_H
#define DNS_SERVER_TRACKED_H

enum dns_tracked {
    DNS_TRACKED_UNKNOWN = 0, /* a client on loopback, which takes another way through the rules */
    DNS_TRACKED_NO,
    DNS_TRACKED_YES,
    DNS_TRACKED_TRANSLATED /* and must be: the client asked another address or port (NAT) */
};
/* fd: accepted. */
enum dns_tracked dns__tracked(int fd);

#endif
