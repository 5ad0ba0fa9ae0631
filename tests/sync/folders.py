"""Stores that sync through a folder, and what is in that folder."""

from contextlib import ExitStack

import pytest

import memoradb
from memoradb.memory.sync import segments

SECRET = "The safe opens with quokka 4711"


@pytest.fixture(autouse=True)
def manual(monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")


@pytest.fixture
def store(tmp_path):
    with ExitStack() as stack:
        yield lambda name=None, **options: stack.enter_context(memoradb.open(name and tmp_path / name, **options))


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "shared"


@pytest.fixture
def key(tmp_path):
    (tmp_path / "key").write_text("the right key")
    return tmp_path / "key"


@pytest.fixture
def pair(store, folder):
    a, b = store("a"), store()
    a.memory.store("Ada lives in Lisbon")
    a.sync.init(folder, name="laptop")
    b.sync.join(folder, name="desktop")
    return a, b


def texts(db):
    return sorted(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def listing(folder):
    return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in folder.rglob("*") if path.is_file()}


def send(db, folder, text):
    """Store a text, and return the file that carries it."""
    before = set(listing(folder))
    db.memory.store(text)
    db.sync.run()
    (new,) = set(listing(folder)) - before
    return new


def settle(*stores):
    for db in stores * 3:
        db.sync.run()
    assert all(texts(db) == texts(stores[0]) for db in stores)
    return texts(stores[0])


def holds(folder, word):
    files = (folder / "segments").iterdir()
    return any(word in repr(segments.decode(path.read_bytes())) for path in files)
