/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/support/dns_validate.h"

#include <stdbool.h> /* before ldns, which else makes its own */

#include <ldns/ldns.h>
#include <string.h>

#define PROOFS_MAX 32
#define NAMES_MAX  2048

struct judge {
    ldns_pkt *pkt;
    const ldns_rr_list *keys;
    const ldns_rdf *top;
    int64_t now_s;
    ldns_rr *proofs[PROOFS_MAX];
    bool used[PROOFS_MAX], hashed;
    size_t proofs_count, names_count;
    ldns_rdf *names[NAMES_MAX]; /* to be freed */
};

static ldns_rdf *own(struct judge *j, ldns_rdf *name)
{
    if (j->names_count == NAMES_MAX)
        abort();
    return j->names[j->names_count++] = name;
}

static bool equal(const ldns_rdf *a, const ldns_rdf *b)
{
    return ldns_dname_compare(a, b) == 0;
}

static ldns_rdf *end_of(struct judge *j, const ldns_rdf *name, unsigned labels)
{
    return own(j, ldns_dname_clone_from(name, (uint16_t)(ldns_dname_label_count(name) - labels)));
}

static bool at_or_below(struct judge *j, const ldns_rdf *name, const ldns_rdf *above)
{
    unsigned labels = ldns_dname_label_count(above);

    return ldns_dname_label_count(name) >= labels && equal(end_of(j, name, labels), above);
}

static ldns_rr *find(const ldns_rr_list *section, const ldns_rdf *owner, ldns_rr_type type)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        ldns_rr *rr = ldns_rr_list_rr(section, i);
        if (ldns_rr_get_type(rr) == type && (owner == NULL || equal(ldns_rr_owner(rr), owner)))
            return rr;
    }
    return NULL;
}

/* ---- proofs ---- */

static bool lists(const struct judge *j, const ldns_rr *proof, ldns_rr_type type)
{
    const ldns_rdf *map = j->hashed ? ldns_nsec3_bitmap(proof) : ldns_rr_rdf(proof, 1);

    return map != NULL && ldns_nsec_bitmap_covers_type(map, type);
}

static bool is_cut(const struct judge *j, const ldns_rr *proof)
{
    return lists(j, proof, LDNS_RR_TYPE_NS) && !lists(j, proof, LDNS_RR_TYPE_SOA);
}

static ldns_rdf *as_owner(struct judge *j, const ldns_rdf *name)
{
    if (!j->hashed)
        return own(j, ldns_rdf_clone(name));
    ldns_rdf *hash = own(j, ldns_nsec3_hash_name_frm_nsec3(j->proofs[0], name));
    return own(j, ldns_dname_cat_clone(hash, j->top));
}

static ldns_rdf *next_of(struct judge *j, const ldns_rr *proof)
{
    if (!j->hashed)
        return ldns_rr_rdf(proof, 0);
    char *text = ldns_rdf2str(ldns_nsec3_next_owner(proof));
    ldns_rdf *label = own(j, ldns_dname_new_frm_str(text));
    free(text);
    return own(j, ldns_dname_cat_clone(label, j->top));
}

static const ldns_rr *matching(struct judge *j, const ldns_rdf *name)
{
    const ldns_rdf *owner = as_owner(j, name);

    for (size_t i = 0; i < j->proofs_count; i++)
        if (equal(ldns_rr_owner(j->proofs[i]), owner)) {
            j->used[i] = true;
            return j->proofs[i];
        }
    return NULL;
}

static const ldns_rr *covering(struct judge *j, const ldns_rdf *name)
{
    const ldns_rdf *owner = as_owner(j, name);

    for (size_t i = 0; i < j->proofs_count; i++) {
        const ldns_rdf *from = ldns_rr_owner(j->proofs[i]), *to = next_of(j, j->proofs[i]);
        bool after = ldns_dname_compare(from, owner) < 0,
             before = ldns_dname_compare(owner, to) < 0;
        if (ldns_dname_compare(from, to) < 0 ? !(after && before) : !(after || before))
            continue;
        if (!j->hashed && at_or_below(j, name, from) &&
            (is_cut(j, j->proofs[i]) || lists(j, j->proofs[i], LDNS_RR_TYPE_DNAME)))
            continue; /* RFC 6840 4.1 */
        j->used[i] = true;
        return j->proofs[i];
    }
    return NULL;
}

static bool is_absent(struct judge *j, const ldns_rdf *name)
{
    const ldns_rr *proof = covering(j, name);

    return proof != NULL && (j->hashed || !at_or_below(j, next_of(j, proof), name));
}

static bool lacks_type(struct judge *j, const ldns_rdf *name, ldns_rr_type type)
{
    const ldns_rr *proof = matching(j, name);

    if (proof == NULL) { /* NSEC has none for an empty non-terminal */
        proof = j->hashed ? NULL : covering(j, name);
        return proof != NULL && at_or_below(j, next_of(j, proof), name);
    }
    if (type == LDNS_RR_TYPE_ANY)
        type = LDNS_RR_TYPE_RRSIG;
    return !lists(j, proof, type) && !lists(j, proof, LDNS_RR_TYPE_CNAME) &&
           (type == LDNS_RR_TYPE_DS || !is_cut(j, proof));
}

/* The wildcard at the proven closest encloser of a name that is proven absent, or NULL. */
static const ldns_rdf *wildcard_for(struct judge *j, const ldns_rdf *name)
{
    const ldns_rr *around = j->hashed ? NULL : covering(j, name);

    for (unsigned n = ldns_dname_label_count(name); n-- > ldns_dname_label_count(j->top);) {
        const ldns_rdf *end = end_of(j, name, n);
        const ldns_rr *there = j->hashed ? matching(j, end) : around;
        if (there == NULL || (!j->hashed && !at_or_below(j, ldns_rr_owner(there), end) &&
                              !at_or_below(j, next_of(j, there), end)))
            continue;
        if ((j->hashed && (is_cut(j, there) || lists(j, there, LDNS_RR_TYPE_DNAME))) ||
            !is_absent(j, end_of(j, name, n + 1)))
            return NULL;
        return own(j, ldns_dname_cat_clone(own(j, ldns_dname_new_frm_str("*")), end));
    }
    return NULL;
}

/* ---- signatures ---- */

static const char *check_signature(struct judge *j, const ldns_rr_list *set, const ldns_rr *sig)
{
    const ldns_rdf *owner = ldns_rr_owner(sig);
    unsigned labels = ldns_rdf2native_int8(ldns_rr_rrsig_labels(sig));
    unsigned has = ldns_dname_label_count(owner);

    if (ldns_verify_rrsig_keylist_time(set, sig, j->keys, (time_t)j->now_s, NULL) != LDNS_STATUS_OK)
        return "a signature is wrong";
    if (ldns_rr_ttl(sig) != ldns_rr_ttl(ldns_rr_list_rr(set, 0)) ||
        ldns_rr_ttl(sig) > ldns_rdf2native_int32(ldns_rr_rrsig_origttl(sig)))
        return "a signature's TTL is not its set's";
    if (!equal(ldns_rr_rrsig_signame(sig), j->top))
        return "the signer is not the zone";
    if (labels == has - (ldns_dname_is_wildcard(owner) ? 1u : 0u))
        return NULL;
    return labels < has && is_absent(j, end_of(j, owner, labels + 1))
               ? NULL
               : "a wildcard answers without a proof";
}

/* The set that `rr` is of. */
static const char *check_set(struct judge *j, const ldns_rr_list *section, const ldns_rr *rr)
{
    ldns_rr_list *set = ldns_rr_list_new();
    const char *wrong = "a set has no signature";

    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *other = ldns_rr_list_rr(section, i);
        if (ldns_rr_get_type(other) == ldns_rr_get_type(rr) &&
            equal(ldns_rr_owner(other), ldns_rr_owner(rr)))
            ldns_rr_list_push_rr(set, other);
    }
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *sig = ldns_rr_list_rr(section, i);
        if (ldns_rr_get_type(sig) == LDNS_RR_TYPE_RRSIG &&
            ldns_rdf2rr_type(ldns_rr_rrsig_typecovered(sig)) == ldns_rr_get_type(rr) &&
            equal(ldns_rr_owner(sig), ldns_rr_owner(rr)) &&
            (wrong = check_signature(j, set, sig)) != NULL)
            break;
    }
    ldns_rr_list_free(set);
    return wrong;
}

static bool of_dname(struct judge *j, const ldns_rr *cname)
{
    for (size_t i = 0; i < ldns_pkt_ancount(j->pkt); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(ldns_pkt_answer(j->pkt), i);
        if (ldns_rr_get_type(rr) == LDNS_RR_TYPE_DNAME &&
            !equal(ldns_rr_owner(rr), ldns_rr_owner(cname)) &&
            at_or_below(j, ldns_rr_owner(cname), ldns_rr_owner(rr)))
            return true;
    }
    return false;
}

static const char *check_sections(struct judge *j)
{
    const ldns_rr_list *sections[3] = {ldns_pkt_answer(j->pkt), ldns_pkt_authority(j->pkt),
                                       ldns_pkt_additional(j->pkt)};
    bool referral = find(sections[1], NULL, LDNS_RR_TYPE_NS) != NULL;

    for (int s = 0; s < (referral ? 2 : 3); s++)
        for (size_t i = 0; i < ldns_rr_list_rr_count(sections[s]); i++) {
            const ldns_rr *rr = ldns_rr_list_rr(sections[s], i);
            ldns_rr_type type = ldns_rr_get_type(rr);
            if (type == LDNS_RR_TYPE_RRSIG || (s == 1 && type == LDNS_RR_TYPE_NS) ||
                (type == LDNS_RR_TYPE_CNAME && of_dname(j, rr)) ||
                find(sections[s], ldns_rr_owner(rr), type) != rr)
                continue;
            const char *wrong = check_set(j, sections[s], rr);
            if (wrong != NULL)
                return wrong;
        }
    return NULL;
}

/* ---- what the answer ends in ---- */

static const char *check_end(struct judge *j)
{
    const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(j->pkt), 0), *link;
    const ldns_rr_list *answer = ldns_pkt_answer(j->pkt), *authority = ldns_pkt_authority(j->pkt);
    const ldns_rr *cut = find(authority, NULL, LDNS_RR_TYPE_NS);
    const ldns_rdf *name = ldns_rr_owner(question);
    ldns_rr_type type = ldns_rr_get_type(question);

    if (cut != NULL && find(authority, ldns_rr_owner(cut), LDNS_RR_TYPE_DS) != NULL)
        return NULL;
    if (cut != NULL)
        return j->proofs_count > 0 && (link = matching(j, ldns_rr_owner(cut))) != NULL &&
                       is_cut(j, link) && !lists(j, link, LDNS_RR_TYPE_DS)
                   ? NULL
                   : "a referral has neither DS nor a proof";
    if (find(authority, NULL, LDNS_RR_TYPE_SOA) == NULL)
        return ldns_pkt_ancount(j->pkt) > 0 ? NULL : "the answer is empty";
    for (int i = 0; i < 20 && (link = find(answer, name, LDNS_RR_TYPE_CNAME)) != NULL; i++)
        name = ldns_rr_rdf(link, 0);
    if (j->proofs_count == 0)
        return "a denial has no proof";
    if (ldns_pkt_get_rcode(j->pkt) == LDNS_RCODE_NOERROR && lacks_type(j, name, type))
        return NULL;
    const ldns_rdf *wildcard = wildcard_for(j, name);
    if (ldns_pkt_get_rcode(j->pkt) == LDNS_RCODE_NXDOMAIN)
        return wildcard != NULL && is_absent(j, wildcard) ? NULL : "NXDOMAIN is not proven";
    return wildcard != NULL && lacks_type(j, wildcard, type) ? NULL : "NODATA is not proven";
}

static const char *check(struct judge *j)
{
    for (size_t i = 0; i < ldns_pkt_nscount(j->pkt) && j->proofs_count < PROOFS_MAX; i++) {
        ldns_rr *rr = ldns_rr_list_rr(ldns_pkt_authority(j->pkt), i);
        if (ldns_rr_get_type(rr) != LDNS_RR_TYPE_NSEC && ldns_rr_get_type(rr) != LDNS_RR_TYPE_NSEC3)
            continue;
        j->hashed = ldns_rr_get_type(rr) == LDNS_RR_TYPE_NSEC3;
        j->proofs[j->proofs_count++] = rr;
    }
    const char *wrong = check_sections(j);
    if (wrong == NULL)
        wrong = check_end(j);
    /* a wildcard's RRSIG that stands alone has its proof like the set's */
    bool alone =
        ldns_rr_get_type(ldns_rr_list_rr(ldns_pkt_question(j->pkt), 0)) == LDNS_RR_TYPE_RRSIG;
    for (size_t i = 0; wrong == NULL && !alone && i < j->proofs_count; i++)
        wrong = j->used[i] ? NULL : "a proof is not needed";
    return wrong;
}

const char *dns_validate(struct dns_bytes keys, struct dns_bytes answer, int64_t now_s)
{
    struct judge j = {.now_s = now_s};
    ldns_pkt *of_keys = NULL;
    ldns_rr_list *dnskeys = NULL;
    const char *wrong = "ldns cannot read it, or it has no keys";

    if (ldns_wire2pkt(&of_keys, keys.data, keys.len) == LDNS_STATUS_OK)
        dnskeys = ldns_pkt_rr_list_by_type(of_keys, LDNS_RR_TYPE_DNSKEY, LDNS_SECTION_ANSWER);
    if (dnskeys != NULL && ldns_wire2pkt(&j.pkt, answer.data, answer.len) == LDNS_STATUS_OK) {
        j.keys = dnskeys;
        j.top = ldns_rr_owner(ldns_rr_list_rr(dnskeys, 0));
        wrong = check(&j);
    }
    for (size_t i = 0; i < j.names_count; i++)
        ldns_rdf_deep_free(j.names[i]);
    ldns_rr_list_deep_free(dnskeys);
    ldns_pkt_free(of_keys);
    ldns_pkt_free(j.pkt);
    return wrong;
}
