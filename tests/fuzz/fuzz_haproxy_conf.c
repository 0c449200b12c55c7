// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the input both as a haproxy.cfg and as HAProxy's error output. An extracted alert must be
 * a single line without quoted values.
 */
#include "replay.h"

#include "haproxy/configuration.c"
#include <sys/mman.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_close int fd = memfd_create("haproxy.cfg", 0);
    cleanup_free char *path = xasprintf("/proc/self/fd/%d", fd), *text = xcalloc(1, size + 1);
    const struct haproxy_params params = {.config = path};
    cleanup_free char *checksum = NULL, *unset = NULL, *alert = NULL;
    cleanup_strlist struct strlist set = {0};

    memcpy(text, data, size);
    alert = haproxy_alert(text, 0);
    if (alert && strpbrk(alert, "\r\n\"<"))
        abort();
    if (write(fd, data, size) != (ssize_t)size)
        return 0;
    free(haproxy_write_backends_text(&params));
    checksum = haproxy_config_checksum(&params);
    unset = search_lines(&params, find_unset_variable, &set);
    if (!checksum || (unset && !str_starts(unset, path)))
        abort();
    return 0;
}
