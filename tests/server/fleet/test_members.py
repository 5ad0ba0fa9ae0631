import asyncio
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest

from memoradb.backup.encryption import unlock
from memoradb.backup.folder import Folder
from memoradb.core.errors import ConfigurationError
from memoradb.server.fleet.keys import OBJECT, Keys
from memoradb.server.peers.tls import _shake_hands
from tests.server.fleet.in_memory import MemoryGossip

NAMES = [f"customer-{number}" for number in range(300)]


def test_servers_that_start_together_get_the_same_keys(tmp_path):
    with ThreadPoolExecutor(4) as pool:
        first, *others = pool.map(lambda _: Keys(Folder(str(tmp_path))), range(4))
    for other in others:
        assert other.gossip == first.gossip
        assert _shake_hands(other.client, first.server).getpeercert()


def test_servers_of_two_installations_refuse_each_other(tmp_path):
    ours, theirs = Keys(Folder(str(tmp_path / "ours"))), Keys(Folder(str(tmp_path / "theirs")))
    with pytest.raises(ssl.SSLCertVerificationError):
        _shake_hands(ours.client, theirs.server)
    trusting = theirs.client
    trusting.verify_mode = ssl.CERT_NONE
    with pytest.raises(ssl.SSLCertVerificationError):
        _shake_hands(trusting, ours.server)


def test_the_keys_are_encrypted_if_the_store_is(tmp_path):
    store = unlock(Folder(str(tmp_path)), b"a long enough key", create=True)
    assert Keys(store).gossip == Keys(store).gossip
    assert b"certificate" not in (tmp_path / OBJECT).read_bytes()


def test_damaged_keys_are_reported(tmp_path):
    Folder(str(tmp_path)).write(OBJECT, b"{}")
    with pytest.raises(ConfigurationError, match=r"secrets/keys in .* is damaged"):
        Keys(Folder(str(tmp_path)))


def test_draining_moves_only_that_share_and_resuming_brings_it_back(tmp_path):
    async def run():
        gossip = MemoryGossip(Keys(Folder(str(tmp_path))))
        a, b, _ = (gossip.join(name) for name in "abc")
        await asyncio.sleep(0)
        before = [a.owner(name).name for name in NAMES]
        await a.drain("b")
        for name, owner in zip(NAMES, before, strict=True):
            assert a.owner(name).name == b.owner(name).name != "b"
            assert owner in ("b", a.owner(name).name)
        await a.drain("a")
        with pytest.raises(ConfigurationError, match="No other server could take"):
            await a.drain("c")
        with pytest.raises(ConfigurationError, match="There is no server `d`"):
            await a.drain("d")
        await a.drain("a", False)
        await a.drain("b", False)
        assert [a.owner(name).name for name in NAMES] == before
        await a.drain("a")
        gossip.leave("b")
        gossip.leave("c")
        await asyncio.sleep(0)
        assert a.owner("customer-1") == a.me  # a drained server that is left alone serves everything
        gossip.leave("a")

    asyncio.run(run())
