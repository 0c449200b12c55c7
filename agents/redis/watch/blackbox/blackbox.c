// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * libqb dumps the live buffer with blocking calls, so a dump first goes to the run directory, which
 * is in memory. redis-save-blackbox moves it to the state directory. After a crash, the next daemon
 * starts that program.
 *
 * That way a stalled disk cannot keep a crashed process alive, but the dump is lost if the node
 * reboots first. SIGKILL leaves none. While the disk stalls, only the newest dump of each kind
 * waits.
 *
 * libqb does not replace lib/base/log.c, because its syslog can block, and its log drops the lines
 * of concurrent threads. A worker's messages are therefore only in the log.
 */
#include "agents/redis/watch/blackbox/blackbox.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/ha/resource/helper.h"
#include "lib/process/proc.h"
#include <errno.h>
#include <glob.h>
#include <qb/qblog.h>
#include <signal.h>
#include <string.h>

constexpr int BUFFER_SIZE = 512 * 1024;
constexpr int ENTRY_SIZE = 400; /* qb-blackbox cannot read an entry of QB_LOG_MAX_LEN. */

struct blackbox {
    const struct ocf_context *context;
    struct worker *worker;
    bool needs_saving; /* A dump was made while the worker was busy. */
};

/* libqb's state is global too, and a signal handler has no argument. */
static volatile pid_t recording_thread; /* This is 0 while nothing is recorded. */
static char *partial_path, *crash_path;

/* ---- Recording ---- */

static void add_entry(int priority, const char *entry)
{
    if (recording_thread)
        qb_log_from_external_source("watch", __FILE__, "%s", (uint8_t)priority, 1, 0, entry);
}

/* Workers and forked children log too, but libqb drops entries unless only one thread adds them. */
static void record_line(int priority, const char *text)
{
    char entry[ENTRY_SIZE];

    if (recording_thread != gettid())
        return;
    snprintf(entry, sizeof(entry), "%s", text);
    add_entry(priority, entry);
}

void blackbox_record(const char *format, ...)
{
    char text[ENTRY_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    add_entry(LOG_DEBUG, text);
}

/*
 * With a path as its name, libqb creates the buffer's files there and not in /dev/shm. They are
 * removed once they are mapped, so that a killed process leaves nothing behind. Returns 0 or
 * -errno.
 */
static int open_buffer(const char *run_dir)
{
    cleanup_free char *name = xasprintf("%s/blackbox-buffer", run_dir);
    cleanup_free char *pattern = xasprintf("%s-*", name);
    glob_t files = {};
    int rc;

    qb_log_init(name, LOG_DAEMON, LOG_EMERG);
    qb_log_ctl(QB_LOG_SYSLOG, QB_LOG_CONF_ENABLED, QB_FALSE);
    /* This excludes the messages of Pacemaker's libraries, which can quote the CIB. */
    qb_log_filter_ctl(QB_LOG_BLACKBOX, QB_LOG_FILTER_ADD, QB_LOG_FILTER_FILE, __FILE__, LOG_DEBUG);
    qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_SIZE, BUFFER_SIZE);
    rc = qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_ENABLED, QB_TRUE);
    (void)glob(pattern, 0, nullptr, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        (void)file_remove(files.gl_pathv[i]);
    globfree(&files);
    return rc;
}

/* ---- Dumping ---- */

/* This runs on the worker's thread. */
static int start_saving(void *data)
{
    const struct ocf_context *context = ((struct blackbox *)data)->context;
    const char *const argv[] = {RHA_LIBEXEC_DIR "/redis-save-blackbox", context->run_dir,
                                context->state_dir, nullptr};
    cleanup_free char *log = helper_path(context, "log");
    struct proc_id id;

    return proc_start(&(struct proc_spec){.argv = argv, .log_path = log}, &id);
}

static void on_started(void *data, int rc);

static void save(struct blackbox *blackbox)
{
    blackbox->needs_saving = worker_start(blackbox->worker, start_saving, on_started) == -EBUSY;
}

static void on_started(void *data, int rc)
{
    struct blackbox *blackbox = data;

    if (rc && rc != -ESRCH) /* It may have finished already. */
        log_warning("cannot run redis-save-blackbox: %s", strerror(-rc));
    if (blackbox->needs_saving)
        save(blackbox);
}

/* Replaces the file atomically. Returns false if that has failed. */
static bool write_dump(const char *path)
{
    if (qb_log_blackbox_write_to_file(partial_path) >= BUFFER_SIZE && !rename(partial_path, path))
        return true;
    (void)unlink(partial_path);
    return false;
}

static char *dump_path(const struct ocf_context *context, const char *reason)
{
    return xasprintf("%s/%s.blackbox", context->run_dir, reason);
}

static void dump(struct blackbox *blackbox, const char *reason)
{
    cleanup_free char *path = dump_path(blackbox->context, reason);

    if (recording_thread && write_dump(path))
        save(blackbox);
    else
        log_warning("cannot write the blackbox to %s", path);
}

void blackbox_dump_failover(struct blackbox *blackbox)
{
    dump(blackbox, "failover");
}

static void on_request(void *blackbox)
{
    dump(blackbox, "request");
}

/* The signal has its default action again, which follows the return. */
static void on_crash(int number)
{
    bool is_forked_child = recording_thread != getpid(); /* The loop runs on the main thread. */

    recording_thread = 0; /* If a worker has crashed, the loop is still running. */
    if (!is_forked_child)
        (void)write_dump(crash_path);
    raise(number);
}

static void handle_crashes(void)
{
    static const int signals[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
    static char stack[64 * 1024]; /* The crash may be an overflow of the loop's own stack. */
    const struct sigaction action = {.sa_handler = on_crash, .sa_flags = SA_RESETHAND | SA_ONSTACK};

    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof(stack)}, nullptr);
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
        sigaction(signals[i], &action, nullptr);
}

struct blackbox *blackbox_open(struct loop *loop, const struct ocf_context *context)
{
    struct blackbox *blackbox = xcalloc(1, sizeof(*blackbox));
    int rc = open_buffer(context->run_dir);

    partial_path = dump_path(context, ".partial"); /* The dot hides it from redis-save-blackbox. */
    crash_path = dump_path(context, "crash");
    blackbox->context = context;
    blackbox->worker = worker_new(loop, blackbox);
    loop_on_signal(loop, SIGTRAP, on_request, blackbox);
    /* libqb prints statistics with each dump. A buffer for them would be allocated in a crash. */
    if (freopen("/dev/null", "w", stdout))
        setbuf(stdout, nullptr);
    if (rc) {
        log_warning("the blackbox is off, because its buffer cannot be created: %s", strerror(-rc));
    } else {
        recording_thread = gettid();
        log_copy_to(record_line);
        handle_crashes();
    }
    if (access(crash_path, F_OK) == 0)
        save(blackbox);
    return blackbox;
}
