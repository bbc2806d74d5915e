/* SPDX-License-Identifier: Apache-2.0
 *
 * Copies a zone file entry by entry, with its comments, and with what it includes in place. Only
 * what gtm would read in another way than the source is written anew. It judges no record's data:
 * the check of the result does. See draft_int.h.
 */
#include "gtm/ctl/import/draft_int.h"

#include <ctype.h>
#include <strings.h>

#define WORDS_MAX    4096
#define STRING_BYTES 255

struct walk {
    struct draft *d;
    struct zone_reader *r;
    const char *words[WORDS_MAX];
    const char *starts[WORDS_MAX]; /* of the words in the file */
    size_t count;
    const char *owner; /* NULL: it was no name */
    bool has_default;  /* a $TTL has been written */
    bool cut;          /* the record before is not there for the next one to inherit from */
};

struct file {
    const char *p, *origin, *first_origin;
    struct place at;
    unsigned depth;
};

static void walk_file(struct walk *w, struct place from, const char *path, const char *origin,
                      unsigned depth);

bool import__unescape(struct gtm_buf *out, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned c = (unsigned char)text[i];
        if (c == '\\' && ++i < len && !isdigit((unsigned char)text[i])) {
            c = (unsigned char)text[i];
        } else if (c == '\\') {
            char three[4] = "";
            if (i + 3 > len || !import__number(memcpy(three, text + i, 3), 255, &c) || c == 0)
                return false;
            i += 2;
        }
        gtm_buf_addc(out, (char)c);
    }
    return true;
}

/* The end of the word or quoted text at f->p; NULL: the quote is not closed. */
static const char *word_end(struct file *f)
{
    bool quoted = false;
    const char *p = f->p;

    for (; *p != 0 && (quoted || strchr(" \t\n;()", *p) == NULL); p++) {
        if (*p == '"' && quoted)
            return p + 1;
        quoted = quoted || *p == '"';
        p += *p == '\\' && p[1] != 0;
        f->at.line += *p == '\n';
    }
    return quoted ? NULL : p;
}

/* Reads the words up to the end of an entry. Returns what is wrong, or NULL. */
static const char *read_entry(struct walk *w, struct file *f)
{
    size_t open = 0;

    for (w->count = 0; *f->p != 0;) {
        char c = *f->p;
        if (c == ';') {
            f->p += strcspn(f->p, "\n");
        } else if (strchr(" \t\n()", c) != NULL) {
            f->p++;
            f->at.line += c == '\n';
            if (c == ')' && open-- == 0)
                return "a ')' closes nothing";
            open += c == '(';
            if (c == '\n' && open == 0)
                break;
        } else {
            const char *end = word_end(f);
            if (end == NULL || w->count == WORDS_MAX)
                return end == NULL ? "a quote is not closed" : "a record has over 4096 words";
            w->starts[w->count] = f->p;
            w->words[w->count++] = import__copy(w->d, f->p, (size_t)(end - f->p));
            f->p = end;
        }
    }
    return open > 0 ? "a '(' is not closed: is the file cut off?" : NULL;
}

/* gdnsd's @Z and @F, as a name or as its last label. */
static const char *expand(struct walk *w, const struct file *f, const char *word)
{
    size_t len = strlen(word);

    if (w->r->source != IMPORT_GDNSD || len < 2 || word[len - 2] != '@' ||
        strchr("ZF", word[len - 1]) == NULL || (len > 2 && word[len - 3] != '.'))
        return word;
    const char *origin = word[len - 1] == 'Z' ? w->r->zone : f->first_origin;
    return import__textf(w->d, "%.*s%s", (int)len - 2, word,
                         len > 2 && same(origin, ".") ? "" : origin);
}

static const char *domain(struct walk *w, const struct file *f, struct place at, const char *word)
{
    const char *name = import__domain(w->d, expand(w, f, word), f->origin);

    if (name == NULL)
        import__say(w->d, IMPORT_ERROR, at, "'%.80s' is not a domain name", word);
    return name != NULL ? name : f->origin;
}

static void include(struct walk *w, struct file *f, struct place at)
{
    const char *name = w->words[1], *owner = w->owner;
    const char *origin = w->count > 2 ? domain(w, f, at, w->words[2]) : f->origin;
    unsigned ttl_s = w->r->ttl_s;

    if (name[0] == '"')
        name = import__copy(w->d, name + 1, strlen(name) - 2);
    const char *folder = w->r->folder != NULL ? w->r->folder : import__folder(w->d, at.file);
    gtm_buf_addf(w->r->out, "; from %s\n$ORIGIN %s\n", import__printable(w->d, name), origin);
    w->cut = true;
    walk_file(w, at, import__join(w->d, folder, name), origin, f->depth + 1);
    gtm_buf_addf(w->r->out, "$ORIGIN %s\n", f->origin);
    if (w->r->source == IMPORT_GDNSD && ttl_s != w->r->ttl_s) {
        w->r->ttl_s = ttl_s;
        gtm_buf_addf(w->r->out, "$TTL %u\n", ttl_s);
    }
    w->owner = owner;
    w->cut = true;
}

/* True: it is to be copied as it stands. */
static bool directive(struct walk *w, struct file *f, struct place at)
{
    const char *word = w->words[0];

    if (w->count > 1 && strcasecmp(word, "$INCLUDE") == 0) {
        include(w, f, at);
        return false;
    }
    if (w->count == 2 && strcasecmp(word, "$ORIGIN") == 0) {
        if (w->r->source == IMPORT_POWERDNS && !same(w->words[1], "@"))
            f->origin = "."; /* there it is absolute also without a final dot */
        f->origin = domain(w, f, at, w->words[1]);
        gtm_buf_addf(w->r->out, "$ORIGIN %s\n", f->origin);
        return false;
    }
    if (w->count == 2 && strcasecmp(word, "$TTL") == 0 &&
        import__seconds(w->words[1], &w->r->ttl_s)) {
        w->has_default = true;
        return true;
    }
    if (strcasecmp(word, "$ORIGIN") == 0) {
        import__say(w->d, IMPORT_ERROR, at, "$ORIGIN needs one name");
        return false;
    }
    if (strcasecmp(word, "$GENERATE") != 0) {
        import__say(w->d, IMPORT_HAND, at,
                    "%.40s is not understood, and is left out: check the records that follow it",
                    word);
        return false;
    }
    const struct entry *entry = import__entry(
        w->d, ENTRY_RECORD, at, import__textf(w->d, "$GENERATE in %s", f->origin), NULL);
    import__mark(w->r->out, entry);
    return entry != NULL;
}

static unsigned within(unsigned value, unsigned least, unsigned most)
{
    return value < least ? least : value > most ? most : value;
}

static void add_strings(struct gtm_buf *out, const char *word)
{
    bool quoted = word[0] == '"';
    const char *end = word + strlen(word) - quoted;
    size_t bytes = 0;

    gtm_buf_addc(out, '"');
    for (const char *p = word + quoted; p < end; bytes++) {
        size_t n = *p != '\\' ? 1 : isdigit((unsigned char)p[1]) ? 4 : 2;
        n = n < (size_t)(end - p) ? n : (size_t)(end - p);
        if (bytes > 0 && bytes % STRING_BYTES == 0)
            gtm_buf_adds(out, "\" \"");
        if (*p == '\n')
            gtm_buf_adds(out, "\\010");
        else if (*p == '"')
            gtm_buf_adds(out, "\\\"");
        else
            gtm_buf_add(out, p, n);
        p += n;
    }
    gtm_buf_addc(out, '"');
}

/* Does to a record what gdnsd does when it loads it. True: it has changed. */
static bool as_gdnsd(struct walk *w, const struct file *f, struct record *rec)
{
    const struct zone_reader *r = w->r;
    unsigned was_s = rec->ttl_s, negative_s;
    bool changed = false, text = same(rec->type, "TXT");

    rec->ttl_s = within(rec->ttl_s, r->min_ttl_s, r->max_ttl_s);
    rec->min_ttl_s = within(rec->min_ttl_s, r->min_ttl_s, rec->ttl_s);
    for (size_t i = 0; i < rec->count; i++) {
        const char *word = text ? rec->words[i] : expand(w, f, rec->words[i]);
        changed |= word != rec->words[i] ||
                   (text && (strlen(word) > STRING_BYTES || strchr(word, '\n') != NULL));
        rec->words[i] = word;
    }
    if (same(rec->type, "SOA") && rec->count == 7 && import__seconds(rec->words[6], &negative_s)) {
        rec->ttl_s = within(negative_s < rec->ttl_s ? negative_s : rec->ttl_s, r->min_ttl_s,
                            r->max_negative_ttl_s);
        rec->words[6] = import__textf(w->d, "%u", rec->ttl_s);
        changed |= negative_s != rec->ttl_s;
    }
    return changed || rec->ttl_s != was_s;
}

/* The words from `first` on, with the blanks between them. */
static const char *unquoted_text(struct walk *w, const struct file *f, size_t first)
{
    struct gtm_buf *out = w->d->scratch;

    /* pdnsutil list-zone, known by its origin and its tabs, prints no comments: a ';' is text. */
    if (same(f->origin, ".") && w->starts[first][-1] == '\t')
        return import__copy(w->d, w->starts[first], strcspn(w->starts[first], "\n"));
    gtm_buf_clear(out);
    for (size_t i = first; i < w->count; i++) {
        const char *end = w->starts[i] + strlen(w->words[i]);
        size_t blanks = strspn(end, " \t");
        gtm_buf_adds(out, w->words[i]);
        if (i + 1 < w->count && end + blanks == w->starts[i + 1])
            gtm_buf_add(out, end, blanks);
        else if (i + 1 < w->count)
            gtm_buf_addc(out, ' ');
    }
    return import__copy(w->d, import__str(w->d, out), out->len);
}

/* PowerDNS splits long strings, and takes a TXT without quotes as one string. True: the record is
 * to be written again. */
static bool as_powerdns(struct walk *w, const struct file *f, struct record *rec)
{
    bool changed = same(rec->type, "TXT") && rec->words[0][0] != '"' && !same(rec->words[0], "\\#");

    if (changed) {
        rec->words[0] = unquoted_text(w, f, w->count - rec->count);
        rec->count = 1;
    }
    for (size_t i = 0; i < rec->count && import__among(rec->type, "TXT SPF"); i++)
        changed |= strlen(rec->words[i]) > STRING_BYTES;
    return changed;
}

/* TTL, class and type, from word i on. */
static bool read_head(struct walk *w, size_t i, struct record *rec)
{
    bool has_ttl = false, has_min = false;

    for (; i < w->count; i++) {
        const char *word = w->words[i];
        size_t len = w->r->source == IMPORT_GDNSD ? strcspn(word, "/") : strlen(word);
        if (!has_ttl && isdigit((unsigned char)word[0])) {
            has_ttl = true;
            has_min = word[len] != 0;
            if (!import__seconds(import__copy(w->d, word, len), &rec->ttl_s) ||
                (has_min && !import__seconds(word + len + 1, &rec->min_ttl_s)))
                return false;
        } else if (strcasecmp(word, "IN") != 0) {
            break;
        }
    }
    if (i + 1 >= w->count)
        return false;
    const char *type = import__upper(w->d, w->words[i]);
    rec->type = type;
    rec->words = w->words + i + 1;
    rec->count = w->count - i - 1;
    if (!has_ttl && !w->has_default && w->r->source == IMPORT_BIND && same(type, "SOA") &&
        import__seconds(rec->words[rec->count - 1], &rec->ttl_s)) {
        gtm_buf_addf(w->r->out, "$TTL %u\n", rec->ttl_s); /* BIND takes the SOA's minimum */
        w->r->ttl_s = rec->ttl_s;
        w->has_default = true;
    }
    w->r->ttl_s = w->has_default ? w->r->ttl_s : rec->ttl_s;
    rec->min_ttl_s = has_min ? rec->min_ttl_s : rec->ttl_s / 2;
    return true;
}

static void add_record(struct walk *w, const struct record *rec, bool comment)
{
    struct gtm_buf *out = w->r->out;

    gtm_buf_addf(out, "%s%s %u IN %s", comment ? "; " : "", rec->owner, rec->ttl_s, rec->type);
    for (size_t i = 0; i < rec->count; i++) {
        gtm_buf_addc(out, ' ');
        if (comment)
            gtm_buf_adds(out, import__printable(w->d, rec->words[i]));
        else if (import__among(rec->type, "TXT SPF") && w->r->source != IMPORT_BIND &&
                 !same(rec->words[0], "\\#"))
            add_strings(out, rec->words[i]);
        else
            gtm_buf_adds(out, rec->words[i]);
    }
    gtm_buf_addc(out, '\n');
}

/* Below the top of a zone, keys are ordinary data (RFC 9615). */
static bool is_of_signer(const struct zone_reader *r, const struct record *rec)
{
    return import__among(rec->type, "RRSIG NSEC NSEC3") ||
           ((r->zone == NULL || same(rec->owner, r->zone)) &&
            import__among(rec->type, "NSEC3PARAM DNSKEY CDS CDNSKEY TYPE65534"));
}

/* False: the validator has refused it. */
static bool admit(struct walk *w, const struct record *rec)
{
    const struct entry *entry = import__entry(
        w->d, ENTRY_RECORD, rec->at, import__textf(w->d, "%s %s", rec->owner, rec->type), NULL);

    import__mark(w->r->out, entry);
    if (same(rec->type, "DS") && !same(rec->owner, w->r->zone))
        import__secured(w->d, rec->owner, rec->at);
    return entry != NULL;
}

/* True: it is to be copied as it stands. */
static bool record(struct walk *w, struct file *f, struct place at, bool has_owner)
{
    struct zone_reader *r = w->r;
    struct record rec = {.at = at, .origin = f->origin, .ttl_s = r->ttl_s};
    bool anew = w->cut && (!has_owner || !w->has_default);

    if (has_owner)
        w->owner = import__domain(w->d, expand(w, f, w->words[0]), f->origin);
    rec.owner = w->owner;
    w->cut = true;
    if (r->source == IMPORT_POWERDNS && r->zone == NULL && same(w->words[0], "domains:")) {
        import__say(w->d, IMPORT_ERROR, at,
                    "the YAML of PowerDNS's geoip backend is not imported: write its records into "
                    "a zone file, and its services as policies with 'steer: geo'");
        return false;
    }
    if (rec.owner == NULL || !read_head(w, has_owner, &rec)) {
        import__say(w->d, IMPORT_LOST, at, "this line is left out: %s",
                    rec.owner == NULL ? "its owner is not a domain name"
                                      : "expected a record: NAME [TTL] [IN] TYPE DATA");
        return false;
    }
    if (r->source == IMPORT_POWERDNS)
        anew |= as_powerdns(w, f, &rec);
    if (r->source == IMPORT_GDNSD)
        anew |= as_gdnsd(w, f, &rec) || (has_owner && expand(w, f, w->words[0]) != w->words[0]);
    if (r->zone == NULL && same(rec.type, "SOA"))
        r->zone = rec.owner;
    if (is_of_signer(r, &rec)) {
        r->signed_at = r->signed_at.file != NULL ? r->signed_at : at;
        return false;
    }
    bool outside = r->zone != NULL && import__relative(w->d, rec.owner, r->zone) == NULL;
    if (outside)
        import__say(w->d, IMPORT_NOTE, at, "%s is outside of its zone, and left out", rec.owner);
    w->cut = outside || (r->take != NULL && r->take(w->d, r->ctx, &rec)) || !admit(w, &rec);
    if (w->cut || anew)
        add_record(w, &rec, w->cut);
    return !w->cut && !anew;
}

static void walk_file(struct walk *w, struct place from, const char *path, const char *origin,
                      unsigned depth)
{
    if (depth > IMPORT_DEPTH_MAX) {
        import__say(w->d, IMPORT_ERROR, from, "%s includes itself, or includes nest too deep",
                    path);
        return;
    }
    struct file f = {import__file(w->d, from, path), origin, origin, {path, 1}, depth};
    while (f.p != NULL && *f.p != 0 && !import__failed(w->d)) {
        const char *start = f.p;
        struct place at = f.at;
        const char *wrong = read_entry(w, &f);
        if (wrong != NULL) {
            import__say(w->d, IMPORT_ERROR, at, "%s", wrong);
            return;
        }
        if (w->count == 0 || *start == '$')
            import__mark(w->r->out, NULL);
        if (w->count > 0 && !(*start == '$' ? directive(w, &f, at)
                                            : record(w, &f, at, *start != ' ' && *start != '\t')))
            continue;
        gtm_buf_add(w->r->out, start, (size_t)(f.p - start));
        if (f.p[-1] != '\n')
            gtm_buf_addc(w->r->out, '\n');
    }
}

void import__zone_text(struct draft *d, struct zone_reader *reader, struct place from,
                       const char *path, const char *origin)
{
    struct walk w = {.d = d, .r = reader, .owner = origin, .cut = true};

    reader->out = import__buf(d);
    gtm_buf_addf(reader->out, "$ORIGIN %s\n", origin);
    w.has_default = reader->source == IMPORT_GDNSD;
    if (w.has_default)
        gtm_buf_addf(reader->out, "$TTL %u\n", reader->ttl_s);
    walk_file(&w, from, path, origin, 0);
}
