"""What a model's writes may do with a hidden memory. ``tests/server/test_withheld_stores.py`` has what it is given."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError
from memoradb.memql.options import Options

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
