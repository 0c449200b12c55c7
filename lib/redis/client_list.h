// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses the description of a client, as CLIENT LIST, CLIENT INFO and the log have it. Servers add
 * fields and flags with each release, so neither their order nor their number is assumed.
 */
#ifndef RHA_LIB_REDIS_CLIENT_LIST_H
#define RHA_LIB_REDIS_CLIENT_LIST_H

#include <stdint.h>

enum client_flag {
    CLIENT_BLOCKED = 'b',
    CLIENT_PRIMARY = 'M',
    CLIENT_REPLICA = 'S',
    CLIENT_SUBSCRIBER = 'P',
    CLIENT_UNIX_SOCKET = 'U',
};

/* The strings point into the parsed text. A field that is missing is "" or 0. */
struct client_entry {
    const char *id, *address, *local_address, *name, *user;
    const char *flags;   /* A set of letters; see client_has_flag(). */
    const char *events;  /* "r", "w" or both: what the server awaits on the socket. */
    const char *command; /* The last one, without its subcommand. */
    int64_t age_s;
    int64_t reply_blocks, reply_bytes; /* The output that exceeds the fixed buffer. */
    /* The first field that is missing or has an unexpected value, or NULL. */
    const char *misread;
};

/* Parses one line, and modifies it. Words that are no known field are skipped. */
struct client_entry client_entry_parse(char *line);

/* Parses the next line of a list, and advances *rest. Returns false at the end, or for NULL. */
bool client_list_next(char **rest, struct client_entry *client);

bool client_has_flag(const struct client_entry *client, enum client_flag flag);

/*
 * Returns true if the server waits for room in the client's socket, or has just produced a reply
 * that exceeds the fixed buffer. A client that was not understood counts as such.
 */
bool client_has_pending_reply(const struct client_entry *client);

/* Returns true if the client is blocked in WAIT or WAITAOF. */
bool client_awaits_replicas(const struct client_entry *client);

#endif
