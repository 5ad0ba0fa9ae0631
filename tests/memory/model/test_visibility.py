"""What a model's writes may do with a hidden memory. ``tests/server/test_withheld_stores.py`` has what it is given."""

import re

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.core.origin import MODEL_TOOL
from memoradb.memql.options import Options
from tests.memory.operations.clients import client

OBSERVE = "CALL memory.changeEntities('add_observations', [{entityName: 'Bo', contents: ['likes jam']}])"


@pytest.mark.parametrize("statement", [OBSERVE, "CALL memory.update($id, 'Bo: likes jam', {mode: 'changed'})"])
def test_a_model_cannot_bring_a_hidden_text_back(statement):
    with memoradb.open() as db:
        db.execute("CALL memory.changeEntities('create_entities', [{name: 'Bo', entityType: 'x', observations: []}])")
        db.execute(OBSERVE)
        other = db.memory.store("Cy rows").id
        db.memory.forget(db.memory.recall("jam")[0].id, "hide")
        with pytest.raises(ArgumentError, match="did not want this kept"):
            db.execute(statement, {"id": other}, options=Options(caller=Caller(is_model=True)))
        assert not [found for found in db.memory.recall("jam") if "jam" in found.content]


@pytest.mark.parametrize("place", [0, 1])
def test_a_model_can_neither_read_nor_change_a_hidden_memory_and_is_told_so(place):
    with memoradb.open() as db:
        ids = [db.memory.store(text).id for text in ("Ada has lupus", "Bo rows")]
        db.memory.forget(hidden := ids.pop(place), "hide")
        model = client(db, "assistant", MODEL_TOOL)
        for use in (model.get, lambda id: model.update(id, importance=5)):
            with pytest.raises(ArgumentError, match="is hidden, or has not been approved"):
                use(hidden)
            with pytest.raises(EntityNotFound):
                use("unknown")
            assert use(ids[0]).id == ids[0]
        assert db.memory.get(hidden).id == hidden


@pytest.mark.parametrize("count", [0, 1, 2])
def test_a_briefing_counts_the_hidden_memories_of_its_spaces(count):
    with memoradb.open() as db:
        for number, space in enumerate([None] * count + ["bo"] * count):
            db.memory.forget(db.memory.store(f"Locker {number} is open", space=space).id, "hide")
        briefing = client(db, "assistant", MODEL_TOOL).briefing().text
        assert re.findall(r"\d+", briefing) == ([str(count)] if count else [])
