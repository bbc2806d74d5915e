/* SPDX-License-Identifier: Apache-2.0
 *
 * Start files, streams, and the place of a Redis in its group's lineage. Real servers are in
 * tests/e2e/replication/test_groups_redis.py.
 */
#include "replication/driver/redis/formats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define GROUP 77u
#define SET   "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n*1\r\n\r\n"
#define PING  "*1\r\n$4\r\nping\r\n"
#define MULTI "*1\r\n$5\r\nMULTI\r\n" SET SET "*1\r\n$4\r\nEXEC\r\n"
#define DB(n) "*2\r\n$6\r\nSELECT\r\n$1\r\n" #n "\r\n"
#define DECOY "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$23\r\n" DB(9) "\r\n"

static struct rd_conf start;
static struct rd_saved_state mind;
static struct rd_info facts;
static struct repl_database db;

static bool include(void *arg, const char *pattern)
{
    assert_string_equal(pattern, "/a b/brake");
    return rd_parse_conf("replicaof 127.0.0.1 1\n", &start, include, NULL);
}

static const struct rd_conf *started(const char *text)
{
    start = rd_conf_default;
    assert_true(rd_parse_conf(text, &start, include, NULL));
    return &start;
}

static void the_last_word_of_a_start_file_is_its_brake(void **state)
{
    assert_true(started("slaveof a 6379\r\n  INCLUDE \"/a b/brake\"\r\n# replicaof a 1\r\n")
                    ->starts_sealed);
    assert_false(started("include \"/a b/brake\"\nreplicaof 10.0.0.1 6379")->starts_sealed);
    assert_false(started("replicaof 127.0.0.1 1\nreplicaof no one\n")->starts_sealed);
    assert_string_equal(started("requirepass \"open\nrequirepass 'a #b'\n")->password, "a #b");
    assert_string_equal(started("bind 10.0.0.1 127.0.0.2 -::1\n")->host, "127.0.0.2");
    assert_string_equal(started("bind * -::*\n")->host, "127.0.0.1");
    assert_string_equal(started("bind 10.0.0.1\n")->host, "10.0.0.1");
    assert_false(rd_listens("127.0.0.1 -::1", "10.0.0.1"));
    assert_true(rd_listens("127.0.0.1 *", "10.0.0.1") && rd_listens("127.0.0.1", "127.0.0.1"));
}

static void only_whole_writes_are_counted(void **state)
{
    static const char stream[] = PING SET PING MULTI;
    struct gtm_buf out = {0};
    assert_int_equal(rd_extract_writes(stream, strlen(stream), 0, &out), 2);
    assert_string_equal(out.data, SET MULTI);
    assert_int_equal(rd_extract_writes(stream + 1, strlen(stream) - 1, 0, &out), -1);
    assert_int_equal(rd_extract_writes(stream, strlen(stream) - 1, 0, &out), -1);
    assert_int_equal(rd_extract_writes("*1\r\n$99999999999999999999999\r\n", 30, 0, &out), -1);
    gtm_buf_fini(&out);
}

static void a_tail_begins_in_the_database_that_was_selected(void **state)
{
    static const char before[] = "f a command\r\n" DB(1) SET DB(3) DECOY PING;
    struct gtm_buf stream = {0}, out = {0};
    gtm_buf_addf(&stream, "%s%s", before, SET DB(0) PING DB(5) SET);
    assert_int_equal(rd_extract_writes(stream.data, stream.len, strlen(before), &out), 2);
    assert_string_equal(out.data, DB(3) SET DB(5) SET);
    gtm_buf_fini(&stream);
    gtm_buf_fini(&out);
}

static void add_stamp(struct gtm_buf *stream, uint64_t offset, enum rd_disk disk, const char *then)
{
    char text[RD_STAMP_BYTES];
    rd_stamp_text(&(struct rd_stamp){GROUP, 3, 5, offset, "aa", disk, {2, 70, 0}}, text);
    gtm_buf_addf(stream, "*3\r\n$3\r\nSET\r\n$9\r\n" RD_EPOCH_KEY "\r\n$%zu\r\n%s\r\n%s",
                 strlen(text), text, then);
}

static void the_fork_is_found_in_a_file_without_offsets(void **state)
{
    struct gtm_buf stream = {0}, file = {0}, out = {0};
    bool whole;
    gtm_buf_adds(&stream, SET);
    assert_int_equal(rd_bytes_after_stamp(stream.data, stream.len), -1);
    add_stamp(&stream, 100, RD_DISK_ALL, SET PING DB(1) MULTI PING);
    struct rd_fork fork = {3, 100, (uint64_t)rd_bytes_after_stamp(stream.data, stream.len)};
    add_stamp(&file, 50, RD_DISK_MOST, SET SET);
    add_stamp(&file, 100, RD_DISK_ALL, SET "#TS:17\r\n" DB(1) MULTI SET);
    add_stamp(&file, 900, RD_DISK_ALL, SET MULTI);
    int64_t from = rd_find_fork(file.data, file.len, &fork, &whole);
    assert_true(from > 0 && whole);
    assert_int_equal(rd_extract_writes(file.data, file.len, (size_t)from, &out), 3);
    assert_string_equal(out.data, DB(1) SET SET MULTI);
    add_stamp(&file, 950, RD_DISK_MOST, "");
    assert_true(rd_find_fork(file.data, file.len, &fork, &whole) == from && !whole);
    assert_int_equal(rd_find_fork(file.data, (size_t)from - 1, &fork, &whole), -1);
    fork.bytes++; /* the two are not of one history */
    assert_int_equal(rd_find_fork(file.data, file.len, &fork, &whole), -1);
    fork = (struct rd_fork){3, 101, 0}; /* a rewrite has taken that key away */
    assert_int_equal(rd_find_fork(file.data, file.len, &fork, &whole), -1);
    gtm_buf_fini(&stream);
    gtm_buf_fini(&file);
    gtm_buf_fini(&out);
}

static void a_manifest_names_the_last_file_in_its_folder(void **state)
{
    char name[REPL_HOST_BYTES];
    assert_true(rd_parse_manifest(
        "file b seq 1 type b\nfile i1 seq 1 type i\ntype i file \"i 2\"\nfile h type h\n", name));
    assert_string_equal(name, "i 2");
    assert_false(rd_parse_manifest("file i1 type i\nfile ../i2 type i\n", name));
    assert_false(rd_parse_manifest("file b seq 1 type b\nfile", name));
}

static void is_at(enum repl_role role, uint32_t timeline, uint64_t offset)
{
    db = (struct repl_database){0};
    rd_find_position(&mind, &facts, GROUP, &db);
    assert_int_equal(db.role, role);
    assert_int_equal(db.position.timeline, timeline);
    assert_int_equal(db.position.lsn, offset);
}

/* A replica that streams generation 3. */
static int setup(void **state)
{
    mind = (struct rd_saved_state){0};
    facts = (struct rd_info){
        .run = "1", .replid = "aa", .has_keys = true, .linked = true, .offset = 900};
    rd_parse_stamp("data 77 generation 3 epoch 5 offset 100 stream aa", &facts.stamp);
    is_at(REPL_STANDBY, 3, 900);
    facts.linked = false;
    return db.reborn || !db.stamped;
}

static void a_flush_does_not_take_its_place_away(void **state)
{
    facts.stamp = (struct rd_stamp){0};
    facts.has_keys = false;
    is_at(REPL_STANDBY, 3, 900);
    assert_true(db.system_id == GROUP && !db.reborn);
}

static void a_copy_that_was_not_loaded_leaves_it_empty(void **state)
{
    facts.syncing = true;
    is_at(REPL_STANDBY, 3, 900);
    facts.stamp = (struct rd_stamp){0};
    facts.syncing = facts.has_keys = false;
    is_at(REPL_EMPTY, 0, 0);
}

static void a_master_that_has_ended_is_known_also_without_its_brake(void **state)
{
    facts.master = true;
    is_at(REPL_PRIMARY, 3, 900);
    assert_false(mind.ended);
    facts.run[0] = '2';
    facts.replid[0] = 'b';
    is_at(REPL_PRIMARY, 4, 900);
    assert_true(mind.ended && !db.reborn);
}

static void a_generation_that_a_crash_took_out_of_the_data_is_not_begun_again(void **state)
{
    mind.next = 4;
    facts.run[0] = '2';
    is_at(REPL_STANDBY, 3, 900);
    assert_int_equal(db.newest_timeline, 4);
    facts.master = true; /* by hand, or without its brake */
    facts.replid[0] = 'b';
    is_at(REPL_PRIMARY, 5, 900);
}

static void a_restart_leaves_what_the_disk_had(void **state)
{
    facts.run[0] = '2';
    facts.loading = true;
    is_at(REPL_STARTING, 0, 0);
    facts.loading = false;
    facts.offset = 500;
    is_at(REPL_STANDBY, 3, 500);
    assert_true(db.reborn);
    facts.replid[0] = 'b'; /* from an append-only file */
    facts.offset = 0;
    is_at(REPL_STANDBY, 3, 100);
    facts.stamp = (struct rd_stamp){0};
    is_at(REPL_STANDBY, 1, 0);
    assert_true(db.system_id && db.system_id != GROUP);
    facts.has_keys = false;
    is_at(REPL_EMPTY, 0, 0);
}

static void a_stream_that_no_agent_has_named_is_another_generation(void **state)
{
    const struct rd_saved_state before = mind;
    memcpy(facts.former, facts.replid, RD_ID_BYTES);
    facts.replid[0] = 'b';
    facts.former_end = 900;
    is_at(REPL_STANDBY, 3, 900);
    facts.upstream_port = RD_NOWHERE_PORT;
    assert_true(rd_is_renamed(&mind, &facts));
    facts.offset = 950;
    assert_false(rd_is_renamed(&mind, &facts));
    is_at(REPL_STANDBY, 4, 950);
    assert_false(db.stamped);
    facts.master = true;
    is_at(REPL_PRIMARY, 4, 950);
    assert_int_equal(db.stamped_epoch, 0);
    mind = before;
    mind.next = 7; /* the agent died between the promotion and its answer */
    is_at(REPL_PRIMARY, 7, 950);
    facts.replid[0] = 'c'; /* its first replica */
    facts.former[0] = '\0';
    is_at(REPL_PRIMARY, 7, 950);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_word_of_a_start_file_is_its_brake),
        cmocka_unit_test(only_whole_writes_are_counted),
        cmocka_unit_test(a_tail_begins_in_the_database_that_was_selected),
        cmocka_unit_test(the_fork_is_found_in_a_file_without_offsets),
        cmocka_unit_test(a_manifest_names_the_last_file_in_its_folder),
        cmocka_unit_test_setup(a_copy_that_was_not_loaded_leaves_it_empty, setup),
        cmocka_unit_test_setup(a_master_that_has_ended_is_known_also_without_its_brake, setup),
        cmocka_unit_test_setup(a_generation_that_a_crash_took_out_of_the_data_is_not_begun_again,
                               setup),
        cmocka_unit_test_setup(a_flush_does_not_take_its_place_away, setup),
        cmocka_unit_test_setup(a_restart_leaves_what_the_disk_had, setup),
        cmocka_unit_test_setup(a_stream_that_no_agent_has_named_is_another_generation, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
