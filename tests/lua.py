# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides Lua code for the scripts that tests run in Redis."""


def busy_loop(seconds, step="for i = 1, 1e5 do end"):
    """Returns statements that repeat `step`, and so keep the server busy for at least that long, on any machine.

    In Redis 8, TIME stands still during a script. It has os.clock instead, which counts CPU time.
    """
    return (
        "local has_clock, now = pcall(function() return os.clock end)"
        " if not has_clock then now = function() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end end"
        f" local last = now() + {seconds:g} repeat {step} until now() > last"
    )
