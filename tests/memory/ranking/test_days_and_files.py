"""Questions about a day or a file find its work."""

from datetime import UTC, date, datetime, timedelta

import pytest

import memoradb
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.schema import KNOWN_FIT

FIXED = "Fixed the rounding."


def worked(db, prompt, reply, path, days_ago=0):
    turn, at = Turn(prompt, folder="/shop", branch="main"), datetime.now(UTC) - timedelta(days=days_ago)
    turn.add(Message("user", prompt, at))
    turn.add(Message("assistant", reply, at))
    turn.changed = [path]
    Capture(db, prompt, is_here=False).store([turn])


@pytest.fixture
def db():
    with memoradb.open() as database:
        worked(database, "Make the totals add up.", FIXED, "ledger/router.py", days_ago=1)
        worked(database, "Change the logo.", "Changed the logo.", "web/logo.py")
        yield database


def found(db, question, **options):
    return [memory.content for memory in db.memory.recall(question, **options)]


def test_a_date_counts_alone_if_nothing_of_it_has_the_words(db):
    for question in (
        "What did we finish yesterday?",
        "What did we do yesterday in this repo?",
        "Standup for yesterday",
    ):
        (memory,) = db.memory.recall(question)
        assert memory.content == FIXED and 0 < memory.fit < KNOWN_FIT
        assert FIXED in db.memory.context(question).text
        assert not found(db, question, project="other")
    assert found(db, "What did we change yesterday?")[0] == FIXED
    assert found(db, "Which logo did we pick yesterday?") == ["Changed the logo.", FIXED]
    assert not found(db, "What did we finish three days ago?")


def test_the_hook_gives_the_work_of_a_day_if_nothing_matches_a_question(db):
    remind = "CALL memory.remind($prompt, {current_project: '/shop', branch: 'main'}) YIELD text"
    for words in ("finish yesterday", "change yesterday", "do yesterday in this repo"):
        assert FIXED in db.execute(remind, {"prompt": f"What did we {words}?"}).value()
    assert not db.execute(remind, {"prompt": "The printer broke yesterday."}).value()


def test_the_same_day_as_since_and_until_is_that_day(db):
    db.memory.store("Sowed the beans.", at="2025-03-04T23:30Z")
    db.memory.store("Watered the beans.", at="2025-03-05T00:00Z")
    for day in ("2025-03-04", "4 March 2025", date(2025, 3, 4)):
        assert found(db, "beans", since=day, until=day) == ["Sowed the beans."]
    assert found(db, None, since="yesterday", until="yesterday") == [FIXED]
    assert not found(db, "beans", since="2025-03-04T00:00Z", until="2025-03-04T00:00Z")


def test_a_changed_file_is_found_by_the_end_of_its_path(db):
    for name in ("router.py", "ledger/router.py", "/shop/ledger/router.py", "ledger\\Router.py", "router"):
        (memory,) = db.memory.recall(name)
        assert memory.content == FIXED and "its turn changed" in memory.why
    assert found(db, "What did we change in router.py?")[0] == FIXED
    assert not found(db, "other.py") and not found(db, "web/router.py")


def test_the_files_follow_later_changes(db):
    (memory,) = db.memory.recall("router.py")
    worked(db, "Add a page.", "Added it.", "web/router.py")
    assert found(db, "router.py") == ["Added it.", FIXED]
    db.execute("MATCH (m:Memory {id: $id}) SET m.changed = ['Makefile']", {"id": memory.id})
    assert found(db, "router.py") == ["Added it."] and found(db, "Makefile") == [FIXED]
    db.memory.forget(memory.id, "hide")
    assert not found(db, "Makefile")
