"""The examples and import paths in the manual of a release still run. The pages come from git's history."""

import io
import pkgutil
import re
import subprocess
import tarfile

import pytest

from tests.docs.doc_blocks import parse_page, read_page
from tests.docs.doc_runner import ROOT, PageRun

RELEASES = ("14e83bd", "4312983")
_PATHS = re.compile(r"\bfrom (memoradb[\w.]*) import ([\w, ]+)|(?:`|import )(memoradb(?:\.\w+)+)(?=[`(\s])")
_FILES = (".json", ".toml", ".mcpb", ".yaml", ".service")


def released_pages(release):
    done = subprocess.run(["git", "archive", release, "README.md", "docs"], cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        pytest.skip(f"needs a clone with the commit {release}", allow_module_level=True)
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        return {one.name: archive.extractfile(one).read().decode() for one in archive if one.name.endswith(".md")}


PAGES = {(release, name): text for release in RELEASES for name, text in released_pages(release).items()}


def promised(page):
    """That something is "not supported yet" is no promise: a later version may support it."""
    return [
        block
        for block in page.examples
        if block.not_run is None and not (block.result and "not supported yet" in block.result.text)
    ]


def examples(page):
    return [(block.database, block.flags, block.text) for block in promised(page)]


def has_changed(release, name):
    """The examples of the other pages run with today's manual."""
    old = examples(parse_page(PAGES[release, name], ROOT / name))
    return old != (examples(read_page(ROOT / name)) if (ROOT / name).exists() else [])[: len(old)]


@pytest.mark.slow
@pytest.mark.parametrize(("release", "name"), [page for page in PAGES if has_changed(*page)])
def test_the_examples_of_a_released_page_run(release, name, tmp_path, monkeypatch):
    page = parse_page(PAGES[release, name], ROOT / name)
    monkeypatch.chdir(tmp_path)
    with PageRun(page, tmp_path) as run:
        assert [run.run(block) for block in promised(page)]


def import_paths():
    for module, names, path in _PATHS.findall("\n".join(PAGES.values())):
        yield from [path] if path else (f"{module}.{name.strip()}" for name in names.split(","))


@pytest.mark.parametrize("path", sorted({path for path in import_paths() if not path.endswith(_FILES)}))
def test_a_released_import_path_exists(path):
    if ".integrations." in path:  # importing it needs its framework
        module, *names = path.split(".")[2:]
        source = (ROOT / f"src/memoradb/integrations/{module}.py").read_text("utf-8")
        assert all(re.search(rf"^(class|def) {name}\b", source, re.MULTILINE) for name in names)
    else:
        assert pkgutil.resolve_name(path) is not None
