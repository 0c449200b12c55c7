// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha append-config: appends lines to redis.conf on this node, if Redis would start with them.
 *
 * The directory of redis.conf usually belongs to Redis's user, who can replace the file with a link
 * to any other. A shell's `>>` would follow that link as root, so the remedies of `check` and the
 * documentation use this command instead.
 */
#include "agents/cli/support/cli.h"
#include "agents/cli/support/config_trial.h"
#include "lib/ha/redis_resource/settings/loader.h"

#include "lib/base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

constexpr int INPUT_MAX = 65536;
constexpr int LOCK_MS = 30000;
constexpr int POLL_MS = 50;
#define UTF8_BOM "\xef\xbb\xbf"

/* Returns a descriptor for appending, or -1 after printing why there is none. */
static int open_config(const char *path)
{
    const char *name;
    cleanup_close int directory = cli_open_parent(path, &name);
    struct stat status;
    int fd;

    if (directory < 0)
        return -1;
    fd =
        openat(directory, name, O_RDWR | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0 && errno == ELOOP) {
        (void)cli_refuse(
            "%s is a symbolic link. If you trust its target, specify that with --file.", path);
        return -1;
    }
    if (fd < 0) {
        (void)cli_refuse("cannot open %s: %s", path, strerror(errno));
        return -1;
    }
    if (fstat(fd, &status) < 0 || !S_ISREG(status.st_mode) || status.st_nlink != 1) {
        close(fd);
        (void)cli_refuse("%s is not a regular file with a single hard link.", path);
        return -1;
    }
    return fd;
}

static int append(int fd, const char *path, const char *lines)
{
    off_t size = lseek(fd, 0, SEEK_END);
    char last = '\n';
    cleanup_secret char *text = nullptr;
    const char *error;
    ssize_t written;

    if (size < 0 || (size > 0 && pread(fd, &last, 1, size - 1) < 0))
        return cli_refuse("cannot read %s: %s", path, strerror(errno));
    text = xasprintf("%s%s%s", last == '\n' ? "" : "\n", lines,
                     lines[strlen(lines) - 1] == '\n' ? "" : "\n");
    errno = ENOSPC; /* A short write does not set errno. */
    written = write(fd, text, strlen(text));
    if (written == (ssize_t)strlen(text) && fsync(fd) == 0)
        return CLI_DONE;

    /* Redis does not start with half a line in its configuration. */
    error = strerror(errno);
    return cli_fail(ftruncate(fd, size) < 0, "cannot write to %s: %s", path, error);
}

/* Two runs could each add a line that is valid only without the other. */
static int test_and_append(int fd, const char *path, const char *lines)
{
    struct deadline deadline = deadline_in(LOCK_MS);
    const char *problem;

    while (flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_refuse("another process has locked %s. Nothing was changed.", path);
    }
    if (!file_is_same(path, text_format("/proc/self/fd/%d", fd)))
        return refuse_unchanged("another process has replaced %s meanwhile", path);
    problem = config_trial_append(path, lines);
    if (problem)
        return cli_refuse("%s\nNothing was appended to %s.", problem, path);
    return append(fd, path, lines);
}

int cli_append_config(const struct cli_args *args)
{
    const char *given = strlist_lookup(&args->options, "file");
    const char *path = given ? given : redis_config_default();
    cleanup_secret char *input = xcalloc(INPUT_MAX + 1, 1);
    const char *lines = args->operand ? args->operand : input;
    cleanup_close int fd = -1;
    size_t length = 0;

    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    if (!path)
        return cli_refuse("there is no redis.conf in the usual places. Specify it with --file.");
    if (!args->operand && !isatty(STDIN_FILENO))
        length = fread(input, 1, INPUT_MAX, stdin);
    if (ferror(stdin))
        return cli_refuse("cannot read the input: %s", strerror(errno));
    if (length == INPUT_MAX)
        return cli_refuse("the input is longer than %d bytes.", INPUT_MAX - 1);
    if (strlen(input) != length)
        return cli_refuse("the input has a NUL byte, as text in UTF-16 does. Expected UTF-8.");
    if (str_starts(lines, UTF8_BOM))
        lines += strlen(UTF8_BOM);
    if (!*lines)
        return cli_refuse("give one line as an argument, or pipe lines to standard input.");
    fd = open_config(path);
    return fd < 0 ? CLI_NOT_DONE : test_and_append(fd, path, lines);
}
