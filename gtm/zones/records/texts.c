/* SPDX-License-Identifier: Apache-2.0
 *
 * Words and texts for those who call the module. See records.h.
 */
#include "gtm/zones/records/table_int.h"

#include "dns/wire/rr.h"
#include "dns/zone/zonefile.h"

#include <stdio.h>

const struct records__clash *records__clash_of(enum dns_overlay_clash clash)
{
    static const struct records__clash rows[] = {
        [DNS_OVERLAY_FITS] = {GTM_RECORDS_DONE, NULL, NULL},
        [DNS_OVERLAY_RESERVED] = {GTM_RECORDS_RESERVED,
                                  "SOA, DNAME, the types of DNSSEC, and NS at the top or at a "
                                  "wildcard are the zone's own",
                                  "change the zone file"},
        [DNS_OVERLAY_STEERED] = {GTM_RECORDS_STEERED, "gtm steers this name and type",
                                 "change its policy or pool, or use another name"},
        [DNS_OVERLAY_STEERED_CNAME] = {GTM_RECORDS_STEERED,
                                       "gtm steers this name, and a CNAME stands alone",
                                       "change its policy or pool, or use another name"},
        [DNS_OVERLAY_THERE] = {GTM_RECORDS_OF_FILE, "the zone file has this set",
                               "change it there, or take it out of the file first"},
        [DNS_OVERLAY_CNAME] = {GTM_RECORDS_OF_FILE,
                               "the zone file has records of this name, and a CNAME stands alone",
                               "take them out of the file first"},
        [DNS_OVERLAY_DELEGATED] = {GTM_RECORDS_CLASH,
                                   "it lies at or below a delegation, or below a DNAME",
                                   "write it into the zone that answers for it"},
        [DNS_OVERLAY_WOULD_CUT] = {GTM_RECORDS_CLASH,
                                   "the zone file or a policy has names that a delegation here "
                                   "would hide",
                                   "remove them first"}};
    return &rows[clash];
}

const char *records__label(const uint8_t *name, uint16_t type, char out[RECORDS__LABEL_BYTES])
{
    char text[DNS_NAME_TEXT_MAX], word[DNS_TYPE_TEXT_MAX];
    bool any = type == DNS_TYPE_ANY;
    snprintf(out, RECORDS__LABEL_BYTES, "%s%s%s", dns_name_text(name, text), any ? "" : " ",
             any ? "" : dns_type_text(type, word));
    return out;
}

const char *gtm_records_end_word(enum gtm_records_end end)
{
    static const char *const words[GTM_RECORDS_ENDS] = {[GTM_RECORDS_DONE] = "done",
                                                        [GTM_RECORDS_LATE] = "late",
                                                        [GTM_RECORDS_UNAVAILABLE] = "unavailable",
                                                        [GTM_RECORDS_MALFORMED] = "malformed",
                                                        [GTM_RECORDS_NO_ZONE] = "no_zone",
                                                        [GTM_RECORDS_OUTSIDE] = "outside",
                                                        [GTM_RECORDS_NO_NAME] = "no_name",
                                                        [GTM_RECORDS_HAS_NAME] = "has_name",
                                                        [GTM_RECORDS_NO_SET] = "no_set",
                                                        [GTM_RECORDS_HAS_SET] = "has_set",
                                                        [GTM_RECORDS_STEERED] = "steered",
                                                        [GTM_RECORDS_OF_FILE] = "of_file",
                                                        [GTM_RECORDS_OF_OTHER] = "other_owner",
                                                        [GTM_RECORDS_CLASH] = "clash",
                                                        [GTM_RECORDS_RESERVED] = "reserved",
                                                        [GTM_RECORDS_CLOSED] = "closed",
                                                        [GTM_RECORDS_TOO_MUCH] = "too_much",
                                                        [GTM_RECORDS_NO_RULE] = "no_rule"};
    return words[end];
}

int gtm_records_rdata_parse(uint16_t type, const char *text, const uint8_t *origin,
                            struct gtm_buf *out, struct gtm_error *err)
{
    return dns_rdata_parse(type, text, origin, out, err);
}

void gtm_records_rdata_text(uint16_t type, const struct dns_rdata *rdata, struct gtm_buf *out)
{
    dns_rdata_text(type, rdata, out);
}

bool gtm_records_type_parse(const char *text, uint16_t *ret_type)
{
    return dns_type_parse(text, ret_type);
}
