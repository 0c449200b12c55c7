# SPDX-License-Identifier: GPL-2.0-or-later
"""The configuration in docs/security.md."""

import re

from documents import TOP

DOCUMENT = (TOP / "docs/security.md").read_text()
ACL_LINES = re.search(r"^```\n(user ha .*?)^```$", DOCUMENT, re.M | re.S)[1]
HAPROXY_EDIT = re.search(r"replace `(.*?)` with `(.*?)`", DOCUMENT).groups()
AUTH = "/etc/redis-ha/auth-of-redis"


def user_line(name):
    """Returns the line that defines a user."""
    return re.search(rf"^user {name} on .*", DOCUMENT, re.M)[0]
