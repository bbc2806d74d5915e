/* SPDX-License-Identifier: Apache-2.0
 *
 * Words and texts for those who call the room. See records.h.
 */
#include "gtm/records/records.h"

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
                                                        [GTM_RECORDS_TOO_MUCH] = "too_much"};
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
