"""The examples and import paths in the manual of the last release still work. The pages come from git's history."""

import io
import pkgutil
import re
import subprocess
import tarfile

import pytest

from memoradb.core.version import OLDEST_PEER, __version__
from tests.docs.doc_blocks import parse_page, read_page
from tests.docs.doc_rendering import agrees
from tests.docs.doc_runner import ROOT, ExampleError, PageRun
from tests.released.broken_examples import BROKEN, REMOVED_PATHS
from tests.released.running import LAST_RELEASE

_PATHS = re.compile(r"\bfrom (memoradb[\w.]*) import ([\w, ]+)|(?:`|import )(memoradb(?:\.\w+)+)(?=[`(\s])")
_FILES = (".json", ".toml", ".mcpb", ".yaml", ".service")
_LOGGER = re.compile(r"\blogger\s+`[\w.]+`")
"""A logger's name looks like an import path."""


def released_pages():
    command = ["git", "archive", LAST_RELEASE, "README.md", "docs"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        pytest.skip(f"needs a clone with the commit {LAST_RELEASE}", allow_module_level=True)
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        pages = {one.name: archive.extractfile(one).read().decode() for one in archive if one.name.endswith(".md")}
    return {name: text.replace(OLDEST_PEER, __version__) for name, text in pages.items()}  # examples print the version


PAGES = released_pages()


def promised(page):
    """That something is "not supported yet" is no promise: a later version may support it."""
    return [
        block
        for block in page.examples
        if block.not_run is None and not (block.result and "not supported yet" in block.result.text)
    ]


def examples(page):
    return [(block.database, block.flags, block.text, block.result and block.result.text) for block in promised(page)]


TODAY = [examples(read_page(page)) for page in (ROOT / "README.md", *ROOT.glob("docs/**/*.md"))]


def has_changed(name):
    """The examples of the other pages run with today's manual, where some page begins with them."""
    old = examples(parse_page(PAGES[name], ROOT / name))
    return all(old != new[: len(old)] for new in TODAY)


def problem_of(run, block):
    """Run an example, and say how it fails or what else it prints. Return None if it works as its page says."""
    try:
        outcome = run.run(block)
    except ExampleError as error:
        return str(error)
    if block.result and outcome.compared and not agrees(block.result.text, outcome.text, outcome.ordered):
        return f"prints\n{outcome.text}"
    return None


@pytest.mark.gate
@pytest.mark.parametrize("name", [name for name in PAGES if has_changed(name)])
def test_the_examples_of_a_released_page_run(name, tmp_path, monkeypatch):
    page = parse_page(PAGES[name], ROOT / name)
    monkeypatch.chdir(tmp_path)
    problems = []
    with PageRun(page, tmp_path) as run:
        for block in promised(page):
            example = name, block.start + 1
            problem = problem_of(run, block)
            if problem and example not in BROKEN:
                problems.append(f"{example}\n{block.text}\n{problem}")
            elif not problem and example in BROKEN:
                problems.append(f"{example} works as it did. Delete it from the list of broken examples.")
    assert not problems, "\n\n".join(problems)


def test_each_broken_example_exists_and_has_its_step_in_the_changelog():
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    section = " ".join(changelog.split(f"\n## To {__version__}\n")[1].split("\n## ")[0].split())
    for (name, line), step in BROKEN.items():
        page = parse_page(PAGES[name], ROOT / name)
        assert has_changed(name) and line in [block.start + 1 for block in promised(page)], (name, line)
        assert step and step in section, f"The changelog lacks the step for {name}:{line}."
    for path, step in REMOVED_PATHS.items():
        assert path in import_paths() and step in section, f"The changelog lacks the step for {path}."


def import_paths():
    for module, names, path in _PATHS.findall(_LOGGER.sub("", "\n".join(PAGES.values()))):
        yield from [path] if path else (f"{module}.{name.strip()}" for name in names.split(","))


@pytest.mark.parametrize("path", sorted({path for path in import_paths() if not path.endswith(_FILES)}))
def test_a_released_import_path_exists(path):
    if ".integrations." in path:  # importing it needs its framework
        module, *names = path.split(".")[2:]
        source = (ROOT / f"src/memoradb/integrations/{module}.py").read_text("utf-8")
        assert all(re.search(rf"^(class|def) {name}\b", source, re.MULTILINE) for name in names)
    elif path in REMOVED_PATHS:
        with pytest.raises(AttributeError):
            pkgutil.resolve_name(path)
    else:
        assert pkgutil.resolve_name(path) is not None
