"""Run tests with the lowest versions that pyproject.toml allows, and on the other supported Pythons."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from tests import campaigns
from tests.end_to_end.checkout import ROOT, clean_environment, run

pytestmark = pytest.mark.timeout(900)

UV = (sys.executable, "-m", "uv", "--quiet")
OF_THE_INTERPRETER = (
    "tests/test_display.py",
    "tests/memql/test_depth.py",
    "tests/core/ram/test_garbage.py",
    "tests/core/scalars/test_huge_text.py",
    "tests/bulk/sources/test_jsonl.py",
    "tests/memory/operations/test_recall.py",
    "tests/server/http/test_manners.py",
)
OF_THE_LIBRARIES = (
    *OF_THE_INTERPRETER,
    "tests/test_result.py",
    "tests/bulk/readers/test_csv.py",
    "tests/bulk/readers/test_tables.py",
    "tests/cli/test_editor.py",
    "tests/cli/test_main.py",
    "tests/cli/test_memory_import.py",
    "tests/storage/vector/test_vector_index.py",
    "tests/core/test_patterns.py",
    "tests/server/http/test_query.py",
    "tests/server/mcp/test_app.py",
    "tests/storage/graph/test_sums.py",
    "tests/storage/test_stored.py",
    "tests/storage/text/test_analyzer.py",
)
"""A file for each library's use. MEMORADB_TEST_VERSIONS names others, such as ``tests`` for all."""
SAMPLE_OF_THE_LIBRARIES = ("-m", "not slow", "-k", "not (test_depth.py or 14e83bd or 4312983 or 0b76467)")
"""Outside a full soak, the lowest versions leave out slow tests, deep statements and the data of three releases."""


def interpreter(version: str) -> str | Path:
    if sys.version.startswith(f"{version}."):
        return sys.executable
    installed = Path(os.environ.get("PYENV_ROOT", Path.home() / ".pyenv")).glob(f"versions/{version}.*/bin/python")
    return next(installed, None) or shutil.which(f"python{version}") or pytest.skip(f"Python {version} is missing")


@pytest.mark.parametrize(
    ("version", "resolution", "tests"),
    [
        pytest.param("3.14", "lowest-direct", OF_THE_LIBRARIES, marks=campaigns.SAMPLED),
        ("3.15", "highest", OF_THE_INTERPRETER),
    ],
    ids=["lowest", "3.15"],
)
def test_other_versions_pass(version, resolution, tests, tmp_path):
    python = tmp_path / "bin" / "python"
    run(interpreter(version), "-m", "venv", "--without-pip", tmp_path, cwd=tmp_path)
    install = (*UV, "pip", "install", "--python", python, "--only-binary", ":all:", "-r", "pyproject.toml")
    further = ("--extra", "test") if version == "3.14" else ()  # that extra has usearch
    run(*install, "--extra", "arrow", "--extra", "networkx", "--resolution", resolution, cwd=ROOT)
    run(*install, "--group", "main-tests", "--extra", "documents", *further, cwd=ROOT)  # keeps what is installed
    if tests is OF_THE_LIBRARIES and not (campaigns.SOAK_SEED and campaigns.SOAK_SCALE >= 1):
        tests = (*tests, *SAMPLE_OF_THE_LIBRARIES)
    chosen = os.environ.get("MEMORADB_TEST_VERSIONS", "").split() or tests
    options = ("-q", "--tb=short", "-p", "no:cacheprovider", "--ignore", __file__)
    env = clean_environment() | {"PYTHONPATH": str(ROOT / "src")}
    run(python, "-m", "pytest", *options, *chosen, cwd=ROOT, env=env, seconds=7_200)


@pytest.mark.parametrize("platform", ["x86_64-manylinux_2_28", "aarch64-apple-darwin", "x86_64-pc-windows-msvc"])
@pytest.mark.parametrize("version", ["3.14", "3.15"])
def test_every_dependency_has_a_wheel(version, platform):
    target = ("--python", sys.executable, "--python-version", version, "--python-platform", platform)
    extras = ("--extra", "arrow", "--extra", "embed")
    found = run(*UV, "pip", "compile", "pyproject.toml", "--only-binary", ":all:", *target, *extras, cwd=ROOT)
    assert ("usearch==" in found.stdout) == (version == "3.14")
