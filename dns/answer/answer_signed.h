/* SPDX-License-Identifier: Apache-2.0
 *
 * Where answer.c turns to answer_signed.c. Internal to dns/answer. `label` and `encloser` count the
 * labels of the cursor's name that stand before one of its ends. What returns false had no room,
 * and the caller truncates.
 */
#ifndef DNS_ANSWER_ANSWER_SIGNED_H
#define DNS_ANSWER_ANSWER_SIGNED_H

#include "dns/answer/answer_int.h"
#include "dns/proof/chain_memory.h"

/* A name that is being looked up, and where it stands in the message. */
struct dns__cursor {
    const uint8_t *name;
    const uint8_t *offsets;
    const uint64_t *hashes;
    unsigned len, labels;
    unsigned place; /* offset in the message */
};

/* Where label `label` starts; labels = the root label. */
static inline unsigned dns__label_offset(const struct dns__cursor *cur, unsigned label)
{
    return label == cur->labels ? cur->len - 1 : cur->offsets[label];
}

/* Around the answer of a signed zone to a query with DO or signers_type, additional addresses
 * apart. The end writes proofs, and counts. */
void dns__signed_begin(struct dns__compose *c);
void dns__signed_end(struct dns__compose *c);

/* With c->chain: a node's answer; encloser 0 = it is the name's own, else a wildcard. Returns the
 * offset in the message of a CNAME's target when a chain goes on, else 0. */
unsigned dns__answer_signed(struct dns__compose *c, const struct dns_node *node,
                            const struct dns__cursor *cur, unsigned encloser);

/* With c->signed_: what follows a DNAME, the NS records of a cut, and NXDOMAIN. */
bool dns__sign_dname(struct dns__compose *c, const struct dns_node *node,
                     const struct dns__cursor *cur, unsigned label);
bool dns__prove_cut(struct dns__compose *c, const struct dns_node *cut,
                    const struct dns__cursor *cur, unsigned owner);
void dns__prove_missing(struct dns__compose *c, const struct dns__cursor *cur, unsigned encloser);
/* With c->signed_: a set of the name's own node as additional data, signed or not at all. */
void dns__add_signed(struct dns__compose *c, const struct dns_node *node, const struct dns_set *set,
                     const struct dns__cursor *cur);

/* For a question with DO whose name is not there: finds its link of the chain, and fetches ahead
 * what that is made of. Sets q->link, and q->node to &dns__between. */
void dns__locate_proof(struct dns_query *q);
/* Fetches ahead the signatures of the set or link that a question with DO seems to be for; q->node
 * is not NULL. */
void dns__aim_signed(const struct dns_query *q);

#endif
