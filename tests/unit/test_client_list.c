// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the parser of CLIENT LIST with a real server, and with lines of other releases.
 */
#include "lib/redis/client_list.h"

#include "lib/base/socket.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

#include "server_run.h"

static bool has_client_in_wait(struct redis_client *observer)
{
    cleanup_strlist struct strlist reply = {};
    struct client_entry client;
    bool is_found = false;

    assert_int_equal(redis_command_args(observer, test_deadline(), &reply, "CLIENT", "LIST"), 0);
    for (char *rest = reply.item[0]; client_list_next(&rest, &client);) {
        assert_null(client.misread);
        assert_true(client_has_flag(&client, CLIENT_UNIX_SOCKET));
        is_found |= client_awaits_replicas(&client);
    }
    return is_found;
}

static void client_in_wait_is_found_whatever_its_other_flags(void **state)
{
    static const char commands[] = "CLIENT TRACKING ON\r\nWAIT 1 0\r\n";
    cleanup_free char *socket = scratch_path("redis.sock"), *problem = nullptr;
    pid_t pid = redis_spawn(socket, nullptr);
    cleanup_redis_client struct redis_client *observer = nullptr;
    cleanup_close int fd = fd_unix_connect(socket);

    assert_int_equal(redis_client_open(&(struct redis_endpoint){.unix_path = socket},
                                       test_deadline(), &observer, &problem),
                     0);
    assert_false(has_client_in_wait(observer));
    assert_int_equal(write(fd, commands, strlen(commands)), strlen(commands));
    wait_for(has_client_in_wait(observer));
    server_kill(pid);
}

static void fields_are_found_in_any_order(void **state)
{
    char line[] = "flags=SH id=9 new=1 addr=[::1]:5 laddr=[::1]:6379 name=flags=P age=2 oll=3 "
                  "omem-shared=7 omem=8 cmd=client|list user=u events=r";
    struct client_entry client = client_entry_parse(line);

    assert_null(client.misread);
    assert_true(client_has_flag(&client, CLIENT_REPLICA));
    assert_false(client_has_flag(&client, CLIENT_SUBSCRIBER));
    assert_string_equal(client.address, "[::1]:5");
    assert_string_equal(client.command, "client");
    assert_int_equal(client.reply_bytes, 8);
    assert_true(client_has_pending_reply(&client));
}

static void what_is_not_understood_is_named(void **state)
{
    char lines[] =
        "id=1 addr=a:1 laddr=b:1 name= age=2 flags=N oll=0 omem=0 events=r cmd=x user=u\n"
        "id=2 addr=a:1 laddr=b:1 name= age=2 flags=N oll=0 omem=1k events=r cmd=x user=u\n"
        "id=3 addr=a:1 laddr=b:1 name= age=2 oll=0 omem=0 events=r cmd=x user=u\n";
    char *rest = lines;
    struct client_entry client;

    assert_true(client_list_next(&rest, &client));
    assert_false(client_has_pending_reply(&client));
    assert_true(client_list_next(&rest, &client));
    assert_string_equal(client.misread, "omem");
    assert_true(client_list_next(&rest, &client));
    assert_string_equal(client.misread, "flags");
    assert_true(client_has_pending_reply(&client));
    assert_false(client_list_next(&rest, &client));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(client_in_wait_is_found_whatever_its_other_flags),
        cmocka_unit_test(fields_are_found_in_any_order),
        cmocka_unit_test(what_is_not_understood_is_named),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
