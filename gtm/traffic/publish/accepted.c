/* SPDX-License-Identifier: Apache-2.0
 *
 * See accepted.h.
 */
#include "gtm/traffic/publish/accepted.h"

#include "dns/zone/zonefile.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/good.h"
#include "gtm/traffic/publish/publish_int.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Of the zone's text in data_dir. NULL: there is none, as of a cluster's revision; or no memory. */
static char *path_of(const struct gtm_compiled *compiled, size_t zone, const char *suffix)
{
    const struct gtm_zone_conf *conf = &compiled->intent->zones[zone];
    const char *dir = conf->file ? compiled->good_dir : compiled->copies_dir;
    char file[GTM__ZONE_FILE_BYTES];
    if (!dir || (conf->file && !gtm_good_wants(dir, conf->file)))
        return NULL;
    gtm__zone_file(conf, file);
    return gtm_asprintf("%s/%s%s", dir, file, suffix);
}

/* A transfer may replace the copy at any moment: what was linked is looked at, not what is there.
 */
static bool link_as(const char *from, const char *fresh, const char *to, uint64_t print)
{
    (void)unlink(fresh);
    if (link(from, fresh) != 0)
        return errno == ENOENT;
    return gtm_good_sealed_print(fresh) == print ? rename(fresh, to) == 0 : unlink(fresh) == 0;
}

int gtm_accepted_keep(const struct gtm_compiled *compiled, size_t zone, struct gtm_error *err)
{
    uint64_t print = compiled->zones[zone].copy_print;
    char *from = path_of(compiled, zone, ""), *to = path_of(compiled, zone, GTM__ACCEPTED_SUFFIX);
    char *fresh = path_of(compiled, zone, GTM__ACCEPTED_SUFFIX ".new");
    int rc = GTM_OK;
    if (from && to && fresh && gtm_good_sealed_print(to) != print &&
        !link_as(from, fresh, to, print))
        rc = gtm_error_at(err, GTM_EIO, to, 0, 0, "it cannot be made a link: %s", strerror(errno));
    gtm_free(from);
    gtm_free(to);
    gtm_free(fresh);
    return rc;
}

bool gtm_accepted_differs(const struct gtm_compiled *compiled, size_t zone)
{
    char *path = path_of(compiled, zone, GTM__ACCEPTED_SUFFIX);
    uint64_t print = path ? gtm_good_sealed_print(path) : 0;
    gtm_free(path);
    return print && print != compiled->zones[zone].copy_print;
}

char *gtm__accepted_text(const struct gtm_compiled *compiled, size_t zone, size_t *ret_len)
{
    char *path = path_of(compiled, zone, GTM__ACCEPTED_SUFFIX), *text = NULL;
    size_t seal = 0;
    bool whole = path &&
                 gtm_fs_read(path, DNS_ZONEFILE_MAX_BYTES + GTM_GOOD_SEAL_BYTES, &text, ret_len,
                             NULL) == GTM_OK &&
                 gtm_good_whole(text[0], text, *ret_len, &seal) && seal;
    gtm_free(path);
    if (!whole) {
        gtm_free(text);
        return NULL;
    }
    *ret_len -= seal;
    return memmove(text, text + seal, *ret_len + 1);
}
