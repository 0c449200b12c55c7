// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the ranking on random and on scripted cluster states. There is at most one positive score,
 * an older server never beats a newer one that is present, and the order of candidates is
 * irrelevant.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/ha/protocol/core/rank.h"

#define STATES 200000

static uint64_t state = 1;
static char names[REDIS_MEMBERS_MAX][8];
static struct redis_state_message lasts[REDIS_MEMBERS_MAX];

static unsigned below(unsigned limit)
{
    state = state * 6364136223846793005ULL + 1442695040888963407ULL;
    return (unsigned)(state >> 33) % limit;
}

static void draw(struct rank_candidate *c, unsigned i)
{
    snprintf(names[i], sizeof(names[i]), "n%u", i);
    lasts[i] = (struct redis_state_message){
        .server = below(10) ? 5 : below(6),
        .role = MEMBER_ROLE_REPLICA,
        .link = below(20) ? MEMBER_LINK_DOWN : MEMBER_LINK_SYNCING,
        .offset = below(4),
        .priority = below(4) ? 100 : below(2) * 10,
        .live = below(2),
        .exact = below(10) > 0,
        .empty = below(4) == 0,
        .eligible = below(12) > 0,
        .full = below(8) == 0,
        .yields = below(8) == 0,
    };
    *c = (struct rank_candidate){
        .node = i + 1,
        .name = names[i],
        .in_ring = below(8) > 0,
        .has_reported = below(10) > 0,
        .written_off = below(10) == 0,
        .has_recorded_data = below(2),
        .epoch = below(3),
        .final = below(20) > 0,
        .last = &lasts[i],
    };
    lasts[i].files_missing = c->epoch && below(8) == 0;
    lasts[i].replid.byte[0] = (uint8_t)(c->epoch ? c->epoch : 10 + below(2));
}

static void draw_input(struct rank_input *input)
{
    memset(input, 0, sizeof(*input));
    input->count = 1 + below(5);
    input->max_lag = below(4) ? 0 : 1;
    input->primary_offset = below(5);
    input->grace_expired = below(2);
    for (unsigned i = 0; i < input->count; i++)
        draw(&input->candidate[i], i);
    input->candidate[below((unsigned)input->count)].last_primary = below(2);
}

static bool is_present(const struct rank_candidate *c)
{
    return c->in_ring && c->has_reported && c->last->server == MEMBER_SERVER_RESPONDING &&
           c->last->link != MEMBER_LINK_SYNCING;
}

static void at_most_one_positive_score(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input input;
        struct rank_result ranking;
        int positive = 0;
        draw_input(&input);
        rank_candidates(&input, &ranking);
        for (size_t j = 0; j < input.count; j++)
            positive += ranking.score[j] > 0;
        assert_int_equal(positive, ranking.verdict == RANK_DECIDED);
        if (ranking.verdict == RANK_DECIDED)
            assert_true(ranking.score[ranking.winner] > 0);
        else
            assert_int_not_equal(ranking.reason, RANK_REASON_NONE);
    }
}

static void older_server_never_beats_newer(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input input;
        struct rank_result ranking;
        draw_input(&input);
        rank_candidates(&input, &ranking);
        if (ranking.verdict != RANK_DECIDED)
            continue;
        const struct rank_candidate *winner = &input.candidate[ranking.winner];
        bool successor = winner->last->priority; /* A server with priority 0 needs a successor. */
        assert_true(is_present(winner) && winner->last->eligible && !winner->last->files_missing);
        for (size_t j = 0; j < input.count; j++) {
            const struct rank_candidate *c = &input.candidate[j];
            if (!is_present(c))
                continue;
            assert_true(c->final); /* Otherwise it may still advance and become the newer one. */
            assert_true(c->epoch <= winner->epoch);
            successor =
                successor || ((c->last->eligible || c->last->files_missing) && c->last->priority);
            /* A server that rejects commands cannot win, and is waited for. */
            bool rival = c->epoch == winner->epoch && (c->last->eligible || !c->written_off) &&
                         c->last->exact && winner->last->exact &&
                         (c->epoch || !c->last->empty || winner->last->empty);
            if (rival)
                assert_true(c->last->offset <= winner->last->offset);
            if (ranking.score[j] == RANK_SCORE_EQUAL)
                assert_int_equal(c->last->offset, winner->last->offset);
        }
        assert_true(successor);
    }
}

/* All daemons must agree, in whatever order they discovered the members. */
static void candidate_order_does_not_matter(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input input, turned;
        struct rank_result ranking, other;
        draw_input(&input);
        turned = input;
        for (size_t j = 0; j < input.count; j++)
            turned.candidate[j] = input.candidate[input.count - 1 - j];
        rank_candidates(&input, &ranking);
        rank_candidates(&turned, &other);
        assert_int_equal(ranking.verdict, other.verdict);
        assert_int_equal(ranking.reason, other.reason);
        if (ranking.verdict == RANK_DECIDED && input.candidate[ranking.winner].last->exact)
            assert_int_equal(input.candidate[ranking.winner].node,
                             turned.candidate[other.winner].node);
    }
}

/* Sets up two healthy replicas. The first has the better priority, and the second more data. */
static struct rank_input two_replicas(void)
{
    struct rank_input input = {.count = 2};

    for (unsigned i = 0; i < 2; i++) {
        draw(&input.candidate[i], i);
        lasts[i] = (struct redis_state_message){.server = MEMBER_SERVER_RESPONDING,
                                                .role = MEMBER_ROLE_REPLICA,
                                                .offset = 100 + i,
                                                .priority = i ? 100 : 1,
                                                .live = true,
                                                .exact = true,
                                                .eligible = true};
        input.candidate[i] = (struct rank_candidate){.node = i + 1,
                                                     .name = names[i],
                                                     .in_ring = true,
                                                     .has_reported = true,
                                                     .epoch = 1,
                                                     .final = true,
                                                     .last = &lasts[i]};
    }
    return input;
}

static void other_primaries_count_after_the_priority_and_before_the_name(void **unused)
{
    struct rank_input input = two_replicas();

    lasts[0].offset = lasts[1].offset;
    lasts[0].priority = lasts[1].priority = 100;
    assert_true(rank_is_higher(&input.candidate[0], &input.candidate[1]));
    lasts[0].other_primaries = 1;
    assert_true(rank_is_higher(&input.candidate[1], &input.candidate[0]));
    lasts[0].priority = 10;
    assert_true(rank_is_higher(&input.candidate[0], &input.candidate[1]));
}

static void highest_offset_wins_regardless_of_priority(void **unused)
{
    struct rank_input input = two_replicas();
    struct rank_result ranking;

    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.winner, 1);
    lasts[1].offset = 100;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.winner, 0);
    lasts[1].switchover_target = true; /* It is the target of a switchover. */
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.winner, 1);
    lasts[1].switchover_target = false;
    lasts[0].yields = true; /* It has just handed over. */
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.winner, 1);
    assert_int_equal(ranking.score[0], RANK_SCORE_EQUAL);
}

static void loading_server_with_more_data_is_waited_for(void **unused)
{
    struct rank_input input = two_replicas();
    struct rank_result ranking;

    input.grace_expired = true;
    lasts[1].server = MEMBER_SERVER_LOADING;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_BLOCKED);
    assert_int_equal(ranking.reason, RANK_REASON_AHEAD);
    assert_int_equal(ranking.node, input.candidate[1].node);
    lasts[1].offset = lasts[0].offset;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_DECIDED);
    assert_int_equal(ranking.winner, 0);
}

static void force_promote_ends_wait_for_seal(void **unused)
{
    struct rank_input input = two_replicas();
    struct rank_result ranking;

    lasts[0].forced = true;
    input.candidate[1].final = false;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_WAIT);
    input.grace_expired = true;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_DECIDED);
    assert_int_equal(ranking.winner, 0);
}

/* Node 1 lost its link some time before the primary, node 2, disappeared. */
static void outdated_replica_waits_for_absent_primary(void **unused)
{
    struct rank_input input = two_replicas();
    struct rank_result ranking;
    struct rank_candidate *primary = &input.candidate[1];

    input.grace_expired = true;
    primary->in_ring = primary->has_reported = false;
    primary->has_recorded_data = primary->last_primary = true;
    lasts[1].offset = lasts[0].offset + 100;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_BLOCKED);
    assert_int_equal(ranking.node, primary->node);
    lasts[0].current = true; /* It was caught up until a moment ago. */
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_DECIDED);
    lasts[0].current = false;
    primary->written_off = true;
    rank_candidates(&input, &ranking);
    assert_int_equal(ranking.verdict, RANK_DECIDED);
}

/* This includes a primary that predates the cluster. A constraint may tie the role to its node. */
static void existing_primary_stays_regardless_of_priority(void **unused)
{
    for (unsigned epoch = 0; epoch < 2; epoch++) {
        struct rank_input input = two_replicas();
        struct rank_result ranking;

        lasts[1].role = MEMBER_ROLE_PRIMARY;
        for (unsigned i = 0; i < 2; i++) {
            input.candidate[i].epoch = epoch;
            lasts[i].offset = 100;
        }
        rank_candidates(&input, &ranking);
        assert_int_equal(ranking.winner, 1);
        lasts[0].offset = 101; /* The offset comes first. */
        rank_candidates(&input, &ranking);
        assert_int_equal(ranking.winner, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(at_most_one_positive_score),
        cmocka_unit_test(older_server_never_beats_newer),
        cmocka_unit_test(candidate_order_does_not_matter),
        cmocka_unit_test(other_primaries_count_after_the_priority_and_before_the_name),
        cmocka_unit_test(highest_offset_wins_regardless_of_priority),
        cmocka_unit_test(outdated_replica_waits_for_absent_primary),
        cmocka_unit_test(force_promote_ends_wait_for_seal),
        cmocka_unit_test(loading_server_with_more_data_is_waited_for),
        cmocka_unit_test(existing_primary_stays_regardless_of_priority),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
