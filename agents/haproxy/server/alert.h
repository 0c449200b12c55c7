// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the cause of a failure in HAProxy's output, and removes what could be a password.
 */
#ifndef RHA_AGENTS_HAPROXY_SERVER_ALERT_H
#define RHA_AGENTS_HAPROXY_SERVER_ALERT_H

#include <sys/types.h>

/*
 * Returns the first fatal [ALERT] message that process `pid` (0 for any) has written to `output`,
 * or NULL. It is cut where it may quote a password. The caller frees the result.
 */
char *haproxy_alert(const char *output, pid_t pid);

#endif
