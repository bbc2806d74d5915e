/* SPDX-License-Identifier: Apache-2.0
 *
 * The pure parts of gtm/zones/records: deciding, the log of pages, and laying a table over a zone.
 */
#include "gtm/zones/records/table_int.h"

#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "tests/support/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define APEX      ((const uint8_t *)"\7example\3com")
#define STEPS_MAX 400
#define PAGES_MAX 400
#define ZONE                                                                            \
    "@ 60 SOA ns1 x 4294967295 1 1 1 1\n@ NS ns1\nns1 A 192.0.2.1\nplain A 192.0.2.2\n" \
    "plain A 192.0.2.3\nc CNAME plain\nsub NS ns1\nd DNAME example.net.\ndeep.ent TXT x\n"

/* A zone, and a store with what was written into it. */
struct world {
    struct dns_zone *zone;
    struct records__table *table;
    struct records__page pages[PAGES_MAX];
    struct records__stored stored;
    struct records__decision d;
    const char *owner;
    bool take_over;
    uint64_t signatures_most;
};

static struct dns_zone *zone_of(const char *text)
{
    static const uint16_t a[] = {DNS_TYPE_A}, cname[] = {DNS_TYPE_CNAME};
    static const struct dns_zone_dynamic dynamics[] = {
        {.name = "www", .types = a, .types_count = 1},
        {.name = "cdn", .types = cname, .types_count = 1, .slot = 1},
        {.name = "*.w", .types = a, .types_count = 1}};
    struct gtm_diags diags = {0};
    struct dns_zone *zone = dns_zone_load_text(&(struct dns_zone_spec){.origin = "example.com",
                                                                       .path = "z",
                                                                       .dynamics = dynamics,
                                                                       .dynamics_count = 3,
                                                                       .slot_count = 2},
                                               text, strlen(text), &diags);
    gtm_diags_fini(&diags);
    assert_non_null(zone);
    return zone;
}

static int set_up(void **state)
{
    struct world *w = *state = gtm_calloc(1, sizeof(*w));
    w->zone = zone_of(ZONE);
    w->owner = "me";
    w->signatures_most = UINT64_MAX;
    w->stored = (struct records__stored){.apex = APEX, .head.first = 1, .pages = w->pages};
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    for (size_t i = 0; i < w->stored.count; i++)
        gtm_free((void *)(uintptr_t)w->pages[i].text);
    records__decision_fini(&w->d);
    records__table_unref(w->table);
    dns_zone_unref(w->zone);
    gtm_free(w);
    return 0;
}

static void store(struct world *w, const struct records__list *entries, bool anew)
{
    struct records__table *next = NULL;
    struct records__plan plan;
    struct gtm_error err = {0};
    uint64_t last = w->stored.head.last;
    size_t kept = 0, bytes = 0;
    assert_int_equal(
        records__plan(&w->stored, w->table, entries, w->stored.head.version + 1, anew, &plan, &err),
        0);
    for (size_t i = 0; i < w->stored.count; i++) {
        size_t k = 0;
        while (k < plan.drops_count && plan.drops[k] != w->pages[i].number)
            k++;
        if (k < plan.drops_count)
            gtm_free((void *)(uintptr_t)w->pages[i].text);
        else
            w->pages[kept++] = w->pages[i];
    }
    assert_true(kept + plan.writes_count <= PAGES_MAX);
    for (size_t i = 0; i < plan.writes_count; i++) {
        assert_true(plan.writes[i].len <= GTM_STORE_VALUE_MAX);
        bytes += plan.writes[i].len;
        w->pages[kept++] =
            (struct records__page){plan.head.last - plan.writes_count + 1 + i,
                                   gtm_strdup(plan.writes[i].data), plan.writes[i].len};
    }
    assert_true(bytes < 1u << 20); /* what etcd takes at once */
    w->stored.count = kept;
    assert_int_equal(
        records__head_parse(plan.head_text, strlen(plan.head_text), &w->stored.head, &err), 0);
    assert_int_equal(records__read(&w->stored, w->table, last, &next, &err), 0);
    records__table_unref(w->table);
    w->table = next;
    records__plan_fini(&plan);
}

struct parsed {
    struct gtm_records_step steps[STEPS_MAX];
    uint8_t names[STEPS_MAX][DNS_NAME_MAX];
    struct dns_rdata rdatas[STEPS_MAX];
    struct gtm_buf wires[STEPS_MAX];
    size_t count;
};

static void parse_step(struct parsed *p, const char *line)
{
    static const char *const ops[] = {"has", "lacks", "add", "set", "remove", "clear"};
    char op[16], name[80] = "@", type[16] = "";
    struct gtm_error err = {0};
    size_t i = p->count++, len = 0, n = 0;
    int at = 0;
    assert_true(sscanf(line, "%15s %79s %15s %n", op, name, type, &at) >= 1 && i < STEPS_MAX);
    while (n < 5 && strcmp(ops[n], op) != 0)
        n++;
    p->steps[i] = (struct gtm_records_step){(enum gtm_records_op)n, p->names[i], DNS_TYPE_ANY, 60,
                                            &p->rdatas[i],          0,           NULL};
    assert_int_equal(dns_name_parse(name, strlen(name), APEX, p->names[i], &len, &err), 0);
    assert_true(!type[0] || dns_type_parse(type, &p->steps[i].type));
    if (!at || !line[at])
        return;
    assert_int_equal(dns_rdata_parse(p->steps[i].type, line + at, APEX, &p->wires[i], &err), 0);
    p->rdatas[i] = (struct dns_rdata){(const uint8_t *)p->wires[i].data, (uint16_t)p->wires[i].len};
    p->steps[i].count = 1;
}

static enum gtm_records_end take(struct world *w, const struct gtm_records_step *steps,
                                 size_t count)
{
    struct records__list entries = {0};
    records__decision_fini(&w->d);
    records__decide(
        &(struct records__ground){APEX, w->zone, w->table, 0, 1, w->signatures_most},
        &(struct gtm_records_change){
            .owner = w->owner, .take_over = w->take_over, .steps = steps, .count = count},
        &w->d);
    if (w->d.end == GTM_RECORDS_DONE && w->d.count) {
        assert_int_equal(records__entries(&w->d, &entries), 0);
        store(w, &entries, w->d.empties);
    }
    records__list_fini(&entries);
    return w->d.end;
}

/* Steps "op name type data", with | between. */
static enum gtm_records_end change(struct world *w, const char *text)
{
    struct parsed *p = gtm_calloc(1, sizeof(*p));
    char *copy = gtm_strdup(text), *rest = NULL;
    for (char *line = strtok_r(copy, "|", &rest); line; line = strtok_r(NULL, "|", &rest))
        parse_step(p, line);
    enum gtm_records_end end = take(w, p->steps, p->count);
    for (size_t i = 0; i < p->count; i++)
        gtm_buf_fini(&p->wires[i]);
    gtm_free(copy);
    gtm_free(p);
    return end;
}

struct row {
    const char *steps, *end;
};

static void expect(struct world *w, const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *end = gtm_records_end_word(change(w, rows[i].steps));
        if (strcmp(end, rows[i].end) != 0)
            fail_msg("%s: %s, not %s: %s", rows[i].steps, end, rows[i].end, w->d.err.text);
    }
}
#define EXPECT(w, ...)                           \
    expect(w, (const struct row[]){__VA_ARGS__}, \
           sizeof((const struct row[]){__VA_ARGS__}) / sizeof(struct row))

static void the_file_and_the_policies_come_first(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"add www A 192.0.2.9", "steered"}, {"add www CNAME x", "steered"},
           {"add cdn TXT x", "steered"}, {"remove www A", "steered"},
           {"add *.w A 192.0.2.9", "steered"}, {"add _acme-challenge.shop.w TXT x", "steered"},
           {"add plain A 192.0.2.9", "of_file"}, {"remove plain A 192.0.2.2", "of_file"},
           {"remove plain", "of_file"}, {"add c TXT x", "of_file"},
           {"add plain CNAME x", "of_file"}, {"add @ CNAME x", "of_file"},
           {"add sub TXT x", "clash"}, {"add a.b.sub A 192.0.2.9", "clash"},
           {"add a.d A 192.0.2.9", "clash"}, {"add ent NS ns1", "clash"},
           {"add @ NS x", "reserved"}, {"remove @ SOA", "reserved"}, {"add *.x NS x", "reserved"},
           {"add x DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000",
            "reserved"},
           {"add x NSEC y A", "reserved"}, {"add x DNAME y", "reserved"},
           {"add x.example.net. A 192.0.2.9", "outside"},
           {"add x A 192.0.2.9|add www A 192.0.2.9", "steered"});
    assert_int_equal(w->d.step, 1);
    assert_string_equal(w->d.err.text, "www.example.com. A: gtm steers this name and type; change "
                                       "its policy or pool, or use another name");
    assert_int_equal(records__count(w->table), 0);
    EXPECT(w, {"add www TXT x|add plain AAAA ::1|add @ MX 1 x|add ent CNAME x", "done"},
           {"add _acme-challenge.w TXT x|add _sip._tcp.w SRV 1 1 1 x", "done"},
           {"add _acme-challenge.shop.w TXT x|add shop.w A 192.0.2.9", "done"});
}

static void no_host_is_taken_from_a_steered_wildcard(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"add shop.w TXT x", "steered"}, {"add shop.w MX 1 x|add _a.shop.w TXT x", "steered"},
           {"add a.eu.w A 192.0.2.9", "steered"}, {"add key._domainkey.w TXT x", "done"},
           {"add _owner.a.shop.w TXT x|add shop.w TXT x|add shop.w A 192.0.2.9", "done"},
           {"remove shop.w", "done"}, {"add _b.shop.w TXT x", "done"});
}

static void what_its_key_cannot_sign_is_refused(void **state)
{
    struct world *w = *state;
    struct dns_zone_info info;
    dns_zone_info(w->zone, &info);
    w->signatures_most = info.records + info.names + 6;
    EXPECT(w, {"add a.b.x A 192.0.2.1|add c.b.x A 192.0.2.1", "done"},
           {"add c.b.x A 192.0.2.2", "too_much"}, {"add y A 192.0.2.1", "too_much"});
    w->signatures_most = 0;
    EXPECT(w, {"set c.b.x A 192.0.2.2", "done"}, {"remove a.b.x", "done"});
}

static void sets_beside_each_other(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"add a A 192.0.2.1|add a A 192.0.2.2|add A A 192.0.2.1|add x.y.e TXT x", "done"},
           {"add a CNAME x", "clash"}, {"add e NS ns1", "clash"}, {"add a NS ns1", "clash"},
           {"add b CNAME x|add b TXT x", "clash"}, {"add a CNAME x|remove a A", "done"},
           {"add a CNAME y", "done"}, {"add a TXT x", "clash"}, {"add n NS ns1", "done"},
           {"add n TXT x", "clash"}, {"add deep.er.n A 192.0.2.1", "clash"},
           {"remove n|add deep.er.n A 192.0.2.1", "done"}, {"add a A", "malformed"},
           {"clear|remove a", "malformed"}, {"has a CNAME Y", "done"});
    assert_int_equal(records__count(w->table), 3);
    EXPECT(w, {"add a CNAME Y|remove nothing|remove x.y.e TXT other|add t TXT x|remove t TXT x",
               "done"});
    assert_int_equal(w->d.count, 0);
}

static void prerequisites_see_the_zone_as_it_is_answered(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"lacks a|add a A 192.0.2.1|add a A 192.0.2.2", "done"}, {"lacks a", "has_name"},
           {"lacks a A", "has_set"}, {"lacks a TXT|lacks ent|lacks x.w", "done"},
           {"has ent", "no_name"}, {"has a TXT", "no_set"}, {"has a A 192.0.2.1", "no_set"},
           {"has a A 192.0.2.2|has plain A|has a A 192.0.2.1|has a A 192.0.2.1", "done"},
           {"has plain A 192.0.2.3|has plain A 192.0.2.2|has c CNAME PLAIN", "done"},
           {"has plain A 192.0.2.3|has plain A 192.0.2.4", "no_set"}, {"has www A", "done"},
           {"has www A 192.0.2.1", "no_set"}, {"remove a|lacks a", "has_name"});
}

static void a_set_has_one_owner(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"add a A 192.0.2.1|add b A 192.0.2.1", "done"});
    w->owner = "you";
    EXPECT(w, {"add a A 192.0.2.1", "other_owner"}, {"remove a A", "other_owner"},
           {"add a TXT x", "done"}, {"remove a", "other_owner"}, {"clear", "done"});
    assert_int_equal(records__count(w->table), 2);
    w->take_over = true;
    EXPECT(w, {"add a A 192.0.2.1", "done"});
    assert_string_equal(records__at(w->table, 0)->is.owner, "you");
    EXPECT(w, {"clear", "done"});
    assert_int_equal(records__count(w->table) + w->stored.count, 0);
    assert_int_equal(w->stored.head.version, 5);
}

static void bad_data_and_bounds(void **state)
{
    struct world *w = *state;
    static const struct {
        uint16_t type, len;
        const char *octets;
    } bad[] = {{DNS_TYPE_A, 3, "abc"},
               {DNS_TYPE_CNAME, 2, "\xc0\x0c"},
               {DNS_TYPE_MX, 2, "\0\1"},
               {DNS_TYPE_TXT, 2, "\5a"},
               {DNS_TYPE_TXT, 0, ""},
               {DNS_TYPE_NS, 3, "\0ab"},
               {DNS_TYPE_OPT, 1, "a"},
               {DNS_TYPE_ANY, 1, "a"},
               {DNS_TYPE_SRV, 8, "\0\0\0\0\0\0\xc0\0"}};
    struct dns_rdata one;
    struct gtm_records_step step = {
        GTM_RECORDS_ADD, (const uint8_t *)"\1a\7example\3com", 0, 60, &one, 1, NULL};
    struct gtm_buf text = {0};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        one = (struct dns_rdata){(const uint8_t *)bad[i].octets, bad[i].len};
        step.type = bad[i].type;
        assert_int_equal(take(w, &step, 1), GTM_RECORDS_MALFORMED);
    }
    one = (struct dns_rdata){(const uint8_t *)"abcd", 4};
    step.type = DNS_TYPE_A;
    step.ttl_s = 400 * 86400 + 1; /* no signature outlives it */
    assert_int_equal(take(w, &step, 1), GTM_RECORDS_MALFORMED);
    assert_int_equal(dns_rdata_parse(DNS_TYPE_TXT, "x\n$INCLUDE y", APEX, &text, NULL), GTM_EPARSE);
    for (unsigned i = 0; i < GTM_RECORDS_SET_RECORDS; i++)
        gtm_buf_addf(&text, "add a A 10.0.0.%u|", i);
    EXPECT(w, {text.data, "done"}, {"add a A 10.0.1.0", "too_much"});
    gtm_buf_clear(&text);
    for (unsigned i = 0; i < 32; i++)
        gtm_buf_addf(&text, "add b TYPE%u \\# 1 00|", 65280 + i);
    EXPECT(w, {text.data, "done"}, {"add b TXT x", "too_much"});
    gtm_buf_fini(&text);
}

static void a_later_file_wins_and_the_set_is_kept(void **state)
{
    struct world *w = *state;
    struct dns_zone_found found;
    struct dns_zone_info info;
    struct gtm_error err = {0};
    size_t left_out = 0;
    EXPECT(w,
           {"add a A 192.0.2.1|add b CNAME x|add x.cut TXT x|add free TXT x|add n NS ns1", "done"});
    dns_zone_unref(w->zone);
    w->zone = zone_of(ZONE "a A 192.0.2.7\na A 192.0.2.8\nb TXT x\ncut NS ns1\nx.n TXT x\n");
    const struct dns_overlay overlay = {w->zone, DNS_ZONE_UNSIGNED, w->table->overlay.sets,
                                        w->table->overlay.count, 3};
    struct dns_zone *laid = dns_overlay_lay(&overlay, &left_out, &err);
    assert_non_null(laid);
    assert_int_equal(left_out, 4);
    dns_zone_info(laid, &info);
    assert_int_equal(info.serial, 2); /* RFC 1982 */
    dns_zone_look(laid, (const uint8_t *)"\1a\7example\3com", DNS_TYPE_A, &found);
    assert_int_equal(dns_zone_addresses(&found, NULL, 0), 2);
    assert_true(dns_overlay_has(laid, (const uint8_t *)"\4free\7example\3com", DNS_TYPE_TXT));
    assert_int_equal(dns_zone_slot(laid, (const uint8_t *)"\3cdn\7example\3com", DNS_TYPE_CNAME),
                     1);
    dns_zone_unref(laid);
    EXPECT(w, {"has b CNAME", "no_set"}, {"set a A 192.0.2.1", "of_file"},
           {"remove a A|remove b CNAME", "done"});
    assert_int_equal(records__count(w->table), 3);
}

static void a_follower_has_what_the_writer_has(void **state)
{
    struct world *w = *state;
    struct records__table *follower = NULL;
    uint64_t follower_last = 0;
    unsigned seed = 1, most_pages = 0;
    for (unsigned round = 0; round < 200; round++) {
        struct gtm_buf text = {0};
        struct records__table *next = NULL;
        struct gtm_error err = {0};
        size_t bytes = 0;
        for (int n = round % 4 ? 1 : 150; n > 0; n--)
            if (rand_r(&seed) % 3)
                gtm_buf_addf(&text, "set h%d TXT %0200d|", rand_r(&seed) % 900, rand_r(&seed));
            else
                gtm_buf_addf(&text, "remove h%d|", rand_r(&seed) % 900);
        EXPECT(w, {text.data, "done"});
        gtm_buf_fini(&text);
        for (size_t i = 0; i < w->stored.count; i++)
            bytes += w->pages[i].len;
        assert_true(bytes < (w->table ? w->table->bytes : 0) * 2 + (200u << 10));
        most_pages = w->stored.count > most_pages ? (unsigned)w->stored.count : most_pages;
        if (rand_r(&seed) % 8)
            continue;
        assert_int_equal(
            records__read(&w->stored, round % 2 ? follower : NULL, follower_last, &next, &err), 0);
        assert_true(next->sum == w->table->sum);
        records__table_unref(follower);
        follower = next;
        follower_last = w->stored.head.last;
    }
    records__table_unref(follower);
    assert_in_range(most_pages, 4, 40);
    assert_true(w->stored.head.first > 100);
}

static void damage_is_seen(void **state)
{
    struct world *w = *state;
    struct records__table *table = NULL;
    struct gtm_error err = {0};
    EXPECT(w, {"add a A 192.0.2.1", "done"});
    *(char *)(uintptr_t)strstr(w->pages[0].text, "c0000201") = 'd';
    assert_int_equal(records__read(&w->stored, NULL, 0, &table, &err), GTM_ECORRUPT);
    assert_int_equal(records__count(table), 1);
    records__table_unref(table);
    *(char *)(uintptr_t)strchr(w->pages[0].text, '1') = '2';
    assert_int_equal(records__read(&w->stored, NULL, 0, &table, &err), GTM_EUNSUPPORTED);
    assert_string_equal(err.text, "page 1: a newer gtmd wrote it");
    records__table_unref(table);
}

/* Stored heads name it: it may never come out otherwise. */
static void the_sum_stays_what_it_is(void **state)
{
    struct world *w = *state;
    EXPECT(w, {"add a A 192.0.2.1", "done"});
    assert_string_equal(
        w->pages[0].text,
        "{\"v\":1,\"sets\":[[\"a.example.com.\",1,60,\"me\",1,\"\",[\"c0000201\"]]]}");
    assert_int_equal(w->table->sum, UINT64_C(0x6e5fa878a21aaf3b));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_head_of_0_3_0_is_read_and_written_alike(void **state)
{
    const char *text = "{'v':1,'version':7,'first':2,'last':3,'sets':4,'sum':'00000000000000af'}";
    const char *bad = "{'v':1,'version':7,'first':2,'last':3,'sets':4,'sum':'af'}";
    struct records__stored stored = {.apex = (const uint8_t *)"\1a", .head.first = 1};
    struct records__head head;
    struct records__table *table = NULL;
    struct records__plan plan = {0};
    struct gtm_error err = {0};
    assert_int_equal(records__head_parse(test_stored(text), strlen(text), &head, &err), GTM_OK);
    assert_true(head.version == 7 && head.first == 2 && head.last == 3);
    assert_true(head.sets == 4 && head.sum == 0xaf);
    assert_int_equal(records__head_parse(test_stored(bad), strlen(bad), &head, &err), GTM_ECORRUPT);
    assert_int_equal(records__read(&stored, NULL, 0, &table, &err), GTM_OK);
    assert_int_equal(
        records__plan(&stored, table, &(struct records__list){0}, 1, true, &plan, &err), GTM_OK);
    assert_string_equal(
        plan.head_text,
        test_stored("{'v':1,'version':1,'first':1,'last':0,'sets':0,'sum':'0000000000000000'}"));
    records__plan_fini(&plan);
    records__table_unref(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(the_file_and_the_policies_come_first),
                                       TEST(no_host_is_taken_from_a_steered_wildcard),
                                       TEST(what_its_key_cannot_sign_is_refused),
                                       TEST(sets_beside_each_other),
                                       TEST(prerequisites_see_the_zone_as_it_is_answered),
                                       TEST(a_set_has_one_owner),
                                       TEST(bad_data_and_bounds),
                                       TEST(a_later_file_wins_and_the_set_is_kept),
                                       TEST(a_follower_has_what_the_writer_has),
                                       TEST(damage_is_seen),
                                       TEST(a_head_of_0_3_0_is_read_and_written_alike),
                                       TEST(the_sum_stays_what_it_is)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
