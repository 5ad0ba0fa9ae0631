"""The wire client's single socket, and cancelling a statement on it."""

from itertools import count
from typing import Any

import numpy as np
import pytest

import memoradb
from memoradb.server.client import WireClient, wire_client
from memoradb.server.formats import messages
from memoradb.server.wire import listener
from tests.backends import connection_of
from tests.interrupts import interrupted
from tests.server.served import LONG, Served
from tests.waiting import eventually


def test_ctrl_c_cancels_the_statement_and_keeps_the_connection(served: Served, monkeypatch: pytest.MonkeyPatch) -> None:
    with memoradb.connect(served.wire_url) as client:
        assert isinstance(client, WireClient)
        receive = connection_of(client)._receive

        def ctrl_c() -> Any:
            eventually(lambda: served.running == 1)
            raise KeyboardInterrupt

        monkeypatch.setattr(connection_of(client), "_receive", ctrl_c)
        with pytest.raises(KeyboardInterrupt):
            client.execute(LONG)
        monkeypatch.setattr(connection_of(client), "_receive", receive)
        assert client.execute("RETURN 5").value() == 5
    eventually(lambda: served.running == 0)


def test_after_ctrl_c_anywhere_the_next_statement_gets_its_own_answer(served: Served) -> None:
    with memoradb.connect(served.wire_url, timeout=10) as client:
        for point in count():
            if not interrupted(lambda: client.execute("RETURN range(1, 3)"), point):
                break
            assert client.execute("RETURN $n", {"n": point}).value() == point
        assert point > 50


def test_ctrl_c_leaves_no_transaction_open_that_was_beginning(served: Served, monkeypatch: pytest.MonkeyPatch) -> None:
    with memoradb.connect(served.wire_url) as client:

        def ctrl_c() -> Any:
            eventually(served.database.storage.transactions.list_open)
            raise KeyboardInterrupt

        with monkeypatch.context() as patch:
            patch.setattr(connection_of(client), "_receive", ctrl_c)
            with pytest.raises(KeyboardInterrupt):
                client.begin()
        assert client.execute("RETURN 5").value() == 5
        eventually(lambda: not served.database.storage.transactions.list_open())


@pytest.mark.parametrize("old", [None, "client", "server"])
def test_float_lists_are_packed_only_for_a_peer_that_reads_them(
    served: Served, monkeypatch: pytest.MonkeyPatch, old: str | None
) -> None:
    if old == "client":
        monkeypatch.setattr(wire_client, "Hello", lambda *fields, **newer: messages.Hello(*fields))
    if old == "server":
        monkeypatch.setattr(listener, "Welcome", lambda name, **newer: messages.Welcome(name))
    sizes, decode = [], messages.decode
    monkeypatch.setattr(messages, "decode", lambda data, **how: sizes.append(len(data)) or decode(data, **how))
    given = np.linspace(0, 1, 100, dtype=np.float32)
    with memoradb.connect(served.wire_url) as client:
        assert client.execute("RETURN $e + [0.1]", {"e": given}).value() == [*given.tolist(), 0.1]
        assert sizes == {None: [402, 810], "client": [402], "server": [810]}[old]
        for long in ([0.5] * 20_000, [given.tolist()] * 300):
            assert client.execute("RETURN $long", {"long": long}).value() == long
