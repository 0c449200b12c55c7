// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The log, to stderr and syslog. Each line is one write, which no other thread or process can part.
 * A companion's log file is gone after a reboot, so syslog gets its lines from LOG_NOTICE on.
 */
#define SYSLOG_NAMES /* for the table of facilities */
#include "lib/base/log.h"

#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>

#define LINE_MAX_LENGTH 1024

static struct {
    char name[128];
    bool debug, resident;
    int facility; /* of syslog; -1: none */
} state = {.name = "redis-ha", .facility = -1};

/* Pacemaker passes its cluster's choice on under these names: a facility, or "none". */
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
    snprintf(state.name, sizeof(state.name), "%s", name);
    state.debug = debug;
    state.facility = find_facility();
}

void log_open_resident(const char *name)
{
    snprintf(state.name, sizeof(state.name), "%s", name);
    state.resident = true;
    state.facility = LOG_DAEMON;
}

/* A line is lost if nobody takes it at once: syslog(3) would wait for a journal that hangs. */
static void syslog_write(int priority, const char *text)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    cleanup_free char *line =
        xasprintf("<%d>%s[%d]: %s", state.facility | priority, state.name, (int)getpid(), text);
    cleanup_close int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    snprintf(to.sun_path, sizeof(to.sun_path), "%s", _PATH_LOG);
    if (fd >= 0)
        (void)sendto(fd, line, strlen(line), MSG_NOSIGNAL, (struct sockaddr *)&to, sizeof(to));
}

void log_write(int priority, const char *format, ...)
{
    static const char *const names[] = {
        [LOG_ERR] = "error", [LOG_WARNING] = "warning", [LOG_NOTICE] = "notice",
        [LOG_INFO] = "info", [LOG_DEBUG] = "debug",
    };
    char text[LINE_MAX_LENGTH], line[LINE_MAX_LENGTH + 160], stamp[32] = "";
    struct timespec now;
    struct tm parts;
    va_list args;
    int length;

    if (priority > (state.debug ? LOG_DEBUG : LOG_INFO))
        return;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    str_one_line(text);
    clock_gettime(CLOCK_REALTIME, &now);
    if (state.resident && localtime_r(&now.tv_sec, &parts))
        strftime(stamp, sizeof(stamp), "%b %d %T", &parts);
    length = state.resident
                 ? snprintf(line, sizeof(line), "%s.%03ld %s: %s\n", stamp, now.tv_nsec / 1000000,
                            names[priority], text)
                 : snprintf(line, sizeof(line), "%s: %s: %s\n", state.name, names[priority], text);
    if (state.facility >= 0 && (!state.resident || priority <= LOG_NOTICE))
        syslog_write(priority, text);
    if (write(STDERR_FILENO, line, (size_t)length) < 0)
        return; /* a full disk: there is nobody to tell */
}
