"""Encrypted exports: their format, and the commands that write and read them."""

import random
from pathlib import Path

import pytest

from memoradb import open as open_database
from memoradb.core.errors import ConfigurationError
from memoradb.exchange import sealed
from tests.cli.command import memoradb

FORMAT_1 = "f06e3b1ca145731e3d30d38839ba9e2f639ca3935032b56f9c489f3c1dc2ec0dbd0a6c492d0d0a0cf71fc0ada8f535b09e94"
"""What follows the header in a file with the key `key` and the text `sample`."""


@pytest.fixture
def quick(monkeypatch):
    monkeypatch.setattr(sealed, "stretched", lambda key, salt: (key + salt * 2)[:32])
    monkeypatch.setattr(sealed, "PIECE_BYTES", 8)


def write(path, data):
    with path.open("wb") as file, sealed.sealing(file, b"key") as plain:
        plain.write(data)
    return path


def read(path, key=b"key"):
    with sealed.unsealed(path, key) as plain:
        return plain.read_bytes()


def test_every_length_comes_back(quick, tmp_path):
    for data in map(random.Random(0).randbytes, range(26)):
        assert read(write(tmp_path / "a", data)) == data


def test_every_cut_change_and_swap_is_refused(quick, tmp_path):
    whole, start = write(tmp_path / "a", b"x" * 24).read_bytes(), len(sealed.HEADER)
    cut = [whole[:end] for end in range(start, len(whole))]
    changed = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :] for at in range(start, len(whole))]
    first = start + sealed.SALT_BYTES
    swapped = whole[:first] + whole[first + 36 : first + 72] + whole[first : first + 36] + whole[first + 72 :]
    for damaged in (*cut, *changed, swapped, whole + b"\0"):
        (tmp_path / "a").write_bytes(damaged)
        with pytest.raises(ConfigurationError, match="damaged"):
            read(tmp_path / "a")


def test_format_1_opens(tmp_path):
    (tmp_path / "a").write_bytes(b"MemoraDB encrypted export 1\n" + bytes.fromhex(FORMAT_1))
    assert read(tmp_path / "a") == b"sample"


def test_one_space_travels_encrypted(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("key").write_text("right\n", "utf-8")
    Path("wrong").write_text("wrong\n", "utf-8")
    with open_database("ours") as db:
        db.memory.store("The release is on Friday", space="team", about="Apollo", session="s")
        db.memory.store("My salary is private", space="ada", about="Apollo", session="s")
        db.memory.set_policy(spaces=["ada"])
    memoradb("memory", "export", "team.sealed", "--space", "team", "--key-file", "key", "--data", "ours")
    assert b"Friday" not in Path("team.sealed").read_bytes()
    bring = "memory", "import", "team.sealed", "--data", "theirs"
    assert "is encrypted; give its key" in memoradb(*bring).output
    assert "has another key" in str(memoradb(*bring, "--key-file", "wrong").exception)
    assert "1 added" in memoradb(*bring, "--key-file", "key").output
    with open_database("theirs") as db:
        linked = db.execute("MATCH (m:Memory)-[:ABOUT]->(e) RETURN m.content, e.name").rows
        assert linked == [("The release is on Friday", "Apollo")]
        assert db.execute("MATCH (n) RETURN DISTINCT n.space").rows == [("team",)]
