"""The ways in which a program can reach a database, for tests that must hold for all of them."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import pytest

import memoradb
from tests.server.served import serve
from tests.sharing.elsewhere import AnotherProcess

MODES = ("held", "joined", "wire", "http")
EACH_MODE = pytest.mark.parametrize("mode", MODES)


@contextmanager
def reaching(mode, folder):
    """Yield a function that returns a new handle or client of one database. It takes their common settings."""
    store = str(folder / "store")
    if mode == "held":
        yield partial(memoradb.open, store)
        return
    with serve(path=store) as served:
        if mode == "joined":
            yield partial(AnotherProcess().open, store)
        else:
            yield partial(memoradb.connect, getattr(served, f"{mode}_url"))


def in_another_thread(call, *arguments):
    """Return the result of a call that another thread makes, as a rival does."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(call, *arguments).result()


def connection_of(client):
    """Return the connection that a client uses next."""
    return client.backend.pool.idle[-1]
