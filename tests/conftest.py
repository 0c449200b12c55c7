# SPDX-License-Identifier: GPL-2.0-or-later
"""Settings for all test suites.

SIGTERM aborts a run like Ctrl-C does, including all teardown. By default, pytest would continue
with the next test.
"""

import signal


def pytest_configure(config):
    config.addinivalue_line("markers", "gate: run by `quickstart test`; the other tests need `quickstart test --all`")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
