// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reloads the local server's TLS certificates when their files have been renewed.
 */
#ifndef RHA_REDIS_WATCH_MONITOR_CERTIFICATES_H
#define RHA_REDIS_WATCH_MONITOR_CERTIFICATES_H

#include "agents/redis/watch/core/watch.h"

/* Starts polling the files. A refused renewal is published in the warning attribute. */
struct certificate_monitor *certificate_monitor_open(struct watch *watch);

#endif
