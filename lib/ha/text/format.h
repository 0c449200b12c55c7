// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats times, sizes and promotions for display.
 *
 * A verb runs only briefly, so callers never free the strings that these functions return. The
 * strings belong to a pool, and stay valid until text_free_all() is called.
 */
#ifndef RHA_LIB_HA_TEXT_FORMAT_H
#define RHA_LIB_HA_TEXT_FORMAT_H

#include "lib/ha/redis_resource/messages/report.h"
#include <stdio.h>

/* Iterates over the nodes of a struct report or a struct facts. */
#define for_each_node(node, of)                                                                    \
    for (auto node = &(of)->nodes[0]; node < (of)->nodes + (of)->node_count; node++)

/* ---- The string pool ---- */

/* Moves an allocated string, which may be NULL, into the pool. Returns that string. */
const char *text_own(char *text);
/* Frees every string in the pool. A long-running verb, such as `status --watch`, calls this. */
void text_free_all(void);
/* Formats a string like printf() and adds it to the pool. */
#define text_format(...) text_own(xasprintf(__VA_ARGS__))
/* Quotes an argument, if necessary, for a command that the operator will paste into a shell. */
const char *shell_quoted(const char *argument);
/* Returns the items with `separator` between them, or "" if there are none. */
const char *text_join(const struct strlist *list, const char *separator);
/* Lists the items for a sentence, as in "n1, n2 and n3". */
const char *format_list(const struct strlist *list);

/* ---- Times and amounts ---- */

/*
 * Formats a Unix time in the local time zone, with less detail the older it is than `now_s`:
 * "03:11:54", "Dec 15 09:14" or "Dec 15 2024". Returns "-" for 0.
 */
const char *format_time(uint64_t time_s, uint64_t now_s);
/* Formats a Unix time in ISO 8601, such as "2026-12-22T17:40:00Z". Returns "" for 0. */
const char *format_utc(uint64_t time_s);
/* Formats seconds in a suitable unit, such as "14 s", "25 min", "3 h" or "5 days". */
const char *format_age(uint64_t age_s);
/* Formats milliseconds like format_age(), but with decimals below ten seconds: "0.3 s". */
const char *format_duration(uint64_t duration_ms);
/* Formats a size in decimal units, such as "0 B" or "212 MB". Returns "-" if it is negative. */
const char *format_bytes(int64_t bytes);
/* Formats a count with thousands separators, such as "1,204,311". */
const char *format_number(uint64_t number);
/* Formats a number of keys, such as "1 key" or "1,204,311 keys". */
const char *format_keys(uint64_t keys);
/* Names the bits of enum report_unknown, such as "ACL users and settings". */
const char *format_unknown_parts(unsigned unknown);

/* ---- Promotions ---- */

/* Returns true if the new primary started with no keys although the previous one had some. */
bool promotion_emptied_database(const struct report_promotion *promotion);
/* Returns true if Pacemaker demoted the primary, and the downtime was too long for a switchover. */
bool promotion_was_slow(const struct report_promotion *promotion);

/* Returns true if the writes that the gate acknowledged have survived, but others may be lost. */
bool promotion_is_proven_for_gate_only(const struct report_promotion *promotion);

/*
 * Formats how much a promotion lost: "nothing", "none via gate", "unknown", "at least 168 kB", or a
 * number of keys if the database was emptied. A size is a lower bound, because the previous primary
 * may have accepted writes that no other node knows about. Returns "-" if there was no previous
 * primary.
 */
const char *format_loss(const struct report_promotion *promotion);
/*
 * Formats the write downtime: "0.3 s" for a switchover, "at least 2.7 s" for a failover, and "up to
 * 25 min" after a full outage. Returns "-" if it is unknown.
 */
const char *format_downtime(const struct report_promotion *promotion);
/* Returns "n2 -> n3", or just "n3" if there was no previous primary or it was the same node. */
const char *format_role_change(const struct report_promotion *promotion);
/* Describes why the promotion happened, as a phrase without a full stop. */
const char *format_cause(const struct report_promotion *promotion);

#endif
