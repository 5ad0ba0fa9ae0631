"""The prompts that wait for their reply, for clients that have no transcript."""

from datetime import UTC, datetime, timedelta

import pytest

from memoradb.core.spaces import Spaces
from memoradb.exchange.transcripts import Turn
from memoradb.server.hook.events import parse
from memoradb.server.hook.notes import open_turn
from memoradb.server.hook.waiting import Waiting

NOON = datetime(2024, 1, 1, 12, tzinfo=UTC)
EVENT = parse(b'{"hook_event_name": "UserPromptSubmit", "session_id": "s"}')


def prompt(text, minutes):
    return EVENT._replace(prompt=text, sent=NOON + timedelta(minutes=minutes))


def texts(waiting):
    return [message.text for turn in waiting.turns() for message in turn.messages]


@pytest.fixture
def waiting(tmp_path):
    return Waiting(EVENT, str(tmp_path / "store"))


def test_a_prompt_after_an_unanswered_private_one_is_off_the_record_too(waiting):
    waiting.begin(prompt("<private>I am ill", 0))
    waiting.begin(prompt("Is it catching?", 1))
    assert [turn.is_off_record for turn in waiting.turns()] == [True, True] and not texts(waiting)


def test_a_prompt_that_is_delivered_again_after_a_later_one_is_kept_once(waiting):
    for event in (prompt("First", 0), prompt("Second", 1), prompt("First", 0)):
        waiting.begin(event)
    assert texts(waiting) == ["First", "Second"]


def test_the_end_of_a_turn_drops_its_text_but_not_a_later_prompt(waiting):
    waiting.begin(prompt("First", 0))
    waiting.begin(prompt("Second", 2))
    waiting.end(waiting.turns()[0], NOON + timedelta(minutes=1))
    assert texts(waiting) == ["Second"]


def test_each_space_has_its_own_prompts(tmp_path):
    work, home = (Waiting(EVENT._replace(spaces=Spaces.of(name)), str(tmp_path / "store")) for name in ("work", "home"))
    work.begin(EVENT._replace(prompt="First"))
    assert (texts(work), texts(home)) == (["First"], [])


@pytest.mark.parametrize(
    ("fields", "private"),
    [
        ({}, [False]),
        ({"records": [], "turn": "2"}, [False, False]),
        ({"prompt": "Go on<private>I am ill</private>"}, [False, True]),
    ],
)
def test_the_same_words_are_a_new_turn_only_with_another_id_or_a_private_part(waiting, fields, private):
    waiting.begin(prompt("Go on", 0))
    waiting.begin(prompt("Go on", 1)._replace(**fields))
    assert [turn.is_off_record for turn in waiting.turns()] == private


@pytest.mark.parametrize(("turn", "key"), [("7", "s 7"), ("", f"s {NOON}")])
def test_a_turn_is_known_by_its_id_or_else_by_its_time(waiting, turn, key):
    waiting.begin(prompt("", 0)._replace(turn=turn))
    assert waiting.turns() == [Turn(key, folder="", began=NOON)]


def test_a_private_turn_that_has_ended_is_remembered_until_the_next_prompt(waiting):
    waiting.begin(prompt("<private>I am ill", 0))
    waiting.end(waiting.turns()[0], NOON)
    assert [turn.is_off_record for turn in waiting.turns()] == [True]
    waiting.begin(prompt("Second", 1))
    assert texts(waiting) == ["Second"]


def test_replies_may_come_without_any_prompt(waiting):
    waiting.end(Turn(), NOON)
    waiting.end(Turn(is_off_record=True), NOON)
    assert [turn.is_off_record for turn in waiting.turns()] == [True]


def test_an_old_prompt_is_removed_unless_its_capture_is_still_to_come(tmp_path, waiting):
    store, noted = str(tmp_path / "store"), prompt("Noted", 0)._replace(client="goose", session="noted")
    waiting.begin(prompt("First", 0))
    open_turn(noted, store)
    later = EVENT._replace(session="later", sent=datetime.now(UTC) + timedelta(days=2))
    Waiting(later, store).begin(later)
    assert (texts(waiting), texts(Waiting(noted, store))) == ([], ["Noted"])
