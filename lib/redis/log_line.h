// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses a line of the log of Redis, Valkey or Sentinel, in any `log-format` and with any
 * `log-timestamp-format`.
 */
#ifndef RHA_LIB_REDIS_LOG_LINE_H
#define RHA_LIB_REDIS_LOG_LINE_H

#include <sys/types.h>
#include <time.h>

/* The values of `log-format` that are understood. */
#define REDIS_LOG_FORMATS "legacy", "logfmt", "json"

enum redis_log_level {
    REDIS_LOG_PLAIN,  /* The line is no log entry, but output such as a configuration error. */
    REDIS_LOG_NOTICE, /* This includes the banner and the advice that a start logs as warnings. */
    REDIS_LOG_ERROR,  /* Any other entry of the highest level, which the servers call "warning". */
};

struct redis_log_line {
    enum redis_log_level level;
    pid_t pid;     /* This is 0 for a plain line. */
    time_t time_s; /* The Unix time, or 0 if it is unknown. */
    char *message; /* It points into the line, and is all of a plain one. */
};

/* Parses one line, without its newline, and modifies it. */
struct redis_log_line redis_log_line_parse(char *line);

#endif
