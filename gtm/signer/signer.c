/* SPDX-License-Identifier: Apache-2.0
 *
 * See signer.h.
 */
#include "gtm/signer/signer.h"

#include "gtm/base/mem.h"

struct gtm_signer {
    struct gtm_signer_keys keys;
};

struct gtm_signer *gtm_signer_new(const struct gtm_signer_opts *opts)
{
    (void)opts;
    return gtm_calloc(1, sizeof(struct gtm_signer));
}

void gtm_signer_free(struct gtm_signer *signer)
{
    gtm_free(signer);
}

void gtm_signer_set_keys(struct gtm_signer *signer, const struct gtm_signer_keys *keys)
{
    signer->keys = keys ? *keys : (struct gtm_signer_keys){0};
}

void gtm_signer_keys_changed(struct gtm_signer *signer)
{
    (void)signer;
}

bool gtm_signer_serves(const struct gtm_signer *signer, const char *zone,
                       struct gtm_signer_serves *ret)
{
    (void)signer;
    (void)zone;
    *ret = (struct gtm_signer_serves){0};
    return false;
}
