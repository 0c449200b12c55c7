// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats times, sizes and promotions for people to read.
 */
#ifndef RHA_CLI_TEXT_FORMAT_H
#define RHA_CLI_TEXT_FORMAT_H

#include "common/redis/report.h"
#include "lib/base/util.h"
#include <stdio.h>

/* Iterates over the nodes of a struct report or a struct facts. */
#define for_each_node(node, of)                                                                    \
    for (__auto_type node = &(of)->nodes[0]; node < (of)->nodes + (of)->node_count; node++)

/* Takes the text over, which may be NULL. */
const char *text_own(char *text);
/* All of them, for whoever goes on: `status --watch`. */
void text_free_all(void);
#define text_format(...) text_own(xasprintf(__VA_ARGS__))
/* The word as it has to be in a command that is to be pasted. */
const char *shell_quoted(const char *word);

/* "03:11:54", "Dec 15 09:14" of another day, "Dec 15 2024" of another year; "-" for 0. */
const char *format_time(uint64_t time_s, uint64_t now_s);
/* "2026-12-22T17:40:00Z"; "" for 0. */
const char *format_utc(uint64_t time_s);
/* "14 s", "25 min", "3 h", "5 days". */
const char *format_age(uint64_t age_s);
/* "0.3 s", "25 min". */
const char *format_duration(uint64_t length_ms);
/* "0 B", "212 MB"; "-" for less than 0. */
const char *format_bytes(int64_t bytes);
/* Formats a count with thousands separators: "1,204,311". */
const char *format_number(uint64_t number);
/* "1 key", "1,204,311 keys". */
const char *format_keys(uint64_t keys);

/* What the promotion lost at least, as nobody else knows what the last primary took at its end:
 * "2,001 keys" if the database began empty, else "212 MB" of writes, or "unknown"; "-" if there was
 * no previous primary. */
const char *format_loss(const struct report_promotion *promotion);
/* How long nobody took writes: "0.3 s"; "up to 25 min" after all had been off. */
const char *format_downtime(const struct report_promotion *promotion);
/* The new primary has no keys, and the last one had some. */
bool promotion_emptied_database(const struct report_promotion *promotion);
/* "n2 -> n3", or the only one. */
const char *format_role_change(const struct report_promotion *promotion);
/* Pacemaker had the last primary demoted, and clients could write much later only. */
bool promotion_was_slow(const struct report_promotion *promotion);
/* Why the primary changed. */
const char *format_cause(const struct report_promotion *promotion);

#endif
