"""Typed lists in a store. ``tests/storage/test_state_machine.py`` compares them with a model."""

import pytest

import memoradb
from memoradb.core.columnar.columns import CodedLists, ListColumn, RaggedColumn
from memoradb.core.columnar.list_columns import ITEMS_MAX
from memoradb.core.errors import MemoryLimitExceeded
from memoradb.storage.format_policy import FixedFormat
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.opening.salvage import salvage
from memoradb.storage.properties.forms import Form
from memoradb.storage.properties.list_form import ITEMS_FREE, LIST_MISFITS_MAX
from memoradb.storage.properties.values import Values
from memoradb.storage.view import Element
from tests.storage.internals import as_written
from tests.storage.work import calls_to
from tests.storage.workload import slots
from tests.traces import traces
from tests.windows.skips import not_on_windows

ROWS = 2_000
TAGS, NUMBERS = "['t' + i % 7, 'own ' + i]", "[i % 7, i]"
ERASE = "MATCH (n:N {i: 5}) CALL db.erase(n) YIELD nodes RETURN nodes"
pytestmark = pytest.mark.usefixtures("manual_jobs")
both = pytest.mark.parametrize("lists", [TAGS, NUMBERS])


@pytest.fixture
def chunks(monkeypatch):
    """Use several chunks, which are mapped."""
    for module in ("disk.section", "properties.values", "properties.items"):
        monkeypatch.setattr(f"memoradb.storage.{module}.CHUNK_ROWS", 4_096)
    monkeypatch.setattr("memoradb.core.ram.regions.REGION_BYTES", 1)


def fill(db, lists=TAGS, rows=ROWS):
    db.execute(f"UNWIND range(0, {rows - 1}) AS i CREATE (:N {{i: i, l: {lists}}})")


def read(db):
    return dict(db.execute("MATCH (n:N) RETURN n.i, n.l").rows)


def column_of(db):
    return db.storage.store.columns[Element.NODE]["l"]


def values_of(db):
    return column_of(db).layout.values


@both
def test_lists_stay_arrays_from_a_statement_to_the_next_process(lists, tmp_path):
    with memoradb.open(tmp_path) as db:
        fill(db, lists)
        expected = read(db)
        assert calls_to(RaggedColumn.values, db.execute, "MATCH (n:N) SET n.copy = n.l") == 0
        assert calls_to(RaggedColumn.values, db.checkpoint) <= 2  # for the hash of so small a state
    with memoradb.open(tmp_path) as db:
        assert isinstance(db.storage.snapshot().property(Element.NODE, slots(*range(ROWS)), "copy"), RaggedColumn)
        assert dict(db.execute("MATCH (n:N) RETURN n.i, n.copy").rows) == read(db) == expected


@pytest.mark.parametrize("item", ["a", 1])
def test_single_writes_give_the_same_form_even_if_the_first_list_is_empty(item):
    with memoradb.open() as db:
        for i in range(40):
            db.execute("CREATE (:N {i: $i, l: $l})", {"i": i, "l": [item] * (i % 3)})
        assert (values_of(db).form, values_of(db).state.misfits) == (Form.TYPED_LIST, {})
        assert read(db) == {i: [item] * (i % 3) for i in range(40)}


@not_on_windows("it has no regions")
@pytest.mark.usefixtures("chunks")
@both
def test_a_small_change_writes_only_the_last_items_and_the_others_stay_mapped(lists, tmp_path):
    with memoradb.open(tmp_path) as db:
        fill(db, lists, 9_000)
        before = values_of(db).state.items.memory_bytes
        db.checkpoint()
        assert values_of(db).state.items.memory_bytes < before / 4
        files = set(tmp_path.glob("nodes/*-items-*"))
        db.execute("MATCH (n:N {i: 5}) SET n.l = n.l + n.l[0]")
        db.checkpoint()
        assert (len(files), len(set(tmp_path.glob("nodes/*-items-*")) - files)) == (5, 1)
        expected = read(db)
    with memoradb.open(tmp_path) as db:
        assert read(db) == expected and len(expected[5]) == 3


@pytest.mark.usefixtures("chunks")
def test_items_get_wider_between_checkpoints(tmp_path):
    with memoradb.open(tmp_path) as db:
        fill(db, "[x IN range(1, 20) | i % 100 - x]")
        expected = read(db)
        for item in (-129, 1 << 20, -(1 << 63), None):
            db.checkpoint()
            expected[0] = [item or 0]
            db.execute("MATCH (n:N {i: 0}) SET n.l = $l", {"l": expected[0]})
            assert read(db) == expected
    with memoradb.open(tmp_path) as db:
        assert read(db) == expected


@pytest.mark.usefixtures("chunks")
def test_items_that_get_wider_during_a_checkpoint_outlast_its_installation():
    values, lists = Values(), [[i % 100] * 3 for i in range(ROWS)]
    values.append(0, ListColumn(lists))
    for wide in (1_000, 1 << 40):
        sections = as_written(values.dump("p", values.pin(), lambda _: {}))
        lists.append([wide])
        values.append_one(len(lists) - 1, [wide])
        values.installed("p", sections)
        assert values.gather(slots(*range(len(lists)))).values() == lists


@pytest.mark.parametrize("first", ["'text'", "i", "[true]", TAGS, NUMBERS])
@both
def test_many_lists_replace_and_follow_values_of_any_form(first, lists):
    with memoradb.open() as db, memoradb.open() as expected:
        fill(expected, lists, 600)
        fill(db, first, 300)
        db.execute(f"UNWIND range(300, 599) AS i CREATE (:N {{i: i, l: {lists}}})")
        db.execute(f"MATCH (n:N) WHERE n.i < 300 WITH n, n.i AS i SET n.l = {lists}")
        assert read(db) == read(expected) and list(inconsistencies(db.storage.store)) == []


def test_a_growing_list_leaves_no_items_behind_and_a_checkpoint_makes_it_typed(tmp_path):
    with memoradb.open(tmp_path) as db:
        fill(db, "range(1, 40)")
        for number in range(41, 61):
            db.execute("MATCH (n:N {i: 5}) SET n.l = n.l + $number", {"number": number})
        before = values_of(db).state
        assert before.items.length == 40 * ROWS and read(db)[5] == list(range(1, 61))
        db.checkpoint()
        assert not values_of(db).state.misfits and read(db)[5] == before.misfits[5] == list(range(1, 61))


def test_lists_that_wait_in_the_side_table_do_not_end_the_typed_form():
    with memoradb.open() as db:
        fill(db, NUMBERS, 100)
        for i in range(8):
            db.execute("MATCH (n:N {i: $i}) SET n.l = range(1, 40)", {"i": i})
        db.execute("MATCH (n:N {i: 9}) SET n.l = 'text'")
        assert values_of(db).state.misfits == {9: "text"} and read(db)[7] == list(range(1, 41))


def test_the_first_waiting_list_decides_the_items_of_a_column_of_empty_lists():
    with memoradb.open() as db:
        fill(db, "[]", 100)
        for i, value in enumerate((["a"] * 40, [1] * 40, ["b"] * 40)):
            db.execute("MATCH (n:N {i: $i}) SET n.l = $l", {"i": i, "l": value})
        expected = read(db)
        db.storage.reclaimer.run()
        assert values_of(db).state.misfits == {1: [1] * 40} and read(db) == expected


def test_a_list_that_many_rows_ask_for_is_copied_once():
    with memoradb.open() as db:
        db.execute("CREATE (:N {l: range(1, 500)}), (:N), (:N {l: []})")
        found = db.storage.snapshot().property(Element.NODE, slots(*[0, 1, 2] * 50), "l")
        assert type(found) is CodedLists and len(found.entries.child) == 500
        assert found.values() == [list(range(1, 501)), None, []] * 50


@pytest.mark.parametrize(
    "statement",
    [
        f"UNWIND range(1, {ITEMS_FREE // 100}) AS i CREATE (:N {{i: -i, l: range(i, i + 500)}})",
        f"UNWIND range(1, {LIST_MISFITS_MAX + 1}) AS i CREATE (:N {{i: -i, l: [true]}})",
        f"CREATE (:N {{i: -1, l: range(1, {300 * ITEMS_MAX})}})",
    ],
)
def test_many_long_or_other_lists_end_the_typed_form(statement):
    with memoradb.open() as db:
        fill(db, NUMBERS, 30_000 if "true" in statement else 100)
        db.execute(f"CREATE (:N {{i: -1000, l: range(0, {ITEMS_MAX})}})")
        before = read(db)
        assert values_of(db).form is Form.TYPED_LIST
        db.execute(statement)
        assert values_of(db).form is Form.LIST
        assert read(db).items() > before.items()


def test_long_strings_that_rarely_repeat_end_the_typed_form():
    with memoradb.open() as db:
        db.execute("UNWIND range(1, 5000) AS i CREATE (:N {i: i, l: [$text + i]})", {"text": "x" * 300})
        assert values_of(db).form is Form.LIST and read(db)[7] == ["x" * 300 + "7"]


@both
def test_replaced_items_are_freed(lists):
    with memoradb.open() as db:
        fill(db, lists)
        for _ in range(3):
            db.execute(f"MATCH (n:N) SET n.i = n.i + {ROWS} WITH n, n.i AS i SET n.l = {lists}")
        expected = read(db)
        db.storage.reclaimer.run()
        state = values_of(db).state
        assert state.items.length == 2 * ROWS and len(state.dictionary) <= ROWS + 7
        assert read(db) == expected


def test_items_count_towards_the_memory_limit():
    with memoradb.open(memory_limit="8MB") as db:
        fill(db, "range(-i - 2147483700, -i - 2147483641)")
        assert values_of(db).memory_bytes > 8 * 60 * ROWS
        with pytest.raises(MemoryLimitExceeded):
            fill(db, "range(i, i + 59)", 10_000)


def test_an_erasure_reaches_the_items_and_their_dictionary(tmp_path):
    with memoradb.open(tmp_path) as db:
        fill(db, "['all', CASE i WHEN 5 THEN 'zanzibar' ELSE 'own ' + i END]")
        db.execute(
            "MATCH (n:N) SET n.numbers = [1, CASE n.i WHEN 5 THEN $secret ELSE 2 END]", {"secret": 0x7A7A797978787777}
        )
        db.checkpoint()
        assert traces(tmp_path, ["zanzibar"]) and traces(tmp_path, ["wwxxyyzz"])
        expected = read(db)
        db.execute(ERASE)
    assert not traces(tmp_path, ["zanzibar", "wwxxyyzz"])
    with memoradb.open(tmp_path) as db:
        assert read(db) == {i: value for i, value in expected.items() if i != 5}
        assert values_of(db).form is Form.TYPED_LIST


@both
def test_lists_have_the_old_form_until_the_format_is_raised_and_they_are_written_whole(lists, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(FixedFormat, "has_latest_format", lambda self: False)
        patch.setattr("memoradb.storage.changeset.codec.encode_typed_lists", None)
        with memoradb.open(tmp_path) as db:
            fill(db, lists)
            db.checkpoint()
            db.execute(ERASE)
    assert not list(tmp_path.glob("nodes/*-items-*"))
    with memoradb.open(tmp_path) as db:
        db.execute("MATCH (n:N {i: 6}) SET n.l = []")
        db.checkpoint()
        assert values_of(db).form is Form.LIST
        db.execute("MATCH (n:N) SET n.l = reverse(n.l)")
        expected = read(db)
        db.checkpoint()
        assert values_of(db).form is Form.TYPED_LIST and read(db) == expected
    assert list(tmp_path.glob("nodes/*-items-*")) and check(str(tmp_path)).ok


@pytest.mark.parametrize("damage", ["span", "code"])
def test_the_check_finds_a_list_without_its_items(damage):
    with memoradb.open() as db:
        fill(db)
        assert list(inconsistencies(db.storage.store)) == []
        state = values_of(db).state
        if damage == "span":
            state.data[ROWS - 1] += 1
        else:
            state.items.array[3] = len(state.dictionary)
        assert list(inconsistencies(db.storage.store)) == ["Property `l` has lists whose items do not exist."]


@pytest.mark.usefixtures("chunks")
@pytest.mark.parametrize(("lists", "lost"), [(TAGS, "items-1"), (NUMBERS, "items-1"), (TAGS, "strings-1")])
def test_a_salvage_keeps_the_lists_that_have_lost_no_item(lists, lost, tmp_path):
    with memoradb.open(tmp_path / "db", history="1KB") as db:
        fill(db, lists, 9_000)
        expected = read(db)
        for _ in range(3):
            db.execute("CREATE (:Other)")
            db.checkpoint()
    for path in (*(tmp_path / "db").glob(f"nodes/property-*-{lost}-*"), *(tmp_path / "db").glob("log/*")):
        path.unlink()
    salvage(str(tmp_path / "db"), str(tmp_path / "saved"))
    with memoradb.open(tmp_path / "saved") as db:
        kept = {i: value for i, value in read(db).items() if value is not None}
    assert kept.items() < expected.items()
    assert len(kept) == (9_000 - 2_048 if lost == "items-1" else 8_192 - 7)
