# SPDX-License-Identifier: GPL-2.0-or-later
"""Generates corosync.conf, /etc/hosts and the initial CIB of a lab.

By default, corosync.conf has the timers that crm-examples recommends for bare metal. The CIB
shortens two delays, and leaves all other properties at their defaults:

- dc-deadtime: by default, a new cluster waits 20 s for a DC that cannot exist yet.
- cluster-delay: after a partition has healed, Pacemaker 2.1 can wait this long (60 s by default)
  for the result of a monitor that it has cancelled, and does nothing else meanwhile.
"""

import hashlib
import subprocess
from xml.etree import ElementTree

from .errors import LabError

TRANSPORTS = ("knet", "udpu")

CONF = """totem {{
    version: 2
    cluster_name: {name}
    transport: {transport}
    crypto_cipher: {cipher}
    crypto_hash: {hash}
    token: {token}
    token_coefficient: 0
    seqno_unchanged_const: 5
}}
logging {{
    to_logfile: yes
    logfile: /var/log/corosync/corosync.log
    to_syslog: no
    timestamp: hires
}}
quorum {{
    provider: corosync_votequorum
{quorum}}}
nodelist {{
{nodes}}}
{system}"""

NODE = """    node {{
{name}        nodeid: {id}
        ring0_addr: {address}
{votes}    }}
"""


def conf(config):
    """Returns the corosync.conf for all nodes of the lab."""
    quorum = "    two_node: 1\n" if len(config["nodes"]) == 2 and not config["proxies"] else ""
    named = "        name: {}\n" if config["named"] else ""
    nodes = "".join(
        NODE.format(
            name=named.format(name),
            id=i,
            address=address,
            votes="        quorum_votes: 0\n" if name in config["proxies"] else "",
        )
        for i, (name, address) in enumerate(config["nodes"].items(), 1)
    )
    is_encrypted = config["transport"] == "knet"  # The others cannot be.
    return CONF.format(
        name=config["name"],
        quorum=quorum,
        nodes=nodes,
        system="" if config["realtime"] else "system {\n    sched_rr: no\n}\n",
        token=config["token_ms"],
        transport=config["transport"],
        cipher="aes256" if is_encrypted else "none",
        hash="sha256" if is_encrypted else "none",
    )


def authkey(config):
    """Returns the key of the lab's nodes. It need not be secret, but Corosync 3.2 does not start without one."""
    return hashlib.shake_256(config["name"].encode()).digest(256)


def has_udpu():
    """Returns false for the default build of Corosync 3.2 and later."""
    return "without_udpu" not in subprocess.run(["corosync", "-v"], capture_output=True, text=True, timeout=10).stdout


def seconds_to_notice_loss(config):
    """Returns the token timeout plus the consensus timeout, which is 1.2 times the former."""
    return 2.2 * config["token_ms"] / 1000


def first_cib():
    """Returns an empty CIB of the newest installed schema, with the two shortened delays."""
    result = subprocess.run(["cibadmin", "--empty"], capture_output=True, text=True, timeout=10)
    if result.returncode != 0:
        raise LabError(f"cibadmin --empty failed: {result.stderr.strip()}")
    cib = ElementTree.fromstring(result.stdout)
    settings = cib.find("configuration/crm_config")
    properties = ElementTree.SubElement(settings, "cluster_property_set", id="cib-bootstrap-options")
    for name, value in (("dc-deadtime", "2s"), ("cluster-delay", "10s")):
        ElementTree.SubElement(properties, "nvpair", id=f"cib-bootstrap-options-{name}", name=name, value=value)
    return ElementTree.tostring(cib, encoding="unicode") + "\n"


def hosts(config):
    """Returns the /etc/hosts for the nodes and the client."""
    lines = ["127.0.0.1 localhost", "::1 localhost ip6-localhost"]
    lines += [f"{address} {name}" for name, address in config["nodes"].items()]
    return "\n".join(lines + [f"{config['client']} client"]) + "\n"
