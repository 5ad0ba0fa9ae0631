"""The folders of the repository and the package `memoradb` agree with each other."""

import ast
import os
import re
import tomllib
from collections import Counter
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
CONFIG = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
TOOL = CONFIG["tool"]
OUTSIDE = {"tests", "bench", "docs", "examples", "ui", "src"}
FOLDERS = sorted(path.name for path in ROOT.iterdir() if (path / "__init__.py").is_file() and path.name not in OUTSIDE)


def test_every_folder_is_linked_under_src() -> None:
    links = {p.name: os.readlink(p) for p in (ROOT / "src/memoradb").iterdir() if p.is_symlink()}
    assert links == {name: f"../../{name}" for name in FOLDERS}


def test_every_folder_is_packaged() -> None:
    assert TOOL["hatch"]["build"]["hooks"]["custom"]["folders"] == FOLDERS


def test_every_folder_is_type_checked() -> None:
    assert {f"src/memoradb/{name}" for name in FOLDERS} <= set(TOOL["basedpyright"]["include"])


@pytest.mark.parametrize("name", FOLDERS)
def test_bare_import_is_refused(name: str) -> None:
    source = (ROOT / name / "__init__.py").read_text("utf-8")
    with pytest.raises(ImportError, match=f"write `import memoradb.{name}`"):
        exec(compile(source, name, "exec"), {"__name__": name})


def _absolute_imports(path: Path) -> list[str]:
    tree = ast.parse(path.read_text("utf-8"))
    return [node.module or "" for node in ast.walk(tree) if isinstance(node, ast.ImportFrom) and node.level == 0]


@pytest.mark.parametrize("name", FOLDERS)
def test_a_dot_stays_inside_and_memoradb_crosses(name: str) -> None:
    own = f"memoradb.{name}"
    for path in (ROOT / name).rglob("*.py"):
        where = path.relative_to(ROOT)
        for module in _absolute_imports(path):
            assert not f"{module}.".startswith(f"{own}."), f"{where}: use a dot for {module}"
            assert module.split(".")[0] not in FOLDERS, f"{where}: write memoradb.{module}"


def _imported_names(path: Path) -> set[str]:
    """Return every part of the dotted names in a file's imports."""
    names = set()
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Import | ast.ImportFrom):
            names.update(part for alias in node.names for part in alias.name.split("."))
        if isinstance(node, ast.ImportFrom) and node.module:
            names.update(node.module.split("."))
    return names


def test_no_file_imports_a_test_file() -> None:
    """What test files share belongs in a helper module, so that each loads only what it needs."""
    paths = [*(ROOT / "tests").rglob("*.py"), *(ROOT / "bench").rglob("*.py")]
    test_files = {path.stem for path in paths if path.name.startswith("test_")}
    # Parsing every file would take seconds.
    suspects = [path for path in paths if re.search(r"(?<!def )\btest_", path.read_text("utf-8"))]
    assert [path for path in suspects if _imported_names(path) & test_files] == []


def test_the_layers_of_the_server_name_every_module_of_its_topic_folders():
    """The linter's own check for missing layers does not look into these folders."""
    (contract,) = (c for c in TOOL["importlinter"]["contracts"] if c.get("containers") == ["memoradb.server"])
    listed = set(re.findall(r"[\w.]+", " ".join(contract["layers"])))
    for folder in contract["exhaustive_ignores"]:
        modules = {f"{folder}.{file.stem}" for file in (ROOT / "server" / folder).glob("[!_]*.py")}
        assert modules - listed == set()


def test_the_engine_and_the_map_of_the_code_stay_short():
    assert (ROOT / "storage/engine.py").read_text("utf-8").count("\n") <= 600
    assert (ROOT / "ARCHITECTURE.md").stat().st_size <= 12_000


@pytest.mark.parametrize("name", ["core", "server"])
def test_no_folder_is_a_heap_of_modules(name):
    counts = Counter(path.parent.relative_to(ROOT) for path in (ROOT / name).rglob("[!_]*.py"))
    assert {folder: count for folder, count in counts.items() if count > 30} == {}
