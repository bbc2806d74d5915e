/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node with keys answers to one without. It keeps nothing of who has asked.
 */
#include "dns/sign/copy.h"
#include "dns/wire/hash64.h"
#include "gtm/zones/keyless/keyless_int.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define DAYS_MOST 5 /* a node that renews always has more left */

const char *keyless__print_text(uint64_t print, char out[KEYLESS__PRINT_BYTES])
{
    snprintf(out, KEYLESS__PRINT_BYTES, "%016" PRIx64, print);
    return out;
}

struct word {
    int64_t now_s, all, whole, steps, days;
};

static void add_to_word(void *arg, const char *zone, const struct dns_signed *signed_)
{
    const struct dns_signed_info *info = dns_signed_info(signed_);
    struct word *word = arg;
    (void)zone;
    word->all++;
    word->whole += info->missing == 0;
    word->steps += (int64_t)info->step;
    if (info->first_end_s && (info->first_end_s - word->now_s) / 86400 < word->days)
        word->days = (info->first_end_s - word->now_s) / 86400;
}

struct gtm_json *gtm_keyless_word(const struct gtm_signer *signer, int64_t now_s)
{
    struct word word = {.now_s = now_s, .days = DAYS_MOST};
    gtm_signer_each(signer, add_to_word, &word);
    if (word.all == 0)
        return NULL;
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "zones", word.whole);
    gtm_json_add_i64(json, "steps", word.steps);
    gtm_json_add_i64(json, "days", word.days);
    return json;
}

static void add_to_print(void *arg, const char *zone, const struct dns_signed *signed_)
{
    (void)zone; /* its keys tell it */
    *(uint64_t *)arg += dns__mix64(dns_signed_print(signed_));
}

static void add_to_list(void *zones, const char *zone, const struct dns_signed *signed_)
{
    char text[KEYLESS__PRINT_BYTES];
    struct gtm_json *one = gtm_json_append_object(zones);
    gtm_json_add_str(one, "zone", zone);
    gtm_json_add_str(one, "print", keyless__print_text(dns_signed_print(signed_), text));
}

struct gtm_json *gtm_keyless_list(const struct gtm_signer *signer, const char *since)
{
    char text[KEYLESS__PRINT_BYTES];
    struct gtm_json *item = gtm_json_object();
    uint64_t print = 0;
    gtm_signer_each(signer, add_to_print, &print);
    gtm_json_add_str(item, "print", keyless__print_text(print, text));
    if (!since || strcmp(since, text) != 0)
        gtm_signer_each(signer, add_to_list, gtm_json_add_array(item, "zones"));
    return item;
}

static int give_pieces(const struct dns_signed *signed_, const char *prints, struct gtm_buf *out,
                       struct gtm_error *err)
{
    const size_t digits = KEYLESS__PRINT_BYTES - 1;
    for (size_t count = 0;; count++, prints += digits + 1) {
        struct dns_piece piece;
        if (strspn(prints, "0123456789abcdef") != digits ||
            (prints[digits] != ',' && prints[digits] != '\0'))
            return gtm_error_set(err, GTM_EINVAL,
                                 "pieces wants prints of 16 hex digits, with commas between");
        if (!dns_signed_piece(signed_, strtoull(prints, NULL, 16), &piece))
            return gtm_error_set(err, GTM_ENOTFOUND, "a piece is gone: fetch the index again");
        if (count == GTM_KEYLESS_PIECES_MAX ||
            (count > 0 && out->len + piece.bytes > GTM_KEYLESS_BYTES_MAX))
            return gtm_error_set(err, GTM_ELIMIT, "ask for at most %d pieces and %u MB at a time",
                                 GTM_KEYLESS_PIECES_MAX, GTM_KEYLESS_BYTES_MAX >> 20);
        gtm_buf_add(out, piece.data, piece.bytes);
        if (prints[digits] == '\0')
            return GTM_OK;
    }
}

int gtm_keyless_give(const struct gtm_signer *signer, const char *zone, const char *prints,
                     struct gtm_buf *out, struct gtm_error *err)
{
    const struct dns_signed *signed_ = gtm_signer_signed(signer, zone);
    int rc = GTM_OK;
    if (!signed_)
        return gtm_error_set(err, GTM_ENOTFOUND, "this node does not sign such a zone");
    if (prints)
        rc = give_pieces(signed_, prints, out, err);
    else
        dns_signed_index(signed_, out);
    return rc == GTM_OK && out->failed ? gtm_error_nomem(err) : rc;
}
