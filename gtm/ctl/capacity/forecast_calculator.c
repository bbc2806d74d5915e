/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast.h: the calculator.
 */
#include "gtm/ctl/capacity/forecast.h"
#include "gtm/ctl/say.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MONTHS_USUAL 12
#define NUMBER_MAX   1e18

static const struct key {
    const char *name;
    size_t offset;
    double min, max;
} keys[] = {
#define GIVEN(which) \
    (offsetof(struct ctl_forecast_args, given) + POLICY_GIVEN_##which * sizeof(double))
    {"users", GIVEN(USERS), 0, 1e12},
    {"requests_per_user", GIVEN(REQUESTS_PER_USER), 0, 1e9},
    {"growth", GIVEN(GROWTH), -0.99, 10},
    {"safety", GIVEN(SAFETY), 1, 100},
    {"node_users", GIVEN(NODE_USERS), 1, 1e12},
    {"node_requests", GIVEN(NODE_REQUESTS), 0.001, 1e12},
    {"cpu_ms", GIVEN(CPU_MS), 0, 1e9},
    {"memory", GIVEN(MEMORY_BYTES), 0, NUMBER_MAX},
    {"bandwidth", GIVEN(BITS_PER_S), 0, NUMBER_MAX},
    {"storage", GIVEN(STORAGE_BYTES), 0, NUMBER_MAX},
    {"retention_days", GIVEN(RETENTION_DAYS), 0, 36500},
    {"months", offsetof(struct ctl_forecast_args, months), 0, 120},
    {"capacity", offsetof(struct ctl_forecast_args, capacity), 0, 1e12},
};
#define KEYS (sizeof(keys) / sizeof(keys[0]))

/* Parses "250k", "1.5GiB", "64kbit" or "20%". Returns NAN for anything else. */
static double read_number(const char *text, const struct key *key)
{
    static const char prefixes[] = "kMGTP";
    char *end;
    double value = strtod(text, &end);
    if (end == text)
        return NAN;
    if (strcmp(end, "%") == 0)
        return value / 100;
    const char *prefix = *end ? strchr(prefixes, *end == 'K' ? 'k' : *end) : NULL;
    if (prefix) {
        bool binary = *++end == 'i';
        end += binary;
        value *= pow(binary ? 1024 : 1000, (double)(prefix - prefixes + 1));
    }
    bool bits = key->offset == GIVEN(BITS_PER_S);
    bool bytes = key->offset == GIVEN(MEMORY_BYTES) || key->offset == GIVEN(STORAGE_BYTES);
    if (bits && strcmp(end, "B") == 0)
        return value * 8;
    return !*end || (bytes && strcmp(end, "B") == 0) || (bits && strcmp(end, "bit") == 0) ? value
                                                                                          : NAN;
}

static int read_timezone(const char *name, struct ctl_forecast_args *ret)
{
    struct gtm_error err = {0};
    if (gtm_tz_find(name, &ret->timezone, &err) == GTM_OK)
        return CTL_OK;
    return ctl_fail(CTL_USAGE, "timezone takes a name such as Europe/Dublin: %s", err.text);
}

static int read_pair(char *pair, struct ctl_forecast_args *ret)
{
    char *equals = strchr(pair, '=');
    const struct key *key = keys;
    if (equals)
        *equals = '\0';
    if (equals && strcmp(pair, "timezone") == 0)
        return read_timezone(equals + 1, ret);
    while (key < keys + KEYS && strcmp(key->name, pair) != 0)
        key++;
    if (!equals || key == keys + KEYS) {
        struct gtm_buf names = {0};
        for (size_t i = 0; i < KEYS; i++)
            gtm_buf_addf(&names, "%s%s", i ? ", " : "", keys[i].name);
        ctl_error("'%s' is not a KEY=VALUE of the calculator, such as users=250k", pair);
        ctl_hint("the keys: %s, timezone", names.data ? names.data : "");
        gtm_buf_fini(&names);
        return CTL_USAGE;
    }
    double value = read_number(equals + 1, key);
    if (key->offset == GIVEN(GROWTH) && value > 1 && !strchr(equals + 1, '%'))
        return ctl_fail(CTL_USAGE,
                        "growth=%s would more than double each month; did you mean %s%%?",
                        equals + 1, equals + 1);
    if (!(value >= key->min && value <= key->max))
        return ctl_fail(CTL_USAGE, "%s takes a number from %g to %g, not '%s'", key->name, key->min,
                        key->max, equals + 1);
    memcpy((char *)ret + key->offset, &value, sizeof(value));
    ret->calculates |= key->offset != offsetof(struct ctl_forecast_args, capacity);
    return CTL_OK;
}

int ctl_forecast_read_args(const struct ctl *ctl, struct ctl_forecast_args *ret)
{
    *ret = (struct ctl_forecast_args){.months = -1, .capacity = -1};
    memcpy(ret->given, policy_given_defaults, sizeof(ret->given));
    int rc = CTL_OK;
    for (int i = 0; i < ctl->argc; i++) {
        for (const char *at = ctl->argv[i]; rc == CTL_OK && *at; at += strspn(at, ", ")) {
            char pair[128];
            size_t len = strcspn(at, ", ");
            snprintf(pair, sizeof(pair), "%.*s", (int)len, at);
            at += len;
            rc = len ? read_pair(pair, ret) : CTL_OK;
        }
    }
    return rc;
}

/* For people in three digits with a prefix; for programs as it is. */
static void add_figure(struct gtm_json *row, const char *key, double value, const char *unit,
                       bool for_people)
{
    static const char *const prefixes[] = {"", "k", "M", "G", "T", "P", "E"};
    char text[48];
    size_t n = 0;
    if (value < 0) {
        gtm_json_add_null(row, key);
    } else if (!for_people) {
        gtm_json_add_num(row, key, value);
    } else if (!unit) {
        snprintf(text, sizeof(text), "%.13g", value < 10 ? round(value * 100) / 100 : round(value));
        gtm_json_add_str(row, key, text);
    } else {
        for (; value >= 999.5 && n < 6; n++)
            value /= 1000;
        snprintf(text, sizeof(text), "%.3g %s%s", value, prefixes[n], unit);
        gtm_json_add_str(row, key, text);
    }
}

int ctl_forecast_calculate(const struct ctl *ctl, const struct ctl_forecast_args *g)
{
    static const struct ctl_column all[] = {
        {.heading = "MONTH", .key = "month", .right = true},
        {.heading = "USERS", .key = "users", .right = true},
        {.heading = "REQUESTS/S", .key = "requests_per_s", .right = true},
        {.heading = "NODES", .key = "nodes", .right = true},
        {.heading = "CPUS", .key = "cpus", .right = true},
        {.heading = "MEMORY", .key = "memory_bytes", .right = true},
        {.heading = "BANDWIDTH", .key = "bits_per_s", .right = true},
        {.heading = "STORAGE", .key = "storage_bytes", .right = true},
        {0}};
    static const char *const units[] = {NULL, NULL, NULL, NULL, NULL, "B", "bit/s", "B"};
    struct ctl_column columns[sizeof(all) / sizeof(all[0])] = {{0}};
    size_t count = 0;
    if (g->given[POLICY_GIVEN_USERS] < 0 && g->given[POLICY_GIVEN_STORAGE_BYTES] < 0)
        return ctl_fail(CTL_USAGE, "the calculator needs users=N or storage=BYTES");
    unsigned months = g->months >= 0                       ? (unsigned)g->months
                      : g->given[POLICY_GIVEN_GROWTH] != 0 ? MONTHS_USUAL
                                                           : 0;
    struct gtm_json *root = ctl_envelope("NeedsList", NULL);
    struct gtm_json *items = gtm_json_add_array(root, "items");
    for (unsigned month = 0; month <= months; month++) {
        struct policy_needs n = policy_calculate_needs(g->given, month);
        const double figures[] = {month,  n.users,        n.requests_per_s, n.nodes,
                                  n.cpus, n.memory_bytes, n.bits_per_s,     n.storage_bytes};
        struct gtm_json *row = gtm_json_append_object(items);
        for (size_t i = 0; all[i].heading != NULL; i++) {
            add_figure(row, all[i].key, figures[i], units[i], !ctl_machine(ctl));
            if (month == 0 && figures[i] >= 0)
                columns[count++] = all[i];
        }
    }
    int rc = ctl_show(ctl, root, columns);
    gtm_json_free(root);
    return rc;
}
