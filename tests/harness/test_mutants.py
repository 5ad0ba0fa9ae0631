"""Only changed lines are mutated, and a mutant counts as caught only if it makes a test fail."""

import ast
import subprocess
import sys
from collections import Counter

import pytest

pytest.importorskip("cosmic_ray", reason="needs Cosmic Ray, which `make mutants` installs")

from tests.harness.mutants import Ranking, changed_lines, draw
from tests.harness.projects import SUMS, make_project, write
from tests.harness.tree import git, tree_id

PATH = "sums/basic.py"
SEARCH = """\
def first_even(numbers, limit):
    assert numbers or limit
    if limit < 0:
        raise ValueError(limit)
    found = None
    for number in numbers:
        if number % 2 == 0 and number < limit:
            found = number
            break
    return found
"""
TESTS_OF_SEARCH = """\
import subprocess, sys
from sums.search import first_even

def test_broken():
    assert first_even([2, 4], 9) == 0

def test_odd():
    assert first_even([1, 12], 9) in (None, 12)

def test_in_another_process():
    subprocess.run([sys.executable, "-c", "from sums.search import *; assert first_even([2, 4], 9) == 2"], check=True)
"""
TESTS_WITH_A_SHARED_FIXTURE = """\
import pytest
from sums.search import first_even

@pytest.fixture(scope="module")
def found():
    return first_even([2, 4], 9)

@pytest.mark.parametrize("wrong", [3, 4])
def test_found(found, wrong):
    assert found != wrong
"""


def changes(source, lines, seed=0):
    mutants = draw({PATH: source}, {PATH: set(lines)}, seed)
    return [(ast.unparse(mutant.old), ast.unparse(mutant.new)) for mutant in mutants]


def commit(root):
    git(root, "-c", "user.name=Ada", "-c", "user.email=ada@example.org", "commit", "-qam", "Go on", "--no-gpg-sign")


def test_conditions_come_first():
    drawn = changes(SEARCH, range(11))
    guards = {("limit < 0", "False"), ("number % 2 == 0 and number < limit", "False")}
    operands = {("number % 2 == 0", "True"), ("number < limit", "True")}
    assert set(drawn[:5]) == guards | operands | {("break", "pass")} and len(drawn) > 5


def test_only_the_given_lines_of_functions_are_mutated():
    source = "LIMIT = 0 or 1\n\ndef save(file):\n    file.flush()\n    assert file and True\n    file.sync()\n"
    assert changes(source, [1, 5, 6]) == [("file.sync()", "pass")]


def test_no_mutant_is_one_of_which_the_compiler_warns():
    source = "def is_waiting(mode):\n    return mode == 'wait'\n"
    drawn = {new for seed in range(30) for _, new in changes(source, [2], seed)}
    assert "return mode != 'wait'" in drawn and "return mode is 'wait'" not in drawn


def test_a_range_has_the_lines_that_still_exist_where_they_are_now(tmp_path, monkeypatch):
    root = make_project(tmp_path, monkeypatch)
    edited = SUMS.replace("2 * number", "number + number").replace("return 1", "return 2")
    write(root / PATH, edited)
    commit(root)
    write(root / PATH, "# A new line.\n" + edited.replace("return 2", "return 3"))
    tree = tree_id(root)
    assert changed_lines(root, "HEAD~..HEAD", tree, []) == {PATH: {8}}
    assert changed_lines(root, "HEAD~", tree, ["sums"]) == {PATH: {1, 8, 16}}
    assert changed_lines(root, "HEAD~", tree, ["other"]) == {}


def test_the_mirrored_file_ranks_first_and_an_unrelated_one_last():
    tests = {
        "tests/test_unrelated.py": "",
        "tests/test_naming.py": "only_elsewhere()",
        "tests/test_changed.py": "",
        "tests/sums/test_basic.py": "double(), capped()",
    }
    ranked = Ranking(tests).likeliest(PATH, SUMS, Counter(["tests/test_changed.py"]))
    assert (ranked[0], ranked[-1]) == ("tests/sums/test_basic.py", "tests/test_unrelated.py")


def test_the_outcomes_leave_the_checkout_as_it_was(tmp_path, monkeypatch):
    root = make_project(tmp_path, monkeypatch)
    write(root / "sums/search.py", SEARCH)
    write(root / "tests/sums/test_search.py", TESTS_OF_SEARCH)
    before = tree_id(root)
    command = [sys.executable, "-m", "tests.harness.mutants", "HEAD", "--count=9", "--seconds=200"]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    assert "search.py:3: affects no test that ran" in done.stdout, done.stdout + done.stderr
    assert "search.py:7: caught by tests/sums/test_search.py::test_odd" in done.stdout
    assert "search.py:7: survived 1 tests that it affects" in done.stdout
    assert "search.py:9: caught by tests/sums/test_search.py::test_in_another_process" in done.stdout
    assert done.returncode == 1 and tree_id(root) == before


@pytest.mark.parametrize(("options", "outcome"), [([], "caught by"), (["--seconds=0.0001"], "undecided")])
def test_a_mutant_that_a_named_file_catches_is_never_a_survivor(tmp_path, monkeypatch, options, outcome):
    root, file = make_project(tmp_path, monkeypatch), "tests/sums/test_search.py"
    write(root / "sums/search.py", SEARCH)
    write(root / file, TESTS_WITH_A_SHARED_FIXTURE)
    command = [sys.executable, "-m", "tests.harness.mutants", "HEAD", "--count=5", *options, "--tests", file]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    assert f"search.py:9: {outcome}" in done.stdout, done.stdout + done.stderr
