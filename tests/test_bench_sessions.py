"""The benchmarks of the hook play whole sessions, and judge them by their text."""

import pytest

import memoradb
from bench.manual.everyday import has
from bench.memory.sessions import CHAT_WAYS, HOME, REPOSITORY, begin, daily, told
from memoradb.memory.writing.lines import quoted


@pytest.fixture
def database():
    with memoradb.open() as database:
        yield database


@pytest.mark.parametrize("is_later", [False, True])
def test_what_the_briefing_gave_counts_although_the_reminder_leaves_it_out(database, is_later):
    rule = "Use pnpm, never npm"
    database.memory.store(rule, type="preference", project=REPOSITORY.project)
    assert rule not in begin(database, REPOSITORY, is_later).remind("Should I use pnpm or npm?")
    assert rule in told(database, REPOSITORY, "Should I use pnpm or npm?", is_later)


@pytest.mark.parametrize("way", CHAT_WAYS)
@pytest.mark.parametrize("place", [HOME, REPOSITORY], ids=["home", "repository"])
def test_a_chat_is_stored_in_its_place_and_order(database, way, place):
    (start,) = daily(1)
    CHAT_WAYS[way](database, place, ["Ines is allergic to walnuts.", "Understood."], start)
    stored = database.execute("MATCH (m:Memory) RETURN m.speaker, m.project ORDER BY m.at").rows
    assert list(map(tuple, stored)) == [("user", place.project), ("assistant", place.project)]


def test_a_statement_counts_only_if_all_of_it_is_quoted():
    statement = 'I avoid "fast" food.\nIt is too salty.'
    assert has(quoted(statement), statement)
    assert not has(quoted(statement[:20]), statement)
