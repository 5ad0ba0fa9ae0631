"""Bolt 4 has its own forms of elements and datetimes."""

from contextlib import closing

import neo4j
import pytest

from memoradb.server.bolt import framing
from memoradb.server.bolt.unpacking import unpack
from tests.server.bolt.raw_client import PULL, RECORD, SUCCESS, Client, message, run
from tests.server.served import serve


@pytest.fixture(scope="module")
def served():
    with serve(bolt=True) as served:
        served.database.execute("UNWIND range(1, 20) AS i CREATE (:A {i: i})-[:R {i: i}]->(:B)")
        yield served


@pytest.mark.parametrize("version", [(4, 2), (4, 4)], ids=["local time", "utc"])
def test_values_travel_both_ways(served, version, monkeypatch):
    monkeypatch.setattr(framing, "VERSIONS", (version,))
    with neo4j.GraphDatabase.driver(served.bolt_url) as driver, driver.session() as session:
        for node, edge, path in session.run("MATCH p = (a)-[r]->() RETURN a, r, p"):
            assert node.element_id.isdigit() and edge.start_node == node == path.start_node and edge["i"] == node["i"]
        for text in ("2024-07-01T12:00+02:00", "2024-07-01T12:00[Europe/Berlin]"):
            (moment,) = session.run("RETURN datetime($text)", text=text).value()
            assert moment.hour == 12
            assert session.run("RETURN $moment = datetime($text)", moment=moment, text=text).value() == [True]


def test_the_handshake_of_rusts_driver_has_two_proposals_too_many(served):
    with closing(
        Client(served, framing.MAGIC + bytes.fromhex("00000404 00000304 00000104 00000004") + bytes(8))
    ) as rust:
        assert rust.file.read(4) == bytes([0, 0, 4, 4])
        rust.send(message(0x01, {"scheme": "none", "patch_bolt": ["utc"]}), run("RETURN 1"), PULL)
        assert unpack(rust.receive())[1][0]["patch_bolt"] == ["utc"]
        assert rust.tags(2) == [SUCCESS, RECORD]
        assert unpack(rust.receive())[1][0]["has_more"] is False
