"""Runs add up for one tree and seed, and for no other."""

import pytest

from tests.harness.projects import FILES, make_project, run_pytest, write
from tests.harness.results import FOLDER_VARIABLE, Record

STEPS = """\
import os, pytest

@pytest.fixture(autouse=True)
def noted(request):
    with open(os.environ["RAN"], "a") as file:
        print(request.node.name.removeprefix("test_"), file=file)

def test_first():
    pass

def test_skipped():
    pytest.skip("not here")

def test_second():
    if os.environ.get("TROUBLE") == "kill":
        os._exit(9)
    if os.environ.get("TROUBLE") == "interrupt":
        raise KeyboardInterrupt
    assert not os.environ.get("TROUBLE")

def test_third():
    pass
"""
ALL = ["first", "skipped", "second", "third"]


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs pytest in a project, and returns the tests that it has begun."""
    files = {name: FILES[name] for name in (".gitignore", "pyproject.toml")} | {"tests/test_steps.py": STEPS}
    root, ran = make_project(tmp_path / "project", monkeypatch, files), tmp_path / "ran"

    def run_in_project(*arguments, **variables):
        ran.write_text("")
        done = run_pytest(root, *arguments, RAN=str(ran), **variables)
        assert done.returncode == 0 or variables.get("TROUBLE"), done.stdout + done.stderr
        return ran.read_text().split()

    return run_in_project


@pytest.mark.parametrize("trouble", ["kill", "interrupt"])
def test_a_run_goes_on_after_an_interruption(run, trouble):
    assert run("--resume", TROUBLE=trouble) == ALL[:3]
    assert run("--resume", "-n", "1", "--dist", "loadfile") == ALL[1:]
    assert run("--resume", "-k", "not skipped") == []


def test_a_failure_counts_although_the_test_had_passed(run):
    assert run("--remember") == run("--remember", TROUBLE="fail") == ALL
    assert run("--resume") == ["skipped", "second"]


def test_another_tree_or_seed_begins_again(run, tmp_path):
    assert run("--resume") == run("--resume", MEMORADB_CAMPAIGN_SEED="7") == ALL
    write(tmp_path / "project/new.txt", "not committed")
    assert run("--resume") == ALL


def test_ci_remembers_only_in_the_folder_that_it_gives(run, tmp_path):
    assert run("--resume") == run("--resume", CI="1") == ALL
    own = {"CI": "1", FOLDER_VARIABLE: str(tmp_path / "results")}
    assert run("--remember", **own) == ALL and run("--resume", **own) == ["skipped"]


def test_the_processor_time_of_workers_and_their_children_is_printed_by_file(tmp_path, monkeypatch):
    spin = "import time\\nwhile time.process_time() < 1.1: pass"
    busy = f"import subprocess, sys\n\ndef test_busy():\n    subprocess.run([sys.executable, '-c', '{spin}'])\n"
    root = make_project(tmp_path, monkeypatch, FILES | {"tests/test_busy.py": busy})
    done = run_pytest(root, "--processor-time", "-n", "1")
    assert done.returncode == 0 and " s  tests/test_busy.py\n" in done.stdout, done.stdout


def test_half_a_line_is_no_pass(tmp_path):
    record = Record(tmp_path / "record")
    record.path.write_text("\na\t0.10 s\nb\t0.1")
    record.add("c", 1)
    assert record.passed() == {"a", "c"}


HIDDEN_BUG = """\
import memoradb
from memoradb.memql.compiled import support

def test_right_answer(monkeypatch):
    monkeypatch.delattr(support, "unwound")
    with memoradb.open(None) as db:
        assert db.execute("UNWIND [1, 2] AS i RETURN sum(i)").value() == 3
"""


def test_a_bug_of_the_compiler_fails_a_test_whose_answers_are_right(tmp_path, monkeypatch):
    files = {"pyproject.toml": FILES["pyproject.toml"], "tests/test_bug.py": HIDDEN_BUG}
    done = run_pytest(make_project(tmp_path / "project", monkeypatch, files), "--compile-at-once")
    assert "1 passed, 1 error" in done.stdout and "The compiler has failed with AttributeError" in done.stdout
