# SPDX-License-Identifier: GPL-2.0-or-later
"""Plans the changes that turn the cluster's nodes into those of the inventory.

The plan depends only on what the nodes have reported, so the next run completes an interrupted
one. Its actions are those of library/redis_ha_members.py.

If the members disagree about the node list, one member's list is first restored on all. The order
has these reasons:

- A dead node and its replacement are exchanged in one reload. Adding first would leave two of four
  votes, and removing first would pass through two nodes. A dead server is never exchanged with a
  proxy node, which has no vote. Synchronous mode still changes one server at a time.
- A dead node is removed only while there is a primary. Its removal ends the election's wait for it,
  and only `force-promote` may give up its data.
- A running node leaves last, after all new ones have caught up, unless a new machine takes its
  name. A running proxy node leaves only while the HAProxy of another is up.
- A node ID is never used twice, because epochs, votes and the history refer to it. The old machine
  is then a stranger to Corosync, even if it returns with an address that is listed again.
- A new node gets the files of one with the same job. It thus has the same password, even during a
  change, and any edits that were made by hand.
- The constraints precede the entry in the node list, or Pacemaker would probe for programs that the
  node lacks. So does the fence device, because Pacemaker may fence a listed node that it has never
  seen. The device of a running node of the same name changes only after that has stopped.

No command is safe for every layout, so the finding `node-offline` prints none for a lost node.
"""

from collections import Counter

GUIDE = 'See "Add, replace and remove nodes" in docs/ansible.md.'


class Refusal(Exception):
    """The inventory cannot be applied. The argument says why."""


def refuse_if(offenders, text):
    if offenders:
        raise Refusal(text.format(", ".join(sorted(offenders))))


def names(nodes):
    return [node["name"] for node in nodes]


def proxies(nodes):
    """As in corosync.conf, a proxy node is one without a vote."""
    return [node for node in nodes if not node["votes"]]


def count_votes(nodes):
    return sum(node["votes"] for node in nodes)


def identity(node):
    return node["name"], node["id"]


def clashes(node, other):
    return node["name"] == other["name"] or node["address"] == other["address"]


class Change:
    """Compares the inventory with the cluster, as one member with quorum sees it.

    members    hosts that are in the cluster and stay there
    pending    hosts that an interrupted run has put on the node list, but that have not joined
    new        hosts that are not on the node list
    leaving    entries of the node list that are removed or replaced
    stale      nodes that are no longer on the node list, but that Pacemaker still knows
    """

    def __init__(self, hosts, wanted):
        self.hosts, self.wanted = hosts, wanted
        self.reference = max(hosts, key=lambda host: (bool(host["resource"]), host["view"].get("has_quorum", False)))
        self.view = self.reference["view"]
        self.listed = self.view["nodes"]
        identities = set(map(identity, self.listed))
        on_list = [host for host in hosts if (host["name"], host["view"]["id"]) in identities]
        self.members = [host for host in on_list if host["resource"] or host["view"]["id"] in self.view["alive"]]
        self.pending = [host for host in on_list if host not in self.members]
        self.new = [host for host in hosts if host not in on_list]
        self.leaving = [node for node in self.listed if node["name"] not in names(on_list)]
        self.stale = [node for node in self.view["stale"] if node["name"] not in names(self.members)]

    def is_server(self, name):
        is_new_voter = name in self.wanted["voters"] and name not in names(self.members)
        return name not in self.view["without_redis"] + names(proxies(self.hosts + self.listed)) and not is_new_voter

    def is_alive(self, node):
        return node["id"] in self.view["alive"]

    def is_needed(self):
        return bool(self.pending or self.new or self.leaving or self.stale)

    def is_list_inconsistent(self):
        """Returns true if a run was interrupted between editing corosync.conf and reloading it."""
        ids = sorted(node["id"] for node in self.listed)
        views = [host["view"] for host in self.members]
        return any(view["last_id"] for view in views) and any(
            view["ids_in_file"] != ids or sorted(node["id"] for node in view["nodes"]) != ids for view in views
        )

    def check_intent(self):
        """Refuses a difference that the operator has not asked for explicitly."""
        in_inventory = set(names(self.hosts))
        refuse_if(
            [host["host"] for host in self.new if host["cluster"] == "running"],
            "The inventory names {} differently than the cluster does, or they run another cluster. "
            "A node cannot be renamed, and a removed one must be reinstalled before it is added again.",
        )
        refuse_if(
            set(names(self.leaving + self.stale)) - in_inventory - set(self.wanted["removed"]),
            "The cluster has nodes that the inventory lacks: {}. Add them to the inventory, or list them in "
            "redis_ha_removed_nodes to remove them.",
        )
        refuse_if(
            (set(names(self.leaving)) & in_inventory) - set(self.wanted["replaced"]),
            "The inventory has a new machine under the name of an existing node: {}. To replace the node, "
            "list it in redis_ha_replaced_nodes.",
        )
        namesakes = [node["name"] for node in self.leaving if node["name"] in in_inventory and self.is_alive(node)]
        if len(namesakes) > 1:  # A shared fence device cannot reach the old machine of one and the new one of another.
            raise Refusal(f"{', '.join(namesakes)} are running. Replace only one of them under its name in each run.")
        check_votes(self.hosts, self.listed)
        voters, members = set(self.wanted["voters"]), set(names(self.members)) - set(names(proxies(self.members)))
        refuse_if(
            members & voters & set(self.view["servers"]),
            "Redis runs on {}, contrary to redis_ha_voters. The role does not turn a server into a voter.",
        )
        refuse_if(
            members & set(self.view["without_redis"]) - voters,
            "A constraint keeps Redis off {}. Delete it, or list the node in redis_ha_voters.",
        )
        in_use = [node["address"] for node in self.listed if node not in self.leaving or self.is_alive(node)]
        in_use += [address for address, count in Counter(host["address"] for host in self.new).items() if count > 1]
        refuse_if(
            [host["name"] for host in self.new if host["address"] in in_use], "Another node uses the address of {}."
        )

    def check_cluster(self):
        """Refuses to change a cluster in which that could lose data or start a second primary."""
        if self.view["obstacle"]:
            raise Refusal(f"The role cannot change the nodes, because {self.view['obstacle']}.")
        refuse_if(
            [host["name"] for host in self.members if host["view"]["id"] not in self.view["alive"]],
            "These nodes are running, but are partitioned from the others: {}.",
        )
        refuse_if(
            [node["name"] for node in self.leaving if not self.is_alive(node) and node["id"] in self.view["unfenced"]],
            "{0} may still be running, because it was neither fenced nor shut down. Switch it off, and confirm "
            "that on a node with `pcs stonith confirm {0}`.",
        )

    def check_result(self):
        """Refuses a set of nodes that would be unsafe, or on which Redis would not run."""
        count, servers = count_votes(self.hosts), sum(map(self.is_server, names(self.hosts)))
        if not any(map(self.is_server, names(self.members))):
            raise Refusal("No Redis server would stay in the cluster. Keep one until the new nodes have the data.")
        least = 3 if self.view["is_synchronous"] else 2
        if servers < least and self.leaving:
            raise Refusal(
                f"Too few Redis servers would remain: {servers}, and this cluster needs {least}. "
                "Add a replacement to the inventory."
            )
        if count == 2 and len(self.listed) != 2 and (self.view["skips_fencing"] or not self.view["has_fencing"]):
            raise Refusal(
                "Two nodes would remain. Both keep quorum in a network partition, so they need fencing, "
                "and must not use fast failover (requires=quorum). Add a replacement to the inventory."
            )
        if count < self.view["sentinel_quorum"]:
            raise Refusal(f"Sentinel has quorum={self.view['sentinel_quorum']}, but {count} nodes would remain.")
        if proxies(self.hosts) and not proxies(self.listed):
            raise Refusal("HAProxy runs on the servers, and the role adds proxy nodes only to a cluster that has some.")
        if proxies(self.listed) and not proxies(self.hosts):
            raise Refusal(
                "No proxy node would remain, so clients could not connect. Add a replacement to the inventory."
            )
        if self.new:
            self._check_new_nodes()

    def _check_new_nodes(self):
        for host in self.members:
            if obstacle := host["view"].get("obstacle_to_adding"):
                raise Refusal(f"The role cannot add a node, because {obstacle}.")
        if self.view["has_fencing"] and None not in self.view["fence_targets"]:
            refuse_if(
                set(names(self.new)) - set(self.view["fence_targets"]),
                "No fence device covers {}. Add one to redis_ha_fence_devices.",
            )
        if self.view["replaces_haproxy_cfg"]:
            refuse_if(
                [host["name"] for host in self.new if host["cluster"] == "none" and host["has_own_haproxy"]],
                "haproxy.cfg would be replaced on {}, but it has been edited or haproxy.service is running.",
            )


class Plan:
    """Collects the actions of a Change, and tracks the node list that they produce."""

    def __init__(self, change):
        self.change = change
        self.actions, self.preparations = [], {}
        self.listed = list(change.listed)
        self.last_id = max(
            *(node["id"] for node in self.listed + change.stale), *(host["view"]["last_id"] for host in change.members)
        )
        self.running = list(change.members)
        self.retiring = [node for node in change.leaving if change.is_alive(node)]
        # A voter or a proxy node knows too little about the servers.
        self.driver = max(change.members, key=lambda host: change.is_server(host["name"]))
        self.checks = [self._settling(is_strict=False)]
        self.checks += [
            self._action(f"Reach {node['name']}", node, "identify", id=node["id"]) for node in self.retiring
        ]

    def _action(self, title, node, action, **arguments):
        """A node that is not in the inventory is reached at its Corosync address, with a member's settings."""
        route = node
        if "host" not in node:
            route = (
                self.change.wanted["routes"].get(node["name"])
                if node["name"] in self.change.wanted["removed"]
                else None
            )
            route = route or {"host": self.driver["host"], "route": node["address"]}
        return {
            "title": title,
            "host": route["host"],
            "route": route["route"],
            "action": action,
            "arguments": arguments,
        }

    def _add(self, *action, **arguments):
        self.actions.append(self._action(*action, **arguments))

    def _settling(self, is_strict=True):
        servers = list(filter(self.change.is_server, names(self.running)))
        count = sum(map(self.change.is_server, names(self.listed)))
        return self._action(
            f"Wait until {', '.join(servers)} replicate",
            self.driver,
            "settle",
            names=servers,
            count=count if is_strict else 0,
        )

    def _await_proxies(self, hosts):
        self._add(f"Wait until HAProxy is up on {', '.join(names(hosts))}", self.driver, "serve", names=names(hosts))

    def _preparation(self, host):
        """Only a proxy node has haproxy.cfg, so one that is about to leave may have to provide it."""
        change = self.change
        if host["votes"]:
            source, redis = self.driver, {key: value for key, value in self.driver.items() if key != "view"}
        elif running := proxies(change.members + list(filter(change.is_alive, change.leaving))):
            source, redis = running[0], {}
        else:
            raise Refusal(
                f"No proxy node is running from which {host['name']} could get haproxy.cfg. Start one, or add "
                'one by hand, as under "Add a node" in docs/setup.md.'
            )
        export = self._action("", source, "export", id=source.get("view", source)["id"], config=redis.get("config", ""))
        return {"export": export, "redis": redis, "node_list": self._node_list()}

    def _node_list(self):
        """A cluster that has two nodes already keeps its setting."""
        two_node = len(self.listed) == 2 and (len(self.change.listed) != 2 or self.change.view["two_node"])
        return {"nodes": list(self.listed), "last_id": self.last_id, "two_node": two_node}

    def publish_list(self):
        for node in self.running + self.retiring:
            self._add(f"Write the node list on {node['name']}", node, "write_list", **self._node_list())
        self._add(
            f"Load the node list {', '.join(names(self.listed))}", self.driver, "load_list", nodes=list(self.listed)
        )

    def forget(self, nodes):
        """Every member has a cache of nodes that only it can verify, and the DC restores a node from its own."""
        for node in nodes:
            for member in self.running:
                self._add(
                    f"Delete the old {node['name']} from Pacemaker",
                    member,
                    "forget",
                    name=node["name"],
                    id=node["id"],
                    is_replaced=node["name"] in names(self.change.hosts),
                )

    def configure_fencing(self):
        change = self.change
        self._add(
            "Configure the fence devices of the new nodes",
            self.driver,
            "fence",
            devices=change.wanted["devices"],
            removed=change.wanted["removed"],
            names=names(change.new + change.pending),
            retiring=names(self.retiring),
        )

    def start(self, host):
        self.preparations[host["host"]] = self._preparation(host)
        self._add(f"Start {host['name']}", host, "start")
        self.running.append(host)
        if not host["votes"]:
            self._await_proxies([host])
        self.actions.append(self._settling())

    def retire(self, node):
        """Takes the primary role and all resources from a running node, and stops it."""
        self.actions.append(self._settling(is_strict=False))
        if node["votes"]:
            self._add(
                f"Move the primary away from {node['name']}",
                self.driver,
                "vacate",
                name=node["name"],
                names=list(filter(self.change.is_server, names(self.running))),
            )
        elif others := proxies(self.running) or proxies([other for other in self.retiring if other is not node]):
            self._await_proxies(others)
        else:
            raise Refusal(
                f"{node['name']} is the only running proxy node, so clients could not connect while it is "
                "replaced. Give the new machine another name."
            )
        self._add(f"Stop {node['name']}", node, "retire", id=node["id"])
        self.retiring.remove(node)

    def _restrict(self, host):
        job = {
            "is_proxy": not host["votes"],
            "is_voter": host["name"] in self.change.wanted["voters"],
            "is_behind_proxies": bool(host["votes"] and proxies(self.change.hosts)),
        }
        if any(job.values()):
            self._add(f"Restrict {host['name']} to its job", self.driver, "ban", name=host["name"], **job)

    def exchange(self, old, host=None):
        """Takes stopped nodes off the node list and puts a host on it, in one step."""
        self.listed = [node for node in self.listed if node not in old]
        if host:
            self.last_id += 1
            self.listed.append(
                {"name": host["name"], "id": self.last_id, "address": host["address"], "votes": host["votes"]}
            )
            self._restrict(host)
        if (
            2 * count_votes(self.running + self.retiring) <= count_votes(self.listed)
            and not self._node_list()["two_node"]
        ):
            raise Refusal(f"The running nodes would lose quorum among {', '.join(names(self.listed))}.")
        self.publish_list()
        self.forget(old)
        if host:
            self.start(host)
        else:
            self.actions.append(self._settling())

    def build(self):
        change = self.change
        if change.new or change.pending:
            self.configure_fencing()
        if change.is_list_inconsistent():
            self.publish_list()
        self.forget(change.stale)
        for host in change.pending:
            self.start(host)
        new = self._replace_dead_nodes(list(change.new))
        for host in sorted(new, key=lambda host: host["name"] in names(self.retiring)):
            namesakes = [node for node in self.retiring if node["name"] == host["name"]]
            for node in namesakes:
                self.retire(node)
                self.configure_fencing()
            self.exchange(namesakes, host)
        for node in list(self.retiring):
            self.retire(node)
            self.exchange([node])
        return self

    def _replace_dead_nodes(self, new):
        """Returns the hosts that have replaced none. Beside a dead node, one more vote could cost the quorum."""
        dead = [node for node in self.change.leaving if node not in self.retiring]
        candidates = [host for host in new if host["name"] not in names(self.retiring)]
        for host in sorted(
            candidates, key=lambda host: (-host["votes"], not any(clashes(node, host) for node in dead))
        ):
            old, alike = [node for node in dead if clashes(node, host)], [
                node for node in dead if node["votes"] == host["votes"]
            ]
            if not any(node in alike for node in old):
                old += alike[:1]
            if old:
                self.exchange(old, host)
                dead = [node for node in dead if node not in old]
                new.remove(host)
        for node in dead:
            self.exchange([node])
        return new


def check_votes(hosts, listed):
    """A name keeps its job, because a replacement inherits the constraints of that name."""
    votes = {node["name"]: node["votes"] for node in listed}
    changed = [host for host in hosts if votes.get(host["name"], host["votes"]) != host["votes"]]
    refuse_if(
        names(proxies(changed)),
        "The inventory makes {} a proxy node, but it has a vote in Corosync. The role "
        "does not change the job of a node.",
    )
    refuse_if(
        names(changed),
        "{} has no vote in Corosync, so it must be in the inventory's group of proxy nodes " "(redis_ha_proxy_group).",
    )


def check_cluster_without_redis(hosts):
    """A cluster that the role is still creating has no "none" among its states."""
    for host in hosts:
        members = sorted(names(host["view"].get("nodes", [])))
        if host["cluster"] == "running" and (
            members != sorted(names(hosts)) or any(h["cluster"] == "none" for h in hosts)
        ):
            raise Refusal(
                f"{host['host']} belongs to a cluster of {', '.join(members)}, which has no Redis yet. "
                "The first run must have exactly these nodes in the inventory."
            )
        check_votes(hosts, host["view"].get("nodes", []))


def make_plan(hosts, wanted):
    refuse_if(
        [name for name, count in Counter(names(hosts)).items() if count > 1], "Several hosts have the node name {}."
    )
    refuse_if(set(wanted["removed"]) & set(wanted["replaced"]), "{} cannot be both removed and replaced.")
    refuse_if(set(wanted["voters"]) & set(names(proxies(hosts))), "{} cannot be both a voter and a proxy node.")
    if proxies(hosts) and count_votes(hosts) < 3:
        raise Refusal("Proxy nodes do not vote, so the cluster needs at least three other nodes.")
    if not any(host["resource"] for host in hosts):
        refuse_if(
            {*wanted["removed"], *wanted["replaced"]},
            "No host of the inventory belongs to a cluster with Redis, so {} cannot be removed or replaced. Keep "
            "one member until the new nodes have the data. For a new cluster, delete these names.",
        )
        check_cluster_without_redis(hosts)
        return {}
    change = Change(hosts, wanted)
    change.check_intent()
    if not change.is_needed() and not change.is_list_inconsistent():
        return {}
    change.check_cluster()
    change.check_result()
    plan = Plan(change).build()
    return {"checks": plan.checks, "actions": plan.actions, "preparations": plan.preparations}


def redis_ha_membership_plan(hosts, views, **wanted):
    """Returns the plan for the hosts of the play.

    hosts and views have the results of survey.sh and of the action `survey`, in the same order. `wanted` has the
    role's variables removed, replaced, voters and devices. Its `routes` has the host and the SSH address of each
    node name in the inventory.

    The result has a refusal, or else the checks and actions to run. Its preparations have, for each joining
    host, the action that exports the files of another node, and the arguments for installing them.
    """
    routes = {entry["host"]: entry["route"] for entry in wanted["routes"].values()}
    hosts = [{**host, "view": view, "route": routes.get(host["host"])} for host, view in zip(hosts, views)]
    result = {"refusal": "", "checks": [], "actions": [], "preparations": {}}
    try:
        return {**result, **make_plan(hosts, wanted)}
    except Refusal as refusal:
        return {**result, "refusal": f"{refusal} Nothing was changed. {GUIDE}"}


class FilterModule:
    def filters(self):
        return {"redis_ha_membership_plan": redis_ha_membership_plan}
