/* SPDX-License-Identifier: Apache-2.0
 *
 * Exports of Grafana, CloudWatch and spreadsheets give the same load, and what a file leaves in
 * doubt is told.
 */
#include "gtm/base/buf.h"
#include "policies/capacity/load_file.h"
#include "tests/support/loss_world.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define T0       "2026-03-01 17:05:00"
#define T1       "2026-03-01 17:10:00"
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define CONSOLE(status, metric)                                                                \
    "Id,m1\nStatusCode," status "\nMessages,\nFull label,us-east-1:AWS/ApplicationELB " metric \
    "\nLabel,RequestCount\n2026/03/01 17:05:00,4200000\n"

static struct gtm_intent *intent;
static struct policy_load *load;
static struct gtm_diags diags;

/* An apostrophe stands for a double quote. */
static void parse(const char *text)
{
    struct gtm_buf file = {0};
    for (; *text; text++)
        gtm_buf_add(&file, *text == '\'' ? "\"" : text, 1);
    policy_load_free(load);
    gtm_diags_fini(&diags);
    diags = (struct gtm_diags){0};
    load = policy_load_parse(intent, -1, "f", file.data, file.len, &diags);
    gtm_buf_fini(&file);
}

static void says(const char *words)
{
    for (size_t i = 0; i < diags.count; i++)
        if (strstr(diags.items[i].text, words))
            return;
    fail_msg("not \"%s\" but: %s", words, diags.count ? diags.items[0].text : "nothing");
}

/* The first two rows are 14,000 requests a second in us, and 80 in eu. */
static void all_read_alike(const char *const *forms, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        parse(forms[i]);
        const struct policy_load_row *r = load && load->count >= 2 ? load->rows : NULL;
        if (!r || diags.warnings || r[0].region != 0 || r[1].region != 1 ||
            fabs(r[0].requests_per_s - 14000) > 1e-6 || fabs(r[1].requests_per_s - 80) > 1e-6 ||
            r[0].at_ms != (load->timed ? 1772384700000 : 0))
            fail_msg("%s: %s", forms[i], diags.count ? diags.items[0].text : "wrong figures");
    }
}

static void grafana_is_read(void **state)
{
    static const char *const forms[] = {
        "'Time','us','eu','ap'\n" T0 ",14.0 K,80,undefined\n",
        "\xef\xbb\xbfsep=,\r\nTime,eu,US East 1,Total\r\n1772384700000,80,14000,14080\r\n",
        "Time\tus\teu\n" T0 "\t14K req/s\t4.80K req/m\n",
        "Time,'{job=''a'', region=''us-east-1''}','{region=''eu''}'\n" T0 ",0.014 Mil,80 ops/s\n",
        "Time,us (req/min),eu rps\n" T0 ",840000,80\n",
        "Time,job,region,Value #A,Value #B\n" T0 ",a,us,14 Kreqps,70%\n" T0 ",a,eu,80,1%\n",
        "Series;Time;Value\nus;2026-03-01T18:05:00+01:00;14,000.0\neu;" T0 ";80\nap;" T0 ";null\n",
        "Time,Metric,Value\n" T0 ",www us,14000\n" T0 ",www eu,80\n" T0 ",Total,14080\n",
        "Time;us;eu;\n1772384700000;14000;80;\n",
        "Time,us\n" T0 ",14000\n\nTime,eu\n" T0 ",80\n",
        "Field,Mean,Max\nus,9 K,14 K\neu,7,80\n",
        "Date,2026-03-01\nTime,last 7 days\nTime,us,eu\n" T0 ",14000,80\n"};
    all_read_alike(forms, COUNT(forms));
}

static void cloudwatch_counts_become_rates(void **state)
{
    static const char *const forms[] = {
        "Id,m1,m2\nStatusCode,Complete,Complete\nMessages,,\n"
        "Full label,us-east-1:AWS/ELB RequestCount Sum 300,x:AWS/ELB RequestCount Sum 60\n"
        "Label,app/a/1,eu\n2026/03/01 17:05:00,4200000,4800\n",
        CONSOLE("Complete",
                "RequestCount Sum 300") "Id,e1\nStatusCode,Complete\nMessages,\n"
                                        "Full label,m1/PERIOD(m1)\nLabel,eu RequestCount\n" T0
                                        ",80\n",
        "{'MetricDataResults': ["
        "{'Id': 'us', 'Label': 'RequestCount', 'StatusCode': 'PartialData', 'Timestamps': ['" T1
        "'], 'Values': [3]},"
        "{'Id': 'e', 'Label': 'eu req/s', 'Timestamps': [1772384700], 'Values': [80]},"
        "{'Id': 'us', 'Label': 'RequestCount', 'StatusCode': 'Complete', 'Timestamps': ['" T0
        "'], 'Values': [4.2e6]}], 'Messages': []}",
        "[{'Label': 'us', 'Datapoints': [{'Timestamp': '" T1 "', 'Sum': 3, 'Unit': 'Count'},"
        "{'Timestamp': '" T0 "', 'Sum': 4200000, 'Average': 1, 'Unit': 'Count'}]},"
        "{'Label': 'eu', 'Datapoints': [{'Timestamp': '" T0
        "', 'Sum': 400, 'Average': 80, 'Unit': 'Count/Second'}]}]",
        "Timestamp,Region,Sum,Unit\n" T0 ",us,4200000,Count\n" T0 ",eu,24000,Count\n" T1
        ",us,3,Count\n" T1 ",eu,3,Count\n"};
    all_read_alike(forms, COUNT(forms));
    says("requests in 300 s");
}

static void sheets_keep_their_thousands_and_units(void **state)
{
    static const char *const forms[] = {
        "region\trps\tload\nus\t14.000\t0,90\neu\t80\t\n",
        "region,rps,load\nus,14.000,'90,5 %'\neu,80,\n",
        "region,value,unit\nus,840000,req/min\neu,80,Count/Second\n",
        "region,rps,capacity\nus,14000,1\ncapacity,rps,region\n1,80,eu\n",
        "region,rps (thousands)\nus,14\neu,0.08\n",
        "Region,Requests per minute,Utilisation (%),Capacity (rpm)\nus,840000,2,120\neu,4800,,\n"};
    all_read_alike(forms, COUNT(forms));
    assert_true(load && load->rows[0].utilisation == 0.02 && load->rows[0].capacity == 2);
}

static void doubts_are_told(void **state)
{
    static const struct {
        const char *text, *words;
        bool read;
    } cases[] = {
        {"region\trps\nus\t18.000\n", "thousands", false},
        {"region,rps\nus,18.000\n", "thousands", false},
        {"time,rps\n01.03.2026,18.000\n", "thousands", false},
        {"time,rps\n" T0 ",18.000\n", "is read as 18.", true},
        {"region,rps\nus,14 ms\n", "unknown unit", false},
        {"region,rps\nus,14 MB/s\n", "does not fit", false},
        {"region,rps\nus,(14)\n", "no number", false},
        {"region,value,unit\nus,14,Seconds\n", "is unknown", false},
        {"region,rps\nus,1\n#REF!,5\n", "no region \"#REF!\"", false},
        {"region,rps,max capacity\nus,1,2\n", "\"max capacity\" is left out", true},
        {"region,rps\nus,1400\neu,1200\nap,1", "cut off", true},
        {"Time,us,mars\n" T0 ",1,2\n", "\"mars\" is left out", true},
        {"Time,us,us latency\n" T0 ",1,2\n", "\"us latency\" is left out", true},
        {"Time,us 200,us 302\n" T0 ",1,\n" T1 ",,2\n", "two series of us", false},
        {"Time,{pod=a region=us}\n" T0 ",1\n", "one server", true},
        {"Time,requests_total{region=us}\n" T0 ",1\n", "like a count", true},
        {"Time,CPUUtilization\n" T0 ",1\n", "of a region", false},
        {"Field,Mean\nus,1\n", "not the peak", true},
        {"Time,us to eu\n" T0 ",1\n", "several regions", false},
        {"Time,Value #A,Value #B\n" T0 ",1,2\n", "name each after its region", false},
        {"time,pod,rps\n" T0 ",a,1\n" T0 ",b,1\n", "parts of a sum", false},
        {"time,rps\n" T0 ",1\n" T0 ",1\n", "repeats a time", true},
        {"Time,RequestCount\n" T0 ",300\n", "how long", false},
        {CONSOLE("PartialData", "RequestCount Sum 300"), "incomplete", false},
        {CONSOLE("Complete", "RequestCount Average 300"), "statistic Sum", false},
        {CONSOLE("Complete", "RequestCountPerTarget Sum 300"), "left out", false},
        {"{'MetricDataResults': [], 'NextToken': 'a'}", "incomplete", false},
        {"{'MetricDataResults': [{'Id': 'us', 'Timestamps': [], 'Values': [1]}]}", "lacks", false},
        {"{'MetricDataResults': [{'Id': 'us', 'Timestamps': ['" T0 "'], 'Values': [1]}]}",
         "does not state the unit", true}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        parse(cases[i].text);
        says(cases[i].words);
        assert_int_equal(load != NULL, cases[i].read);
    }
}

static void a_part_of_the_load_is_unknown(void **state)
{
    static const char *const parts[] = {
        "Time,'{region=''sa-east-1''}'\n" T0 ",1\n",
        "Time,'sum(rate(requests_total{dc=~''fra.*''}[5m]))'\n" T0 ",1\n",
        "Time,'sum(rate(requests_total{region!=''sa''}[5m]))'\n" T0 ",1\n",
        "Time,'{job=''www'', tier=''free''}'\n" T0 ",1\n",
        "Time,sum:nginx.requests{datacenter:fra}\n" T0 ",1\n",
        "Time,sa-east-1 requests\n" T0 ",1\n",
        "Time,Frankfurt\n" T0 ",1\n",
        "Series,Time,Value\nFrankfurt," T0 ",1\n",
        "Time,'{region=''us'', code=''200''}'\n" T0 ",1\n",
        "Time,'{region=''us'', kubernetes_pod_name=''a''}'\n" T0 ",1\n",
        "Time,'{zone=''us-east-1a''}'\n" T0 ",1\n",
        "Time,'avg by (region) (rate(requests_total{region=''us''}[5m]))'\n" T0 ",1\n",
        "time,datacenter,rps\n" T0 ",fra,1\n",
        "time,Data Center,Requests\n" T0 ",fra,1\n",
        "time,region,pod,rps\n" T0 ",us,a,1\n",
        "region,AvailabilityZone,rps\nus,us-east-1a,1\n",
        "region,status_code,rps\nus,200,1\n",
        CONSOLE("Complete", "AvailabilityZone:us-east-1a RequestCount Sum 300"),
        "{'Label': 'RequestCount', 'Datapoints': [{'Timestamp': '" T0 "', 'Sum': 3, 'Unit': "
        "'Count'}, {'Timestamp': '" T1 "', 'Sum': 3, 'Unit': 'Count'}]}"};
    static const char *const wholes[] = {
        "time,rps\n" T0 ",1\n",
        "Time,Total requests\n" T0 ",1\n",
        "Time,www\n" T0 ",1\n",
        "Time,'sum(rate(requests_total{job=''www'', region=~''.*'', path!=''/up''}[5m]))'\n" T0
        ",1\n",
        "Time,'sum(rate(requests_total{region=''us'', pod=~''www-.*''}[5m]))'\n" T0 ",1\n",
        "time,datacenter,rps\n" T0 ",All,1\n",
        "region,site,status,servers,rps\nus,Ashburn,active,4,1\n"};
    for (size_t i = 0; i < COUNT(parts); i++) {
        parse(parts[i]);
        if (!load || !load->rows[0].partial)
            fail_msg("%s: %s", parts[i], diags.count ? diags.items[0].text : "taken for all");
        says("is unknown");
    }
    for (size_t i = 0; i < COUNT(wholes); i++) {
        parse(wholes[i]);
        if (!load || load->rows[0].partial)
            fail_msg("%s: %s", wholes[i], diags.items[0].text);
    }
    parse("Time,us,eu,ap,sa-east-1\n" T0 ",1,1,1,1\n");
    says("a region that the configuration lacks");
    assert_null(load);
}

static void any_column_may_hold_the_regions(void **state)
{
    static const char *const forms[] = {"time,datacenter,rps\n" T0 ",us,14000\n" T0 ",eu,80\n",
                                        "Time,Standort,Requests\n" T0 ",us-east-1,14000\n" T0
                                        ",EU,80\n",
                                        "dc,rps\nus,14000\neu,80\n"};
    all_read_alike(forms, COUNT(forms));
}

static void a_repeated_time_keeps_its_highest_load(void **state)
{
    parse("timestamp,value\n" T0 ",5\n" T0 ",9\n" T0 ",7\n" T1 ",1\n");
    assert_true(load && load->count == 2 && load->rows[0].requests_per_s == 9);
    says("in 2 rows, first 2026-03-01 17:05");
}

static void a_region_with_missing_rows_is_named(void **state)
{
    static const struct {
        int from, to, every; /* of every so many hours, eu lacks these */
        bool partial;
        const char *words;
    } cases[] = {{3, 240, 240, true, "eu has no load from 2026-03-01 19:05 to the end"},
                 {0, 100, 240, true, "from the beginning"},
                 {50, 70, 240, false, "its last figure is used"},
                 {239, 240, 240, false, NULL},
                 {4, 20, 24, true, "lacks 67 %"},
                 {1, 24, 24, false, NULL}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct gtm_buf text = {0};
        gtm_buf_adds(&text, "time,region,rps\n");
        for (int h = 0; h < 240; h++) {
            int at = 1772384700 + 3600 * (h < 200 ? h : h + 500); /* all regions lack some weeks */
            gtm_buf_addf(&text, "%d,us,5\n", at);
            if (h % cases[i].every < cases[i].from || h % cases[i].every >= cases[i].to)
                gtm_buf_addf(&text, "%d,eu,5\n", at + 7);
        }
        parse(text.data);
        assert_int_equal(diags.count, cases[i].words != NULL);
        if (cases[i].words)
            says(cases[i].words);
        for (size_t r = 0; load && r < load->count; r++)
            assert_int_equal(load->rows[r].partial, cases[i].partial && load->rows[r].region == 1);
        gtm_buf_fini(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(grafana_is_read),
        cmocka_unit_test(cloudwatch_counts_become_rates),
        cmocka_unit_test(sheets_keep_their_thousands_and_units),
        cmocka_unit_test(doubts_are_told),
        cmocka_unit_test(a_part_of_the_load_is_unknown),
        cmocka_unit_test(any_column_may_hold_the_regions),
        cmocka_unit_test(a_repeated_time_keeps_its_highest_load),
        cmocka_unit_test(a_region_with_missing_rows_is_named),
    };
    intent = loss_world((struct loss_world){0});
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    policy_load_free(load);
    gtm_diags_fini(&diags);
    gtm_intent_unref(intent);
    return failed;
}
