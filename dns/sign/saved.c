/* SPDX-License-Identifier: Apache-2.0
 *
 * Saved signatures (sign.h): the index of copy.h, then all its pieces in its order.
 */
#include "dns/sign/sign.h"

#include "dns/proof/sigs.h"
#include "dns/sign/copy.h"
#include "dns/wire/hash.h"
#include "dns/wire/rr.h"
#include "gtm/base/fs_parts.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SMALL_BYTES     (4u << 20)
#define UNSAVED_PERCENT 5

bool dns_signed_worth_saving(const struct dns_signed *signed_, size_t made_since)
{
    return made_since > 0 && (signed_->info.bytes <= SMALL_BYTES ||
                              made_since * 100 >= signed_->info.signatures * UNSAVED_PERCENT);
}

int64_t dns_signed_soa_made_s(const struct dns_signed *signed_, const uint8_t *apex)
{
    uint8_t offsets[DNS_LABELS_MAX];
    uint8_t name[DNS_NAME_MAX + DNS_HASH_PAD] = {0};
    uint64_t hashes[DNS_LABELS_MAX + 1];

    dns_name_lower(apex, name);
    (void)dns__hash_name(name, offsets, hashes);
    for (size_t i = 0; i < signed_->keys_count; i++) {
        const struct dns__sig *sig =
            dns__sigs_find(&signed_->keys[i].main, dns__sig_id(hashes[0], DNS_TYPE_SOA));
        if (sig)
            return signed_->info.newest_s -
                   (uint32_t)((uint32_t)signed_->info.newest_s - sig->made_s);
    }
    return 0;
}

static size_t add_pieces(const struct dns__sigs *table, struct gtm_fs_part *parts)
{
    size_t count = 0;

    for (size_t i = 0; table->shards && i < (size_t)1 << table->bits; i++) {
        size_t bytes = (size_t)dns__shard_count(table->shards[i]) * table->sig_bytes;
        if (bytes)
            parts[count++] = (struct gtm_fs_part){table->shards[i]->sigs, bytes};
    }
    return count;
}

int dns_signed_save(const struct dns_signed *signed_, const char *path, struct gtm_error *err)
{
    struct gtm_fs_part *parts =
        gtm_calloc(1 + 2 * signed_->keys_count * DNS__SHARDS_MAX, sizeof(*parts));
    struct gtm_buf index = {0};
    size_t count = 0;
    int rc;

    dns_signed_index(signed_, &index);
    if (!parts || index.failed) {
        rc = gtm_error_at(err, GTM_ENOMEM, path, 0, 0, "cannot write: out of memory");
    } else {
        parts[count++] = (struct gtm_fs_part){index.data, index.len};
        for (size_t i = 0; i < signed_->keys_count; i++) {
            count += add_pieces(&signed_->keys[i].main, parts + count);
            count += add_pieces(&signed_->keys[i].recent, parts + count);
        }
        rc = gtm_fs_write_parts(path, parts, count, 0600, err);
    }
    gtm_buf_fini(&index);
    gtm_free(parts);
    return rc;
}

struct file {
    int fd;
    off_t size, at;
    void *room;
    size_t room_bytes;
};

/* The next len octets, into file->room. */
static int read_next(struct file *file, size_t len, struct gtm_error *err)
{
    if ((off_t)len > file->size - file->at)
        return gtm_error_set(err, GTM_ECORRUPT, "the signatures are damaged: they are cut off");
    if (gtm_grow(&file->room, &file->room_bytes, len, 1))
        return gtm_error_set(err, GTM_ENOMEM, "cannot read: out of memory");
    for (size_t has = 0; has < len;) {
        ssize_t got = pread(file->fd, (char *)file->room + has, len - has, file->at);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return gtm_error_set(err, GTM_EIO, "cannot read: %s", strerror(got ? errno : EIO));
        has += (size_t)got;
        file->at += got;
    }
    return GTM_OK;
}

static struct dns_signed *read_all(struct file *file, struct gtm_error *err)
{
    struct dns_piece piece;
    size_t bytes = 0;

    if (read_next(file, DNS_COPY_HEAD_BYTES, err) || dns_copy_index_bytes(file->room, &bytes, err))
        return NULL;
    file->at = 0;
    struct dns_copy *copy =
        read_next(file, bytes, err) ? NULL : dns_copy_new(file->room, bytes, err);
    if (!copy)
        return NULL;
    int rc = GTM_OK;
    while (rc == GTM_OK && dns_copy_wants(copy, &piece, 1, 0)) {
        rc = read_next(file, piece.bytes, err);
        if (rc == GTM_OK)
            rc = dns_copy_take(copy, file->room, piece.bytes, err);
    }
    if (rc == GTM_OK && file->at != file->size)
        rc = gtm_error_set(err, GTM_ECORRUPT, "the signatures are damaged: something follows them");
    struct dns_signed *signed_ = rc ? NULL : dns_copy_whole(copy);
    dns_copy_free(copy);
    return signed_;
}

struct dns_signed *dns_signed_load(const char *path, struct gtm_error *err)
{
    /* O_NONBLOCK: opening a pipe by mistake must not hang. */
    struct file file = {.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    struct dns_signed *signed_ = NULL;
    struct stat st;

    if (file.fd < 0 || fstat(file.fd, &st) != 0) {
        gtm_error_set(err, gtm_err_from_errno(errno), "cannot open: %s", strerror(errno));
    } else if (!S_ISREG(st.st_mode)) {
        gtm_error_set(err, GTM_EINVAL, "not a regular file");
    } else {
        file.size = st.st_size;
        signed_ = read_all(&file, err);
    }
    if (file.fd >= 0)
        close(file.fd);
    gtm_free(file.room);
    if (!signed_ && err)
        snprintf(err->file, sizeof(err->file), "%s", path);
    return signed_;
}
