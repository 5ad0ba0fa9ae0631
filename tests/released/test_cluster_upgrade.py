"""Real members of the last release are upgraded one at a time under writes, and those of an earlier one are refused."""

import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import memoradb
from memoradb.cluster.local import LocalCluster, wait_for
from memoradb.consensus.raft.messages import FORMAT, OLDEST_FORMAT
from memoradb.storage.opening.check import check
from tests import campaigns
from tests.cli.command import memoradb as command
from tests.ports import free_port
from tests.released.running import LAST_RELEASE, RELEASE_0_8, release_environment
from tests.storage import documents

COUNT = campaigns.count(sample=100, soak=1_200)
"""In the soak, enough for stored index segments, and for several files of texts."""
TAG = "UNWIND range(1, 700) AS i CREATE (:Tagged {tags: ['all', 't' + i % 7]})"
TODAY = {"PYTHONPATH": str(Path(memoradb.__file__).parents[1])}


def installation_of(release):
    return {"PYTHONPATH": release_environment(release)["PYTHONPATH"]}


@contextmanager
def cluster_of(release, format, folder, monkeypatch):
    """Found and start three members with the code of a release."""

    def init(data, peer, format):
        program = f"from memoradb.cluster.management.bootstrap import init; init({data!r}, {peer!r})"
        subprocess.run([sys.executable, "-c", program], env=release_environment(release), check=True)

    monkeypatch.setattr("memoradb.cluster.local.init", init)
    with LocalCluster(folder, port=free_port, format=format, environment=installation_of(release)) as cluster:
        for member in cluster.members:
            member.options.remove(f"--cluster-format={format}")
        yield cluster


def restart(member, installation):
    member.stop()
    member.environment |= installation
    member.start()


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
    # Over the wire protocol, 0.9.0 may garble the end of a result that has few rows and about a megabyte.
    with memoradb.connect(member.http, read="linearizable", retry_seconds=120) as db:

        def run(text, parameters):
            return db.execute(text, parameters).rows

        assert documents.read(run) == model
        documents.assert_indexes_agree_with_scans(run)


def finalize(member):
    return command("cluster", "finalize", "--data", str(member.data))


@campaigns.SAMPLED
def test_a_cluster_upgrades_under_writes_and_can_go_back_until_it_is_finalized(tmp_path, monkeypatch):
    choice = random.Random(0)
    model = {id: documents.document(id, choice, (20, 3_000)) for id in range(COUNT)}
    with cluster_of(LAST_RELEASE, OLDEST_FORMAT, tmp_path, monkeypatch) as cluster:
        with connected(*cluster.members) as db:
            db.execute(documents.CREATE, {"rows": list(model.values())})
            for statement in documents.INDEXES.values():
                db.execute(statement)
        with writing(cluster, model, choice):
            for member in cluster.members:
                restart(member, TODAY)
                cluster.settle()
                assert command("cluster", "transfer", str(member.number), "--data", str(member.data)).exit_code == 0
            with connected(cluster[1]) as db:
                db.execute(TAG)  # which the last release must read from the log and from the checkpoint
                db.execute("CALL db.checkpoint()")
                db.execute(TAG)
            restart(cluster[1], installation_of(LAST_RELEASE))
            cluster.settle()
            assert f"Upgrade member 1 to format {FORMAT} first" in str(finalize(cluster[2]).exception)
        assert_whole(cluster[1], model)
        with connected(cluster[1]) as db:
            assert db.execute("MATCH (t:Tagged) WHERE 't3' IN t.tags RETURN count(*)").value() == 200
        with writing(cluster, model, choice):
            restart(cluster[1], TODAY)
            cluster.settle()
            wait_for(lambda: finalize(cluster[1]).exit_code == 0)
            cluster[2].kill()
            cluster.settle()
        assert_whole(cluster[2], model)
        assert command("cluster", "verify", "--data", str(cluster[1].data)).exit_code == 0
    assert check(str(cluster[2].data), latest=True).problems == []


def test_a_member_before_the_last_release_gets_nothing_until_it_is_upgraded(tmp_path, monkeypatch):
    numbers = "MATCH (n:N) RETURN n.number AS number ORDER BY number"

    def write(number, *members):
        with connected(*members) as db:
            db.execute("CREATE (:N {number: $number})", {"number": number})

    with cluster_of(RELEASE_0_8, OLDEST_FORMAT - 1, tmp_path, monkeypatch) as cluster:
        # Today's client refuses these servers, so HTTP has to do.
        with memoradb.connect(cluster[1].http, retry_seconds=120) as db:
            db.execute("CREATE (:N {number: 1})")
        restart(cluster[1], TODAY)
        for member in cluster.members:
            wait_for(lambda member=member: "one release at a time" in member.output())
        with memoradb.connect(cluster[3].http, retry_seconds=120) as db:
            db.execute("CREATE (:N {number: 2})")

        restart(cluster[2], TODAY)
        write(3, cluster[1], cluster[2])
        with memoradb.connect(cluster[3].http, read="bookmark") as db:
            assert db.execute(numbers).column("number") == [1, 2]
        assert "one release at a time" in command("cluster", "status", "--data", str(cluster[1].data)).output

        restart(cluster[3], TODAY)
        cluster.settle()
        with connected(cluster[3]) as db:
            assert db.execute(numbers).column("number") == [1, 2, 3]
        wait_for(lambda: cluster[3].status()["format"] == OLDEST_FORMAT)
