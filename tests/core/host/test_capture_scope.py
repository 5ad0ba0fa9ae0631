"""Patterns of folders, and the scope that several others allow."""

import random

import pytest

from memoradb.core.host.capture_scope import Scope, absolute, narrowest
from tests.windows.skips import needs_symlinks

FOLDERS = ["work", "work/a", "work/a/secret", "work/a/secret/deep", "work/.b", "home", "app/[id]", "app/i"]


@pytest.fixture(autouse=True)
def folders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in FOLDERS:
        (tmp_path / folder).mkdir(parents=True)


def scope_of(only, excepted):
    return Scope(tuple(map(absolute, only)), tuple(map(absolute, excepted)))


@pytest.mark.parametrize(
    ("only", "excepted", "captured"),
    [
        ("", "work/*", "work home app/[id] app/i"),
        ("work/*", "", "work/a work/a/secret work/a/secret/deep work/.b"),
        ("work", "**/secret", "work work/a work/.b"),
        ("w?rk", "work/*/s[a-f]cret", "work work/a work/.b"),
        ("work/**", "work/a/secret", "work work/a work/.b"),
        ("work/a/secret", "work/*", "work/a/secret work/a/secret/deep"),
        ("work/a", "work/*", ""),
        ("app/[id]", "", "app/[id]"),
    ],
)
def test_a_pattern_stands_for_the_folders_that_it_matches(only, excepted, captured):
    scope = scope_of(only.split(), excepted.split())
    assert list(filter(scope.has_open, FOLDERS)) == captured.split()
    assert not scope.warnings()


def test_a_pattern_matches_a_deleted_folder():
    assert not scope_of([], ["work/old-*"]).has("work/old-shop/src")


@needs_symlinks
def test_a_pattern_matches_the_target_of_a_link(tmp_path):
    (tmp_path / "work/linked").symlink_to(tmp_path / "home")
    assert not scope_of([], ["work/*"]).has("home")


def test_the_narrowest_scope_has_no_folder_that_one_leaves_out():
    chance = random.Random(1)
    for round in range(60):
        has_patterns = round % 2
        names = FOLDERS + (["work/*", "*/a", "**/secret", "work/**"] if has_patterns else [])
        scopes = [scope_of(*(chance.sample(names, chance.randrange(3)) for _ in range(2))) for _ in range(2)]
        allowed = {folder for folder in FOLDERS if all(scope.has(folder) for scope in scopes)}
        found = set(filter(narrowest(scopes).has, FOLDERS))
        assert found <= allowed, scopes
        assert has_patterns or found == allowed, scopes
