#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Reports and changes the nodes and the fence devices of a cluster, without pcsd.

`action` names one of the functions in ACTIONS, and `arguments` are passed to it. Each action
can be repeated, and reads its result back. filter_plugins/membership.py decides on their order.
"""

import base64
import glob
import grp
import json
import os
import pwd
import re
import shlex
import shutil
import socket
import subprocess
import tempfile
import time
from xml.etree import ElementTree

from ansible.module_utils.basic import AnsibleModule

COROSYNC_CONF = "/etc/corosync/corosync.conf"
HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
LAST_ID = "# The highest node ID that the Ansible role redis_ha has seen: "
NODE_LIST = re.compile(r"^\s*nodelist\s*\{(?:[^{}]|\{[^{}]*\})*\}\n", re.M)
NODE = "    node {{\n        name: {name}\n        nodeid: {id}\n        ring0_addr: {address}\n{no_vote}    }}\n"
NO_VOTE = "        quorum_votes: 0\n"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
SECRET = re.compile(r"(passw(or)?d|secret|token|community|(secret|api)[_-]?key)$", re.I)
SYSCTL_FILES = ("/etc/sysctl.d/redis-ha.conf", "/etc/sysctl.d/redis-ha-memory.conf")
TRUE = ("true", "yes", "y", "on", "1")
TIMEOUT_S, STOP_TIMEOUT_S, FULL_SYNC_TIMEOUT_S = 180, 1800, 3600
MAX_BIND_ADDRESSES, MAX_COUNTED_SERVERS = 16, 9


class Failure(Exception):
    """The action has failed. The argument says why."""


def run(*argv, check=True, timeout=TIMEOUT_S, **options):
    result = subprocess.run(
        argv,
        capture_output=True,
        timeout=timeout,
        check=False,
        env={"PATH": PATH, "LC_ALL": "C"},
        **{"text": True, **options},
    )
    if check and result.returncode != 0:
        raise Failure(f"`{shlex.join(argv)}` failed: {result.stderr or result.stdout}")
    return result


def wait(problem):
    """Waits until problem() returns nothing. Otherwise, its last result is the error."""
    deadline = time.monotonic() + TIMEOUT_S
    while text := problem():
        if time.monotonic() > deadline:
            raise Failure(f"After {TIMEOUT_S} s, {text}")
        time.sleep(1)


def read(path):
    """Returns the text of a file, or nothing if it does not exist."""
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def write(path, text):
    """Replaces a file in one of root's directories atomically."""
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{path}.new", path)


def set_aside(*patterns):
    """Moves files to a new directory, so that nothing is lost."""
    paths = [path for pattern in patterns for path in glob.glob(pattern)]
    directory = paths and tempfile.mkdtemp(prefix="cluster-before-ansible.", dir="/var/lib")
    for path in paths:
        run("mv", path, directory)


# ---- Corosync ----


def corosync_keys():
    return dict(re.findall(r"^(\S+) \(\w+\) = (.*)$", run("corosync-cmapctl").stdout, re.M))


def listed_nodes(keys):
    """Returns the node list that Corosync has loaded. A name is None if only Pacemaker knows it."""
    prefixes = [key[: -len("nodeid")] for key in keys if re.fullmatch(r"nodelist\.node\.\d+\.nodeid", key)]
    return [
        {
            "name": keys.get(prefix + "name"),
            "id": int(keys[prefix + "nodeid"]),
            "address": keys[prefix + "ring0_addr"],
            "votes": int(keys.get(prefix + "quorum_votes", 1)),
        }
        for prefix in prefixes
    ]


def is_behind_proxies(keys):
    """Returns true if the cluster has proxy nodes, and this is not one of them."""
    proxies = [node["id"] for node in listed_nodes(keys) if not node["votes"]]
    return bool(proxies) and int(keys["runtime.votequorum.this_node_id"]) not in proxies


def alive_ids(keys):
    return [
        int(key.split(".")[2])
        for key, value in keys.items()
        if key.startswith("runtime.members.") and value == "joined"
    ]


def quorum():
    return dict(re.findall(r"^([\w ]+): +(\S+)", run("corosync-quorumtool", "-s", check=False).stdout, re.M))


def with_node_list(conf, nodes, last_id, two_node):
    """Returns corosync.conf with another node list. The comment keeps IDs from being used twice."""
    entries = "".join(NODE.format(**node, no_vote="" if node["votes"] else NO_VOTE) for node in nodes)
    conf, count = NODE_LIST.subn(lambda _: f"\nnodelist {{\n    {LAST_ID}{last_id}\n{entries}}}\n", conf)
    if count != 1:
        raise Failure(f"{COROSYNC_CONF} has {count} node lists; expected one.")
    conf = re.sub(r"^[ \t]*two_node\s*:.*\n", "", conf, flags=re.M)
    return re.sub(r"^\s*quorum\s*\{.*\n", r"\g<0>    two_node: 1\n", conf, flags=re.M) if two_node else conf


def write_list(nodes, last_id, two_node):
    write(COROSYNC_CONF, with_node_list(read(COROSYNC_CONF), nodes, last_id, two_node))


def load_list(nodes):
    """Makes all nodes load their corosync.conf. The expected votes show whether all have done so."""
    ids, votes = {node["id"] for node in nodes}, sum(node["votes"] for node in nodes)

    def problem():
        if {node["id"] for node in listed_nodes(corosync_keys())} != ids:
            return "Corosync has not loaded the node list. See its log."
        expected = quorum().get("Highest expected")
        return expected != str(votes) and f"Corosync expects {expected} votes instead of {votes}."

    if returned := set(alive_ids(corosync_keys())) - ids:
        raise Failure(f"The node with the ID {min(returned)} has rejoined the cluster. Run the playbook again.")
    run("corosync-cfgtool", "-R")
    wait(problem)


# ---- Pacemaker ----


def query_cib():
    return ElementTree.fromstring(run("cibadmin", "--query").stdout)


def values(element, path):
    return {pair.get("name"): pair.get("value", "") for pair in element.iterfind(f"{path}/nvpair")}


def parameters(primitive):
    return values(primitive, "instance_attributes")


def our_primitives(cib, agent=None):
    return [each for each in cib.iterfind(".//primitive[@provider='redis-ha']") if agent in (None, each.get("type"))]


def our_clones(cib, agent=None):
    return [clone for clone in cib.iterfind(".//clone") if our_primitives(clone, agent)]


def delete(tag, id):
    run("cibadmin", "--delete", "--xml-text", ElementTree.tostring(ElementTree.Element(tag, id=id), "unicode"))


def banned_nodes(cib, clone):
    return [
        each.get("node")
        for each in cib.iterfind(".//rsc_location[@node][@score='-INFINITY']")
        if each.get("rsc") == clone.get("id") and each.get("role", "Started") == "Started"
    ]


def front_resources(cib):
    """Returns HAProxy and what must run beside it, such as the virtual IP."""
    clones = our_clones(cib, "haproxy")
    followers = [
        each.get("rsc")
        for each in cib.iterfind(".//rsc_colocation[@score='INFINITY']")
        if each.get("with-rsc") in [clone.get("id") for clone in clones]
    ]
    return clones + [each for each in cib.iterfind("configuration/resources/*") if each.get("id") in followers]


def ban(name, is_proxy, is_voter, is_behind_proxies):
    """Keeps off a node what is not its job, as `redis-ha setup` does. Programs that it lacks are not probed."""
    cib = query_cib()
    absent = our_clones(cib, "redis") + our_clones(cib, "sentinel") if is_proxy else []
    absent += front_resources(cib) if is_behind_proxies else []
    unused = our_clones(cib, "redis") + our_clones(cib, "vrrp") if is_voter else []
    for resource in dict.fromkeys(absent + unused):
        if name not in banned_nodes(cib, resource):
            constraint = ElementTree.Element(
                "rsc_location",
                id=f"{resource.get('id')}-not-on-{name}",
                rsc=resource.get("id"),
                node=name,
                score="-INFINITY",
            )
            if resource in absent:
                constraint.set("resource-discovery", "never")
            run(
                "cibadmin",
                "--create",
                "--scope",
                "constraints",
                "--xml-text",
                ElementTree.tostring(constraint, "unicode"),
            )


def forget(name, id, is_replaced):
    """Deletes a node that is no longer on the node list. A replacement inherits its constraints."""
    cib = query_cib()
    for tag, key in () if is_replaced else (("rsc_location", "node"), ("fencing-level", "target")):
        for element in cib.iter(tag):
            if element.get(key) == name:
                delete(tag, element.get("id"))

    # In Pacemaker 2.1.5, a busy controller can miss the request. It would restore the node at the next election.
    def problem():
        run("crm_node", "--force", "--remove", name)
        is_cached = re.search(rf"^{id} ", run("crm_node", "--list").stdout, re.M)
        return (
            is_cached or query_cib().find(f".//nodes/node[@id='{id}']") is not None
        ) and f"Pacemaker still knows {name}."

    wait(problem)


# ---- Fence devices ----


def parse_device(text):
    """Returns the agent and the parameters from the arguments of `pcs stonith create ID`."""
    agent, *words = shlex.split(text)
    end = next((i for i, word in enumerate(words) if "=" not in word or word.startswith("-")), len(words))
    return agent, {name: value for name, value in (word.split("=", 1) for word in words[:end]) if value}


def host_entries(settings, name):
    """Returns {node: entry} for the parameter pcmk_host_list or pcmk_host_map."""
    separators = r"[\s,;]+" if name == "pcmk_host_list" else r"[\s;]+"
    return {re.split("[:=]", entry)[0]: entry for entry in re.split(separators, settings.get(name, "")) if entry}


def targets(settings):
    """Returns the nodes that a device can fence, or {None} if only the device knows them."""
    return {*host_entries(settings, "pcmk_host_list"), *host_entries(settings, "pcmk_host_map")} or {None}


def existing_devices(cib):
    return {
        each.get("id"): (each.get("type"), parameters(each)) for each in cib.iterfind(".//primitive[@class='stonith']")
    }


def keep_covering(settings, old, nodes):
    """Returns the settings, with the entries that the old ones had for these nodes instead of their own."""
    result = dict(settings)
    for name, separator in (("pcmk_host_list", " "), ("pcmk_host_map", ";")):
        wanted = host_entries(settings, name)
        entries = {node: entry for node, entry in wanted.items() if node not in nodes}
        entries.update({node: entry for node, entry in host_entries(old, name).items() if node in nodes})
        if name in settings and entries != wanted:
            result[name] = separator.join(entries.values())
    return result


def fence_commands(cib, devices, removed, new, retiring):
    """Yields the arguments for `pcs stonith`. A device covers a removed node for as long as that is a member.

    `retiring` are the running nodes that will be stopped. A device must reach their machines until then, because it
    would otherwise report that they are off. The inventory describes another machine for those that are not removed.
    """
    existing, wanted = existing_devices(cib), {id: parse_device(text) for id, text in devices.items()}
    leaving = set(removed) & {node.get("uname") for node in cib.iterfind(".//nodes/node")}
    gone, namesakes = set(removed) - leaving, set(retiring) - set(removed)
    wanted = {id: device for id, device in wanted.items() if not targets(device[1]) <= gone}
    for id, (agent, settings) in wanted.items():
        old_agent, old = existing.get(id, (None, {}))
        if targets(settings) <= namesakes:
            continue
        is_reused = not targets(old) & targets(settings)
        if misled := (is_reused and targets(old) & set(retiring)) or (
            old_agent != agent and targets(settings) & namesakes
        ):
            raise Failure(
                f"{min(misled)} is still running, and the fence device {id} would reach another machine in its "
                "place. Give the new machine a device of its own, with a new ID."
            )
        if old_agent != agent:
            yield from [["delete", id]] if old_agent else []
            yield ["create", id, *shlex.split(devices[id])]
            continue
        # The inventory must not contain secrets, so those that were set by hand stay.
        settings = {
            **{name: "" for name in old if not SECRET.search(name)},
            **keep_covering(settings, old, (leaving - targets(settings)) | namesakes),
        }
        if changes := [f"{name}={value}" for name, value in settings.items() if old.get(name, "") != value]:
            yield ["update", id, *changes]
    # The device of a replaced machine would report success, although its successor is still running.
    superseded = (set(new) - namesakes) & {node for _, settings in wanted.values() for node in targets(settings)}
    for id, (_, settings) in existing.items():
        if id not in wanted and targets(settings) <= gone | superseded:
            yield ["delete", id]


def fence(devices, removed, names=(), retiring=(), is_dry_run=False):
    """Creates, updates and deletes fence devices. `names` are the nodes that are about to join."""

    def pending(retiring):
        return [["stonith", *arguments] for arguments in fence_commands(query_cib(), devices, removed, names, retiring)]

    commands = pending(retiring)
    if not is_dry_run and (commands or retiring):
        # A trial of the final state on a copy finds what pcs rejects, before a device or a node is given up for it.
        with tempfile.TemporaryDirectory(dir="/run") as directory:
            write(f"{directory}/cib", run("cibadmin", "--query").stdout)
            for command in pending(()):
                run("pcs", "-f", f"{directory}/cib", *command)
        for command in commands:
            run("pcs", *command)
        if left := pending(retiring):
            raise Failure(f"The fence device {left[0][2]} still differs from the inventory.")
    return {"changed": bool(commands), "diff": {"prepared": "\n".join(shlex.join(["pcs", *each]) for each in commands)}}


# ---- The survey ----


def find_obstacle(keys, cib, status):
    """Returns why the role cannot change the nodes of this cluster, or nothing."""
    unsupported = r"quorum\.(device\.model|expected_votes)|nodelist\.node\.\d+\.ring[1-7]_addr"
    if key := next((key for key in keys if re.fullmatch(unsupported, key)), None):
        return f"corosync.conf sets {key}"
    if any(node["votes"] > 1 for node in listed_nodes(keys)):
        return "a node has several votes in corosync.conf"
    if len(our_primitives(cib, "redis")) > 1:
        return "the cluster has several Redis resources"
    if quorum().get("Quorate") != "Yes":
        return "the cluster has no quorum"
    if any(each.get("managed") == "false" for each in status.iterfind(".//resource")):
        return "a resource is unmanaged or in maintenance mode"
    return ""


def haproxy_configs(keys, cib):
    """Returns the paths of the cluster's HAProxy on this node."""
    if is_behind_proxies(keys):
        return []
    return [parameters(each).get("config", HAPROXY_CFG) for each in our_primitives(cib, "haproxy")]


def find_obstacle_to_adding(keys, cib):
    if values(cib, ".//cluster_property_set").get("have-watchdog") in TRUE:
        return "the cluster uses sbd"
    for clone in our_clones(cib):
        if "clone-max" in values(clone, "meta_attributes"):
            return f"{clone.get('id')} is limited by clone-max"
    for path in haproxy_configs(keys, cib):
        if run("grep", "-rq", ":primary-of:", path, check=False).returncode == 1:
            return f"{path} has its own list of servers"
    return ""


def shared_files(keys, cib):
    """Returns the paths that a new node with this one's job needs, apart from the directory of redis.conf."""
    named = [
        value
        for each in our_primitives(cib)
        for name, value in parameters(each).items()
        if (name == "config" and each.get("type") != "haproxy") or name.endswith("_file")
    ]
    return [
        "/etc/redis-ha",
        "/etc/redis-tls",
        *SYSCTL_FILES,
        "/etc/corosync/authkey",
        *haproxy_configs(keys, cib),
        *named,
    ]


def survey_fencing(cib, status):
    """Returns whether fencing is enabled, and the property that changes that.

    Since Pacemaker 3.0.2, fencing-enabled takes precedence over stonith-enabled. Earlier versions ignore it, and
    crm_mon shows the value that applies.
    """
    options = status.find("summary/cluster_options").attrib
    is_enabled = options.get("fencing-enabled", options.get("stonith-enabled")) == "true"
    has_new_name = "fencing-enabled" in options and "fencing-enabled" in values(cib, ".//cluster_property_set")
    return is_enabled, "fencing-enabled" if has_new_name else "stonith-enabled"


def require_fencing(may_disable, is_dry_run=False):
    """Fails, or disables fencing, if it is enabled without a device or a watchdog."""
    cib, status = query_cib(), ElementTree.fromstring(run("crm_mon", "--output-as=xml").stdout)
    is_enabled, name = survey_fencing(cib, status)
    properties = values(cib, ".//cluster_property_set")
    watchdog_timeout = properties.get("fencing-watchdog-timeout", properties.get("stonith-watchdog-timeout", ""))
    has_device = cib.find(".//resources//*[@class='stonith']") is not None
    if not is_enabled or has_device or re.search("[1-9]", watchdog_timeout):
        return {"changed": False}
    if not may_disable:
        raise Failure(
            "The cluster has no fence device. Set redis_ha_fence_devices, or redis_ha_allow_no_fencing for a "
            "test cluster."
        )
    if not is_dry_run:
        run("pcs", "property", "set", f"{name}=false")
    return {"changed": True}


def survey_cluster(devices):
    keys, cib = corosync_keys(), query_cib()
    status = ElementTree.fromstring(run("crm_mon", "--output-as=xml").stdout)
    known = {
        int(node.get("id")): node.get("uname") for node in cib.iterfind(".//nodes/node") if node.get("type") != "remote"
    }
    nodes = [{**node, "name": node["name"] or known.get(node["id"], node["address"])} for node in listed_nodes(keys)]
    has_fencing, _ = survey_fencing(cib, status)
    # Without fencing, Pacemaker takes every lost node to be off.
    off = [id for id in known if cib.find(f".//node_state[@id='{id}'][@expected='down']") is not None]
    unclean = [id for id in known if status.find(f"nodes/node[@id='{id}'][@unclean='true']") is not None]
    managed = our_clones(cib, "redis")[:1]  # The role manages only the first Redis.
    fence_devices = {**existing_devices(cib), **{id: parse_device(text) for id, text in devices.items()}}
    return {
        "id": int(keys["runtime.votequorum.this_node_id"]),
        "nodes": nodes,
        "alive": alive_ids(keys),
        "stale": [{"name": name, "id": id} for id, name in known.items() if id not in [node["id"] for node in nodes]],
        "unfenced": unclean if has_fencing else [id for id in known if id not in off],
        "without_redis": [name for clone in managed for name in banned_nodes(cib, clone)],
        "servers": [
            node.get("name")
            for clone in managed
            for node in status.iterfind(f".//clone[@id='{clone.get('id')}']//node")
        ],
        "has_quorum": quorum().get("Quorate") == "Yes",
        "two_node": keys.get("quorum.two_node") == "1",
        "has_fencing": has_fencing,
        "skips_fencing": any(
            pair.get("value") in ("quorum", "nothing") for pair in cib.iterfind(".//nvpair[@name='requires']")
        ),
        "fence_targets": list({node for _, settings in fence_devices.values() for node in targets(settings)}),
        "is_synchronous": any(
            parameters(each).get("synchronous", "").lower() in TRUE for each in our_primitives(cib, "redis")
        ),
        "sentinel_quorum": max(
            [int(parameters(each).get("quorum", 0)) for each in our_primitives(cib, "sentinel")], default=0
        ),
        "replaces_haproxy_cfg": any(
            parameters(each).get("config", HAPROXY_CFG) == HAPROXY_CFG for each in our_primitives(cib, "haproxy")
        ),
        "obstacle": find_obstacle(keys, cib, status),
        "obstacle_to_adding": find_obstacle_to_adding(keys, cib),
    }


def survey(name, state, devices):
    """Reports this node's view of the cluster. `state` is the one that survey.sh has found."""
    conf = "" if state == "none" else read(COROSYNC_CONF)
    own_id = re.search(rf"name: {re.escape(name)}\n\s*nodeid: (\d+)", conf)
    last_id = re.search(rf"{LAST_ID}(\d+)", conf)
    view = {
        "id": int(own_id[1]) if own_id else 0,
        "last_id": int(last_id[1]) if last_id else 0,
        "ids_in_file": sorted(map(int, re.findall(r"^\s*nodeid\s*:\s*(\d+)", conf, re.M))),
    }
    return {"changed": False, "view": {**view, **(survey_cluster(devices) if state == "running" else {})}}


# ---- Joining ----


def export(id, config):
    """Returns what prepare() needs from the node with that ID. `config` is its redis.conf, or empty on a proxy node.

    The archive has secrets. tar follows no link of the Redis user.
    """
    identify(id)
    keys, directory = corosync_keys(), os.path.dirname(config)
    paths = [
        directory if directory in ("/etc/redis", "/etc/valkey") else config,
        COROSYNC_CONF,
        *shared_files(keys, query_cib()),
    ]
    archive = run(
        "tar", "-c", "-C", "/", *(path.lstrip("/") for path in paths if os.path.lexists(path)), text=False
    ).stdout
    address = keys[f"nodelist.node.{keys['nodelist.local_node_pos']}.ring0_addr"]
    return {
        "changed": False,
        "archive": base64.b64encode(archive).decode(),
        "address": socket.getaddrinfo(address, None)[0][4][0],
    }


def with_bind_address(addresses, address, source_address):
    """Returns the addresses for `bind` that also work on this node. The prefix "-" makes one optional."""
    wildcards = {"::*", "::"} if ":" in address else {"*", "0.0.0.0"}
    if not addresses or {each.lstrip("-") for each in addresses} & wildcards:
        return addresses
    dropped = [source_address, address, f"-{address}"]
    if len(addresses) >= MAX_BIND_ADDRESSES:
        dropped.append(f"-{source_address}")
    return [each for each in addresses if each not in dropped] + [f"-{address}"]


def create_user(redis):
    """A server from outside the distribution may come without a user and directories."""
    user, group, server = redis["user"], redis["group"], redis["server"]
    if group not in [each.gr_name for each in grp.getgrall()]:
        run("groupadd", "--system", group)
    if user not in [each.pw_name for each in pwd.getpwall()]:
        run(
            "useradd",
            "--system",
            "--gid",
            group,
            "--home-dir",
            f"/var/lib/{server}",
            "--shell",
            "/usr/sbin/nologin",
            user,
        )
    for directory in (f"/var/lib/{server}", f"/var/log/{server}"):
        if not os.path.isdir(directory):
            os.mkdir(directory, 0o750)
            shutil.chown(directory, user, group)


def prepare(archive, redis, address, source_address, node_list):
    """Gives a new node the files of a member, whose result of survey.sh is `redis`. That is empty for a proxy node."""

    def tar(*arguments):
        return run("tar", "-x", "-C", "/", *arguments, input=base64.b64decode(archive), text=False).stdout

    if redis and not (config := redis["info"].get("config")):
        raise Failure(f"{redis['config']} cannot be read on {redis['name']}. Run `redis-ha check`.")
    run("systemctl", "disable", "--now", "pacemaker", "corosync")
    state_directory = json.loads(run("redis-ha", "node-info").stdout)["state_directory"]
    set_aside("/var/lib/pacemaker/cib/*", state_directory + "/*")
    write(COROSYNC_CONF, with_node_list(tar("-O", COROSYNC_CONF[1:]).decode(), **node_list))
    if redis:
        create_user(redis)
    tar("--exclude", COROSYNC_CONF[1:])
    if redis and (addresses := with_bind_address(config["bind"], address, source_address)) != config["bind"]:
        run("redis-ha", "append-config", "--file", config["path"], " ".join(["bind", *addresses]))
    run("sysctl", "-q", "-p", *SYSCTL_FILES, check=False)  # `redis-ha check` reports a failure.
    os.sync()


def start():
    def problem():
        state = run("cibadmin", "--query", "--xpath", f"//node_state[@id='{id}'][@join='member']", check=False)
        if state.returncode != 0 or quorum().get("Quorate") != "Yes":
            return "this node has not joined the cluster. Check that no firewall blocks Corosync."
        return None

    run("systemctl", "enable", "--now", "corosync", "pacemaker")
    id = corosync_keys()["runtime.votequorum.this_node_id"]
    wait(problem)


def redis_status():
    return json.loads(run("redis-ha", "status", "--json", check=False).stdout or "{}")


def replication_problem(status, names, count):
    primary, nodes = status.get("primary"), {node["name"]: node for node in status.get("nodes", [])}
    if not primary and not status.get("upstream"):
        return "there is no primary"
    if late := [name for name in names if name != primary and nodes.get(name, {}).get("link") != "up"]:
        return f"these servers do not replicate: {', '.join(late)}"
    if not count or not primary:
        return None
    if status["state"] not in ("ok", "degraded"):
        return "clients cannot write"
    if status["synchronous"] is False:
        return None
    is_joining = any(finding["id"] == "replica-not-counted" for finding in status["findings"])
    if count <= MAX_COUNTED_SERVERS and (is_joining or status["replicas_required"] != count // 2):
        return f"synchronous mode does not count {count} servers"
    return None


def settle(names, count):
    """Waits until the named servers replicate. Unless `count` is 0, clients must also be able to write, and
    synchronous mode must count that many servers. A full sync extends the timeout.
    """
    begun = progressed = time.monotonic()
    while problem := replication_problem(status := redis_status(), names, count):
        if any(node["link"] == "syncing" for node in status.get("nodes", [])):
            progressed = time.monotonic()
        if time.monotonic() > min(progressed + TIMEOUT_S, begun + FULL_SYNC_TIMEOUT_S):
            raise Failure(
                f"The nodes are not changed any further, because {problem}. Fix that, and run the playbook "
                f"again.\n{run('redis-ha', 'status', check=False).stdout}"
            )
        time.sleep(1)
    return {"changed": False}


def serve(names):
    """Waits until these proxy nodes could take over the clients of another."""

    def problem():
        states = {proxy["name"]: proxy["state"] for proxy in redis_status().get("proxies", [])}
        late = [name for name in names if states.get(name) != "up"]
        return late and f"HAProxy is not up on {', '.join(late)}.\n{run('redis-ha', 'status', check=False).stdout}"

    wait(problem)
    run("crm_resource", "--wait", "--timeout=120", check=False)  # Pacemaker starts keepalived after HAProxy.
    return {"changed": False}


# ---- Leaving ----


def vacate(name, names):
    """Switches over to the first of `names` that can take over, if the node `name` is the primary."""
    if redis_status().get("primary") != name:
        return {"changed": False}
    for target in names:
        result = run("redis-ha", "switchover", target, check=False, timeout=STOP_TIMEOUT_S)
        if result.returncode != 1:
            break
    if result.returncode != 0:
        raise Failure(f"{name} is not removed, because the switchover failed:\n{result.stdout}{result.stderr}")
    return None


def identify(id):
    """Fails unless this machine is the node with that ID."""
    found = corosync_keys()["runtime.votequorum.this_node_id"]
    if found != str(id):
        raise Failure(f"Ansible has reached the node with the ID {found}; expected {id}.")
    return {"changed": False}


def retire(id):
    """Stops the cluster on this node for good. The data and the configuration of Redis stay."""
    identify(id)
    run("systemctl", "disable", "--now", "redis-ha-backup.timer")
    run("systemctl", "disable", "pacemaker", "corosync")
    run("systemctl", "stop", "pacemaker", timeout=STOP_TIMEOUT_S)
    run("systemctl", "stop", "corosync")
    set_aside(COROSYNC_CONF, "/etc/corosync/authkey", "/var/lib/pacemaker/cib/*")


ACTIONS = {
    action.__name__: action
    for action in (
        survey,
        fence,
        require_fencing,
        export,
        prepare,
        ban,
        write_list,
        load_list,
        start,
        settle,
        serve,
        identify,
        vacate,
        retire,
        forget,
    )
}


def main():
    module = AnsibleModule(
        {
            "action": {"choices": list(ACTIONS), "required": True},
            "arguments": {"type": "dict", "default": {}},
            "archive": {"no_log": True},
        },
        supports_check_mode=True,
    )
    action, arguments = ACTIONS[module.params["action"]], dict(module.params["arguments"])
    if action is prepare:
        arguments["archive"] = module.params["archive"]
    if module.check_mode and action in (fence, require_fencing):
        arguments["is_dry_run"] = True
    elif module.check_mode and action is not survey:
        module.exit_json(changed=action not in (settle, serve, identify))
    try:
        module.exit_json(**(action(**arguments) or {"changed": True}))
    except (Failure, OSError, ValueError, subprocess.TimeoutExpired) as failure:
        module.fail_json(msg=str(failure))


if __name__ == "__main__":
    main()
