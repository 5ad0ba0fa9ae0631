"""When the store follows a repository, and which sources it then reads again."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from memoradb.core.host.repository import Place, place_of
from memoradb.exchange import importing
from memoradb.server import repository_updates


def a_session(is_local=True):
    return Mock(caller=Mock(is_local=is_local), call=AsyncMock(return_value=None))


def test_a_local_caller_is_told_once_per_occasion_of_a_missing_main_checkout(tmp_path):
    place, session = Place((str(tmp_path / "gone"), str(tmp_path / "worktree")), "HEAD"), a_session()
    told = [asyncio.run(repository_updates.follow(session, place, occasion)) for occasion in (1, 1, 2)]
    assert ["main checkout" in text for text in told] == [True, False, True]
    assert not asyncio.run(repository_updates.follow(a_session(is_local=False), place, 1))


@pytest.mark.parametrize(
    ("path", "options", "is_kept", "is_read"),
    [
        ("own/.git", None, True, True),
        ("own/.git", {"project": "ledger"}, True, True),
        ("own/.git", None, False, False),
        ("other/.git", None, True, False),
        ("own/deleted/.git", None, True, False),
        (None, None, True, False),
    ],
)
def test_only_the_kept_commits_of_this_repository_are_imported_again(
    tmp_path, monkeypatch, path, options, is_kept, is_read
):
    for name in ("own", "other"):
        (tmp_path / name / ".git").mkdir(parents=True)
        (tmp_path / name / ".git" / "HEAD").write_text("ref: refs/heads/main\n")
    access = Mock()
    access.memory.run.return_value = [Mock(path=path and str(tmp_path / path), options=options)]
    access.execute.return_value.value.return_value = is_kept
    monkeypatch.setattr(importing, "import_source", imported := Mock())
    repository_updates._import_again(place_of(str(tmp_path / "own")), access)
    assert imported.called is is_read
    if options:
        assert imported.call_args.kwargs["project"] == "ledger"
