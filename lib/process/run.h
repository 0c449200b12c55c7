// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs a program without a shell, under a deadline, and gives its output back.
 */
#ifndef RHA_LIB_PROCESS_RUN_H
#define RHA_LIB_PROCESS_RUN_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include "lib/base/strlist.h"

#define RUN_OUTPUT_MAX (1024 * 1024)

struct run_options {
    const struct strlist *environment; /* NULL: ours */
    struct deadline deadline;
    bool (*should_continue)(
        void *data); /* asked ten times a second, false ends the program; NULL */
    void *data;
    /* If set, the program runs as this user, in the root directory and without a terminal. */
    const struct privileges *user;
    int input; /* The descriptor for standard input, which stays the caller's; 0: /dev/null. */
};

struct run_result {
    int exit_code; /* of the program; 128 + signal if one ended it */
    char *output;  /* standard output and error together, the first MiB; freed by run_clear */
};

/*
 * argv[0] is a path, or a name that is looked up in PATH. Standard input is /dev/null. The program
 * and what it started are killed if the deadline passes; the program also if this process ends.
 * 0: the program ended, with whatever exit code; -ETIMEDOUT; -errno: it could not be run.
 * The caller clears *result in any case: after -ETIMEDOUT it has the output up to then.
 */
int run_program(const char *const *argv, struct deadline deadline, struct run_result *result);
/* The same in another way. */
int run_program_as(const struct run_options *how, const char *const *argv,
                   struct run_result *result);
/* Of the output, which is in pieces afterwards: most programs say there why they failed. */
const char *run_last_line(struct run_result *result);
void run_clear(struct run_result *result);
#define cleanup_run __attribute__((cleanup(run_clear)))

/*
 * Calls a function in a child process, so that the threads and connections that it leaves behind
 * end with it. The caller must have no other threads, and the function must keep its own deadlines.
 * Returns the function's result (0 to 255), -EINTR if a signal killed the child, or another -errno.
 */
int run_function(int (*function)(const void *data), const void *data);

#endif
