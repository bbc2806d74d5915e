/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the module share. See recover.h.
 */
#ifndef GTM_CLUSTER_RECOVER_RECOVER_INT_H
#define GTM_CLUSTER_RECOVER_RECOVER_INT_H

#include "gtm/base/http.h"
#include "gtm/cluster/recover/recover.h"

#define RECOVER__VERB       "store recover"
#define RECOVER__RUNS_MAX   3
#define RECOVER__PLAN_BYTES 80

struct recover__run;

struct gtm_recover {
    const struct gtm_host *host;
    struct gtm_recover_opts opts;
    struct gtm_store *store;
    struct recover__run *runs[RECOVER__RUNS_MAX];
};

/* How to ask the node of the copy with the same index. */
struct recover__node {
    struct recover__run *run;
    char region[64], api[256];
    struct gtm_http *http;
    bool asked;
    char trouble[200]; /* why it was not heard, or is damaged */
};

struct recover__run {
    struct gtm_recover *recover; /* NULL: it has ended, and waits only for `away` */
    bool away;                   /* the store or a helper thread will call back */
    bool dry_run;
    char *named, *expect, *who, *role, *reason, *data_dir;
    gtm_recover_fn *done;
    void *arg;
    struct gtm_timer *timer;
    void (*then)(struct recover__run *run); /* the timer's */
    unsigned rounds, asking;

    struct gtm_copy copies[GTM_RECOVER_NODES_MAX];
    struct recover__node nodes[GTM_RECOVER_NODES_MAX];
    bool crowded;
    struct gtm_recover_world world;
    struct gtm_error etcd_err;
    struct gtm_map *in_etcd;
    struct gtm_recover_choice choice;

    struct gtm_content *content;
    size_t place;   /* of the next page, or chunk */
    size_t giver;   /* how many nodes have not had that chunk */
    int code;       /* of the helper thread */
    bool own_chain; /* etcd's audit chain goes on */
    struct gtm_json *report;
};

/* recover.c */
bool recover__at_work(const struct gtm_recover *recover);
void recover__own_copy(const struct gtm_recover *recover, struct gtm_copy *ret);
void recover__each_node(const struct gtm_recover *recover, gtm_recover_node_fn *visit, void *arg);

/* run.c */
void recover__later(struct recover__run *run, void (*then)(struct recover__run *run), unsigned ms);
/* Tells why; the run is freed later, since a client may be calling. */
void recover__fail(struct recover__run *run, int code, const char *fmt, ...) GTM_PRINTF(3, 4);
void recover__abandon(struct recover__run *run);
void recover__choose(struct recover__run *run);
void recover__fetched(struct recover__run *run);
/* True: the run has ended meanwhile, and is freed now. */
bool recover__came_back(struct recover__run *run);

/* ask.c: all nodes for their words, then recover__choose; the newest for its copy, then
 * recover__fetched. */
void recover__ask_all(struct recover__run *run);
void recover__fetch(struct recover__run *run);

/* report.c: the first makes run->report with its empty lists. */
bool recover__report_begin(struct recover__run *run);
void recover__report_choice(struct recover__run *run);
void recover__plan(const struct recover__run *run, char out[RECOVER__PLAN_BYTES]);
/* Appends the command that starts an empty member at that one of the endpoints. */
void recover__add_start(struct gtm_buf *out, const struct gtm_node_etcd *etcd, size_t member,
                        int64_t epoch);

#endif
