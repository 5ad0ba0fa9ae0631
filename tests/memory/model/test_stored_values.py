"""Plain MemQL can give a property any value. Reads then take it as missing, and never fail."""

from functools import partial

import pytest

from memoradb.memory.memory import Memory
from memoradb.memory.model.fields import Use, named
from tests.memory.ranking.chats import AS_MODEL, FRIDAY, MONDAY, TUESDAY, chat, opened, reminded

QUESTION = "Who is my dentist?"
VALUES = ("7", "2.5", "true", "'x'", "[1, 2]", "date('2020-01-01')")
KEYS = sorted({*named(Use.SHOW), *named(Use.RECALL), "status", "checked_at", "later_deleted"} - {"id", "content"})


@pytest.fixture
def db():
    with opened()[0] as db:
        db.memory.store("My dentist is Dr Halloran.", concepts="teeth", speaker="Ann", type="preference", at=MONDAY)
        chat(db.memory, TUESDAY, "My dentist Halloran retired.", "Noted.")
        db.memory.store("My dentist is now Dr Mbeki.", speaker="Ann", at=FRIDAY)
        yield db


@pytest.mark.parametrize("key", KEYS)
def test_no_value_of_a_property_makes_a_read_fail(db, key):
    id = db.memory.concepts("teeth")[0].id
    for value in VALUES:
        db.execute(f"MATCH (m:Memory) SET m.{key} = {value}")
        for memory in db.memory, Memory(partial(db.execute, options=AS_MODEL)):
            memory.recall(QUESTION)
            memory.recall()
            memory.context(QUESTION, recent=True)
            memory.recent()
            memory.concepts("teeth")
            memory.similar("my dentist")
            memory.briefing()
        db.memory.get(id)
        db.memory.browse()
        db.memory.statistics()
        reminded(db, QUESTION)


def test_a_value_of_another_type_counts_as_missing_and_a_whole_float_as_its_level(db):
    db.execute("MATCH (m:Memory) SET m.speaker = 7, m.trust = 4.0")
    for found in db.memory.recall(QUESTION), db.memory.recent():
        assert {(memory.speaker, repr(memory.trust)) for memory in found} == {(None, "4")}
    assert "Mbeki" in db.memory.context(QUESTION).text
