// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each line is emitted with a single write, so lines from different threads or processes never
 * interleave. A helper daemon's log file does not survive a reboot, so its messages of priority
 * LOG_NOTICE and above also go to syslog.
 */
#define SYSLOG_NAMES /* This makes <syslog.h> define facilitynames. */
#include "lib/base/log.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>

constexpr int LINE_MAX_LENGTH = 1024;

static struct {
    char name[128];
    bool debug, is_daemon;
    int facility; /* Syslog facility, or -1 if syslog is not used. */
    void (*copy)(int priority, const char *text);
} logger = {.name = "redis-ha", .facility = -1};

/*
 * Returns the syslog facility that Pacemaker passes in the environment, or -1 if it is "none" or
 * unset.
 */
static int find_facility(void)
{
    const char *name = getenv("HA_logfacility");

    if (str_is_empty(name))
        name = getenv("HA_LOGFACILITY");
    for (const CODE *code = facilitynames; code->c_name; code++)
        if (str_eq(code->c_name, name))
            return code->c_val;
    return -1;
}

void log_open(const char *name, bool debug)
{
    snprintf(logger.name, sizeof(logger.name), "%s", name);
    logger.debug = debug;
    logger.facility = find_facility();
}

void log_open_daemon(const char *name)
{
    snprintf(logger.name, sizeof(logger.name), "%s", name);
    logger.is_daemon = true;
    logger.facility = LOG_DAEMON;
}

void log_copy_to(void (*copy)(int priority, const char *text))
{
    logger.copy = copy;
}

/*
 * Sends a message to syslog, or drops it if that would block. syslog(3) is not used because it
 * blocks while the journal hangs.
 */
static void syslog_write(int priority, const char *text)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    cleanup_free char *line =
        xasprintf("<%d>%s[%d]: %s", logger.facility | priority, logger.name, (int)getpid(), text);
    cleanup_close int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", _PATH_LOG);
    if (fd >= 0)
        (void)sendto(fd, line, strlen(line), MSG_NOSIGNAL, (struct sockaddr *)&address,
                     sizeof(address));
}

static void stderr_write(int priority, const char *text)
{
    static const char *const names[] = {
        [LOG_ERR] = "error", [LOG_WARNING] = "warning", [LOG_NOTICE] = "notice",
        [LOG_INFO] = "info", [LOG_DEBUG] = "debug",
    };
    char line[LINE_MAX_LENGTH + 160];
    int length;

    if (logger.is_daemon) {
        char timestamp[32] = "";
        struct timespec now;
        struct tm local;

        clock_gettime(CLOCK_REALTIME, &now);
        if (localtime_r(&now.tv_sec, &local))
            strftime(timestamp, sizeof(timestamp), "%b %d %T", &local);
        length = snprintf(line, sizeof(line), "%s.%03ld %s: %s\n", timestamp, now.tv_nsec / 1000000,
                          names[priority], text);
    } else {
        length = snprintf(line, sizeof(line), "%s: %s: %s\n", logger.name, names[priority], text);
    }
    if (write(STDERR_FILENO, line, (size_t)length) < 0)
        return; /* There is nowhere to report this failure. */
}

void log_write(int priority, const char *format, ...)
{
    bool is_for_syslog = !logger.is_daemon || priority <= LOG_NOTICE;
    char text[LINE_MAX_LENGTH];
    va_list args;

    if (priority > (logger.debug ? LOG_DEBUG : LOG_INFO))
        return;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    str_one_line(text);
    if (logger.facility >= 0 && is_for_syslog)
        syslog_write(priority, text);
    if (logger.copy)
        logger.copy(priority, text);
    stderr_write(priority, text);
}
