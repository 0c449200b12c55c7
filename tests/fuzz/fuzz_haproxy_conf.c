// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the input as a haproxy.cfg, as the generated backends and as HAProxy's error output. An
 * extracted alert must be a single line. It names no readable file here, so it must have no quoted
 * value either. tests/agent/test_haproxy_files.py covers the alerts about real files.
 */
#include "fuzz.h"

#include "agents/haproxy/server/alert.h"
#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/bypass.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/variables.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include <string.h>
#include <sys/mman.h>

static const struct route sample = {.resource = "redis",
                                    .epoch = 7,
                                    .state = ROUTE_OPEN,
                                    .count = 1,
                                    .server = {{.node = "n2", .host = "192.0.2.12", .port = 6379}}};

/* Reads the declarations and the servers. Host names are not resolved, as that would query DNS. */
static void check_sections(const struct haproxy_params *params)
{
    static struct backends backends;
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    haproxy_config_sections(params, &sections);
    accepted("sections", sections.first);
    backends_declare(&backends, &sections);
    free(backends_format(&backends));
    for (const struct haproxy_section *section = sections.first; section; section = section->next) {
        (void)haproxy_section_holds_connections(section);
        for_each_line (line, section)
            if (line->count > 2)
                (void)bypass_is_possible(&sample, line->count % 2, line->item[1], line->item[2]);
    }
}

/* Nothing in a route may put a quote, a variable or a comment into a server line. */
static void check_generated(const char *text)
{
    cleanup_free struct backends *backends = backends_parse(text);
    cleanup_free char *written = backends_format(backends);

    accepted("backends", backends->count > 0);
    for (const char *at = written; (at = strstr(at, "\n    server ")); at++)
        if (at[1 + strcspn(at + 1, "\n\"'$#\\;")] != '\n')
            abort();
}

/* Such a message is about a reference between two proxies, and quotes no line. */
static bool names_proxies(const char *alert)
{
    return str_matches(alert, "^(zero-warning: )?([Pp]roxy|frontend|backend) '[^[]*$");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_close int fd = memfd_create("haproxy.cfg", 0);
    cleanup_free char *path = xasprintf("/proc/self/fd/%d", fd), *text = xcalloc(1, size + 1);
    const struct haproxy_params params = {.config = path};
    cleanup_free char *checksum = nullptr, *unset = nullptr, *alert = nullptr;
    /* No program evaluates the conditions, so every branch counts. */
    const struct haproxy_server server = {.context = &(struct ocf_context){}, .binary = "/"};
    cleanup_strlist struct strlist files = {};

    memcpy(text, data, size);
    alert = haproxy_alert(text, 0);
    if (accepted("alert", alert) && strpbrk(alert, names_proxies(alert) ? "\r\n" : "\r\n\"<"))
        abort();
    if (write(fd, data, size) != (ssize_t)size)
        return 0;
    check_sections(&params);
    check_generated(text);
    checksum = haproxy_config_checksum(&params);
    strlist_append(&files, path, nullptr);
    unset = haproxy_find_unset_variable(&server, &files);
    if (!checksum || (unset && !str_starts(unset, path)))
        abort();
    return 0;
}
