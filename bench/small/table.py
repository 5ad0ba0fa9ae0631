"""Short statements, and the conditions that should not change what they cost.

``bench small`` times this table, and ``tests/memql/test_small_statements.py`` counts its work. A statement touches the
same elements in the easy and the hard case of a condition.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import memoradb

RATIO_MAX: Final = 1.5
"""The aim for the cost of a hard case, as a multiple of the easy one."""
NAMES: Final = 1_000
"""The number of unrelated types, labels or keys."""
VILLAGE: Final = 1_000
"""People know only others among the same thousand. Statements start in the last village, at high slots."""
DOCUMENTS: Final = 2_000
SPACE: Final = "ours"


@dataclass(frozen=True)
class Statement:
    """``before`` and ``after`` are not measured. They let a write do the same in each run. ``$run`` counts the runs."""

    text: str
    before: str | None = None
    after: str | None = None


_PERSON: Final = "MATCH (p:Person {id: $a})"
_PAIR: Final = "MATCH (p:Person {id: $a}), (q:Person {id: $b})"
_TAG: Final = "MATCH (t:Tag {id: 0})"

STATEMENTS: Final = {
    "one property by key": Statement(f"{_PERSON} RETURN p.name"),
    "ten whole nodes": Statement(f"{_PERSON}-[:KNOWS]->(f) RETURN f"),
    "ten whole relationships": Statement(f"{_PERSON}-[r:KNOWS]->() RETURN r"),
    "count a property of neighbours": Statement(f"{_PERSON}-[:KNOWS]->(f:Person) RETURN count(f.name)"),
    "two hops, distinct count": Statement(f"{_PERSON}-[:KNOWS]->()-[:KNOWS]->(f:Person) RETURN count(DISTINCT f.id)"),
    "two hops, whole nodes": Statement(f"{_PERSON}-[:KNOWS]->()-[:KNOWS]->(f:Member) RETURN DISTINCT f"),
    "degrees of neighbours": Statement(f"{_PERSON}-[:KNOWS]->(f) RETURN f.id, COUNT {{ (f)-[:KNOWS]->(:Member) }}"),
    "one hop of any type": Statement(f"{_PERSON}-[r]-(o) RETURN type(r), labels(o), o.id"),
    "up to two hops of any type": Statement(f"{_PERSON}-[*1..2]-(o) RETURN DISTINCT o.id"),
    "shortest path": Statement(f"{_PAIR} MATCH s = shortestPath((p)-[:KNOWS*]->(q)) RETURN length(s)"),
    "triangles at a node": Statement(f"{_PERSON}-[:KNOWS]->(f)-[:KNOWS]->(g)-[:KNOWS]->(p) RETURN count(*)"),
    "degree of a tag": Statement(f"{_TAG} RETURN COUNT {{ (t)<-[:TAGGED]-() }}"),
    "five neighbours of a tag": Statement(f"{_TAG}<-[:TAGGED]-(p) RETURN p.id LIMIT 5"),
    "test for a relationship": Statement(f"{_TAG} {_PERSON} RETURN EXISTS {{ (t)<-[:TAGGED]-(p) }}"),
    "first with a common value": Statement("MATCH (p:Person {state: 'open'}) RETURN p.id LIMIT 1"),
    "next page by key": Statement("MATCH (p:Person) WHERE p.id > 100 RETURN p.id ORDER BY p.id LIMIT 10"),
    "set a common indexed value": Statement(f"{_PERSON} SET p.state = 'done'", after=f"{_PERSON} SET p.state = 'open'"),
    "create a node": Statement("CREATE (:Note {number: $run, space: $space})"),
    "merge a relationship": Statement(
        f"{_TAG} {_PERSON} MERGE (p)-[:TAGGED]->(t)", after=f"{_PERSON}-[r:TAGGED]->() DELETE r"
    ),
    "detach and delete a node": Statement(
        "MATCH (p:Person {id: -1}) DETACH DELETE p",
        before=f"{_TAG} CREATE (:Person {{id: -1, name: 'guest', state: 'open', space: $space}})-[:TAGGED]->(t)",
    ),
    "memory.recall": Statement("CALL memory.recall('Who repairs the boiler?', {space: $space})"),
    "memory.store": Statement("CALL memory.store('Parcel ' + toString($run) + ' has arrived.', {space: $space})"),
}


@dataclass(frozen=True)
class Graph:
    """How a graph differs from the plain one."""

    growth: int = 1
    types: int = 1
    labels: int = 1
    keys: int = 1
    has_deletes: bool = False
    is_mostly_deleted: bool = False
    """Whether a hundred times as many nodes as it has have come and gone, each with a relationship."""
    has_supernode: bool = False
    document_length: int = 0
    """The characters of each of ``DOCUMENTS`` further nodes. They are in the same property as the people's names."""
    is_reopened: bool = False
    """Whether the database is closed and opened before each run."""


@dataclass(frozen=True)
class Case:
    """A graph, and how a statement is run on it."""

    graph: Graph = Graph()
    follows_commit: bool = False
    is_in_transaction: bool = False
    is_restricted: bool = False


_LARGE: Final = Graph(growth=10)
_CROWDED: Final = Graph(10, NAMES, NAMES, NAMES, has_deletes=True, has_supernode=True)


def _crowded(easy: Case) -> tuple[Case, Case]:
    return easy, replace(easy, graph=_CROWDED)


CONDITIONS: Final = {
    "nodes": (Case(), Case(_LARGE)),
    "types": (Case(), Case(Graph(types=NAMES))),
    "labels": (Case(), Case(Graph(labels=NAMES))),
    "keys": (Case(), Case(Graph(keys=NAMES))),
    "deletes": (Case(), Case(Graph(has_deletes=True))),
    "mostly_deleted": (
        Case(is_restricted=True, follows_commit=True),
        Case(Graph(is_mostly_deleted=True), is_restricted=True, follows_commit=True),
    ),
    "supernode": (Case(_LARGE), Case(replace(_LARGE, has_supernode=True))),
    "commit": (Case(_CROWDED), Case(_CROWDED, follows_commit=True)),
    "transaction": _crowded(Case(is_in_transaction=True)),
    "spaces": _crowded(Case(is_restricted=True, follows_commit=True)),
    "long_values": (Case(Graph(document_length=10)), Case(Graph(document_length=4_000))),
}
"""The easy and the hard case of each condition. A transaction and a guard have work of their own, so both cases of
those conditions have one, and the hard case has all that is hard about the other graphs."""

TIMED_CONDITIONS: Final = CONDITIONS | {
    "just_opened": (Case(Graph(is_reopened=True)), Case(replace(_LARGE, is_reopened=True)))
}
"""With those that only the benchmark has. A first statement verifies the files that it maps, so its work does grow."""

_UNRELATED_WRITE: Final = """
    MATCH (p:Person {id: 500})-[old:VISITED]->() SET p.seen = $run DELETE old
    CREATE (p)-[:VISITED]->(:Place {space: $space})"""

_SETUP: Final = (
    """UNWIND range(0, $people - 1) AS i CREATE (:Person {
        id: i, name: 'person ' + toString(i), state: ['done', 'open'][i % 2], space: $space})""",
    "MATCH (p:Person) WHERE p.id % 10 > 0 SET p:Member",
    "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE",
    "CREATE INDEX FOR (p:Person) ON (p.state)",
    "CALL db.awaitIndexes()",
    """MATCH (p:Person) UNWIND range(1, 10) AS k
        MATCH (q:Person {id: p.id / $village * $village + (p.id * 31 + k * k * 7 + 1) % $village})
        CREATE (p)-[:KNOWS {since: k}]->(q)""",
    """CREATE (t:Tag {id: 0, space: $space}) WITH t
        MATCH (p:Person) WHERE p.id < $tagged CREATE (p)-[:TAGGED]->(t)""",
    "MATCH (p:Person {id: 500}) CREATE (p)-[:VISITED]->(:Place {space: $space})",
    """UNWIND range(1, $names) AS i
        CREATE (n:$('Label' + toString(i % $labels)) {space: [$space, 'theirs'][i % 2]})
        CREATE (n)-[r:$('TYPE' + toString(i % $types))]->(:Thing {space: n.space})
        SET n['key' + toString(i % $keys)] = i, r['key' + toString(i % $keys)] = i""",
    """UNWIND ['Ana repairs the boiler.', 'The boiler is in the cellar.', 'Bo likes tea.'] AS text
        CALL memory.store(text, {space: $space}) YIELD id RETURN id""",
)
_COME: Final = "UNWIND range(1, $count) AS i CREATE (n:Gone {space: 'theirs'})-[:TYPE0]->(n)"
_DELETES: Final = (
    "MATCH (p:Person) CREATE (p)-[:OPENED]->(:Login {space: $space})",
    "MATCH (n:Login) DETACH DELETE n",
)


class Databases(ExitStack):
    """Builds each graph in ``folder`` on first use, and closes them all on exit. The plain one has ``people``."""

    def __init__(self, folder: Path, people: int) -> None:
        super().__init__()
        self._folder = folder
        self._people = max(2, people // VILLAGE) * VILLAGE
        self._built: dict[Graph, memoradb.Database] = {}
        self._runs = itertools.count()

    @property
    def opened(self) -> Collection[memoradb.Database]:
        """The databases that have been built."""
        return self._built.values()

    def _build(self, graph: Graph) -> None:
        database = self._built[graph] = open_unsynced(self._folder / str(len(self._built)))
        self.callback(lambda: self._built[graph].close())
        people = self._people * graph.growth
        tagged = people - VILLAGE if graph.has_supernode else 20
        sizes = {"people": people, "village": VILLAGE, "names": NAMES, "tagged": tagged}
        for _ in range(10 if graph.is_mostly_deleted else 0):
            database.execute(_COME, {"count": 10 * people})
            database.execute("MATCH (n:Gone) DETACH DELETE n")
        for text in _SETUP:
            database.execute(text, {"space": SPACE, **sizes, **vars(graph)})
        if graph.document_length:
            texts = [str(number).ljust(graph.document_length, ".") for number in range(DOCUMENTS)]
            database.execute("UNWIND $texts AS text CREATE (:Document {name: text})", {"texts": texts})
        database.checkpoint()
        if graph.has_deletes:
            for text in _DELETES:
                database.execute(text, {"space": SPACE})
        # Readers combine the adjacency of all types once it has paid off. Let every graph get that far.
        for person in range(people // 400):
            database.execute(STATEMENTS["up to two hops of any type"].text, {"a": people - 1 - person % VILLAGE})

    @contextmanager
    def prepared(self, statement: Statement, case: Case) -> Iterator[Callable[[], Collection[object]]]:
        """Bring about a case, and yield a function that runs the statement in it. Call that function once."""
        if case.graph not in self._built:
            self._build(case.graph)
        database = self._built[case.graph]
        first = self._people * case.graph.growth - VILLAGE
        parameters = {"a": first + 7, "b": first + 500, "space": SPACE, "run": next(self._runs)}
        if statement.before:
            database.execute(statement.before, parameters)
        if case.follows_commit:
            database.execute(_UNRELATED_WRITE, parameters)
        if case.graph.is_reopened:
            database.close()
            path = self._folder / str(list(self._built).index(case.graph))
            database = self._built[case.graph] = open_unsynced(path)
        caller = database.restricted(SPACE) if case.is_restricted else database
        if case.is_in_transaction:
            with caller.begin() as transaction:
                transaction.execute(_UNRELATED_WRITE, parameters)
                yield lambda: transaction.execute(statement.text, parameters).rows
        else:
            yield lambda: caller.execute(statement.text, parameters).rows
        if statement.after:
            database.execute(statement.after, parameters)


def open_unsynced(path: Path, history: str = "all") -> memoradb.Database:
    """Open a database whose commits do not wait for the disk, which would hide the cost of a write."""
    return memoradb.open(path, durability="relaxed", history=history)
