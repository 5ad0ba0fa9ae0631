"""Databases that releases stored, with the answers that they gave."""

import json
import tarfile
from pathlib import Path

import memoradb
from memoradb.storage.disk.vfs_memory import MemoryVfs
from tests.storage.stored.sample_memories import answers

STORED = Path(__file__).parent / "stored"


def unpack(name, folder):
    """Unpack an archive, and return the answers that were recorded with it."""
    with tarfile.open(STORED / f"{name}.tar.gz") as packed:
        packed.extractall(folder)
    return list(map(json.loads, (STORED / f"{name}.jsonl").read_text("utf-8").splitlines()))


def in_memory(name):
    """Return a disk with the files of an archive, on which its database is ``/db``."""
    vfs = MemoryVfs()
    with tarfile.open(STORED / f"{name}.tar.gz") as packed:
        for member in packed:
            if member.isdir():
                vfs.make_directory(f"/{member.name}")
            else:
                vfs.overwrite(f"/{member.name}", packed.extractfile(member).read())
    return vfs


def about(folder):
    return json.loads((folder / "about.json").read_text())


def ask(folder):
    with memoradb.open(folder / "db", create=False) as db:
        return list(answers(db, about(folder)))
