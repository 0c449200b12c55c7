# SPDX-License-Identifier: GPL-2.0-or-later
"""All four agents, with TLS, on a real one-node cluster, with SELinux enforcing.

The tests run in order on one cluster without the RPM's policy module, and then on another with it. After each, the kernel
must have logged no denial. Without the module, that of `nnp_transition` is how a program stays in Pacemaker's domain.

They take about 25 minutes, and cover neither systemd, nor RHEL's own builds of the programs, nor traffic between nodes. A
plain Redis stands in for redis-gate, which a single server does not run. qemu 7.2 can store a wrong result if a `setcc`
instruction causes a page fault, so suspect that if a program behaves inexplicably in this machine only.
"""

import re

import pytest

from certificates import Authority
from documents import TOP
from guest import TIMEOUT, booted
from waits import until

MODULE = TOP / "rpm/redis_ha.cil"
NODE, VIP, CLIENT = "192.0.2.1", "192.0.2.10", "192.0.2.250"
GATE_PORT = 16379
TLS = "--tls --cacert /root/tls/ca.crt --cert /root/tls/redis.crt --key /root/tls/redis.key"
AS_CLIENT = "nsenter --net=/run/netns/client"
AS_SERVICE = "setsid --fork runcon system_u:system_r:cluster_t:s0"
HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
RESOURCES = ("redis", "sentinel", "haproxy", "floating-ip")
HELPERS = ("redis-watch", "sentinel-feed", "haproxy-watch", "vrrp-watch")

NETWORK = f"""
echo n1 >/proc/sys/kernel/hostname
echo {NODE} n1 >/etc/hosts
ip netns add client
ip link set lo up
ip link add eth0 up type veth peer name eth0 netns client
ip address add {NODE}/24 dev eth0
ip -n client link set eth0 up
ip -n client address add {CLIENT}/24 dev eth0
"""
COROSYNC_CONF = f"""totem {{
    version: 2
    cluster_name: redis
}}
quorum {{
    provider: corosync_votequorum
}}
nodelist {{
    node {{
        name: n1
        nodeid: 1
        ring0_addr: {NODE}
    }}
}}
"""
# A single server can have no synchronous mode, so a plain Redis listens on the gate's port.
MORE_SECTIONS = f"""
listen terminates-tls
    bind :6390 ssl crt /etc/redis-tls/redis.crt
    server gate {NODE}:{GATE_PORT}

defaults ready:readiness from common

defaults
    mode http
    timeout client 2s

frontend ready-port
    bind :::6382 v4v6
    http-request return status 200 if {{ nbsrv(ready) gt 0 }}
    http-request return status 503
"""


def wait(guest, command, why):
    until(lambda: guest.call(f"sleep 0.2; {command}")[0] == 0, why, TIMEOUT)


def ask(guest, port, command, options=TLS):
    """Returns the reply to a command that the client sends to the virtual IP."""
    password = "REDISCLI_AUTH=$(sed -n 's/^password //p' /etc/redis-ha/auth)" if options == TLS else ""
    return guest.call(f"{password} {AS_CLIENT} timeout 20 redis-cli -h {VIP} -p {port} {options} {command}")[1]


def by_hand(agent, resource):
    return f"OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE={resource} /usr/lib/ocf/resource.d/redis-ha/{agent}"


def failures(guest):
    return re.findall("<failure .*", guest.run("crm_mon --output-as=xml"))


def wait_for_write(guest, value):
    """Fails as soon as Pacemaker has recorded a failed action."""

    def is_written():
        assert failures(guest) == []
        return ask(guest, 6379, f"SET key {value}") == "OK"

    until(is_written, "a client writes through the virtual IP", TIMEOUT)


def domains(guest, program):
    return {label.split(":")[2] for label in guest.run(f"ps -o label= -C {program}").split()}


def pids(guest, program):
    return set(guest.call(f"pgrep -x {program}")[1].split())


def start_cluster(guest):
    guest.write("/etc/corosync/corosync.conf", COROSYNC_CONF)
    guest.run(f"{AS_SERVICE} corosync -f >/dev/null 2>&1")
    wait(guest, "corosync-quorumtool -l", "Corosync runs")
    guest.run(f"{AS_SERVICE} pacemakerd >/dev/null 2>&1")
    wait(guest, "crm_attribute --name dc-deadtime --update 2s", "Pacemaker runs")
    wait(guest, "crm_mon -1 | grep -q Online", "the node is online")


def set_up_redis(guest, certificates):
    for path in certificates:
        guest.write(f"/root/tls/{path.name}", path.read_text())
    guest.run(f"cd /root; redis-ha setup --profile standard --vrrp --address {VIP}/24 --tls tls >redis.sh")
    guest.run("sed -i '/ DEVICE /d' /root/redis.sh; crm_attribute --name stonith-enabled --update false")
    guest.run("cd /root; sh files/install.sh; sh redis.sh")


@pytest.fixture(scope="module", params=[None, MODULE], ids=["plain", "confined"])
def module(request):
    return request.param


@pytest.fixture(scope="module")
def machine(module, pytestconfig, tmp_path_factory):
    directory = tmp_path_factory.mktemp("guest")
    kernel, install_dir, policy = map(pytestconfig.getoption, ("--kernel", "--install-dir", "--policy"))
    assert policy, "--policy is required; see docs/dev/architecture.md"
    authority = Authority(directory)  # The machine's clock falls behind ours, so this must precede its start.
    certificates = authority.file, *authority.sign("redis")
    with booted(directory, kernel, install_dir, policy, module) as guest:
        guest.run(NETWORK)
        guest.take_denials()
        guest.run("echo 1 >/sys/fs/selinux/enforce")
        start_cluster(guest)
        set_up_redis(guest, certificates)
        yield guest


@pytest.fixture
def guest(machine, module):
    yield machine
    assert machine.run("cat /sys/fs/selinux/enforce") == "1"
    denials = machine.take_denials()
    print(*denials, sep="\n")
    assert [denial for denial in denials if module or "{ nnp_transition }" not in denial] == []


def test_all_agents_start_and_a_client_writes(guest):
    wait_for_write(guest, "first")
    assert ask(guest, 6381, "GET key") == "first"
    wait(
        guest,
        f"{AS_CLIENT} redis-cli -h {NODE} -p 26379 {TLS} PING 2>&1 | grep -q 'PONG\\|NOAUTH'",
        "Sentinel responds",
    )


def test_processes_run_in_the_documented_domains(guest, module):
    for program in ("pacemaker-execd", "redis-server", "redis-sentinel", *HELPERS):
        assert domains(guest, program) == {"cluster_t"}, program
    for program in ("haproxy", "keepalived"):
        assert domains(guest, program) == {f"{program}_t" if module else "cluster_t"}


def test_all_agents_monitor(guest):
    """The history has the first result of each recurring monitor, and any later failure."""
    guest.run("crm_resource --wait")
    history = guest.run("cibadmin --query --scope status")
    for resource in RESOURCES:
        assert re.search(rf'operation_key="{resource}_monitor_[1-9]\d*".* rc-code="[08]"', history), resource
    assert failures(guest) == []


def test_haproxy_is_reloaded_and_serves_tls_readiness_and_the_port_of_the_gate(guest):
    before = pids(guest, "haproxy")
    guest.run(f"redis-server --port {GATE_PORT} --protected-mode no --daemonize yes --dir /tmp --pidfile /tmp/gate.pid")
    guest.write(HAPROXY_CFG, guest.run(f"cat {HAPROXY_CFG}") + MORE_SECTIONS)
    guest.run("crm_resource -r haproxy -p reload_token -v 2; crm_resource --wait")
    assert pids(guest, "haproxy") & before, "the master was restarted"
    assert ask(guest, 6390, "CONFIG GET port", "--tls --insecure").split() == ["port", str(GATE_PORT)]
    request = f"exec 3<>/dev/tcp/{VIP}/6382; printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3"
    wait(guest, f'{AS_CLIENT} bash -c "{request}" | grep " 200 "', "/ready returns 200")
    guest.run("kill $(cat /tmp/gate.pid)")
    wait_for_write(guest, "reloaded")


def test_haproxy_applies_routes(guest):
    """Its backend loses the server when Redis stops, and gets it back after the next promotion."""
    has_route = (
        "grep -A 5 '^backend writes' /run/redis-ha/haproxy/haproxy/backends.cfg | grep 'server n1' | grep -v disabled"
    )
    before = pids(guest, "haproxy")
    guest.run(has_route)
    guest.run("crm_resource --meta -r redis-clone -p target-role -v Stopped; crm_resource --wait")
    wait(guest, f"! {has_route}", "the route is withdrawn")
    guest.run("crm_resource --meta -r redis-clone -d target-role")
    wait_for_write(guest, "routed")
    assert pids(guest, "haproxy") & before


@pytest.mark.parametrize("program", ["haproxy", "keepalived"])
def test_helper_daemon_restarts_its_program(guest, program):
    before, domain = pids(guest, program), domains(guest, program)
    guest.run(f"kill -KILL {' '.join(before)} || true")
    until(lambda: len(pids(guest, program) - before) == 2, f"{program} and its child run again", TIMEOUT)
    wait_for_write(guest, program)
    assert domains(guest, program) == domain


def test_keepalived_is_reloaded(guest):
    """vrrp-watch sends this signal when another node joins."""
    before = pids(guest, "keepalived")
    guest.run("pkill -HUP --oldest -x keepalived")
    wait(
        guest,
        "grep -c Reloading /run/redis-ha/vrrp/floating-ip/keepalived.log | grep -x 2",
        "both processes have reloaded",
    )
    wait_for_write(guest, "after-reload")
    assert pids(guest, "keepalived") == before


def test_check_and_backup(guest):
    _, output = guest.call("redis-ha check")
    assert "passed" in output and not re.search("tool-failed|check-failed", output), output
    guest.run("redis-ha backup /var/backups/redis")


def test_all_agents_stop(guest):
    guest.run("crm_standby --update on; crm_resource --wait")
    assert failures(guest) == []
    for program in ("redis-server", "redis-sentinel", "haproxy", "keepalived", *HELPERS):
        assert pids(guest, program) == set(), program
    assert VIP + "/" not in guest.run("ip address")


@pytest.mark.parametrize(
    "agent, parameter", [("redis", ""), ("sentinel", ""), ("haproxy", ""), ("vrrp", f"OCF_RESKEY_ip={VIP}")]
)
def test_silent_failure_points_to_the_audit_log(guest, agent, parameter):
    """Pacemaker shows only the first 128 bytes of an exit reason."""
    status, output = guest.call(f"OCF_RESKEY_binary=/usr/bin/false {parameter} {by_hand(agent, 'silent')} start")
    assert status != 0 and "audit log" in output.rpartition("ocf-exit-reason:")[2][:128], output


def test_pacemaker_starts_what_an_administrator_has_run(guest):
    """The programs were unconfined then, as with `pcs resource debug-start`, and have created all directories again."""
    guest.run("rm -r /run/redis-ha /run/haproxy")
    for agent in (by_hand("haproxy", "haproxy"), f"OCF_RESKEY_ip={VIP} {by_hand('vrrp', 'floating-ip')}"):
        guest.run(f"{agent} start; {agent} stop")
    guest.run("restorecon -R /run; crm_standby --delete")
    wait_for_write(guest, "again")
