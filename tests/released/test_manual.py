"""The examples and import paths in the manual of a release still work. The pages come from git's history."""

import io
import pkgutil
import re
import subprocess
import tarfile

import pytest

from tests import campaigns
from tests.docs.doc_blocks import parse_page, read_page
from tests.docs.doc_rendering import agrees
from tests.docs.doc_runner import ROOT, PageRun
from tests.released.changed_outputs import PRINTS_OTHERWISE, WRITES_INSIDE_A_BLOCK
from tests.released.running import RELEASES

_PATHS = re.compile(r"\bfrom (memoradb[\w.]*) import ([\w, ]+)|(?:`|import )(memoradb(?:\.\w+)+)(?=[`(\s])")
_FILES = (".json", ".toml", ".mcpb", ".yaml", ".service")
_LOGGER = re.compile(r"\blogger\s+`[\w.]+`")
"""A logger's name looks like an import path."""
_NODE = re.compile(r"\(((?::\w+)*) ?(?:\{([^{}]*)\})?\)")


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


def pages_to_run():
    """Return each changed page once, also if several releases have the same examples.

    Outside the soak, those of the releases before the last are a sample.
    """
    distinct = {}
    for release, name in PAGES:
        if has_changed(release, name):
            distinct[name, tuple(examples(parse_page(PAGES[release, name], ROOT / name)))] = release, name
    earlier = sorted(page for page in distinct.values() if page[0] != RELEASES[-1])
    last = [pytest.param(*page, marks=pytest.mark.gate) for page in distinct.values() if page not in earlier]
    return [*last, *campaigns.sample(earlier, every=4)]


def with_sorted_nodes(text):
    """Sort each node's labels and properties. Before 0.6.0, their order after a write changed at the commit."""

    def sort(node):
        labels, properties = sorted(node[1].split(":")), sorted(re.split(r", (?=\w+: )", node[2] or ""))
        return f"({':'.join(labels)} {{{', '.join(properties)}}})" if node[1] or node[2] else node[0]

    return _NODE.sub(sort, text)


@campaigns.SAMPLED
@pytest.mark.parametrize(("release", "name"), pages_to_run())
def test_the_examples_of_a_released_page_run(release, name, tmp_path, monkeypatch):
    page = parse_page(PAGES[release, name], ROOT / name)
    monkeypatch.chdir(tmp_path)
    with PageRun(page, tmp_path) as run:
        outcomes = []
        for block in promised(page):
            is_warned = (release, name, block.start + 1) in WRITES_INSIDE_A_BLOCK
            outcomes.append((block, run.run_with_own_write(block) if is_warned else run.run(block)))
    assert outcomes
    problems = []
    for block, outcome in outcomes:
        if block.result and outcome.compared:
            texts = block.result.text, outcome.text
            is_same = agrees(*texts, outcome.ordered) or agrees(*map(with_sorted_nodes, texts), outcome.ordered)
            example = release, name, block.start + 1
            if is_same and example in PRINTS_OTHERWISE:
                problems.append(f"{example} prints what it did. Delete its exemption.")
            elif not is_same and example not in PRINTS_OTHERWISE:
                problems.append(f"{example}\n{block.text}\nprints\n{outcome.text}")
    assert not problems, "\n\n".join(problems)


def test_each_exemption_names_an_example_with_an_output():
    for release, name, line in PRINTS_OTHERWISE:
        page = parse_page(PAGES[release, name], ROOT / name)
        assert line in [block.start + 1 for block in promised(page) if block.result], (release, name)


def import_paths():
    for module, names, path in _PATHS.findall(_LOGGER.sub("", "\n".join(PAGES.values()))):
        yield from [path] if path else (f"{module}.{name.strip()}" for name in names.split(","))


@pytest.mark.parametrize("path", sorted({path for path in import_paths() if not path.endswith(_FILES)}))
def test_a_released_import_path_exists(path):
    if ".integrations." in path:  # importing it needs its framework
        module, *names = path.split(".")[2:]
        source = (ROOT / f"src/memoradb/integrations/{module}.py").read_text("utf-8")
        assert all(re.search(rf"^(class|def) {name}\b", source, re.MULTILINE) for name in names)
    else:
        assert pkgutil.resolve_name(path) is not None
