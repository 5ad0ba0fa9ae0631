"""The latest values of a column: reads, writes of other types, and the chunks of checkpoints."""

from dataclasses import replace
from math import inf, nan

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn, ListColumn, TypedColumn, lift, packed
from memoradb.core.numeric.arrays import all_true
from memoradb.core.numeric.growth import grown
from memoradb.core.temporal.datetimes import Date
from memoradb.storage.disk.section import place
from memoradb.storage.properties.forms import Form, started
from memoradb.storage.properties.overwrites import replaced
from memoradb.storage.properties.pieced import PiecedList, decoded_cache
from memoradb.storage.properties.values import Values
from tests.storage.internals import as_written
from tests.storage.work import calls_to
from tests.storage.workload import slots
from tests.windows.skips import not_on_windows

VECTOR = [0.5] * 8


def values_of(items, *singly):
    values = Values()
    values.append(0, ListColumn(list(items)))
    for slot, item in enumerate(singly, len(items)):
        values.append_one(slot, item)
    return values


def read(values, count):
    return list(values.gather(np.arange(count)).values())


def dumped(values, pin=None):
    return as_written(values.dump("p", pin or values.pin(), lambda _: {}))


def loaded(sections):
    values = Values()
    values.load("p", sections)
    return values


@pytest.fixture
def chunks(monkeypatch):
    """Use chunks of four rows."""
    for module in ("disk.section", "properties.values", "properties.items"):
        monkeypatch.setattr(f"memoradb.storage.{module}.CHUNK_ROWS", 4)


@pytest.fixture
def regions(chunks, monkeypatch):
    """Let files be mapped over arrays of any size."""
    monkeypatch.setattr("memoradb.core.ram.regions.REGION_BYTES", 1)


# --- reading


@pytest.mark.parametrize("item", [1, "a", ["a"], b"a", VECTOR])
def test_a_range_after_the_last_value_is_null(item):
    values = values_of([item, item])
    assert (values.is_null_in(0, 2), values.is_null_in(2, 9)) == (False, True)


def test_a_misfit_is_not_null():
    values = values_of([1, 2], "a")
    assert (values.is_null_in(2, 3), values.is_null_in(3, 9)) == (False, True)


def test_a_stored_list_is_neither_decoded_to_find_nulls_nor_read_item_by_item():
    values = loaded(dumped(values_of([["a"]] * 20)))
    assert calls_to(PiecedList.take, values.is_null_in, 0, 20) == 0
    assert calls_to(PiecedList.__getitem__, read, values, 20) == 0


def test_a_run_of_slots_may_reach_beyond_the_values():
    assert read(values_of(range(70)), 80) == [*range(70), *[None] * 10]


def test_a_reader_may_come_between_the_choice_of_a_form_and_the_first_value():
    values = Values()
    values.state = started(Form.INTEGER)
    assert read(values, 2) == [None, None]


def test_a_stored_column_without_nulls_has_no_mask_to_scan():
    assert calls_to(all_true, read, loaded(dumped(values_of(range(9)))), 9) == 0


@pytest.mark.parametrize(("asked", "gathers"), [(range(100), 0), (range(0, 5_000, 2), 1), ([3, 7], 2)])
def test_a_run_is_sliced_and_the_mask_is_gathered_only_for_few_slots(asked, gathers):
    assert calls_to(np.ndarray.take, values_of(range(5_000)).gather, np.array(asked)) == gathers


def test_nulls_are_not_taken_for_misfits():
    assert calls_to(replaced, read, values_of([1, None, 3]), 3) == 0
    assert isinstance(values_of([1, None, 3], "a").gather(np.arange(3)), TypedColumn)


# --- writing


@pytest.mark.parametrize("old", [1, "a", Date(1)])
@pytest.mark.parametrize("new", [2, 2.5, "b"])
def test_a_constant_of_any_type_is_appended_unchanged(old, new):
    values = values_of([old, old])
    values.append(2, ConstantColumn(new, 2))
    assert read(values, 4) == [old, old, new, new]


@pytest.mark.parametrize("conversion", [packed, lift])
def test_strings_that_were_looked_up_are_not_converted_again(conversion):
    values = values_of("ab")
    assert calls_to(conversion, values.append, 2, values.state.dictionary.look_up(["b", "c"])) == 0


def test_a_single_value_is_written_without_the_work_of_a_batch():
    values = values_of([1, 2])
    assert calls_to(grown, values.append, 2, ListColumn([3])) == calls_to(grown, values.put, 0, 4) == 0
    assert read(values, 3) == [4, 2, 3]


def test_nulls_do_not_choose_a_form():
    values = Values()
    values.append_one(0, None)
    values.overwrite(slots(0, 1), ListColumn([None, None]))
    assert values.form is Form.EMPTY


def test_a_value_is_appended_to_a_stored_column_without_nulls(chunks):
    values = loaded(dumped(values_of(range(4))))
    values.append_one(5, 5)
    assert read(values, 6) == [0, 1, 2, 3, None, 5]


@pytest.mark.parametrize(("count", "repeats", "form"), [(7, 1, Form.STRING), (8, 5, Form.STRING), (8, 1, Form.LIST)])
def test_long_strings_lose_their_dictionary_if_they_are_many_and_rarely_repeat(monkeypatch, count, repeats, form):
    monkeypatch.setattr("memoradb.storage.properties.values.DISTINCT_MIN", 8)
    assert values_of([f"{number:0300}" for number in range(count)] * repeats).form is form


@pytest.mark.parametrize("item", [1, "a"])
def test_a_null_in_a_typed_batch_removes_a_misfit(item):
    values = values_of([item] * 8, 2.5)
    values.overwrite(np.arange(9), lift([item] * 8 + [None]))
    assert read(values, 9) == [item] * 8 + [None]


def test_vectors_take_no_rows_in_the_form_but_the_values_that_replace_them_do():
    values = values_of([1, 2])
    values.overwrite(slots(2, 3), ListColumn([VECTOR, VECTOR]))
    assert values.length == 2
    values.overwrite(slots(2, 3), ConstantColumn(7, 2))
    assert read(values, 4) == [1, 2, 7, 7]


def test_a_vector_that_is_written_singly_may_replace_another():
    values = values_of([VECTOR, VECTOR])
    values.append_one(0, [1.5] * 8)
    assert read(loaded(dumped(values)), 2) == [[1.5] * 8, VECTOR]


def test_numbers_have_no_unused_strings():
    assert values_of([1, 2]).unused_bytes([slots(0)]) == 0


# --- checkpoints


def test_sections_without_files_have_no_size_on_disk():
    assert loaded([replace(section, file=None) for section in dumped(values_of([1, 2]))]).file_bytes == 0


def test_only_changed_and_new_chunks_are_written(chunks):
    before = dumped(values_of(range(8)))
    values = loaded(before)
    values.put(5, -1)
    values.append_one(12, 12)
    after = dumped(values)
    assert after[0] is before[0]
    assert read(loaded(after), 13) == [0, 1, 2, 3, 4, -1, 6, 7, None, None, None, None, 12]


def test_clean_chunks_are_written_again_if_the_form_changes_during_a_checkpoint(chunks):
    values = loaded(dumped(values_of(range(8))))
    values.append_one(8, 8)
    pin = values.pin()
    values.append(9, ListColumn(list("abcdef")))
    assert read(loaded(dumped(values, pin)), 9) == list(range(9))


def test_a_misfit_is_stored_only_in_its_own_chunk(chunks):
    first, second, _ = dumped(values_of(range(5), "a"))
    assert "misfits" not in first.arrays and "misfits" in second.arrays


@pytest.mark.parametrize(
    ("items", "expected"),
    [
        ([3, None, 1], (1, 3)),
        ([0.5, 1.5], (0.5, 1.5)),
        (["a", "b"], None),
        ([None] * 4 + [1], None),
        ([0.5, nan], None),
        ([0.5, inf], None),
        ([0.5, -inf], None),
    ],
)
def test_a_chunk_records_the_range_of_finite_numbers_only(chunks, items, expected):
    metadata = dumped(values_of(items))[0].metadata
    assert (metadata.get("min"), metadata.get("max")) == (expected or (None, None))


def test_an_unread_column_stays_unread_through_a_checkpoint():
    values = loaded(dumped(values_of([1, 2])))
    values.installed("p", dumped(values))
    assert values.memory_bytes == 0 and read(values, 2) == [1, 2]


def test_the_first_string_may_come_during_a_checkpoint():
    values = Values()
    sections = dumped(values)
    values.append_one(0, "a")
    values.installed("p", sections)
    assert read(values, 1) == ["a"]


def test_a_list_leaves_memory_only_if_it_is_given_a_cache():
    values = values_of([b"a", b"b"])
    before = values.memory_bytes
    values.installed("p", dumped(values))
    assert values.memory_bytes == before
    values.installed("p", dumped(values), decoded_cache())
    assert values.memory_bytes == 0


@pytest.mark.parametrize(("old", "new"), [(1, 2), (1, None), (["a"], ["b"]), ([1], [1 << 40]), (b"a", b"b")])
@pytest.mark.parametrize("is_late", [False, True])
def test_a_write_before_or_during_a_checkpoint_outlasts_its_installation(regions, old, new, is_late):
    values = values_of([old] * 8)
    early = dumped(values) if is_late else None
    values.put(0, new)
    values.installed("p", early or dumped(values), decoded_cache())
    assert read(values, 8) == [new] + [old] * 7


@not_on_windows("it has no regions")
def test_each_full_chunk_is_mapped_once_and_only_the_rest_takes_memory(regions):
    values = values_of(range(10))
    assert [calls_to(place, values.installed, "p", dumped(values)) for _ in range(2)] == [2, 0]
    for mapped in (values, loaded(dumped(values))):
        assert read(mapped, 10) == list(range(10))
        assert mapped.memory_bytes == 2 * 8


def test_small_arrays_are_left_as_they_are(chunks):
    values = values_of(range(10))
    assert calls_to(place, values.installed, "p", dumped(values)) == 0
    assert values.state.writable


def test_a_large_dictionary_is_read_from_its_own_sections(monkeypatch):
    monkeypatch.setattr("memoradb.storage.properties.dictionary.PART", 8)
    monkeypatch.setattr("memoradb.storage.properties.dictionary.PACKED_MIN", 8)
    strings = list(map(str, range(20)))
    values = values_of(strings)
    values.installed("p", dumped(values))
    assert read(values, 20) == strings


@pytest.mark.parametrize(("items", "added"), [([VECTOR, "a"], None), ([VECTOR, VECTOR], "a"), (["a", 1], None)])
def test_packing_an_old_list_keeps_the_values_that_are_no_vectors(items, added):
    old = values_of([b"a", b"b"])
    old.state.data[:], old.needs_packing = items, True
    values = loaded(dumped(old))
    values.append_one(2, added)
    for step in values.packing():
        step()
    assert read(values, 3) == [*items, added]
