# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the files in crm-examples/monitoring with promtool and with a real Prometheus.

timer -> redis-ha.prom -> node exporter -> Prometheus, with the example configuration and rules -> alert
"""

import json
import re
import subprocess

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.prometheus import MONITORING, monitored, panel_query
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from documents import TOP


def test_alert_rules_pass_their_unit_tests():
    subprocess.run(["promtool", "check", "rules", MONITORING / "alerts.yml"], check=True)
    subprocess.run(["promtool", "test", "rules", TOP / "tests/cluster/judges/alerts.test.yml"], check=True)


@pytest.mark.release
def test_rules_and_dashboard_use_only_existing_metrics():
    known = set(re.findall(r"redis_ha_\w+", (TOP / "agents/cli/render/metrics.c").read_text()))
    rules = (MONITORING / "alerts.yml").read_text()
    known.update(re.findall(r"record: (\S+)", rules))
    dashboard = (MONITORING / "grafana.json").read_text()
    for text in (rules, dashboard):
        assert set(re.findall(r"\bredis_ha[_:]\w+", text)) <= known
    assert len(json.loads(dashboard)["panels"]) == 11


def test_dashboard_shows_the_name_of_the_current_primary():
    """By default, Grafana shows the value, which is 1, and every node that was the primary in the time range."""
    (panel,) = (
        panel
        for panel in json.loads((MONITORING / "grafana.json").read_text())["panels"]
        if panel["title"] == "Primary"
    )
    assert panel["options"]["textMode"] == "name"
    assert [(target["legendFormat"], target["instant"]) for target in panel["targets"]] == [("{{node}}", True)]


def test_dashboard_ignores_the_old_report_of_a_lost_primary(tmp_path):
    """The exporter of n1 still serves its last file, and its clock is an hour ahead."""
    reports = {"n1": (3600, 3600, "n1"), "n2": (0, 55, "n2")}
    series = {}
    for instance, (clock, written, primary) in reports.items():
        labels = f'job="redis",instance="{instance}"'
        series[f"node_time_seconds{{{labels}}}"] = clock + 60
        series[f'node_textfile_mtime_seconds{{{labels},file="redis-ha.prom"}}'] = written
        series[f'redis_ha_state{{{labels},resource="redis"}}'] = 0
        for node in reports:
            series[f'redis_ha_primary{{{labels},resource="redis",node="{node}"}}'] = int(node == primary)
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": f"_ {value}"} for name, value in series.items()],
        "promql_expr_test": [
            {"expr": panel_query("Primary"), "eval_time": "1m", "exp_samples": [{"labels": '{node="n2"}', "value": 1}]}
        ],
    }
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "tests": [test]}))
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yml"], check=True)


def test_dashboard_keeps_two_clusters_with_the_same_resource_name_apart(tmp_path):
    """Each cluster has its own job. No query may return anything about the other cluster."""
    dashboard = json.loads((MONITORING / "grafana.json").read_text())
    queries = [
        target["expr"].replace("$job", "ours").replace("$resource", "redis").replace("$__range", "5m")
        for panel in dashboard["panels"]
        for target in panel["targets"]
    ]
    others = [
        {"series": f'{name}{{job="theirs",resource="redis",node="n1"}}', "values": "1+0x5"}
        for name in set(re.findall(r"\bredis_ha[_:]\w+", " ".join(queries)))
    ]
    expectations = [{"expr": query, "eval_time": "5m", "exp_samples": []} for query in queries]
    (tmp_path / "test.yml").write_text(
        json.dumps({"tests": [{"interval": "1m", "input_series": others, "promql_expr_test": expectations}]})
    )
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yml"], check=True)
    assert "job" in [variable["name"] for variable in dashboard["templating"]["list"]]


def test_a_failover_pages_nobody_and_an_outage_does(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "monitoring", token=TOKEN, systemd=True) as lab:
        cluster = ProfileCluster(lab, "fast")
        old = cluster.wait_healthy()
        with monitored(cluster, tmp_path) as prometheus:
            assert prometheus.primaries() == [old]
            witness, _ = cluster.replicas()
            cluster.node(old).power_off()
            # One sample is taken during the failover.
            cluster.node(witness).run("sleep 0.5; systemctl start redis-ha-metrics.service")
            new = cluster.wait_promoted_elsewhere(old)
            cluster.wait(lambda: prometheus.primaries() == [new], 60, "the dashboard names the new primary")
            cluster.wait(lambda: prometheus.alert("RedisHAFailover"), 60, "the failover is counted")
            assert prometheus.pages() == []

            def reports(finding):
                alert = prometheus.alert("RedisHADown")
                return alert and alert["annotations"]["finding"] == finding and alert

            cluster.node(old).power_on()
            cluster.wait_healthy()
            for name in cluster.names:
                cluster.redis(name, "CONFIG", "SET", "min-replicas-to-write", 5)
            first = cluster.wait(lambda: reports("writes-rejected-noreplicas"), 90, "the outage raises its alert")
            assert "min-replicas-to-write" in first["annotations"]["summary"]
            cluster.pcs("resource", "disable", "redis-clone")
            second = cluster.wait(lambda: reports("redis-disabled"), 90, "the alert has the new cause")
            assert second["activeAt"] == first["activeAt"] and prometheus.pages() == ["RedisHADown"]
            assert cluster.node(new).output("journalctl --quiet --unit redis-ha-metrics.service") == ""
