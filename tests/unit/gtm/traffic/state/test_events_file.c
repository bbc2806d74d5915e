/* SPDX-License-Identifier: Apache-2.0
 *
 * The file of events stays bounded. tests/e2e/daemon/test_event_history.py has restarts and damage.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/events.h"
#include "gtm/traffic/state/events_file.h"
#include "tests/support/unit.h"

#include "tests/support/deadline.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static struct gtm_clock_fake fake;
static char folder[] = "/tmp/gtm-events-XXXXXX";
static bool writes = true;

static bool may_write(void *ctx)
{
    return writes;
}

static void no_log(void *ctx, const char *line)
{
}

static uint64_t saved_id(void)
{
    struct gtm_events *events = gtm_events_new(&fake.clock);
    gtm_events_file_load(events, folder);
    uint64_t id = gtm_events_last_id(events);
    assert_true(id == 0 || gtm_events_mention(events, "group/g"));
    gtm_events_free(events);
    return id;
}

static void the_file_is_bounded_and_keeps_the_rare_events(void **state)
{
    gtm_clock_fake_init(&fake);
    assert_non_null(mkdtemp(folder));
    char *path = gtm_fs_join(folder, GTM_EVENTS_FILE), *text = NULL;
    struct gtm_host host = {.events = gtm_events_new(&fake.clock)};
    void *file =
        gtm_events_file_new(&host, &(struct gtm_events_file_opts){folder, may_write, NULL});
    const struct gtm_event storm = {.type = GTM_EVENT_HEALTH_CHANGED, .subject = "endpoint/a/b"};
    gtm_events_add(host.events,
                   &(struct gtm_event){.type = GTM_EVENT_GROUP_CHANGED, .subject = "group/g"});
    for (int round = 1; round <= 7; round++) {
        size_t len = 0, lines = 0;
        for (int i = 0; i < (round == 7 ? 3000 : 700); i++)
            gtm_events_add(host.events, &storm);
        for (time_t began = time(NULL); saved_id() != gtm_events_last_id(host.events);) {
            assert_in_time(time(NULL) - began < 30);
            gtm_events_file_module.second(file);
        }
        assert_int_equal(gtm_fs_read(path, 1 << 24, &text, &len, NULL), GTM_OK);
        for (size_t i = 0; i < len; i++)
            lines += text[i] == '\n';
        assert_in_range(lines, 700, GTM_EVENTS_FILE_LINES);
        gtm_free(text);
    }
    writes = false; /* as after a hand-over */
    gtm_events_add(host.events, &storm);
    gtm_events_file_module.stop(file);
    assert_int_equal(saved_id(), gtm_events_last_id(host.events) - 1);
    assert_true(unlink(path) == 0 && rmdir(folder) == 0);
    gtm_free(path);
    gtm_events_free(host.events);
}

int main(void)
{
    gtm_log_set_sink(no_log, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_file_is_bounded_and_keeps_the_rare_events)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
