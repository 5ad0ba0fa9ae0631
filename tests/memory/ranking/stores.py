"""Stores that are written in plain MemQL, and their unrounded rankings."""

from collections.abc import Collection, Sequence
from contextlib import ExitStack
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec import Struct
from msgspec.structs import asdict, replace

import memoradb
from memoradb.core.caller import OWNER
from memoradb.core.temporal.datetimes import DateTime
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.model.authors import Authors
from memoradb.memory.ranking.searching import run_search
from memoradb.memory.schema import SCHEMA, TEXT_INDEX, Status
from memoradb.memory.search.pipelines import SINGLE_MEMORIES
from memoradb.memory.selecting.request import SearchRequest
from memoradb.memory.selection import read_criteria
from memoradb.storage.view import Element

EVERYTHING = {"statuses": Status.NAMES}
WRITES = (
    "MATCH (m:Memory) WHERE m.key IN $gone DETACH DELETE m",
    """UNWIND $rows AS r MERGE (m:Memory {key: r.id}) SET m += r, m.id = toString(r.id), m.content = r.text
    FOREACH (_ IN [l IN r.labels WHERE l = 'Fact'] | SET m:Fact)
    WITH m, r WHERE r.session IS NOT NULL MERGE (s:Session {id: m.session}) MERGE (m)-[:IN_SESSION]->(s)""",
    "MATCH (a:Memory), (b:Memory) WHERE b.after = a.key MERGE (a)-[:NEXT]->(b)",
)
_OPENED = ExitStack()


class Memory(Struct, frozen=True):
    id: int
    text: str
    speaker: str | None = None
    role: str | None = None
    session: int | None = None
    after: int | None = None
    at: DateTime | None = None
    labels: tuple[str, ...] = ()
    status: str = "active"
    importance: int = 3


def stored(memories: Sequence[Memory], db: Any = None, gone: Collection[int] = ()) -> memoradb.Database:
    """Write memories to a database, by default a new one."""
    if db is None:
        db = _OPENED.enter_context(memoradb.open(None))
        db.execute(SCHEMA[TEXT_INDEX])
        db.backend.local().memory_layer()  # it fills the document index
    for text in WRITES:
        db.execute(text, {"rows": list(map(asdict, memories)), "gone": list(gone)})
    return db


@pytest.fixture(autouse=True)
def closing_stores():
    """Close the databases that ``stored`` has opened, in each file that imports this."""
    with _OPENED:
        yield


def recall(state: Any, question: str, k: int = 10, selection: Any = None, now: Any = None, layer: Any = None):
    """Rank in a database or a view. Each hit has its memory's ``key`` in place of the slot."""
    view = state.storage.snapshot() if isinstance(state, memoradb.Database) else state
    now = now or DateTime(30_000, 0, 0)
    context = SimpleNamespace(view=view, caller=OWNER, now_ns=now.utc_ns())
    call: Any = SimpleNamespace(context=context, state=layer or MemoryLayer(), now=now, zone=None)
    call.shares_nodes = call.is_by_model = call.is_by_window = False
    call.guarded = call.unguarded = call
    call.once = lambda make, *arguments: make(call, *arguments)
    owner: Any = SimpleNamespace(person=None, notes={}, may_have_others=lambda: False)
    owner.state = SimpleNamespace(engine=SimpleNamespace(is_person=None))
    call.authors = Authors(owner)
    request = SearchRequest(question=question, criteria=read_criteria(call, selection or {}), limit=k)
    found = run_search(call, request, SINGLE_MEMORIES)
    hits = found.add_reasons(found.hits)
    hits = [replace(hit, slot=view.item(Element.NODE, hit.slot, "key"), session=0) for hit in hits]
    return replace(found, hits=hits, add_reasons=list, documents=None)
