"""A read without a bookmark is linearizable, and what a member still does without a majority."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path

import neo4j
import pytest

import memoradb
from memoradb.cluster.local import LocalCluster, LocalMember
from memoradb.core.errors import NotLeader
from tests.cluster import reading
from tests.cluster.reading import READ, WITH_LEVELS, Client, RawHttp, catch_ups, cut_off, frozen, send
from tests.end_to_end.processes import environment, memoradb_command
from tests.waiting import eventually

ALL = (*WITH_LEVELS, *reading.TRANSACTIONS_ON_LEADER)


def stale(member: LocalMember, kind: type[Client]) -> str:
    return (kind if kind in WITH_LEVELS else RawHttp)("stale").read(member)


def check_no_read_is_stale(cluster: LocalCluster, reader: LocalMember, kinds: tuple[type[Client], ...]) -> None:
    """Write while the reader is cut off, and let it go on only once every read has arrived or been answered."""
    writer = next(member for member in cluster.members if member is not reader)
    texts = {kind: os.urandom(6).hex() for kind in kinds}
    for kind in kinds:
        kind().read(reader)  # so that it runs on the shortest path, and the web UI has an answer to share
    with ThreadPoolExecutor(len(kinds)) as pool:
        with cut_off(reader):
            eventually(lambda: writer.status()["leader"] not in (None, 0, reader.number))
            for kind, text in texts.items():
                kind().write(writer, text)
                assert text not in stale(reader, kind), kind
            reads = {}
            for kind in kinds:
                before = catch_ups(reader)
                read = reads[kind] = pool.submit(kind().read, reader)
                eventually(lambda read=read, before=before: read.done() or catch_ups(reader) > before)
        assert [kind for kind, text in texts.items() if text not in reads[kind].result()] == []


@pytest.mark.gate
def test_a_lagging_follower_shows_a_client_without_a_bookmark_its_write(cluster: LocalCluster) -> None:
    check_no_read_is_stale(cluster, cluster.followers()[0], (RawHttp, reading.Wire))


def test_no_protocol_reads_an_old_state_at_a_lagging_follower(cluster: LocalCluster) -> None:
    check_no_read_is_stale(cluster, cluster.followers()[0], ALL)


def test_no_protocol_reads_an_old_state_at_a_leader_that_was_replaced_unawares(cluster: LocalCluster) -> None:
    check_no_read_is_stale(cluster, cluster.leader(), ALL)


def test_a_client_that_goes_round_the_members_reads_each_write(cluster: LocalCluster) -> None:
    for turn in range(3):
        writer, reader = cluster.members[turn], cluster.members[(turn + 1) % 3]
        for kind in ALL:
            kind().write(writer, text := os.urandom(6).hex())
            assert text in kind().read(reader), kind
        RawHttp().post(cluster.leader(), "/api/v1/cluster/transfer", {})


def test_only_a_read_without_a_bookmark_or_a_stale_level_waits_for_the_others(cluster: LocalCluster) -> None:
    RawHttp().write(cluster.leader(), "counted")
    for member in cluster.members:
        with (
            memoradb.connect(member.wire) as wire,
            memoradb.connect(member.http) as http,
            neo4j.GraphDatabase.driver(member.bolt, auth=("", member.token)) as driver,
            driver.session() as bolt,
        ):
            before = catch_ups(member)
            for _ in range(3):  # each has a bookmark after its first read
                assert wire.execute(READ).value() == http.execute(READ).value() == bolt.run(READ).value()[0]
            assert catch_ups(member) == before + 3
            RawHttp().post(member, "/query", {"query": READ}, **{"Memoradb-Bookmark": str(wire.bookmark)})
        for kind in WITH_LEVELS:
            kind("stale:600000").read(member)
            kind("stale").read(member)
        RawHttp().post(member, "/query", {"query": f"CREATE (:Uncounted{member.number})"})
        assert catch_ups(member) == before + 3


# --- without a majority


def alone(cluster: LocalCluster, member: LocalMember) -> AbstractContextManager[object]:
    """Freeze all other members, and wait until this one knows no leader."""
    with ExitStack() as stack:
        stack.enter_context(frozen(*(other for other in cluster.members if other is not member)))
        eventually(lambda: not member.status()["leader"])
        return stack.pop_all()


def command(*arguments: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(memoradb_command(*arguments), env=environment(), capture_output=True, text=True)


def test_without_a_majority_the_error_names_the_weaker_read_which_works(cluster: LocalCluster) -> None:
    member = cluster.followers()[0]
    for kind in WITH_LEVELS:
        kind().write(member, "kept")
    RawHttp().read(member)

    def check(kind: type[Client]) -> None:
        with pytest.raises((reading.Refused, NotLeader, neo4j.exceptions.TransientError), match="read level `stale`"):
            kind(hold_ms=50).read(member)
        assert "kept" in kind("stale").read(member), kind

    def check_command(*target: object) -> None:
        assert "--read stale" in command("query", *target, READ).stderr
        assert "kept" in command("query", *target, "--read", "stale", "--format", "json", READ).stdout

    with alone(cluster, member), ThreadPoolExecutor(len(WITH_LEVELS) + 2) as pool:  # some wait five seconds
        commands = [pool.submit(check_command, *target) for target in (("--data", member.data), ("--url", member.wire))]
        list(pool.map(check, WITH_LEVELS))
        for done in commands:
            done.result()


def test_a_transaction_that_may_write_needs_a_leader_at_any_level(cluster: LocalCluster) -> None:
    member = cluster.followers()[0]
    with (
        neo4j.GraphDatabase.driver(member.bolt, auth=("", member.token)) as driver,
        driver.session(default_access_mode=neo4j.READ_ACCESS) as session,
        pytest.raises(neo4j.exceptions.ClientError, match="only read"),
        session.begin_transaction({"memoradb.read": "stale"}) as transaction,
    ):
        transaction.run(reading.WRITE, text="refused").consume()
    with memoradb.connect(member.wire, read="stale") as db:
        db.transaction(lambda transaction: transaction.execute(reading.WRITE, {"text": "forwarded"}))
    assert "forwarded" in RawHttp().read(cluster.leader())


def test_without_a_majority_an_operator_can_look_and_sign_in(cluster: LocalCluster) -> None:
    member, hurried = cluster.followers()[0], RawHttp(hold_ms=50)
    with alone(cluster, member):
        before = catch_ups(member)
        for _ in range(3):  # a statement that has run before may take another path
            assert member.status()["members"]
            assert member.request("GET", "health")[1]["cluster"]["state"] != "ok"
            assert member.request("GET", "health/live")[0] == 200
            for statement in "SHOW TRANSACTIONS", "TERMINATE TRANSACTION 'none'", "CALL db.checkpoint()":
                hurried.post(member, "/query", {"query": statement})
        form = {"Content-Type": "application/x-www-form-urlencoded"}
        assert send(member.http, "/window/sign-in", f"token={member.token}", form)[0].status == 303
        with neo4j.GraphDatabase.driver(member.bolt, auth=("", member.token)) as driver:
            driver.verify_connectivity()
        assert "copies" in json.loads(command("status", "--url", member.http, "--json").stdout)
        for target in ("--data", member.data), ("--url", member.wire):
            assert "unreachable" in command("cluster", "status", *target).stdout
        assert catch_ups(member) == before


def test_without_a_majority_backups_and_exports_copy_what_the_member_has(cluster: LocalCluster, tmp_path: Path) -> None:
    member = cluster.followers()[0]
    reading.MemoryRoutes().write(member, "rescued")
    RawHttp().read(member)
    data = "--data", member.data
    commands = [
        ("backup", tmp_path / "backup", *data),
        ("export", tmp_path / "graph.jsonl", *data),
        ("memory", "export", tmp_path / "local.jsonl", *data),
        ("memory", "export", tmp_path / "served.md", "--url", member.http),
    ]
    with alone(cluster, member), ThreadPoolExecutor() as pool:
        for done in pool.map(lambda arguments: command(*arguments), commands):
            assert done.returncode == 0, done.stderr
        assert "no majority" in done.stderr
        with memoradb.open(member.data) as db:
            db.execute("CALL backup.create($target)", {"target": str(tmp_path / "second")})
            for name in "backup", "second":  # or later erasures in this cluster would wait for them
                db.execute("CALL backup.forget($target)", {"target": str(tmp_path / name)})
    for name in "graph.jsonl", "local.jsonl", "served.md":
        assert "rescued" in (tmp_path / name).read_text()
    for name in "backup", "second":
        memoradb.Backup(tmp_path / name).restore(tmp_path / f"{name}-restored")
        with memoradb.open(tmp_path / f"{name}-restored") as copy:
            assert "rescued" in str(copy.memory.recent())
