"""The notes from which a session is captured later."""

from datetime import UTC, datetime, timedelta

import pytest

from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.spaces import Spaces
from memoradb.server.hook.events import parse
from memoradb.server.hook.notes import close_turn, drop_excluded, name_of, open_turn
from memoradb.server.hook.open_turns import OpenTurn, read_turn

NOON = datetime(2024, 1, 1, 12, tzinfo=UTC)
PROMPT = parse(b'{"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Who likes tea?"}')


@pytest.fixture
def folder(tmp_path):
    return HookFolder(str(tmp_path / "store"))


def turns(folder):
    return [read_turn(folder, name) for name in folder.open_turns()]


def test_each_session_has_its_own_notes_in_each_space(folder):
    names = set()
    for name in "ab":
        for fields in ({"session": name}, {"session": "", "transcript": f"{name}.jsonl"}, {"spaces": Spaces.of(name)}):
            names.add(name_of(PROMPT._replace(**fields), folder))
    assert len(names) == 6


@pytest.mark.parametrize(("client", "is_watched"), [("goose", True), ("cursor", False), ("", False)])
def test_a_turn_without_a_transcript_is_watched_only_if_none_can_appear(folder, client, is_watched):
    open_turn(PROMPT._replace(client=client), folder.store)
    assert bool(turns(folder)) is is_watched


def test_a_transcript_that_the_event_names_is_not_searched_for(folder):
    open_turn(PROMPT._replace(client="copilot", transcript="named.jsonl"), folder.store)
    assert [turn.transcript for turn in turns(folder)] == ["named.jsonl"]


def test_a_session_that_goes_on_in_an_excepted_folder_loses_its_note(folder, tmp_path):
    event = PROMPT._replace(transcript="s.jsonl", folder=str(tmp_path))
    open_turn(event, folder.store)
    open_turn(event._replace(scope=Scope(excepted=(event.folder,))), folder.store)
    assert not turns(folder)


def test_a_narrower_scope_drops_only_the_notes_of_that_client_outside_it(folder, tmp_path):
    for client, session in (("codex", "inside"), ("codex", "outside"), ("gemini", "other")):
        (tmp_path / session).mkdir()
        open_turn(
            PROMPT._replace(client=client, session=session, transcript="s.jsonl", folder=str(tmp_path / session)),
            folder.store,
        )
    OpenTurn("no JSON", "damaged", "", "", "", "").write(folder, "damaged")
    drop_excluded(folder.store, "codex", Scope(only=(str(tmp_path / "inside"),)))
    assert {turn.session for turn in turns(folder)} == {"inside", "other", "damaged"}
    drop_excluded(folder.store, "codex", None)
    assert {turn.session for turn in turns(folder)} == {"other", "damaged"}


def test_the_end_of_a_turn_leaves_the_note_of_a_later_prompt(folder):
    open_turn(PROMPT._replace(transcript="s.jsonl", sent=NOON), folder.store)
    for minutes, left in ((-1, 1), (1, 0), (2, 0)):
        close_turn(folder, name_of(PROMPT, folder), NOON + timedelta(minutes=minutes))
        assert len(turns(folder)) == left
