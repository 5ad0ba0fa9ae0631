"""On DuckDB, no trap gives another answer than MemoraDB's."""

import pytest

from tests.memql.lower.judge import duck, exported
from tests.memql.lower.traps import TRAPS, check, graph


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    with graph() as database:
        yield database, exported(database, tmp_path_factory.mktemp("traps") / "a 'b' [c]*?{d,e}%20$")


@pytest.mark.parametrize("trap", TRAPS, ids=range(1, len(TRAPS) + 1))
def test_a_trap_has_its_expected_outcome(trap, tables):
    check(trap, *tables, duck())
