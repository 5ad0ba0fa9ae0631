"""A hold stops every change that would end a memory, and no other."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError

ENDINGS = {
    "an expiry": lambda memory, id: memory.update(id, valid_to="2999-01-01"),
    "an expiry now": lambda memory, id: memory.expire(id),
    "archiving": lambda memory, id: memory.forget(id, "archive"),
    "retracting": lambda memory, id: memory.forget(id, "retract"),
    "hiding": lambda memory, id: memory.forget(id, "hide"),
    "erasing": lambda memory, id: memory.erase(id),
}


@pytest.fixture
def memory():
    with memoradb.open() as db:
        yield db.memory


@pytest.mark.parametrize("end", ENDINGS.values(), ids=ENDINGS)
def test_a_memory_on_hold_cannot_be_ended_until_it_is_released(memory, end):
    id = memory.store("The lease runs for ten years", at="2020-01-01").id
    memory.hold(id)
    with pytest.raises(ArgumentError, match="is on hold"):
        end(memory, id)
    assert [found.id for found in memory.recall("lease")] == [id]
    memory.hold(id, held=False)
    end(memory, id)


def test_a_memory_on_hold_can_be_corrected(memory):
    id = memory.store("The lease runs for ten years").id
    memory.hold(id)
    memory.update(id, "The lease runs for nine years")
    assert [found.content for found in memory.recall("lease")] == ["The lease runs for nine years"]
