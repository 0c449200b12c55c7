// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of redis-selfcheck that finds the programs whose files an update has replaced.
 * cli/facts/updates.c reads its facts.
 */
#ifndef RHA_REDIS_SELFCHECK_UPDATES_H
#define RHA_REDIS_SELFCHECK_UPDATES_H

/*
 * Prints "outdated.PROGRAM.RESOURCE" for each running program of the Redis resource, and of every
 * Sentinel, HAProxy and VRRP resource on this node. The value is the absolute path of the first
 * file that the program has loaded and that was replaced or deleted since. It is empty if there is
 * none, and otherwise says why that is not known. The fact "outdated-end" completes the list.
 * This only reads /proc and the run directories.
 */
void report_outdated_programs(const char *redis_resource);

#endif
