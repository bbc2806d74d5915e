/* SPDX-License-Identifier: Apache-2.0
 *
 * Tables and fields. See show.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

_Static_assert(CTL_COL_NEXT < 32, "a set has a bit for each kind of column");

/* ---- cells ---- */

static void add_value(struct gtm_buf *out, const struct gtm_json *v);

/* "a, b": of objects their address, name or text; the rest of an object is for JSON. */
static void add_list(struct gtm_buf *out, const struct gtm_json *list)
{
    const char *last = "";
    if (gtm_json_count(list) == 0)
        gtm_buf_addc(out, '-');
    EACH_ITEM(e, list) {
        const struct gtm_json *shown = e;
        const char *address = gtm_json_str(e, "family", NULL) ? gtm_json_str(e, "address", "") : "";
        if (address[0] && strcmp(address, last) == 0) /* both families of a resolved endpoint */
            continue;
        last = address;
        if (e != gtm_json_first(list))
            gtm_buf_addc(out, ',');
        if (gtm_json_type(e) == GTM_JSON_OBJECT) {
            shown = gtm_json_get(e, "address");
            shown = shown != NULL ? shown : gtm_json_get(e, "name");
        }
        add_value(out, shown != NULL ? shown : e);
    }
}

static void add_value(struct gtm_buf *out, const struct gtm_json *v)
{
    double num = gtm_json_as_num(v, 0);
    char *text;

    switch (gtm_json_type(v)) {
    case GTM_JSON_NULL:
        gtm_buf_addc(out, '-');
        break;
    case GTM_JSON_BOOL:
        gtm_buf_adds(out, gtm_json_as_bool(v, false) ? "yes" : "no");
        break;
    case GTM_JSON_NUMBER:
        if (fabs(num) < 1e15 && num == floor(num))
            gtm_buf_add_i64(out, (int64_t)num);
        else
            gtm_buf_addf(out, "%.10g", num);
        break;
    case GTM_JSON_STRING:
        ctl_clean(out, gtm_json_as_str(v)[0] != 0 ? gtm_json_as_str(v) : "-");
        break;
    case GTM_JSON_ARRAY:
        add_list(out, v);
        break;
    default:
        text = gtm_json_print(v, false);
        ctl_clean(out, text != NULL ? text : "?");
        gtm_free(text);
    }
}

static void add_bytes(struct gtm_buf *out, double bytes)
{
    if (bytes < 1e6)
        gtm_buf_addf(out, "%.1f kB", bytes / 1e3);
    else
        gtm_buf_addf(out, "%.1f MB", bytes / 1e6);
}

/* "5 of 5"; "2 of 5, not by a,b, unheard c" */
static void add_seen(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *seen = gtm_json_get(item, "seen_by");
    const struct gtm_json *unseen = gtm_json_get(item, "unseen_by");
    const struct gtm_json *unheard = gtm_json_get(item, "unheard");
    size_t all = gtm_json_count(seen) + gtm_json_count(unseen) + gtm_json_count(unheard);

    if (gtm_json_type(seen) != GTM_JSON_ARRAY) {
        gtm_buf_addc(out, '-');
        return;
    }
    gtm_buf_addf(out, "%zu of %zu", gtm_json_count(seen), all);
    if (gtm_json_count(unseen) > 0) {
        gtm_buf_adds(out, ", not by ");
        add_list(out, unseen);
    }
    if (gtm_json_count(unheard) > 0) {
        gtm_buf_adds(out, ", unheard ");
        add_list(out, unheard);
    }
}

static void add_counts(struct gtm_buf *out, const struct gtm_json *counts)
{
    static const char *const words[] = {"critical", "warning"};
    bool any = false;

    for (size_t i = 0; i < 2; i++) {
        int64_t n = gtm_json_i64(counts, words[i], 0);
        if (n > 0)
            gtm_buf_addf(out, "%s%" PRId64 " %s", any ? ", " : "", n, words[i]);
        any = any || n > 0;
    }
    if (!any)
        gtm_buf_addc(out, '0');
}

static void add_regions(struct gtm_buf *out, const struct gtm_json *list)
{
    EACH_ITEM(i, list) {
        gtm_buf_adds(out, i == gtm_json_first(list) ? "" : ",");
        ctl_clean(out, gtm_json_str(i, "region", "?"));
    }
    if (gtm_json_first(list) == NULL)
        gtm_buf_addc(out, '-');
}

static const struct gtm_json *value_of(const struct ctl_column *col, const struct gtm_json *item)
{
    return col->key[0] == '/' ? gtm_json_pointer(item, col->key) : gtm_json_get(item, col->key);
}

static bool has_something(const struct ctl_column *col, const struct gtm_json *items)
{
    bool any = col->kind != CTL_COL_REGIONS && col->kind != CTL_COL_RARE;

    for (const struct gtm_json *i = gtm_json_first(items); i != NULL && !any; i = gtm_json_next(i))
        any = col->kind == CTL_COL_RARE ? value_of(col, i) != NULL
                                        : gtm_json_first(value_of(col, i)) != NULL;
    return any;
}

static void add_cell(struct gtm_buf *out, const struct ctl_column *col, const struct gtm_json *item)
{
    const struct gtm_json *v = value_of(col, item);
    char age[CTL_AGE_BYTES], key[64];

    if (col->kind == CTL_COL_SEEN) {
        add_seen(out, item);
        return;
    }
    if (col->kind == CTL_COL_OF) {
        snprintf(key, sizeof(key), "%s_serving", col->key);
        add_value(out, gtm_json_get(item, key));
        gtm_buf_addc(out, '/');
        snprintf(key, sizeof(key), "%s_total", col->key);
        add_value(out, gtm_json_get(item, key));
        return;
    }
    switch (gtm_json_type(v) == GTM_JSON_NULL ? CTL_COL_TEXT : col->kind) {
    case CTL_COL_AGE:
        gtm_buf_adds(out, ctl_age(gtm_json_as_str(v), gtm_wall_ms(gtm_clock_system()), age));
        break;
    case CTL_COL_LEFT:
        gtm_buf_adds(out, ctl_left(gtm_json_as_str(v), gtm_wall_ms(gtm_clock_system()), age));
        break;
    case CTL_COL_PERCENT:
        gtm_buf_addf(out, "%.0f %%", gtm_json_as_num(v, 0) * 100);
        break;
    case CTL_COL_MS:
        gtm_buf_addf(out, "%.1f ms", gtm_json_as_num(v, 0) * 1000);
        break;
    case CTL_COL_TOOK:
        gtm_buf_adds(out, ctl_took(gtm_json_as_num(v, -1), age));
        break;
    case CTL_COL_BYTES:
        add_bytes(out, gtm_json_as_num(v, 0));
        break;
    case CTL_COL_REGIONS:
        add_regions(out, v);
        break;
    case CTL_COL_COUNTS:
        add_counts(out, v);
        break;
    default:
        add_value(out, v);
    }
}

/* ---- the grid ---- */

#define BELOW    4  /* columns in */
#define FLOW_MIN 30 /* columns for a sentence in the row */

struct grid {
    struct gtm_buf texts; /* of all cells, each with its NUL */
    size_t *starts;       /* in texts, of rows × columns; the first row has the headings */
    size_t rows, columns;
    const struct ctl_column *shown[CTL_COLUMNS_MAX];
    size_t widths[CTL_COLUMNS_MAX];
    size_t limit;                /* columns of the terminal; 0 = none */
    bool below[CTL_COLUMNS_MAX]; /* goes below the row */
    size_t flowing;              /* the last one, folded; 0 = none */
};

static const char *cell_at(const struct grid *g, size_t row, size_t column)
{
    return g->texts.data + g->starts[row * g->columns + column];
}

/* Without an item, it adds the headings. */
static void add_row(struct grid *g, size_t row, const struct gtm_json *item)
{
    for (size_t c = 0; c < g->columns && !g->texts.failed; c++) {
        g->starts[row * g->columns + c] = g->texts.len;
        if (item != NULL)
            add_cell(&g->texts, g->shown[c], item);
        else
            gtm_buf_adds(&g->texts, g->shown[c]->heading);
        gtm_buf_addc(&g->texts, 0);
        size_t width = g->texts.failed ? 0 : ctl_width(cell_at(g, row, c));
        if (width > g->widths[c])
            g->widths[c] = width;
    }
}

/* Of what is in the row. */
static size_t row_width(const struct grid *g)
{
    size_t width = 0;

    for (size_t c = 0; c < g->columns; c++)
        width += g->below[c] ? 0 : g->widths[c] + (c > 0 ? 2 : 0);
    return width;
}

static bool fits(const struct grid *g)
{
    return g->limit == 0 || row_width(g) <= g->limit;
}

/* From the right, until it fits: columns that are not of these kinds, from the first-th on. */
static void move_below(struct grid *g, size_t first, unsigned but)
{
    for (size_t c = g->columns; c-- > first && !fits(g);)
        g->below[c] = g->below[c] || !(but & 1u << g->shown[c]->kind);
}

/* A sentence at the end of the row is folded there, when it has some room. */
static void find_flowing(struct grid *g)
{
    size_t c = g->columns - 1;

    while (c > 0 && g->below[c] && g->shown[c]->kind != CTL_COL_LINE)
        c--;
    size_t width = row_width(g);
    if (g->below[c] && width + 2 + FLOW_MIN <= g->limit) {
        g->below[c] = false;
        g->flowing = c;
        g->widths[c] = 0;
    }
}

/* Sentences go first, then what only -o wide shows, then numbers and texts, and at last health and
 * the like. The first columns say what the row is about. */
static void grid_fit(struct grid *g)
{
    const unsigned words = 1u << CTL_COL_WORD | 1u << CTL_COL_COUNTS;

    for (size_t c = 1; g->limit > 0 && c < g->columns; c++)
        g->below[c] = g->shown[c]->kind == CTL_COL_NEXT;
    if (fits(g))
        return;
    for (size_t c = 1; c < g->columns; c++)
        g->below[c] = g->shown[c]->kind >= CTL_COL_LINE;
    for (size_t c = g->columns; c-- > 1 && !fits(g);)
        g->below[c] = g->below[c] || g->shown[c]->wide;
    for (size_t first = 3; first > 0; first--) {
        move_below(g, first, words);
        move_below(g, first, 0);
    }
    find_flowing(g);
}

static void print_row(const struct ctl *ctl, struct gtm_buf *out, const struct grid *g, size_t r)
{
    size_t last = g->columns - 1, at = row_width(g);

    while (g->below[last])
        last--;
    for (size_t c = 0; c <= last; c++) {
        const char *text = cell_at(g, r, c);
        size_t width = ctl_width(text), pad = g->widths[c] > width ? g->widths[c] - width : 0;
        if (g->below[c])
            continue;
        if (g->shown[c]->right)
            ctl_add_blanks(out, pad);
        if (r > 0 && g->shown[c]->kind == CTL_COL_WORD)
            ctl_add_word(ctl, out, text);
        else if (c == g->flowing && c > 0)
            ctl_fold(out, text, &(struct ctl_fold){at, at, g->limit});
        else
            ctl_fold(out, text, &(struct ctl_fold){0, 2, last == 0 ? g->limit : 0});
        if (!g->shown[c]->right && c < last)
            ctl_add_blanks(out, pad);
        gtm_buf_adds(out, c == last ? "\n" : "  ");
    }
}

/* "region eu-west", "reason: …"; sentences that speak for themselves stay alone. */
static void add_labelled(struct gtm_buf *out, const struct ctl_column *col, const char *text)
{
    if (col->kind == CTL_COL_NEXT)
        gtm_buf_adds(out, "next: ");
    else if (col->kind != CTL_COL_LINE)
        for (const char *h = col->heading; *h != 0; h++)
            gtm_buf_addc(out, *h >= 'A' && *h <= 'Z' ? (char)(*h + 32) : *h);
    if (col->kind < CTL_COL_LINE || col->kind == CTL_COL_NOTE)
        gtm_buf_adds(out, col->kind == CTL_COL_NOTE ? ": " : " ");
    gtm_buf_adds(out, text);
}

static void end_line(struct gtm_buf *out, struct gtm_buf *line, size_t limit)
{
    if (line->len > 0) {
        gtm_buf_addf(out, "%*s", BELOW, "");
        ctl_fold(out, line->data, &(struct ctl_fold){BELOW, BELOW + 2, limit});
        gtm_buf_addc(out, '\n');
    }
    out->failed |= line->failed;
    gtm_buf_fini(line);
}

/* What has no room in the row: short ones together, sentences on lines of their own. */
static void print_below(struct gtm_buf *out, const struct grid *g, size_t r)
{
    struct gtm_buf line = {0};

    for (int sentences = 0; sentences < 2; sentences++) {
        for (size_t c = 1; c < g->columns; c++) {
            const char *text = cell_at(g, r, c);
            if (!g->below[c] || (g->shown[c]->kind >= CTL_COL_LINE) != (sentences > 0) ||
                strcmp(text, "-") == 0 ||
                (g->shown[c]->kind == CTL_COL_COUNTS && strcmp(text, "0") == 0))
                continue;
            if (line.len > 0)
                gtm_buf_adds(&line, ", ");
            add_labelled(&line, g->shown[c], text);
            if (sentences > 0)
                end_line(out, &line, g->limit);
        }
        end_line(out, &line, g->limit);
    }
}

static void grid_print(const struct ctl *ctl, struct gtm_buf *out, const struct grid *g,
                       size_t first)
{
    out->failed |= g->texts.failed;
    for (size_t r = first; r < g->rows && !out->failed; r++) {
        print_row(ctl, out, g, r);
        if (r > 0)
            print_below(out, g, r);
    }
}

static void add_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
                      const struct ctl_column *columns, size_t limit)
{
    struct grid g = {.rows = gtm_json_count(items) + 1, .limit = limit};
    size_t row = 1;

    for (size_t i = 0; columns[i].heading != NULL && g.columns < CTL_COLUMNS_MAX; i++)
        if ((!columns[i].wide || ctl->output == CTL_WIDE) && has_something(&columns[i], items))
            g.shown[g.columns++] = &columns[i];
    if (g.columns == 0)
        return;
    g.starts = gtm_calloc(g.rows * g.columns, sizeof(*g.starts));
    if (g.starts == NULL) {
        out->failed = true;
        return;
    }
    if (!ctl->no_headers)
        add_row(&g, 0, NULL);
    EACH_ITEM(item, items)
        add_row(&g, row++, item);
    grid_fit(&g);
    grid_print(ctl, out, &g, ctl->no_headers ? 1 : 0);
    gtm_buf_fini(&g.texts);
    gtm_free(g.starts);
}

void ctl_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
               const struct ctl_column *columns)
{
    add_table(ctl, out, items, columns, ctl_terminal_width());
}

void ctl_drop_unused(struct ctl_column *columns, const char *key, const struct gtm_json *items)
{
    while (strcmp(columns->key, key) != 0)
        columns++;
    EACH_ITEM(item, items)
        if (gtm_json_type(value_of(columns, item)) != GTM_JSON_NULL)
            return;
    for (; columns->heading != NULL; columns++)
        columns[0] = columns[1];
}

/* ---- fields ---- */

static bool is_objects(const struct gtm_json *v)
{
    return gtm_json_type(v) == GTM_JSON_ARRAY &&
           gtm_json_type(gtm_json_first(v)) == GTM_JSON_OBJECT;
}

struct made_column {
    char heading[64], key[80];
};

/* Columns for objects nobody described: the first one's keys; of inner objects their state. */
static void add_made_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *list,
                           unsigned indent)
{
    struct made_column made[CTL_COLUMNS_MAX];
    struct ctl_column columns[CTL_COLUMNS_MAX + 1] = {{0}};
    struct gtm_buf table = {0};
    size_t n = 0;

    for (const struct gtm_json *m = gtm_json_first(gtm_json_first(list));
         m != NULL && n < CTL_COLUMNS_MAX; m = gtm_json_next(m)) {
        bool object = gtm_json_type(m) == GTM_JSON_OBJECT;
        const char *key = gtm_json_key(m);
        if (object && gtm_json_str(m, "state", NULL) == NULL)
            continue;
        snprintf(made[n].key, sizeof(made[n].key), object ? "/%s/state" : "%s", key);
        snprintf(made[n].heading, sizeof(made[n].heading), "%s", key);
        for (char *p = made[n].heading; *p != 0; p++)
            *p = *p >= 'a' && *p <= 'z' ? (char)(*p - 32) : *p;
        bool number = gtm_json_type(m) == GTM_JSON_NUMBER;
        columns[n] = (struct ctl_column){made[n].heading, made[n].key,
                                         number ? CTL_COL_TEXT : CTL_COL_WORD, false, number};
        n++;
    }
    size_t limit = ctl_terminal_width();
    add_table(ctl, &table, list, columns, limit > 2 * indent ? limit - indent : limit);
    for (const char *p = table.data; p != NULL && *p != 0;) {
        size_t line = strcspn(p, "\n") + 1;
        gtm_buf_addf(out, "%*s", (int)indent, "");
        gtm_buf_add(out, p, line);
        p += line;
    }
    out->failed |= table.failed;
    gtm_buf_fini(&table);
}

/* Recursion: bounded by GTM_JSON_MAX_DEPTH. */
static void add_fields(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *object,
                       unsigned indent)
{
    size_t width = 0;

    EACH_ITEM(m, object)
        if (!is_objects(m) && gtm_json_type(m) != GTM_JSON_OBJECT &&
            ctl_width(gtm_json_key(m)) > width)
            width = ctl_width(gtm_json_key(m));
    EACH_ITEM(m, object) {
        const char *key = gtm_json_key(m);
        gtm_buf_addf(out, "%*s", (int)indent, "");
        ctl_clean(out, key);
        if (is_objects(m) || gtm_json_type(m) == GTM_JSON_OBJECT) {
            gtm_buf_addc(out, '\n');
            if (is_objects(m))
                add_made_table(ctl, out, m, indent + 2);
            else
                add_fields(ctl, out, m, indent + 2);
            continue;
        }
        gtm_buf_addf(out, "%*s  ", (int)(width - ctl_width(key)), "");
        struct gtm_buf value = {0};
        add_value(&value, m);
        if (ctl_colour(ctl, value.data)[0] != 0)
            ctl_add_word(ctl, out, value.data);
        else
            ctl_fold(
                out, value.data != NULL ? value.data : "-",
                &(struct ctl_fold){indent + width + 2, indent + width + 2, ctl_terminal_width()});
        gtm_buf_addc(out, '\n');
        gtm_buf_fini(&value);
    }
}

void ctl_fields(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *object)
{
    add_fields(ctl, out, object, 0);
}

/* ---- envelopes ---- */

int ctl_show_machine(const struct ctl *ctl, const struct gtm_json *root)
{
    struct gtm_buf out = {0};

    if (ctl->output == CTL_YAML) {
        ctl_yaml(&out, root, 0);
        return ctl_put(&out);
    }
    char *text = gtm_json_print(root, true);
    gtm_buf_adds(&out, text != NULL ? text : "");
    gtm_buf_addc(&out, '\n');
    out.failed |= text == NULL;
    gtm_free(text);
    return ctl_put(&out);
}

int ctl_show(const struct ctl *ctl, const struct gtm_json *root, const struct ctl_column *columns)
{
    struct gtm_buf out = {0};
    const struct gtm_json *items = gtm_json_get(root, "items");

    if (ctl_machine(ctl))
        return ctl_show_machine(ctl, root);
    if (items != NULL && columns != NULL)
        ctl_table(ctl, &out, items, columns);
    else
        ctl_fields(ctl, &out, gtm_json_get(root, "item"));
    return ctl_put(&out);
}

int ctl_show_text(const struct ctl *ctl, const struct gtm_json *root, struct gtm_buf *text)
{
    if (!ctl_machine(ctl))
        return ctl_put(text);
    gtm_buf_fini(text);
    return ctl_show_machine(ctl, root);
}

struct gtm_json *ctl_envelope(const char *kind, const struct gtm_json *like)
{
    struct gtm_json *root = gtm_json_object();

    gtm_json_add_str(root, "apiVersion", "gtm/v1");
    gtm_json_add_str(root, "kind", kind);
    if (gtm_json_get(like, "revision") != NULL)
        gtm_json_add_i64(root, "revision", gtm_json_i64(like, "revision", 0));
    return root;
}

void ctl_add_page(struct gtm_json **all, struct gtm_json *page)
{
    if (*all == NULL) {
        *all = ctl_envelope(ctl_text(page, "kind"), page);
        gtm_json_add_array(*all, "items");
    }
    gtm_json_move_items(gtm_json_get(*all, "items"), gtm_json_get(page, "items"));
}
