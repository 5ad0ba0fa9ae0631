"""Fleets of real processes, with a folder as their store."""

import sys
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

import memoradb
from memoradb.cluster.local import LocalFleet
from memoradb.core.errors import DeadlineExceeded
from tests.campaigns import SOAK, SOAK_SEED
from tests.end_to_end.checkout import ROOT, run
from tests.ports import free_port
from tests.server.served import LONG


def test_the_demonstration_moves_databases_and_loses_nothing(tmp_path):
    shown = run(sys.executable, ROOT / "examples" / "gossip.py", cwd=tmp_path).stdout
    assert "(from " in shown and "0 are lost and 0 doubled" in shown


@pytest.mark.parametrize("seconds", [pytest.param(10, marks=SOAK)] if SOAK_SEED else [])
def test_a_long_query_moves_no_database(tmp_path, seconds):
    with LocalFleet(tmp_path, str(tmp_path / "store"), 3, port=free_port) as fleet, ThreadPoolExecutor() as threads:
        with memoradb.connect(fleet.servers[0].wire) as client:
            client.execute("CREATE DATABASE ada")
        owners = fleet.owners()
        other = next(server for server in fleet.servers if server is not owners["ada"])
        manifests = sorted((tmp_path / "store/databases/ada/manifests").iterdir())
        with memoradb.connect(other.wire, database="ada") as asking, memoradb.connect(other.wire) as watching:
            query = threads.submit(asking.execute, LONG, timeout_ms=seconds * 1_000)
            while wait([query], 0.2).not_done:
                assert watching.execute("SHOW SERVERS").column("state") == ["ok"] * 3
        assert isinstance(query.exception(), DeadlineExceeded) and fleet.owners() == owners
        assert sorted((tmp_path / "store/databases/ada/manifests").iterdir()) == manifests  # nobody claimed it
