"""Databases written by earlier versions open with all their data. See ``stored/README.md``."""

import json
import tarfile
from pathlib import Path

import pytest

from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import FORMAT
from tests.storage.stored.sample_database import dump

ARCHIVES = sorted((Path(__file__).parent / "stored").glob("*.tar.gz"))
assert ARCHIVES, "the stored databases are missing"


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name)
def test_a_database_of_an_earlier_version_has_all_that_it_had(archive, tmp_path):
    with tarfile.open(archive) as packed:
        packed.extractall(tmp_path, filter="data")
    (directory,) = {path.parent for path in tmp_path.rglob("log") if path.is_dir()}
    expected = archive.with_name(archive.name.replace(".tar.gz", ".jsonl")).read_text("utf-8").splitlines()
    for _ in range(2):  # the first open may write, so check a second one too
        assert list(map(json.loads, dump(str(directory)))) == list(map(json.loads, expected))
    assert json.loads((directory / "memoradb.json").read_bytes())["format"] == FORMAT
    assert list((directory / "nodes").glob("property-*-vectors-1-*")), "the embeddings are packed"
    assert check(str(directory)).ok
