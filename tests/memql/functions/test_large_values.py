"""Expressions over large values can be cancelled, and obey the limits on length and memory."""

import pytest

import memoradb
from memoradb.core import limits
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled, LimitError, QueryMemoryExceeded
from memoradb.core.scalars import allocation, strings
from memoradb.memql.options import Options

SHARED = "reduce(l = [1], i IN range(1, 40) | [[l], [l]])"


@pytest.fixture(scope="module")
def run():
    with memoradb.open() as db:
        yield lambda text, given=None, **options: db.query_engine.execute(text, given, options=Options(**options))


class Countdown(Cancellation):
    def __init__(self, checks):
        super().__init__(SystemClock())
        self.left = checks

    def check(self):
        self.left -= 1
        if self.left < 0:
            raise Cancelled("Cancelled.")


@pytest.mark.parametrize(
    "expression",
    [
        *("range(1, 30000000)", "$s + $s", "reverse($s)", "toUpper($s)", "split($s, 'b')", "split($s, '')"),
        *("replace($s, 'a', 'c')", "trim($s, 'ab ')", "substring($s, 1)", "$s CONTAINS 'c'", "ai.embed($s)"),
        *(f"{SHARED} = {SHARED}", f"{SHARED} < {SHARED}", f"valueType({SHARED})", f"count(DISTINCT {SHARED})"),
    ],
)
def test_a_single_call_can_be_cancelled(run, expression):
    text = f"RETURN ({expression}) IS NULL"
    run("EXPLAIN " + text)
    with pytest.raises(Cancelled):
        run(text, {"s": "ab " * 10_000_000}, cancellation=Countdown(200))


def test_values_and_operators_share_one_memory_limit_and_nothing_counts_twice(run):
    text = "WITH $s + 'a' AS s UNWIND range(1, $n) AS i UNWIND range(1, 50) AS j RETURN i + j + size(s), $t + j"
    limit = {"memory_bytes_max": 10_000_000, "batch_rows": 500}
    run(text, {"s": "a" * 7_000_000, "t": "t" * 900, "n": 1}, **limit)
    run(text, {"s": "a", "t": "t" * 900, "n": 80}, **limit)
    with pytest.raises(QueryMemoryExceeded):
        run(text, {"s": "a" * 7_000_000, "t": "t" * 900, "n": 80}, **limit)
    run("UNWIND range(1, 700) AS i WITH collect($s + i) AS l RETURN size(l)", {"s": "a" * 10_000}, **limit)


def test_normalising_parameters_can_be_cancelled(run):
    with pytest.raises(Cancelled):
        run("RETURN size($l)", {"l": [1] * 1_000_000}, cancellation=Countdown(100))


@pytest.mark.parametrize(
    "text",
    [
        "RETURN size(range(1, 49000000))",
        "RETURN size(reduce(s = 'a', i IN range(1, 60) | s + s))",
        "RETURN size(reduce(l = [1], i IN range(1, 60) | l || l))",
        "RETURN size([i IN range(1, 2000) | range(1, i)])",
        "RETURN size([i IN range(1, 2000) | [j IN range(1, 2000) | i]])",
        "UNWIND range(1, 2000) AS i RETURN max(size($s + i))",
        f"RETURN size(collect(DISTINCT {SHARED.replace('[[l], [l]]', '[l, l]')}))",
    ],
)
def test_values_count_against_the_memory_limit(run, text):
    with pytest.raises(QueryMemoryExceeded):
        run(text, {"s": "a" * 10_000}, memory_bytes_max=4 << 20)


def test_freed_values_and_unwound_ranges_do_not_count(run):
    run("RETURN size(reduce(s = $s, i IN range(1, 500) | s + i))", {"s": "a" * 100_000}, memory_bytes_max=1 << 20)
    run("UNWIND range(1, 1000000) AS i RETURN sum(i)", memory_bytes_max=1 << 20)


@pytest.mark.parametrize(("start", "limit"), [("[1]", "LIST_LENGTH_MAX"), ("'a'", "STRING_LENGTH_MAX")])
def test_concatenation_obeys_the_length_limits(run, monkeypatch, start, limit):
    monkeypatch.setattr(limits, limit, 500_000)
    with pytest.raises(LimitError) as raised:
        run(f"RETURN size(reduce(x = {start}, i IN range(1, 20) | x + x))")
    assert raised.value.limit == limit


def test_a_lack_of_memory_is_our_error(run, monkeypatch):
    monkeypatch.setattr(strings, "reverse", lambda _: bytes(1 << 62))
    with pytest.raises(QueryMemoryExceeded, match="the system provides"):
        run("RETURN reverse('a')")


def test_the_system_is_asked_before_its_memory_is_used_up(run, monkeypatch):
    monkeypatch.setattr(allocation, "probe", lambda _: bytes(1 << 62))
    with pytest.raises(QueryMemoryExceeded, match="the system provides"):
        run("RETURN size(range(1, 1000000))")


def test_parsing_a_long_number_does_not_backtrack(run):
    run("RETURN toFloat($s), toInteger($s)", {"s": "1" * 1_000_000 + "x"})
    with pytest.raises(memoradb.MemoraDBError, match="not a duration"):
        run("RETURN duration($s)", {"s": "PT" + "1" * 1_000_000})
