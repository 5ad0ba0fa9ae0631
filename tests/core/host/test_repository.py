"""A folder's project and branch, against repositories that git has made."""

import shutil

import pytest

from memoradb.core.host.repository import Place, name_of_remote, place_of
from tests.repositories import a_repository, git

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")


@pytest.mark.parametrize(
    "address",
    [
        "https://example.org/ada/ledger",
        "https://Example.org/Ada/Ledger.git/",
        "https://ada:p@ss/w0rd@example.org:8443/ada/ledger.git",
        "https://example.org/ada/ledger.git?token=secret",
        "ssh://git@example.org:22/ada/ledger.git",
        "git@example.org:ada/ledger.git",
        "example.org:/ada/ledger",
    ],
)
def test_all_addresses_of_a_remote_give_one_name(address):
    assert name_of_remote(address) == "example.org/ada/ledger"


@pytest.mark.parametrize("address", ["", "/srv/ledger.git", "../ledger", "C:\\ledger", "C:/ledger", "file:///srv/a"])
def test_a_local_remote_gives_no_name(address):
    assert name_of_remote(address) is None


@pytest.mark.parametrize("remote", [None, "git@example.org:ada/ledger.git"])
def test_subfolders_and_worktrees_agree(tmp_path, remote):
    top = a_repository(tmp_path / "ledger", remote)
    git(top, "commit", "--allow-empty", "-m", "First")
    git(top, "worktree", "add", "-b", "fix/sums", tmp_path / "other")
    (top / "src").mkdir()
    names = (*(["example.org/ada/ledger"] if remote else []), str(top))
    assert place_of(str(top)) == place_of(str(top / "src")) == Place(names, "main")
    assert place_of(str(tmp_path / "other")) == Place(names, "fix/sums")
    git(top, "checkout", "--detach")
    assert place_of(str(top)) == Place(names, "HEAD")


def test_origin_is_preferred_to_other_remotes(tmp_path):
    top = a_repository(tmp_path)
    git(top, "remote", "add", "fork", "https://example.org/bo/ledger")
    assert place_of(str(top)).project == "example.org/bo/ledger"
    git(top, "remote", "add", "origin", "https://ada:a;b#c@example.org/ada/ledger")
    assert place_of(str(top)).project == "example.org/ada/ledger"


def test_a_temporary_folder_and_a_repository_at_home_have_no_project(tmp_path, monkeypatch):
    assert place_of(str(tmp_path)) == Place((), str(tmp_path))
    monkeypatch.setenv("HOME", str(a_repository(tmp_path)))
    (tmp_path / "notes").mkdir()
    assert [place_of(str(folder)).project for folder in (tmp_path, "")] == [None] * 2
    assert place_of("~/notes") == Place((str(tmp_path / "notes"),), str(tmp_path / "notes"))
    assert place_of(str(a_repository(tmp_path / "ledger"))).project


def test_a_plain_folder_is_a_project_and_its_subfolders_share_its_memories(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    thesis = tmp_path / "Documents" / "thesis"
    place = place_of(str(thesis / "figures"))
    assert place.projects == (str(thesis / "figures"), str(thesis)) and not place.is_repository
    assert place_of("~/Documents/thesis").project == str(thesis)
    place = place_of(str(a_repository(thesis)))
    assert place.project == str(thesis) and place.is_repository


def test_the_translated_folders_of_a_linux_desktop_are_no_projects(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "user-dirs.dirs").write_text('XDG_DESKTOP_DIR="$HOME/Schreibtisch"\nXDG_MUSIC_DIR="$HOME/"\n')
    assert not place_of("~/Schreibtisch").projects
    assert place_of("~/Schreibtisch/Steuer").projects == (str(tmp_path / "Schreibtisch" / "Steuer"),)


def test_git_names_the_branch_of_a_reftable_repository(tmp_path, monkeypatch):
    folder = a_repository(tmp_path / "shop")
    (folder / ".git/HEAD").write_text("ref: refs/heads/.invalid\n")
    assert place_of(str(folder)).branch == "HEAD"
    monkeypatch.setattr("memoradb.core.host.git.run_git", lambda *_, seconds: "fix\n")
    assert place_of(str(folder)).branch == "fix"
