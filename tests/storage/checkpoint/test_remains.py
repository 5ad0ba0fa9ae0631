"""What a salvage makes of a checkpoint that has lost files. ``test_every_file`` tries each kind of file."""

import pytest

from memoradb.core.errors import CorruptionError
from memoradb.database import open_here
from memoradb.fuzz.thresholds import TINY, tiny
from memoradb.storage.checkpoint.manifest import manifest_name, newest_manifests
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.opening.check import check
from memoradb.storage.opening.salvage import salvage
from tests.storage.archives import in_memory
from tests.storage.workload import PATH, opener_on

NODES = 200
TARGET = "/saved"
VALUES = {
    "strings": "'name ' + toString(i)",
    "from": "[day IN range(i, i + 5) | date('2027-01-01') + duration({days: day})]",
    "vectors": "vector([x IN range(1, 8) | x + i * 1.0])",
}
"""By a word in the names of the files among which a column is divided."""
LINKS = "MATCH (a)-[r]->(b) RETURN a.i, type(r), b.i ORDER BY a.i"


@pytest.fixture(autouse=True)
def small_files(monkeypatch, manual_jobs):
    monkeypatch.setattr("memoradb.storage.properties.stored.SMALL_VALUES_MAX", 8)
    monkeypatch.setattr("memoradb.storage.properties.dictionary.PART", 64)
    monkeypatch.setattr("memoradb.storage.properties.vector_heap.block_rows", lambda layout: 64)
    with tiny([name for name in TINY if name.endswith(("FILE_BYTES", "PIECE_BYTES", "RARE_MAX"))]):
        yield


def opened(vfs, path=PATH):
    return open_here(path, history="1B", opener=opener_on(vfs, path))


def rows(db, statement):
    return [tuple(row) for row in db.execute(statement).rows]


def written(value="i"):
    """Return a disk whose checkpoints all have the same files, and whose log has lost its beginning."""
    vfs = MemoryVfs()
    with opened(vfs) as db:
        db.execute(f"UNWIND range(0, {NODES - 1}) AS i CREATE (:N {{i: i, v: {value}}})")
        db.execute("MATCH (a:N), (b:N {i: a.i + 1}) CREATE (a)-[:NEXT]->(b)")
        db.execute("MATCH (n:N {i: 7}) DETACH DELETE n")
        db.storage._log.end_segment()
        db.execute("CREATE ({bare: true})")
        for _ in range(3):
            db.storage.checkpointer.checkpoint(is_forced=True)
    assert not vfs.exists(f"{PATH}/log/wal-00000001.log")
    return vfs


def without(vfs, *sections):
    copy = vfs.copy()
    paths = {file.section: file.path for file in next(newest_manifests(vfs, PATH)).files}
    for section in sections:
        copy.remove(f"{PATH}/{paths[section]}")
    return copy


def salvaged(vfs, statement):
    saved = salvage(PATH, TARGET, vfs)
    assert check(TARGET, vfs).problems == []
    with opened(vfs, TARGET) as db:
        return saved, rows(db, statement)


@pytest.mark.parametrize("word", VALUES)
def test_each_value_is_lost_with_exactly_one_file_of_its_column(word):
    vfs = written(VALUES[word])
    question = "MATCH (n:N) WHERE n.v IS NOT NULL RETURN n.i, n.v"
    with opened(vfs) as db:
        values = dict(rows(db, question))
    files = next(newest_manifests(vfs, PATH)).files
    parts = [file.section for file in files if file.section.startswith(f"nodes/property-1-{word}-")]
    assert len(parts) > 2
    lost = []
    for part in parts:
        saved, found = salvaged(without(vfs, part), question)
        assert saved.lost_parts == ["some values of the property `v` of nodes"] and not saved.ok
        assert all(values[i] == value for i, value in found)
        lost += values.keys() - dict(found).keys()
    assert sorted(lost) == sorted(values)
    assert salvaged(without(vfs, *parts), question)[1] == []


@pytest.mark.parametrize("section", ["edges/rows-0", "edges/adjacency-0", "edges/state", "edges/unreclaimed"])
def test_the_rows_and_the_adjacency_replace_each_other(section):
    with opened(vfs := written()) as db:
        links = rows(db, LINKS)
    saved, found = salvaged(without(vfs, section), LINKS)
    assert saved.ok and found == links and len(links) == NODES - 3


@pytest.mark.parametrize("sections", [("edges/rows-0", "edges/adjacency-0"), ("edges/state", "edges/unreclaimed")])
def test_relationships_of_which_no_file_tells_are_reported_as_lost(sections):
    saved, found = salvaged(without(written(), *sections), LINKS)
    assert found == [] and not saved.ok and "relationships" in saved.to_dict()["parts_lost"][0]


def only_checkpoint(archive):
    """Return a disk with the newest checkpoint of a stored database, and without the log that could replace it."""
    vfs = in_memory(archive)
    for manifest in list(newest_manifests(vfs, PATH))[1:]:
        vfs.remove(f"{PATH}/metadata/{manifest_name(manifest.number)}")
    vfs.remove(f"{PATH}/log/wal-00000001.log")
    return vfs


@pytest.mark.parametrize("archive", ["dense-columns", "unbounded-columns"])
def test_a_list_of_an_earlier_format_is_lost_with_its_one_file_and_the_other_columns_are_kept(archive):
    question = "MATCH (n) RETURN id(n), properties(n) ORDER BY id(n)"
    saved, found = salvaged(without(only_checkpoint(archive), "nodes/property-2-0"), question)
    assert saved.lost_parts == ["all values of the property `list` of nodes"]
    with opened(in_memory(archive)) as db:
        db.execute("MATCH (n) REMOVE n.list")
        assert found == rows(db, question)


def test_the_dense_adjacency_replaces_the_rows_but_cannot_tell_which_relationships_are_deleted():
    vfs, question = only_checkpoint("dense-relationships"), "MATCH (a)-[r]->(b) RETURN id(r), a.k, type(r), b.k"
    saved, found = salvaged(without(vfs, "edges/rows-0"), question)
    with opened(in_memory("dense-relationships")) as db:
        assert not saved.lost_parts and sorted(found) == sorted(rows(db, question)) != []
    saved, found = salvaged(without(vfs, "edges/state"), question)
    assert found == [] and "the relationships that cannot be told from deleted ones" in saved.lost_parts


def test_no_deleted_node_comes_back_without_the_record_of_deletions():
    saved, found = salvaged(without(written(), "nodes/state"), "MATCH (n) RETURN n.i ORDER BY n.i")
    assert [i for (i,) in found] == [i for i in range(NODES) if i != 7]
    assert "lost: any nodes without a label or a relationship" in saved.text()


def test_no_lost_id_names_another_element():
    with opened(vfs := written()) as db:
        before = rows(db, "MATCH (n) RETURN id(n)")
    _, found = salvaged(without(vfs, "nodes/elements"), "MATCH (n) RETURN id(n)")
    assert len(found) == len(before) and min(found) > max(before)


def test_nothing_is_written_if_too_much_is_lost_or_only_a_whole_state_is_wanted():
    vfs = written()
    for disk, options in [
        (without(vfs, "nodes/state", "nodes/elements"), {}),
        (without(vfs, "nodes/labels"), {"whole_only": True}),
    ]:
        with pytest.raises(CorruptionError, match="Neither"):
            salvage(PATH, TARGET, disk, **options)
        assert not disk.exists(TARGET)
