/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_file_int.h. Dashboards name a series as they like: `us-east`, `{region="us-east-1"}`,
 * `us-east-1:AWS/ApplicationELB LoadBalancer:app/www RequestCount Sum 300`.
 */
#include "gtm/base/rand.h"
#include "policies/capacity/load_file_int.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NO_LOAD                                                                           \
    "latency|responsetime|response time|error|4xx|5xx|bytes|memory|hostcount|connection|" \
    "networkin|networkout|quantile|pertarget|per pod|per_pod|per instance|per replica|"   \
    "servicecapacity|desiredcapacity|cpu_usage_seconds"
#define A_RATE "rate(|period(|persec|per sec|per_sec|count/second"

uint64_t load__hash(uint64_t hash, const char *text)
{
    return gtm_fnv(hash, text, strlen(text) + 1);
}

bool load__is_total(const char *text)
{
    return strcasecmp(text, "total") == 0 || strcasecmp(text, "sum") == 0;
}

bool load__mentions(const char *text, const char *parts)
{
    for (size_t len; *parts; parts += len + (parts[len] == '|')) {
        len = strcspn(parts, "|");
        for (const char *at = text; *at; at++)
            if (strncasecmp(at, parts, len) == 0)
                return true;
    }
    return false;
}

/* The length of the word if the text begins with it, else 0. "US East" is us-east. */
static size_t match_word(const char *text, const char *word)
{
    size_t i = 0;
    for (; word[i]; i++)
        if (tolower((unsigned char)text[i]) != tolower((unsigned char)word[i]) &&
            !(word[i] == '-' && (text[i] == '_' || text[i] == ' ')))
            return 0;
    return isalnum((unsigned char)text[i]) ? 0 : i;
}

static size_t match_region(const struct load_parse *p, size_t index, const char *text)
{
    const struct gtm_region *region = &p->intent->regions[index];
    const char *cloud = region->cloud ? strchr(region->cloud, '/') : NULL;
    size_t own = match_word(text, region->name), clouds = cloud ? match_word(text, cloud + 1) : 0;
    return own > clouds ? own : clouds;
}

static size_t match_pool(const struct load_parse *p, size_t index, const char *text)
{
    size_t len = p->all->of_pool[index] >= 0 ? match_word(text, p->intent->pools[index].name) : 0;
    return text[len] == '/' ? 0 : len; /* every ALB is called "app/…" */
}

/* At each word the longest name wins, so that us-east-2 is not taken for us-east. */
static int32_t find_name(const struct load_parse *p, const char *text, size_t count,
                         size_t (*match)(const struct load_parse *, size_t, const char *))
{
    int32_t found = -1;
    for (const char *at = text; *at; at++) {
        size_t longest = 0;
        int32_t here = -1;
        for (size_t i = 0; i < count && (at == text || !isalnum((unsigned char)at[-1])); i++) {
            size_t len = match(p, i, at);
            if (len > 0 && len >= longest) {
                here = len > longest ? (int32_t)i : LOAD_SEVERAL;
                longest = len;
            }
        }
        if (longest > 0) {
            found = found == -1 || found == here ? here : LOAD_SEVERAL;
            at += longest - 1;
        }
    }
    return found;
}

int32_t load__find_region(const struct load_parse *p, const char *text)
{
    return p->intent ? find_name(p, text, p->intent->regions_count, match_region) : -1;
}

int32_t load__exact_region(const struct load_parse *p, const char *name)
{
    int32_t found = gtm_intent_region(p->intent, name);
    unsigned count = 0;
    if (found >= 0)
        return found;
    for (size_t r = 0; r < p->intent->regions_count; r++) {
        const struct gtm_region *region = &p->intent->regions[r];
        const char *cloud = region->cloud ? strchr(region->cloud, '/') : NULL;
        if (strcasecmp(name, region->name) == 0 || (cloud && strcasecmp(name, cloud + 1) == 0)) {
            found = (int32_t)r;
            count++;
        }
    }
    return count == 1 ? found : -1;
}

/* What follows the word in the text, or NULL. Case counts: PromQL's "sum" is no statistic. */
static const char *after_word(const char *text, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = text; (at = strstr(at, word)) != NULL; at++)
        if ((at == text || !isalnum((unsigned char)at[-1])) && !isalnum((unsigned char)at[len]))
            return at + len;
    return NULL;
}

/* CloudWatch counts the requests of each period, unless an expression has divided them. */
static void find_period(struct load_parse *p, struct load_label *label, const char *text,
                        const char *full)
{
    const char *sum = full ? after_word(full, "Sum") : NULL,
               *count = after_word(text, "RequestCount");
    long period_s = sum ? strtol(sum, NULL, 10) : 0;
    count = count || !full ? count : after_word(full, "RequestCount");
    if (count && full && !sum && load__mentions(full, "average|maximum|minimum|samplecount")) {
        label->left_out = true;
        load__warn(p, "\"%s\" is left out: only the statistic Sum of RequestCount counts requests",
                   label->text);
    } else if (count && period_s > 0) {
        label->unit = (struct gtm_csv_unit){.per_s = (double)period_s};
    } else if (label->unit.per_s > 0 || load__mentions(text, A_RATE) ||
               (full && load__mentions(full, A_RATE)) ||
               (count && count[strspn(count, " ")] == '/')) {
        return;
    } else if (sum || count || strcmp(text, "Sum") == 0 ||
               (full && (strcmp(text, "Count") == 0 || after_word(text, "Invocations")))) {
        label->counts = true;
        label->unit.per_s = period_s > 0 ? (double)period_s : 0;
    } else if (full) {
        load__warn(p,
                   "CloudWatch does not state the unit of \"%s\". If it is the Sum of each "
                   "period, add the word RequestCount to its label; if it is a rate, add req/s",
                   label->text);
    }
}

/* Without a legend Grafana names a series after its query or its labels. */
static void warn_about_query(struct load_parse *p, const struct load_label *label, const char *text)
{
    if (label->unit.per_s <= 0 && load__mentions(text, "increase(|_total{|_total)") &&
        !load__mentions(text, A_RATE))
        load__warn(p, "\"%s\" looks like a count, and is read as a rate: export rate(…) instead",
                   label->text);
}

static void classify_label(struct load_parse *p, struct load_label *label, const char *text,
                           const char *full)
{
    const char *more = full ? full : "";
    size_t name_len = gtm_csv_unit_split(text, &label->unit);
    if (!label->unit.measure && load__mentions(text + name_len, "ly"))
        label->unit.per_s = 0; /* "us-east hourly" says how often it was sampled */
    label->region = load__find_region(p, text);
    label->reported =
        !full && label->region >= 0 && !text[match_region(p, (size_t)label->region, text)];
    label->pool =
        p->intent && !label->reported ? find_name(p, text, p->intent->pools_count, match_pool) : -1;
    if (label->region == -1)
        label->region = load__find_region(p, more);
    if (load__mentions(text, NO_LOAD) || load__mentions(more, NO_LOAD)) {
        label->left_out = true;
        load__warn(p,
                   "\"%s\" is left out, because by its name it does not count all requests of a "
                   "region. If it does, rename it",
                   label->text);
    } else if (load__mentions(text, "capacity")) {
        label->figure = LOAD_CAPACITY;
    } else if (load__mentions(text, "utili|cpu") || load__mentions(more, "utilization")) {
        label->figure = LOAD_UTILISATION;
        if (full || strstr(text, "CPUUtilization"))
            label->unit.measure = GTM_CSV_PERCENT;
    } else {
        find_period(p, label, text, full);
        warn_about_query(p, label, text);
    }
}

struct load_label *load__get_label(struct load_parse *p, const char *text, const char *full)
{
    uint64_t hash = load__hash(load__hash(1, text), full ? full : "");
    for (size_t i = p->labels_count; i-- > 0;)
        if (p->labels[i].hash == hash)
            return &p->labels[i];
    if (p->labels_count == LOAD_LABELS_MAX) {
        load__error(p, "the file has more than %d series: sum them by region", LOAD_LABELS_MAX);
        p->errors = GTM_DIAG_MAX;
        return NULL;
    }
    struct load_label *label = &p->labels[p->labels_count++];
    *label = (struct load_label){.hash = hash};
    snprintf(label->text, sizeof(label->text), "%s", text);
    classify_label(p, label, text, full);
    label->part_of_all = p->intent && load__label_is_part(p, label, text, full, false);
    label->part_of_region = p->intent && load__label_is_part(p, label, text, full, true);
    return label;
}

void load__check_status(struct load_parse *p, const char *status)
{
    if (*status && strcasecmp(status, "Complete") != 0)
        load__error(p,
                    "the export is incomplete and may lack the peak: CloudWatch reported %.40s. "
                    "Export all pages, a shorter time or a longer period",
                    status);
}
