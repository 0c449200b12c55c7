# SPDX-License-Identifier: GPL-2.0-or-later
"""A minimal Redis module."""

from compiler import shared_library

# The module has one command, EXAMPLE.SET KEY VALUE, which is replicated under that name.
MODULE_SOURCE = """
static void *(*call)(void *, const char *, const char *, ...);
static int (*replicate)(void *), (*reply)(void *, const char *);

static int set(void *context, void **argv, int argc)
{
    call(context, "SET", "ss", argv[1], argv[2]);
    replicate(context);
    return reply(context, "OK");
}

int RedisModule_OnLoad(void *context)
{
    int (*get)(const char *, void *) = *(void **)context;
    int (*describe)(void *, const char *, int, int);
    int (*create)(void *, const char *, void *, const char *, int, int, int);

    get("RedisModule_Call", &call);
    get("RedisModule_ReplicateVerbatim", &replicate);
    get("RedisModule_ReplyWithSimpleString", &reply);
    get("RedisModule_SetModuleAttribs", &describe);
    get("RedisModule_CreateCommand", &create);
    describe(context, "example", 1, 1);
    return create(context, "example.set", set, "write", 1, 1, 1);
}
"""


def build_module(directory):
    """Compiles the module on the host, and returns its path."""
    path = directory / "module.so"
    shared_library(path, MODULE_SOURCE)
    return path
