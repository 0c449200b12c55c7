// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs a command, and delays each fsync() and fdatasync() of all its descendants, except on a
 * tmpfs. The lab's preloaded library misses programs that make system calls themselves, as Go's do.
 * A seccomp filter misses none, and unlike a tracer it costs other system calls next to nothing.
 *
 * The file COUNTS always has two 64-bit integers: the syncs so far, and the nanoseconds for which
 * they were held in all. This requires CAP_SYS_ADMIN and Linux 5.19.
 */
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/magic.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define USAGE "usage: slow_syncs MICROSECONDS COUNTS COMMAND..."

constexpr size_t HELD_MAX = 1024;
constexpr int64_t NS_PER_S = 1'000'000'000;
constexpr int64_t NS_PER_US = 1000;

struct counts {
    int64_t syncs, held_ns;
};

/* All syncs have the same delay, so they are released in the order of their arrival. */
struct queue {
    int listener;
    int64_t delay_ns;
    struct counts *counts;
    struct held {
        uint64_t id;
        int64_t since_ns;
    } held[HELD_MAX];
    size_t first, count;
};

static int64_t now_ns()
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static struct counts *map_counts(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0 || ftruncate(fd, sizeof(struct counts)) < 0)
        err(EXIT_FAILURE, "cannot create %s", path);

    void *counts = mmap(nullptr, sizeof(struct counts), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (counts == MAP_FAILED)
        err(EXIT_FAILURE, "cannot map %s", path);
    close(fd);
    return counts;
}

/* Returns the descriptor on which the kernel reports each sync. It is closed on exec. */
static int install_filter()
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog program = {sizeof(rules) / sizeof(rules[0]), rules};
    /* As on a real disk, a signal does not interrupt the wait, and speculation stays enabled. */
    long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                            SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW |
                                SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
                            &program);

    if (listener < 0)
        err(EXIT_FAILURE, "cannot install the seccomp filter");
    return (int)listener;
}

static void release(const struct queue *queue, uint64_t id)
{
    struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};

    /* This fails if the process has been killed meanwhile. */
    (void)ioctl(queue->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static bool is_in_memory(const struct seccomp_notif *call)
{
    struct statfs filesystem;
    char path[64];

    (void)snprintf(path, sizeof(path), "/proc/%u/fd/%d", call->pid, (int)call->data.args[0]);
    return statfs(path, &filesystem) == 0 && filesystem.f_type == TMPFS_MAGIC;
}

static void hold(struct queue *queue)
{
    struct seccomp_notif call = {};

    if (ioctl(queue->listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0)
        return;

    struct held held = {call.id, now_ns()};

    if (is_in_memory(&call))
        release(queue, call.id);
    else
        queue->held[(queue->first + queue->count++) % HELD_MAX] = held;
}

/* Releases the syncs that are due. Returns the nanoseconds until the next one is, or a second. */
static int64_t release_due(struct queue *queue)
{
    for (; queue->count; queue->count--, queue->first = (queue->first + 1) % HELD_MAX) {
        const struct held *held = &queue->held[queue->first];
        int64_t held_ns = now_ns() - held->since_ns;

        if (held_ns < queue->delay_ns)
            return queue->delay_ns - held_ns;
        queue->counts->syncs++;
        queue->counts->held_ns += held_ns;
        release(queue, held->id);
    }
    return NS_PER_S;
}

/* Runs until the command has exited. Any later sync of its descendants fails with ENOSYS. */
static void supervise(struct queue *queue, pid_t command)
{
    /* A disk does not wait for a core. Without this priority, the counts show longer delays. */
    (void)sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)setsid(); /* The command may still sync while it handles Ctrl-C. */
    while (getppid() == command) {
        int64_t wait_ns = release_due(queue);
        struct timespec timeout = {wait_ns / NS_PER_S, wait_ns % NS_PER_S};
        struct pollfd listener = {.fd = queue->listener, .events = POLLIN};

        if (ppoll(&listener, queue->count < HELD_MAX, &timeout, nullptr) > 0)
            hold(queue);
    }
}

int main(int argc, char **argv)
{
    static struct queue queue;
    char *end;

    if (argc < 4)
        errx(2, USAGE);

    long delay_us = strtol(argv[1], &end, 10);

    if (*end || delay_us <= 0 || delay_us > INT32_MAX)
        errx(2, USAGE);
    queue.delay_ns = delay_us * NS_PER_US;
    queue.counts = map_counts(argv[2]);
    queue.listener = install_filter();

    pid_t command = getpid(), supervisor = fork();

    if (supervisor < 0)
        err(EXIT_FAILURE, "cannot fork");
    if (supervisor == 0) {
        supervise(&queue, command);
        return EXIT_SUCCESS;
    }
    execvp(argv[3], argv + 3);
    err(EXIT_FAILURE, "cannot run %s", argv[3]);
}
