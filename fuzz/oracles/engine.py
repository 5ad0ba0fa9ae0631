"""Runs queries on the database and on the reference interpreter over the same generated graph."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import cached_property
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

import memoradb
from memoradb.core.clock import ManualClock, SystemClock
from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import MemoraDBError, TransactionError
from memoradb.core.limits import QUERY_MEMORY_BYTES
from memoradb.core.rng import SeededRandom
from memoradb.core.values import Node, NodeRef, Path, Relationship, RelationshipRef, Value
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.exec.runtime.operator import Frame, Operator
from memoradb.memql.optimize.patterns.guard_check import check_every_plan
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.session import Options
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax.parser import parse
from memoradb.result import Result
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Element

from ..strategies.queries import Query
from .outcomes import Known, Outcome
from .reference.graph import NodeRecord, PlainGraph, RelationshipRecord
from .reference.interpreter import Reference
from .reference.loading import IMPORT_DIRECTORY
from .reference.run import Exhausted, StandIn

if TYPE_CHECKING:
    from memoradb.remote.tables import Tables


def _numbers(up_to: int | None) -> list[dict[str, Any]]:
    return [{"number": i, "text": str(i) if i else None} for i in range(up_to or 0)]


PROCEDURES: Final[tuple[tuple[Any, ...], ...]] = (
    ("fuzz.numbers", [("upTo", "INTEGER?")], [("number", "INTEGER"), ("text", "STRING?")], _numbers),
    ("fuzz.nothing", [], [], lambda: None),
)
"""Procedures that both sides register: name, inputs, outputs, function."""

CHANGES: Final = (
    "MATCH (n) SET n.x = 7, n.s = 'later', n.m = true, n:C REMOVE n:A, n.y",
    "MATCH ()-[r]->() SET r.x = 7",
    "MATCH (n) WITH n ORDER BY n.id LIMIT 1 DETACH DELETE n",
    "CREATE (:A:Later {x: 1, s: 'new'})-[:R {x: 2}]->(:B)-[:LATER]->(:Later)",
    "CREATE INDEX fuzz_later FOR (n:A) ON (n.x)",
    "MATCH (n:B) WITH n LIMIT 2 CREATE (n)-[:R]->(n)",
)
"""Statements that the ``past`` oracle runs after the transaction that it then queries with AS OF."""

NOW_NS: Final = 1_715_936_400_000_000_000
"""The fixed time of all clocks in a campaign: 17 May 2024, 09:00 UTC."""

TIMEOUT_MS: Final = 10_000
STEPS_MAX: Final = 150_000
"""Maximum nodes and relationships that the reference interpreter visits per query; a fraction of a second."""


class _FixedDate(SystemClock):
    """Always tells ``NOW_NS``, but lets deadlines pass."""

    def now_ns(self) -> int:
        return NOW_NS


@dataclass(frozen=True)
class Prepared:
    """A query parsed once for all oracles. ``statement`` is None if it has a syntax error."""

    query: Query
    statement: a.Statement | None

    @staticmethod
    def of(query: Query) -> Prepared:
        """Parse a query, tolerating syntax errors."""
        try:
            return Prepared(query, parse(query.text))
        except MemoraDBError:
            return Prepared(query, None)


class Bench:
    """One graph loaded into both the engine and the reference interpreter, with identical ids.

    ``fired`` collects the optimizer's rules that were applied, and ``operators`` the classes of operators run.
    """

    def __init__(self, graph: str, path: str | None = None, sql_engine: str | None = None) -> None:
        """Open a database and run the CREATE statement ``graph``, unless ``path`` already contains nodes.

        ``sql_engine`` is the address of the Spark that ``tables`` uses instead of DuckDB.
        """
        check_every_plan()
        self.graph = graph
        self.sql_engine = sql_engine
        self._resources = ExitStack()
        self.fired: set[str] = set()
        self.operators: set[type[Operator]] = set()
        self._changed: tuple[Bench, int] | None = None
        self.database = memoradb.open(
            path,
            durability="relaxed",
            clock=ManualClock(NOW_NS),
            random=SeededRandom(0),
            import_directory=IMPORT_DIRECTORY,
        )
        if graph and not self.database.snapshot().node_count():
            self.database.execute(graph)
        for procedure in PROCEDURES:
            self.database.register_procedure(*procedure)
        self.load_graph()

    def load_graph(self) -> None:
        """Give the reference interpreter a copy of the database's present graph."""
        nodes = self._rows("MATCH (n) RETURN n ORDER BY n")
        relationships = self._rows("MATCH ()-[r]->() RETURN r ORDER BY r")
        self.known = Known(frozenset(n.id for n in nodes), frozenset(r.id for r in relationships))
        self._plain = PlainGraph(
            {n.id: NodeRecord(dict.fromkeys(n.labels), n.properties) for n in nodes},
            {r.id: RelationshipRecord(r.type, r.start, r.end, r.properties) for r in relationships},
            next_node=1 + max(self.known.nodes, default=-1),
            next_relationship=1 + max(self.known.relationships, default=-1),
        )

    def properties(self) -> Iterator[tuple[NodeRef | RelationshipRef, dict[str, Value]]]:
        """Yield each element of the reference interpreter's graph with its properties."""
        for number, node in self._plain.nodes.items():
            yield NodeRef(number), node.properties
        for number, relationship in self._plain.relationships.items():
            yield RelationshipRef(number), relationship.properties

    def assign(self, values: Mapping[NodeRef | RelationshipRef, Mapping[str, Value]]) -> None:
        """Set properties in both graphs, and commit them. Planning a statement for that would take far longer."""
        transaction = self.database.storage.begin()
        for element, properties in values.items():
            kind = Element.NODE if isinstance(element, NodeRef) else Element.RELATIONSHIP
            for key, value in properties.items():
                transaction.overlay.set_item(kind, element.slot, key, value)
            self._plain.properties(element).update(properties)
        transaction.commit()

    def close(self) -> None:
        """Close the database."""
        self.database.close()
        self._resources.close()
        if self._changed is not None:
            self._changed[0].close()

    @cached_property
    def tables(self) -> Tables:
        """The graph, exported to a temporary folder and opened with an SQL engine."""
        from memoradb.bulk.open_tables.export import export_tables  # needs Arrow
        from memoradb.remote.duck import DuckDB
        from memoradb.remote.spark import Spark
        from memoradb.remote.tables import Tables

        folder = self._resources.enter_context(TemporaryDirectory(prefix="memoradb-fuzz-"))
        export_tables(self.database.storage.snapshot(), folder, None, None, 0, with_iceberg=False)
        if self.sql_engine:
            engine = Spark(self.sql_engine)
        else:
            engine = DuckDB(QUERY_MEMORY_BYTES)
            engine.prepare(False, {"threads": "1"})  # quicker for tiny tables, and a seed then determines the rows
        return self._resources.enter_context(Tables(folder, engine, QUERY_MEMORY_BYTES, _FixedDate()))

    # --- time travel

    def changed(self) -> tuple[Bench, int]:
        """Return a copy of this bench with ``CHANGES`` applied, and the last transaction before them."""
        if self._changed is None:
            other = Bench(self.graph)
            self._changed = other, other.write_on()
        return self._changed

    def write_on(self) -> int:
        """Apply ``CHANGES``, and return the number of the preceding transaction, or 0 if there is none."""
        storage = self.database.storage
        before = storage.history.commit_at(storage.position)
        for statement in CHANGES:
            self.database.execute(statement)
        return 0 if before is None else before.transaction

    def fingerprint(self) -> Any:
        """Return the fingerprint of the database's present graph."""
        return self.known.graph(*map(self._rows, _WHOLE))

    def _rows(self, text: str) -> list[Any]:
        return [row[0] for row in self.database.execute(text).rows]

    # --- the engine

    def engine(self, query: Query, options: Options | None = None) -> Outcome:
        """Run a query on the database. After a write, record the resulting graph and roll back."""
        options = options or Options()
        options.timeout_ms = TIMEOUT_MS
        if not query.writes:
            return self.outcome(lambda: self.database.execute(query.text, query.parameters, options=options))
        if "IN TRANSACTIONS" in query.text:  # its commits cannot be rolled back, so it gets a database of its own
            with closing(Bench(self.graph)) as own:
                outcome = own.engine(Query(query.text, query.parameters), options)
                self.operators |= own.operators
                own.add_graph(outcome)
                return outcome
        storage = self.database.storage.begin(exclusive=True)
        try:
            run = self.database.query_engine.execute

            def written() -> Any:
                return Result(run(query.text, query.parameters, transaction=storage, options=options))

            outcome = self.outcome(written)
            self.add_graph(outcome, storage)
            return outcome
        finally:
            storage.rollback()

    def add_graph(self, outcome: Outcome, transaction: Transaction | None = None) -> None:
        """Record in the outcome of a write, unless that has failed, the graph that it has left."""
        if outcome.error is None:
            run = self.database.query_engine.execute
            nodes, relationships = (list(run(text, transaction=transaction).values[0]) for text in _WHOLE)
            outcome.elements = nodes, relationships
            outcome.graph = self.known.graph(nodes, relationships)

    @contextmanager
    def _noting_operators(self) -> Iterator[None]:
        """Collect the operators that start. A plan also lists those that no row reaches, and lacks late subplans."""
        batches = Context.batches

        def noted(context: Context, operator: Operator, frame: Frame) -> Iterator[Batch]:
            self.operators.add(type(operator))
            self.fired.update(operator.switches)
            return batches(context, operator, frame)

        Context.batches = noted  # pyright: ignore[reportAttributeAccessIssue]
        try:
            yield
        finally:
            Context.batches = batches

    def outcome(self, execute: Callable[[], Result]) -> Outcome:
        """Run a statement, and normalise its rows or its error."""
        try:
            with self._noting_operators():
                result = execute()
        except TransactionError:
            raise
        except MemoraDBError as error:
            return error_outcome(error)
        return self.outcome_of(result)

    def outcome_of(self, result: Result) -> Outcome:
        """Normalise the rows of a result."""
        shown = [tuple(row) for row in result.rows]
        return Outcome(None, tuple(result.columns), self.forms(shown), None, None, shown)

    def forms(self, rows: Sequence[tuple[Any, ...]]) -> list[Any]:
        """Return the keys by which rows are compared."""
        return [tuple(map(self.known.form, row)) for row in rows]

    def fired_rules(self, query: Query, disabled: tuple[str, ...] = ()) -> tuple[str, ...]:
        """Return the rewrite rules applied to a query (none if it fails to compile), and add them to ``fired``."""
        try:
            given = normalise_parameters(query.parameters)
            snapshot = self.database.snapshot()
            rules = self.database.query_engine.prepare(query.text, snapshot, disabled, given=given).plan.rules
        except MemoraDBError:
            return ()
        self.fired.update(rules)
        return rules

    # --- the reference

    def reference(
        self,
        prepared: Prepared,
        shuffle: random.Random | None = None,
        eager: bool = False,
        stand_in: StandIn = (),
        in_doubt: bool | None = None,
    ) -> Outcome:
        """Run a query on the reference interpreter. Writes go to a copy of the graph.

        Raises:
            Exhausted: the query exceeded ``STEPS_MAX``.
        """
        query = prepared.query
        graph = self._plain.copy() if query.writes else self._plain
        reference = Reference(graph, clock=ManualClock(NOW_NS), random=SeededRandom(0), steps_max=STEPS_MAX)
        for procedure in PROCEDURES:
            reference.procedures.register(*procedure)
        try:
            answer = reference.execute(
                query.text,
                query.parameters,
                statement=prepared.statement,
                shuffle=shuffle,
                eager=eager,
                stand_in=stand_in,
                in_doubt=in_doubt,
            )
        except MemoraDBError as error:
            return error_outcome(error)
        _check_size(answer.rows)
        # New elements sort by id, which depends on row order, so after a write rows are compared as a multiset.
        keys = None if query.writes else answer.keys
        outcome = Outcome(None, answer.columns, self.forms(answer.rows), keys, None, answer.rows, reads=answer.reads)
        if query.writes:
            outcome.elements = whole(reference.graph)
            outcome.graph = self.known.graph(*outcome.elements)
        return outcome


def _check_size(rows: Sequence[Any]) -> None:
    """Raise Exhausted for a result of more than ``STEPS_MAX`` values, which would take minutes to compare."""
    waiting, count = list(rows), 0
    while waiting:
        value = waiting.pop()
        if isinstance(value, Path):
            waiting += (*value.nodes, *value.relationships)
        elif isinstance(value, (Node, Relationship)):
            count += len(value.properties)
        elif isinstance(value, (list, tuple, dict)):
            waiting += value.values() if isinstance(value, dict) else value
        if (count := count + 1) > STEPS_MAX:
            raise Exhausted(f"The result has more than {STEPS_MAX} values.")


_WHOLE = ("MATCH (n) RETURN n", "MATCH ()-[r]->() RETURN r")


def whole(graph: PlainGraph) -> tuple[list[Node], list[Relationship]]:
    """Return all nodes and relationships of a graph as result values."""
    nodes = [graph.value(NodeRef(n)) for n in graph.nodes]
    return nodes, [graph.value(RelationshipRef(r)) for r in graph.relationships]


def error_outcome(error: MemoraDBError) -> Outcome:
    """Reduce an error to what two executions must agree on."""
    return Outcome(f"{type(error).__name__} at {error.phase}")
