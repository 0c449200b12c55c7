// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A preloaded library that stands for a Pacemaker release whose private attrd protocol has changed.
 * The function that the macro BROKEN names fails for connections to attrd, but only in our helper
 * daemons, so Pacemaker's own tools keep working. With "effect", a request succeeds and does
 * nothing. test_attribute_fallback.py builds it.
 */
#include <dlfcn.h>
#include <errno.h>
#include <string.h>

bool crm_ipc_connect(void *ipc);
int crm_ipc_send(void *ipc, void *message, int flags, int timeout_ms, void **reply);

#ifndef BROKEN
#define BROKEN "crm_ipc_connect"
#endif

static bool is_broken(const char *function, void *ipc)
{
    const char *(*get_name)(void *) = dlsym(RTLD_NEXT, "crm_ipc_name");
    const char *program = program_invocation_short_name;
    bool is_ours = strcmp(program, "redis-watch") == 0 || strcmp(program, "haproxy-watch") == 0;

    return is_ours && strcmp(function, BROKEN) == 0 && strcmp(get_name(ipc), "attrd") == 0;
}

bool crm_ipc_connect(void *ipc)
{
    bool (*real)(void *) = dlsym(RTLD_NEXT, __func__);

    return !is_broken(__func__, ipc) && real(ipc);
}

int crm_ipc_send(void *ipc, void *message, int flags, int timeout_ms, void **reply)
{
    int (*real)(void *, void *, int, int, void **) = dlsym(RTLD_NEXT, __func__);

    if (is_broken("effect", ipc))
        return 1;
    return is_broken(__func__, ipc) ? -EPROTO : real(ipc, message, flags, timeout_ms, reply);
}
