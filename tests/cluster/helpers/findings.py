# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the findings of `redis-ha status` and `redis-ha check` by ID, so that tests do not depend on their wording.

`cluster` is anything with node() and wait(), such as a lab. `name` is the node on which the command runs, and `on` the
node that a finding is about.
"""

import json


def report(cluster, name, verb="status", *options):
    """Returns the JSON that the verb prints, or an empty report if it refused to run."""
    output = cluster.node(name).run(["redis-ha", verb, "--json", *options], check=False, timeout=60).stdout
    return json.loads(output) if output else {"state": "unknown", "says": "nothing", "findings": []}


def finding_ids(cluster, name, verb="status", *options):
    """Returns the IDs of all findings, worst first."""
    return [finding["id"] for finding in report(cluster, name, verb, *options)["findings"]]


def wait_finding(cluster, name, finding_id, verb="status", *options, on=None, state=None, deadline=90):
    """Waits until the verb reports the finding, on that node and in that state if given, and returns it."""
    last = {}

    def find():
        last.update(report(cluster, name, verb, *options))
        if state not in (None, last["state"]):
            return None
        return next((one for one in last["findings"] if one["id"] == finding_id and on in (None, one["node"])), None)

    try:
        return cluster.wait(find, deadline, f"redis-ha {verb} on {name} reports {finding_id}")
    finally:
        print(f"root@{name}:~# redis-ha {verb} --json\n{json.dumps(last, indent=1)}")


def remedy_commands(finding, label="Action", tool="pcs"):
    """Returns the commands under a label: Action, Alternative, Follow-up or Note.

    A remedy is a shell script. The commands of every label but Action are commented out, below a line "# LABEL: text".
    """
    commands, current = [], "Action"
    for line in finding[f"remedy_{tool}"].splitlines():
        if not line.startswith("#"):
            owner, command = "Action", line
        elif line.startswith("#   "):
            owner, command = current, line.removeprefix("#   ")
        else:
            current = line.removeprefix("# ").partition(":")[0]
            continue
        if owner == label:
            commands.append(command)
    return commands


def wait_degraded(cluster, finding_id, on):
    """Waits until the status on n3 is degraded and has the finding, and returns it."""
    return wait_finding(cluster, "n3", finding_id, on=on, state="degraded", deadline=30)
