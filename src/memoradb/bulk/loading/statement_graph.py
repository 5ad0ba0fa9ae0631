"""The ``Graph`` of a database whose engine is in another process. Its statements run with the caller's rights."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final, cast

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, Kind, TypedColumn, lift
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.origin import Origin
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value
from memoradb.memql.syntax.print_expressions import print_name
from memoradb.storage.history.edits import Edit
from memoradb.storage.memory_limit import reservation_for
from memoradb.storage.view import Element, IndexDefinition

from .endpoint_keys import Execute, NodeKey
from .fitting import Fitting
from .graph import MissingElement, Writer
from .keys import KeyLookup

STATEMENT_ROWS: Final = 2_000
STATEMENT_BYTES: Final = 4 << 20
"""The most rows of a statement, and their size in the graph. As text, they still fit into a server's request."""

_BY_ID: Final = {
    Element.NODE: "MATCH (x) WHERE id(x) = row[0]",
    Element.RELATIONSHIP: "MATCH (a)-[x]->(b) WHERE id(x) = row[0]",
}
_VECTORS: Final = """
    UNWIND keys(x) AS key WITH key WHERE x[key] IS :: VECTOR OR (x[key] IS :: LIST<FLOAT> AND x[key] <> [])
    RETURN key, count(*)
"""
_LOOKUP_INDEXES: Final = """
    SHOW INDEXES YIELD type, entityType, labelsOrTypes, properties WHERE type = 'RANGE' AND entityType = 'NODE'
    RETURN labelsOrTypes + properties
"""


def _for_rows(execute: Execute, text: str, count: int, *columns: Column | IntArray) -> Iterator[Any]:
    """Run a statement for each ``row`` of some columns, and yield the rows of its results."""
    typed = [TypedColumn(Kind.INTEGER, one) if isinstance(one, np.ndarray) else one for one in columns]
    step = min(STATEMENT_ROWS, 1 + STATEMENT_BYTES * count // (1 + sum(map(reservation_for, typed))))
    for start in range(0, count, step):
        stop = min(count, start + step)
        values = [column.slice(start, stop).values() for column in typed]
        rows = list(map(list, zip(*values, strict=True))) if values else [None] * (stop - start)
        yield from execute(f"UNWIND $rows AS row {text}", {"rows": rows})


def _for_ids(execute: Execute, element: Element, ids: IntArray, text: str, *columns: Column) -> Iterator[Any]:
    """Run a statement for each element ``x`` that exists."""
    return _for_rows(execute, f"{_BY_ID[element]} {text}", len(ids), ids, *columns)


def _ids(rows: Any) -> IntArray:
    return np.array([id for (id,) in rows], np.int64)


class StatementGraph:
    """``begin`` returns a transaction of the Python API."""

    def __init__(self, execute: Execute, begin: Callable[[Origin | None], Any]) -> None:
        self._execute, self._begin = execute, begin

    def notes(self) -> Mapping[str, Value]:
        return dict(map(tuple, self._execute("CALL bulk.notes()", {})))

    def node_count(self) -> int:
        ((count,),) = self._execute("MATCH (n) RETURN count(*)", {})
        return count

    def exist(self, element: Element, ids: IntArray) -> BoolArray:
        return is_in(ids, _ids(_for_ids(self._execute, element, ids, "RETURN id(x)")))

    def labelled(self, label: str) -> IntArray:
        return _ids(self._execute(f"MATCH (n:{print_name(label)}) RETURN id(n)", {}))

    def have_label(self, ids: IntArray, label: str) -> BoolArray:
        return is_in(ids, _ids(_for_ids(self._execute, Element.NODE, ids, f"AND x:{print_name(label)} RETURN id(x)")))

    def typed(self, type: str) -> IntArray:
        return _ids(self._execute(f"MATCH ()-[r:{print_name(type)}]->() RETURN id(r)", {}))

    def ends(self, ids: IntArray) -> tuple[IntArray, IntArray, IntArray]:
        rows = _for_ids(self._execute, Element.RELATIONSHIP, ids, "RETURN id(x), id(a), id(b)")
        found, starts, ends = np.array(sorted(map(tuple, rows)), np.int64).reshape(-1, 3).T
        return found, starts, ends

    def attached(self, ids: IntArray) -> IntArray:
        return distinct(_ids(_for_ids(self._execute, Element.NODE, ids, "MATCH (x)-[r]-() RETURN id(r)")))

    def values(self, element: Element, ids: IntArray, key: str) -> Column:
        found = dict(map(tuple, _for_ids(self._execute, element, ids, f"RETURN id(x), x.{print_name(key)}")))
        return lift(list(map(found.get, ids.tolist())))

    def vector_counts(self, ids: IntArray) -> dict[str, int]:
        counts = Counter[str]()
        for key, count in _for_ids(self._execute, Element.NODE, ids, _VECTORS):
            counts[key] += count
        return counts

    def lookup(self, key: NodeKey, wanted: Sequence[Column] | None) -> KeyLookup:
        if wanted is None:
            ids = self.labelled(key.label)
            return KeyLookup(key, self.values(Element.NODE, ids, key.key), ids)
        values = list({equivalence_key(value): value for column in wanted for value in column.values()}.values())
        found: list[Any] = []
        for start in range(0, len(values), STATEMENT_ROWS):
            found += key.find(self._execute, values[start : start + STATEMENT_ROWS])
        return KeyLookup(key, lift([value for value, _ in found]), np.array([id for _, id in found], np.int64))

    def edits(self, since: int, source: str) -> list[Edit] | None:
        ((edits,),) = self._execute("CALL bulk.edits($since, $source)", {"since": since, "source": source})
        return edits and [Edit(Element(element), key, np.array(ids, np.int64)) for element, key, ids in edits]

    def indexes(self) -> Sequence[IndexDefinition]:
        return ()

    def unindexed(self, keys: Sequence[NodeKey]) -> list[NodeKey]:
        known = {tuple(names) for (names,) in self._execute(_LOOKUP_INDEXES, {})}
        return [key for key in keys if key not in known]

    def create_indexes(self, keys: Sequence[NodeKey]) -> None:
        for label, key in keys:
            name = print_name(f"key_{label}_{key}")
            self._execute(f"CREATE INDEX {name} IF NOT EXISTS FOR (n:{print_name(label)}) ON (n.{print_name(key)})", {})

    def create_constraint(self, key: NodeKey) -> str | None:
        name = f"unique_{key.label}_{key.key}"
        rule = f"FOR (n:{print_name(key.label)}) REQUIRE n.{print_name(key.key)} IS UNIQUE"
        result = cast("Any", self._execute(f"CREATE CONSTRAINT {print_name(name)} IF NOT EXISTS {rule}", {}))
        return name if result.summary.counters.constraints_added else None

    @contextmanager
    def begin(self, origin: Origin | None = None) -> Generator[Writer]:
        transaction = self._begin(origin)
        try:
            yield _StatementWriter(transaction)
        finally:
            transaction.rollback()

    def fitting(self, all_key_bytes: Callable[[], int] = int) -> Fitting:
        return Fitting()

    def settle(self) -> None:
        pass


class _StatementWriter:
    def __init__(self, transaction: Any) -> None:
        self._transaction = transaction
        self._execute: Execute = transaction.execute

    @property
    def position(self) -> int:
        ((position,),) = self._execute("CALL bulk.position()", {})
        return position

    def create_nodes(self, labels: Sequence[str], count: int, columns: Mapping[str, Column]) -> IntArray:
        node = "".join(f":{print_name(label)}" for label in labels)
        text = f"CREATE (n{node} {_properties(columns, 0)}) RETURN id(n)"
        return _ids(_for_rows(self._execute, text, count, *columns.values()))

    def create_relationships(
        self, type: str, starts: IntArray, ends: IntArray, columns: Mapping[str, Column]
    ) -> IntArray:
        text = (
            "MATCH (a) WHERE id(a) = row[0] MATCH (b) WHERE id(b) = row[1] "
            f"CREATE (a)-[r:{print_name(type)} {_properties(columns, 2)}]->(b) RETURN id(r)"
        )
        ids = _ids(_for_rows(self._execute, text, len(starts), starts, ends, *columns.values()))
        if len(ids) < len(starts):
            self._change(Element.NODE, starts, "")
            self._change(Element.NODE, ends, "")
        return ids

    def _change(self, element: Element, ids: IntArray, text: str, *columns: Column) -> None:
        """Run a statement for each element ``x``, all of which must exist."""
        found = is_in(ids, _ids(_for_ids(self._execute, element, ids, f"{text} RETURN id(x)", *columns)))
        if not found.all():
            row = int(found.argmin())
            raise MissingElement(row, int(ids[row]))

    def set_values(self, element: Element, ids: IntArray, key: str, values: Column) -> None:
        self._change(element, ids, f"SET x.{print_name(key)} = row[1]", values)

    def set_label(self, ids: IntArray, label: str, is_present: bool) -> None:
        self._change(Element.NODE, ids, f"{'SET' if is_present else 'REMOVE'} x:{print_name(label)}")

    def delete(self, element: Element, ids: IntArray) -> None:
        list(_for_ids(self._execute, element, ids, "DELETE x"))

    def swap_note(self, name: str, before: Value, after: str | None) -> None:
        self._execute("CALL bulk.swapNote($name, $before, $after)", {"name": name, "before": before, "after": after})

    def commit(self) -> None:
        self._transaction.commit()


def _properties(columns: Mapping[str, Column], first: int) -> str:
    return "{" + ", ".join(f"{print_name(name)}: row[{at}]" for at, name in enumerate(columns, first)) + "}"
