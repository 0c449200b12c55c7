// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests each rule of the promotion quorum. Node 1 was the primary of epoch 5, and epoch 9 is
 * claimed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/ha/protocol/core/quorum.h"

#define AT(offset)         ((struct quorum_position){5, offset})
#define VOTE(node, offset) ((struct quorum_vote){node, 8, AT(offset)})

static const struct quorum_servers three = {3, {1, 2, 3}};

static bool proves(uint64_t offset, struct quorum_vote a, struct quorum_vote b)
{
    const struct quorum_vote votes[] = {a, b};

    return quorum_is_proven(&(struct quorum_claim){9, AT(offset), &three, 1}, votes, 2);
}

static void confirmations_make_a_majority(void **unused)
{
    static const size_t expected[] = {1, 1, 1, 1, 2, 2, 3, 3};
    struct quorum_servers servers = {};

    for (uint32_t count = 0; count < sizeof(expected) / sizeof(expected[0]); count++) {
        assert_int_equal(quorum_confirmations(&servers, 1), expected[count]);
        quorum_toggle(&servers, count + 1);
    }
    assert_int_equal(quorum_confirmations(&three, 4), 2);
}

static void proof_needs_a_majority_that_is_not_ahead(void **unused)
{
    assert_true(proves(20, VOTE(2, 20), VOTE(3, 10)));
    assert_false(proves(10, VOTE(2, 20), VOTE(3, 10)));
    assert_false(proves(20, VOTE(2, 20), VOTE(4, 10)));
    assert_false(proves(20, VOTE(2, 20), VOTE(3, QUORUM_ALL)));
}

static void proof_needs_promises(void **unused)
{
    assert_false(proves(20, VOTE(2, 20), (struct quorum_vote){3, 7, AT(10)}));
}

static void primary_closes_its_epoch_for_all(void **unused)
{
    assert_true(proves(20, VOTE(1, 20), VOTE(3, QUORUM_ALL)));
    assert_false(proves(20, VOTE(1, 21), VOTE(3, QUORUM_ALL)));
    assert_false(proves(20, VOTE(1, 20), (struct quorum_vote){3, 8, {6, 0}}));
}

static void epoch_closes_only_after_its_end(void **unused)
{
    const struct quorum_memory memory = {.position = AT(10), .is_intact = true};
    struct quorum_vote own = {.ended = 4};

    own.accepted = quorum_open_epoch(&own, 5);
    assert_int_equal(quorum_close_epoch(&own, &memory).offset, QUORUM_ALL);
    assert_int_equal(quorum_close_gate(&own, AT(7)).offset, QUORUM_ALL);
    own.ended = 5;
    assert_int_equal(quorum_close_gate(&own, (struct quorum_position){4, 7}).offset, QUORUM_ALL);
    own.accepted = quorum_close_epoch(&own, &memory);
    assert_int_equal(quorum_open_epoch(&own, 5).offset, 10);
}

static void server_that_forgot_must_catch_up(void **unused)
{
    const struct quorum_vote own = VOTE(2, QUORUM_ALL);
    struct quorum_memory memory = {.is_intact = true};

    quorum_forget(&memory);
    quorum_recover(&memory, own.accepted, (struct quorum_position){4, 1});
    quorum_recover(&memory, own.accepted, AT(30));
    quorum_observe(&memory, own.accepted, AT(29));
    assert_int_equal(quorum_close_epoch(&own, &memory).offset, QUORUM_ALL);
    quorum_observe(&memory, own.accepted, AT(30));
    assert_int_equal(quorum_close_epoch(&own, &memory).offset, 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(confirmations_make_a_majority),
        cmocka_unit_test(proof_needs_a_majority_that_is_not_ahead),
        cmocka_unit_test(proof_needs_promises),
        cmocka_unit_test(primary_closes_its_epoch_for_all),
        cmocka_unit_test(epoch_closes_only_after_its_end),
        cmocka_unit_test(server_that_forgot_must_catch_up),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
