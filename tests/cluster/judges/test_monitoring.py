# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the files in crm-examples/monitoring with promtool and with a real Prometheus.

redis-ha.prom -> node exporter -> Prometheus, with the example configuration and rules -> alert
"""

import json
import re
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from urllib.error import URLError
from urllib.request import urlopen

import pytest

from documents import TOP
from ports import unused_port
from waits import until

MONITORING = TOP / "crm-examples/monitoring"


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


@contextmanager
def running(*argv):
    process = subprocess.Popen(argv, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.terminate()
        process.wait(30)


def alerts(port):
    """Returns the summaries of the alerts that are firing."""
    try:
        with urlopen(f"http://localhost:{port}/api/v1/alerts", timeout=10) as response:
            found = json.load(response)["data"]["alerts"]
    except URLError:  # Prometheus is still starting.
        return []
    return [alert["annotations"]["summary"] for alert in found if alert["state"] == "firing"]


def test_example_configuration_raises_an_alert(tmp_path):
    exporter, web = unused_port(), unused_port()
    config = (MONITORING / "prometheus.yml").read_text().replace("15s", "1s")
    config, count = re.subn(r"targets: .*", f"targets: [localhost:{exporter}]", config)
    assert count == 1
    (tmp_path / "prometheus.yml").write_text(config)
    shutil.copy(MONITORING / "alerts.yml", tmp_path)
    (tmp_path / "redis-ha.prom").write_text(
        'redis_ha_state{resource="redis"} 2\n'
        'redis_ha_says{resource="redis",says="No primary.",do_now="Start n1."} 1\n'
    )
    with ExitStack() as stack:
        stack.enter_context(
            running(
                "prometheus-node-exporter",
                f"--collector.textfile.directory={tmp_path}",
                f"--web.listen-address=localhost:{exporter}",
            )
        )
        stack.enter_context(
            running(
                "prometheus",
                f"--config.file={tmp_path}/prometheus.yml",
                f"--storage.tsdb.path={tmp_path}/data",
                f"--web.listen-address=localhost:{web}",
            )
        )
        until(lambda: alerts(web) == ["redis: No primary."], "the alert fires with the text of redis-ha")
