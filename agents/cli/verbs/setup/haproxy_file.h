// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Carries an operator's settings over from an haproxy.cfg with its own servers to the file that
 * `redis-ha setup` generates. These functions are pure, and their results are in the string pool.
 */
#ifndef RHA_CLI_VERBS_SETUP_HAPROXY_FILE_H
#define RHA_CLI_VERBS_SETUP_HAPROXY_FILE_H

/* Returns true if the configuration declares a generated backend for a primary. */
bool haproxy_file_has_generated_backends(const char *text);

/* Returns true if the configuration declares the generated backend behind /ready. */
bool haproxy_file_has_readiness(const char *text);

/* Returns true if a `bind` line has this port and any spelling of the canonical address `ip`. */
bool haproxy_file_binds(const char *text, const char *ip, int port);

/*
 * Returns `generated` with the settings of `previous` that the guides tell an operator to edit: the
 * bind lines of the proxies on our two ports, and the stats socket.
 */
const char *haproxy_file_merge(const char *generated, const char *previous);

/*
 * Returns the numbers of the lines of `previous` whose effect `merged` may lack, as in "3, 7-12",
 * or "" if there are none. The lines themselves may contain a password.
 */
const char *haproxy_file_lost_lines(const char *merged, const char *previous);

#endif
