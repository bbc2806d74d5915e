/* SPDX-License-Identifier: Apache-2.0
 *
 * The failure domains of a configuration, caveats about their keys, and what is accepted. See
 * domain.h. Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/suggest.h"
#include "policies/failover/domain_int.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static_assert(GTM_FATE_KINDS <= 32, "a set has a bit for each kind of failure domain");

#define CAVEAT_BYTES 1280
#define TYPO_MIN_LEN 4 /* letters; shorter words differ by one on purpose */
#define TYPOS_MAX    (POLICY_DOMAIN_CAVEATS / 2)
#define FOLDED_BYTES 64

/* --- names --- */

static int by_key_value(const void *a, const void *b)
{
    const struct policy_domain_name *x = a, *y = b;
    int order = strcmp(x->key, y->key);
    order = order ? order : strcmp(x->value, y->value);
    return order ? order : (int)x->regions_count - (int)y->regions_count;
}

/* The regions' own, then all others by key and value. */
static bool list_names(struct policy_domains *t)
{
    const struct gtm_intent *intent = t->input.intent;
    size_t regions = intent->regions_count, count = regions;
    for (size_t r = 0; r < regions; r++)
        count += intent->regions[r].fate ? intent->regions[r].fate->count : 0;
    t->names = gtm_calloc(count + 1, sizeof(*t->names));
    if (!t->names)
        return false;
    /* While they are sorted, regions_count is the region that each stands in. */
    for (unsigned r = 0, at = (unsigned)regions; r < regions; r++) {
        const struct gtm_region *region = &intent->regions[r];
        t->names[r] = (struct policy_domain_name){GTM_FATE_REGION, region->name, region->pos,
                                                  .regions_count = r};
        for (size_t w = 0; region->fate && w < region->fate->count; w++) {
            const struct gtm_fate_word *word = &region->fate->words[w];
            t->names[at++] = (struct policy_domain_name){word->key, word->value, word->pos,
                                                         word->stated, .regions_count = r};
        }
    }
    qsort(t->names + regions, count - regions, sizeof(*t->names), by_key_value);
    for (size_t i = 0; i < count; i++) {
        struct policy_domain_name one = t->names[i], *to = &t->names[t->names_count];
        if (i > regions && strcmp(to[-1].key, one.key) == 0 && strcmp(to[-1].value, one.value) == 0)
            to--;
        else
            t->names[t->names_count++] =
                (struct policy_domain_name){one.key, one.value, .pos = one.pos};
        policy__regionset_add(&to->regions, one.regions_count);
        to->regions_count++;
        to->stated |= one.stated;
    }
    return true;
}

static uint32_t kinds_of(const struct gtm_json *entry)
{
    const struct gtm_json *takes = gtm_json_get(entry, "takes");
    uint32_t kinds = takes ? 0 : UINT32_MAX;
    EACH_ITEM(one, takes)
        for (unsigned kind = 0; kind < GTM_FATE_KINDS; kind++)
            kinds |= strcmp(gtm_json_as_str(one), gtm_fate_kind_words[kind]) == 0 ? 1u << kind : 0;
    return kinds;
}

static const struct gtm_json *first_accepted(const struct policy_domains *t)
{
    const struct gtm_intent *intent = t->input.intent;
    return intent->later ? gtm_json_first(gtm_intent_section(intent, "accepted_fates")) : NULL;
}

static void accept_names(struct policy_domains *t)
{
    for (const struct gtm_json *entry = first_accepted(t); entry; entry = gtm_json_next(entry)) {
        const char *text = gtm_json_str(entry, "fate", "");
        const char *reason = gtm_json_str(entry, "reason", NULL);
        uint32_t kinds = kinds_of(entry);
        for (struct policy_domain_name *name = t->names; name < t->names + t->names_count; name++) {
            if (!gtm_fate_is_meant(text, name->key, name->value))
                continue;
            name->accepted |= kinds;
            name->reason = name->reason ? name->reason : reason;
        }
    }
}

/* Returns the level of a caveat about a key as a whole. */
static enum policy_domain_level level_of_key(const struct policy_domains *t, const char *key,
                                             enum gtm_fate_kind kind)
{
    for (const struct gtm_json *entry = first_accepted(t); entry; entry = gtm_json_next(entry))
        if (gtm_fate_is_meant(gtm_json_str(entry, "fate", ""), key, NULL) &&
            kinds_of(entry) >> kind & 1)
            return POLICY_DOMAIN_ACCEPTED;
    return POLICY_DOMAIN_WARNING;
}

/* --- domains --- */

static size_t first_region(const struct policy_regionset *set)
{
    size_t w = 0;
    while (!set->bits[w])
        w++;
    return w * 64 + (size_t)__builtin_ctzll(set->bits[w]);
}

static struct policy_domain *find_domain(struct policy_domains *t,
                                         const struct policy_domain_name *name)
{
    size_t region = first_region(&name->regions);
    for (size_t k = 0; k < t->of_region[region].count; k++) {
        struct policy_domain *domain = &t->domains[t->of_region[region].domain[k]];
        if (memcmp(&domain->names->regions, &name->regions, sizeof(name->regions)) == 0)
            return domain;
    }
    return NULL;
}

static bool list_domains(struct policy_domains *t)
{
    size_t regions = t->input.intent->regions_count, most = regions;
    for (size_t n = 0; n < t->names_count; n++)
        most += t->names[n].regions_count > 1;
    t->domains = gtm_calloc(most + 1, sizeof(*t->domains));
    if (!t->domains)
        return false;
    struct policy_domain *everything = NULL;
    for (struct policy_domain_name *name = t->names; name < t->names + t->names_count; name++) {
        bool all = name->regions_count == regions;
        struct policy_domain *domain = all ? everything : find_domain(t, name);
        if (domain) {
            struct policy_domain_name *last = &t->names[domain->names - t->names];
            while (last->next)
                last = last->next;
            last->next = name;
            continue;
        }
        for (unsigned r = 0; !all && r < regions; r++)
            if (policy_regionset_has(&name->regions, r))
                t->of_region[r].domain[t->of_region[r].count++] = (uint16_t)t->count;
        t->domains[t->count].names = name;
        everything = all ? &t->domains[t->count] : everything;
        t->count++;
    }
    return true;
}

/* One region is lost in more ways than it has keys, so only its own name accepts that. */
const struct policy_domain_name *policy__unaccepted_name(const struct policy_domain *domain,
                                                         enum gtm_fate_kind kind)
{
    const struct policy_domain_name *name = domain->names;
    while (name && name->accepted >> kind & 1)
        name = name->regions_count == 1 ? NULL : name->next;
    return name;
}

/* --- caveats --- */

void policy__add_caveat(struct policy_domains *t, struct policy_domain_caveat caveat,
                        const char *fmt, ...)
{
    char text[CAVEAT_BYTES];
    if (t->caveats_count == POLICY_DOMAIN_CAVEATS)
        return;
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    caveat.text = gtm_strdup(text);
    t->failed |= !caveat.text;
    if (caveat.text)
        t->caveats[t->caveats_count++] = caveat;
}

/* The names of one key. */
struct key {
    const struct policy_domain_name *first, *end;
    struct policy_regionset regions;
    unsigned regions_count;
    bool stated;
};

static size_t list_keys(const struct policy_domains *t, struct key ret[GTM_FATE_WORDS_MAX])
{
    size_t count = 0;
    for (size_t n = t->input.intent->regions_count; n < t->names_count; n++) {
        const struct policy_domain_name *name = &t->names[n];
        if (count == 0 || strcmp(ret[count - 1].first->key, name->key) != 0)
            ret[count++] = (struct key){.first = name};
        struct key *key = &ret[count - 1];
        key->end = name + 1;
        key->stated |= name->stated;
        key->regions_count += name->regions_count;
        for (size_t w = 0; w < POLICY__SET_WORDS; w++)
            key->regions.bits[w] |= name->regions.bits[w];
    }
    return count;
}

/* Writes the text in lower case and without separators; "" if it is too long to be compared. */
static void fold_name(const char *text, char out[FOLDED_BYTES])
{
    size_t len = 0;
    for (; *text && len < FOLDED_BYTES; text++)
        if (!strchr("-_. ", *text))
            out[len++] = (char)tolower((unsigned char)*text);
    out[len < FOLDED_BYTES ? len : 0] = '\0';
}

/* The same, or one letter inside left out, or two swapped. Values that differ by a digit, by one
 * letter for another or at their end are meant to: us-east-1a and -1b, Iceland and Ireland. */
static bool is_typo(const char *a, const char *b)
{
    size_t same = 0;
    while (a[same] && a[same] == b[same])
        same++;
    if (!a[same] || !b[same])
        return same > 0 && a[same] == b[same];
    const char *x = a + same, *y = b + same;
    bool left_out = (isalpha((unsigned char)x[0]) && strcmp(x + 1, y) == 0) ||
                    (isalpha((unsigned char)y[0]) && strcmp(x, y + 1) == 0);
    bool swapped = isalpha((unsigned char)x[0]) && isalpha((unsigned char)y[0]) && x[0] == y[1] &&
                   x[1] == y[0] && strcmp(x + 2, y + 2) == 0;
    return (left_out || swapped) && strlen(a) >= TYPO_MIN_LEN && strlen(b) >= TYPO_MIN_LEN;
}

static void check_values(struct policy_domains *t, const struct key *key)
{
    size_t count = (size_t)(key->end - key->first);
    char(*folded)[FOLDED_BYTES] = gtm_calloc(count, FOLDED_BYTES);
    t->failed |= !folded;
    for (size_t i = 0; folded && i < count && t->caveats_count < TYPOS_MAX; i++) {
        fold_name(key->first[i].value, folded[i]);
        size_t k = 0;
        while (k < i && !is_typo(folded[i], folded[k]))
            k++;
        if (k == i)
            continue;
        const struct policy_domain_name *a = &key->first[i], *b = &key->first[k];
        bool a_is_odd = a->regions_count != b->regions_count ? a->regions_count < b->regions_count
                                                             : a->pos.line > b->pos.line;
        const struct policy_domain_name *odd = a_is_odd ? a : b, *usual = a_is_odd ? b : a;
        struct policy_domain_caveat caveat = {
            GTM_FATE_SPELLING,
            odd->accepted >> GTM_FATE_SPELLING & 1 ? POLICY_DOMAIN_ACCEPTED : POLICY_DOMAIN_WARNING,
            odd->key,
            odd->pos,
            odd->regions,
            .hint = "spell them alike; if they are two, accept it with takes: spelling"};
        policy__add_caveat(t, caveat, "%s=%s and %s=%s (line %u) count as two failure domains",
                           odd->key, odd->value, usual->key, usual->value, usual->pos.line);
    }
    gtm_free(folded);
}

/* Another key that this one is likely meant to be: more regions have it, and none has both. */
static const struct key *find_intended_key(const struct key *key, const struct key *all,
                                           size_t count)
{
    char ours[FOLDED_BYTES], theirs[FOLDED_BYTES];
    fold_name(key->first->key, ours);
    for (const struct key *other = all; key->stated && other < all + count; other++) {
        const char *near = NULL;
        unsigned distance = 0;
        bool both = false;
        for (size_t w = 0; w < POLICY__SET_WORDS; w++)
            both |= (key->regions.bits[w] & other->regions.bits[w]) != 0;
        fold_name(other->first->key, theirs);
        gtm_suggest_try(ours, theirs, &near, &distance);
        bool more = other->regions_count != key->regions_count
                        ? other->regions_count > key->regions_count
                        : !other->stated || other->first->pos.line < key->first->pos.line;
        if (other != key && more && (strcmp(ours, theirs) == 0 || (near && !both)))
            return other;
    }
    return NULL;
}

static void check_key(struct policy_domains *t, const struct key *key, const struct key *meant)
{
    const struct gtm_intent *intent = t->input.intent;
    const char *key_name = key->first->key;
    struct policy_domain_caveat caveat = {.key = key_name, .pos = key->first->pos};
    struct gtm_buf names = {0};
    if (meant) {
        caveat.kind = GTM_FATE_SPELLING;
        caveat.level = level_of_key(t, key_name, caveat.kind);
        caveat.regions = key->regions;
        caveat.hint = "spell them alike; if they are two, accept it with takes: spelling";
        policy__add_caveat(t, caveat, "the keys '%s' and '%s' (line %u) of fate count as two",
                           key_name, meant->first->key, meant->first->pos.line);
        if (caveat.level == POLICY_DOMAIN_WARNING) /* that all others lack it is no news */
            return;
    }
    if (!key->stated || key->regions_count == intent->regions_count)
        return;
    caveat.regions = (struct policy_regionset){{0}};
    for (unsigned r = 0; r < intent->regions_count; r++)
        if (!policy_regionset_has(&key->regions, r))
            policy__regionset_add(&caveat.regions, r);
    caveat.kind = GTM_FATE_UNKNOWN;
    caveat.level = level_of_key(t, key_name, caveat.kind);
    caveat.pos = intent->regions[first_region(&caveat.regions)].pos;
    caveat.hint = "state it there too, with a value of its own if nothing is shared";
    policy__format_regions(intent, &caveat.regions, &names);
    t->failed |= names.failed;
    policy__add_caveat(t, caveat,
                       "the %s of %s is unknown, though other regions state theirs: any %s may "
                       "take more than it seems to",
                       key_name, names.data ? names.data : "", key_name);
    gtm_buf_fini(&names);
    for (const struct policy_domain_name *name = key->first; name < key->end; name++)
        find_domain(t, name)->unsure = true;
}

static void check_keys(struct policy_domains *t)
{
    struct key keys[GTM_FATE_WORDS_MAX];
    size_t count = list_keys(t, keys);
    for (size_t k = 0; k < count; k++)
        check_key(t, &keys[k], find_intended_key(&keys[k], keys, count));
    for (size_t k = 0; k < count; k++)
        if (keys[k].stated)
            check_values(t, &keys[k]);
}

/* --- life cycle --- */

struct policy_domains *policy_domains_new(const struct policy_domain_input *input)
{
    struct policy_domains *t = gtm_calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    t->input = *input;
    t->failed = !list_names(t) || !list_domains(t);
    if (!t->failed) {
        accept_names(t);
        check_keys(t);
        policy__find_losses(t);
    }
    for (struct policy_domain *domain = t->domains; !t->failed && domain < t->domains + t->count;
         domain++)
        for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++)
            if (domain->findings[kind].level == POLICY_DOMAIN_WARNING &&
                !policy__unaccepted_name(domain, kind))
                domain->findings[kind].level = POLICY_DOMAIN_ACCEPTED;
    if (!t->failed)
        return t;
    policy_domains_free(t);
    return NULL;
}

void policy_domains_free(struct policy_domains *t)
{
    if (!t)
        return;
    for (size_t i = 0; i < t->caveats_count; i++)
        gtm_free(t->caveats[i].text);
    gtm_free(t->names);
    gtm_free(t->domains);
    gtm_free(t);
}

bool policy_domain_endangers_failover(const struct policy_domains *table, enum gtm_fate_kind kind,
                                      const struct policy_domain_finding *finding)
{
    const struct policy_domain_input *input = &table->input;
    bool by_primary = kind >= GTM_FATE_WRITES && kind <= GTM_FATE_TARGETS;
    bool later = by_primary && !finding->first.now &&
                 input->running->primaries[input->only - input->intent->groups];
    return finding->level == POLICY_DOMAIN_WARNING && !later;
}
