"""Clients of one store, each with an origin of its own."""

from memoradb.core.caller import Caller
from memoradb.core.origin import MODEL_TOOL, Origin
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options


def client(db, *origin):
    options = Options(origin=Origin(*origin), caller=Caller(is_model=MODEL_TOOL in origin))
    return Memory(lambda text, parameters: db.execute(text, parameters, options=options))


def current(db):
    return sorted(memory.content for memory in db.memory.recent(limit=99))
