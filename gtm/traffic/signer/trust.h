/* SPDX-License-Identifier: Apache-2.0
 *
 * May this node's clock date a signature? One with wrong dates takes a name away from everybody who
 * validates, while one that is kept has days left. A clock is confirmed once other nodes agree with
 * it, until it jumps or gtmd restarts. One that is not confirmed gives way to theirs. Pure.
 */
#ifndef GTM_TRAFFIC_SIGNER_TRUST_H
#define GTM_TRAFFIC_SIGNER_TRUST_H

#include <stddef.h>
#include <stdint.h>

#define GTM_TRUST_OFF_S   300        /* clocks that differ by less agree */
#define GTM_TRUST_FLOOR_S 1735689600 /* 2025: a clock before that has not been set */
#define GTM_TRUST_WEEK_S  (7 * 86400)
#define GTM_TRUST_JUMPS   8

/* What the other nodes say. Zeros on a standalone node. */
struct gtm_others_time {
    bool unheard;         /* not all have been asked yet */
    int64_t off_s;        /* by so much most of them are ahead of this one */
    size_t agree, differ; /* with this one */
    int64_t lead_s;       /* by so much this one is ahead of all of them; 0 = it is not */
    bool shut_out;        /* by this clock the node's certificate has expired: it can ask nobody */
};

/* Zero-initialise. */
struct gtm_trust {
    int64_t now_s,
        mono_s; /* now_s dates signatures; it is the others' time while that is followed */
    struct gtm_others_time others;
    int64_t own_s; /* this node's time of day less monotonic */
    bool confirmed, follows;
    int64_t steady_s;                /* monotonic: the last jump, or the first look */
    int64_t left_s[GTM_TRUST_JUMPS]; /* time of day less monotonic, before jumps ahead; a ring */
    unsigned jumps;
    /* The last time that signatures were made far later than those before them: the node had been
     * off, or its clock was ahead. To be kept over restarts. */
    int64_t leap_from_s, leap_to_s;
};
void gtm_trust_look(struct gtm_trust *trust, int64_t now_s, int64_t mono_s,
                    const struct gtm_others_time *others);
/* Signatures were made now; those before them at before_s (0 = none). True: that is a leap. */
bool gtm_trust_signed(struct gtm_trust *trust, int64_t before_s);
/* A zone has signatures with these dates (first_end_s 0: some are missing). If they are no good by
 * the time of most nodes, keeping them helps nobody: an unconfirmed clock that is off then follows
 * that time from the next look on, until it is right. True: that begins now. */
bool gtm_trust_follow(struct gtm_trust *trust, int64_t newest_s, int64_t first_end_s);
/* Neither confirmed nor contradicted yet, but other nodes are about to tell their time. */
bool gtm_trust_awaits_others(const struct gtm_trust *trust);

enum gtm_trust_verdict {
    GTM_TRUST_FINE = 0,
    GTM_TRUST_ANEW,  /* it is right, and was not when signatures were made: they are no good */
    GTM_TRUST_UNSET, /* from here on: nothing is signed */
    GTM_TRUST_OFF,
    GTM_TRUST_BEHIND,
    GTM_TRUST_AHEAD,    /* by days of all others, which are too few to outvote it */
    GTM_TRUST_SHUT_OUT, /* it has leapt past the end of the node's certificate */
    GTM_TRUST_UNHEARD   /* for some seconds after a start */
};
/* newest_s: when the zone's last signature was made; 0 = it has none. */
enum gtm_trust_verdict gtm_trust_judge(const struct gtm_trust *trust, int64_t newest_s);
static inline bool gtm_trust_doubts(enum gtm_trust_verdict verdict)
{
    return verdict >= GTM_TRUST_UNSET;
}
/* The time by which signatures count as expired, after that verdict on newest_s. Of two readings it
 * is the earlier: an answer with an expired signature is no worse than one without any. */
int64_t gtm_trust_expiry_time(const struct gtm_trust *trust, enum gtm_trust_verdict verdict,
                              int64_t newest_s);
/* Renewing can wait for nodes that disagree: most of them may be the ones that are wrong. */
bool gtm_trust_renews(const struct gtm_trust *trust, int64_t first_end_s);
/* May renewing leave the CPU to all else? On a busy host it then gets next to none. */
bool gtm_trust_has_time(const struct gtm_trust *trust, int64_t first_end_s);

#endif
