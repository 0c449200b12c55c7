// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The filter is loaded before the program is, so it has to permit one execve(). That call passes
 * two random numbers as extra arguments, which the kernel ignores and the filter compares. They
 * vanish with the old memory, and an unprivileged process cannot read its filter.
 */
#include "lib/process/sandbox.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>

/* These are from Linux 5.19 and 6.2, and may be missing from the headers that we are built with. */
#define ACCESS_REFER    (1ULL << 13)
#define ACCESS_TRUNCATE (1ULL << 14)
/* Without ACCESS_REFER, Landlock forbids every rename to another directory, as of a new AOF. */
constexpr int LANDLOCK_ABI_REFER = 2;
constexpr int LANDLOCK_ABI_TRUNCATE = 3;

constexpr int SECCOMP_API_SYSCALL = 2; /* At this level of libseccomp, the kernel has seccomp(2). */

#define ACCESS_WRITE  (LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE)
#define ACCESS_SOCKET (LANDLOCK_ACCESS_FS_MAKE_SOCK | LANDLOCK_ACCESS_FS_REMOVE_FILE)
#define ACCESS_FILES                                                                               \
    (ACCESS_WRITE | ACCESS_SOCKET | ACCESS_REFER | LANDLOCK_ACCESS_FS_MAKE_REG |                   \
     LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_REMOVE_DIR)
#define ACCESS_NEVER                                                                               \
    (LANDLOCK_ACCESS_FS_MAKE_CHAR | LANDLOCK_ACCESS_FS_MAKE_BLOCK | LANDLOCK_ACCESS_FS_MAKE_FIFO | \
     LANDLOCK_ACCESS_FS_MAKE_SYM)

/* ---- System calls ---- */

/* Calls that need a capability are not listed, because the program has none. */
static const char *const forbidden_calls[] = {
    "execveat",    "ptrace",      "process_vm_readv", "process_vm_writev", "pidfd_getfd", "unshare",
    "setns",       "personality", "userfaultfd",      "perf_event_open",   "bpf",         "add_key",
    "request_key", "keyctl",      "modify_ldt",
};

/* A filter cannot see what these do. Libraries fall back on older calls if they seem to be absent.
 */
static const char *const absent_calls[] = {"clone3", "io_uring_setup"};

bool sandbox_has_seccomp(void)
{
    return seccomp_api_get() >= SECCOMP_API_SYSCALL;
}

static int deny_calls(scmp_filter_ctx filter, const char *const *names, size_t count, int error)
{
    int rc = 0;

    for (size_t i = 0; !rc && i < count; i++)
        rc = seccomp_rule_add(filter, SCMP_ACT_ERRNO((uint32_t)error),
                              seccomp_syscall_resolve_name(names[i]), 0);
    return rc;
}

static int deny_arguments(scmp_filter_ctx filter, const struct sandbox *sandbox)
{
#ifdef __s390__
    const unsigned clone_flags = 1;
#else
    const unsigned clone_flags = 0;
#endif
    const struct {
        int call;
        struct scmp_arg_cmp condition;
    } rules[] = {
        {SCMP_SYS(execve), SCMP_CMP(3, SCMP_CMP_NE, sandbox->key[0], 0)},
        {SCMP_SYS(execve), SCMP_CMP(4, SCMP_CMP_NE, sandbox->key[1], 0)},
        {SCMP_SYS(clone), SCMP_CMP(clone_flags, SCMP_CMP_MASKED_EQ, CLONE_NEWUSER, CLONE_NEWUSER)},
    };
    int rc = 0;

    for (size_t i = 0; !rc && i < ARRAY_SIZE(rules); i++)
        rc = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), rules[i].call, 1, rules[i].condition);
    return rc;
}

/* This leaves AF_UNIX, AF_INET and AF_INET6. */
static int deny_address_families(scmp_filter_ctx filter)
{
    const uint32_t action = SCMP_ACT_ERRNO(EAFNOSUPPORT);
    int rc =
        seccomp_rule_add(filter, action, SCMP_SYS(socket), 1, SCMP_A0(SCMP_CMP_GT, AF_INET6, 0));

    for (unsigned family = AF_INET + 1; !rc && family < AF_INET6; family++)
        rc = seccomp_rule_add(filter, action, SCMP_SYS(socket), 1, SCMP_A0(SCMP_CMP_EQ, family, 0));
    return rc;
}

/* Compiles the filter, so that the child can load it with one system call. */
static int export_filter(scmp_filter_ctx filter, struct sock_fprog *program)
{
    const size_t size_max = BPF_MAXINSNS * sizeof(*program->filter);
    cleanup_close int fd = memfd_create("filter", MFD_CLOEXEC);
    int rc = fd < 0 ? -errno : seccomp_export_bpf(filter, fd);
    ssize_t size;

    if (rc)
        return rc;
    program->filter = xcalloc(1, size_max);
    size = pread(fd, program->filter, size_max, 0);
    if (size <= 0)
        return size ? -errno : -ENODATA;
    program->len = (unsigned short)((size_t)size / sizeof(*program->filter));
    return 0;
}

static int make_filter(struct sandbox *sandbox)
{
    scmp_filter_ctx filter;
    int rc;

    if (getrandom(sandbox->key, sizeof(sandbox->key), 0) < 0)
        return -errno;
    filter = seccomp_init(SCMP_ACT_ALLOW);
    if (!filter)
        return -ENOMEM;
    rc = deny_calls(filter, forbidden_calls, ARRAY_SIZE(forbidden_calls), EPERM);
    if (!rc)
        rc = deny_calls(filter, absent_calls, ARRAY_SIZE(absent_calls), ENOSYS);
    if (!rc)
        rc = deny_arguments(filter, sandbox);
    if (!rc)
        rc = deny_address_families(filter);
    if (!rc)
        rc = export_filter(filter, &sandbox->filter);
    seccomp_release(filter);
    return rc;
}

/* ---- Files ---- */

/* Returns the version of the kernel's Landlock interface, or -1 if it has none. */
static long landlock_abi(void)
{
    return syscall(SYS_landlock_create_ruleset, nullptr, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

bool sandbox_has_landlock(void)
{
    return landlock_abi() >= LANDLOCK_ABI_REFER;
}

static uint64_t supported_part(uint64_t access)
{
    return landlock_abi() >= LANDLOCK_ABI_TRUNCATE ? access : access & ~ACCESS_TRUNCATE;
}

/* Returns true if one of the two is below the other, or if it is unknown where `fd` is. */
static bool overlaps(int fd, const char *directory)
{
    cleanup_free char *link = xasprintf("/proc/self/fd/%d", fd);
    cleanup_free char *opened = realpath(link, nullptr), *resolved = realpath(directory, nullptr);
    cleanup_free char *first = xasprintf("%s/", !opened || str_eq(opened, "/") ? "" : opened);
    cleanup_free char *second = xasprintf("%s/", resolved ? resolved : directory);

    return str_starts(first, second) || str_starts(second, first);
}

void sandbox_allow(const struct sandbox *sandbox, const char *path, enum sandbox_access access)
{
    static const uint64_t rights[] = {[SANDBOX_WRITE] = ACCESS_WRITE,
                                      [SANDBOX_SOCKET] = ACCESS_SOCKET,
                                      [SANDBOX_FILES] = ACCESS_FILES};
    cleanup_close int fd = path && sandbox->ruleset >= 0 ? open(path, O_PATH | O_CLOEXEC) : -1;
    const struct landlock_path_beneath_attr rule = {
        .allowed_access = supported_part(rights[access]), .parent_fd = fd};

    if (fd < 0)
        return;
    if (sandbox->off_limits && overlaps(fd, sandbox->off_limits))
        log_info("the sandbox permits no writes to %s, because it overlaps %s", path,
                 sandbox->off_limits);
    else
        (void)syscall(SYS_landlock_add_rule, sandbox->ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule,
                      0);
}

static int make_ruleset(struct sandbox *sandbox)
{
    const struct landlock_ruleset_attr attributes = {
        .handled_access_fs = supported_part(ACCESS_FILES | ACCESS_NEVER)};

    sandbox->ruleset =
        (int)syscall(SYS_landlock_create_ruleset, &attributes, sizeof(attributes), 0);
    if (sandbox->ruleset < 0)
        return -errno;
    sandbox_allow(sandbox, "/dev/null", SANDBOX_WRITE);
    /* A rule for /proc/self would not cover the oom_score_adj of a fork. */
    sandbox_allow(sandbox, "/proc", SANDBOX_WRITE);
    return 0;
}

/* ---- Both ---- */

int sandbox_open(struct sandbox *sandbox)
{
    int rc = 0;

    *sandbox = SANDBOX_CLOSED;
    if (sandbox_has_seccomp())
        rc = make_filter(sandbox);
    if (!rc && sandbox_has_landlock())
        rc = make_ruleset(sandbox);
    return rc;
}

void sandbox_close(struct sandbox *sandbox)
{
    cleanup_closep(&sandbox->ruleset);
    free(steal_pointer(&sandbox->filter.filter));
}
