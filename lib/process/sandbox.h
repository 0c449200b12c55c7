// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Confines a program that proc_start() or run_program_as() starts, and all of its children.
 *
 * A seccomp filter keeps it from running other programs, and from using kernel interfaces that a
 * server has no use for. Landlock keeps it from changing files outside the paths that were allowed,
 * and from tracing other processes of its user. Reading files and using the network stay possible.
 * A part that the kernel lacks is left out.
 *
 * Redis needs this because every application can reach Lua. Sentinel is not confined: it has no
 * Lua, and may be configured to run scripts. Unlike the mount namespaces and the list of permitted
 * calls in a distribution's unit, this needs no mount, and a new release cannot fail for using a
 * new call. Landlock cannot forbid programs, because it would have to permit the dynamic loader,
 * which runs any of them, and it does not see programs in memory.
 */
#ifndef RHA_LIB_PROCESS_SANDBOX_H
#define RHA_LIB_PROCESS_SANDBOX_H

#include <linux/filter.h>

/* This is prepared before the fork, and applied by child_exec(). */
struct sandbox {
    int ruleset;              /* The Landlock rules, or -1. */
    struct sock_fprog filter; /* Its length is 0 if there is none. */
    unsigned long key[2];     /* The filter permits execve() only with these extra arguments. */
    const char *off_limits;   /* sandbox_allow() skips what is above or below this directory. */
};

enum sandbox_access {
    SANDBOX_WRITE,  /* Write to this file, or to the existing files below this directory. */
    SANDBOX_SOCKET, /* Create and remove a Unix socket in this directory. */
    SANDBOX_FILES,  /* Also create, rename and remove files and directories. */
};

/* These return true if the kernel supports that part. */
bool sandbox_has_seccomp(void);
bool sandbox_has_landlock(void);

/*
 * Prepares a sandbox in which the program can write only to /dev/null and to its settings in /proc.
 * Returns 0 or a negative errno value. The caller closes the sandbox in either case.
 */
[[nodiscard]] int sandbox_open(struct sandbox *sandbox);
void sandbox_close(struct sandbox *sandbox);
#define SANDBOX_CLOSED  ((struct sandbox){.ruleset = -1})
#define cleanup_sandbox __attribute__((cleanup(sandbox_close)))

/*
 * Allows an access. Links are followed with the caller's current privileges. A path that is NULL or
 * cannot be opened is skipped, so that the program reports the error in its own words.
 */
void sandbox_allow(const struct sandbox *sandbox, const char *path, enum sandbox_access access);

#endif
