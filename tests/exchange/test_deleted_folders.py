"""A worktree belongs to its repository, also after it or its main checkout was deleted."""

# ruff: noqa: F811 - `db` is a fixture

import shlex
import shutil
from pathlib import Path

import pytest

from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.repository import place_of
from memoradb.exchange import history
from memoradb.exchange.importing import import_source
from tests.cli.command import memoradb as cli
from tests.cli.importing import bring
from tests.cli.past_sessions import SHOP, claude, codex, db, kept_for, projects, write  # noqa: F401
from tests.exchange.git_history import Repository

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")


@pytest.fixture
def shop(db):
    (Path.home() / "code").mkdir(parents=True)
    repository = Repository(Path.home() / "code/shop")
    repository.run("remote", "add", "origin", f"https://{SHOP}")
    return repository


@pytest.fixture
def worktree(shop):
    shop.run("worktree", "add", "--detach", str(path := Path.home() / ".codex/worktrees/a1/shop"))
    (path / "deals").mkdir()
    return path


def session(folder, prompt, branch="fix"):
    write(kept_for(folder) / "session.jsonl", *claude(folder, prompt, sessionId=prompt, gitBranch=branch))


def test_a_scope_judges_a_worktree_by_both_folders(worktree):
    assert Scope(only=("~/code",)).has_open(str(worktree))
    assert Scope(excepted=("~/code/shop/deals",)).has_open(str(worktree))
    assert not Scope(excepted=("~/code/shop/deals",)).has_open(str(worktree / "deals"))
    assert not Scope(("~/.codex",), ("~/code/shop",)).has_open(str(worktree))
    assert not Scope(("~/code",), ("~/.codex",)).has_open(str(worktree))
    (warning,) = Scope(("~/code",), ("~/clients/*", "~/clients")).warnings()
    assert "--except does not exist: ~/clients." in warning


def test_a_worktree_without_its_main_checkout_is_named_and_stored_once(shop, worktree):
    session(worktree, "Round down")
    bring("--assistants")
    shop.path.rename(Path.home() / "moved")
    printed = bring("--assistants")
    assert "0 added" in printed and "git worktree repair" in printed
    assert place_of(str(worktree)).project == str(shop.path)
    assert not Scope(excepted=("~/moved",)).has_open(str(worktree))


@pytest.fixture
def deleted(shop, worktree, tmp_path):
    """Write the sessions of deleted folders, and return the prompts of those that were part of the repository."""
    shutil.rmtree(worktree)
    shop.run("branch", "fix")
    placed = {"Main": shop.path, "Listed": worktree, "Inside": shop.path / ".claude/worktrees/fix"}
    for prompt, folder in (placed | {"Beside": f"{shop.path}-fix", "Other": Path.home() / "my app"}).items():
        session(folder, prompt)
    session(f"{shop.path}-two", "Alike", "main")
    meta, prompt = codex(Path.home() / ".codex/worktrees/b2/shop", "Remote")
    meta["payload"]["git"] = {"repository_url": f"https://{SHOP}"}
    write(tmp_path / "codex/sessions/rollout.jsonl", meta, prompt)
    return {*placed, "Beside", "Remote"}


def prompts(db):
    return {text: project for text, project in projects(db).items() if " " not in text}


def test_evidence_places_deleted_folders_and_one_command_the_rest(db, shop, deleted, tmp_path, monkeypatch):
    (line,) = (line for line in bring("--assistants").splitlines() if "merge-projects" in line)
    assert {text for text, project in prompts(db).items() if project == SHOP} == deleted
    with monkeypatch.context() as patch:
        patch.chdir(shop.path)
        cli(*shlex.split(line.partition(": memoradb ")[2]), "--data", str(tmp_path / "data"))
    assert set(prompts(db).values()) == {SHOP}
    assert "merge-projects" not in bring("--assistants")


def test_later_evidence_moves_what_was_stranded(db, shop):
    session(f"{shop.path}-fix", "Beside")
    bring("--assistants")
    shop.run("branch", "fix")
    assert "0 added, 2 moved" in bring("--assistants")
    assert prompts(db) == {"Beside": SHOP}


def test_a_scope_covers_deleted_worktrees(db, deleted):
    for scope, expected in ((Scope(excepted=("~/code/shop",)), set()), (Scope(only=("~/code/shop",)), deleted)):
        for path in history.found():
            import_source(db, path, has_folder=scope.has)
        assert set(prompts(db)) == expected


def test_the_sessions_tell_which_folder_a_memory_file_is_about(db):
    for name in ("顧客", "趣味"):
        (Path.home() / name).mkdir(parents=True)
    session(folder := Path.home() / "顧客", "Hello")
    bring(str(write(kept_for(folder) / "memory/MEMORY.md", "- Bill monthly")))
    assert projects(db) == {"Bill monthly": str(folder)}


def test_projects_are_merged_by_their_short_names_and_that_is_undone(db, tmp_path):
    id = db.memory.store("Tabs", project="/gone/wt-a").id
    merged = cli("memory", "merge-projects", "wt-a", "--project", SHOP, "--data", str(tmp_path / "data"))
    assert db.memory.get(id).project == SHOP
    db.memory.undo(int(merged.output.partition("memory undo ")[2].split()[0]))
    later = db.memory.store("Spaces", project="/gone/wt-a").id
    assert db.memory.get(id).project == db.memory.get(later).project == "/gone/wt-a"
