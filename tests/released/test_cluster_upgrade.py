"""Real members of the last release are upgraded one at a time, under writes of long, indexed values."""

import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

import memoradb
from memoradb.cluster.local import LocalCluster, wait_for
from memoradb.storage.disk.derived import is_derived
from memoradb.storage.opening.check import check
from tests.campaigns import SOAK, SOAK_SEED
from tests.cli.command import memoradb as command
from tests.ports import free_port
from tests.released.running import LAST_RELEASE, release_environment
from tests.storage import documents

pytestmark = [SOAK, pytest.mark.skipif(not SOAK_SEED, reason="starts nine servers, so only `make soak` runs it")]

UNFINALIZED_FORMAT = 6
"""The cluster begins in the format before the latest, so that finalizing changes its checkpoints."""
COUNT = 1_200
"""Enough for stored index segments, and for several files of texts."""


def connected(*members):
    return memoradb.connect([member.wire for member in members], read="linearizable", retry_seconds=120)


@contextmanager
def writing(cluster, model, choice):
    """Create, update and delete documents in the cluster and in the model, until the block ends."""
    ended = threading.Event()

    def write():
        with connected(*cluster.members) as db:
            while not ended.wait(0.1):
                row = documents.document(choice.randrange(2 * COUNT), choice)
                db.execute(documents.UPDATE if row["id"] in model else documents.CREATE, {"rows": [row]})
                model[row["id"]] = row
                db.execute("MATCH (n:Doc {id: $id}) DETACH DELETE n", {"id": model.pop(min(model))["id"]})

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            ended.set()
        writer.result()


def assert_whole(member, model):
    with connected(member) as db:

        def run(text, parameters):
            return db.execute(text, parameters).rows

        assert documents.read(run) == model
        documents.assert_indexes_agree_with_scans(run)


def test_a_cluster_upgrades_under_writes_and_can_go_back_until_it_is_finalized(tmp_path, monkeypatch):
    old = {"PYTHONPATH": release_environment(LAST_RELEASE)["PYTHONPATH"]}
    new = {"PYTHONPATH": str(Path(memoradb.__file__).parents[1])}

    def init_with_the_release(data, peer, format):
        program = f"from memoradb.cluster.management.bootstrap import init; init({data!r}, {peer!r}, format={format})"
        subprocess.run([sys.executable, "-c", program], env=release_environment(LAST_RELEASE), check=True)

    def restart(member, release):
        member.stop()
        member.options = [option for option in member.options if not option.startswith("--cluster-format")]
        member.environment |= release
        cluster.settle()

    def checkpoint_has_indexes(member):
        with connected(member) as db:
            db.execute("CALL db.checkpoint()")
        return any(is_derived(file.as_posix()) for file in member.data.glob("*/*"))

    monkeypatch.setattr("memoradb.cluster.local.init", init_with_the_release)
    choice = random.Random(0)
    model = {id: documents.document(id, choice, (20, 3_000)) for id in range(COUNT)}
    with LocalCluster(tmp_path, port=free_port, format=UNFINALIZED_FORMAT, environment=old) as cluster:
        with connected(*cluster.members) as db:
            db.execute(documents.CREATE, {"rows": list(model.values())})
            for statement in documents.INDEXES.values():
                db.execute(statement)
        with writing(cluster, model, choice):
            for member in cluster.members:
                restart(member, new)
            assert not checkpoint_has_indexes(cluster[1])
            restart(cluster[1], old)
        assert_whole(cluster[1], model)
        with writing(cluster, model, choice):
            restart(cluster[1], new)
            wait_for(lambda: command("cluster", "finalize", "--data", str(cluster[1].data)).exit_code == 0)
            wait_for(lambda: checkpoint_has_indexes(cluster[2]))
            cluster[2].kill()
            cluster.settle()
        assert_whole(cluster[2], model)
        assert command("cluster", "verify", "--data", str(cluster[1].data)).exit_code == 0
    assert check(str(cluster[2].data), latest=True).problems == []
