/* SPDX-License-Identifier: Apache-2.0
 *
 * From intent, geography and states to what DNS workers read. Two steps, because they differ a
 * thousandfold in cost:
 *
 *     gtm_compile_with       zones, class maps            seconds; a worker thread; on reload only
 *     gtm_publisher_install  all steering tables, a view  control thread; after each compile
 *     gtm_publisher_flip     the tables of touched pools  control thread; when a state changes
 *
 * What is unchanged is shared, with the previous compile as well as between policies: zones by
 * their text and names, class maps by geography and ranking, picks by map and usable regions,
 * choices by content. Nothing here decides: policies/ does.
 */
#ifndef GTM_TRAFFIC_PUBLISH_PUBLISHER_H
#define GTM_TRAFFIC_PUBLISH_PUBLISHER_H

#include "dns/answer/view.h"
#include "dns/zone/zone.h"
#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/model/intent.h"
#include "gtm/model/location.h"
#include "gtm/model/states.h"

#include <stddef.h>
#include <stdint.h>

struct dns_geodb;

/* The result of compiling: immutable, counted, any thread. */
struct gtm_compiled;

/* What becomes of a zone file with DNSSEC signatures, which are not served. A copy from a primary
 * is always taken, and whoever is told of zones (gtm/config/reload_faults.c) calls each one a
 * problem. */
enum gtm_signed {
    GTM_SIGNED_TAKEN = 0,  /* at a start, and when the cluster decided: it may be in force */
    GTM_SIGNED_WARNED,     /* it may be in force, and nobody looks at problems */
    GTM_SIGNED_NEW_REFUSED /* unless it was signed in `previous`, else in known_dir */
};

/* What becomes of a zone file or a table of latencies that has lost most of what it had (the rule
 * is gtm_intent_mass_records) when it was loaded last: in `previous`, else as it was good last. Not
 * of copies from a primary, whose word counts, nor of a cluster's revision, which `apply` looks at.
 */
enum gtm_shrunk {
    GTM_SHRUNK_TAKEN = 0, /* it is meant */
    GTM_SHRUNK_COUNTED, /* taken, for a caller who looks at gtm_compiled_zone_loss; not kept as good
                         */
    GTM_SHRUNK_HELD     /* the last good one stays, and is at fault */
};

/* All may be NULL. */
struct gtm_copies;
struct gtm_kept;
struct gtm_map;
struct gtm_compile_opts {
    const struct dns_geodb *geodb;
    const struct gtm_compiled *previous;
    /* The texts of zones that have primaries instead of a file. A zone whose copy is not there
     * answers SERVFAIL until it is. */
    const char *copies_dir;
    struct gtm_copies *copies; /* outlives what is compiled; NULL: they are on disk */
    /* Where each zone file and table of latencies that is fine is kept (gtm/traffic/publish/good.h)
     */
    const char *good_dir;
    /* A zone file or table that is wrong stops nothing: it is taken as it was good last, from
     * `previous` or good_dir; a zone that has neither answers SERVFAIL, a policy goes by distance.
     * Without `previous` the same holds for an alias that leads nowhere: it answers SERVFAIL. What
     * is wrong goes here instead of diags, and gtm_compiled_*_fault say it. */
    struct gtm_diags *faults;
    /* In the place of a process that serves: an empty table of latencies stops nothing, also
     * without `faults`. Earlier versions took it, and that one goes without, too. */
    bool takes_over;
    enum gtm_signed if_signed;
    enum gtm_shrunk if_shrunk;
    /* By name: zones that are signed even without `dnssec`, each with the struct gtm_dnssec that
     * it goes by. */
    const struct gtm_map *signed_zones;
    const char *known_dir;   /* a good_dir that is only read */
    void (*on_loaded)(void); /* zones or tables are loaded; what follows is no one file's */
    struct gtm_kept *kept; /* is told of each text, and may refuse it; outlives what is compiled */
};
/* Compiles the whole intent. geodb may be NULL (every client is then at the unknown place); it is
 * only read during the call. previous (may be NULL) lends what is unchanged. NULL when anything is
 * wrong: then diags has all errors, and nothing changes for whoever keeps the previous one. Returns
 * one reference. Worker threads only: takes up to seconds. */
struct gtm_compiled *gtm_compile_with(const struct gtm_intent *intent,
                                      const struct gtm_compile_opts *opts, struct gtm_diags *diags);
/* Why the zone, or the policy's table of latencies, is not what its file says now; which alias of
 * the zone leads nowhere. NULL: all is well. Borrowed. */
const char *gtm_compiled_zone_fault(const struct gtm_compiled *compiled, size_t zone);
const char *gtm_compiled_alias_fault(const struct gtm_compiled *compiled, size_t zone);
const char *gtm_compiled_latency_fault(const struct gtm_compiled *compiled, size_t policy);
/* Is that because the file lost too much? */
bool gtm_compiled_zone_held(const struct gtm_compiled *compiled, size_t zone);
/* What the zone's text had lost when it was loaded, against the one before; zeros: nothing was
 * compared. */
struct dns_zone_loss gtm_compiled_zone_loss(const struct gtm_compiled *compiled, size_t zone);
/* Does the zone have signatures, which are not served? */
bool gtm_compiled_signed(const struct gtm_compiled *compiled, size_t zone);
/* Why a text could not be kept in good_dir; NULL: all are there. Borrowed. */
const char *gtm_compiled_good_fault(const struct gtm_compiled *compiled);
/* Removes from good_dir, after a month, what is of no zone or policy of this one (the intent's text
 * stays). */
void gtm_compiled_prune_good(const struct gtm_compiled *compiled);
/* Loads these zones (indexes, ascending) again and takes all else from `previous`: costs what the
 * zones cost. A zone that is wrong stays as in previous, and diags says why. ret_loaded (by
 * position in `zones`) says which are new. NULL: out of memory. Worker threads only. Not for
 * intents whose zones depend on each other (gtm_compiled_linked): those are compiled whole. */
struct gtm_compiled *gtm_compile_zones(const struct gtm_compiled *previous, const size_t *zones,
                                       size_t count, bool *ret_loaded, struct gtm_diags *diags);
/* Would this text do as that of the intent's zone, with its dynamic names? Any thread. */
bool gtm_compiled_would_take(const struct gtm_compiled *compiled, size_t zone, const char *text,
                             size_t len, struct gtm_diags *diags);
bool gtm_compiled_linked(const struct gtm_compiled *compiled);
/* Is there no text of the zone: its copy has not come yet, or its file is wrong and never was good?
 * Then it answers SERVFAIL. */
bool gtm_compiled_placeholder(const struct gtm_compiled *compiled, size_t zone);
/* Does its text include other files? */
bool gtm_compiled_includes(const struct gtm_compiled *compiled, size_t zone);
/* The path of the text of the intent's zone i; new, NULL: out of memory. */
char *gtm_compiled_zone_path(const struct gtm_compiled *compiled, size_t zone);
struct gtm_compiled *gtm_compiled_ref(struct gtm_compiled *compiled);
void gtm_compiled_unref(struct gtm_compiled *compiled); /* NULL is fine */
const struct gtm_intent *gtm_compiled_intent(const struct gtm_compiled *compiled); /* borrowed */

/* The table of a latency policy from outside (`PUT /api/v1/latency/POLICY`), instead of its file:
 * checked, then kept in copies_dir for the next gtm_compile_with that folder, which the caller
 * starts. text NULL: forgets it. 0, GTM_ENOTFOUND (no such latency policy; nothing to forget),
 * GTM_EPARSE (diags says what), or what writing gave. May block: worker threads only. */
int gtm_latency_push(const struct gtm_intent *intent, const char *copies_dir, const char *policy,
                     const char *text, size_t len, struct gtm_diags *diags) GTM_MUST_CHECK;
/* Where it is kept; new, NULL: out of memory. */
char *gtm_latency_pushed_path(const char *copies_dir, const char *policy);

struct gtm_latency_info {
    bool pushed; /* else from its file */
    size_t networks;
    int64_t changed_ms; /* of the text, Unix time */
};
/* The table of a latency policy; false: it has none. */
bool gtm_compiled_latency(const struct gtm_compiled *compiled, size_t policy,
                          struct gtm_latency_info *ret);

/* A route of a geo policy that no client can take, with the databases that were in force when it
 * was compiled. */
struct gtm_dead_route {
    unsigned policy, route; /* indexes */
    const char *hint;       /* what to do; static */
    char why[200];
};
/* Of policies that names lead to, sorted; borrowed. */
const struct gtm_dead_route *gtm_compiled_dead_routes(const struct gtm_compiled *compiled,
                                                      size_t *ret_count);
/* A warning for each policy that has some, up to a bound; none without any database. whose:
 * databases, for messages ("of node n1"). */
void gtm_compiled_warn_routes(const struct gtm_compiled *compiled, const char *whose,
                              struct gtm_diags *diags);

struct gtm_compiled_info {
    size_t zones, names, records; /* names = dynamic ones */
    size_t tables;                /* steering tables: distinct (policy or group, TTL) */
    size_t maps, map_bytes, classes;
    size_t zones_reused, maps_reused; /* from the previous one */
    bool has_geography;
};
void gtm_compiled_info(const struct gtm_compiled *compiled, struct gtm_compiled_info *ret);
/* The zone object of the intent's zone i, for `zone show` and transfers; borrowed. */
struct dns_zone *gtm_compiled_zone(const struct gtm_compiled *compiled, size_t i);

/* Receives each new view, with one reference that it takes over. Called inside install and flip. */
typedef void (*gtm_publish_fn)(void *ctx, struct dns_view *view);

/* Owns a compiled intent and its steering tables. One owner: the control thread. */
struct gtm_publisher;
struct gtm_publisher *gtm_publisher_new(gtm_publish_fn publish, void *ctx); /* NULL: no memory */
void gtm_publisher_free(struct gtm_publisher *pub);                         /* NULL is fine */

/* Switches to compiled (takes a reference of its own) with states of the same intent and publishes.
 * On failure (GTM_ENOMEM, GTM_ELIMIT, GTM_EINVAL when the states are another intent's) everything
 * stays as it was. */
int gtm_publisher_install(struct gtm_publisher *pub, struct gtm_compiled *compiled,
                          const struct gtm_states *states, struct gtm_error *err) GTM_MUST_CHECK;

/* Rebuilds the tables of policies that use touched pools, directly or nested, and publishes when
 * any differs. The caller clears `touched` afterwards. After a failure (err has the first) what
 * could not be rebuilt answers as before, until the next flip, which tries it again. */
int gtm_publisher_flip(struct gtm_publisher *pub, const struct gtm_states *states,
                       const struct gtm_touched *touched, struct gtm_error *err) GTM_MUST_CHECK;

/* How views answer beside their zones: in force with the next install that succeeds (and is dropped
 * by one that fails). Takes a reference. NULL: as before. */
struct gtm_settings;
void gtm_publisher_settings(struct gtm_publisher *pub, struct gtm_settings *settings);

/* Publishes once more with staged settings that differ in what does not depend on the intent; on
 * failure (GTM_ESTATE before the first install) those in force stay. */
int gtm_publisher_refresh(struct gtm_publisher *pub, struct gtm_error *err) GTM_MUST_CHECK;

/* A zone file changed and nothing else: switches to what gtm_compile_zones made of the compiled
 * intent in force, keeping all steering tables. GTM_ESTATE when it was made of another one; on
 * failure everything stays as it was. */
int gtm_publisher_zones(struct gtm_publisher *pub, struct gtm_compiled *compiled,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* These zones of the intent have expired, or are confirmed again; each was the opposite before.
 * Publishes one view. An expired zone answers SERVFAIL (RFC 1034 4.3.5). */
int gtm_publisher_expire(struct gtm_publisher *pub, const size_t *zones, size_t count, bool expired,
                         struct gtm_error *err) GTM_MUST_CHECK;

struct gtm_publisher_info {
    uint64_t revision; /* of the last view, counted from 1; 0 = none yet */
    uint64_t views, tables_built, choices_built, picks_built; /* since the start */
    size_t tables, picks;                                     /* now */
    size_t fail_open;   /* tables that answer although nothing of theirs serves, in a family */
    size_t fail_closed; /* tables that answer SERVFAIL because nothing serves */
};
void gtm_publisher_info(const struct gtm_publisher *pub, struct gtm_publisher_info *ret);
/* Only its revision. pub NULL: 0. */
uint64_t gtm_publisher_revision(const struct gtm_publisher *pub);
/* The view published last, borrowed; NULL before the first install. */
struct dns_view *gtm_publisher_view(const struct gtm_publisher *pub);

struct gtm_explain_query {
    const char *name; /* presentation form, absolute with or without the final dot */
    uint16_t type;
    /* Where the question comes from: a client subnet as a resolver would send it. */
    uint8_t family; /* 4 or 6 */
    uint8_t addr[16];
    unsigned prefix_len;
    const struct gtm_location *loc; /* what geography says of it, for showing; NULL = not known */
    /* The resolver that sends it: its address decides when the subnet says nothing about the place.
     * Family 0: the client itself. */
    uint8_t from_family;
    uint8_t from[16];
    const struct gtm_location *from_loc;
    const unsigned *shifted; /* by region: above 0 where an order moves users away; may be NULL */
};
/* What that client gets and why: the answer by dns_answer on the published view, the class, the ECS
 * scope, the client's regions, and each step in the words of policies/. states as in the last flip.
 * New root; NULL with err: GTM_EPARSE (name), GTM_ESTATE (nothing published), GTM_ENOMEM. */
struct gtm_json *gtm_explain(const struct gtm_publisher *pub, const struct gtm_states *states,
                             const struct gtm_explain_query *query, struct gtm_error *err);

/* The family whose endpoints answer an enum dns_kind: names of hosts stand for both. */
static inline enum gtm_family gtm_kind_family(int kind)
{
    return kind == DNS_KIND_A      ? GTM_FAMILY_V4
           : kind == DNS_KIND_AAAA ? GTM_FAMILY_V6
                                   : GTM_FAMILY_ANY;
}

#endif
