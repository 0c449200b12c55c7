# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks each agent against ocf-tester, against the meta-data schema of pcs, and against the parameters that
existing clusters use."""

import os
import subprocess
import xml.etree.ElementTree as ElementTree

import pytest

import ocf

DATA = "usr/share/redis-ha-agents"
RNG = "/usr/share/pcs/data/ocf-1.1.rng"
# The default of each parameter, or None if it has no fixed one. Changing these affects existing clusters.
PARAMETERS = {
    "redis": {
        "binary": None,
        "config": None,
        "user": None,
        "port": None,
        "address": None,
        "auth_file": None,
        "down_after": "2000",
        "max_lag": "0",
        "early_promotion": "true",
        "synchronous": "false",
        "gate_only": "false",
        "gate_port": None,
        "sandbox": "true",
        "tls": None,
        "tls_ca_file": None,
        "tls_cert_file": None,
        "tls_key_file": None,
        "node_down_after": "0",
        "startup_wait": "0",
        "upstream": None,
        "upstream_auth_file": None,
    },
    "sentinel": {
        "binary": None,
        "user": None,
        "redis": None,
        "port": "26379",
        "master_name": "mymaster",
        "quorum": "2",
        "down_after": "1000",
        "config": None,
        "auth_file": None,
        "address": None,
    },
    "haproxy": {
        "binary": None,
        "user": None,
        "config": "/etc/haproxy/haproxy.cfg",
        "extra_config": None,
        "environment": None,
        "backend": None,
        "drain_timeout": "10",
        "max_old_workers": "8",
        "reload_token": None,
    },
    "vrrp": dict.fromkeys(["ip", "cidr_netmask", "nic", "router_id", "haproxy", "binary"]),
}
RELOADABLE = {
    "redis": {
        "down_after",
        "node_down_after",
        "startup_wait",
        "max_lag",
        "early_promotion",
        "synchronous",
        "gate_only",
        "upstream",
        "upstream_auth_file",
    },
    "sentinel": {"down_after"},
    "haproxy": {"drain_timeout", "max_old_workers", "reload_token"},
    "vrrp": set(),
}
UNIQUE = {"redis": {"config", "port"}, "sentinel": {"port"}, "haproxy": {"config"}, "vrrp": {"ip"}}


def output(*arguments, **options):
    """Runs a program, asserts that it succeeds, and returns its output."""
    done = subprocess.run(arguments, text=True, capture_output=True, timeout=60, **options)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture(params=PARAMETERS)
def name(request):
    return request.param


@pytest.fixture
def text(name):
    return output(ocf.agent_path(name), "meta-data", env={})


@pytest.mark.gate
def test_agent_does_not_link_pacemaker_libraries(name):
    """They would add 5 ms to every action."""
    linked = output("readelf", "--dynamic", ocf.agent_path(name))
    assert "libc.so" in linked and "libcrm" not in linked and "libxml2" not in linked


@pytest.mark.gate
def test_agent_does_not_link_the_libraries_of_the_daemons(name):
    linked = output("readelf", "--dynamic", ocf.agent_path(name))
    assert "libevent" not in linked and "libqb" not in linked


@pytest.mark.gate
def test_meta_data_matches_the_schema_of_pcs(text, directory):
    (directory / "meta.xml").write_text(text)
    output("xmllint", "--noout", "--relaxng", RNG, directory / "meta.xml")


@pytest.mark.gate
def test_parameters(name, text):
    found = {each.get("name"): each for each in ElementTree.fromstring(text).iter("parameter")}
    defaults = {key: each.find("content").get("default") for key, each in found.items()}
    assert defaults == {key: default or defaults.get(key) for key, default in PARAMETERS[name].items()}
    assert {key for key, each in found.items() if each.get("reloadable") == "1"} == RELOADABLE[name]
    assert {key for key, each in found.items() if each.get("unique-group")} == UNIQUE[name]


@pytest.mark.gate
def test_actions(name, text, agent):
    """Every advertised action is implemented, and recurring monitors have distinct intervals."""
    found = list(ElementTree.fromstring(text).iter("action"))
    monitors = [action.get("interval") for action in found if action.get("name") == "monitor"]
    assert len(monitors) == len(set(monitors)) >= (1 if name == "vrrp" else 2)
    one = agent(name, binary="/nowhere/server")  # No server on this machine must be adopted.
    for action in {action.get("name") for action in found} - {"start", "promote", "stop"}:
        assert one(action).code != ocf.ERR_UNIMPLEMENTED, action


def test_root_runs_no_program_of_another_user(agent, directory):
    program = directory / "program"
    program.write_text(f"#!/bin/sh\ntouch {directory}/ran\n")
    program.chmod(0o755)
    os.chown(program, 65534, 65534)
    one = agent("haproxy", binary=program)
    for action in "validate-all", "start":
        assert "binary:" in one.must(action, ocf.ERR_PERM).reason
    one.must("monitor", ocf.NOT_RUNNING)
    one.must("stop")
    assert not (directory / "ran").exists()


def run_ocf_tester(resource, directory):
    options = [word for key, value in resource.agent.params.items() for word in ("-o", f"{key}={value}")]
    # The DTD is not installed at the path that the meta-data refers to.
    catalog = directory / "catalog.xml"
    catalog.write_text(
        f"""<catalog xmlns="urn:oasis:names:tc:entity:xmlns:xml:catalog"><rewriteSystem
        systemIdStartString="/usr/share/redis-ha-agents/" rewritePrefix="{(ocf.INSTALLED / DATA).resolve().as_uri()}/"/></catalog>"""
    )
    report = output(
        *resource.agent.inside,
        "ocf-tester",
        "-n",
        resource.agent.instance,
        *options,
        ocf.open_copy(resource.agent.name, directory),
        env={**os.environ, "XML_CATALOG_FILES": str(catalog)},
    )
    assert "passed all tests" in report, report


@pytest.mark.gate
def test_ocf_tester_passes(name, directory, request):
    resource = request.getfixturevalue("proxy" if name == "haproxy" else name)
    run_ocf_tester(resource() if name == "redis" else resource, directory)


@pytest.mark.gate
def test_the_example_haproxy_cfg_passes_without_a_cluster(proxy, directory):
    """The file names backends that only the agent can supply, and there is no route for them."""
    proxy.write_example()
    proxy.agent.must("validate-all")
    assert not (proxy.agent.run_dir / "backends.cfg").exists()
    run_ocf_tester(proxy, directory)
