"""``make test-changed`` chooses by the map where it can see, and by folders where it cannot."""

import shutil

import pytest

from tests.harness import changed, coverage_map
from tests.harness.changed import Selection
from tests.harness.folders import Folders, nearness
from tests.harness.projects import SUMS, make_project, write
from tests.harness.tree import ROOT

DOUBLE, CAPPED = "tests/far/test_far.py::test_double", "tests/sums/test_limits.py::test_capped"
NEAR = "tests/sums/test_limits.py"


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    with pytest.MonkeyPatch.context() as monkeypatch:
        root = make_project(tmp_path_factory.mktemp("project"), monkeypatch)
        assert coverage_map.record(root, ["-q", "-n", "1"]) == 0
        yield root


@pytest.fixture
def root(recorded, tmp_path):
    return shutil.copytree(recorded, tmp_path / "project")


def edit(root, old, new):
    write(root / "sums/basic.py", SUMS.replace(old, new))


@pytest.mark.parametrize(
    ("old", "new", "tests", "note"),
    [
        ("2 * number", "3 * number", {DOUBLE}, "1 tests cover"),
        ("def double(number):\n", "def added():\n    pass\n\n\ndef double(number):\n    added()\n", {DOUBLE}, "cover"),
        ("LIMIT = 10", "LIMIT = 11", {DOUBLE, CAPPED}, "2 tests cover"),
        ("return 1", "return 2", {NEAR}, "no test of `only_elsewhere`"),
        ("return 1", "return (", {NEAR}, "does not parse"),
        ("LIMIT = 10", "# Why.\nLIMIT = 10", set(), "only comments"),
    ],
)
def test_a_change_chooses_the_tests_that_run_it(root, old, new, tests, note):
    edit(root, old, new)
    selection = Selection(root, "HEAD")
    assert selection.tests == tests and note in selection.notes[0]


def test_a_failure_in_a_far_folder_is_found(root, capfd):
    edit(root, "2 * number", "3 * number")
    assert changed.run(root, "HEAD", ["-q"]) == 1
    assert "1 failed, 1 deselected" in capfd.readouterr().out


def test_without_a_map_it_goes_by_folders_and_says_so(root):
    shutil.rmtree(root / coverage_map.FOLDER)
    edit(root, "2 * number", "3 * number")
    selection = Selection(root, "HEAD")
    assert selection.tests == {NEAR} and "there is no coverage map" in selection.notes[0]


def test_a_test_that_is_newer_than_the_map_runs_whole(root):
    write(root / "tests/sums/test_new.py", "def test_new():\n    pass\n")
    before = changed.tree_id(root)
    edit(root, "2 * number", "3 * number")
    selection = Selection(root, before)
    assert selection.tests == {DOUBLE, "tests/sums/test_new.py"} and "stale" in selection.notes[1]


def test_data_belongs_to_the_nearest_tests_and_a_helper_to_those_that_import_it(root):
    write(root / "tests/sums/amounts.txt", "5")
    assert Selection(root, "HEAD").tests == {NEAR}
    write(root / "tests/far/shapes.py", "from ..sums import names\n")
    write(root / "tests/far/test_shapes.py", "from tests.far.shapes import names\n")
    before = changed.tree_id(root)
    write(root / "tests/sums/names.py", "NAME = 'Ada'\n")
    assert Selection(root, before).tests == {"tests/far/test_shapes.py"}


def test_an_unknown_commit_is_an_error_and_no_change_is_none(root, capfd):
    assert changed.run(root, "nowhere", []) == 4 and changed.run(root, "HEAD", []) == 0
    output = capfd.readouterr()
    assert "Cannot tell what has changed since nowhere" in output.err and "Nothing has changed" in output.out


def test_every_source_file_of_this_project_has_tests_by_its_folder():
    folders = Folders(ROOT, [path.relative_to(ROOT).as_posix() for path in ROOT.glob("tests/**/test_*.py")])
    for path in (ROOT / "src/memoradb").glob("[a-z]*"):
        file = (path / "__init__.py" if path.is_dir() else path).resolve().relative_to(ROOT).as_posix()
        assert folders.places_for(file), file


def test_a_files_own_tests_are_the_nearest():
    tests = ["tests/server/test_app.py", "tests/memory/test_spaces.py", "tests/memory/text/test_dates.py"]
    ranks = [nearness("memory/text/secrets.py", test) for test in (*tests, "tests/memory/text/test_secrets.py")]
    assert ranks == sorted(set(ranks))
