/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators ask of a delayed member, and what its agent reports (undo.h). Plain data. All
 * times are Unix times.
 */
#ifndef GTM_REPLICATION_CORE_UNDO_UNDO_STATE_H
#define GTM_REPLICATION_CORE_UNDO_UNDO_STATE_H

#include "gtm/model/operation.h"
#include "replication/core/position.h"

/* --- in `own` --- */

/* A request to read the WAL that the member has not replayed. With `xid` or `time_ms` it finds that
 * transaction, or the first commit from that time on, and lists only the suspects before it. */
struct repl_search {
    int64_t at_ms; /* tells one request from the next; 0 = there is none */
    uint32_t xid;
    int64_t time_ms;
    uint32_t step; /* of that transaction's look; 0 = the first */
    uint32_t skip; /* not 0: the last answer again, with its damage from this entry on */
};
/* What operators want of the delayed member. */
struct repl_undo {
    int64_t at_ms;             /* rises with each change of `held` or `stop` */
    bool held;                 /* replay waits at the next commit */
    struct repl_position stop; /* replay goes up to this record at once, and stays before it */
    uint32_t xid;              /* the transaction that `stop` lies before, and when it committed */
    int64_t time_ms;
    uint64_t lacks; /* commits before that transaction's which lie after the stop of a run */
    bool runs;      /* own.operation takes the whole group back to `stop` */
    struct repl_search search;
};

/* --- in a report --- */

/* What the driver has on disk about a delay. All zero: gtm does not delay the member. */
struct repl_delay_setting {
    uint64_t ms;
    bool held;
    struct repl_position stop;
    int64_t order_ms;  /* the at_ms that the last two come from; no earlier request is obeyed */
    uint32_t timeline; /* the member holds no WAL outside the history of this one */
    uint32_t xid;      /* if it is prepared at `stop`, the promotion rolls it back */
};
/* What an inspection finds about the delay. */
struct repl_delay {
    bool able; /* its agent can delay it */
    struct repl_delay_setting set;
    bool applied;         /* the server's files say that, and a running server has read them */
    bool restarts;        /* the running server was started for another `stop` */
    bool arrived;         /* it stands at `stop` */
    bool kept;            /* it has saved the WAL after `stop` as a tail */
    bool ended;           /* it has been promoted since `set` was written */
    uint64_t min_ms;      /* min_delay of the agent's file */
    uint64_t allowed_lsn; /* somebody on its host allows a stop up to there, despite min_ms */
    uint64_t redo_lsn;    /* after an undo, a rewind reads no WAL before this */
    int64_t replayed_ms; /* when the last transaction that it has replayed committed; 0 = unknown */
    int64_t searched_ms; /* the at_ms of the last search that it has answered */
};

/* What a transaction has done that may be a mistake. */
enum repl_harm {
    REPL_HARM_NONE = 0,
    REPL_HARM_DROPPED,
    REPL_HARM_REPLACED, /* files were dropped and created, as by TRUNCATE or a rewrite */
    REPL_HARM_DELETED,
    REPL_HARM_UPDATED,
    REPL_HARM_DATABASE, /* a whole database was dropped */
    REPL_HARM_ALTERED,  /* a definition was changed, as by DROP COLUMN or RENAME */
    REPL_HARMS
};
/* A committed transaction in the WAL that the member has not replayed. */
struct repl_suspect {
    uint32_t xid; /* 0 = there is none */
    enum repl_harm harm;
    int64_t time_ms;
    struct repl_position look; /* the stop at which its tables can be read; zero: that has passed */
    struct repl_position back; /* the stop that has every earlier commit */
    uint64_t commits_since;    /* without gtm's heartbeats */
    uint64_t rows;             /* that it deleted or updated */
    char database[64];
    char tables[200]; /* quoted as in SQL, with ", " between them */
    bool more;        /* not all of them fit */

    /* A look takes several steps if others wrote to one table after another one was locked. */
    uint32_t step, steps;   /* `look` is that step's stop */
    uint64_t lacks;         /* the commits between `look` and its own */
    int64_t lacks_after_ms; /* the last commit before `look`; 0 = unknown */
    uint32_t overlaps;      /* a later suspect that has locked a table before `look`, or 0 */
    uint32_t last_xid;      /* of its subtransactions, or its own */
    uint32_t entries;       /* that it has in the list of damage */
    uint32_t revives; /* other prepared transactions that were open at `back`, and have ended */
    bool prepared;    /* it was committed in two phases */
    bool unnamed;     /* its tables are known only once the member has replayed up to it */
    bool partial;     /* it began before the member's oldest WAL */
    bool look_closed, back_closed; /* the server would take no connections at that stop */
};
#define REPL_SUSPECTS_MAX 12
#define REPL_DAMAGE_BYTES 6144
/* The answer to a search. */
struct repl_search_result {
    int64_t at_ms;                      /* of the search; 0 = there is no answer */
    char why[GTM_OPERATION_TEXT_BYTES]; /* it did not read up to the present; "" = it did */
    int64_t until_ms;                   /* the last commit that it read */
    uint64_t end_lsn;
    struct repl_suspect target; /* the transaction that was asked for */
    uint64_t earlier;           /* suspects before those that are listed */
    unsigned count;
    struct repl_suspect suspects[REPL_SUSPECTS_MAX]; /* the oldest first */

    char revived[128]; /* the names of the target's `revives`, as far as they fit */
    /* The list of damage has no bound, so a report carries one page of it. */
    int64_t read_ms;                /* the at_ms of the search that has read the WAL */
    char damage[REPL_DAMAGE_BYTES]; /* a JSON array of Damage (deploy/openapi.yaml) */
};

#endif
