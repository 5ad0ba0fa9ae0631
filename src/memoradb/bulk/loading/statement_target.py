"""The ``Target`` of a single table in a database whose engine is in another process."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, cast

import numpy as np

from memoradb.core.columns import Column, IntArray, lift
from memoradb.core.errors import EntityNotFound
from memoradb.core.semantics import equivalence_key
from memoradb.memql.syntax.print_expressions import print_name

from ..values.columns import Columns
from .endpoint_keys import Execute, NodeKey
from .keys import KeyLookup

STATEMENT_ROWS: Final = 2_000
"""Rows per statement, so that a request stays below a server's size limit even with vectors."""


class StatementTarget:
    """Loads columns with statements. Each part is still one transaction."""

    def __init__(self, execute: Execute, begin: Callable[[], Any]) -> None:
        self._execute, self._begin = execute, begin
        self.has_created_nodes = False

    def settle(self) -> None:
        pass

    def create_constraint(self, label: str, key: str) -> str | None:
        name = f"unique_{label}_{key}"
        rule = f"FOR (n:{print_name(label)}) REQUIRE n.{print_name(key)} IS UNIQUE"
        result = cast("Any", self._execute(f"CREATE CONSTRAINT {print_name(name)} IF NOT EXISTS {rule}", {}))
        return name if result.summary.counters.constraints_added else None

    def create_nodes(self, labels: Sequence[str], columns: Columns, rows: int, first_row: int) -> IntArray:
        node = "".join(f":{print_name(label)}" for label in labels)
        text = f"UNWIND $rows AS row CREATE (n{node} {_properties(columns, 0)}) RETURN id(n)"
        with self._begin() as transaction:
            results = [transaction.execute(text, {"rows": batch}) for batch in _batches([], columns, rows)]
        self.has_created_nodes |= rows > 0
        return np.array([id for result in results for (id,) in result], np.int64)

    def lookup(self, key: NodeKey, wanted: Sequence[Column]) -> KeyLookup:
        values = list({equivalence_key(value): value for column in wanted for value in column.values()}.values())
        found: list[Any] = []
        for start in range(0, len(values), STATEMENT_ROWS):
            found += key.find(self._execute, values[start : start + STATEMENT_ROWS])
        return KeyLookup(key, lift([value for value, _ in found]), np.array([id for _, id in found], np.int64))

    def create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        text = (
            "UNWIND $rows AS row MATCH (a) WHERE id(a) = row[0] MATCH (b) WHERE id(b) = row[1] "
            f"CREATE (a)-[:{print_name(type)} {_properties(properties, 3)}]->(b) RETURN row[2]"
        )
        ends = [from_ids.tolist(), to_ids.tolist(), range(first_row, first_row + len(from_ids))]
        with self._begin() as transaction:
            for batch in _batches(ends, properties, len(from_ids)):
                made = {number for (number,) in transaction.execute(text, {"rows": batch})}
                if missing := next((row for row in batch if row[2] not in made), None):
                    message = f"Row {missing[2]}: there is no node with id {missing[0]}, or none with id {missing[1]}."
                    raise EntityNotFound(message, detail="NodeNotFound")


def _properties(columns: Columns, first: int) -> str:
    return "{" + ", ".join(f"{print_name(name)}: row[{at}]" for at, name in enumerate(columns, first)) + "}"


def _batches(leading: list[Sequence[int]], columns: Columns, rows: int) -> Iterator[list[Any]]:
    for start in range(0, rows, STATEMENT_ROWS):
        stop = min(rows, start + STATEMENT_ROWS)
        values = [*(one[start:stop] for one in leading), *(one.slice(start, stop).values() for one in columns.values())]
        yield [[one[at] for one in values] for at in range(stop - start)]
