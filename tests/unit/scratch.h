// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A scratch directory for a test program, which is removed when the program exits or is
 * interrupted.
 */
#ifndef RHA_TEST_SCRATCH_H
#define RHA_TEST_SCRATCH_H

#include "lib/base/file.h"
#include "lib/base/memory.h"

#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

static char scratch_dir[] = "/tmp/rha-test-XXXXXX";

static inline int scratch_remove_one(const char *path, const struct stat *st, int type,
                                     struct FTW *ftw)
{
    return remove(path);
}

static inline int scratch_remove(void **state)
{
    return nftw(scratch_dir, scratch_remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static inline void scratch_interrupted(int signal_number)
{
    scratch_remove(nullptr);
    raise(signal_number); /* Because of SA_RESETHAND, this terminates the program. */
}

static inline void scratch_on_signals(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = (int)SA_RESETHAND};

    sigaction(SIGALRM, &action, nullptr); /* Some tests use alarm() as a time limit. */
    sigaction(SIGHUP, &action, nullptr);
    sigaction(SIGINT, &action, nullptr);
    sigaction(SIGTERM, &action, nullptr);
}

/* A child process calls this so that it does not remove its parent's directory. */
static inline void scratch_forget(void)
{
    scratch_on_signals(SIG_DFL);
}

/* Creates the directory. This is a cmocka group setup function. */
static inline int scratch_make(void **state)
{
    if (!mkdtemp(scratch_dir))
        return -1;
    scratch_on_signals(scratch_interrupted);
    return 0;
}

/* Empties the directory between tests. */
static inline int scratch_empty(void **state)
{
    scratch_remove(state);
    return mkdir(scratch_dir, 0755);
}

/* Returns a path in the scratch directory. The caller frees it. */
static inline char *scratch_path(const char *name)
{
    return xasprintf("%s/%s", scratch_dir, name);
}

static inline char *scratch_text(const char *name)
{
    cleanup_free char *path = scratch_path(name);
    char *text = nullptr;

    return file_read(path, 1 << 20, &text) ? xstrdup("") : text;
}

#endif
