"""A mutant counts as caught only if a test that covers it fails."""

import pytest

pytest.importorskip("cosmic_ray", reason="needs Cosmic Ray, which `make mutants` installs")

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
