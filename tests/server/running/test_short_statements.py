"""A statement counts as short by its recent runs, not by a single one."""

import memoradb
from memoradb.server.running.short_statements import SHORT_NS, SHORT_ROWS_MAX, ShortStatements

TEXT = "UNWIND range(1, $rows) AS i RETURN i"
QUICK_NS, SLOW_NS = SHORT_NS // 5, 1_000 * SHORT_NS


def after(*times_ns, rows=1):
    statements = ShortStatements()
    with memoradb.open() as database:
        result = database.query_engine.execute(TEXT, {"rows": rows})
    for used_ns in times_ns:
        statements.ran(TEXT, result, used_ns, None)
    return statements


def is_short_after(*times_ns, rows=1):
    return after(*times_ns, rows=rows).get(TEXT) is not None


def test_one_slow_run_is_forgiven_and_several_are_not():
    assert is_short_after(QUICK_NS, SLOW_NS)
    assert not is_short_after(QUICK_NS, SLOW_NS, SLOW_NS, SLOW_NS)


def test_a_slow_first_run_is_soon_forgotten():
    assert not is_short_after(SLOW_NS)
    assert is_short_after(SLOW_NS, QUICK_NS, QUICK_NS, QUICK_NS)


def test_a_statement_with_many_rows_is_not_short():
    assert not is_short_after(QUICK_NS, rows=SHORT_ROWS_MAX + 1)


def test_a_statement_starts_as_long_only_while_its_runs_are_slow():
    assert after(SLOW_NS, SLOW_NS).is_long(TEXT)
    assert not after(SLOW_NS).is_long(TEXT)
    assert not after(SLOW_NS, SLOW_NS, QUICK_NS).is_long(TEXT)
    assert not after(QUICK_NS, QUICK_NS, rows=SHORT_ROWS_MAX + 1).is_long(TEXT)
