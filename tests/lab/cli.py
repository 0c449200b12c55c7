# SPDX-License-Identifier: GPL-2.0-or-later
"""The `lab` command. Each verb is implemented by the function of the same name."""

import argparse
import os
import subprocess
import sys
import time

from . import daemon, init, launch, state
from .api import Lab
from .corosync import TRANSPORTS
from .errors import LabError
from .state import StateDir


def up(options):
    began = time.monotonic()

    def progress(text):
        print(f"{time.monotonic() - began:5.1f} s  {text}", flush=True)

    lab = Lab(
        nodes=options.nodes,
        name=options.name,
        install_dir=options.install_dir,
        ipv6=options.ipv6,
        named=not options.unnamed,
        progress=progress,
        token=options.token,
        transport=options.transport,
        systemd=options.systemd,
        memory_mb=options.memory,
        proxies=options.proxies,
        routed=options.routed,
    )
    lab.up()
    lab.detach()
    progress("all nodes online in one quorate partition")


def down(options):
    with state.lock():
        every = options.all or options.left
        for name in state.names() if every else [options.name]:
            state_dir = StateDir(name)
            if state_dir.starter() and every:
                print(f"lab '{name}' was skipped: process {state_dir.starter()} is starting it")
            elif not (options.left and state_dir.state()):
                launch.down(state_dir)


def status(options):
    for name in [options.name] if options.name_given else state.names():
        _print_status(StateDir(name))


def _print_status(state_dir):
    config, current = state_dir.config(), state_dir.state()
    if not config:
        raise LabError(f"lab '{state_dir.name}' does not exist; start it with: lab up")
    if not current:
        print(f"lab {state_dir.name}: not running; clean it up with: lab down --name {state_dir.name}")
        return
    print(f"lab {state_dir.name}: up, client {config['client']}, logs in {state_dir.path}/nodes/NODE/log")
    for node, address in config["nodes"].items():
        pid = current["nodes"][node]
        print(f"  {node}  {address:12}  {f'on, PID 1 is {pid}' if pid else 'off'}")
    for rule in current["faults"]:
        group = " with ".join(rule["nodes"])
        if rule["port"] is None:
            print(f"  {group} is partitioned from the other nodes")
        else:
            print(f"  port {rule['port']} of {group} is blocked")


def on(options):
    return _run_foreground(Lab.attach(options.name).node(options.node), options.command)


def shell(options):
    return _run_foreground(Lab.attach(options.name).node(options.node), ["bash", "-l"])


def client(options):
    return _run_foreground(Lab.attach(options.name).client, options.command)


def _run_foreground(member, command):
    """Runs a command in the foreground, and returns its exit code as a shell would."""
    if not command:
        raise LabError("no command given")
    code = subprocess.call(member.lasting_command(command), env=member.environment())
    return code if code >= 0 else 128 - code


def power(options):
    Lab.attach(options.name).state_dir.call(do="power", node=options.node, to=options.to)


def cut(options):
    Lab.attach(options.name).cut(*options.nodes)


def drop(options):
    Lab.attach(options.name).node(options.node).drop(options.port)


def heal(options):
    Lab.attach(options.name).heal()


def clear(options):
    Lab.attach(options.name).clear()


def fencing(options):
    Lab.attach(options.name).set_fencing(options.delay, options.fail)


def freeze(options):
    Lab.attach(options.name).node(options.node).freeze()


def thaw(options):
    Lab.attach(options.name).node(options.node).thaw()


def lose(options):
    Lab.attach(options.name).lose_packets(options.percent)


def dc(options):
    print(Lab.attach(options.name).dc())


def dump(options):
    print(Lab.attach(options.name).dump(options.directory))


def parser():
    top = argparse.ArgumentParser(
        prog="lab",
        description="Run real cluster nodes in namespaces on one machine. Requires root.",
        epilog="Each verb has its own --help. Example: lab up; lab on n1 pcs status; lab cut n1;" " lab heal; lab down",
    )
    verbs = top.add_subparsers(metavar="VERB", required=True)

    def verb(function, text, *arguments):
        subparser = verbs.add_parser(function.__name__, help=text, description=text)
        subparser.add_argument("--name", help="name of the lab (default: lab)")
        subparser.set_defaults(function=function)
        for names, details in arguments:
            subparser.add_argument(*names, **details)
        return subparser

    def argument(*names, **details):
        return names, details

    node = argument("node", metavar="NODE")
    command = argument("command", metavar="CMD", nargs=argparse.REMAINDER)
    verb(
        up,
        "start a lab and wait until all nodes are online",
        argument("--nodes", type=int, help="number of nodes, including the proxies (default: 3 more than those)"),
        argument(
            "--proxies",
            type=int,
            default=0,
            help="give the last nodes no vote and no Redis, and the others no HAProxy and no keepalived",
        ),
        argument("--token", type=float, default=1, metavar="SECONDS", help="corosync's token timeout (default: 1)"),
        argument("--transport", choices=TRANSPORTS, default="knet", help="corosync's transport (default: knet)"),
        argument("--ipv6", action="store_true", help="use IPv6 only"),
        argument("--routed", action="store_true", help="put the nodes into separate subnets, 2 ms apart"),
        argument("--memory", type=int, metavar="MB", help="limit the memory of each node"),
        argument("--systemd", action="store_true", help="boot the nodes with the host's systemd"),
        argument("--unnamed", action="store_true", help="omit the node names from corosync.conf"),
        argument(
            "--install-dir",
            metavar="DIR",
            help="overlay the output of `make install DESTDIR=DIR` on the nodes' /usr, /etc and /var",
        ),
    )
    verb(
        down,
        "stop a lab and remove all its files",
        argument("--all", action="store_true", help="remove all labs, running or not"),
        argument("--left", action="store_true", help="remove only the leftovers of labs that were killed"),
    )
    verb(status, "show the labs, their nodes and the active faults")
    verb(on, "run a command on a node and return its exit code", node, command)
    verb(shell, "open a shell on a node", node)
    verb(client, "run a command in the client's network, outside the cluster", command)
    verb(
        power,
        "power a node off (kill all its processes) or on (boot from the same disk)",
        argument("to", choices=("off", "on")),
        node,
    )
    verb(
        cut, "partition a node, or a group of nodes, from the other nodes", argument("nodes", metavar="NODE", nargs="+")
    )
    verb(heal, "remove all partitions")
    verb(drop, "block one TCP port between NODE and the other nodes", node, argument("--port", type=int, required=True))
    verb(clear, "unblock all ports")
    verb(
        fencing,
        "make the fence device slow or make it fail; without options, make it instant again",
        argument("--delay", type=float, default=0, metavar="SECONDS"),
        argument("--fail", action="store_true"),
    )
    verb(freeze, "pause NODE like a virtual machine", node)
    verb(thaw, "resume a frozen node", node)
    verb(
        lose,
        "drop a share of the packets between nodes; 0 ends the loss",
        argument("percent", type=float, metavar="PERCENT"),
    )
    verb(dc, "print the name of Pacemaker's DC")
    verb(dump, "save the state and logs of all nodes to a directory", argument("directory", metavar="DIR"))
    return top


def main(arguments=None):
    arguments = sys.argv[1:] if arguments is None else arguments
    if arguments[:1] == ["_daemon"]:
        return daemon.main(arguments[1])
    if arguments[:1] == ["_init"]:
        return init.main(*arguments[1:])
    options = parser().parse_args(arguments)
    options.name_given = options.name is not None
    options.name = options.name or os.environ.get("LAB", "lab")
    try:
        return options.function(options) or 0
    except LabError as failure:
        print(f"lab: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
