"""Members' networks on real loopback sockets, all turned by one loop whose clock the tests may advance."""

import socket
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from memoradb.cluster.peers import network
from memoradb.cluster.peers.connection import Hello
from memoradb.cluster.peers.frames import MESSAGE
from memoradb.cluster.peers.loop import Loop
from memoradb.cluster.peers.network import Network
from memoradb.cluster.roster import Contact, Listing, Roster
from memoradb.consensus import codec
from memoradb.consensus.raft.messages import FORMAT, AppendEntries, Entry, Heartbeat
from memoradb.server.peers.addresses import Purpose, dial, resolve, split_address
from memoradb.server.peers.authority import Authority
from memoradb.server.peers.tls import Credentials
from tests.ports import free_port

OURS = Authority.create("ours")


class Node:
    def __init__(self, loop: Loop, root: Path, number: int, authority: Authority) -> None:
        self.number, self.address = number, f"127.0.0.1:{free_port()}"
        self.received, self.gone, self.passed = [], [], []
        self.receive, self.hung_up, self.unreachable = self.received.append, self.gone.append, lambda _: None
        self.pass_on = lambda purpose, _: self.passed.append(purpose)
        authority.install(path := str(root / self.address[-5:]), number)
        credentials = Credentials(path, authority.cluster, number)
        self.network = Network(loop, self, credentials, self.address, Hello(self.address, path, FORMAT))

    def reaches(self, number: int) -> bool:
        state = self.network.states().get(number)
        return state is not None and state.is_connected


class World:
    """Members 1 and 2, connected."""

    def __init__(self, root: Path) -> None:
        self.root, self.loop, self.nodes, self.roster = root, Loop(), [], Roster()
        self.one, self.two = self.start(1), self.start(2)
        for node in self.nodes:
            self.roster = self.roster.listing(node.number, Listing(Contact(node.address)))
        for node in self.nodes:
            node.network.configure(self.roster)
        self.check_delivery(self.two, self.one)
        self.check_delivery(self.one, self.two)

    def start(self, number: int, authority: Authority = OURS) -> Node:
        self.nodes.append(node := Node(self.loop, self.root, number, authority))
        node.network.configure(self.roster)
        return node

    def until(self, holds: Callable[[], object], hurry: float = 0.0) -> None:
        deadline = time.monotonic() + 60
        while not holds():
            assert time.monotonic() < deadline
            self.loop.dispatch(self.loop.wait(self.loop.now + 0.001))
            self.loop.now += hurry
            for node in self.nodes:
                if self.loop.now >= node.network.due:
                    node.network.tend()

    def check_delivery(self, sender: Node, to: Node) -> None:
        self.until(lambda: sender.reaches(to.number))
        sender.network.send([beat := Heartbeat(sender.number, to.number, 1, 0)])
        self.until(lambda: to.received)
        assert to.received == [beat]
        to.received.clear()


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    yield (world := World(tmp_path))
    for node in world.nodes:
        node.network.close()
    world.loop.close()


def test_a_heartbeat_overtakes_large_entries_whose_backlog_is_bounded(world: World, monkeypatch) -> None:
    monkeypatch.setattr(network, "QUEUED_BYTES_MAX", 3 << 20)
    first, second, third = (AppendEntries(1, 2, 1, n, 1, 0, (Entry(n, 1, payload=bytes(2 << 20)),)) for n in range(3))
    world.one.network.send([first, first, second, third])
    world.one.network.send([beat := Heartbeat(1, 2, 1, 0)])
    world.until(lambda: len(world.two.received) == 3)
    assert world.two.received == [beat, first, second]
    world.two.received.clear()
    world.check_delivery(world.one, world.two)


@pytest.mark.parametrize(
    ("body", "reason"), [(b"\xc1", "cannot be understood"), (codec.encode(Heartbeat(3, 2, 1, 0)), "from member 3")]
)
def test_a_bad_message_ends_its_connection_and_nothing_else(world: World, body: bytes, reason: str, caplog) -> None:
    peer = world.one.network._peers[2]
    used, other = peer.outgoing, peer.incoming
    used.outbox.put(MESSAGE, body)
    used.flush()
    world.until(lambda: used.is_closed)
    assert reason in caplog.text
    world.check_delivery(world.one, world.two)
    assert not other.is_closed and not world.two.gone


@pytest.mark.parametrize("cluster", ["ours", "theirs"])
def test_a_member_of_another_authority_is_refused_and_both_say_why(world: World, cluster: str, caplog) -> None:
    stranger = world.start(2, Authority.create(cluster))
    world.until(lambda: "Closed a connection" in caplog.text)
    assert "belongs to another cluster" in caplog.text
    assert "not from this cluster's authority" in stranger.network.states()[1].problem
    world.check_delivery(world.one, world.two)


def test_a_removed_member_is_told_so_once_raft_needs_it_no_more(world: World) -> None:
    world.one.network.configure(world.roster.without(2), configured=[1, 2])
    world.check_delivery(world.two, world.one)
    world.one.network.configure(world.roster.without(2))
    world.until(lambda: "Member 2 was removed" in world.two.network.refusal)


def test_the_second_process_with_one_number_leaves_for_good(world: World, caplog) -> None:
    copy = world.start(2)
    world.until(lambda: copy.network.refusal, hurry=0.03)
    assert f"Two processes claim to be member 2. Stop the later one, at {copy.address}" in caplog.text
    assert copy.network.states() == {}
    world.check_delivery(world.one, world.two)


@pytest.mark.parametrize("loses_power", [False, True])
def test_a_member_returns_at_another_address_without_a_new_roster(world: World, loses_power: bool) -> None:
    peer = world.two.network._peers[1]
    with ExitStack() as silent:
        for connection in (peer.incoming, peer.outgoing) if loses_power else ():
            silent.enter_context(connection.socket.dup())
        world.two.network.close()
        moved = world.start(2)
        world.until(lambda: moved.reaches(1), hurry=0.03)
        world.check_delivery(world.one, moved)
    assert world.one.gone == ([] if loses_power else [2])


def test_a_name_is_resolved_again_and_each_record_is_tried(world: World, monkeypatch) -> None:
    roster, world.roster = world.roster, Roster()
    third, records = world.start(3), []

    def look_up(address: str) -> list:
        if address == "third:1" and not records:
            raise socket.gaierror("unknown name")
        return list(records) if address == "third:1" else resolve(address)

    monkeypatch.setattr(network, "resolve", look_up)
    world.one.network.configure(roster.listing(3, Listing(Contact("third:1"))))
    world.until(lambda: world.one.network.states()[3].problem == "unknown name")
    records += resolve(world.two.address) + resolve(third.address)
    world.until(lambda: third.reaches(1), hurry=0.03)
    world.check_delivery(world.one, third)


def test_silent_connections_are_limited_in_number_and_time(world: World, monkeypatch) -> None:
    monkeypatch.setattr(network, "STRANGERS_MAX", 3)
    strangers = world.one.network._strangers
    with ExitStack() as stack:
        callers = [stack.enter_context(socket.create_connection(split_address(world.one.address))) for _ in range(5)]
        callers[-1].sendall(Purpose.RAFT)
        stack.enter_context(dial(world.one.address, Purpose.FORWARDING))
        world.until(lambda: world.one.passed == [Purpose.FORWARDING])
        assert len(strangers) == 2
        world.until(lambda: not strangers, hurry=0.1)
        assert [caller.recv(1) for caller in callers] == [b""] * 5
    world.check_delivery(world.two, world.one)
