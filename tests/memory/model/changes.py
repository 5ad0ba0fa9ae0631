"""Read what the memories of a store have taken back."""

from memoradb.memory.call import Call
from memoradb.memory.model.changed import changes
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure


def changes_in(db):
    with db.query_engine.context_of(make_procedure("test", (), (), list), Options()) as context:
        return changes(Call(context, db.backend.local().memory_layer()))


def taken_back(db):
    return [(change.kind, *change.texts) for change in changes_in(db)]
