# SPDX-License-Identifier: GPL-2.0-or-later
"""Prometheus's own promtool judges the alerts, and each file for monitoring asks for metrics that there are.

     redis-ha.prom -> node exporter -> Prometheus, with the given lines and rules -> an alert
"""

import json
import re
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from urllib.error import URLError
from urllib.request import urlopen

from documents import TOP
from ports import unused_port
from waits import until

MONITORING = TOP / "crm-examples/monitoring"


def test_alerts_say_what_redis_ha_says():
    subprocess.run(["promtool", "check", "rules", MONITORING / "alerts.yml"], check=True)
    subprocess.run(["promtool", "test", "rules", TOP / "tests/cluster/judges/alerts.test.yml"], check=True)


def test_all_metrics_are_there():
    known = set(re.findall(r"redis_ha_\w+", (TOP / "agents/cli/render/metrics.c").read_text()))
    rules = (MONITORING / "alerts.yml").read_text()
    known.update(re.findall(r"record: (\S+)", rules))
    dashboard = (MONITORING / "grafana.json").read_text()
    for text in (rules, dashboard):
        assert set(re.findall(r"\bredis_ha[_:]\w+", text)) <= known
    assert len(json.loads(dashboard)["panels"]) == 8


@contextmanager
def running(*argv):
    process = subprocess.Popen(argv, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.terminate()
        process.wait(30)


def alerts(port):
    """Summaries of those that fire."""
    try:
        with urlopen(f"http://localhost:{port}/api/v1/alerts", timeout=10) as answer:
            found = json.load(answer)["data"]["alerts"]
    except URLError:  # it is starting
        return []
    return [alert["annotations"]["summary"] for alert in found if alert["state"] == "firing"]


def test_prometheus_gives_an_alert_by_the_files_as_they_are(tmp_path):
    exporter, web = unused_port(), unused_port()
    lines = (MONITORING / "prometheus.yml").read_text().replace("15s", "1s")
    lines, count = re.subn(r"targets: .*", f"targets: [localhost:{exporter}]", lines)
    assert count == 1
    (tmp_path / "prometheus.yml").write_text(lines)
    shutil.copy(MONITORING / "alerts.yml", tmp_path)
    (tmp_path / "redis-ha.prom").write_text('redis_ha_state{resource="redis"} 2\n'
                                            'redis_ha_says{resource="redis",says="No primary.",do_now="Start n1."} 1\n')
    with ExitStack() as stack:
        stack.enter_context(running("prometheus-node-exporter", f"--collector.textfile.directory={tmp_path}",
                                    f"--web.listen-address=localhost:{exporter}"))
        stack.enter_context(running("prometheus", f"--config.file={tmp_path}/prometheus.yml",
                                    f"--storage.tsdb.path={tmp_path}/data", f"--web.listen-address=localhost:{web}"))
        until(lambda: alerts(web) == ["redis: No primary."], "it says what redis-ha says")
