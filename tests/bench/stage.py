# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides a healthy system for each run. The lab is reused unless it fails to recover."""

from cluster.helpers.example import own_backends_config
from lab import LabError

from .infrastructure import Infrastructure


class Stage:
    """The lab of one system under one condition."""

    def __init__(self, kind, install_dir, condition, evidence, log, infrastructure=Infrastructure()):
        self.kind, self.install_dir, self.condition = kind, install_dir, condition
        self.infrastructure, self.evidence, self.log = infrastructure, evidence, log
        self.lab = self.system = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ready(self):
        """Returns the healthy system, with the virtual IP on a node other than the primary's."""
        if self.system:
            self._restore()
        if not self.system:
            self._open()
        self.system.prepare()
        self.lab.set_fencing(self.infrastructure.fence_delay, self.infrastructure.fence_fails)
        return self.system

    def _restore(self):
        try:
            self.system.restore()
        except LabError as failure:
            self.log(f"{self.kind.title} did not recover; starting a new lab: {failure}")
            self.close()

    def _open(self):
        self.lab = self.kind.new_lab(self.install_dir, self.evidence, self.infrastructure)
        self.lab.up()
        self.condition.prepare(self.lab)
        system = self.kind(self.lab, self.lab.state_dir.path / "bench")
        config = system.directory / "haproxy.cfg"
        config.write_text(self.condition.haproxy_cfg(config.read_text(), own_backends_config(self.lab)))
        system.deploy()
        system.keep_fenced_nodes_off()
        self.system = system

    def close(self):
        self.system = None
        if self.lab:
            self.lab.down()
