/* SPDX-License-Identifier: Apache-2.0
 *
 * See access.h.
 */
#include "replication/core/group.h"

#include <stdio.h>
#include <string.h>

const struct gtm_codec_field repl_access_fields[] = {
    {GTM_CODEC(repl_access, known, gtm_codec_bool)},
    {GTM_CODEC(repl_access, has_rules, gtm_codec_bool)},
    {GTM_CODEC(repl_access, demanded, gtm_codec_number)},
    {GTM_CODEC(repl_access, enforced, gtm_codec_number)},
    {GTM_CODEC(repl_access, met, gtm_codec_number)},
    {GTM_CODEC(repl_access, options, gtm_codec_text)},
    {GTM_CODEC(repl_access, clients, gtm_codec_text)},
    {GTM_CODEC(repl_access, server_id, gtm_codec_number)},
    {GTM_CODEC(repl_access, data_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_access, trust, gtm_codec_text)},
    {0},
};

static void add_peer(const struct repl_report *report, bool is_primary, struct repl_peers *ret)
{
    const struct repl_access *its = &report->access;
    ret->demanded |= its->demanded;
    ret->met &= its->met;
    if (its->has_rules)
        ret->enforced &= its->enforced;
    if (!its->known && report->flaws.checked) /* 0.1.0 left it, whose rules demand nothing */
        ret->enforced = 0;
    /* Defaults are left out, so the longest is the one that asks for most. */
    if (strlen(its->options) > strlen(ret->options))
        memcpy(ret->options, its->options, sizeof(ret->options));
    if (is_primary) {
        ret->version = report->flaws.version;
        ret->data_bytes = its->data_bytes;
        memcpy(ret->clients, its->clients, sizeof(ret->clients));
    }
}

void repl_summarise_peers(const struct repl_view *view, int me, int64_t trial,
                          struct repl_peers *ret)
{
    bool initialised = view->own->epoch && !trial;
    *ret = (struct repl_peers){.enforced = REPL_BY_ALL,
                               .met = REPL_BY_ALL,
                               .leads = initialised && view->own->member == me};
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (m == me)
            continue;
        if (!report || (trial && report->outlook.trial != trial)) {
            ret->partial = trial != 0;
            ret->met = 0;
        } else {
            add_peer(report, initialised ? m == view->own->member : report->db.role == REPL_PRIMARY,
                     ret);
        }
    }
}

uint16_t repl_required_protection(const struct repl_access *own, const struct repl_peers *peers)
{
    unsigned in_use = own->has_rules ? own->enforced : peers->enforced;
    return (uint16_t)((own->demanded | peers->demanded) & REPL_BY_ALL &
                      (in_use | (own->met & peers->met)));
}

const char *repl_protection_text(unsigned protection, char out[REPL_PROTECTION_BYTES])
{
    const char *const parts[] = {protection & REPL_BY_TLS ? "TLS" : NULL,
                                 protection & REPL_BY_GSSENC ? "GSSAPI encryption" : NULL,
                                 protection & REPL_BY_NAME
                                     ? "a client certificate in the role's name"
                                 : protection & REPL_BY_CERTIFICATE ? "a client certificate"
                                                                    : NULL,
                                 protection & REPL_BY_KERBEROS ? "a Kerberos login" : NULL};
    out[0] = '\0';
    for (size_t i = 0, len = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (parts[i])
            len += (size_t)snprintf(out + len, REPL_PROTECTION_BYTES - len, "%s%s",
                                    len ? " and " : "", parts[i]);
    return out;
}
