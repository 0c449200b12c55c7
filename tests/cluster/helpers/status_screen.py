# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the text that `redis-ha status` prints, as an operator does.

Each finding is a block of labelled rows. Commands are indented further than the text that introduces them:

  Finding      redis-disabled
  Cause        An operator has disabled the resource redis-clone.
  Action       Run:
                 pcs resource enable redis-clone
"""

import re
import time

ACTION, ALTERNATIVE = "Action", "Alternative"
TEXT_COLUMN = 15
COMMAND = re.compile(r" {17}(\S.*)")
EXIT_CODES = {"OK": 0, "DEGRADED": 1, "DOWN": 2, "UNKNOWN": 3}


def unwrapped(screen):
    return " ".join(screen.split())


def finding_ids(screen):
    """Returns the IDs of the findings, in the order in which they are shown."""
    return re.findall(r"^  Finding +(\S+)$", screen, re.M)


def read_screen(node, *options):
    """Returns the status on a node, after checking that its first word matches the exit code."""
    result = node.run(["redis-ha", *options], check=False)
    assert result.returncode == EXIT_CODES[result.stdout.split()[0]], result
    return result.stdout


def wait_for_screen(cluster, name, finding, *texts, options=()):
    """Returns the status on a node once it shows the finding (unless that is None) and all of the texts."""
    screen = ""

    def matches():
        nonlocal screen
        screen = read_screen(cluster.node(name), *options)
        has_finding = finding is None or finding in finding_ids(screen)
        return has_finding and all(text in unwrapped(screen) for text in texts)

    try:
        cluster.wait(matches, 90, f"redis-ha on {name} shows {finding} and {texts}")
    finally:
        print(f"root@{name}:~# redis-ha {' '.join(options)}\n{screen}")
    return screen


def remedy(screen, label, finding=None):
    """Returns the commands under a label, in order. They are those of one finding, or by default of all."""
    commands, current_finding, current_label = [], None, None
    for line in screen.splitlines():
        current_label = line[:TEXT_COLUMN].strip() or current_label
        if current_label == "Finding":
            current_finding = line[TEXT_COLUMN:]
        command = COMMAND.fullmatch(line)
        if command and current_label == label and finding in (None, current_finding):
            commands.append(command[1])
    assert commands, f"no command under '{label}' of {finding or 'any finding'}:\n{screen}"
    return commands


def is_within(text, earliest, latest):
    """Returns whether a time of day that redis-ha has printed is between two Unix times."""
    return text in [time.strftime("%T", time.localtime(second)) for second in range(int(earliest), int(latest) + 1)]
