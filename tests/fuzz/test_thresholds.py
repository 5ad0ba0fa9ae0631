"""The table of thresholds names real constants, and making them tiny reaches every copy and leaves no trace."""

import sys
from importlib import import_module

import pytest

from memoradb.fuzz import thresholds
from memoradb.fuzz.strategies import imports
from memoradb.fuzz.thresholds import TINY, tiny
from memoradb.memql.exec.paths import bidirectional, groups
from memoradb.storage.index import frozen, upkeep

FIRST_SEARCHES = "memql.exec.paths.groups.FIRST_SEARCHES"


def test_every_threshold_is_defined_where_the_table_says_and_has_another_value():
    usual = {name: getattr(*thresholds.definition(name)) for name in TINY}
    assert [name for name in TINY if usual[name] == TINY[name]] == []
    with tiny(list(TINY)):
        assert {name: getattr(*thresholds.definition(name)) for name in TINY} == TINY
    assert {name: getattr(*thresholds.definition(name)) for name in TINY} == usual


def test_a_constant_that_is_imported_by_name_changes_too():
    with tiny([FIRST_SEARCHES]):
        assert TINY[FIRST_SEARCHES] == bidirectional.FIRST_SEARCHES
    assert bidirectional.FIRST_SEARCHES == groups.FIRST_SEARCHES != TINY[FIRST_SEARCHES]


def test_another_constant_with_the_same_name_and_the_generators_keep_their_values(monkeypatch):
    monkeypatch.setattr(upkeep, "TOGETHER_MIN", frozen.TOGETHER_MIN)
    usual = upkeep.TOGETHER_MIN, imports.SHARED_ROWS_MIN
    with tiny(["storage.index.frozen.TOGETHER_MIN", "memql.exec.writes.merge.SHARED_ROWS_MIN"]):
        assert usual == (upkeep.TOGETHER_MIN, imports.SHARED_ROWS_MIN)


def test_a_module_that_is_imported_meanwhile_gets_the_usual_value_back(monkeypatch, tmp_path):
    (tmp_path / "late.py").write_text("from .groups import FIRST_SEARCHES\n", "utf-8")
    package = sys.modules[groups.__package__]
    monkeypatch.setattr(package, "__path__", [*package.__path__, str(tmp_path)])
    with tiny([FIRST_SEARCHES]):
        late = import_module(".late", package.__name__)
    del sys.modules[late.__name__], package.late
    assert late.FIRST_SEARCHES == groups.FIRST_SEARCHES


def test_half_of_the_seeds_have_subsets_which_differ_and_cover_the_table():
    subsets = [tuple(names) for names in map(thresholds.subset, range(40)) if names]
    assert len(subsets) == len(set(subsets)) == 20
    assert set().union(*subsets) == set(TINY)


def test_a_failure_records_its_subset():
    with pytest.raises(ZeroDivisionError) as failure, thresholds.for_seed(3):
        raise ZeroDivisionError
    assert thresholds.recorded(*failure.value.__notes__) == thresholds.subset(3)
