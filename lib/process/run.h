// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs a program without a shell, under a deadline, and captures its output.
 */
#ifndef RHA_LIB_PROCESS_RUN_H
#define RHA_LIB_PROCESS_RUN_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include "lib/base/strlist.h"
#include <stdio.h>

#define RUN_TIMED_OUT  "did not finish in time" /* This is how run_describe_failure() says so. */
#define RUN_OUTPUT_MAX (1024 * 1024)

struct run_options {
    /* If this is NULL, the program inherits ours, or gets a minimal one if `user` is set. */
    const struct strlist *environment;
    struct deadline deadline;
    /* If set, this is called ten times a second. Returning false kills the program. */
    bool (*should_continue)(void *data);
    void *data;
    /* If set, the program runs as this user, in the root directory and without a terminal. */
    const struct privileges *user;
    /* The program is one that proc_start() also runs, and needs the same SELinux domain. */
    bool is_server;
    const struct sandbox *sandbox; /* If this is set, argv[0] must be a path. */
    int input;     /* Descriptor for standard input, which is not closed, or 0 for /dev/null. */
    int inherited; /* A further descriptor that the program gets under the same number, or 0. */
};

struct run_result {
    int exit_code; /* Exit code, or 128 plus the number of the fatal signal. */
    char *output;  /* The first MiB of standard output and error, freed by run_clear(). */
};

/*
 * Runs a program with standard input from /dev/null. argv[0] is a path or a name to search for in
 * PATH. At the deadline the program's whole process group is killed. The program is also killed if
 * this process exits.
 *
 * Returns 0 if the program exited, regardless of its exit code, -ETIMEDOUT, or another negative
 * errno value if it could not be run. The caller must always clear *result, which contains the
 * partial output after a timeout.
 */
[[nodiscard]] int run_program(const char *const *argv, struct deadline deadline,
                              struct run_result *result);
/* Works like run_program(), with additional options. */
[[nodiscard]] int run_program_as(const struct run_options *options, const char *const *argv,
                                 struct run_result *result);
/*
 * Replaces this process by the program at the path argv[0], which keeps the terminal. Returns only
 * on failure, with a negative errno value.
 */
[[nodiscard]] int run_instead(const char *const *argv);
/*
 * Returns the path of a program in the standard directories, regardless of PATH, or NULL if it is
 * not installed. The result is valid until the process exits. This is thread-safe.
 */
const char *run_find_program(const char *name);
/*
 * Returns the last line of the output, where most programs explain a failure. This modifies
 * result->output and returns a pointer into it.
 */
const char *run_last_line(struct run_result *result);
/*
 * Describes why `program` has failed, from the return value and the result of run_program(), as in
 * "crm_mon was killed by signal 9". This modifies result->output. The caller frees the text.
 */
char *run_describe_failure(const char *program, int rc, struct run_result *result);
void run_clear(struct run_result *result);
#define cleanup_run __attribute__((cleanup(run_clear)))

/*
 * Calls a function in a child process, so that the threads and connections that it leaves behind
 * end with it. The caller must have no other threads, and the function must keep its own deadlines.
 * Returns the function's result (0 to 255), -EINTR if a signal killed the child, or another -errno.
 */
[[nodiscard]] int run_function(int (*function)(const void *data), const void *data);
/*
 * Does the same, and returns what the function has written to `out`, even if it has failed. *output
 * stays NULL if that exceeds `limit` bytes or cannot be read. The caller frees it.
 */
[[nodiscard]] int run_function_output(int (*function)(const void *data, FILE *out),
                                      const void *data, size_t limit, char **output);

/*
 * Starts a function in a child process that survives this one and its terminal. The child has
 * /dev/null as its standard streams, and can write to the pipe that *from_child reads. The caller
 * must have no other threads. It closes that descriptor, and reaps the child unless it exits first.
 * Returns the child's PID, or -errno.
 */
[[nodiscard]] pid_t run_detached(void (*function)(void *data, int to_parent), void *data,
                                 int *from_child);

#endif
