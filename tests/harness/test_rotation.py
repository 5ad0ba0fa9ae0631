"""The fixed part and the slices together are all tests, whatever has happened to the table of costs."""

import shutil
from collections import Counter
from hashlib import sha1

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.harness.costs import CHEAP_SECONDS_MAX, TABLE, FileCosts, read_table, write_table
from tests.harness.projects import FILES, make_project, run_pytest, write
from tests.harness.rotation import ALL, SLICES, Rotation, chosen_slice, divide, slice_of_commit
from tests.harness.tree import ROOT, git

TESTS = """\
import pytest

def test_cheap():
    pass

def test_slow():
    pass

@pytest.mark.gate
def test_gate():
    pass
"""
MEASURED = [f"tests/test_{name}.py" for name in SLICES]
FIXED = {f"{file}::test_{name}" for file in MEASURED for name in ("cheap", "gate")}
SLOW = {f"{file}::test_slow" for file in MEASURED}


@pytest.fixture
def project(tmp_path, monkeypatch):
    files = {name: FILES[name] for name in (".gitignore", "pyproject.toml")} | dict.fromkeys(MEASURED, TESTS)
    root = make_project(tmp_path, monkeypatch, files)
    seconds = {"test_cheap": CHEAP_SECONDS_MAX, "test_slow": CHEAP_SECONDS_MAX + 0.01, "test_gate": 9}
    write_table(root, {file: FileCosts.measured(root / file, seconds, {"test_gate"}) for file in MEASURED})
    return root


def collected(root, *options):
    """Return the ids of the tests that a run would take, and all that it prints."""
    output = run_pytest(root, "--collect-only", *options).stdout
    return {line for line in output.splitlines() if "::" in line}, output


@given(st.dictionaries(st.text(max_size=3), st.floats(0, 500)))
def test_slices_differ_by_at_most_one_file_and_do_not_depend_on_the_order(seconds):
    slices = divide(seconds)
    assert slices.keys() == seconds.keys() and slices == divide(dict(reversed(seconds.items())))
    totals = [sum(seconds[file] for file in seconds if slices[file] == name) for name in SLICES]
    assert max(totals) - min(totals) <= max(seconds.values(), default=0) + 1e-6


def test_commits_choose_each_slice_equally_often(project):
    chosen = Counter(slice_of_commit(sha1(str(number).encode()).hexdigest()) for number in range(300 * len(SLICES)))
    assert chosen.keys() == set(SLICES) and min(chosen.values()) > 250
    assert chosen_slice(project) == slice_of_commit(git(project, "rev-parse", "HEAD"))


@pytest.mark.parametrize("place", ["", "unpacked"])
def test_a_source_archive_runs_all_slices_and_says_so(project, place, capsys):
    if place:
        (project / place).mkdir()
    else:
        shutil.rmtree(project / ".git")
    assert chosen_slice(project / place) == ALL and "all slices run" in capsys.readouterr().err


def test_the_fixed_part_and_the_slices_are_all_tests(project):
    rotating = Counter()
    for name in SLICES:
        tests, output = collected(project, "--slice", name)
        assert tests > FIXED and f"make test-all SLICE={name}" in output and "out of date" not in output
        rotating.update(tests - FIXED)
    assert rotating == dict.fromkeys(SLOW, 1)
    assert collected(project, "--slice", ALL)[0] == collected(project)[0] == FIXED | SLOW


def test_each_test_of_this_project_is_in_one_slice_or_in_all():
    rotation = Rotation(ROOT)
    for file, costs in read_table(ROOT).items():
        for name in (*costs.slow, *costs.gates, "test_that_the_table_does_not_name"):
            count = sum(rotation.runs(chosen, f"{file}::{name}") for chosen in SLICES)
            assert count == (1 if name in costs.slow and file in rotation.current else len(SLICES))


def rename_a_test(root):
    write(root / MEASURED[0], TESTS.replace("test_slow", "test_renamed"))
    return {f"{MEASURED[0]}::test_renamed"}


def edit_a_file(root):
    write(root / MEASURED[0], f"{TESTS}# edited\n")
    return {f"{MEASURED[0]}::test_slow"}


def rename_a_file(root):
    (root / MEASURED[0]).rename(root / "tests/test_renamed.py")
    return {"tests/test_renamed.py::test_slow"}


def delete_the_table(root):
    (root / TABLE).unlink()
    return SLOW


def leave_a_conflict_in_the_table(root):
    write(root / TABLE, f"<<<<<<< HEAD\n{(root / TABLE).read_text()}")
    return SLOW


@pytest.mark.parametrize(
    "change", [rename_a_test, edit_a_file, rename_a_file, delete_the_table, leave_a_conflict_in_the_table]
)
def test_what_the_table_does_not_describe_runs_in_every_slice_and_the_run_says_so(project, change):
    expected, rotation = change(project), Rotation(project)
    for name in SLICES:
        assert all(rotation.runs(name, test) for test in expected)
        said = "\n".join(rotation.describe(name))
        assert "out of date" in said and all(test.partition("::")[0] in said for test in expected)


def test_the_mark_slow_comes_from_the_table_also_after_an_edit(project):
    edit_a_file(project)
    assert collected(project, "-m", "not slow")[0] == {f"{file}::test_cheap" for file in MEASURED}
    assert collected(project, "-m", "gate or not slow")[0] == FIXED


def test_a_seed_gives_another_order_of_the_same_tests(project):
    def order(*options):
        return [line for line in collected(project, *options)[1].splitlines() if "::" in line]

    plain, shuffled = order(), order("--shuffle", "1")
    assert shuffled == order("--shuffle", "1") != plain and sorted(shuffled) == sorted(plain)
