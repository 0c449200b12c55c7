// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests what a long step prints on a terminal and into a pipe.
 */
#include "lib/ha/text/progress.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/ha/text/format.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

/* Prints an update of a step that has copied 250 MB of 1 GB in 1000 s, and then a line. */
static const char *output_of_update(int reader, int writer)
{
    cleanup_close int original = dup(STDOUT_FILENO);
    int64_t begun_ms = clock_ms() - 1000000;
    struct progress progress = {.begun_ms = begun_ms, .next_ms = begun_ms, .first_ms = begun_ms};
    char text[256] = "";

    fflush(stdout);
    assert_int_equal(dup2(writer, STDOUT_FILENO), STDOUT_FILENO);
    progress_update(&progress, 250000000, 1000000000);
    puts("next");
    fflush(stdout);
    assert_int_equal(dup2(original, STDOUT_FILENO), STDOUT_FILENO);
    while (!strstr(text, "next"))
        assert_true(read(reader, text + strlen(text), sizeof(text) - 1 - strlen(text)) > 0);
    return text_format("%s", text);
}

static void a_pipe_gets_whole_lines(void **state)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_true(str_matches(output_of_update(ends[0], ends[1]),
                            "^  250 MB of 1000 MB \\(25 %\\), 2.. kB/s, about .* left\nnext\n$"));
    close(ends[0]);
    close(ends[1]);
}

static void a_terminal_gets_a_bar_that_the_next_line_replaces(void **state)
{
    cleanup_close int reader = posix_openpt(O_RDWR | O_NOCTTY), terminal = -1;

    assert_int_equal(unlockpt(reader), 0);
    terminal = open(ptsname(reader), O_RDWR | O_NOCTTY);
    assert_int_equal(ioctl(terminal, TIOCSWINSZ, &(struct winsize){.ws_col = 80}), 0);
    assert_true(str_matches(output_of_update(reader, terminal),
                            "^  \\[#{5}-{15}\\] 250 MB of .* left\r\033\\[Knext"));
}

static int free_texts(void **state)
{
    text_free_all();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pipe_gets_whole_lines),
        cmocka_unit_test(a_terminal_gets_a_bar_that_the_next_line_replaces),
    };

    return cmocka_run_group_tests(tests, nullptr, free_texts);
}
