// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and validates the user's configuration files.
 */
#ifndef RHA_HAPROXY_SERVER_CONFIGURATION_H
#define RHA_HAPROXY_SERVER_CONFIGURATION_H

#include "agents/haproxy/server/server.h"
#include "lib/ha/routing/haproxy_sections.h"

/*
 * Appends HAProxy's command line to *argv. `mode` is "-db" to run it, or "-c" to validate it. The
 * two paths are those of the generated files.
 */
void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          const char *preamble, const char *backends, struct strlist *argv);
/*
 * Validates the configuration with `haproxy -c`, and checks that every variable in a `bind` line is
 * set. Returns 0, -EAGAIN if a host name cannot be resolved at the moment, or another -errno. On
 * failure it sets *problem, which the caller frees.
 */
[[nodiscard]] int haproxy_config_check(const struct haproxy_server *server, char **problem);
/*
 * Returns a checksum of the files' names and contents, which the caller frees, or NULL if they
 * cannot be read.
 */
char *haproxy_config_checksum(const struct haproxy_params *params);
/* Returns true if the configuration on disk differs from the one that HAProxy has loaded. */
bool haproxy_config_has_changed(const struct haproxy_server *server);
/* Reads the user's configuration files into *sections. Files that cannot be read are skipped. */
void haproxy_config_sections(const struct haproxy_params *params,
                             struct haproxy_sections *sections);
/* Appends the generated backends that those sections declare, as a reload would load them. */
void haproxy_add_generated_sections(const struct haproxy_server *server,
                                    struct haproxy_sections *sections);
/* Creates the directories under /run that the configuration uses, since a reboot removes them. */
void haproxy_create_run_directories(const struct haproxy_params *params);

#endif
