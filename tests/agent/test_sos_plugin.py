# SPDX-License-Identifier: GPL-2.0-or-later
"""The sos plugin hides every secret, however it is spelled. test_package.py runs it in a real `sos report`."""

import re
import runpy

import pytest

import ocf

PLUGIN = ocf.INSTALLED / "usr/share/redis-ha-agents/redis_ha.py"
SECRET = "s3cr3t"

REDIS_LINES = r"""requirepass s3cr3t
  "RequirePass" "a s3cr3t"
"\x72equirepass" s3cr3t
masterauth s3cr3t
primaryauth s3cr3t
PRIMARYAUTH 'a s3cr3t'
# primaryauth s3cr3t
tls-key-file-pass s3cr3t
tls-client-key-file-pass s3cr3t
hash-seed s3cr3t
rename-command CONFIG s3cr3t
sentinel rename-command mymaster CONFIG s3cr3t
sentinel auth-pass mymaster s3cr3t
sentinel sentinel-pass s3cr3t
user app on >s3cr3t ~* +@all
user app on <s3cr3t
user app on ">a s3cr3t"
user app on >"a s3cr3t"
user app on >a'b s3cr3t'
loadmodule /usr/lib/search.so OSS_GLOBAL_PASSWORD s3cr3t
ldap.search_bind_passwd s3cr3t
password a s3cr3t
replication_password s3cr3t
sentinel_password s3cr3t
>>> 'requirpass s3cr3t'
1:S 02 Jan 2027 # Unable to AUTH to MASTER: -ERR unknown command 'AUTH', with args beginning with: 's3cr3t'
argv[3]: '"s3cr3t"'
# See redis://app:s3cr3t@192.0.2.10""".splitlines()
HAPROXY_LINES = r"""tcp-check send AUTH\ s3cr3t\r\n
stats auth admin:s3cr3t
user admin insecure-password s3cr3t
presetenv REDIS s3cr3t
set-var proc.password str(s3cr3t)
set-var-fmt proc.password s3cr3t
http-check send hdr Authorization "Basic s3cr3t"
cluster-secret s3cr3t""".splitlines()


def hide(kind, text):
    pytest.importorskip("sos")
    plugin = runpy.run_path(str(PLUGIN))
    for expression in plugin[kind]:
        text = re.sub(expression, plugin["HIDDEN"], text)
    return text


@pytest.mark.parametrize(
    "kind, line",
    [*(("REDIS_SECRETS", line) for line in REDIS_LINES), *(("HAPROXY_SECRETS", line) for line in HAPROXY_LINES)],
)
def test_secret_is_hidden(kind, line):
    text = hide(kind, f"before\n{line}\nafter\n")
    assert SECRET not in text and text.startswith("before\n") and text.endswith("\nafter\n")


@pytest.mark.parametrize(
    "kind, line",
    [
        ("REDIS_SECRETS", "primaryuser replica"),
        ("REDIS_SECRETS", "1:S 02 Jan 2027 * MASTER <-> REPLICA sync started"),
        ("REDIS_SECRETS", "1:S 02 Jan 2027 # -WRONGPASS invalid username-password pair or user is disabled."),
        ("HAPROXY_SECRETS", "set-var proc.password str(password),map(/etc/redis-ha/auth)"),
    ],
)
def test_other_text_is_kept(kind, line):
    assert hide(kind, line) == line
