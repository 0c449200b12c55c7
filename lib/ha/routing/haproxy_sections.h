// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sections of HAProxy's configuration. Conditional blocks are not evaluated: the lines of all
 * branches count.
 */
#ifndef RHA_LIB_HA_ROUTING_HAPROXY_SECTIONS_H
#define RHA_LIB_HA_ROUTING_HAPROXY_SECTIONS_H

#include "lib/base/strlist.h"

struct haproxy_section {
    char *kind;                             /* The keyword, such as "listen". */
    char *name;                             /* NULL if the section has no name. */
    const struct haproxy_section *defaults; /* The section that it inherits from, or NULL. */
    size_t count;
    struct strlist *line; /* Each line has at least one token. */
    struct haproxy_section *next;
};
struct haproxy_sections {
    struct haproxy_section *first, *last, *latest_defaults;
};
#define for_each_section(cursor, sections)                                                         \
    for (const struct haproxy_section *cursor = (sections)->first; cursor; cursor = cursor->next)
#define for_each_line(cursor, section)                                                             \
    for (const struct strlist *cursor = (section)->line;                                           \
         cursor && cursor < (section)->line + (section)->count; cursor++)

/* Appends a copy of the configuration's next lines. */
void haproxy_sections_add_text(struct haproxy_sections *sections, const char *text);
/* Does the same for each of the files that can be read. */
void haproxy_sections_add_files(struct haproxy_sections *sections, const struct strlist *files);
void haproxy_sections_clear(struct haproxy_sections *sections);
#define cleanup_haproxy_sections __attribute__((cleanup(haproxy_sections_clear)))
/* Returns true if a line of a `global` section begins with the keyword. */
bool haproxy_has_global(const struct haproxy_sections *sections, const char *keyword);
bool haproxy_section_is_backend(const struct haproxy_section *section);
/* Returns true if the section or its defaults use the action of hold.lua. */
bool haproxy_section_holds_connections(const struct haproxy_section *section);
enum haproxy_role {
    HAPROXY_ROLE_ANY,
    HAPROXY_ROLE_PRIMARY,
    HAPROXY_ROLE_REPLICA
};
/* Returns the role that the section's tcp-check expects in the output of Redis's INFO, if any. */
enum haproxy_role haproxy_section_checked_role(const struct haproxy_section *section);
/* Returns true if a server line of the section, or of its defaults, has the keyword. */
bool haproxy_section_has_server_option(const struct haproxy_section *section, const char *keyword);
/* Returns the token after the last `keyword` in the line, or NULL. */
const char *haproxy_option(const struct strlist *line, const char *keyword);

#endif
