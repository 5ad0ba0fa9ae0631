"""Conditions, sorts and copies on stored bytes equal those on Python's strings, and read only their own rows."""

import sys
from collections.abc import Iterator

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, ListColumn, StringColumn
from memoradb.core.columnar.encoded_order import not_after
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.concurrency.pieces import utf8
from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import order_key
from memoradb.fuzz.thresholds import tiny
from memoradb.memql.kernels import compare, strings
from memoradb.memql.kernels.byte_search import BECOME_ASCII
from memoradb.memql.kernels.per_string import Memo
from memoradb.memql.kernels.string_sort import LeadingStrings, string_ranks
from memoradb.storage.disk.section import Section
from memoradb.storage.properties.dictionary import DECODED_AT_ONCE, PackedStrings, StringDictionary, pack
from tests.memql.kernels.scalar import law

KERNELS = compare.KERNELS | strings.KERNELS
LETTERS = [*"aabAkKsSiI@[`{ \0\nßİıΣσςéÉ\u212a\u0307\ufb01\ud800😀", "https://x.org/", "aaaaaaa"]  # noqa: RUF001
ATOMS = [*"aAkKsSiéßΣ.|", ".*", ".*", "(?i)", "(?iu)", "(a|ss)", "(b|)", "a?", "k+", "[^a]", "[ab]", "(?!a)", "(ab)*"]
texts = st.lists(st.sampled_from(LETTERS), max_size=4).map("".join)
cases = st.lists(st.sampled_from(["tolower", "toupper"]), max_size=2)


def stored(values: list[str], cut: int) -> StringDictionary:
    """Make a dictionary whose first ``cut`` strings are in files of eight."""
    starts = range(0, cut, 8)
    parts = [Section("part", pack(values[start : min(start + 8, cut)])) for start in starts]
    return StringDictionary(PackedStrings(parts, [*starts, cut], values[cut:]) if cut else values)


def whole(*values: str) -> StringColumn:
    return StringColumn(np.arange(len(values), dtype=np.int32), stored(list(values), len(values)))


@st.composite
def columns(draw) -> StringColumn:
    prefix = draw(st.just("") | texts)
    values = [prefix + text for text in draw(st.lists(texts, min_size=2, max_size=20, unique=True))]
    codes = draw(st.just(range(len(values))) | st.lists(st.integers(-1, len(values) - 1), min_size=1, max_size=40))
    return StringColumn(np.array(codes, np.int32), stored(values, draw(st.integers(0, len(values)))))


def recased(column: StringColumn, names: list[str], memo: Memo) -> tuple[StringColumn, list]:
    values = [column.item(row) for row in range(len(column))]
    for name in names:
        column, values = KERNELS[name](column, memo=memo), law(name, ListColumn(values))
    return column, values


class TestOnFewStrings:
    @pytest.fixture(autouse=True)
    def as_bytes(self) -> Iterator[None]:
        kernels = ("per_string.FEW_ROWS", "per_string.FEW_STRINGS", "string_sort.WANTED_SHARE")
        core = ("core.columnar.encoded_order.DECODED_MAX", "core.columnar.encoded_strings.ENCODED_MIN")
        with tiny([*core, "storage.properties.dictionary.COPIED_MIN", *(f"memql.kernels.{name}" for name in kernels)]):
            yield

    @given(columns(), cases, texts, st.integers(0, 40), st.integers(0, 9))
    @example(whole("ab", "cd"), [], "bc", 0, 0)
    @example(whole("\u212a", "İ", "K"), ["tolower"], "k", 1, 1)
    @example(whole("ß", "ss", "é"), ["toupper"], "SS", 0, 1)
    @example(whole("AΣ", "AΣA"), ["tolower"], "aς", 2, 2)
    def test_a_condition_is_the_scalar_one(self, column, names, text, start, length):
        values = recased(column, names, Memo())[1]
        joined = "".join(filter(None, values))
        for name in ("CONTAINS", "STARTS WITH", "ENDS WITH", "=", "<>", "<"):
            for part in (text, joined[start % (len(joined) + 1) :][:length], values[start % len(values)] or ""):
                constant = ConstantColumn(part, len(column))
                found = KERNELS[name](recased(column, names, Memo())[0], constant)
                assert found.values() == law(name, ListColumn(values), constant)

    @given(columns(), cases, st.lists(st.sampled_from(ATOMS), max_size=3).map("".join))
    @example(whole("\u212a", "K", "b"), [], "(?iu)k")
    @example(whole("ß", "ss", "b"), ["toupper"], "SS")
    def test_a_pattern_is_the_scalar_one(self, column, names, pattern):
        memo = Memo()
        column, values = recased(column, names, memo)
        for text in (pattern, f"(?s).*({pattern}).*"):
            constant = ConstantColumn(text, len(column))
            assert KERNELS["=~"](column, constant, memo).values() == law("=~", ListColumn(values), constant)

    @given(columns(), cases)
    def test_rows_are_copied_decoded_and_ranked(self, column, names):
        column, values = recased(column, names, Memo())
        assert EncodedStrings.at(*column.utf8()).decoded() == [value or "" for value in values]
        assert column.take(np.arange(40) % len(values)).values() == (values * 40)[:40]
        assert string_ranks(column).tolist() == list(map(sorted(set(values), key=order_key).index, values))

    @given(columns(), cases, st.integers(1, 3), st.booleans(), st.integers(3, 20))
    def test_the_first_rows_and_their_ties_are_kept(self, column, names, count, descending, size):
        leading, memo, kept = LeadingStrings(count, descending), Memo(), []
        for start in range(0, len(column), size):
            batch, values = recased(column.slice(start, start + size), names, memo)
            rows = leading.rows(batch)
            kept += values if rows is None else [values[row] for row in rows]
        values = recased(column, names, memo)[1]
        for value in sorted(values, key=order_key, reverse=descending)[:count]:
            assert kept.count(value) == values.count(value)


@given(texts, st.lists(texts, min_size=1), texts, st.booleans())
def test_a_bound_rules_out_only_later_strings(prefix, ends, end, descending):
    values = [prefix + text for text in ends]
    for bound in (end, prefix + end, prefix[:-1], values[0]):
        kept = not_after(EncodedStrings.at(*EncodedStrings.of(values).packed()), utf8(bound), descending).tolist()
        assert all(row in kept or (text < bound if descending else text > bound) for row, text in enumerate(values))


@pytest.mark.parametrize("convert", [str.lower, str.upper])
def test_all_characters_that_become_ascii_are_known(convert):
    others = np.arange(0x80, sys.maxunicode + 1, dtype="<u4").tobytes().decode("utf-32-le", "surrogatepass")
    assert convert(others).encode("ascii", "ignore") == convert(BECOME_ASCII[convert]).encode("ascii", "ignore")


NAMES = [f"{'Person' if i % 5 else 'José'} {i * 7 % 10_000}" for i in range(10_000)]


@pytest.fixture
def db(tmp_path) -> Iterator[memoradb.Database]:
    with memoradb.open(tmp_path) as database:
        database.import_nodes("P", {"name": NAMES, "mixed": [1, *NAMES[1:]]})
    with memoradb.open(tmp_path) as database:
        yield database


def test_a_search_and_a_first_top_k_decode_few_strings_and_sort_none(db, monkeypatch):
    sizes, decoded = [], EncodedStrings.decoded
    monkeypatch.setattr(EncodedStrings, "decoded", lambda self: sizes.append(len(self)) or decoded(self))
    monkeypatch.setattr(StringDictionary, "ranks", None)
    for condition in ("toLower(p.name) ENDS WITH 'son 123'", "toUpper(p.name) = 'JOSÉ 125'", "p.name =~ '.*n 123'"):
        assert db.execute(f"MATCH (p:P) WHERE {condition} RETURN count(*)").value() == 1
    assert db.execute("MATCH (p:P) WITH p ORDER BY p.name LIMIT 1 RETURN size(p.name)").value() == len(min(NAMES))
    assert sum(sizes) < DECODED_AT_ONCE + 100  # single reads also decode one step of a small dictionary


def test_a_repeated_top_k_comes_to_use_the_order_and_sees_a_change(db, monkeypatch):
    query = "MATCH (p:P) RETURN p.name ORDER BY p.name DESC LIMIT 1"
    assert [db.execute(query).value() for _ in range(5)] == [max(NAMES)] * 5
    db.execute("MATCH (p:P {mixed: 1}) SET p.name = 'Zoë'")
    monkeypatch.setattr(LeadingStrings, "_of_bytes", None)
    assert db.execute(query).value() == "Zoë"


def test_a_column_of_mixed_types_gives_null_or_an_error(db):
    assert db.execute("MATCH (p:P) RETURN count(p.mixed CONTAINS '')").value() == len(NAMES) - 1
    with pytest.raises(TypeMismatch):
        db.execute("MATCH (p:P) WHERE toLower(p.mixed) CONTAINS 'x' RETURN p")
