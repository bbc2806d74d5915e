/* SPDX-License-Identifier: Apache-2.0
 *
 * Price lists: their forms, what is refused, and the prices and the problem that a fleet gets.
 */
#include "policies/capacity/prices.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define HEADING "region,type,on_demand,spot\n"

static struct policy_catalog catalog;
static struct gtm_error err;
static struct policy_mix mix;

static int read_list(const char *text)
{
    return policy_catalog_read(&catalog, "list.csv", text, strlen(text), &err);
}

static void holds(const char *rows)
{
    struct gtm_buf out = {0};
    policy_catalog_write(&catalog, &out);
    policy_catalog_fini(&catalog);
    assert_int_equal(read_list(out.data), GTM_OK);
    policy_catalog_fini(&catalog);
    for (size_t cut = 16; cut < out.len - 1; cut++) /* anywhere behind its title */
        assert_int_equal(policy_catalog_read(&catalog, "own", out.data, cut, &err), GTM_EPARSE);
    *strstr(out.data, "# end") = '\0';
    assert_string_equal(strstr(out.data, "on_demand\n") + strlen("on_demand\n"), rows);
    gtm_buf_fini(&out);
}

static void lists_add_up(void **state)
{
    assert_int_equal(read_list("instance_type,vcpu,memory_mib,arch\nm1.big,4,16384,arm64\n"), 0);
    assert_int_equal(read_list("\xef\xbb\xbfRegion;Instance Type;usd_ondemand_per_hour;spot\r\n"
                               "east-1;M1.big;0,25;0,125\r\nwest-1;m1.big;1,5;\r\n"),
                     GTM_OK);
    assert_int_equal(read_list("region,instance_type,os,interrupt_max_pct_per_month\n"
                               "east-1,m1.big,Windows,100\neast-1,m1.big,Linux,5\nfar,x,Linux,5"),
                     GTM_OK);
    assert_int_equal(read_list(HEADING "west-1,m1.big,2,\n"), GTM_OK);
    holds("east-1,m1.big,arm64,4,16,5,,0.125,0.25\nwest-1,m1.big,arm64,4,16,,,,2\n");
}

static void an_offer_file_gives_plain_linux(void **state)
{
    assert_int_equal(
        read_list(
            "\"FormatVersion\",\"v1.0\"\n\"Disclaimer\",\"One; two, three\"\n"
            "TermType,Unit,PricePerUnit,LeaseContractLength,PurchaseOption,OfferingClass,"
            "Instance Type,vCPU,Physical Processor,Memory,Tenancy,Operating System,"
            "CapacityStatus,Pre Installed S/W,Region Code,Volume API Name\n"
            "OnDemand,Hrs,0.5,,,,x1.a,8,AWS Graviton3,\"1,024 GiB\",Shared,Linux,Used,NA,e-1,\n"
            "OnDemand,Hrs,0.9,,,,x1.a,8,,1 GiB,Shared,Windows,Used,NA,e-1,\n"
            "OnDemand,Hrs,0.8,,,,x1.a,8,,1 GiB,Shared,Linux,Used,SQL Web,e-1,\n"
            "OnDemand,Hrs,0,,,,x1.a,8,,1 GiB,Shared,Linux,AllocatedCapacityReservation,NA,e-1,\n"
            "OnDemand,Hrs,0,,,,x1.a,8,,NA,Host,Linux,Used,NA,e-1,\n"
            "OnDemand,GB-Mo,0.1,,,,,,,,,,,,e-1,gp3\n"
            "Reserved,Hrs,0.3,1yr,No Upfront,standard,x1.a,8,,,Shared,Linux,Used,NA,e-1,\n"
            "Reserved,Hrs,0,1yr,All Upfront,standard,x1.a,8,,,Shared,Linux,Used,NA,e-1,\n"
            "Reserved,Hrs,0.2,3yr,No Upfront,standard,x1.a,8,,,Shared,Linux,Used,NA,e-1,\n"),
        GTM_OK);
    holds("e-1,x1.a,arm64,8,1024,,0.3,,0.5\n");
}

static void ec2instances_is_read(void **state)
{
    char region[] = "r", *regions[] = {region};
    catalog = (struct policy_catalog){.regions = regions, .regions_count = 1};
    assert_int_equal(
        read_list("Name,API Name,Instance Memory,vCPUs,Arch,On Demand,Linux Reserved cost,"
                  "Linux Spot Average cost,Windows On Demand cost,Linux Spot Interrupt Frequency\n"
                  "A,t4g.a,0.5 GiB,2 vCPUs   for a 1h burst,64-bit,$0.104 hourly,unavailable,"
                  "$0.0000 hourly,$9 hourly,<5%\n"
                  "B,x1.b,1952.0 GiB,4 vCPUs,32/64-bit,\"$1,460.00 monthly\",$0.25 hourly / vCPU,"
                  "$0.01 per min,,10-15%\n"
                  "C,x1.c,,,,$24 daily,,,,>20%"),
        GTM_OK);
    holds("r,t4g.a,arm64,2,0.5,5,,,0.104\nr,x1.b,x86_64,4,1952,15,1,0.6,2\n"
          "r,x1.c,x86_64,,,100,,,1\n");
    catalog = (struct policy_catalog){0};
}

static void units_and_currencies_count(void **state)
{
    static const char *const lists[] = {
        "region;type;memory;price\nr;a;0,5 GiB;0,10 €\n",
        "region,type,Memory (MiB),Price (EUR/month)\nr,a,512,73\n",
        "region,type,memory,price,unit,currency\nr,a,0.5,73,1 Month,eur\n",
        "region,type,memory\nr,a,0.5\ntype,region,os,price\na,r,Linux/UNIX,EUR 0.1/hr\n"};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        assert_int_equal(read_list(lists[i]), GTM_OK);
        assert_true(policy_catalog_in_currency(&catalog, "€") &&
                    !policy_catalog_in_currency(&catalog, "USD"));
        holds("r,a,,,0.5,,,,0.1\n");
    }
    assert_int_equal(read_list(lists[0]), GTM_OK);
    assert_int_equal(read_list(HEADING "r,b,$0.192,\n"), GTM_EPARSE);
    assert_non_null(strstr(err.text, "earlier ones are in EUR"));
}

/* Zone a costs 0.02 by now, and zone b 0.04. */
#define SPOTS(ROW, between)                                                   \
    ROW("e-1a", "Linux/UNIX", "0.500000", "2026-03-01T00:00:00+00:00")        \
    between ROW("e-1a", "Linux/UNIX", "0.020000", "2026-03-02T00:00:00.000Z") \
        between ROW("e-1a", "SUSE Linux", "0.900000", "2026-03-03T00:00:00Z") \
            between ROW("e-1b", "Linux/UNIX (Amazon VPC)", "0.040000", "2026-03-01T00:00:00Z")
#define AS_CSV(zone, os, price, at) zone ",m5.a," os "," price "," at "\n"
#define AS_TEXT(zone, os, price, at) \
    "SPOTPRICEHISTORY\t" zone "\te1-az2\tm5.a\t" os "\t" price "\t" at "\n"
#define AS_TABLE(zone, os, price, at) "||  m5.a |  " zone "|  " price " |  " os " |  " at " ||\n"
#define AS_JSON(zone, os, price, at)                                                               \
    "{\"AvailabilityZone\": \"" zone                                                               \
    "\", \"InstanceType\": \"m5.a\", \"ProductDescription\": \"" os "\",\n\"SpotPrice\": \"" price \
    "\", \"Timestamp\": \"" at "\"}"
#define HISTORY "{\"SpotPriceHistory\": ["

static void a_spot_history_gives_the_mean_of_its_zones(void **state)
{
    static const char *const lists[] = {
        "AvailabilityZone,InstanceType,ProductDescription,SpotPrice,Timestamp\n" SPOTS(AS_CSV, ""),
        "az,type,os,price,time\n" SPOTS(AS_CSV, ""),
        SPOTS(AS_TEXT, ""),
        "2026-03-01 09:00:00,m5.a,e-1a,0.5\n2026-03-01 10:00:00,m5.a,e-1a,0.03\n",
        "-----\n| DescribeSpotPriceHistory |\n|| InstanceType | AvailabilityZone ||\n" SPOTS(
            AS_TABLE, "") "|+--+|\n",
        HISTORY SPOTS(AS_JSON, ",") "], \"NextToken\": \"\"}",
        HISTORY SPOTS(AS_JSON, "]}\n" HISTORY) "]}\n" HISTORY "]}",
        "region,zone,type,spot\ne-1,x,m5.a,0.02\ne-1,y,m5.a,0.04\n"};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        if (read_list(lists[i]) != GTM_OK)
            fail_msg("%s: %s", lists[i], err.text);
        holds("e-1,m5.a,,,,,,0.03,\n");
    }
    assert_int_equal(read_list(HISTORY SPOTS(AS_JSON, ",")), GTM_EPARSE);
    assert_int_equal(read_list(HISTORY SPOTS(AS_JSON, ",") "], \"NextToken\": \"a\"}"), GTM_EPARSE);
    assert_int_equal(read_list("zone,type,spot\ne-1a,a,1\ne-1a,a,2\n"), GTM_EPARSE);
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "zone,type,spot,time\n");
    for (int i = 0; i < POLICY_CATALOG_ROWS_MAX + 5; i++)
        gtm_buf_addf(&text, "e-1a,a,%d,%d\n", i ? 1 : 7, 1772384700 - i);
    assert_int_equal(read_list(text.data), GTM_OK);
    holds("e-1,a,,,,,,7,\n");
    gtm_buf_fini(&text);
}

static void one_wrong_row_refuses_all(void **state)
{
    static const char *const rows[][2] = {
        {"r,b,0,0.1\n", "price of 0"},       {"r,b,1,-0.0\n", "price of 0"},
        {"r,b,-1,\n", "out of range"},       {"r,b,1e99,\n", "out of range"},
        {"r,b,1e-9,\n", "out of range"},     {"r,b,nan,\n", "no number"},
        {"r,b,0,5,0,25\n", "decimal comma"}, {"r,b,1", "cut off"},
        {"r,b,1.00,0.1", "cut off"},         {"r,\"b,1,", "cut off"},
        {"r,a,2,0.25\n", "line 2 already"},  {"r,=cmd|x,1,\n", "no name"},
        {"\x1b[2J,b,1,\n", "no name"},       {",b,1,\n", "no name"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct gtm_buf text = {0};
        gtm_buf_addf(&text, HEADING "r,a,1.00,0.25\n%s", rows[i][0]);
        assert_int_equal(read_list(text.data), GTM_EPARSE);
        if (err.line != 3 || strcmp(err.file, "list.csv") != 0 || !strstr(err.text, rows[i][1]))
            fail_msg("%s: %s:%u: %s", rows[i][0], err.file, err.line, err.text);
        assert_int_equal(catalog.count, 0);
        gtm_buf_fini(&text);
    }
    assert_int_equal(read_list(HEADING), GTM_EPARSE);
    assert_int_equal(read_list(""), GTM_EUNSUPPORTED);
    assert_int_equal(read_list("<html>404</html>\n"), GTM_EUNSUPPORTED);
    catalog = (struct policy_catalog){.skip_zero = true};
    assert_int_equal(read_list(HEADING "r,a,0,0\nr,b,1,0"), GTM_OK);
    assert_int_equal(catalog.zeros, 3);
    holds("r,b,,,,,,,1\n");
}

static void a_fleet_gets_prices_and_a_problem(void **state)
{
    static const char yaml[] =
        "regions: [{name: us, cloud: aws/east-1}, {name: eu}]\n"
        "pools: [{name: p, endpoints: [{name: a, region: us, addresses: [192.0.2.1]},\n"
        "                              {name: b, region: eu, addresses: [192.0.2.2]}]}]\n"
        "capacity: {survive: any_region, budget_per_month: 1730}\n"
        "fleets:\n"
        "  - {name: pods, pool: p, prices: {replica: 0.05, transfer_per_gb: 0.02,\n"
        "     bytes_per_request: 1000, in: {eu: {replica: 0.07, transfer_per_gb: 0.09}}}}\n"
        "  - {name: vms, pool: p, types: [{name: b, units: 0.7}, {name: a, units: 0.3, vcpu: 2}],\n"
        "     prices: {file: p.csv}, mix: {on_demand_min: 30%, spot_interrupted_max: 10%,\n"
        "     owned: {us: {a: 4}}, quotas: {eu: {vcpu: 64}}}}\n";
    static const char list[] = "region,type,interrupted_pct,reserved,on_demand,spot\n"
                               "east-1,a,10,0.06,0.1,0.03\neast-1,b,11,,0.2,0.05\neu,a,,,0.15,\n";
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("/etc/gtm/c.yaml", yaml, strlen(yaml), &diags);
    assert_non_null(intent);
    struct policy_prices *pods = policy_prices_new(intent, 0), *vms = policy_prices_new(intent, 1);
    assert_true(policy_price_replica(pods, 0) == 0.05 && policy_price_replica(pods, 1) == 0.07);
    assert_true(policy_price_unit(pods, 0, 100) == 0.0005 && policy_price_unit(pods, 0, -1) < 0);
    assert_float_equal(policy_price_transfer(pods, 1), 0.000324, 1e-9);
    assert_true(policy_price_transfer(vms, 1) < 0 && policy_price_replica(vms, 0) < 0);
    assert_string_equal(vms->path, "/etc/gtm/p.csv");
    assert_int_equal(policy_prices_check(vms, &err), GTM_EINVAL);
    assert_non_null(
        strstr(err.text, "eu: the catalogue has none of the scaling target's types in 'eu'"));

    assert_int_equal(policy_prices_read_catalog(vms, list, strlen(list), &err), GTM_OK);
    assert_true(policy_price_replica(vms, 1) == 0.15 && policy_price_owned(vms, 0) == 0.24);
    assert_true(policy_price_pool(vms, 0, "a", POLICY_STEADY, 6) == 0.2);
    assert_int_equal(policy_mix_make(vms, (double[]){2.1, -1}, NULL, 0, &mix, &err), GTM_EINVAL);
    assert_int_equal(policy_mix_make(vms, (double[]){2.1, 0.9}, NULL, 1000, &mix, &err), GTM_OK);
    assert_true(mix.spot_max == 700 && mix.buffer == 300 && mix.budget == 1000000);
    const struct policy_offer *us = mix.sites[0].offers;
    assert_true(mix.sites[0].demand == 3 * us[0].units && mix.sites[0].demand == 7 * us[1].units);
    assert_true(us[0].price[POLICY_SPOT] == 0 && us[1].price[POLICY_SPOT] == 30000);
    assert_true(mix.sites[1].count == 1 && mix.sites[1].quota[POLICY_STEADY] == 64000);
    policy_prices_free(pods);
    policy_prices_free(vms);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_add_up),
        cmocka_unit_test(an_offer_file_gives_plain_linux),
        cmocka_unit_test(ec2instances_is_read),
        cmocka_unit_test(units_and_currencies_count),
        cmocka_unit_test(a_spot_history_gives_the_mean_of_its_zones),
        cmocka_unit_test(one_wrong_row_refuses_all),
        cmocka_unit_test(a_fleet_gets_prices_and_a_problem),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
