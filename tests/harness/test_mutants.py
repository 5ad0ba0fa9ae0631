"""A mutant counts as caught only if a test that covers it fails."""

import pytest

pytest.importorskip("cosmic_ray", reason="needs Cosmic Ray, which `make mutants` installs")

from tests.harness import mutants
from tests.harness.coverage_map import CoverageMap, record
from tests.harness.mutants import Outcome, covering, draw, try_mutant
from tests.harness.mutating import Mutant
from tests.harness.projects import SUMS, make_project, write

pytestmark = pytest.mark.slow

PATH = "sums/basic.py"


def test_each_place_in_a_function_gives_one_mutant():
    source = "LIMIT = 1\n\ndef save(file):\n    size: int | None = None\n    assert file and True\n    file.sync()\n"
    assert [mutant.source for mutant in draw({PATH: source}, 0)] == [source.replace("file.sync()", "pass")]
    assert sorted(mutant.line for mutant in draw({PATH: SUMS}, 0)) == [7, 7, 15]


def test_no_mutant_is_one_of_which_the_compiler_warns():
    source = "def is_waiting(mode):\n    return mode == 'wait'\n"
    drawn = {mutant.source for seed in range(30) for mutant in draw({PATH: source}, seed)}
    assert source.replace("==", "!=") in drawn and source.replace("==", "is") not in drawn


def test_the_outcomes(tmp_path, monkeypatch):
    root = make_project(tmp_path / "project", monkeypatch)
    broken = "from sums.basic import double\n\ndef test_broken():\n    assert double(1) == 0\n"
    write(root / "tests/sums/test_basic.py", broken)
    assert record(root, ["-q"]) == 1
    expected = [
        (7, "2 * number", "3 * number", Outcome.CAUGHT, "tests/far/test_far.py::test_double"),
        (7, "2 * number", "2 + number", Outcome.SURVIVED, ""),
        (15, "return 1", "return 2", Outcome.NOT_COVERED, ""),
    ]
    for line, old, new, *outcome in expected:
        mutant = Mutant(PATH, line, SUMS.replace(old, new))
        assert try_mutant(root, mutant, covering(CoverageMap.load(root), mutant, SUMS), 100) == tuple(outcome)


def test_a_failure_counts_although_a_blocked_thread_keeps_pytest_from_ending(tmp_path, monkeypatch):
    def never_ending(copy, arguments, seconds):
        status, output = run(copy, arguments, seconds)
        return None if status == 1 else status, output

    root, run = make_project(tmp_path / "project", monkeypatch), mutants._pytest
    monkeypatch.setattr(mutants, "_pytest", never_ending)
    mutant, test = Mutant(PATH, 7, SUMS.replace("2 * number", "3 * number")), "tests/far/test_far.py::test_double"
    assert try_mutant(root, mutant, {test}, 100) == (Outcome.CAUGHT, test)
    assert try_mutant(root, mutant, {test}, 0) == (Outcome.OUT_OF_TIME, "")
