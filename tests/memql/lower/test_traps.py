"""On DuckDB, no trap gives another answer than MemoraDB's."""

import pytest

from tests.memql.lower.judge import duck, exported
from tests.memql.lower.traps import TRAPS, check, check_spellings, graph


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    with graph() as database:
        yield database, exported(database, tmp_path_factory.mktemp("traps"))


@pytest.mark.parametrize("trap", TRAPS, ids=range(1, len(TRAPS) + 1))
def test_a_trap_has_its_expected_outcome(trap, tables):
    check(trap, *tables, duck())


def test_names_and_values_of_any_spelling_stay_names_and_values(tmp_path):
    check_spellings(tmp_path, duck())
