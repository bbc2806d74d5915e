/* SPDX-License-Identifier: Apache-2.0
 *
 * Who says what of an endpoint, for people: the votes that the quorum table has of each of its
 * checks, folded into one vote for each vantage region. Every node can tell, since every node has
 * the table. A standalone node is its own only vantage. Control thread; one look lives within one
 * turn of the loop, and changes nothing.
 *
 * Happy path: open → vantages, count … → close.
 */
#ifndef GTM_TRAFFIC_VERDICTS_BALLOT_H
#define GTM_TRAFFIC_VERDICTS_BALLOT_H

#include "gtm/traffic/state/state.h"
#include "policies/quorum.h"

#define GTM_BALLOT_TEXT_BYTES 400

struct gtm_ballots;
struct gtm_verdicts;

struct gtm_ballots_opts {
    const struct gtm_verdicts *verdicts; /* borrowed, as all here; NULL: there are none */
    bool cluster;
    bool heard; /* the store's copy is fresh: else what others said is not repeated */
    const struct gtm_facts *facts;
    struct health_engine *engine; /* NULL without the role */
    const char *region;           /* this node's */
};
struct gtm_ballots *gtm_ballots_open(const struct gtm_ballots_opts *opts); /* NULL: no memory */
void gtm_ballots_close(struct gtm_ballots *ballots);                       /* NULL is fine */

struct gtm_ballot_vantage {
    const char *region;
    bool known;          /* else nodes and fit say nothing */
    unsigned nodes, fit; /* that are there; of these, with a vote */
    char why[200];       /* none has a vote, or nothing is known; else "" */
};
/* In the order of the intent's vantages. Borrowed until close. */
const struct gtm_ballot_vantage *gtm_ballots_vantages(const struct gtm_ballots *ballots,
                                                      size_t *ret_count);

struct gtm_ballot_vote {
    enum gtm_health health;
    bool silent;                          /* the region has no vote at all */
    uint64_t latency_us;                  /* 0 = not known */
    char evidence[GTM_BALLOT_TEXT_BYTES]; /* of its first check that fails there; else "" */
};
/* Of several checks the worst speaks: one that is down, else the one that fewest regions see up. */
struct gtm_ballot {
    bool counted; /* else the three numbers say nothing, and verdict says why */
    unsigned agree, needs, of;
    char verdict[GTM_BALLOT_TEXT_BYTES];
    size_t votes_read;                   /* what it cost */
    const struct gtm_ballot_vote *votes; /* one for each vantage */
};
/* Indexes of the facts' intent. Borrowed until the next call. */
const struct gtm_ballot *gtm_ballots_count(struct gtm_ballots *ballots, size_t pool,
                                           size_t endpoint);

#endif
