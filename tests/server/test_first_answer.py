"""A new client waits for a server to answer."""

import socket

import pytest

import memoradb
from memoradb.core.errors import ProtocolError
from tests.ports import free_port
from tests.server.several_databases import several


@pytest.mark.parametrize("addresses", [1, 2])
def test_a_client_retries_until_a_server_answers(tmp_path, monkeypatch, addresses):
    refusals, create_connection = [], socket.create_connection

    def refusing(*arguments, **options):
        if refusals:
            raise refusals.pop()
        return create_connection(*arguments, **options)

    monkeypatch.setattr(socket, "create_connection", refusing)
    with several(tmp_path, "ada") as served:
        for url in (served.wire_url, served.http_url):
            refusals += [ConnectionRefusedError()] * 4
            with memoradb.connect([url] * addresses, database="ada", retry_seconds=30) as ada:
                assert ada.execute("RETURN 1").value() == 1


def test_after_its_time_the_error_is_retryable():
    with pytest.raises(ProtocolError, match="No member answers") as failed:
        memoradb.connect([f"memoradb://127.0.0.1:{free_port()}" for _ in range(2)], retry_seconds=0.1)
    assert failed.value.retryable and "Transient" in failed.value.code
