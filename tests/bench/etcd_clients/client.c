/* SPDX-License-Identifier: Apache-2.0
 *
 * libetcdc in tests/bench/run etcdc; suite/etcd_clients.py says what each client does.
 */
#include "gtm/base/loop.h"
#include "gtm/etcdc/etcdc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VALUE_BYTES 100
#define AT_ONCE     32

static struct gtm_loop *loop;
static struct etcdc *etcd;
static unsigned awaited; /* answers and events */
static unsigned reads_left;
static bool following;

static void must(bool good, const char *what)
{
    if (good)
        return;
    fprintf(stderr, "%s\n", what);
    exit(1);
}

static void came(void)
{
    if (--awaited == 0)
        gtm_loop_stop(loop);
}

static void get(void);

static void on_answer(void *arg, const struct etcdc_answer *answer)
{
    (void)arg;
    must(answer->code == ETCDC_OK, answer->text);
    if (reads_left > 0) {
        reads_left--;
        get();
    }
    came();
}

static void on_event(void *arg, const struct etcdc_event *event)
{
    (void)arg;
    if (following && event->type == ETCDC_PUT)
        printf("%.*s\n", (int)event->kv->value.n, (const char *)event->kv->value.p);
    else if (!following && event->type == ETCDC_PUT)
        came();
}

static void get(void)
{
    awaited++;
    must(etcdc_range(etcd, etcdc_str("plain"), etcdc_str(""), 0, 0, 0, on_answer, NULL) == ETCDC_OK,
         "no read");
}

static void put(const char *key)
{
    static const char value[VALUE_BYTES];
    awaited++;
    must(etcdc_put(etcd, etcdc_str(key), etcdc_bytes(value, sizeof(value)), 0, 0, on_answer,
                   NULL) == ETCDC_OK,
         "no write");
}

static void once(const char *what)
{
    if (strcmp(what, "get") == 0) {
        get();
    } else if (strcmp(what, "put") == 0) {
        put("plain");
    } else {
        awaited++;
        put("watched");
    }
    gtm_loop_run(loop);
}

static void measure(const char *what, unsigned count)
{
    if (strcmp(what, "many") == 0) {
        reads_left = count - AT_ONCE;
        for (unsigned i = 0; i < AT_ONCE; i++)
            get();
        gtm_loop_run(loop);
        count = 0;
    }
    for (unsigned i = 0; i < count; i++) {
        uint64_t began_ns = gtm_boot_ns();
        once(what);
        printf("%llu ", (unsigned long long)(gtm_boot_ns() - began_ns));
    }
    printf("\n");
}

int main(int argc, char **argv)
{
    struct gtm_error err = {0};
    char line[64];

    must(argc > 2, "usage: client measure|follow URL...");
    setvbuf(stdout, NULL, _IOLBF, 0);
    following = strcmp(argv[1], "follow") == 0;
    loop = gtm_loop_new();
    struct etcdc_opts opts = {.loop = loop,
                              .endpoints = (const char *const *)argv + 2,
                              .endpoints_count = (size_t)argc - 2};
    etcd = loop ? etcdc_new(&opts, &err) : NULL;
    must(etcd != NULL, err.text);
    /* The key is there: the listing has it. */
    struct etcdc_watch_opts watched = {.key = etcdc_str("watched")};
    must(etcdc_watch(etcd, &watched, on_event, NULL) != NULL, "no watch");
    awaited = 1;
    gtm_loop_run(loop);
    while (fgets(line, sizeof(line), stdin)) {
        char *count = strchr(line, ' ');
        must(count != NULL, "no count");
        *count++ = '\0';
        measure(line, (unsigned)strtoul(count, NULL, 10));
    }
    return 0;
}
