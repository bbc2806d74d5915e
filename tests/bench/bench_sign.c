/* SPDX-License-Identifier: Apache-2.0
 *
 * Signing a large zone: bench/sign [STATIC_NAMES [DYNAMIC_NAMES [THREADS [ROUNDS]]]]. The first
 * signing is done once; the other steps in rounds, of which the median is shown. Memory is the most
 * that this process has held by then, the zone and its chain included.
 */
#include "dns/proof/sigs.h"
#include "tests/bench/bench.h"
#include "tests/support/sign_world.h"
#include "tests/support/temp_dir.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#define ROUNDS_MAX 50
#define LOOK_UPS   1000000

static struct sign_world w = {.names_a_slot = 1000, .endpoints = 3};
static struct dns_signed *s;
static struct dns_sign_report report;
static struct gtm_error err;
static unsigned threads, rounds;
static int64_t wall_s = SIGN_WORLD_NOW_S;
static char path[128];

static double sign(const struct dns_variants *drawn, const struct dns_signed *saved, bool renew)
{
    struct dns_sign_spec spec = sign_world_spec(&w, s, wall_s);
    spec.drawn = drawn;
    spec.saved = saved;
    spec.renew = renew;
    spec.threads = threads;
    double start = now_s();
    struct dns_signed *next = dns_sign(&spec, &report, &err);
    double took = now_s() - start;
    must(next && dns_signed_info(next)->missing == 0, err.text);
    dns_signed_unref(s);
    s = next;
    return took;
}

static double first(unsigned round)
{
    (void)round;
    return sign(NULL, NULL, false);
}

static double edit(unsigned round)
{
    static char text[40];
    snprintf(text, sizeof(text), "edited TXT %u", round);
    w.more = text;
    sign_world_make(&w);
    return sign(NULL, NULL, false);
}

static double new_set(unsigned round)
{
    struct dns_variants *drawn = dns_variants_new(w.slots);
    must(drawn != NULL, err.text);
    sign_world_add(drawn, 0, round, 2);
    double took = sign(drawn, NULL, false);
    dns_variants_unref(drawn);
    return took;
}

static double renewal(unsigned round)
{
    (void)round;
    wall_s = dns_signed_info(s)->renew_s;
    return sign(NULL, NULL, true);
}

static double save(unsigned round)
{
    double start = now_s();
    (void)round;
    must(dns_signed_save(s, path, &err) == GTM_OK, err.text);
    report.made = 0;
    return now_s() - start;
}

static double load(unsigned round)
{
    (void)round;
    dns_signed_unref(s);
    s = NULL;
    double start = now_s();
    struct dns_signed *saved = dns_signed_load(path, &err);
    must(saved != NULL, err.text);
    sign(NULL, saved, false);
    dns_signed_unref(saved);
    return now_s() - start;
}

/* Each waits for the one before, as an answer does. */
static double look_ups(unsigned round)
{
    static uint64_t ids[LOOK_UPS];
    const struct dns__sigs *table = &s->keys[0].main;
    for (size_t i = 0, draws = 0; i < LOOK_UPS; draws++) {
        uint64_t chance = dns__mix64(draws + (uint64_t)round * LOOK_UPS);
        const struct dns__shard *shard = table->shards[dns__shard_of(table->bits, chance)];
        size_t count = dns__shard_count(shard);
        if (count > 0)
            ids[i++] = dns__shard_sig(table, shard, chance % count)->id;
    }
    double start = now_s();
    for (size_t i = 0; i < LOOK_UPS;)
        i += 1 + (dns__sigs_find(table, ids[i])->covers >> 63);
    return now_s() - start;
}

static double step(const char *what, double (*run)(unsigned round), unsigned count)
{
    double took[ROUNDS_MAX];
    struct rusage usage;
    for (unsigned i = 0; i < count; i++)
        took[i] = run(i);
    qsort(took, count, sizeof(*took), compare_double);
    getrusage(RUSAGE_SELF, &usage);
    printf("%-28s %9.3f s %9zu made %6ld MB\n", what, took[count / 2], report.made,
           usage.ru_maxrss * 1024 / 1000000);
    fflush(stdout);
    return took[count / 2];
}

int main(int argc, char **argv)
{
    char dir[TEST_TEMP_DIR_BYTES];
    w.statics = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000000;
    w.dynamics = argc > 2 ? strtoul(argv[2], NULL, 10) : 100000;
    threads = argc > 3 ? (unsigned)strtoul(argv[3], NULL, 10) : 1;
    rounds = argc > 4 ? (unsigned)strtoul(argv[4], NULL, 10) : 10;
    if (threads < 1 || rounds < 1 || rounds > ROUNDS_MAX) {
        fprintf(stderr, "usage: sign [STATIC_NAMES [DYNAMIC_NAMES [THREADS [ROUNDS]]]]\n");
        return 2;
    }
    struct dns_key *key = sign_world_key(DNS_ALG_ECDSAP256, DNS_KEY_KSK);
    w.want = (struct dns_keyset){.count = 1, .keys = {{key, true, true, true, false}}};
    sign_world_make(&w);
    double took = step("first signing", first, 1);
    printf("  %.0f a second and thread, %.1f octets each\n", (double)report.made / took / threads,
           (double)dns_signed_info(s)->bytes / (double)report.made);
    step("1,000,000 look-ups", look_ups, rounds);
    step("a new set for 1,000 names", new_set, rounds);
    wall_s += 3600;
    sign(NULL, NULL, true);
    step("a batch of renewals", renewal, rounds);
    step("one record edited", edit, rounds);
    must(test_temp_dir_make("sign", dir) == 0, err.text);
    snprintf(path, sizeof(path), "%s/zone.sigs", dir);
    step("saving", save, rounds);
    step("loading and matching", load, rounds);
    test_temp_dir_remove(dir);
    dns_signed_unref(s);
    sign_world_fini(&w);
    dns_key_unref(key);
    return 0;
}
