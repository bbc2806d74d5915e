/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether an address that fails its checks stays in the answers because the rest of its pool cannot
 * carry its users. Pure; one owner for each memory. Times are monotonic.
 *
 * One that passes only sometimes, or late, stays whole as soon as the headroom is in doubt. One
 * that fails every check may be broken, or its check may be. A request beyond the others' capacity
 * fails in any case, so that address gets users only because the others are overloaded: a quarter
 * of its share, and twice as much for each step that does not end the overload.
 */
#ifndef GTM_POLICIES_NEEDED_H
#define GTM_POLICIES_NEEDED_H

#include <stdint.h>

/* What the checks of an address get. */
enum policy_response {
    POLICY_RESPONSE_NONE = 0, /* nothing that would keep it: they pass, or it is dead */
    POLICY_RESPONSE_HANGS,    /* a connection, and no answer */
    POLICY_RESPONSE_REJECTS,  /* a wrong status */
    POLICY_RESPONSE_STRUGGLES /* good answers, but late or only sometimes */
};

struct policy_need_signs {
    uint64_t now_ms;
    uint64_t lag_ms; /* until the users have followed a change, and the others show it */
    enum policy_response response;
    bool kept;       /* so far */
    bool doubted;    /* a panic has lately put its failures down to the check */
    bool needed;     /* the pool's headroom is lacking or in doubt */
    bool overloaded; /* the rest of the pool fails its users or checks */
};

/* Zero-initialise. */
struct policy_need {
    uint64_t needed_ms, overloaded_ms, struggled_ms; /* when each was last so */
    uint64_t raised_ms;
    uint16_t withheld; /* of 1000 of its users */
    bool relapsed;     /* the overload came back when it left */
};

/* Returns whether the address is kept. Call it once a second. */
bool policy_need_step(struct policy_need *need, const struct policy_need_signs *signs);
/* Was the pool's headroom lacking or in doubt within so long? */
bool policy_needed_within(const struct policy_need *need, uint64_t span_ms, uint64_t now_ms);

#endif
