"""``make data`` clones pinned commits, here from local repositories, and the tests find what it cloned."""

import os
import shutil
import subprocess
import sys
from dataclasses import replace

import pytest

from bench import datasets
from bench.parts import ROOT, read_from_clone
from tests.external import OPENCYPHER_KIT, ExternalData


def commit(repository, text):
    """Commit two files with this text, and return the hash."""
    for name in ("tck/a.feature", "other.txt"):
        (repository / name).write_text(text)
    for arguments in (["add", "."], ["commit", "-qm", text]):
        subprocess.run(["git", *arguments], cwd=repository, check=True)
    return subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=repository, text=True).strip()


@pytest.fixture
def upstream(tmp_path, monkeypatch):
    """An empty local repository that git uses in place of the TCK's on GitHub."""
    config = tmp_path / "gitconfig"
    config.write_text(
        f'[url "{tmp_path.as_uri()}/"]\ninsteadOf = https://github.com/\n'
        "[uploadpack]\nallowFilter = true\n"
        "[user]\nname = Test\nemail = test@example.org\n"
    )
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(config))
    monkeypatch.setenv("GIT_ALLOW_PROTOCOL", "file")
    monkeypatch.setattr(datasets, "FOLDER", tmp_path / "data")
    repository = tmp_path / datasets.SOURCES["tck"].repository
    (repository / "tck").mkdir(parents=True)
    subprocess.run(["git", "init", "-q", repository], check=True)
    return repository


@pytest.mark.skipif(not shutil.which("make"), reason="needs make")
def test_make_data_clones_the_chosen_paths_of_the_pinned_commit_once(upstream, tmp_path):
    pinned, checkout = commit(upstream, "pinned"), tmp_path / "checkout"
    commit(upstream, "later")
    (checkout / "bench").mkdir(parents=True)
    for name in ("Makefile", "bench/__init__.py", "bench/parts.py", "bench/datasets.py"):
        text = (ROOT / name).read_text("utf-8")
        (checkout / name).write_text(text.replace(datasets.SOURCES["tck"].commit, pinned), "utf-8")

    def make_data(only):
        command = ["make", "data", f"PYTHON={sys.executable}", f"ONLY={only}"]
        return subprocess.run(command, cwd=checkout, env=os.environ | {"MAKEFLAGS": ""}, capture_output=True, text=True)

    assert "The data sets are tck, raft" in make_data("tkc").stderr
    assert make_data("tck").returncode == 0
    kit = checkout / OPENCYPHER_KIT.cloned.relative_to(ROOT)
    assert (kit / "a.feature").read_text() == "pinned"
    assert not kit.with_name("other.txt").exists()
    upstream.rename(tmp_path / "unreachable")
    assert make_data("tck").returncode == 0


@pytest.mark.parametrize("paths", [(), ("tck",)])
def test_a_new_pin_replaces_the_clone_unless_its_download_fails(upstream, monkeypatch, paths):
    def clone_at(pinned):
        monkeypatch.setitem(datasets.SOURCES, "tck", replace(datasets.SOURCES["tck"], commit=pinned, paths=paths))
        return datasets.clone("tck")

    folder = clone_at(commit(upstream, "first"))
    with pytest.raises(SystemExit, match="make data ONLY=tck"):
        clone_at("1" * 40)
    assert read_from_clone(folder, "tck/a.feature") == b"first"
    assert read_from_clone(clone_at(commit(upstream, "second")), "tck/a.feature") == b"second"
    assert [path.name for path in datasets.FOLDER.iterdir()] == ["tck"]


def test_a_clone_gains_the_paths_that_are_added_to_its_source(upstream, monkeypatch):
    pinned = commit(upstream, "pinned")
    for paths in (("tck",), ("tck", "other.txt")):
        monkeypatch.setitem(datasets.SOURCES, "tck", replace(datasets.SOURCES["tck"], commit=pinned, paths=paths))
        assert set(os.listdir(datasets.clone("tck"))) == {".git", *paths}


def test_a_variable_comes_before_the_clone_and_the_clone_before_the_default(tmp_path, monkeypatch):
    data = ExternalData("TRIAL_DATA", str(tmp_path / "default"), "a copy", tmp_path / "cloned")
    for name in ("default", "cloned"):
        (tmp_path / name).mkdir()
        assert data.path.name == name
    monkeypatch.setenv("TRIAL_DATA", str(tmp_path / "chosen"))
    assert (data.path.name, data.is_missing) == ("chosen", False)


def test_ci_never_skips_what_make_data_provides(tmp_path, monkeypatch):
    data = ExternalData("TRIAL_DATA", str(tmp_path / "default"), "a copy", tmp_path / "cloned")
    monkeypatch.delenv("CI", raising=False)
    assert data.is_missing
    monkeypatch.setenv("CI", "1")
    assert not data.is_missing
    assert replace(data, cloned=None).is_missing
