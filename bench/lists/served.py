"""The table ``json-results`` of ``bench against``: a server's processor time for answers of ``/query``. Linux only."""

from __future__ import annotations

import hashlib
import json
import re
from contextlib import closing, nullcontext
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Final

import memoradb
from bench.against.runner import Stores, Workload
from bench.mixed.servers import HOST, TOKEN, Memora, Meter

from .tagged import NODES, tagged, write_database

_WIDE: Final = ", ".join(f"i{n}: i * {n}, s{n}: 'text ' + i % {50 * n}, f{n}: i / {n}.0" for n in range(1, 6))
_SETUP: Final = (
    f"UNWIND range(1, $count / 10) AS i CREATE (:Wide {{{_WIDE}, flag: true, names: ['a', 'b' + i % 9]}})",
    "UNWIND range(1, $count / 100) AS i CREATE (:Chunk {embedding: [k IN range(1, 384) | i + k / 7.0]})",
)

STATEMENTS: Final = {
    "nodes of 17 properties": "MATCH (n:Wide) RETURN n",
    "lists": "MATCH (t:T) RETURN t.id, t.lands",
    "small maps": "MATCH (t:T) RETURN t {.id, .tag}",
    "floats with nulls": "MATCH (t:T) RETURN CASE WHEN t.id % 50 > 0 THEN t.id / 3.0 END",
    "losing, scalars": "MATCH (t:T) RETURN t.id, t.tag, t.id / 3.0",
    "losing, lists of floats": "MATCH (c:Chunk) RETURN c.embedding",
    "losing, one row of scalars": "MATCH (t:T {id: 7}) RETURN t.id, t.tag, t.id / 3.0",
    "losing, one node": "MATCH (t:T {id: 7}) RETURN t",
}

_VARYING: Final = re.compile(rb'"elementId":"[^"]*"|"summary":.*')
"""What differs between two databases with the same contents."""


def _ask(connection: HTTPConnection, text: str) -> list[tuple[str]]:
    """Return a digest of the answer as its only row, so that the versions must send the same bytes."""
    connection.request("POST", "/query", json.dumps({"query": text}).encode(), {"Authorization": f"Bearer {TOKEN}"})
    response = connection.getresponse()
    answer = response.read()
    if response.status != 200:
        raise HTTPException(answer)
    return [(hashlib.sha256(_VARYING.sub(b"", answer)).hexdigest(),)]


def workload(stores: Stores, scale: float) -> Workload:
    """Start a server of this process's version on a database of its own, and return the requests."""
    count, folder = round(NODES * scale), stores.scratch / "served"
    write_database(folder, tagged(count))
    with memoradb.open(folder, durability="relaxed") as db:
        for text in _SETUP:
            db.execute(text, {"count": count})
        db.checkpoint()
    server = Memora(source=Path(memoradb.__file__).parents[1])
    stores.enter_context(server.running(folder))
    connection = stores.enter_context(closing(HTTPConnection(HOST, server.http_port)))
    statements = {title: partial(nullcontext, partial(_ask, connection, text)) for title, text in STATEMENTS.items()}
    return Workload(statements, samples_a_round=2, clock=Meter(server.pid).seconds)
