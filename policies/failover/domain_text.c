/* SPDX-License-Identifier: Apache-2.0
 *
 * The findings about failure domains, for people: sentences, warnings about a file, JSON. See
 * domain.h. Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"
#include "policies/failover/domain_int.h"

#include <string.h>

#define REGIONS_SHOWN 4

static const char *const level_names[] = {"nothing", "note", "accepted", "warning"};

static const char *const hints[POLICY_DOMAIN_KINDS] = {
    [GTM_FATE_EVERYTHING] = "add a region that does not share it",
    [GTM_FATE_ETCD] = "move or add members until most are outside it",
    [GTM_FATE_VANTAGES] = "add probing regions outside it (a witness needs no endpoints)",
    [GTM_FATE_CONTROLLERS] = "run a node with the role controller outside it",
    [GTM_FATE_NAME_SERVERS] = "run a node with the role dns outside it, and delegate to that too",
    [GTM_FATE_COPIES] = "add a member outside it",
    [GTM_FATE_WRITES] =
        ("raise sync.acks above the number of synchronous standbys in it, make them "
         "async, or move them out of it"),
    [GTM_FATE_VOTERS] = "add a member outside it that is not async",
    [GTM_FATE_TARGETS] = "have a member outside it that is not async, and within failover.pairs",
    [GTM_FATE_QUORUM] = "move or add members until most are outside it",
    [GTM_FATE_POLICY] = "add endpoints outside it, or a backup",
    [GTM_FATE_POOL] = "add endpoints outside it",
    [GTM_FATE_ROOM] =
        "add capacity outside it (gtmctl capacity simulate --lose REGION says how much)",
};

/* --- sentences --- */

void policy__format_regions(const struct gtm_intent *intent, const struct policy_regionset *set,
                            struct gtm_buf *out)
{
    unsigned count = 0;
    for (unsigned r = 0; r < intent->regions_count; r++)
        if (policy_regionset_has(set, r) && count++ < REGIONS_SHOWN)
            gtm_buf_addf(out, "%s%s", count > 1 ? ", " : "", intent->regions[r].name);
    if (count > REGIONS_SHOWN)
        gtm_buf_addf(out, " and %u more", count - REGIONS_SHOWN);
}

void policy_domain_title(const struct policy_domain *domain, enum gtm_fate_kind kind,
                         struct gtm_buf *out)
{
    const struct policy_domain_name *name = policy__unaccepted_name(domain, kind);
    name = name ? name : domain->names;
    gtm_buf_addf(out, "%s=%s", name->key, name->value);
}

static bool is_of_groups(enum gtm_fate_kind kind)
{
    return kind >= GTM_FATE_COPIES && kind <= GTM_FATE_QUORUM;
}

/* Returns the subject's name, or NULL if the kind has no subjects. */
static const char *subject_of(const struct gtm_intent *intent, enum gtm_fate_kind kind,
                              size_t index, struct gtm_srcpos *ret_pos)
{
    if (kind < GTM_FATE_COPIES)
        return NULL;
    *ret_pos = is_of_groups(kind)        ? intent->groups[index].pos
               : kind == GTM_FATE_POLICY ? intent->policies[index].pos
                                         : intent->pools[index].pos;
    return is_of_groups(kind)        ? intent->groups[index].name
           : kind == GTM_FATE_POLICY ? intent->policies[index].name
                                     : intent->pools[index].name;
}

static size_t subjects_count(const struct policy_domain_finding *f)
{
    return f->count ? f->count : f->alone;
}

static void format_group(const struct gtm_group *group, enum gtm_fate_kind kind,
                         const struct policy_domain_detail *d, struct gtm_buf *out)
{
    const char *primary = group->members[d->primary].name, *when = d->now ? "as" : "when";
    if (kind == GTM_FATE_COPIES)
        gtm_buf_addf(out, "every member of database %s: no copy of its data is left", group->name);
    else if (kind == GTM_FATE_QUORUM)
        gtm_buf_addf(out,
                     "%u of the %u voting members of database %s: no majority is left to write",
                     d->lost, d->of, group->name);
    else if (kind == GTM_FATE_WRITES)
        gtm_buf_addf(out,
                     "the primary of database %s, %s %s is that, with %u of its %u synchronous "
                     "standbys: acknowledged writes may be lost, and the standbys cannot fence it",
                     group->name, when, primary, d->lost, d->of);
    else if (kind == GTM_FATE_VOTERS)
        gtm_buf_addf(out,
                     "%u of the %u standbys that can be synchronous in database %s, %s %s is its "
                     "primary: writes block",
                     d->lost, d->of, group->name, when, primary);
    else
        gtm_buf_addf(out,
                     "the primary of database %s, %s %s is that, and every member that may take "
                     "over: nothing fails over",
                     group->name, when, primary);
}

static void format_headroom(const struct policy_domain_finding *f, const char *pool,
                            struct gtm_buf *out)
{
    if (f->count == 0)
        gtm_buf_addf(out, "more of pool %s than the others have headroom for", pool);
    else if (f->first.guessed)
        gtm_buf_addf(out,
                     "%u of the %u regions of pool %s, and headroom is kept for the loss of one",
                     f->first.lost, f->first.of, pool);
    else
        gtm_buf_addf(
            out,
            "more of pool %s than the others have headroom for: the fullest would be at %.0f %%",
            pool, policy_percent(f->first.level));
}

static void format_first(const struct gtm_intent *intent, enum gtm_fate_kind kind,
                         const struct policy_domain_finding *f, struct gtm_buf *out)
{
    struct gtm_srcpos pos;
    const char *subject = subject_of(intent, kind, f->subjects[0], &pos);
    if (kind == GTM_FATE_EVERYTHING)
        gtm_buf_adds(out, "every region");
    else if (kind == GTM_FATE_ETCD)
        gtm_buf_addf(
            out,
            "%u of the %u members of etcd: no health status, override or failover can be written",
            f->first.lost, f->first.of);
    else if (kind == GTM_FATE_VANTAGES)
        gtm_buf_addf(out, "%u of the %u probing regions: too few are left to decide what is %s",
                     f->first.lost, f->first.of,
                     intent->quorum == GTM_QUORUM_ANY ? "up again" : "down");
    else if (kind == GTM_FATE_CONTROLLERS)
        gtm_buf_adds(out, "every controller: there is no leader, and nothing fails over");
    else if (kind == GTM_FATE_NAME_SERVERS)
        gtm_buf_adds(out, "every node that answers DNS");
    else if (kind == GTM_FATE_POLICY)
        gtm_buf_addf(out, "all that policy %s can answer with", subject);
    else if (kind == GTM_FATE_POOL)
        gtm_buf_addf(out, "every endpoint of pool %s", subject);
    else if (kind == GTM_FATE_ROOM)
        format_headroom(f, subject, out);
    else
        format_group(&intent->groups[f->subjects[0]], kind, &f->first, out);
}

/* What follows "takes". */
static void format_finding(const struct gtm_intent *intent, enum gtm_fate_kind kind,
                           const struct policy_domain_finding *f, struct gtm_buf *out)
{
    struct gtm_srcpos pos;
    size_t count = subjects_count(f), i = 1;
    format_first(intent, kind, f, out);
    for (; i < count && i < POLICY_DOMAIN_SUBJECTS; i++) {
        const char *subject = subject_of(intent, kind, f->subjects[i], &pos);
        gtm_buf_addf(out, "%s%s", i == 1 ? " (likewise " : ", ", subject ? subject : "another");
    }
    if (count > i)
        gtm_buf_addf(out, " and %zu more", count - i);
    gtm_buf_adds(out, count > 1 ? ")" : "");
    gtm_buf_adds(out, f->count == 0 ? ", as one of its regions does alone" : "");
}

const char *policy_domain_describe(const struct policy_domains *t,
                                   const struct policy_domain *domain, enum gtm_fate_kind kind,
                                   struct gtm_buf *out)
{
    const struct policy_domain_name *name = policy__unaccepted_name(domain, kind);
    bool all = kind == GTM_FATE_EVERYTHING;
    policy_domain_title(domain, kind, out);
    for (name = name && name->regions_count > 1 ? name->next : NULL; name; name = name->next)
        if (!(name->accepted >> kind & 1))
            gtm_buf_addf(out, " or %s=%s", name->key, name->value);
    if (domain->names->regions_count > 1 && !all) {
        gtm_buf_adds(out, " (");
        policy__format_regions(t->input.intent, &domain->names->regions, out);
        gtm_buf_addc(out, ')');
    }
    gtm_buf_adds(out, " takes ");
    format_finding(t->input.intent, kind, &domain->findings[kind], out);
    return hints[kind];
}

static struct gtm_srcpos source_position(const struct policy_domains *t,
                                         const struct policy_domain *domain,
                                         enum gtm_fate_kind kind)
{
    const struct policy_domain_name *name = policy__unaccepted_name(domain, kind);
    struct gtm_srcpos pos = (name ? name : domain->names)->pos;
    subject_of(t->input.intent, kind, domain->findings[kind].subjects[0], &pos);
    return pos;
}

/* --- warnings --- */

/* Reading the file has warned of that already. */
static bool is_already_warned(const struct gtm_intent *intent, const struct policy_domain *domain,
                              enum gtm_fate_kind kind)
{
    bool checked =
        domain->names->regions_count == 1 || strcmp(domain->names->key, GTM_FATE_DOMAIN) == 0;
    for (const struct policy_domain_name *name = domain->names->next; name; name = name->next)
        checked |= strcmp(name->key, GTM_FATE_DOMAIN) == 0;
    if (kind != GTM_FATE_VANTAGES || !checked ||
        !gtm_json_get(gtm_intent_section(intent, "health"), "vantages"))
        return false;
    for (size_t p = 0, first = SIZE_MAX; p < intent->pools_count; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++) {
            first = first == SIZE_MAX ? intent->pools[p].endpoints[e].region : first;
            if (intent->pools[p].endpoints[e].region != first)
                return true;
        }
    return false;
}

static size_t warn_findings(const struct policy_domains *t, size_t reported,
                            struct gtm_diags *diags)
{
    const struct gtm_intent *intent = t->input.intent;
    struct gtm_buf text = {0};
    for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++) {
        for (const struct policy_domain *domain = t->domains; domain < t->domains + t->count;
             domain++) {
            if (domain->findings[kind].level != POLICY_DOMAIN_WARNING ||
                is_already_warned(intent, domain, kind) || reported++ >= POLICY_DOMAIN_WARNINGS)
                continue;
            struct gtm_srcpos pos = source_position(t, domain, kind);
            gtm_buf_clear(&text);
            const char *hint = policy_domain_describe(t, domain, kind, &text);
            gtm_buf_addf(&text, "; %s, or add {fate: \"", hint);
            policy_domain_title(domain, kind, &text);
            gtm_diags_add(diags, GTM_SEV_WARNING, intent->path, pos.line, pos.col,
                          "%s\", takes: %s} to accepted_fates", text.failed ? "" : text.data,
                          gtm_fate_kind_words[kind]);
        }
    }
    gtm_buf_fini(&text);
    return reported;
}

void policy_fates_warn(const struct gtm_intent *intent, struct gtm_diags *diags)
{
    if (!gtm_fates_stated(intent))
        return;
    struct policy_domains *t = policy_domains_new(&(struct policy_domain_input){.intent = intent});
    size_t reported = 0;
    if (!t) {
        gtm_diags_add(
            diags, GTM_SEV_WARNING, intent->path, 0, 0,
            "out of memory: the effect of shared failure domains is not known; try gtmctl fate");
        return;
    }
    for (const struct policy_domain_caveat *d = t->caveats; d < t->caveats + t->caveats_count;
         d++) {
        bool warns = d->level == POLICY_DOMAIN_WARNING;
        if (d->level != POLICY_DOMAIN_ACCEPTED && d->pos.line > 0 &&
            (!warns || reported++ < POLICY_DOMAIN_WARNINGS))
            gtm_diags_add(diags, warns ? GTM_SEV_WARNING : GTM_SEV_NOTE, intent->path, d->pos.line,
                          d->pos.col, "%s; %s", d->text, d->hint);
    }
    reported = warn_findings(t, reported, diags);
    if (reported > POLICY_DOMAIN_WARNINGS)
        gtm_diags_add(diags, GTM_SEV_WARNING, intent->path, 0, 0,
                      "%zu more about failure domains: gtmctl fate --file FILE shows them",
                      reported - POLICY_DOMAIN_WARNINGS);
    policy_domains_free(t);
}

/* --- JSON --- */

enum verdict { SURVIVES = 0, UNKNOWN, ACCEPTED, TAKES, VERDICTS };
static const char *const verdict_names[VERDICTS] = {"survives", "unknown", "accepted", "takes"};

/* A pool that is gone harms nobody while policies answer; what else is only noted does. */
static enum verdict verdict_of(const struct policy_domain *domain, const struct policy_domains *t)
{
    enum verdict worst = domain->unsure ? UNKNOWN : SURVIVES;
    for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++) {
        const struct policy_domain_finding *f = &domain->findings[kind];
        enum verdict one = f->level == POLICY_DOMAIN_WARNING ? TAKES : ACCEPTED;
        if (f->level == POLICY_DOMAIN_NONE ||
            (f->level == POLICY_DOMAIN_NOTE && kind == GTM_FATE_POOL))
            continue;
        for (unsigned r = 0; f->alone > 0 && r < t->input.intent->regions_count; r++)
            if (policy_regionset_has(&domain->names->regions, r) &&
                t->domains[r].findings[kind].level == POLICY_DOMAIN_WARNING &&
                policy__unaccepted_name(domain, kind))
                one = TAKES;
        worst = one > worst ? one : worst;
    }
    return worst;
}

static void add_regions(struct gtm_json *to, const struct gtm_intent *intent,
                        const struct policy_regionset *set)
{
    struct gtm_json *list = gtm_json_add_array(to, "regions");
    for (unsigned r = 0; r < intent->regions_count; r++)
        if (policy_regionset_has(set, r))
            gtm_json_append_str(list, intent->regions[r].name);
}

static bool add_finding(struct gtm_json *list, const struct policy_domains *t,
                        const struct policy_domain *domain, enum gtm_fate_kind kind)
{
    const struct policy_domain_finding *f = &domain->findings[kind];
    struct gtm_json *one = gtm_json_append_object(list);
    struct gtm_buf text = {0};
    struct gtm_srcpos pos;
    format_finding(t->input.intent, kind, f, &text);
    gtm_json_add_str(one, "kind", gtm_fate_kind_words[kind]);
    gtm_json_add_str(one, "level", level_names[f->level]);
    gtm_json_add_str(one, "text", text.data);
    gtm_json_add_str(one, "mend", hints[kind]);
    gtm_json_add_bool(one, "now", f->first.now);
    gtm_json_add_i64(one, "count", (int64_t)f->count + f->alone);
    gtm_json_add_i64(one, "line", source_position(t, domain, kind).line);
    struct gtm_json *subjects = gtm_json_add_array(one, "subjects");
    for (size_t i = 0;
         kind >= GTM_FATE_COPIES && i < subjects_count(f) && i < POLICY_DOMAIN_SUBJECTS; i++)
        gtm_json_append_str(subjects, subject_of(t->input.intent, kind, f->subjects[i], &pos));
    bool good = !text.failed;
    gtm_buf_fini(&text);
    return good;
}

static bool add_domain(struct gtm_json *list, const struct policy_domains *t,
                       const struct policy_domain *domain, enum verdict verdict)
{
    struct gtm_json *one = gtm_json_append_object(list), *names = gtm_json_add_array(one, "names");
    const char *reason = NULL;
    bool good = true;
    add_regions(one, t->input.intent, &domain->names->regions);
    const struct policy_domain_name *name = domain->names;
    do {
        char *text = gtm_asprintf("%s=%s", name->key, name->value);
        good &= text != NULL;
        gtm_json_append_str(names, text ? text : "");
        gtm_free(text);
        reason = reason ? reason : name->reason;
        name = name->next;
    } while (name);
    gtm_json_add_str(one, "verdict", verdict_names[verdict]);
    gtm_json_add_str(one, "reason", reason);
    struct gtm_json *takes = gtm_json_add_array(one, "takes");
    for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++)
        good &= !domain->findings[kind].level || add_finding(takes, t, domain, kind);
    return good;
}

static size_t add_caveats(struct gtm_json *root, const struct policy_domains *t)
{
    struct gtm_json *list = gtm_json_add_array(root, "doubts");
    size_t warnings = 0;
    for (const struct policy_domain_caveat *d = t->caveats; d < t->caveats + t->caveats_count;
         d++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "kind", gtm_fate_kind_words[d->kind]);
        gtm_json_add_str(one, "level", level_names[d->level]);
        gtm_json_add_str(one, "key", d->key);
        gtm_json_add_str(one, "text", d->text);
        gtm_json_add_str(one, "mend", d->hint);
        add_regions(one, t->input.intent, &d->regions);
        warnings += d->level == POLICY_DOMAIN_WARNING;
    }
    return warnings;
}

struct gtm_json *policy_domains_json(const struct policy_domains *t, size_t limit)
{
    struct gtm_json *root = gtm_json_object(), *list = gtm_json_add_array(root, "fates");
    uint8_t *verdicts = gtm_calloc(t->count + 1, 1);
    size_t listed = 0, counts[VERDICTS] = {0};
    bool good = verdicts != NULL;
    for (size_t i = 0; good && i < t->count; i++)
        counts[verdicts[i] = (uint8_t)verdict_of(&t->domains[i], t)]++;
    /* Of one verdict, those that are shared come before the regions. */
    for (int v = TAKES; v >= 0; v--)
        for (size_t k = 0; good && k < t->count && listed < (limit ? limit : POLICY_DOMAIN_LISTED);
             k++) {
            size_t i = (k + t->input.intent->regions_count) % t->count;
            listed += verdicts[i] == v;
            good = verdicts[i] != v || add_domain(list, t, &t->domains[i], (enum verdict)v);
        }
    gtm_free(verdicts);
    gtm_json_add_i64(root, "left_out", (int64_t)(t->count - listed));
    bool has_caveats = add_caveats(root, t) > 0;
    struct gtm_json *by_verdict = gtm_json_add_object(root, "counts");
    for (int v = TAKES; v >= 0; v--)
        gtm_json_add_i64(by_verdict, verdict_names[v], (int64_t)counts[v]);
    gtm_json_add_str(root, "verdict",
                     verdict_names[counts[TAKES]      ? TAKES
                                   : has_caveats      ? UNKNOWN
                                   : counts[ACCEPTED] ? ACCEPTED
                                                      : SURVIVES]);
    gtm_json_add_bool(root, "stated", gtm_fates_stated(t->input.intent));
    gtm_json_add_bool(root, "running", t->input.running != NULL);
    if (good)
        return root;
    gtm_json_free(root);
    return NULL;
}
