"""A read that is repeated between writes gives the reference's rows each time, whatever earlier runs have cached."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, suppress
from functools import partial
from typing import Final

from memoradb.memql.session import Options

from ..strategies.drawing import Draw, RandomDraw
from ..strategies.neighbour_sets import HUBS
from .agreement import Comparison, Finding, Verdict
from .engine import TIMEOUT_MS, Bench, Prepared
from .outcomes import Outcome, contrasted
from .reference.run import Exhausted
from .steps import Steps

TRANSACTIONS: Final = 3
WRITES: Final = (
    "MATCH (h {id: #}), (n) WHERE n.id % 2 = 0 CREATE (n)-[:R]->(h)",
    "MATCH (h {id: #}) CREATE (h)-[:R]->(h), (:A {id: 7})-[:R]->(h)-[:S]->(:A:B {id: 3})",
    "MATCH ({id: #})<-[r]-(n) WITH n, min(r) AS r DELETE r",
    "MATCH ({id: #})<-[r:R]-() WITH max(r) AS r DELETE r",
    "MATCH (h {id: #})<-[r:R]-(n) DELETE r CREATE (h)-[:R]->(n)",
    "MATCH (n {id: # + 2}) DETACH DELETE n",
    "MATCH (n) WHERE n.id % 3 = # REMOVE n:A SET n:B:C",
    "MATCH (h {id: #}) SET h.id = (h.id + 1) % 3",
)
"""``#`` stands for the id of a hub. Some add or delete one of several parallel relationships."""


def between_writes(bench: Bench, prepared: Prepared) -> Finding | None:
    """Run a read inside and after some transactions that write, and at last as of the state before them."""
    if prepared.query.writes:
        return None
    entered: list[str] = []
    with closing(Bench(bench.graph)) as own, suppress(Exhausted):
        own.operators = bench.operators
        for when, state, outcome in _reads(bench, own, prepared, entered):
            outcome.rows = state.forms(outcome.shown)
            comparison = Comparison(state, prepared)
            if comparison.judge(outcome) is Verdict.WRONG:
                results = contrasted(comparison.expected, outcome)
                return Finding("writes", f"The answer {when} differs.", *results, Steps(after=tuple(entered)))
    return None


def _reads(original: Bench, own: Bench, prepared: Prepared, entered: list[str]) -> Iterator[tuple[str, Bench, Outcome]]:
    """Yield each outcome with the bench whose graph it must reflect. Add the shell's input to ``entered``."""
    query, storage = prepared.query, own.database.storage
    first = storage.history.commit_at(storage.position)
    draw = RandomDraw(query.text)  # so that a replay makes the same writes
    own.engine(query)
    for _ in range(TRANSACTIONS):
        writes = [_write(draw) for _ in range(draw.integer(1, 2))]
        commits = draw.chance(80)
        entered += [":begin", *writes, query.text, ":commit" if commits else ":rollback", query.text]
        with own.database.transaction() as transaction:
            for write in writes:
                transaction.execute(write)
            inside = own.outcome(partial(transaction.execute, query.text, query.parameters, timeout_ms=TIMEOUT_MS))
            if not commits:
                transaction.rollback()
        if commits:
            own.load_graph()
            yield "inside the last transaction", own, inside
        yield "after the last transaction", own, own.engine(query)
    if first is not None:
        entered.append(f"AS OF TRANSACTION {first.transaction} {query.text}")
        yield "as of the first state", original, own.engine(query, Options(as_of=first.transaction))


def _write(draw: Draw) -> str:
    return draw.choice(WRITES).replace("#", str(draw.integer(0, HUBS - 1)))
