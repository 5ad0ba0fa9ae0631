"""``check`` accepts an intact database and reports each kind of damage."""

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.errors import ForeignDirectory
from memoradb.core.temporal.calendar import DAY_MAX, DAY_MIN, DAY_NS
from memoradb.core.temporal.datetimes import Date, LocalDateTime, LocalTime, Time, at_instant
from memoradb.core.values import Value
from memoradb.storage.checkpoint.manifest import manifest_name, manifest_numbers
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.storage.workload import PATH, commit, open_engine, run_until_failure, states


def test_a_sound_database_is_described() -> None:
    vfs = MemoryVfs()
    run_until_failure(vfs)
    before = vfs.files()
    report = check(PATH, vfs)
    assert report.ok and report.records == 10 and report.checkpoints == 2 and report.files > 10
    assert report.state_hash == states()[-1].hex()
    assert vfs.files() == before  # the check is read-only
    assert report.to_dict()["ok"] is True and "no problem found" in report.text()


@pytest.mark.parametrize("damaged", [0, -1])
def test_a_check_of_the_latest_state_reads_only_what_that_needs(damaged: int) -> None:
    vfs = MemoryVfs()
    run_until_failure(vfs)
    vfs.overwrite(f"{PATH}/metadata/{manifest_name(manifest_numbers(vfs, PATH)[damaged])}", b"damaged")
    report = check(PATH, vfs, latest=True)
    assert report.ok == (damaged == 0) and not check(PATH, vfs).ok
    assert report.state_hash == states()[-1].hex() and report.records < 10 and report.checkpoints == 1
    assert "not the history" in report.text()


@pytest.mark.parametrize("latest", [False, True])
def test_progress_only_advances(latest: bool) -> None:
    vfs, shares = MemoryVfs(), []
    run_until_failure(vfs)
    assert check(PATH, vfs, latest=latest, progress=lambda _, share: shares.append(share)).ok
    assert shares == sorted(shares) and shares[0] == 0 and 0.5 < shares[-1] < 1


@pytest.mark.parametrize("keys", [("x",), ("x", "y")])
@pytest.mark.parametrize("value", ["done", 1.5, True, [1, 2], Date(1)])
def test_a_common_value_is_sought_once_and_a_missing_holder_is_noticed(keys, value, monkeypatch) -> None:
    engine = open_engine(MemoryVfs())
    commit(engine, lambda view: view.create_index(IndexDefinition("i", IndexKind.RANGE, Element.NODE, ("A",), keys)))
    commit(engine, lambda view: view.create_nodes(200, ["A"], dict.fromkeys(keys, lift([value] * 200))))
    index = engine.store.indexes["i"]
    seek, sought = index.seek, []

    def without_the_last(*arguments):
        sought.append(arguments)
        return seek(*arguments)[:-1]

    monkeypatch.setattr(index, "seek", without_the_last)
    (problem,) = inconsistencies(engine.store)
    assert "place 199" in problem and len(sought) == 1
    engine.close()


@pytest.mark.parametrize("kind", [IndexKind.EXISTENCE, IndexKind.TYPE, IndexKind.UNIQUE])
def test_constraints_of_every_kind_are_checked(kind: IndexKind) -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    options = (("type", "INTEGER"),) if kind is IndexKind.TYPE else ()
    definition = IndexDefinition("c", kind, Element.NODE, ("A",), ("x",), options)
    commit(engine, lambda view: view.create_index(definition))
    commit(engine, lambda view: view.create_nodes(2, ["A"], {"x": lift([1, 2])}))
    engine.close()
    assert check(PATH, vfs).ok


def test_dates_and_times_of_every_kind_are_the_same_from_the_log_and_from_a_checkpoint() -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    kinds: dict[str, list[Value]] = {
        "date": [Date(DAY_MAX), None, Date(DAY_MIN)],
        "local_time": [LocalTime(1), LocalTime(DAY_NS - 1), None],
        "time": [Time(0, 3600), Time(0, -3600), Time(7, 1)],
        "local": [LocalDateTime(DAY_MIN, 1), None, LocalDateTime(DAY_MAX, DAY_NS - 1)],
        "zoned": [at_instant(0, "Europe/Berlin"), at_instant(0, 3600), at_instant(10**25, "Europe/Stockholm")],
    }
    properties = {key: lift(values) for key, values in kinds.items()}
    commit(engine, lambda view: view.create_nodes(3, ["A"], properties))
    one = np.array([2], np.int64)
    moved = at_instant(1, "Asia/Tokyo")
    commit(engine, lambda view: view.set_property(Element.NODE, one, "zoned", ListColumn([moved])))
    kinds["zoned"][2] = moved
    engine.checkpoint()
    engine.close()
    report = check(PATH, vfs)
    assert report.ok and report.checkpoints
    engine = open_engine(vfs)
    for key, values in kinds.items():
        column = engine.store.columns[Element.NODE][key]
        assert column.form.name.lower().startswith(key.split("_")[0] if key != "zoned" else "datetime")
        assert column.gather(np.arange(3), engine.store.position).values() == values
    engine.close()


def test_a_checkpoint_that_says_something_else_than_the_log_is_reported() -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    commit(engine, lambda view: view.create_nodes(2, ["A"], {}))
    engine.store.nodes.dead = engine.store.nodes.dead | BitMap([1])  # simulate a bug
    engine.close()
    report = check(PATH, vfs)
    assert not report.ok and "another graph than the log" in report.problems[0].message


def test_what_is_no_database_is_refused() -> None:
    vfs = MemoryVfs()
    with pytest.raises(ForeignDirectory):
        check("/nowhere", vfs)
    assert vfs.files() == {}
