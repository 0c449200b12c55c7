# SPDX-License-Identifier: GPL-2.0-or-later
"""Monitors a cluster as docs/runbooks/alerts.md describes. The nodes of the lab must run systemd."""

import json
import re
import shutil
import subprocess
from contextlib import contextmanager
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from documents import TOP, commands
from lab import LabError

MONITORING = TOP / "crm-examples/monitoring"


def panel_query(title):
    """Returns the query of one of the dashboard's panels, for the job and the resource `redis`."""
    (panel,) = (one for one in json.loads((MONITORING / "grafana.json").read_text())["panels"] if one["title"] == title)
    return panel["targets"][0]["expr"].replace("$job", "redis").replace("$resource", "redis").replace("$__range", "1h")


class Prometheus:
    """Queries the Prometheus on the client host of a lab."""

    def __init__(self, lab):
        self.lab = lab

    def get(self, path, **parameters):
        url = f"http://{self.lab.client.address}:9090/api/v1/{path}?{urlencode(parameters)}"
        try:
            with self.lab.client.network(), build_opener(ProxyHandler({})).open(url, timeout=10) as response:
                return json.load(response)["data"]
        except OSError as failure:
            raise LabError(f"Prometheus: {failure}") from failure

    def labels(self, query, name):
        return sorted({sample["metric"][name] for sample in self.get("query", query=query)["result"]})

    def primaries(self):
        """Returns the nodes that the dashboard shows as the primary."""
        return self.labels(panel_query("Primary"), "node")

    def pages(self):
        """Returns the names of the critical alerts that have ever fired."""
        return self.labels('last_over_time(ALERTS{severity="critical",alertstate="firing"}[1d])', "alertname")

    def firing(self):
        return [alert for alert in self.get("alerts")["alerts"] if alert["state"] == "firing"]

    def alert(self, name):
        """Returns the alert if it is firing. It must not fire more than once at a time."""
        found = [alert for alert in self.firing() if alert["labels"]["alertname"] == name]
        assert len(found) <= 1, found
        return found[0] if found else None

    def wait_all_ok(self):
        """Waits until every node has reported that the cluster is OK."""
        query = "redis_ha:node_state == 0 and on (job) redis_ha:state == 0"
        self.lab.wait(lambda: len(self.labels(query, "instance")) == len(self.lab.nodes), 180, "all report OK", every=1)


@contextmanager
def monitored(cluster, directory):
    """Yields a Prometheus with the example's configuration and rules, once it has a report of every node."""
    lab = cluster.lab
    for node in lab.nodes:
        node.run(commands("docs/runbooks/alerts.md", "Export the status")[0])
        node.run("systemctl unmask prometheus-node-exporter && systemctl enable --now prometheus-node-exporter")
    targets = ", ".join(f"{node.address}:9100" for node in lab.nodes)
    config, count = re.subn(r"targets: .*", f"targets: [{targets}]", (MONITORING / "prometheus.yml").read_text())
    assert count == 1
    (directory / "prometheus.yml").write_text(config)
    shutil.copy(MONITORING / "alerts.yml", directory)
    process = lab.client.popen(
        ["prometheus", f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/data"],
        stderr=subprocess.DEVNULL,
    )
    try:
        prometheus = Prometheus(lab)
        prometheus.wait_all_ok()
        yield prometheus
    finally:
        process.terminate()
        process.wait(30)
