# SPDX-License-Identifier: GPL-2.0-or-later
"""The documentation site, as `tests/prepare make plain site` builds it."""

import pytest

from documents import TOP


@pytest.fixture(scope="session")
def site():
    directory = TOP / "build/plain/site"
    assert (directory / "index.html").exists(), "run `tests/prepare make plain site`"
    return directory
