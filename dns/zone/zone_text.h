/* SPDX-License-Identifier: Apache-2.0
 *
 * One record as a line of zone text, with absolute names. Internal to dns/; any thread.
 */
#ifndef DNS_ZONE_ZONE_TEXT_H
#define DNS_ZONE_ZONE_TEXT_H

#include "dns/zone/zone.h"
#include "gtm/base/buf.h"

/* The type and the rdata, with a tab between, as ldns writes them. False: it makes no sense of it.
 */
bool dns__text_plain(struct gtm_buf *buf, uint16_t type, const uint8_t *rdata, uint16_t rdlen);
/* rdata: uncompressed. */
void dns__text_record(struct gtm_buf *buf, const uint8_t *owner, uint16_t type, uint32_t ttl,
                      const uint8_t *rdata, uint16_t rdlen);
/* Hands the text over, or (GTM_ENOMEM, GTM_ELIMIT) frees it. */
int dns__text_take(struct gtm_buf *buf, char **ret_text, size_t *ret_len,
                   struct gtm_error *err) GTM_MUST_CHECK;

#endif
