// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ranks over random cluster states: whatever the state, at most one positive score, never an older
 * server over a newer one that is there, and the same answer whatever the order of the list.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "protocol/core/rank.h"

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

static void draw_question(struct rank_input *question)
{
    memset(question, 0, sizeof(*question));
    question->count = 1 + below(5);
    question->max_lag = below(4) ? 0 : 1;
    question->primary_offset = below(5);
    question->grace_expired = below(2);
    for (unsigned i = 0; i < question->count; i++)
        draw(&question->candidate[i], i);
    question->candidate[below((unsigned)question->count)].last_primary = below(2);
}

static bool is_here(const struct rank_candidate *c)
{
    return c->in_ring && c->has_reported && c->last->server == MEMBER_SERVER_RESPONDING &&
           c->last->link != MEMBER_LINK_SYNCING;
}

static void one_positive_score(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input question;
        struct rank_result answer;
        int positive = 0;
        draw_question(&question);
        rank_candidates(&question, &answer);
        for (size_t j = 0; j < question.count; j++)
            positive += answer.score[j] > 0;
        assert_int_equal(positive, answer.verdict == RANK_DECIDED);
        if (answer.verdict == RANK_DECIDED)
            assert_true(answer.score[answer.winner] > 0);
        else
            assert_int_not_equal(answer.reason, RANK_REASON_NONE);
    }
}

static void never_older_over_newer(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input question;
        struct rank_result answer;
        draw_question(&question);
        rank_candidates(&question, &answer);
        if (answer.verdict != RANK_DECIDED)
            continue;
        const struct rank_candidate *winner = &question.candidate[answer.winner];
        bool successor =
            winner->last->priority; /* a server of priority 0 hands its data on to one */
        assert_true(is_here(winner) && winner->last->eligible && !winner->last->files_missing);
        for (size_t j = 0; j < question.count; j++) {
            const struct rank_candidate *c = &question.candidate[j];
            if (!is_here(c))
                continue;
            assert_true(c->final); /* else it may go on, and be the newer one */
            assert_true(c->epoch <= winner->epoch);
            successor =
                successor || ((c->last->eligible || c->last->files_missing) && c->last->priority);
            /* One that refuses orders does not lead, and is waited for. */
            bool rival = c->epoch == winner->epoch && (c->last->eligible || !c->written_off) &&
                         c->last->exact && winner->last->exact &&
                         (c->epoch || !c->last->empty || winner->last->empty);
            if (rival)
                assert_true(c->last->offset <= winner->last->offset);
            if (answer.score[j] == RANK_SCORE_EQUAL)
                assert_int_equal(c->last->offset, winner->last->offset);
        }
        assert_true(successor);
    }
}

/* All watches must agree, in whatever order each has met the members. */
static void order_does_not_matter(void **unused)
{
    for (int i = 0; i < STATES; i++) {
        struct rank_input question, turned;
        struct rank_result answer, other;
        draw_question(&question);
        turned = question;
        for (size_t j = 0; j < question.count; j++)
            turned.candidate[j] = question.candidate[question.count - 1 - j];
        rank_candidates(&question, &answer);
        rank_candidates(&turned, &other);
        assert_int_equal(answer.verdict, other.verdict);
        assert_int_equal(answer.reason, other.reason);
        if (answer.verdict == RANK_DECIDED && question.candidate[answer.winner].last->exact)
            assert_int_equal(question.candidate[answer.winner].node,
                             turned.candidate[other.winner].node);
    }
}

/* Two sound replicas; the first has the better priority, the second more data. */
static struct rank_input two_replicas(void)
{
    struct rank_input question = {.count = 2};

    for (unsigned i = 0; i < 2; i++) {
        draw(&question.candidate[i], i);
        lasts[i] = (struct redis_state_message){.server = MEMBER_SERVER_RESPONDING,
                                                .role = MEMBER_ROLE_REPLICA,
                                                .offset = 100 + i,
                                                .priority = i ? 100 : 1,
                                                .live = true,
                                                .exact = true,
                                                .eligible = true};
        question.candidate[i] = (struct rank_candidate){.node = i + 1,
                                                        .name = names[i],
                                                        .in_ring = true,
                                                        .has_reported = true,
                                                        .epoch = 1,
                                                        .final = true,
                                                        .last = &lasts[i]};
    }
    return question;
}

static void the_furthest_leads_whatever_its_priority(void **unused)
{
    struct rank_input question = two_replicas();
    struct rank_result answer;

    rank_candidates(&question, &answer);
    assert_int_equal(answer.winner, 1);
    lasts[1].offset = 100;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.winner, 0);
    lasts[1].switchover_target = true; /* an operator moves the role there */
    rank_candidates(&question, &answer);
    assert_int_equal(answer.winner, 1);
    lasts[1].switchover_target = false;
    lasts[0].yields = true; /* it has just handed the role over */
    rank_candidates(&question, &answer);
    assert_int_equal(answer.winner, 1);
    assert_int_equal(answer.score[0], RANK_SCORE_EQUAL);
}

static void a_server_that_loads_more_than_the_others_have_is_waited_for(void **unused)
{
    struct rank_input question = two_replicas();
    struct rank_result answer;

    question.grace_expired = true;
    lasts[1].server = MEMBER_SERVER_LOADING;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_BLOCKED);
    assert_int_equal(answer.reason, RANK_REASON_AHEAD);
    assert_int_equal(answer.about, question.candidate[1].node);
    lasts[1].offset = lasts[0].offset;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_DECIDED);
    assert_int_equal(answer.winner, 0);
}

static void the_operators_word_ends_the_wait_for_a_seal(void **unused)
{
    struct rank_input question = two_replicas();
    struct rank_result answer;

    lasts[0].forced = true;
    question.candidate[1].final = false;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_WAIT);
    question.grace_expired = true;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_DECIDED);
    assert_int_equal(answer.winner, 0);
}

/* Node 1 lost its link a while before the primary, node 2, went away. */
static void whoever_was_left_behind_does_not_lead_before_those_who_went_on(void **unused)
{
    struct rank_input question = two_replicas();
    struct rank_result answer;
    struct rank_candidate *primary = &question.candidate[1];

    question.grace_expired = true;
    primary->in_ring = primary->has_reported = false;
    primary->has_recorded_data = primary->last_primary = true;
    lasts[1].offset = lasts[0].offset + 100;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_BLOCKED);
    assert_int_equal(answer.about, primary->node);
    lasts[0].current = true; /* but for a moment it had everything */
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_DECIDED);
    lasts[0].current = false;
    primary->written_off = true;
    rank_candidates(&question, &answer);
    assert_int_equal(answer.verdict, RANK_DECIDED);
}

/* Also one from before the cluster. A rule of the operator's may hold the role on its node. */
static void a_primary_that_is_there_stays_whatever_its_priority(void **unused)
{
    for (unsigned epoch = 0; epoch < 2; epoch++) {
        struct rank_input question = two_replicas();
        struct rank_result answer;

        lasts[1].role = MEMBER_ROLE_PRIMARY;
        for (unsigned i = 0; i < 2; i++) {
            question.candidate[i].epoch = epoch;
            lasts[i].offset = 100;
        }
        rank_candidates(&question, &answer);
        assert_int_equal(answer.winner, 1);
        lasts[0].offset = 101; /* data first */
        rank_candidates(&question, &answer);
        assert_int_equal(answer.winner, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_positive_score),
        cmocka_unit_test(never_older_over_newer),
        cmocka_unit_test(order_does_not_matter),
        cmocka_unit_test(the_furthest_leads_whatever_its_priority),
        cmocka_unit_test(whoever_was_left_behind_does_not_lead_before_those_who_went_on),
        cmocka_unit_test(the_operators_word_ends_the_wait_for_a_seal),
        cmocka_unit_test(a_server_that_loads_more_than_the_others_have_is_waited_for),
        cmocka_unit_test(a_primary_that_is_there_stays_whatever_its_priority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
