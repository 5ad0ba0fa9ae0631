"""A client that is used before a fork has a connection of its own in the child."""

from __future__ import annotations

from memoradb.server.client import HttpClient, WireClient
from tests.sharing.forking import forked, leaves_the_transaction_to_its_parent
from tests.sharing.forking import pytestmark as pytestmark


def test_parent_and_child_each_get_their_own_answers(client: HttpClient | WireClient) -> None:
    def ask(number: int) -> None:
        assert client.execute("RETURN $n", {"n": number}).value() == number

    ask(1)
    for number in (2, 3):
        with forked(lambda: (ask(4), client.close())):
            ask(number)
    ask(5)


def test_an_open_transaction_stays_with_the_parent(client: HttpClient | WireClient) -> None:
    client.execute("MATCH (n) DELETE n")
    leaves_the_transaction_to_its_parent(client)
