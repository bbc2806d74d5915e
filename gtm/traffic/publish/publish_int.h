/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of publishing (gtm/traffic/publish/) share and nobody else includes.
 */
#ifndef GTM_TRAFFIC_PUBLISH_PUBLISH_INT_H
#define GTM_TRAFFIC_PUBLISH_PUBLISH_INT_H

#include "dns/answer/steer.h"
#include "dns/answer/view.h"
#include "dns/geo/classmap.h"
#include "dns/zone/alias.h"
#include "gtm/base/buf.h"
#include "gtm/traffic/publish/group_names.h"
#include "gtm/traffic/publish/intern.h"
#include "gtm/traffic/publish/publisher.h"
#include "gtm/traffic/publish/signed.h"
#include "gtm/traffic/publish/tables.h"
#include "policies/policy.h"
#include "policies/sticky.h"

#include <stdatomic.h>

/* ---- compiled: immutable ---- */

/* A class map with what its classes mean. Counted: shared by policies and by compiles. */
struct gtm__map {
    atomic_int refs;
    char *key; /* the ranking-relevant part of the policies, as bytes */
    size_t key_len;
    uint64_t geography; /* fingerprint of the databases, 0 = none */
    struct dns_classmap *map;
    size_t parts, classes;
    bool of_readers; /* it is `placed`, also by the regions' networks, and has no parts */
    bool
        placed; /* its classes tell places apart, too: a list with that region follows the parts' */
    struct policy_regions *lists; /* classes × (parts + placed) */
    struct gtm__dead {
        uint16_t part;
        uint32_t route;
    } * dead; /* routes that no address takes */
    size_t dead_count;
};

/* What a steering table answers with. */
enum gtm__table_of {
    GTM__TABLE_POLICY = 0,
    GTM__TABLE_GROUP,
    GTM__TABLE_FIXED /* what an alias found in a zone file */
};
/* The records of one type that an alias found, the same for everybody. */
struct gtm__fixed {
    uint16_t type;
    uint16_t count; /* 0: none, NODATA or, with why, SERVFAIL */
    char why[DNS_EDE_TEXT_MAX + 1];
    uint8_t rdata[];
};

static inline size_t gtm__fixed_bytes(uint16_t type, size_t count)
{
    return count * (type == GTM_TYPE_A ? 4u : 16u);
}

/* One steering table to be kept. Names that agree in all of this share it. */
struct gtm__table {
    enum gtm__table_of of;
    unsigned index; /* of the policy or group */
    uint32_t ttl_s;
    uint32_t kinds;      /* bit n: enum dns_kind n; A and AAAA always together */
    bool alone;          /* only one of these two was asked for */
    bool reader;         /* of a group */
    bool nearest;        /* with reader: the answer depends on the client's place */
    bool signed_;        /* its names are in zones with `dnssec:` */
    uint32_t max_lag_ms; /* with reader; 0 = no bound */
    uint32_t map;        /* into maps */
    uint32_t home_map;   /* instead, while local verdicts count in it; mostly the same */
    const struct gtm_dynamic_name *service; /* whose port, priority and ALPN; NULL for addresses and
                                               CNAME. The intent's */
    struct gtm__fixed *fixed;               /* owned */
};
#define GTM__KINDS_ADDRESS ((1u << DNS_KIND_A) | (1u << DNS_KIND_AAAA))

#define GTM__TABLE_LATER UINT32_MAX /* the table of an alias that is not resolved yet */

struct gtm__zone {
    struct dns_zone *zone;
    enum dns_zone_signing signing; /* set before it is loaded */
    uint64_t text_hash[2], names_hash[2];
    uint64_t layout; /* see gtm_compiled_layout */
    uint64_t
        print; /* for gtm/traffic/publish/kept.h; 0: it is the one that was good last, or none */
    uint64_t copy_print; /* of its text as data_dir has it */
    bool includes;       /* its text includes other files: never taken over unread */
    bool placeholder;    /* there is no text of it: it cannot answer */
    char *fault;         /* why it is not what its file says now, or NULL */
    bool held;           /* that is because the file lost too much */
    struct dns_zone_loss loss;
    char *alias_fault;         /* an alias of it that leads nowhere, or NULL */
    uint32_t *tables;          /* by slot */
    struct dns_alias *aliases; /* by slot */
    size_t slot_count;
    uint32_t *table_of; /* by name */
    /* See struct gtm_overlay_laid. */
    struct gtm_overlay *overlay;
    size_t left_out;
    char *overlay_fault;
};

/* What sticky policies go by. Counted: shared by compiles of one intent. */
struct gtm__orders {
    atomic_int refs;
    struct policy_orders *orders;
};

/* What latency policies go by. Counted: shared by compiles of one intent. */
struct gtm__latency {
    atomic_int refs;
    size_t policies;
    struct policy_latency **tables; /* by policy; NULL = no times are known */
    struct gtm_latency_info *infos; /* by policy; networks is not filled in */
    uint64_t *prints;               /* by policy: as that of a zone */
    char **faults;                  /* by policy: why it is not what its file says, or NULL */
};

/* Counted: shared by compiles of one intent. */
struct gtm__bunches {
    atomic_int refs;
    struct gtm_bunches all;
};

struct gtm_compiled {
    atomic_int refs;
    struct gtm_intent *intent;
    struct gtm_compiled *under; /* this is a shell with overlays around that (overlay.c); or NULL */
    char *copies_dir;           /* of zones with primaries; NULL = none */
    struct gtm_copies *copies;  /* borrowed */
    struct gtm_kept *kept;      /* borrowed, or NULL */
    char *good_dir;             /* where texts that are fine are kept; NULL = nowhere */
    char *good_fault;           /* the first that could not be kept, and why; NULL = all are */
    enum gtm_signed if_signed;
    enum gtm_shrunk if_shrunk;
    const char *known_dir; /* while it is compiled; borrowed */
    bool takes_over;       /* see struct gtm_compile_opts */
    uint64_t geography;
    struct gtm__map **maps;
    size_t maps_count, maps_cap;
    struct gtm__table *tables;
    size_t tables_count, tables_cap;
    struct gtm__zone *zones; /* one for each of the intent's */
    size_t zones_count;
    struct gtm__orders *orders;
    struct gtm__latency *latency;
    struct gtm__bunches *bunches;
    uint64_t ranking;            /* see gtm_compiled_ranking */
    struct gtm_dead_route *dead; /* by policy, then by route */
    size_t dead_count, dead_cap;
    uint32_t *pool_first, *pool_tables; /* the tables that use pool p: [first[p], first[p + 1]) */
    struct gtm_compiled_info info;
};

static inline const struct policy_regions *gtm__map_class(const struct gtm__map *map,
                                                          size_t class_id)
{
    return map->lists ? &map->lists[class_id * (map->parts + map->placed)] : NULL;
}

/* See struct policy_class. */
static inline unsigned gtm__map_place(const struct gtm__map *map, size_t class_id)
{
    const struct policy_regions *place =
        map->placed ? gtm__map_class(map, class_id) + map->parts : NULL;
    return place && place->count > 0 ? place->region[0] + 1u : 0;
}

static inline struct policy_class gtm__class_of(const struct gtm__map *map,
                                                const struct policy_parts *parts, size_t class_id)
{
    return (struct policy_class){parts, gtm__map_class(map, class_id),
                                 gtm__map_place(map, class_id)};
}

/* latency.c */
#define GTM__LATENCY_SUFFIX ".latency" /* beside texts of zones; policy names are plain words */
/* Sets out->latency. False: errors are in the diags. faults: see struct gtm_compile_opts. */
bool gtm__latency_load(struct gtm_compiled *out, struct gtm_diags *faults, struct gtm_diags *diags);
struct gtm__latency *gtm__latency_ref(struct gtm__latency *latency); /* NULL is fine */
void gtm__latency_unref(struct gtm__latency *latency);               /* NULL is fine */

/* map.c */
struct gtm__map_builder {
    const struct dns_geodb *geodb;
    const struct gtm_compiled *previous;
    struct gtm_compiled *out;
    struct gtm__intern keys;      /* number = index into out->maps */
    struct gtm__atlases *atlases; /* of this geodb; freed by gtm__atlases_free */
};
uint64_t gtm__geography(const struct dns_geodb *geodb);
/* The index of the map that the policy needs, built when none is there yet. */
int gtm__map_for(struct gtm__map_builder *b, unsigned policy, bool placed, uint32_t *ret_map,
                 struct gtm_error *err) GTM_MUST_CHECK;
/* The same for the names of readers that are steered by the client's region. */
int gtm__map_readers(struct gtm__map_builder *b, uint32_t *ret_map,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* The same for what has no geography in it. */
int gtm__map_trivial(struct gtm__map_builder *b, uint32_t *ret_map,
                     struct gtm_error *err) GTM_MUST_CHECK;
void gtm__map_unref(struct gtm__map *map);

/* routes.c: gathers the dead routes of all maps, each with its reason. */
int gtm__routes_collect(struct gtm_compiled *out, const struct dns_geodb *geodb) GTM_MUST_CHECK;
void gtm__routes_fini(struct gtm_compiled *out);

/* atlas.c: what policies tell apart of a place */
enum {
    GTM__COUNTRY = 1,
    GTM__CONTINENT = 2,
    GTM__SUBDIVISION = 4,
    GTM__POINT = 8,
    GTM__ASN = 16, /* only those in asns; all others are one */
};
struct gtm__look {
    unsigned things;
    uint32_t *asns; /* sorted: gtm__look_sort */
    size_t asns_count;
};
void gtm__look_sort(struct gtm__look *look);
/* The location without what is not looked at. */
void gtm__look_at(const struct gtm__look *look, const struct gtm_location *loc,
                  struct gtm_location *ret);
/* For maps that tell no more than these things apart. Borrowed until the next call; NULL: out of
 * memory. */
const struct dns_atlas *gtm__atlas_for(struct gtm__map_builder *b, unsigned things);
void gtm__atlases_free(struct gtm__atlases *atlases); /* NULL is fine */

/* compile.c */
struct gtm__work {
    struct gtm_compiled *out;
    struct gtm_diags *diags, *faults;   /* faults: see struct gtm_compile_opts */
    const struct gtm_map *signed_zones; /* the same */
    char *const *refused;               /* see gtm_compile_accepted */
    struct gtm__intern tables;          /* number = table */
    struct gtm_buf key;                 /* scratch */
    uint32_t **table_of;                /* [zone][name]; GTM__TABLE_LATER for aliases */
    bool nomem;
    bool faults_only; /* nothing is in force yet: also aliases that lead nowhere stop nothing */
    bool proposed;    /* the intent is not in force yet: an alias that can never answer stops it */
};
bool gtm__is_signed(const struct gtm__work *w, const struct gtm_zone_conf *zone);
/* The number of the table, which is added unless one like it is there. Takes table->fixed over in
 * either case. GTM_ENOMEM. */
int gtm__table_add(struct gtm__work *w, struct gtm__table *table,
                   uint32_t *ret_number) GTM_MUST_CHECK;

/* Bit n: it has enum dns_kind n. */
uint32_t gtm__kinds_of(const struct gtm_dynamic_name *name);

/* bunches.c. Sets compiled->bunches, once aliases have their tables. False: see the diags. */
bool gtm__bunches_make(struct gtm_compiled *compiled, struct gtm_diags *diags);
void gtm__bunches_unref(struct gtm__bunches *bunches); /* NULL is fine */

/* tables.c */
uint64_t gtm__ranking(const struct gtm_compiled *compiled); /* once it has its maps */
uint32_t gtm__tag_of(const struct gtm_compiled *compiled, size_t table, uint32_t map);
/* The inverse, for a note. False: it is of another ranking. */
bool gtm__asked(const struct gtm_compiled *compiled, const struct dns_asker *asker,
                uint32_t *ret_table, uint32_t *ret_map);

/* overlay.c */
void gtm__shell_free(struct gtm_compiled *shell);

/* alias.c */
/* Finds the tables of all aliases, once all zones are loaded. False: errors are in the diags. */
bool gtm__aliases_resolve(struct gtm__work *w);

/* zone.c */
/* What a file that lost too much is told to be: lost, had, of what. */
#define GTM_SHRUNK_TEXT "%zu of its %zu %s are gone, so the change is not applied"
/* Loads zone i, or takes it from the previous. table_of[n] is the table of its n-th name. Errors go
 * to diags: then false. */
bool gtm__zone_compile(struct gtm_compiled *out, const struct gtm_compiled *previous, size_t i,
                       const uint32_t *table_of, struct gtm_diags *diags);
/* After a failure: zone i as it was good last, else one that answers SERVFAIL. Takes fault (why)
 * over. False: out of memory, in diags. */
bool gtm__zone_fall_back(struct gtm_compiled *out, const struct gtm_compiled *previous, size_t i,
                         const uint32_t *table_of, char *fault, struct gtm_diags *diags);
/* Loads the text that was signed last (accepted.h). False: there is none that will do. */
bool gtm__zone_take_accepted(struct gtm_compiled *out, size_t i, const uint32_t *table_of,
                             const char *fault);
#define GTM__ACCEPTED_SUFFIX ".signed"
/* New; NULL: there is none that is whole. */
char *gtm__accepted_text(const struct gtm_compiled *compiled, size_t zone, size_t *ret_len);
void gtm__zone_fini(struct gtm__zone *zone);
/* All that makes two aliases of a zone share the slot of a type, as bytes. */
void gtm__alias_key(const struct gtm_dynamic_name *name, uint16_t type, struct gtm_buf *key);
/* The text of path could not be kept. */
void gtm__good_failed(struct gtm_compiled *out, const char *path, const struct gtm_error *err);
/* Where the zone's text is: its file, or its copy; new, NULL: out of memory. */
char *gtm__zone_path(const struct gtm_compiled *compiled, const struct gtm_zone_conf *conf);
/* A plain file name for the zone's text; unlike those of other zones. */
#define GTM__ZONE_FILE_BYTES (3 * DNS_NAME_TEXT_MAX + 8)
void gtm__zone_file(const struct gtm_zone_conf *conf, char out[GTM__ZONE_FILE_BYTES]);

/* ---- publisher: one owner ---- */

/* Picks with a class that stands for each slot. Shared by the tables of one state. */
struct gtm__picks {
    unsigned uses;
    struct dns_picks *picks;
    uint32_t *class_of_slot;
    size_t slots;
};
struct gtm__picks_cache {
    struct gtm__intern keys; /* map and usable regions → index into items */
    struct gtm__picks **items;
    size_t cap;
    size_t in_use; /* items with uses > 0 */
};

/* A ready choice with the bytes it was made from, to be recognised. */
struct gtm__choice {
    unsigned uses;
    struct dns_choice *choice;
    size_t spec_words;
    uint32_t spec[];
};

struct gtm__table_kind {
    enum policy_mode mode;
    struct gtm__picks *picks; /* NULL before the first build, and for kinds that are not wanted */
    struct gtm__choice **choices;
    size_t count;
};
struct gtm__table_now {
    struct dns_steer *steer;
    uint32_t map; /* that it has: the table's map or home_map */
    struct gtm__table_kind kind[DNS_KINDS];
};

/* Everything that belongs to one compiled intent; swapped as a whole by an install. */
struct gtm__serving {
    struct gtm_compiled *compiled;
    struct gtm__table_now *tables;
    struct gtm__picks_cache picks;
    uint8_t *dirty;       /* by table: to be rebuilt */
    uint32_t *dirty_list; /* the same as a list */
    size_t dirty_count;
    struct dns_view_zone *view_zones; /* with a reference on each signed_ and frozen */
    struct dns_steer **slots;         /* all zones' slots after one another */
    uint32_t *slot_tables;            /* their tables */
    size_t slots_count;
    const struct gtm_map *groups;       /* the publisher's */
    uint32_t *group_first, *group_next; /* a group's tables, each + 1: by group, then by table */
    /* scratch, kept between builds */
    struct policy_choice choice;
    struct gtm__sight *sights;
    size_t sights_cap;
    struct gtm_buf picks_key;
    uint32_t *spec;
    size_t spec_words, spec_cap;
    struct gtm_buf rdata, rdlens;
    struct dns_option_spec *options;
    size_t options_cap;
    struct dns_choice **choice_ptrs;
    size_t choice_ptrs_cap;
    struct gtm_publisher_info *info;
};

struct gtm_publisher {
    gtm_publish_fn publish;
    void *ctx;
    struct gtm__serving *state;
    struct gtm_settings *settings, *next_settings;  /* in force, with the next install; or NULL */
    struct gtm_map *groups;                         /* name → struct gtm_group_names */
    struct dns_signed *const *next_signed;          /* with the next install; or NULL */
    uint32_t (*raise)(void *ctx, const char *zone); /* or NULL */
    void *raise_ctx;
    struct dns_frozen *(*frozen_of)(void *ctx, const char *zone); /* or NULL */
    void *frozen_ctx;
    struct dns_view *view;
    bool view_stale; /* tables or signatures are newer than the view */
    struct gtm_publisher_info info;
};

/* signed.c */
struct dns_signed *const *gtm__signed_take(struct gtm_publisher *pub); /* it is for one try */
void gtm__view_zones_free(struct dns_view_zone *zones, size_t count);

/* publisher.c */
/* Asks pub->raise and pub->frozen_of for each zone of s. True: something has changed. */
bool gtm__serials_raise(const struct gtm_publisher *pub, struct gtm__serving *s);
/* With no table built yet. signed_ (by zone) may be NULL. NULL: out of memory. */
struct gtm__serving *gtm__serving_new(struct gtm_publisher *pub, struct gtm_compiled *compiled,
                                      struct dns_signed *const *signed_);
void gtm__serving_free(struct gtm__serving *state); /* NULL is fine */
/* Where each zone's slots stand, with its peers; old (may be NULL) lends which copies are expired.
 */
void gtm__publisher_lay_out(struct gtm__serving *state, const struct gtm_settings *settings,
                            const struct dns_view_zone *old, struct dns_signed *const *signed_);
/* The next flip rebuilds it. */
void gtm__table_mark(struct gtm__serving *s, uint32_t table);
/* Builds and publishes a view of what is there. */
int gtm__publisher_view(struct gtm_publisher *pub, struct gtm_error *err) GTM_MUST_CHECK;

/* picks.c */
/* What the parts of a policy can use now, for the users of one region. */
struct gtm__sight {
    unsigned home; /* region + 1; 0 = of all others */
    struct policy_look look;
};
struct gtm__picks_of {
    uint32_t map;
    unsigned policy; /* with more than one sight */
    const struct policy_parts *parts;
    const struct gtm__sight *sights; /* by home, so the global one first */
    size_t sights_count;
};
/* One use more, to be given back. NULL: err. */
struct gtm__picks *gtm__picks_get(struct gtm__serving *state, const struct gtm__picks_of *of,
                                  struct gtm_error *err);
void gtm__picks_put(struct gtm__serving *state, struct gtm__picks *picks);
void gtm__picks_fini(struct gtm__picks_cache *cache);

/* group_names.c */
struct gtm__group_answer {
    uint32_t ttl_s;
    uint32_t count;   /* 0: NODATA or, with why, SERVFAIL */
    uint32_t members; /* whose addresses they are: bit n is the intent's n-th */
    bool unforeseen;  /* the address is the group's own word, and not in the intent */
    char why[DNS_EDE_TEXT_MAX + GTM_NAME_MAX + 1];
    uint8_t rdata[REPL_MEMBERS_MAX * GTM_MEMBER_ADDRESSES_MAX * 16];
};
/* Of a group's table, for A or AAAA. place: the client's region + 1, to which readers are steered;
 * or 0. trace: gets the reasons, or NULL. */
struct gtm__trace;
void gtm__group_answer(const struct gtm__serving *s, const struct gtm__table *table,
                       enum dns_kind kind, unsigned place, struct gtm__trace *trace,
                       struct gtm__group_answer *ret);
/* The TTL of a group's name while its writer moves. */
uint32_t gtm__moving_ttl_s(uint32_t ttl_s);
/* Makes group_first and group_next. False: out of memory. */
bool gtm__groups_index(struct gtm__serving *s);

/* records.c */
struct gtm__spec {
    struct gtm__serving *state;
    const struct gtm__table *table;
    const struct policy_env *env;
    enum dns_kind kind;
    unsigned place;                                   /* of the class: see struct policy_class */
    char reason[DNS_EDE_TEXT_MAX + GTM_NAME_MAX + 1]; /* of SERVFAIL */
};
/* Writes what state->choice (of a fixed table: the table itself) answers as bytes into state->spec,
 * by which equal choices are recognised. GTM_ENOMEM. */
int gtm__spec_write(struct gtm__spec *spec) GTM_MUST_CHECK;
/* Begins a choice whose single records all need a signature. GTM_ENOMEM. */
int gtm__spec_begin_unforeseen(struct gtm__spec *spec) GTM_MUST_CHECK;
/* Adds an option of addresses to the choice that is being written. GTM_ENOMEM. */
int gtm__spec_add_option(struct gtm__spec *spec,
                         const struct dns_option_spec *option) GTM_MUST_CHECK;
enum dns_outcome gtm__choice_outcome(const struct gtm__choice *choice);
/* Makes the choice of those bytes. */
struct dns_choice *gtm__spec_choice(struct gtm__spec *spec, struct gtm_error *err);
/* What an endpoint's record says beyond the endpoint and the name. */
struct gtm__record_form {
    uint16_t weight; /* SRV: against its neighbours */
    bool v4, v6;     /* HTTPS, SVCB: hints of the family, if it has one */
};
/* The weight as configured, and all hints. */
struct gtm__record_form gtm__record_form_of(const struct gtm_endpoint *ep);
/* Appends the rdata of an endpoint's record (not A, AAAA). False: it has none, see
 * gtm_dynamic_name. */
bool gtm__record_rdata(const struct gtm_endpoint *ep, const struct gtm_dynamic_name *service,
                       enum dns_kind kind, const struct gtm__record_form *form,
                       struct gtm_buf *out);

/* resolved.c */
#define GTM__PLACEHOLDER_OCTET 0xff /* of an address that only a running node knows */
bool gtm__option_is_resolved(const struct gtm__spec *spec, const struct policy_option *option);
/* Adds what such an option of addresses becomes to the choice that is being written. */
int gtm__spec_resolved(struct gtm__spec *spec, const struct policy_option *option) GTM_MUST_CHECK;
/* Writes a choice that no client gets. It has every looked-up address that the table may answer, so
 * that each is signed before it is needed. GTM_ENOTFOUND: the table needs none. GTM_ENOMEM. */
int gtm__spec_spares(struct gtm__spec *spec) GTM_MUST_CHECK;

/* variants.c */
/* Sets ret[slot] to the kinds that the slot's names have, as gtm__kinds_of does. GTM_ENOMEM. */
int gtm__slot_kinds(const struct gtm_compiled *c, size_t zone, uint32_t *ret) GTM_MUST_CHECK;
/* Can lookups leave the signed table without records of the kind? */
bool gtm__may_lack(const struct gtm_compiled *c, const struct gtm__table *table,
                   enum dns_kind kind);
/* Once aliases have their tables: can all that names of signed zones answer be proven? False: see
 * the diags. */
bool gtm__variants_check(const struct gtm_compiled *compiled, struct gtm_diags *diags);

/* table.c */
/* Rebuilds table t; *ret_changed says whether its steering table is another one now. On failure the
 * old one stays. */
int gtm__table_build(struct gtm__serving *state, const struct gtm_states *states, size_t t,
                     bool *ret_changed, struct gtm_error *err) GTM_MUST_CHECK;
void gtm__table_fini(struct gtm__serving *state, struct gtm__table_now *now);

#endif
