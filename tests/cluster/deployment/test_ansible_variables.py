# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the role's checks of its variables on inventories as people type them. These tests need no lab."""

import os
import re
import runpy
import subprocess

import pytest

from documents import TOP

PLAYBOOK = """
- hosts: all
  gather_facts: false
  connection: local
  tasks:
    - ansible.builtin.import_role: {name: redis_ha, tasks_from: variables}
    - ansible.builtin.debug:
        msg: "{{ redis_ha_password | redis_ha_password_input }}"
"""

REFUSED = {
    "redis_ha_password: 0765432": "redis_ha_password is not a string. Put its value in quotes",
    "redis_ha_password: 98_76": "redis_ha_password is not a string",
    "redis_ha_password: no": "redis_ha_password is not a string",
    "redis_ha_password: #hunter2": "redis_ha_password is not a string",
    "redis_ha_password: [hunter2]": "redis_ha_password is not a string",
    "redis_ha_old_password: 1.50": "redis_ha_old_password is not a string",
    r'redis_ha_password: "hunter2\n"': "line break",
    r'redis_ha_password: "\ufeffhunter2"': "invisible character",
    f"redis_ha_password: {'hunter2' * 2500}": "longer than 16384 bytes",
    r'redis_ha_password: "hunter2\0a"': "contains NUL",
    "redis_ha_backup_schedule: 3:00": "redis_ha_backup_schedule is not a string",
    "redis_ha_voters: db3": "redis_ha_voters is not a list",
    "redis_ha_removed_nodes: db10": "redis_ha_removed_nodes is not a list",
    "redis_ha_replaced_nodes: [010]": "redis_ha_replaced_nodes has an item that is not a string",
}
ACCEPTED = {
    'redis_ha_password: "0765432"': "0765432",
    'redis_ha_password: "True"': "True",
    r'redis_ha_password: " a\r\nb"': " a\r\nb",
    """redis_ha_password: '["a"]'""": '["a"]',
    """redis_ha_password: 'password "é" '""": 'password "é" ',
    'redis_ha_password: !unsafe "a{{ b }}{#c#}"': "a{{ b }}{#c#}",
}
IN_VAULT = "0123 in a vault"


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """Runs the check once, with a host for each line. Returns the message of each host by its line."""
    home = tmp_path_factory.mktemp("variables")
    environment = {
        **os.environ,
        "HOME": str(home),
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_ROLES_PATH": str(TOP / "crm-examples/ansible/roles"),
        "ANSIBLE_VAULT_PASSWORD_FILE": "key",
    }

    def output_of(*command):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.run(command, cwd=home, env=environment, text=True, timeout=300, **options).stdout

    (home / "key").write_text("key")
    texts = {line: line for line in (*REFUSED, *ACCEPTED)}
    texts[IN_VAULT] = output_of("ansible-vault", "encrypt_string", "--name", "redis_ha_password", IN_VAULT)
    (home / "host_vars").mkdir()
    for number, text in enumerate(texts.values()):
        required = "redis_ha_vip: 192.0.2.10/24\nredis_ha_node_address: 192.0.2.11\nredis_ha_server: redis"
        (home / f"host_vars/h{number}.yml").write_text(f"{required}\n{text}\n")
    (home / "playbook.yml").write_text(PLAYBOOK)
    output = output_of("ansible-playbook", "-i", "".join(f"h{n}," for n in range(len(texts))), "playbook.yml")
    assert "hunter2" not in output
    messages = dict(re.findall(r'^(?:ok|fatal): \[h(\d+)\][^{\n]*\{[^}]*?"msg": "(.*)"', output, re.M))
    assert len(messages) == len(texts), output
    return {line: messages[str(number)] for number, line in enumerate(texts)}


@pytest.mark.parametrize("line", REFUSED, ids=lambda line: line[:40])
def test_a_value_that_may_not_be_as_typed_is_refused(results, line):
    assert REFUSED[line] in results[line]


@pytest.mark.parametrize("line, password", [*ACCEPTED.items(), (IN_VAULT, IN_VAULT)])
def test_a_password_is_passed_on_as_typed(results, line, password):
    assert results[line].startswith("requirepass ")
    assert bytes.fromhex("".join(re.findall(r"\\x(..)", results[line]))).decode() == password


DURABLE = ["appendonly yes"]


@pytest.mark.parametrize(
    "installed, wanted, lost",
    [
        (DURABLE, [], DURABLE),
        ([*DURABLE, "appendfsync always"], DURABLE, []),
        (DURABLE, [*DURABLE, 'hz 10\n AppendOnly "no"'], DURABLE),
        ([], ["appendonly no"], ["appendonly yes"]),
        (DURABLE, ["appendonly 'Yes'", "# appendonly no"], []),
        ([], ["maxmemory 1gb"], []),
        (["appendfsync everysec"], ["appendfsync everysec"], []),
        (["appendfsync everysec"], DURABLE, []),
    ],
)
def test_settings_that_take_durability_away_are_found(installed, wanted, lost):
    plugin = runpy.run_path(TOP / "crm-examples/ansible/roles/redis_ha/filter_plugins/durability.py")
    assert plugin["redis_ha_lost_durability"](wanted, installed) == lost
