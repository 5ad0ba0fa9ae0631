"""The owner's token goes only to the server that it belongs to."""

import socket
import subprocess
import sys

import pytest

from memoradb.core.errors import ConfigurationError, ProtocolError
from memoradb.server.access.owner_token import ensure_token, token_path
from memoradb.server.client import own_servers
from memoradb.server.client.connections import dial
from memoradb.server.client.own_servers import Listing, OwnerTokens


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE", "LOCALAPPDATA"):
        monkeypatch.setenv(name, str(tmp_path / "home"))


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


@pytest.fixture
def port(listener):
    return listener.getsockname()[1]


@pytest.fixture
def listed(tmp_path):
    """Return a function that lists a port for the token of a new directory, and returns the listing and the token."""
    listings = []

    def list_port(port):
        (folder := tmp_path / str(len(listings))).mkdir()
        listings.append(listing := Listing("127.0.0.1", [port]))
        token = ensure_token(str(folder))
        assert listing.publish([port], token_path(str(folder)))
        return listing, token

    yield list_port
    for listing in listings:
        listing.close()


def token_for(port, host="127.0.0.1", reach=dial, seconds=30):
    tokens = OwnerTokens(reach)
    with tokens.dial(host, port, seconds) as connection:
        return tokens.of(connection)


def test_each_of_two_servers_gets_its_own_and_another_program_none(port, listed):
    with socket.create_server(("127.0.0.1", 0)) as second, socket.create_server(("127.0.0.1", 0)) as foreign:
        other = second.getsockname()[1]
        tokens = [listed(port)[1], listed(other)[1], None]
        assert [token_for(one) for one in (port, other, foreign.getsockname()[1])] == tokens
        assert token_for(port, "localhost") == tokens[0] != tokens[1]


@pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address")
def test_the_same_port_at_another_address_gets_none(port, listed):
    listed(port)
    with socket.create_server(("127.0.0.2", port)):
        assert token_for(port, "127.0.0.2") is None
        assert token_for(port, "localhost", lambda _, *rest: dial("127.0.0.2", *rest)) is None


def test_a_program_that_takes_the_port_of_a_killed_server_gets_none(port, tmp_path):
    ensure_token(str(tmp_path))
    code = f"""import os; from memoradb.server.client.own_servers import Listing
assert Listing("127.0.0.1", [{port}]).publish([{port}], {token_path(str(tmp_path))!r}); os._exit(0)"""
    subprocess.run([sys.executable, "-c", code], check=True)
    assert token_for(port) is None


def test_a_server_that_ends_during_the_dial_is_not_taken_to_be_there(port, listed):
    listing, _ = listed(port)

    def reach(*arguments):
        listing.close()
        return dial(*arguments)

    assert token_for(port, reach=reach) is None


def test_a_connection_from_before_the_servers_start_is_made_again(port, listed):
    connections, tokens = [], []

    def reach(*arguments):
        connections.append(dial(*arguments))
        if not tokens:
            tokens.append(listed(port)[1])
        return connections[-1]

    assert token_for(port, reach=reach) == tokens[0] and len(connections) == 2


def test_a_server_that_is_starting_or_stopping_is_waited_for(port, listed):
    listed(port)[0].withdraw()
    with pytest.raises(ProtocolError, match="still starting"):
        token_for(port, seconds=0.1)


def test_a_server_on_another_machine_with_the_same_home_is_not_this_one(port, listed, monkeypatch):
    listed(port)
    monkeypatch.setattr(own_servers, "_network", lambda: "elsewhere")
    assert token_for(port) is None


def test_a_missing_token_file_is_named(port, listed, tmp_path):
    listed(port)
    (tmp_path / "0" / ".owner-token").unlink()
    with pytest.raises(ConfigurationError, match=r"owner-token cannot be read"):
        token_for(port)


def test_without_a_home_the_server_goes_on_and_says_so(port, tmp_path, caplog):
    (tmp_path / "home").write_text("no folder")
    assert not Listing("127.0.0.1", [port]).publish([port], "token")
    assert "--token-file" in caplog.text and token_for(port) is None
