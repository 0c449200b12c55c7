# SPDX-License-Identifier: GPL-2.0-or-later
"""Values that reach a resource indirectly count as they do for Pacemaker.

tests/unit/test_effective.c compares many more configurations, without a cluster.
"""

import re
from xml.etree import ElementTree

from cluster.helpers.findings import report

PAST_MAINTENANCE = """<meta_attributes id="window">
<rule id="window-rule" score="0"><date_expression id="window-end" operation="lt" end="2020-01-01"/></rule>
<nvpair id="window-maintenance" name="maintenance" value="true"/></meta_attributes>"""
REDIS_STOPPED = """<meta_attributes id="off">
<rule id="off-rule" score="0"><rsc_expression id="off-agent" class="ocf" provider="redis-ha" type="redis"/></rule>
<nvpair id="off-role" name="target-role" value="Stopped"/></meta_attributes>"""
STOP_DEFAULT = """<meta_attributes id="{agent}-stop">
<rule id="{agent}-stop-rule" score="0">
<rsc_expression id="{agent}-stop-agent" class="ocf" provider="redis-ha" type="{agent}"/></rule>
<nvpair id="{agent}-stop-timeout" name="timeout" value="{timeout}"/></meta_attributes>"""


def add_defaults(configuration, section, xml):
    if configuration.find(section) is None:
        ElementTree.SubElement(configuration, section)
    configuration.find(section).append(ElementTree.fromstring(xml))


def make_indirect(configuration):
    """Moves the parameters of each cloned primitive to its clone, and everything else to a template."""
    resources = configuration.find("resources")
    for clone in resources.findall("clone"):
        primitive = clone.find("primitive")
        template = ElementTree.Element("template", primitive.attrib, id=f"{primitive.get('id')}-template")
        for child in list(primitive):
            primitive.remove(child)
            (clone if child.tag == "instance_attributes" else template).append(child)
        primitive.attrib = {"id": primitive.get("id"), "template": template.get("id")}
        resources.insert(0, template)
    del resources.find("template[@type='redis']//op[@name='stop']").attrib["timeout"]
    add_defaults(configuration, "op_defaults", STOP_DEFAULT.format(agent="redis", timeout="77s"))
    add_defaults(configuration, "op_defaults", STOP_DEFAULT.format(agent="sentinel", timeout="33s"))
    add_defaults(configuration, "rsc_defaults", PAST_MAINTENANCE)


def test_templates_inheritance_and_rules(cluster):
    cluster.discard_after_test()
    node = cluster.node("n1")
    configuration = ElementTree.fromstring(node.output("cibadmin --query --scope configuration"))
    make_indirect(configuration)
    node.run(
        "cibadmin --replace --scope configuration --xml-pipe", input=ElementTree.tostring(configuration, "unicode")
    )
    cluster.wait_healthy()
    assert "nothing to add" in node.output("redis-ha setup --profile fast 2>&1; true")
    cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the status is OK")

    # haproxy-watch would leave an unmanaged HAProxy alone, and Pacemaker would record the failure.
    cluster.signal("n1", "haproxy", "KILL")
    cluster.wait(
        lambda: "Restarted HAProxy" in node.output("cat /run/redis-ha/haproxy/haproxy/watch.log"),
        30,
        "haproxy-watch has restarted HAProxy",
    )

    cluster.redis(cluster.wait_healthy(), "EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", "0")
    cluster.wait(lambda: int(cluster.redis("n1", "DBSIZE")) >= 1000, 30, "n1 has the keys")
    cluster.redis("n1", "CONFIG", "SET", "rdb-key-save-delay", "200000")
    texts = [finding["text"] for finding in report(cluster, "n1", "check")["findings"]]
    assert any("stop timeout of 77 s" in text for text in texts), texts
    cluster.redis("n1", "CONFIG", "SET", "rdb-key-save-delay", "0")

    backup = re.search(r"^/.*\.rdb$", node.run("redis-ha backup /var/backups/redis", timeout=120).stdout, re.M)[0]
    node.run(["cibadmin", "--create", "--scope", "rsc_defaults", "--xml-text", REDIS_STOPPED])
    cluster.wait(
        lambda: cluster.crm_mon().find(".//resource[@id='redis'][@active='true']") is None, 90, "Redis has stopped"
    )
    node.run(["redis-ha", "restore", backup], input="restore\n", timeout=300)
