# SPDX-License-Identifier: GPL-2.0-or-later
"""What each test command of quickstart runs, and what runs at the same time.

Only one job at a time has a lab, or two for a release and for the parts of the cluster suite. The compilers and the simulation beside a lab
are idle jobs, so that they cannot cause a failover. The unit tests and the agent tests both take
ports of the host, so they do not overlap. Nothing runs beside the benchmark or another part of `--all`.
"""

import os
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

from valkey import CHOSEN, CONDA_SERVERS

from .runner import Job, Parallel, TwoAtATime, jobs_of

TOP = Path(__file__).resolve().parents[2]
BUILD = TOP / "build"
LOG, TEMPORARY = BUILD / "log", BUILD / "tmp"
RESULTS = BUILD / "results"
ENVIRONMENT = {
    "RHA_INSTALL_DIR": str(BUILD / "root"),
    "NODE_PATH": str(BUILD / "npm/node_modules"),
    "PYTHONDONTWRITEBYTECODE": "1",
    "PYTHONUNBUFFERED": "1",
}


def commit():
    """Returns the name of the commit under test, or "release" outside a clone."""
    command = [
        "git",
        "--no-optional-locks",
        "-c",
        f"safe.directory={TOP}",
        "describe",
        "--always",
        "--dirty",
        "--abbrev=12",
    ]
    if not shutil.which("git"):
        return "release"
    return subprocess.run(command, cwd=TOP, capture_output=True, text=True, timeout=60).stdout.strip() or "release"


def prepare(name, *arguments):
    return Job(name, ["tests/prepare", *arguments])


def make(name, build, *arguments):
    return Job(name, ["tests/prepare", "make", build, *arguments], BUILD / build / "test-suite.log")


def pytest(name, *arguments):
    results = LOG / f"{name}.xml"
    return Job(
        name,
        [
            sys.executable,
            "-m",
            "pytest",
            "-p",
            "no:cacheprovider",
            f"--basetemp={TEMPORARY / name}",
            "-ra",
            "--verbose",
            "-o",
            "console_output_style=count",
            f"--junit-xml={results}",
            *arguments,
        ],
        results,
    )


def script(name, *command):
    """Returns a job that prints its own totals."""
    return Job(name, list(command), LOG / f"{name}.log")


def idle(job):
    return replace(job, is_idle=True)


def with_environment(job, assignment):
    return replace(job, command=["env", assignment, *job.command])


def with_sanitized_helpers(job):
    return with_environment(job, f"RHA_SANITIZED_BUILD={BUILD / 'sanitized'}")


def results_of(job):
    """A pass with one server does not count for another."""
    return RESULTS / (f"{job.name}.txt" if CHOSEN == "redis" else f"{job.name}-{CHOSEN}.txt")


def record_results(plan, resumes):
    """Gives each pytest job of a plan a file of its own in RESULTS. See resume.py."""
    for job in jobs_of(plan):
        if "pytest" in job.command:
            job.command = [*job.command, f"--results={results_of(job)}", *["--resume"] * resumes]


def forget_results(plan):
    """Deletes older results at once, so that they do not count if the run is interrupted before their job."""
    for job in jobs_of(plan):
        results_of(job).unlink(missing_ok=True)


def simulation(name, *settings, build="plain"):
    return make(
        name,
        build,
        "check",
        "check_PROGRAMS=tests/sim/sim",
        "TESTS=tests/sim/sample",
        f"SIM_JOBS={len(os.sched_getaffinity(0))}",
        *settings,
    )


def conda(name):
    return prepare(f"conda-{name}", "conda", name)


def cluster_modules(*names):
    paths = {path.stem: path.relative_to(TOP) for path in TOP.glob("tests/cluster/*/test_*.py")}
    return [paths[f"test_{name}"] for name in names]


def helper_modules():
    """Returns the modules of the agent tests that start a helper daemon."""
    return [
        path.relative_to(TOP)
        for path in sorted(TOP.glob("tests/agent/test_*.py"))
        if "resident_path(" in path.read_text()
    ]


GATE = ("-m", "gate and not other_profile")
GUARANTEES = "tests/cluster/profiles/test_guarantees.py"
PACEMAKER = "tests/cluster/pacemaker"
MOVES = "tests/cluster/operations/test_planned_moves.py::test_consecutive_moves_by_pcs"
SERVER_VERSIONS = [f"tests/cluster/deployment/test_{name}_versions.py" for name in ("durable", "mixed", "server")]
UPSTREAM_VERSIONS = [
    "tests/cluster/standby/test_following.py::test_a_newer_upstream_is_never_copied",
    "tests/cluster/standby/test_move_in.py::test_another_server_moves_in_from_this_one",
]

CHOSEN_SERVER = [conda(CHOSEN)] if CHOSEN in CONDA_SERVERS else []
INSTALL = [prepare("build", "install", "plain"), *CHOSEN_SERVER]
BUILD_TESTS = prepare("build-tests", "make", "plain", "check", "TESTS=")
BUILD_SANITIZED = prepare("build-sanitized", "make", "sanitized")
BUILD_SANITIZED_TESTS = prepare("build-sanitized", "make", "sanitized", "check", "TESTS=")
NPM = prepare("npm", "npm")
SOURCE = script("source", "tests/check/run", "--gate")
SITE = [prepare("build-site", "make", "plain", "site"), pytest("links", "tests/docs_site/test_links.py")]
UNIT_SANITIZED = make("unit-sanitized", "sanitized", "check")
UNPRIVILEGED = [BUILD_TESTS, pytest("unprivileged", "tests/driver/test_make_check.py")]
DRIVER = pytest("driver", "tests/driver", "--ignore=tests/driver/test_make_check.py")

# The subjects of the cluster suite, roughly the longest first. Each is a directory of tests/cluster, or is listed below.
# Ansible keeps a core busy, so the parts of the role alternate with others.
SUBJECTS = """role recovery role_nodes status role_proxies failover life_cycle network deployment operations topologies
    package remedies standby virtual_ip size backup pacemaker synchronous profiles routing security sentinel""".split()
# What these subjects test depends most on the server.
SERVER_SUBJECTS = ("standby", "synchronous", "backup", "recovery", "sentinel", "security")
SPLIT_OFF = {
    "role": cluster_modules("ansible", "ansible_password", "ansible_tls", "ansible_upkeep"),
    "role_nodes": cluster_modules("ansible_nodes"),
    "role_proxies": cluster_modules("ansible_proxies"),
    "life_cycle": cluster_modules("life_cycle"),
    "package": cluster_modules("package", "tutorial"),
    "remedies": cluster_modules("remedies"),
}


def subject(name):
    if name in SPLIT_OFF:
        return pytest(name, *SPLIT_OFF[name])
    return pytest(
        name,
        f"tests/cluster/{name}",
        *(f"--ignore={path}" for paths in (*SPLIT_OFF.values(), SERVER_VERSIONS) for path in paths),
        *(f"--deselect={test}" for test in UPSTREAM_VERSIONS),
    )


# The parts of `quickstart test --all`
PARTS = {
    "source": [script("source", "tests/check/run"), SITE, pytest("site", "tests/docs_site/test_site.py")],
    "unit": [
        UNIT_SANITIZED,
        UNPRIVILEGED,
        make("valgrind", "valgrind", "check-valgrind"),
    ],
    "fuzz": make("fuzz", "fuzz", "check-fuzz"),
    "protocol": [simulation("protocol", "SIM_TIMES=10", "SIM_RULES=1"), pytest("model", "tests/model")],
    "agent": [BUILD_SANITIZED, with_sanitized_helpers(pytest("agent", "tests/agent"))],
    "lab": [
        DRIVER,
        prepare("build-probe", "make", "plain", "tests/probe/connection_probe"),
        pytest("lab", "tests/lab", "tests/observer", "tests/probe", "tests/demo", "tests/bench"),
    ],
    **{name: subject(name) for name in SUBJECTS},
    "judges": [NPM, pytest("judges", "tests/cluster/judges")],
    "apps": [NPM, pytest("apps", "tests/apps")],
    "speed": script(
        "speed",
        sys.executable,
        "tests/bench/bench",
        "--install-dir",
        BUILD / "root",
        "--out",
        BUILD / "speed-results",
        "--systems",
        "readme",
        "--faults",
        "crash",
        "switchover",
        "power-off-both",
        "--token",
        "3",
        "--fence-delay",
        "5",
    ),
    "versions": [
        [
            conda("redis-8"),
            conda("valkey-9"),
            with_environment(
                pytest(
                    "servers",
                    *(
                        f"tests/agent/test_{name}.py"
                        for name in (
                            "client_permissions",
                            "aof_settings",
                            "gate_watermarks",
                            "file_differences",
                            "append_config",
                            "server_logs",
                            "server_grammar",
                            "sync",
                            "sentinel_lifecycle",
                        )
                    ),
                ),
                f"RHA_OTHER_SERVERS={BUILD}/conda/redis-8/bin/redis-server:{BUILD}/conda/valkey-9/bin/valkey-server",
            ),
            pytest(
                "versions",
                *SERVER_VERSIONS,
                *UPSTREAM_VERSIONS,
                f"--server={BUILD}/conda/redis-8/bin/redis-server",
                f"--server={BUILD}/conda/valkey-9/bin/valkey-server",
            ),
        ],
        [
            NPM,
            conda("clients"),
            pytest(
                "client-versions",
                "tests/apps",
                "-k",
                "test_retries or loss_of_the_holder",
                f"--python={BUILD}/conda/clients/bin/python",
            ),
        ],
    ],
    "platforms": [conda("redis-6"), conda("valkey-9"), pytest("platforms", "tests/cluster/platforms")],
    # The system is installed from scratch, so that it has the current packages.
    "debian-testing": [
        Job("remove-debian-testing", ["rm", "-rf", "--one-file-system", BUILD / "debian/testing"]),
        Job(
            "debian-testing",
            ["tests/on-debian", "testing", "./quickstart", "test-stack"],
            BUILD / "debian/testing/build/log/stack.xml",
        ),
    ],
}
PART_NAMES = [*PARTS, "cluster"]  # The last stands for all SUBJECTS.


def arrange(plans, names):
    """Returns the plans of the named parts. Those of the cluster suite come last, with two labs."""
    names = {*names, *(SUBJECTS if "cluster" in names else ())}
    # The tests of a second site have two labs of their own.
    paired = [name for name in (*SUBJECTS, "judges", "platforms") if name != "standby"]
    return [
        *(plan for name, plan in plans.items() if name in names and name not in paired),
        TwoAtATime(plans[name] for name in paired if name in names),
    ]


def quick():
    """quickstart test: the unit tests, the simulation, the agents with ocf-tester, and real failovers"""
    programs = "check_PROGRAMS=$(unit_tests)"
    build_unit = prepare("build-unit", "make", "plain", "check", programs, "TESTS=")
    without_lab = [
        Parallel([pytest("agent", "tests/agent", *GATE), [idle(build_unit), idle(simulation("simulation"))]]),
        make("unit", "plain", "check", programs, "TESTS=$(unit_tests)"),
    ]
    return [INSTALL, Parallel([pytest("cluster", GUARANTEES, *GATE), without_lab])]


def extra():
    """quickstart test --extra: the rest of what every change must pass"""
    cluster = pytest("cluster-extra", "tests/cluster", f"--ignore={GUARANTEES}", *GATE)
    helpers = with_sanitized_helpers(pytest("agent-sanitized", *helper_modules(), *GATE))
    return [
        INSTALL,
        SITE,
        Parallel([cluster, idle(BUILD_SANITIZED_TESTS)]),
        Parallel([[UNIT_SANITIZED, helpers, UNPRIVILEGED], [SOURCE, DRIVER]]),
    ]


def release():
    """quickstart test --release: what every release must pass"""

    def cluster(name, *selection, marks="not other_profile"):
        return pytest(name, *selection, "-m", f"(gate or release) and {marks}", "--moves=100", "--join-crashes=30")

    def with_server(name):
        job = cluster(f"cluster-{name}", *(f"tests/cluster/{subject}" for subject in SERVER_SUBJECTS))
        return with_environment(job, f"RHA_SERVER={name}")

    agent = with_sanitized_helpers(pytest("agent", "tests/agent", *GATE))
    model = pytest("model", "tests/model", "-m", "release")
    unit = make("unit-sanitized", "sanitized", "check", "TESTS=$(short_tests)")
    # Both labs take about the same time.
    first_lab = cluster("cluster", "tests/cluster", f"--ignore={PACEMAKER}", f"--deselect={MOVES}")
    second_lab = [
        cluster("cluster-other-profiles", "tests/cluster", marks="other_profile"),
        cluster("cluster-pacemaker", PACEMAKER),
    ]
    # Each of these needs more than one core. Beside another lab, a worker falls behind its producer.
    single_lab = [cluster("cluster-moves", MOVES), [NPM, pytest("apps", "tests/apps", "-m", "release")]]
    without_lab = [
        idle(simulation("simulation", "SIM_TIMES=10")),
        idle(BUILD_SANITIZED_TESTS),
        idle(simulation("simulation-sanitized", build="sanitized")),
    ]
    return [
        INSTALL,
        SITE,
        *map(conda, CONDA_SERVERS),
        PARTS["speed"],
        Parallel([[Parallel([first_lab, second_lab]), single_lab], without_lab]),
        Parallel(map(with_server, CONDA_SERVERS)),
        Parallel([[unit, agent, UNPRIVILEGED], [SOURCE, DRIVER, model]]),
    ]


def parts(*names):
    """quickstart test --all: every test of the named parts"""
    return [INSTALL, *arrange(PARTS, names)]


def coverage(*names):
    """quickstart test --coverage: the named parts, with programs that count the lines they reach"""
    counting = PARTS | {"unit": make("unit", "coverage", "check"), "agent": pytest("agent", "tests/agent")}
    # These parts run other builds or none, or would only measure the counters.
    omitted = ("source", "fuzz", "protocol", "speed", "debian-testing")
    return [prepare("build", "install", "coverage"), *CHOSEN_SERVER, *arrange(counting, set(names) - set(omitted))]


def stack():
    """quickstart test-stack: whether this system's cluster stack works with the agents"""
    return [
        prepare("build", "install", "strict"),
        *CHOSEN_SERVER,
        pytest(
            "stack",
            *cluster_modules("guarantees", "synchronous_routing", "racing_routes"),
            "-m",
            "not other_profile",
            "-k",
            "test_guarantees or haproxy or backend or reload or bypass or racing",
        ),
    ]


def selinux(policy):
    """quickstart test-selinux: a cluster in a virtual machine that enforces this policy"""
    return [INSTALL, [prepare("kernel", "kernel"), pytest("selinux", "tests/selinux", f"--policy={policy}")]]


def campaign(times):
    """quickstart campaign: each cluster fault test, several times"""
    modules = cluster_modules("guarantees", "faults", "partitions", "full_outage", "addresses")
    return [INSTALL, pytest("campaign", *modules, f"--count={times}")]


def soak(events):
    """quickstart soak: random failures while two Sentinel clients write"""
    return [INSTALL, pytest("soak", *cluster_modules("soak"), f"--events={events}")]


PLANS = {plan.__name__: plan for plan in (quick, extra, release, parts, coverage, stack, selinux, campaign, soak)}
