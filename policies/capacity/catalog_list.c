/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads one price list: finds its heading, recognises its columns, and converts each row to hourly
 * prices. See catalog_int.h.
 */
#include "policies/capacity/catalog_int.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define TYPE_NAMES   "api_name|instance_type|type"
#define FAIL(p, ...) CATALOG_FAIL((p)->list, __VA_ARGS__)
/* An error in one row, which an import skips. */
#define ROW_ERROR(p, ...) \
    gtm_error_at((p)->list->err, GTM_EINVAL, (p)->csv->file, (p)->csv->line, 0, __VA_ARGS__)
#define REPORT(p, severity, line, ...)                                                        \
    ((p)->catalog->diags                                                                      \
         ? gtm_diags_add((p)->catalog->diags, severity, (p)->csv->file, line, 0, __VA_ARGS__) \
         : (void)0)

static const struct {
    const char *names; /* the first is ours */
    enum gtm_csv_measure measure;
    double min, max;
} figures[POLICY_CATALOG_FIGURES] = {
    {"vcpu|vcpus", GTM_CSV_VCPU, 0.001, 1e6},
    {"memory_gib|memory|memory_mib|instance_memory", GTM_CSV_GIB, 0.001, 1e9},
    {"interrupted_pct|interrupt_max_pct_per_month|linux_spot_interrupt_frequency|"
     "frequency_of_interruption|interrupt_range",
     GTM_CSV_PERCENT, 0, 100},
    {"reserved|usd_reserved_per_hour|linux_reserved_cost|reserved_price", GTM_CSV_MONEY, 1e-6, 1e5},
    {"spot|usd_spot_avg_per_hour|usd_spot_per_hour|spot_price|linux_spot_average_cost|"
     "linux_spot_maximum_cost|linux_spot_minimum_cost",
     GTM_CSV_MONEY, 1e-6, 1e5},
    {"on_demand|usd_ondemand_per_hour|on_demand_price|price|linux_on_demand_cost", GTM_CSV_MONEY,
     1e-6, 1e5},
};

/* A row of AWS's offer file counts if it has this in each of these columns that are there: shared
 * hosts, by the hour; reserved for a year, with nothing paid in advance. */
static const struct {
    const char *names, *value;
    bool if_reserved;
} plain_offer[] = {
    {"tenancy", "Shared", false},
    {"pre_installed_s/w", "NA", false},
    {"capacity_status", "Used", false},
    {"market_option", "ondemand", false},
    {"unit", "Hrs", false},
    {"lease_contract_length", "1yr", true},
    {"purchase_option", "No Upfront", true},
    {"offering_class", "standard", true},
};
#define PLAIN (sizeof(plain_offer) / sizeof(plain_offer[0]))

/* A list with one column of prices says in other fields what each price is for. Those columns have
 * all kinds of names, so the fields are recognised by their values. */
#define MARKET_NAMES                                                                               \
    "term_type|market_option|market|market_type|pricing_model|price_type|capacity_type|lifecycle|" \
    "purchase_type|purchase_option"
#define PERIODS "day|daily|month|monthly|year|yearly"
#define OTHER_TERMS \
    "savings_plan|capacity_block|3yr|3_years|all_upfront|partial_upfront|convertible"
#define OTHER_PRODUCTS \
    "windows|rhel|suse|sql_web|sql_std|sql_ent|dedicated" /* tried in this order */
static const char *const markets[POLICY_CATALOG_FIGURES] = {
    [POLICY_CATALOG_RESERVED] = "reserved|reserved_instance|no_upfront",
    [POLICY_CATALOG_SPOT] = "spot|spot_instance|preemptible|low_priority",
    [POLICY_CATALOG_ON_DEMAND] = "on_demand|consumption|pay_as_you_go|regular|normal|standard",
};

struct parse {
    struct catalog_list *list;
    struct policy_catalog *catalog; /* the list's */
    struct gtm_csv *csv;            /* the list's */
    size_t columns, rows, bad_rows, not_linux, other_offers;
    size_t shortest_last; /* the length of the shortest last field so far */
    int region, zone, time, type, os, arch, processor, term, currency, unit, market, category;
    int single; /* the figure as which a sole column "price" is read, or -1 */
    int figure[POLICY_CATALOG_FIGURES], plain[PLAIN];
    struct gtm_csv_unit of_column[POLICY_CATALOG_FIGURES];
    char own_currency[POLICY_CATALOG_CURRENCY]; /* that gtm's own form states */
    bool from_cli, from_site;                   /* the AWS CLI; ec2instances.info */
    bool priced, ends_in_price, guess_reported;
};

static const char *cell(const struct parse *p, int column)
{
    return gtm_csv_field(p->csv, column);
}

/* ---- the heading ---- */

static bool is_own_format(const struct parse *p)
{
    const struct gtm_text *t = &p->csv->text;
    return t->len >= strlen(CATALOG_TITLE) &&
           !memcmp(t->data, CATALOG_TITLE, strlen(CATALOG_TITLE));
}

/* It is in a comment, which older versions pass over. */
static void read_own_currency(struct parse *p)
{
    const char *text = p->csv->text.data, *end = text + p->csv->text.len;
    const char *at = memmem(text, p->csv->text.len, CATALOG_CURRENCY, strlen(CATALOG_CURRENCY));
    at = at ? at + strlen(CATALOG_CURRENCY) : end;
    for (size_t n = 0; n + 1 < POLICY_CATALOG_CURRENCY && at < end && isalpha((unsigned char)*at);)
        p->own_currency[n++] = *at++;
}

static bool find_figures(struct parse *p)
{
    bool any = false;
    /* A price by zone and time is a spot price, whatever its column is called. */
    bool only_spot = p->zone >= 0 && p->time >= 0 && gtm_csv_column(p->csv, "price") >= 0 &&
                     gtm_csv_column(p->csv, figures[POLICY_CATALOG_SPOT].names) < 0;
    for (int f = 0; f < POLICY_CATALOG_FIGURES; f++) {
        bool price = f >= POLICY_CATALOG_RESERVED;
        const char *names = !price                     ? figures[f].names
                            : p->term >= 0             ? "price_per_unit"
                            : !only_spot               ? figures[f].names
                            : f == POLICY_CATALOG_SPOT ? "price"
                                                       : "";
        p->figure[f] = gtm_csv_column_unit(p->csv, names, &p->of_column[f]);
        if (p->figure[f] < 0)
            continue;
        if (strncasecmp(cell(p, p->figure[f]), "usd", 3) == 0)
            p->of_column[f].currency = "USD";
        if (p->figure[f] == gtm_csv_column(p->csv, "memory_mib"))
            p->of_column[f].scale = 1.0 / 1024; /* also as "MemoryMiB" */
        p->ends_in_price |= price && p->figure[f] == (int)p->columns - 1;
        p->priced |= price;
        any = true;
    }
    struct gtm_csv_unit unit;
    int single = only_spot ? POLICY_CATALOG_SPOT : POLICY_CATALOG_ON_DEMAND;
    bool sole = p->figure[single] >= 0 &&
                p->figure[single] == gtm_csv_column_unit(p->csv, "price", &unit) &&
                p->figure[POLICY_CATALOG_RESERVED] < 0 &&
                (only_spot || p->figure[POLICY_CATALOG_SPOT] < 0);
    p->single = sole ? single : -1;
    return any;
}

static void warn_about_columns(const struct parse *p)
{
    for (int i = 0; i < (int)p->columns && p->term < 0; i++) {
        const char *name = cell(p, i);
        bool used = p->single >= 0 && i == p->market;
        for (int f = 0; f < POLICY_CATALOG_FIGURES; f++)
            used |= p->figure[f] == i;
        if (used && strcasestr(name, "minimum"))
            REPORT(
                p, GTM_SEV_WARNING, p->csv->line,
                "the spot prices are those of the cheapest zone; for the mean, export the column "
                "Linux Spot Average cost");
        else if (!used && !p->from_site &&
                 (strcasestr(name, "price") || strcasestr(name, "cost") ||
                  strcasestr(name, "spot") || strcasestr(name, "reserved")))
            REPORT(
                p, GTM_SEV_WARNING, p->csv->line,
                "the column \"%.60s\" is left out: to use it, call it on_demand, spot or reserved",
                name);
    }
}

static bool needs_region(const struct parse *p)
{
    return p->priced && p->region < 0 && p->zone < 0;
}

static int read_heading(struct parse *p)
{
    struct gtm_csv *csv = p->csv;
    p->priced = p->ends_in_price = false;
    p->columns = csv->count;
    while (p->columns > 1 && !csv->field[p->columns - 1][0])
        p->columns--;
    p->from_site = gtm_csv_column(csv, "api_name") >= 0;
    p->type = gtm_csv_column(csv, TYPE_NAMES);
    p->term = gtm_csv_column_unit(csv, "price_per_unit", &(struct gtm_csv_unit){0}) >= 0
                  ? gtm_csv_column(csv, "term_type")
                  : -1;
    p->market = gtm_csv_column(csv, MARKET_NAMES);
    /* In this column, "dedicated" describes the cores of an ordinary type. */
    p->category = gtm_csv_column(csv, "cpu_type|class|category");
    p->region = gtm_csv_column(csv, "region_code|region");
    p->zone = p->term < 0 ? gtm_csv_column(csv, "availability_zone|zone|az") : -1;
    p->time = p->term < 0 ? gtm_csv_column(csv, "timestamp|time|datetime|date") : -1;
    p->unit = p->term < 0 ? gtm_csv_column(csv, "unit|unit_of_measure") : -1;
    p->os = gtm_csv_column(csv, "operating_system|os|product_description");
    p->arch = gtm_csv_column(csv, "arch");
    p->processor = gtm_csv_column(csv, "physical_processor");
    p->currency = gtm_csv_column(csv, "currency|currency_code");
    for (size_t i = 0; i < PLAIN; i++)
        p->plain[i] = p->term >= 0 ? gtm_csv_column(csv, plain_offer[i].names) : -1;
    if (!find_figures(p))
        return FAIL(p, "no column of prices: expected on_demand, spot or reserved");
    if (needs_region(p) && p->catalog->regions_count == 0)
        return FAIL(p, "the list does not say which region its prices are for: add a column "
                       "region, or run gtmctl fleet catalog import REGION=FILE");
    if (needs_region(p) && p->catalog->regions_count > 1)
        REPORT(p, GTM_SEV_WARNING, csv->line,
               "the list names no region, so all %zu regions get its prices. For their own prices, "
               "give a list for each as REGION=FILE",
               p->catalog->regions_count);
    p->list->history |= p->figure[POLICY_CATALOG_SPOT] >= 0 && (p->zone >= 0 || p->time >= 0);
    warn_about_columns(p);
    return GTM_OK;
}

static int find_heading(struct parse *p)
{
    struct gtm_csv *csv = p->csv;
    int rc = gtm_csv_is_json(csv) ? 0 : gtm_csv_heading(csv, TYPE_NAMES, p->list->err);
    p->from_cli = rc == 0 && catalog__spot_heading(p->list);
    if (rc <= 0 && !p->from_cli)
        return rc < 0 ? rc
                      : FAIL(p, "no price list: expected CSV with a heading such as "
                                "region,type,on_demand,spot, or a spot price history with zones, "
                                "types and prices");
    return read_heading(p);
}

/* ---- figures ---- */

/* AWS gives interruptions as classes, whose upper end counts: "<5%", "5-10%", ">20%". */
static const char *upper_end(const char *field)
{
    const char *behind = field + strspn(field, "0123456789% ");
    if (*field == '>')
        return "100";
    if (*field == '<' || (behind > field && *behind == '-'))
        return behind + 1;
    return behind > field && strncmp(behind, "–", 3) == 0 ? behind + 3 : field;
}

static int set_currency(struct parse *p, const char *text)
{
    struct gtm_csv_unit unit;
    char *known = p->catalog->currency;
    if (!text || !*text || strcasecmp(text, known) == 0)
        return GTM_OK;
    const char *code = gtm_csv_unit_parse(text, &unit) && unit.currency ? unit.currency : text;
    if (strlen(code) != 3 || strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != 3)
        return ROW_ERROR(p, "the currency is unknown: write its code, such as USD");
    if (*known && strcmp(known, code) != 0)
        return FAIL(p,
                    "this price is in %s, and earlier ones are in %s: convert them to one "
                    "currency, or choose regions with --regions",
                    code, known);
    memcpy(known, code, POLICY_CATALOG_CURRENCY);
    return GTM_OK;
}

/* Makes it the price of one instance and hour. */
static int convert_price(struct parse *p, const struct policy_catalog_row *row,
                         const struct gtm_csv_unit *unit, double *value)
{
    if (unit->per_s > 0)
        *value *= 3600 / unit->per_s;
    if (!unit->per_size)
        return GTM_OK;
    bool vcpu = unit->per_size == GTM_CSV_VCPU;
    double size = row->figure[vcpu ? POLICY_CATALOG_VCPU : POLICY_CATALOG_MEMORY_GIB];
    *value *= size;
    return size > 0
               ? GTM_OK
               : ROW_ERROR(p,
                           "the price of %s is for each %s, and the row does not say how many it "
                           "has: export the price of an instance",
                           row->type, vcpu ? "vCPU" : "GiB");
}

/* Returns what is wrong with it, or NULL. */
static const char *read_amount(struct parse *p, int f, double *ret, struct gtm_csv_unit *unit)
{
    char *field = p->csv->field[p->figure[f]], *remark = strstr(field, "vCPUs"), per[48];
    struct gtm_csv_unit of_row = {0};
    int period = p->unit < 0 && f == p->single ? gtm_csv_column(p->csv, PERIODS) : p->unit;
    if (f == POLICY_CATALOG_VCPU && remark)
        *remark = '\0'; /* "2 vCPUs for a 1h 12m burst" */
    if (!gtm_csv_amount(p->csv, f == POLICY_CATALOG_INTERRUPTED ? upper_end(field) : field, ret,
                        unit) &&
        !(p->csv->two_ways && unit->measure == GTM_CSV_GIB)) /* AWS writes "1,952 GiB" */
        return p->csv->two_ways ? "can be read in two ways: write it without a mark of thousands"
                                : "is no number, or has an unknown unit";
    if (f >= POLICY_CATALOG_RESERVED && !gtm_csv_unit_parse(cell(p, period), &of_row)) {
        snprintf(per, sizeof(per), "per %.40s", cell(p, period));
        if (!gtm_csv_unit_parse(per, &of_row))
            return "has an unknown unit: write hour or month";
    }
    gtm_csv_unit_inherit(unit, &of_row);
    gtm_csv_unit_inherit(unit, &p->of_column[f]);
    if ((unit->measure && unit->measure != figures[f].measure) ||
        (unit->per_size && f < POLICY_CATALOG_RESERVED))
        return "has the unit of something else";
    if (p->csv->guessed && !p->guess_reported && !is_own_format(p))
        REPORT(p, GTM_SEV_WARNING, p->csv->line,
               "\"%.40s\" is read as %g. If the points in this list mark thousands, remove them",
               field, *ret);
    p->guess_reported |= p->csv->guessed;
    *ret *= unit->scale > 0 ? unit->scale : 1;
    return NULL;
}

static int read_figure(struct parse *p, int f, bool wanted, struct policy_catalog_row *row)
{
    struct gtm_csv_unit unit;
    bool price = f >= POLICY_CATALOG_RESERVED;
    double value = 0;
    if (gtm_csv_is_missing(cell(p, p->figure[f])) && strcasecmp(cell(p, p->figure[f]), "nan") != 0)
        return GTM_OK;
    const char *wrong = read_amount(p, f, &value, &unit);
    int rc = !wrong && price ? convert_price(p, row, &unit, &value) : GTM_OK;
    if (rc != GTM_OK)
        return rc;
    if (wrong || (value != 0 && value < figures[f].min) || value > figures[f].max)
        return ROW_ERROR(p, "%.*s of %s %s", (int)strcspn(figures[f].names, "|"), figures[f].names,
                         row->type, wrong ? wrong : "is out of range");
    if (value == 0 && price) {
        p->catalog->zeros += wanted;
        return !wanted || p->catalog->skip_zero || p->from_site
                   ? GTM_OK
                   : FAIL(p,
                          "%s in %s has a price of 0, which would win every plan; leave the "
                          "field empty if it is not for sale",
                          row->type, row->region);
    }
    if (value > 0 || figures[f].min == 0)
        row->figure[f] = value;
    const char *stated[] = {unit.currency, cell(p, p->currency), p->own_currency,
                            !p->from_cli                     ? NULL
                            : strncmp(row->region, "cn-", 3) ? "USD"
                                                             : "CNY"};
    for (size_t i = 0; i < sizeof(stated) / sizeof(stated[0]) && price && wanted && !rc; i++)
        rc = set_currency(p, stated[i]);
    return rc;
}

/* ---- rows ---- */

/* Names go into files, labels and terminals: nothing but what a name of ours may hold. */
static int read_name(struct parse *p, const char *name, const char *what, char *out,
                     size_t out_bytes)
{
    size_t len = strlen(name);
    bool good = len < out_bytes && isalnum((unsigned char)name[0]);
    for (size_t i = 0; good && i <= len; i++) {
        good = isalnum((unsigned char)name[i]) || strchr("._-", name[i]);
        out[i] = (char)tolower((unsigned char)name[i]);
    }
    return good ? GTM_OK
                : ROW_ERROR(p, "the %s is no name of up to %zu letters, digits, '.', '_' and '-'",
                            what, out_bytes - 1);
}

static int read_place(struct parse *p, const char *given, struct policy_catalog_row *row)
{
    const char *zone = cell(p, p->zone);
    for (const char *c = zone; *c; c++)
        row->zone = row->zone * 131 + (unsigned char)*c;
    if (p->time >= 0 && !gtm_csv_time(cell(p, p->time), &row->at_ms))
        row->at_ms = 0; /* an error only if another price of that zone differs */
    if (given || p->region >= 0)
        return read_name(p, given ? given : cell(p, p->region), "region", row->region,
                         sizeof(row->region));
    if (p->zone < 0)
        return GTM_OK;
    size_t len = catalog__zone_region(zone);
    int rc =
        len ? read_name(p, zone, "zone", row->region, sizeof(row->region))
            : ROW_ERROR(p, "the zone does not show its region as us-east-1a does: add a column "
                           "region");
    if (rc == GTM_OK)
        row->region[len] = '\0';
    return rc;
}

/* ec2instances.info writes "64-bit" for ARM as well, or a list such as "i386, x86_64". Without the
 * processor only AWS's naming tells: a1, or a "g" after the generation, as in m6g. */
static int read_arch(struct parse *p, struct policy_catalog_row *row)
{
    const char *processor = cell(p, p->processor), *generation = strpbrk(row->type, "0123456789");
    bool arm = strstr(processor, "Graviton") || strstr(processor, "Apple");
    if (*cell(p, p->arch) && !p->from_site)
        return read_name(p, cell(p, p->arch), "architecture", row->arch, sizeof(row->arch));
    if (p->from_site)
        arm |= strstr(cell(p, p->arch), "arm64") || strncmp(row->type, "a1.", 3) == 0 ||
               (generation && generation[1] == 'g');
    if (*processor || arm || (p->from_site && strncmp(row->type, "mac", 3) != 0))
        snprintf(row->arch, sizeof(row->arch), "%s", arm ? "arm64" : "x86_64");
    return GTM_OK;
}

/* region: for a list that names none, else NULL. */
static int read_offer(struct parse *p, const char *region, int market)
{
    struct policy_catalog_row row = {.line = p->csv->line};
    int rc = read_name(p, cell(p, p->type), "type", row.type, sizeof(row.type));
    if (rc == GTM_OK)
        rc = read_place(p, region, &row);
    if (rc == GTM_OK)
        rc = read_arch(p, &row);
    bool wanted = !p->catalog->wanted || p->catalog->wanted(p->catalog->ctx, row.region, row.type);
    for (int f = 0; f < POLICY_CATALOG_FIGURES && rc == GTM_OK; f++) {
        row.figure[f] = -1;
        if (p->term < 0 || f < POLICY_CATALOG_RESERVED || f == market)
            rc = read_figure(p, f, wanted, &row);
    }
    if (p->single >= 0 && market != p->single) {
        row.figure[market] = row.figure[p->single];
        row.figure[p->single] = -1;
        p->list->history |= market == POLICY_CATALOG_SPOT && (p->zone >= 0 || p->time >= 0);
    }
    return rc == GTM_OK && wanted ? catalog__add_row(p->list, &row) : rc;
}

/* Many programs end the last row without a newline. Then only a short last field shows a cut. */
static int check_row_width(struct parse *p)
{
    const struct gtm_csv *csv = p->csv;
    const char *field = cell(p, (int)p->columns - 1);
    size_t last = strlen(field);
    if (csv->count < p->columns)
        return gtm_error_at(p->list->err, csv->at < csv->text.len ? GTM_EINVAL : GTM_EPARSE,
                            csv->file, csv->line, 0,
                            "%zu fields, where the heading has %zu: was the file cut off?",
                            csv->count, p->columns);
    for (size_t i = p->columns; i < csv->count; i++)
        if (csv->field[i][0])
            return ROW_ERROR(p,
                             "more fields than the heading has: a decimal comma needs quotes, or "
                             "semicolons between the fields");
    if (!csv->ended && p->ends_in_price && p->rows > 0 && last < p->shortest_last &&
        !(last > 0 && isalpha((unsigned char)field[last - 1])))
        return FAIL(p, "the file seems cut off in its last price; if it is whole, end the line");
    p->shortest_last = p->rows == 0 || last < p->shortest_last ? last : p->shortest_last;
    return GTM_OK;
}

/* Returns which price the row has, if it has only one; or -1 for an offer that gtm does not use. */
static int row_market(const struct parse *p)
{
    bool reserved = strcasecmp(cell(p, p->term), "Reserved") == 0;
    for (size_t i = 0; i < PLAIN; i++)
        if (p->plain[i] >= 0 && (reserved || !plain_offer[i].if_reserved) &&
            strcasecmp(cell(p, p->plain[i]), plain_offer[i].value) != 0)
            return -1;
    int product =
        p->priced && !p->from_site && !p->from_cli ? gtm_csv_column(p->csv, OTHER_PRODUCTS) : -1;
    bool cores = product == p->category && strcasecmp(cell(p, product), "dedicated") == 0;
    if (product >= 0 && product != p->type && product != p->region && !cores)
        return -1;
    if (p->single < 0 && p->term < 0)
        return POLICY_CATALOG_ON_DEMAND;
    if (gtm_csv_column(p->csv, OTHER_TERMS) >= 0)
        return -1;
    for (int f = POLICY_CATALOG_RESERVED; f < POLICY_CATALOG_FIGURES; f++) {
        /* Words such as "standard" mean on demand only in the market's own column. */
        int column = gtm_csv_column(p->csv, markets[f]);
        if (column >= 0 && column != p->type &&
            (f != POLICY_CATALOG_ON_DEMAND || column == p->market))
            return f;
    }
    return *cell(p, p->market) ? -1 : p->single;
}

static int read_row(struct parse *p)
{
    const char *os = cell(p, p->os);
    int rc = check_row_width(p);
    p->rows++;
    if (rc != GTM_OK)
        return rc;
    if (p->os >= 0 && strcasecmp(os, "Linux") != 0 && strncasecmp(os, "Linux/UNIX", 10) != 0) {
        p->not_linux++;
        return GTM_OK;
    }
    int market = row_market(p);
    if (market < 0) {
        p->other_offers++;
        return GTM_OK;
    }
    if (!needs_region(p))
        return read_offer(p, NULL, market);
    for (size_t r = 0; r < p->catalog->regions_count && rc == GTM_OK; r++)
        rc = read_offer(p, p->catalog->regions[r], market);
    return rc;
}

/* A cut between two rows shows only in our own form, which has a last line. */
static int check_end(struct parse *p)
{
    const struct gtm_text *t = &p->csv->text;
    p->csv->line = p->csv->next_line - 1;
    if (is_own_format(p) && !memmem(t->data, t->len, "\n" CATALOG_END, strlen(CATALOG_END) + 1))
        return FAIL(p, "the last line, '" CATALOG_END "', is missing: was the file cut off?");
    if (p->bad_rows * 2 > p->rows - p->not_linux)
        return FAIL(p, "most rows of the list cannot be read: correct them");
    if (p->not_linux > 0)
        REPORT(p, GTM_SEV_NOTE, 0, "rows that are not for Linux are left out: %zu of %zu",
               p->not_linux, p->rows);
    if (p->other_offers > 0)
        REPORT(
            p, GTM_SEV_NOTE, 0,
            "rows for other terms, dedicated hosts or licensed software are left out: %zu of %zu",
            p->other_offers, p->rows);
    if (p->list->history)
        REPORT(p, GTM_SEV_NOTE, 0,
               "a region's spot price is the mean of the latest prices of its zones");
    return p->rows > 0 ? GTM_OK : FAIL(p, "the list is empty but for its heading");
}

int catalog__read_rows(struct catalog_list *list)
{
    struct parse p = {.list = list, .catalog = list->catalog, .csv = &list->csv};
    int rc = find_heading(&p);
    if (is_own_format(&p))
        read_own_currency(&p);
    else if (rc != GTM_OK)
        return GTM_EUNSUPPORTED;
    while (rc == GTM_OK &&
           (rc = p.from_cli ? catalog__spot_next(list) : gtm_csv_next(p.csv, list->err)) == 1) {
        /* Lists that were joined have further headings, which may have other columns. */
        bool heading =
            !strchr(cell(&p, p.type), '.') && p.term < 0 && gtm_csv_column(p.csv, TYPE_NAMES) >= 0;
        rc = heading ? read_heading(&p) : read_row(&p);
        if (rc != GTM_EINVAL)
            continue;
        REPORT(&p, GTM_SEV_WARNING, p.csv->line, "the row is left out: %s", list->err->text);
        p.bad_rows++;
        rc = list->err->code = p.catalog->diags ? GTM_OK : GTM_EPARSE;
    }
    return rc == GTM_OK ? check_end(&p) : rc;
}
