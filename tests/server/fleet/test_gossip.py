"""Real gossip on the loopback address, with a folder as the store."""

import asyncio
import ctypes
import importlib
import os
import signal
import socket
import subprocess
import sys
from contextlib import AsyncExitStack, contextmanager

import pytest

from memoradb.backup.folder import Folder
from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.server.fleet import gossip
from memoradb.server.fleet.gossip import gossiping
from memoradb.server.fleet.seeds import FOLDER, STALE_SECONDS, Records
from tests.campaigns import SOAK_SEED, seeds
from tests.ports import free_port
from tests.waiting import eventually_async

posix = pytest.mark.skipif(os.name != "posix", reason="needs signals and the C library")

OTHER = """
import asyncio, sys
from memoradb.backup.folder import Folder
from memoradb.server.fleet import gossip, members

# On a busy machine, a process can miss a normal probe. These take longer, but the test holds the lock for two of them.
gossip.TIMING.update(probe_interval=2.0, probe_timeout=1.5)
if sys.argv[3:]:
    gossip.PROTOCOL = later = members.PROTOCOL + 1
    gossip.Member = type("Later", (members.Member,), {"__annotations__": {"protocol": int}, "protocol": later})

async def main():
    async with gossip.gossiping(Folder(sys.argv[1]), sys.argv[2]) as view:
        view.on_change(lambda: any(one.is_suspect for one in view.all()) and view.publish("suspected", 1))
        while not await asyncio.to_thread(sys.stdin.readline) == "":
            view.publish("asked", 1)

asyncio.run(main())
"""


@pytest.fixture
def store(tmp_path):
    return Folder(str(tmp_path / "store"))


def address():
    return f"127.0.0.1:{free_port()}"


def names(members):
    return {member.name for member in members.all()}


@contextmanager
def process(store, name, *more):
    with subprocess.Popen([sys.executable, "-c", OTHER, store.location, name, *more], stdin=subprocess.PIPE) as other:
        try:
            yield other
        finally:
            other.kill()


def test_servers_find_each_other_in_the_store_drain_leave_and_get_their_share_back(store):
    async def run():
        first, second, third = address(), f"localhost:{free_port()}", address()
        async with gossiping(store, first) as a, gossiping(store, second, weight=2) as b:
            async with gossiping(store, third) as c:
                await eventually_async(lambda: names(a) == names(b) == names(c) == {first, second, third})
                weights = a.ring.weights
                assert weights == c.ring.weights == {first: 1, second: 2, third: 1}
                b.publish("system", 7)
                await a.drain(third)
                await eventually_async(lambda: third not in b.ring.weights and b.me in c.all())
                assert c.me.is_draining
                states = []
                a.on_change(lambda: states.extend(member.is_suspect for member in a.all()))
            await eventually_async(lambda: names(a) == {first, second})
            assert not any(states) and len(store.list(FOLDER)) == 2
            async with gossiping(store, third):
                await eventually_async(lambda: a.ring.weights == weights)
        assert not store.list(FOLDER)

    asyncio.run(run())


def test_strangers_among_the_seeds_are_named_and_ignored(store, tmp_path, caplog):
    async def run():
        async with gossiping(Folder(str(tmp_path / "other")), address()) as theirs:
            with socket.create_server(("127.0.0.1", 0)) as silent:
                strangers = [theirs.me.name, f"127.0.0.1:{silent.getsockname()[1]}"]
                async with gossiping(store, own := address(), seeds=[own, *strangers]) as ours:
                    await eventually_async(lambda: len(caplog.messages) == 2)
                    assert all(f"No server of this installation answers at {one}." in caplog.text for one in strangers)
                    assert len(ours.all()) == len(theirs.all()) == 1

    asyncio.run(run())


def test_a_seed_leads_to_a_server_without_a_record(store):
    async def run():
        async with gossiping(store, address()) as a:
            store.delete(store.list(FOLDER))
            async with gossiping(store, address(), seeds=[a.me.name]) as b:
                await eventually_async(lambda: len(a.all()) == len(b.all()) == 2)

    asyncio.run(run())


def test_servers_that_have_lost_each_other_meet_again_when_the_store_is_back(store, monkeypatch, caplog):
    def away(folder):
        raise StorageError("The store is away.")

    async def run():
        async with AsyncExitStack() as stack:
            with monkeypatch.context() as patch:
                patch.setattr(store, "list", lambda folder: [])
                a, b = [await stack.enter_async_context(gossiping(store, address())) for _ in range(2)]
                patch.setattr(store, "list", away)
                await eventually_async(lambda: "The store is away" in caplog.text)
                assert len(a.all()) == len(b.all()) == 1
            await eventually_async(lambda: len(a.all()) == len(b.all()) == 2)

    monkeypatch.setattr(gossip, "LISTING_SECONDS", 0.1)
    asyncio.run(run())


def test_stale_records_are_deleted_and_a_running_server_writes_its_own_again(store):
    now = [0.0]
    a, b, gone = (Records(store, name, lambda: now[0]) for name in ("a:1", "[::1]:2", "gone:3"))
    store.write(f"{FOLDER}/notes.txt", b"")
    assert [one.refresh(()) for one in (gone, b, a)] == [set(), {"gone:3"}, {"gone:3", "[::1]:2"}]
    now[0] += STALE_SECONDS + 1
    assert a.refresh(["[::1]:2"]) == {"[::1]:2"}
    assert b.refresh(()) == {"a:1"}
    now[0] += STALE_SECONDS + 1
    assert b.refresh(()) == set()
    a.refresh(())
    assert b.refresh(()) == {"a:1"}


def test_addresses_that_cannot_be_used_are_refused(store):
    async def start(*arguments, **options):
        async with gossiping(store, *arguments, **options):
            pass

    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        for work, message in [
            (lambda: start(f"127.0.0.1:{port}"), f"Cannot listen .* at 127.0.0.1:{port}"),
            (lambda: start(address(), forward_port=port), f"Cannot listen .* at 127.0.0.1:{port}"),
            (lambda: start(address(), "0.0.0.0:7600"), "Other servers cannot connect"),
            (lambda: start("7600"), "not a member's address"),
            (lambda: start(address(), seeds=["nowhere"]), "not a member's address"),
        ]:
            with pytest.raises(ConfigurationError, match=message):
                asyncio.run(work())
    assert not store.list(FOLDER)


def test_a_server_does_not_start_among_those_of_an_incompatible_release(store):
    async def run():
        with process(store, name := address(), "later"):
            await eventually_async(lambda: store.list(FOLDER))
            with pytest.raises(ConfigurationError, match=f"{name} runs MemoraDB .* cannot share databases"):
                async with gossiping(store, address()):
                    pass

    asyncio.run(run())


@posix
@seeds(quick=1, soak=1)
def test_a_held_interpreter_is_not_suspected_but_a_silent_server_is_dropped_until_it_returns(store, seeds):
    async def run():
        async with gossiping(store, address()) as a:
            with process(store, name := address()) as other:
                await eventually_async(lambda: name in names(a))
                await asyncio.sleep(0.5)
                ctypes.PyDLL(None).sleep(10 if SOAK_SEED else 5)  # a function of a PyDLL keeps the lock
                os.write(other.stdin.fileno(), b"\n")
                await eventually_async(lambda: any(one.notes for one in a.all()))
                assert [one.notes for one in a.all() if one.name == name] == [{"asked": 1}]
                other.send_signal(signal.SIGSTOP)
                await eventually_async(lambda: name not in names(a))
                other.send_signal(signal.SIGCONT)
                await eventually_async(lambda: name in names(a))

    asyncio.run(run())


def test_a_missing_library_names_the_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "kinship", None)
    monkeypatch.delitem(sys.modules, gossip.__name__)
    with pytest.raises(ConfigurationError) as raised:
        importlib.import_module(gossip.__name__)
    assert "Install the extra `fleet` with: " in raised.value.hint
