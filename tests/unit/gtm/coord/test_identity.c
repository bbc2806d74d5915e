/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose store it is: situations that people meet, told as what each question finds; and the rules
 * of identity.h for every identity with every other.
 */
#include "gtm/coord/identity.h"

#include "gtm/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define FOR_MS  3000u
#define STEP_MS 500u

/* What this node knows: cluster 5, epoch 1, revision 100, entry 7 of the audit chain, view 9. */
#define KNOWN                                                                            \
    {                                                                                    \
        .cluster_id = 5, .epoch = 1, .revision = 100, .id = "a", .marks = { 7, "h7", 9 } \
    }
#define FOUND(cluster, epoch_, revision_, id_, audit_, hash, view_)                          \
    {                                                                                        \
        .cluster_id = cluster, .epoch = epoch_, .revision = revision_, .id = id_, .marks = { \
            audit_,                                                                          \
            hash,                                                                            \
            view_                                                                            \
        }                                                                                    \
    }

/* Each row is asked ten times, half a second apart: `found` in the first `times` (0 = all ten),
 * then `later`. */
struct situation {
    const char *what;
    struct coord__identity known, found, later;
    unsigned times;
    const char *words; /* of the ten: O urs, A dopted, R efused, ? in doubt */
    const char *why;   /* in the last one's reason */
};

static const struct situation situations[] = {
    {"nothing has happened", KNOWN, FOUND(5, 1, 100, "a", 7, "h7", 9), {0}, 0, "OOOOOOOOOO", ""},
    {"life went on", KNOWN, FOUND(5, 1, 900, "a", 12, "h7", 30), {0}, 0, "OOOOOOOOOO", ""},
    {"the chain was pruned beyond what is known",
     KNOWN,
     FOUND(5, 1, 900, "a", 99, "", 30),
     {0},
     0,
     "OOOOOOOOOO",
     ""},
    {"restored from before",
     KNOWN,
     FOUND(5, 1, 60, "a", 5, "h5", 6),
     {0},
     0,
     "??????RRRR",
     "went back from 100 to 60"},
    {"restored, and its revision is ahead: an operator's order is missing",
     KNOWN,
     FOUND(5, 1, 500, "a", 6, "h6", 9),
     {0},
     0,
     "??????RRRR",
     "ends with entry 6"},
    {"restored, and others went on with it: the chain is another",
     KNOWN,
     FOUND(5, 1, 500, "a", 8, "x7", 20),
     {0},
     0,
     "??????RRRR",
     "entry 7"},
    {"restored, and its revision is ahead: verdicts are missing",
     KNOWN,
     FOUND(5, 1, 500, "a", 7, "h7", 8),
     {0},
     0,
     "??????RRRR",
     "view 8"},
    {"restored right after the backup: nothing is missing, but its terms began anew",
     {.cluster_id = 5, .epoch = 1, .revision = 100, .id = "a", .marks = {7, "h7", 9}, .term = 6},
     {.cluster_id = 5, .epoch = 1, .revision = 100, .id = "a", .marks = {7, "h7", 9}, .term = 2},
     {.cluster_id = 5, .epoch = 1, .revision = 900, .id = "a", .marks = {7, "h7", 20}, .term = 9},
     8,
     "??????RRRR",
     "has grown since"},
    {"another leader: the term is higher",
     {.cluster_id = 5, .epoch = 1, .revision = 100, .id = "a", .marks = {7, "h7", 9}, .term = 6},
     {.cluster_id = 5, .epoch = 1, .revision = 100, .id = "a", .marks = {7, "h7", 9}, .term = 7},
     {0},
     0,
     "OOOOOOOOOO",
     ""},
    {"restored, refused, and then it grows past what is known", KNOWN,
     FOUND(5, 1, 60, "a", 7, "h7", 9), FOUND(5, 1, 500, "a", 7, "h7", 9), 8, "??????RRRR",
     "has grown since"},
    {"restored, refused, adopted", KNOWN, FOUND(5, 1, 60, "a", 5, "h5", 6),
     FOUND(5, 2, 61, "b", 5, "h5", 6), 8, "??????RRAO", ""},
    {"restored from before gtm had given it an identity",
     KNOWN,
     FOUND(5, 0, 20, "", 0, "", 0),
     {0},
     0,
     "??????RRRR",
     "no identity"},
    {"a member that was paused answers with what it had then", KNOWN,
     FOUND(5, 1, 60, "a", 5, "h5", 6), FOUND(5, 1, 101, "a", 7, "h7", 9), 4, "????OOOOOO", ""},
    {"a member lags since before the last restore", KNOWN, FOUND(5, 0, 60, "a", 5, "h5", 6),
     FOUND(5, 1, 101, "a", 7, "h7", 9), 1, "?OOOOOOOOO", ""},
    {"wiped, and started with the same flags", KNOWN, FOUND(5, 0, 3, "", 0, "", 0),
     FOUND(5, 1, 500, "b", 0, "", 1), 8, "??????RRRR", "other data of the same epoch"},
    {"another etcd",
     KNOWN,
     FOUND(6, 0, 500, "", 0, "", 0),
     {0},
     0,
     "RRRRRRRRRR",
     "another cluster"},
    {"another etcd for a moment, then ours", KNOWN, FOUND(6, 1, 500, "c", 1, "", 1),
     FOUND(5, 1, 101, "a", 7, "h7", 9), 4, "RRRROOOOOO", ""},
    {"a store of before without marks, restored: its revision tells",
     {.cluster_id = 5, .epoch = 1, .revision = 100},
     FOUND(5, 1, 60, "", 0, "", 0),
     {0},
     0,
     "??????RRRR",
     "went back"},
    {"a store of before without marks, and life went on",
     {.cluster_id = 5, .epoch = 1, .revision = 100},
     FOUND(5, 1, 160, "", 3, "", 2),
     {0},
     0,
     "OOOOOOOOOO",
     ""},
    {"a new node", {0}, FOUND(5, 1, 60, "a", 5, "h5", 6), {0}, 0, "AOOOOOOOOO", ""},
};

/* As the store does it: what was accepted is known, and what was refused is remembered. */
static char ask(struct coord__identity *known, const struct coord__identity *found,
                struct coord__doubt *doubt, uint64_t now_ms, char why[COORD__WHY_BYTES])
{
    enum coord__judgement first = coord__identity_judge(known, found, why);
    enum coord__judgement word = coord__doubt_next(doubt, first, now_ms, FOR_MS);
    if (word == COORD__REFUSED && first == COORD__BEHIND && found->epoch == known->epoch)
        known->refused = true;
    if (word == COORD__OURS || word == COORD__ADOPTED) {
        coord__identity_take(known, found->epoch, found->id);
        known->cluster_id = found->cluster_id;
        known->revision = found->revision;
        known->marks = found->marks;
        known->term = found->term;
    }
    return "OAR?"[word];
}

static void situations_that_people_meet(void **state)
{
    for (size_t i = 0; i < sizeof(situations) / sizeof(situations[0]); i++) {
        const struct situation *s = &situations[i];
        struct coord__identity known = s->known;
        struct coord__doubt doubt = {0};
        char words[11] = "", why[COORD__WHY_BYTES];
        for (unsigned n = 0; n < 10; n++)
            words[n] = ask(&known, s->times && n >= s->times ? &s->later : &s->found, &doubt,
                           1000 + n * STEP_MS, why);
        if (strcmp(words, s->words) != 0 || !strstr(why, s->why) || (!s->why[0] && why[0]))
            fail_msg("%s: %s, not %s (%s)", s->what, words, s->words, why);
    }
}

/* One node was there when the backup was made and has seen more since, one has lost its disk. The
 * second takes the restored store and goes on with it; the first must not follow. */
static void two_nodes_disagree(void **state)
{
    struct coord__identity one = KNOWN, two = {0}, etcd = FOUND(5, 1, 60, "a", 5, "h5", 6);
    struct coord__doubt doubt[2] = {{0}};
    char why[COORD__WHY_BYTES];
    for (unsigned n = 0; n < 100; n++) {
        uint64_t now_ms = 1000 + n * STEP_MS;
        struct coord__identity own = etcd; /* what it knows last is there: it wrote it */
        own.marks.audit_hash[0] = '\0';
        assert_int_equal(ask(&two, &own, &doubt[1], now_ms, why), n ? 'O' : 'A');
        char word = ask(&one, &etcd, &doubt[0], now_ms, why);
        assert_int_equal(word, now_ms < 1000 + FOR_MS ? '?' : 'R');
        etcd.revision += 5; /* by the second one's writes */
        etcd.marks.audit++;
        etcd.marks.view++;
        snprintf(etcd.marks.audit_hash, sizeof(etcd.marks.audit_hash), "%s",
                 etcd.marks.audit < 7 ? "h6" : "x7");
    }
    etcd.epoch = 2;
    assert_int_equal(ask(&one, &etcd, &doubt[0], 99000, why), 'A');
    assert_int_equal(ask(&two, &etcd, &doubt[1], 99000, why), 'A');
}

/* What was heard before an outage says nothing of who answers first after it. */
static void a_doubt_begins_anew_after_a_silence(void **state)
{
    struct coord__doubt doubt = {0};
    for (uint64_t now_ms = 1000; now_ms < 3500; now_ms += STEP_MS)
        assert_int_equal(coord__doubt_next(&doubt, COORD__BEHIND, now_ms, FOR_MS), COORD__BEHIND);
    for (uint64_t now_ms = 60000; now_ms < 63000; now_ms += STEP_MS)
        assert_int_equal(coord__doubt_next(&doubt, COORD__BEHIND, now_ms, FOR_MS), COORD__BEHIND);
    assert_int_equal(coord__doubt_next(&doubt, COORD__BEHIND, 63000, FOR_MS), COORD__REFUSED);
}

/* --- every identity with every other --- */

/* The table of identity.h again, from its words. */
static enum coord__judgement expected(const struct coord__identity *known,
                                      const struct coord__identity *found)
{
    bool two_ids = known->id[0] && found->id[0] && known->id[0] != found->id[0];
    if (found->restoring)
        return COORD__REFUSED;
    if (known->cluster_id == 0 || found->epoch > known->epoch)
        return COORD__ADOPTED;
    if (found->cluster_id != known->cluster_id)
        return COORD__REFUSED;
    if (found->epoch < known->epoch || (!two_ids && found->revision < known->revision))
        return COORD__BEHIND;
    return two_ids ? COORD__REFUSED : COORD__OURS;
}

static struct coord__identity identity_number(unsigned n, bool found)
{
    static const char *const ids[] = {"", "a", "b"};
    struct coord__identity id = {.cluster_id = n % 3,
                                 .epoch = n / 3 % 3,
                                 .revision = 8 + n / 9 % 3,
                                 .restoring = found && n / 81 % 2};
    if (found && id.cluster_id == 0)
        id.cluster_id = 3; /* etcd has one */
    snprintf(id.id, sizeof(id.id), "%s", ids[n / 27 % 3]);
    return id;
}

static void every_identity_with_every_other(void **state)
{
    unsigned words[4] = {0}, made_anew = 0;
    for (unsigned k = 0; k < 81; k++)
        for (unsigned f = 0; f < 162; f++) {
            struct coord__identity known = identity_number(k, false),
                                   found = identity_number(f, true);
            char why[COORD__WHY_BYTES];
            enum coord__judgement word = coord__identity_judge(&known, &found, why);
            if (word != expected(&known, &found))
                fail_msg("known %u, found %u: %d (%s)", k, f, word, why);
            assert_int_equal(why[0] != '\0', word == COORD__REFUSED || word == COORD__BEHIND);
            words[word]++;
            made_anew += strstr(why, "other data of the same epoch") != NULL;
        }
    for (int i = 0; i < 4; i++)
        assert_true(words[i] > 0);
    /* 2 clusters, 3 epochs, 9 pairs of revisions, 2 pairs of two ids; all other things alike. */
    assert_int_equal(made_anew, 2 * 3 * 9 * 2);
}

static void what_is_taken_of_an_identity(void **state)
{
    struct coord__identity known = {.epoch = 1};
    coord__identity_take(&known, 1, "a");
    assert_string_equal(known.id, "a");
    coord__identity_take(&known, 1, ""); /* not known: nothing is forgotten */
    assert_string_equal(known.id, "a");
    coord__identity_take(&known, 2, "");
    assert_string_equal(known.id, "");
    coord__identity_take(&known, 3, "b");
    assert_string_equal(known.id, "b");
    assert_int_equal(known.epoch, 3);
    known.refused = true;
    coord__identity_take(&known, 3, "b");
    assert_true(known.refused);
    coord__identity_take(&known, 4, "b"); /* an operator's word */
    assert_false(known.refused);
}

static int parse(const char *text, struct coord__identity *ret)
{
    return coord__identity_parse(text, strlen(text), ret, NULL);
}

static void the_text_of_an_identity(void **state)
{
    struct coord__identity id, other;
    char *text = coord__identity_print(4, true, 1, "us-1", "uli", NULL, NULL);
    assert_int_equal(parse(text, &id), 0);
    assert_int_equal(id.epoch, 4);
    assert_true(id.restoring);
    assert_int_equal(strlen(id.id), COORD__ID_BYTES - 1);
    for (size_t i = 0; i < strlen(text); i++)
        assert_int_not_equal(coord__identity_parse(text, i, &other, NULL), 0);
    gtm_free(text);
    text = coord__identity_print(4, true, 1, "us-1", "uli", NULL, NULL);
    assert_int_equal(parse(text, &other), 0);
    assert_string_not_equal(id.id, other.id);
    gtm_free(text);
    assert_int_equal(parse("{\"v\":1,\"epoch\":0}", &id), GTM_ECORRUPT);
    assert_int_equal(parse("{\"v\":9,\"epoch\":1}", &id), GTM_EUNSUPPORTED);
    assert_int_equal(parse("{\"v\":1,\"epoch\":1}", &id), 0);
    assert_string_equal(id.id, "");
    assert_int_equal(parse("{\"v\":1,\"epoch\":1,\"id\":\"a\\\"b\"}", &id), GTM_ECORRUPT);
    assert_int_equal(
        parse("{\"v\":1,\"epoch\":1,\"id\":\"0123456789abcdef0123456789abcdef0\"}", &id),
        GTM_ECORRUPT);
    assert_int_equal(coord__identity_parse(NULL, 0, &other, NULL), 0);
    assert_int_equal(other.epoch, 0);
    assert_string_equal(other.id, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(situations_that_people_meet),
        cmocka_unit_test(two_nodes_disagree),
        cmocka_unit_test(a_doubt_begins_anew_after_a_silence),
        cmocka_unit_test(every_identity_with_every_other),
        cmocka_unit_test(what_is_taken_of_an_identity),
        cmocka_unit_test(the_text_of_an_identity),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
