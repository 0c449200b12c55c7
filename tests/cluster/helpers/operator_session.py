# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs `redis-ha` as an operator would, and compares its output with the documented samples."""

import json
import re
import time
from collections import Counter

from documents import sample_output

EXIT_CODES = {"OK": 0, "DEGRADED": 1, "DOWN": 2, "UNKNOWN": 3}
TROUBLESHOOTING = "docs/troubleshooting.md"
# The parts of the output that vary between runs, and their placeholders.
VARIABLE_PARTS = (
    (r"Cluster \S+, profile \w+: \w+", "Cluster NAME, profile PROFILE: SERVER"),
    (r"([A-Z][a-z]{2} +\d+ )?\b(?<!\.)\d\d:\d\d(:\d\d)?\b", "TIME"),
    (r"\bn\d\b", "NODE"),
    (r"\d([\d.:]|,\d)*( ([kMG]?B|s|min|h)\b)?", "#"),
    (r"# key\b", "# keys"),
)


def normalized_tokens(text):
    """Splits output into words, with placeholders for times, node names and numbers."""
    text = " ".join(text.split())  # A line may break inside a variable part, such as a size.
    for pattern, placeholder in VARIABLE_PARTS:
        text = re.sub(pattern, placeholder, text)
    return text.split()


def matches_sample(output, sample):
    """Returns true if the first lines are equal, and the output has every word of the sample.

    The order of the words is ignored, because it depends on which node is the primary. The output may have additional
    words, for example about an earlier failover.
    """
    if normalized_tokens(output.splitlines()[0]) != normalized_tokens(sample.splitlines()[0]):
        return False
    return Counter(normalized_tokens(sample)) <= Counter(normalized_tokens(output))


def lines_missing_from(output, sample):
    """Returns the lines of an abridged sample that the output lacks, apart from times, node names and numbers."""
    printed = [normalized_tokens(line) for line in output.splitlines()]
    return [
        line
        for line in sample.splitlines()
        if line.strip() not in ("", "...") and normalized_tokens(line) not in printed
    ]


def contains_all(output, texts):
    """Returns true if the output has all of the texts, regardless of line breaks."""
    unwrapped = " ".join(output.split())
    return all(text in unwrapped for text in texts)


class Operator:
    """Runs `redis-ha` on any node, and records the duration of the slowest status query."""

    def __init__(self, cluster):
        self.cluster, self.slowest_s = cluster, 0.0

    def run(self, name, *args, user="root", timeout=90):
        argv = ["runuser", "-u", user, "--", "redis-ha", *args]
        return self.cluster.node(name).run(argv, check=False, timeout=timeout)

    def query(self, name, **options):
        """Returns the status output, after verifying that its first word agrees with the exit code."""
        start = time.monotonic()
        result = self.run(name, **options)
        self.slowest_s = max(self.slowest_s, time.monotonic() - start)
        assert result.returncode == EXIT_CODES[result.stdout.split()[0]], result
        return result.stdout

    def json(self, name):
        return json.loads(self.run(name, "--json").stdout)

    def wait_until(self, name, condition, description, timeout=90):
        """Waits until the status output satisfies a condition, and returns that output."""
        output = ""

        def is_satisfied():
            nonlocal output
            output = self.query(name)
            return condition(output)

        try:
            self.cluster.wait(is_satisfied, timeout, f"redis-ha on {name} shows {description}")
        finally:
            print(f"root@{name}:~# redis-ha\n{output}")
        return output

    def wait_for(self, name, *texts):
        """Waits until the status output has all of the texts, and returns it."""
        return self.wait_until(name, lambda output: contains_all(output, texts), texts)

    def wait_for_sample(self, name, heading, *texts, document=TROUBLESHOOTING, block=0):
        """Waits until the status output matches the sample under a heading and has all of the texts."""
        sample = sample_output(document, heading)[block]
        return self.wait_until(
            name,
            lambda output: matches_sample(output, sample) and contains_all(output, texts),
            f"the sample of '{heading}' in {document}, and {texts}",
            timeout=60,
        )


def wait_for_status(cluster, name, *texts):
    """Waits until `redis-ha` on a node prints all of the texts, regardless of line breaks. Returns its output."""
    return Operator(cluster).wait_for(name, *texts)
