# SPDX-License-Identifier: GPL-2.0-or-later
"""The parts of redis-ha that work without a cluster: help, usage errors, completion and --watch."""

import os
import re
import signal
import subprocess
import time

import ocf
import pytest

PROGRAM = ocf.INSTALLED / "usr/sbin/redis-ha"
COMPLETION = ocf.INSTALLED / "usr/share/bash-completion/completions/redis-ha"
MAN_PAGE = ocf.INSTALLED / "usr/share/man/man8/redis-ha.8"


def run_as_nobody(*arguments):
    """Runs the program through a descriptor, because others may not enter the build directory."""
    with open(PROGRAM, "rb") as program:
        return subprocess.run(
            [f"/proc/self/fd/{program.fileno()}", *arguments],
            user="nobody",
            group="nogroup",
            extra_groups=[],
            pass_fds=[program.fileno()],
            capture_output=True,
            text=True,
            timeout=60,
        )


def output_of(*arguments):
    result = run_as_nobody(*arguments)
    assert (result.returncode, result.stderr) == (0, "")
    return result.stdout


@pytest.fixture(scope="module")
def options_by_verb():
    """The verbs that `--help` lists, each with the options that its own help describes."""
    verbs = re.findall(r"^  ([a-z-]+)  +[A-Z]", output_of("--help"), re.M)
    assert {
        "status",
        "check",
        "history",
        "switchover",
        "sync",
        "restart",
        "force-promote",
        "backup",
        "restore",
        "metrics",
        "setup",
        "append-config",
        "prepare-reload",
    } <= set(verbs)
    return {verb: re.findall(r"^  (?:-h, )?(--[a-z-]+)", output_of(verb, "--help"), re.M) for verb in verbs}


def test_version_needs_no_privileges():
    version = re.search(r"AC_INIT\(\[redis-ha-agents\], \[(.*?)\]\)", (ocf.TOP / "configure.ac").read_text())[1]
    assert output_of("--version") == f"redis-ha-agents {version}\n"


def test_every_verb_has_help(options_by_verb):
    assert output_of("help") == output_of("-h") == output_of("--help")
    for verb in options_by_verb:
        text = output_of(verb, "--help")
        assert text == output_of(verb, "-h") == output_of("help", verb)
        assert text.startswith(f"Usage: redis-ha {verb}")
        assert "\nOptions:\n" in text and "\nExit status:\n  0  " in text
        assert f"\nExample:\n  redis-ha {verb}" in text
        assert max(map(len, text.splitlines())) <= 80


@pytest.mark.parametrize(
    "arguments, code, message",
    [
        ("switchover --fast", 1, "redis-ha switchover: unknown option '--fast'"),
        ("switchover -x", 1, "redis-ha switchover: unknown option '-x'"),
        ("setup --password=secret", 1, "redis-ha setup: unknown option '--password'"),
        ("backup /tmp --keep", 1, "redis-ha backup: option '--keep' requires a value (N)"),
        ("history --json=yes", 1, "redis-ha history: option '--json' does not take a value"),
        ("restart n1 n2", 1, "redis-ha restart: unexpected argument 'n2'"),
        ("password add secret", 1, "redis-ha password: too many arguments; the password is read from standard input"),
        ("status n1", 3, "redis-ha status: unexpected argument 'n1'"),
        ("--fast", 3, "redis-ha status: unknown option '--fast'"),
        ("failover", 1, "redis-ha: unknown verb 'failover'"),
        ("help failover", 1, "redis-ha: unknown verb 'failover'"),
    ],
)
def test_usage_error_is_one_line(arguments, code, message):
    result = run_as_nobody(*arguments.split())
    command = message.partition(":")[0]
    assert (result.returncode, result.stdout, result.stderr) == (code, "", f"{message}. See '{command} --help'.\n")


@pytest.mark.parametrize(
    "step, text, reason",
    [
        ("secret", "", "expected the step"),
        ("add", "\n", "no password"),
        ("add", "secret" * 3000, "1 to 16384 bytes"),
        ("add", "secret\nport 1\n", "one of several"),
        ("add", "secret\0x", "control character"),
        ("use", "secret \n", "space"),
        ("add", 'password "secret"\n', "quotes"),
        ("add", "password=secret\n", "another syntax"),
        ("add", "secret\N{NO-BREAK SPACE}\n", "no-break space"),
        ("add --admin", 'requirepass " secret"\n', "administrator's password must not begin"),
        ("add", "username other\npassword secret\n", "another user"),
        ("add", "secret" * 50000, "larger than 256 KiB"),
    ],
    ids=lambda text: repr(text[:16]),
)
def test_a_bad_password_is_refused_and_not_shown(step, text, reason):
    command = [PROGRAM, "password", *step.split()]
    result = subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)
    assert (result.returncode, result.stdout) == (1, "")
    assert reason in result.stderr and "secret" not in result.stderr


def test_man_page_and_reference_describe_every_option(options_by_verb):
    assert MAN_PAGE.read_text() == output_of("help", "--man")
    rendered = subprocess.run(
        ["man", "--warnings", "-E", "ascii", "-l", MAN_PAGE], capture_output=True, text=True, timeout=60, check=True
    )
    assert rendered.stderr == ""
    markdown = output_of("help", "--markdown")
    for verb, options in options_by_verb.items():
        man_section = re.search(rf"^   {verb}\n(.*?)^ {{0,3}}\S", rendered.stdout, re.M | re.S)[1]
        markdown_section = markdown.split(f"\n## redis-ha {verb}\n")[1].split("\n## ")[0]
        for option in set(options) - {"--help"}:
            assert option in man_section and f"| `{option}" in markdown_section


def complete(*words):
    """Returns what Bash offers for the last of the words that follow `redis-ha`."""
    script = 'source "$0"; COMP_WORDS=(redis-ha "$@"); COMP_CWORD=$#; _redis_ha; echo "${COMPREPLY[@]}"'
    environment = {**os.environ, "PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"}
    return subprocess.check_output(
        ["bash", "-c", script, COMPLETION, *words], env=environment, text=True, timeout=60
    ).split()


def test_completion_matches_the_table(options_by_verb):
    assert complete("") == complete("help", "") == [*options_by_verb, "help"]
    assert complete("--") == options_by_verb["status"]
    for verb, options in options_by_verb.items():
        assert complete(verb, "--") == options
    assert complete("restart", "--run", "") == []


def start_watch():
    return subprocess.Popen([PROGRAM, "--watch", "--json"], stdout=subprocess.PIPE, text=True)


def next_line(process):
    """Returns the next line that is not empty, or None if the process has exited."""
    return next((line for line in process.stdout if line.strip()), None)


def test_watch_continues_after_being_suspended():
    with start_watch() as watch:
        assert next_line(watch)
        watch.send_signal(signal.SIGSTOP)
        time.sleep(2.5)  # The suspension must outlast the refresh interval.
        watch.send_signal(signal.SIGCONT)
        for _ in range(2):
            assert next_line(watch)
        watch.kill()


def test_watch_exits_when_its_reader_closes_the_pipe():
    with start_watch() as watch:
        assert next_line(watch)
        watch.stdout.close()
        assert watch.wait(60) == 3
