"""Routing tables, bookmarks among servers, and what drivers run again. ``test_failover`` has real processes."""

from concurrent.futures import ThreadPoolExecutor

import neo4j
import pytest

from memoradb.core import errors
from memoradb.server.bolt.answers import code_of
from memoradb.server.config import ServerConfig
from memoradb.server.running.attempts import COMMITTED, in_doubt, lost_transaction
from tests.server.certificates import certify
from tests.server.fleet.servers import Servers
from tests.server.served import LONG, serve
from tests.waiting import eventually


def table(url, database=None, **options):
    """Return the ports of the routers and of the writers, as a new driver learns them."""
    with neo4j.GraphDatabase.driver(url.replace("bolt", "neo4j"), database=database, **options) as driver:
        driver.verify_connectivity()
        (found,) = (one for one in driver._pool.routing_tables.values() if one.routers and one.writers)
        assert set(found.readers) == set(found.writers)
        return {address.port for address in found.routers}, {address.port for address in found.writers}


@pytest.mark.parametrize(
    ("settings", "peer", "address"),
    [
        ({}, "127.0.0.1:1", "127.0.0.1:7"),
        ({}, "db1:1", ""),
        ({"host": "0.0.0.0"}, "db1:1", "db1:7"),
        ({"host": "::"}, "[fd00::1]:1", "[fd00::1]:7"),
        ({"host": "fd00::2"}, "db1:1", "[fd00::2]:7"),
        ({"bolt_advertise": "db.example:8"}, "db1:1", "db.example:8"),
        ({"bolt_advertise": "db.example:8", "bolt_port": 0}, "db1:1", ""),
    ],
)
def test_a_server_announces_only_an_address_that_clients_can_reach(settings, peer, address):
    assert ServerConfig(**{"bolt_port": 7, **settings}).bolt_address(peer) == address


@pytest.mark.parametrize("address", ["", "db1", "db1:0", "db1:65536", "bolt://db1:1", "::1:1", "x" * 200 + ":1"])
def test_a_malformed_address_is_refused(address):
    with pytest.raises(errors.ConfigurationError, match="HOST:PORT"):
        ServerConfig(bolt_advertise=address).check()


def test_the_advertised_address_replaces_the_dialled_one():
    with serve(bolt=True) as other, serve(bolt=True, bolt_advertise=f"127.0.0.1:{other.config.bolt_port}") as served:
        assert table(served.bolt_url) == table(other.bolt_url) == ({other.config.bolt_port},) * 2


def test_a_fleet_names_the_servers_with_a_port_and_spares_the_owner(tmp_path):
    with Servers(tmp_path) as fleet:
        fleet.start("127.0.0.1:1", "127.0.0.1:2").start("127.0.0.1:3", bolt=False)
        (first, second, third), (one, two, _) = fleet.served, fleet.served.values()
        near, far, both = {one.config.bolt_port}, {two.config.bolt_port}, {one.config.bolt_port, two.config.bolt_port}
        assert table(one.bolt_url, name := fleet.create(first)) == (both, far)
        assert table(one.bolt_url, fleet.create(third)) == (both, both)
        fleet.on_loop(second, lambda: fleet.members[second].set_draining(True))
        assert table(two.bolt_url, name) == (near, near)


def test_a_driver_follows_the_table_over_tls_when_its_server_stops(tmp_path):
    tls = certify(tmp_path / "tls")
    with Servers(tmp_path, **tls) as fleet:
        first, _ = fleet.start("127.0.0.1:1", "127.0.0.1:2").served
        url, trust = f"neo4j://127.0.0.1:{fleet.served[first].config.bolt_port}", tls["tls_certificate"]
        with neo4j.GraphDatabase.driver(
            url, encrypted=True, trusted_certificates=neo4j.TrustCustomCAs(trust), initial_retry_delay=0.01
        ) as driver:
            driver.execute_query("CREATE DATABASE neo4j", database_="system")
            driver.execute_query("CREATE ()")
            fleet.stop(first)
            assert driver.execute_query("MATCH (n) RETURN count(n)").records[0][0] == 1


def test_a_bookmark_holds_at_an_owner_that_does_not_know_of_its_successor(tmp_path):
    with Servers(tmp_path) as fleet:
        name, other = fleet.start("a", "b").create("b"), fleet.create("b")
        for server in "ab":
            fleet.on_loop(server, lambda server=server: fleet.members[server].update([]))
        with (
            neo4j.GraphDatabase.driver(fleet.served["a"].bolt_url) as successor,
            neo4j.GraphDatabase.driver(fleet.served["b"].bolt_url) as former,
        ):
            successor.execute_query("CREATE ()", database_=name)
            bookmarks = successor.execute_query_bookmark_manager
            for database, nodes in ((name, 1), (other, 0)):
                with former.session(database=database, bookmark_manager=bookmarks, default_access_mode="READ") as one:
                    assert one.run("MATCH (n) RETURN count(n)").value() == [nodes]


def test_a_stopping_server_refuses_a_commit_instead_of_hanging_up():
    def commit():
        eventually(lambda: served.server.endpoint.is_stopped)
        with pytest.raises(neo4j.exceptions.DatabaseUnavailable):
            transaction.commit()

    with ThreadPoolExecutor() as threads, serve(bolt=True, grace_seconds=60) as served:
        driver = neo4j.GraphDatabase.driver(served.bolt_url)
        (transaction := (session := driver.session()).begin_transaction()).run("CREATE ()").consume()
        refused = threads.submit(commit)
    with driver, session:
        refused.result()


def test_a_transaction_that_a_stop_cancels_may_run_again():
    with ThreadPoolExecutor() as threads, serve(bolt=True, grace_seconds=0) as served:
        driver = neo4j.GraphDatabase.driver(served.bolt_url)
        long = threads.submit((session := driver.session()).begin_transaction().run, LONG)
        eventually(lambda: served.running)
    with driver, session:
        assert isinstance(long.exception(), neo4j.exceptions.TransientError)


@pytest.mark.parametrize(
    ("error", "is_safe"),
    [
        (errors.NotLeader(""), True),
        (errors.ProposalDropped(""), True),
        (errors.DatabaseClosed(""), True),
        (errors.ConnectionLost(""), True),
        (errors.TargetUnavailable(""), True),
        (lost_transaction(), True),
        (in_doubt(""), False),
        (errors.ConnectionLost("", detail=COMMITTED), False),
        (errors.Cancelled(""), False),
    ],
)
def test_drivers_run_again_exactly_what_had_no_effect(error, is_safe):
    # Without routing, the JavaScript driver goes by the class of the code alone.
    assert code_of(error).startswith("Neo.TransientError.") == is_safe
    assert neo4j.exceptions.Neo4jError._hydrate_neo4j(code=code_of(error, True)).is_retryable() == is_safe
