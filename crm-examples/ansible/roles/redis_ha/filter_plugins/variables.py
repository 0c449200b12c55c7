# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds variables that may not have the value that was typed, and passes a password on unchanged.

Ansible's own validation accepts whatever it can convert, but leaves the variable as it is. By then,
YAML has already turned 0123456 into 42798, and off into false.
"""

from __future__ import annotations

from typing import Any, Callable

PASSWORDS = ("redis_ha_password", "redis_ha_old_password")
PASSWORD_MAX_BYTES = 16384


def is_text(value: Any) -> bool:
    """A value from Ansible Vault has the methods of a string, but is none."""
    return hasattr(value, "encode")


def find_type_problem(value: Any, wanted: str) -> str:
    if wanted == "str" and not is_text(value):
        return "is not a string. Put its value in quotes, or YAML takes it for a number, a boolean or another type"
    if wanted == "list" and not isinstance(value, (list, tuple)):
        return 'is not a list. Put its items in quotes and brackets, as in ["first", "second"]'
    if wanted == "list" and not all(map(is_text, value)):
        return "has an item that is not a string. Put each item in quotes"
    return ""


def find_password_problem(password: str) -> str:
    """`redis-ha` would refuse the first two as well, but only after the packages have been installed."""
    if len(password.encode(errors="surrogateescape")) > PASSWORD_MAX_BYTES:
        return f"is longer than {PASSWORD_MAX_BYTES} bytes"
    if "\0" in password:
        return "contains NUL"
    if not (password[:1] + password[-1:]).isprintable():
        return (
            "begins or ends with a line break or another invisible character, such as a no-break space. If that is"
            " part of the password, leave the variable empty, and set it with `redis-ha password`"
        )
    return ""


def redis_ha_variable_problems(values: list[Any], options: dict[str, Any]) -> list[str]:
    """Returns a sentence for each problem, without the value. `values` has one for each of the role's `options`."""
    sentences = []
    for (name, option), value in zip(options.items(), values):
        problem = find_type_problem(value, option["type"])
        if not problem and name in PASSWORDS:
            problem = find_password_problem(str(value))
        if problem:
            sentences.append(f"{name} {problem}.")
    return sentences


def redis_ha_password_input(password: Any) -> str:
    """Returns the form that `redis-ha` reads as exactly this password. An empty one stays empty."""
    escapes = "".join(f"\\x{byte:02x}" for byte in str(password).encode(errors="surrogateescape"))
    return f'requirepass "{escapes}"' if escapes else ""


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "redis_ha_variable_problems": redis_ha_variable_problems,
            "redis_ha_password_input": redis_ha_password_input,
        }
