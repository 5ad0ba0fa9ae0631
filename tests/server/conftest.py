"""One server for the tests of a module, where they do not need one of their own."""

from collections.abc import Iterator

import pytest

from tests.server.served import Served, serve


@pytest.fixture(scope="module")
def served() -> Iterator[Served]:
    with serve() as found:
        yield found
