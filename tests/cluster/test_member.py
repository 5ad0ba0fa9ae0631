"""Three members with real voter processes, whose engines run in the test's process."""

import asyncio
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from uuid import uuid4

import pytest

import memoradb
from memoradb.cluster.founding import found
from memoradb.cluster.member import RunningMember, open_member
from memoradb.cluster.roster import Contact, Listing, Membership, Roster
from memoradb.cluster.voting.feed import SILENT_TICKS
from memoradb.consensus.raft.membership import Configuration
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ConfigurationError, ConsensusError, DatabaseLocked, TransactionError
from memoradb.server.app import Server
from memoradb.server.config import ServerConfig
from memoradb.server.peers.addresses import split_address
from memoradb.server.peers.authority import Authority
from memoradb.server.peers.tls import MEMBER
from memoradb.sharing.holder import holder_of
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.directory import Seat, write_identity
from memoradb.storage.store import apply
from tests.ports import free_port
from tests.waiting import eventually

Members = dict[int, RunningMember]


once_settled = partial(eventually, ignoring=(ConsensusError, TransactionError))
"""Statements fail while the members elect a leader."""


@pytest.fixture(scope="module")
def members(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Members]:
    authority, uuid, members = Authority.create("ours"), str(uuid4()), {}
    roster = Roster({number: Listing(Contact(f"127.0.0.1:{free_port()}")) for number in (1, 2, 3)}, 4)
    for number, listing in roster.members.items():
        path = str(tmp_path_factory.mktemp("member"))
        write_identity(RealVfs(), path, uuid, Seat("ours", number, listing.contact.peer))
        found(RealVfs(), path, uuid, Membership(Configuration(voters=(1, 2, 3)), roster))
        authority.install(path, number)
        members[number] = open_member(path)
    yield members
    for member in members.values():
        member.close()


def leader_of(members: Members) -> RunningMember:
    return once_settled(lambda: next((member for member in members.values() if member.leading), None))


def check_replicates(members: Members, text: str) -> None:
    once_settled(
        lambda: leader_of(members).database.execute("MERGE (n:N) SET n.text = $t RETURN 1", {"t": text}).value()
    )
    for member in members.values():
        member.replica.read_index().result(60)
        assert member.database.execute("MATCH (n:N) RETURN n.text = $t", {"t": text}).value()


@pytest.mark.parametrize("size", [1, 3_000_000])
def test_every_member_reads_what_the_leader_committed(members: Members, size: int) -> None:
    check_replicates(members, os.urandom(size).hex())


def test_a_write_that_does_not_fit_on_the_leader_goes_to_the_next(members: Members, monkeypatch) -> None:
    once_settled(lambda: leader_of(members).operator.has_successor)
    with ExitStack() as stack:
        urls = {number: stack.enter_context(served(member)) for number, member in members.items()}
        space = (leader := leader_of(members)).database.storage.space
        monkeypatch.setattr(space, "free", lambda: space.reserve + 1)
        monkeypatch.setattr("memoradb.server.cluster.writes.MAKE_WAY_SECONDS", 60)
        space.look()
        with memoradb.connect(urls[leader.number], retry_seconds=60) as client:
            assert client.execute("CREATE (:Roomy) RETURN 1").value()


@pytest.mark.soak
def test_a_long_entry_deposes_no_leader_and_fails_no_write(members: Members, monkeypatch) -> None:
    leader = leader_of(members)
    term = leader.leading
    troubles = set()
    set_labels = apply._set_labels

    def slowly(*arguments):
        for _ in range(10 * (SILENT_TICKS // 100 + 3)):  # longer than a voter and a commit wait for a silent engine
            time.sleep(0.1)
            check_cancelled()
            troubles.update(member.replica.status.trouble for member in members.values())
        set_labels(*arguments)

    leader.database.execute("CREATE (:Long)")
    monkeypatch.setattr(apply, "_set_labels", slowly)
    with ThreadPoolExecutor() as pool:
        long = pool.submit(leader.database.execute, "MATCH (n:Long) SET n:Changed")
        while not long.done():
            leader.database.execute("CREATE (:Tick)")
        long.result()
    for member in members.values():
        member.replica.read_index().result(60)
    troubles.update(member.replica.status.trouble for member in members.values())
    assert (leader.leading, troubles) == (term, {""})


@contextmanager
def served(member: RunningMember) -> Iterator[str]:
    loop, port = asyncio.new_event_loop(), free_port()
    server = Server(member.database, ServerConfig(http_port=0, wire_port=port, mcp_port=0))
    loop.run_until_complete(server.start())
    (thread := threading.Thread(target=loop.run_forever)).start()
    try:
        yield f"memoradb://127.0.0.1:{port}"
    finally:
        asyncio.run_coroutine_threadsafe(server.stop(), loop).result(60)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def test_a_voter_that_dies_is_restarted(members: Members, caplog: pytest.LogCaptureFixture) -> None:
    leader = leader_of(members)
    os.kill(pid := once_settled(lambda: leader.vitals.pid), signal.SIGKILL)
    once_settled(lambda: leader.vitals.pid not in (0, pid))
    assert "The voter exited with status -9" in caplog.text
    check_replicates(members, "restarted")


def test_a_closed_member_leaves_nothing_behind_and_returns_at_another_address(members: Members) -> None:
    old = leader_of(members)
    pid = old.vitals.pid
    members.pop(old.number).close()
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)
    check_replicates(members, "closed")
    with socket.create_server(split_address(old.address)), pytest.raises(ConfigurationError, match="Cannot listen"):
        open_member(old.path)
    Path(old.path, MEMBER).unlink()
    members[old.number] = open_member(old.path, listen=f"127.0.0.1:{free_port()}")
    check_replicates(members, "moved")


def test_a_forwarding_connection_reaches_the_engine(members: Members) -> None:
    members[2].on_forwarding = (accepted := SimpleQueue()).put
    once_settled(lambda: members[1].vitals.peers[2].address == members[2].address)
    with members[1].dial(2) as near, accepted.get(timeout=60) as far:
        near.sendall(b"!")
        far.settimeout(60)
        assert far.recv(8) == b"!"


def test_the_voter_imports_no_heavy_library() -> None:
    program = "import sys, memoradb.cluster.processes.voter_process; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert not {"numpy", "cryptography", "asyncio"}.intersection(modules)


def test_a_member_is_private_and_can_be_joined_after_its_lock_file_is_removed(members: Members) -> None:
    path = Path(members[1].path)
    (path / "lock").unlink()
    with pytest.raises(DatabaseLocked):
        RealVfs().lock(str(path / "lock"))
    once_settled(lambda: holder_of(str(path)).port)
    with memoradb.open(path) as joined:
        assert once_settled(lambda: joined.execute("RETURN 1").value()) == 1
    assert (path / "log").stat().st_mode & 0o777 == 0o700
