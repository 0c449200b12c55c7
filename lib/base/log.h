// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Logs to standard error, which Pacemaker's executor copies into its own log, and also to syslog if
 * the cluster sets HA_logfacility. Code in lib/ logs at debug level; agents and helper daemons log
 * what an operator needs to know. Never pass a secret to these functions.
 */
#ifndef RHA_LIB_BASE_LOG_H
#define RHA_LIB_BASE_LOG_H

#include "lib/base/macros.h"
#include <stddef.h>
#include <syslog.h>

/* Sets the prefix of each line, and whether debug messages are logged. */
void log_open(const char *name, bool debug);
/* Sets up logging for a daemon whose standard error is its log file. Each line gets a timestamp. */
void log_open_daemon(const char *name);
/* Also passes each line to `copy`, on the thread that logs it. Call this before any other exists.
 */
void log_copy_to(void (*copy)(int priority, const char *text));
void log_write(int priority, const char *format, ...) PRINTF(2, 3);

#define log_error(...)   log_write(LOG_ERR, __VA_ARGS__)
#define log_warning(...) log_write(LOG_WARNING, __VA_ARGS__)
#define log_notice(...)  log_write(LOG_NOTICE, __VA_ARGS__)
#define log_info(...)    log_write(LOG_INFO, __VA_ARGS__)
#define log_debug(...)   log_write(LOG_DEBUG, __VA_ARGS__)

#endif
