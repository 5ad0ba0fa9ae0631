"""Executes the steps of one kit scenario against a database.

All checks are strict: column names and their order, rows, side effects, and an error's kind, phase and detail.
"""

from __future__ import annotations

import re
from typing import Any, Protocol

from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value
from tests.external import OPENCYPHER_KIT
from tests.kit.gherkin import Step, Table
from tests.kit.values import canonical, read

ERROR = re.compile(r"an? (\w+) should be raised at (compile time|runtime|any time): (\S+)$")
PROCEDURE = re.compile(r"there exists a procedure ([\w.]+)\s*\((.*?)\)\s*::\s*\((.*?)\)\s*:$")
METRICS = ("nodes", "relationships", "properties", "labels")


class Database(Protocol):
    """The part of ``memoradb.Database`` that scenarios use."""

    def execute(self, query: str, parameters: dict[str, Value], /) -> Any: ...
    def register_procedure(self, name: str, inputs: Any, outputs: Any, function: Any, /) -> None: ...
    def close(self) -> None: ...


class Run:
    """The state of a running scenario. A step whose expectation is not met raises."""

    def __init__(self, database: Database) -> None:
        self.database = database
        self.parameters: dict[str, Value] = {}
        self.before: dict[str, set] = {metric: set() for metric in METRICS}
        self.has_setup = False
        self.columns: list[str] = []
        self.rows: list[list[Value]] = []
        self.error: MemoraDBError | None = None

    def step(self, step: Step) -> None:
        text = step.text
        if text == "having executed:":
            self._set_up(step.doc)
        elif found := re.fullmatch(r"the (\S+) graph", text):
            script = OPENCYPHER_KIT.path / "graphs" / found[1] / f"{found[1]}.cypher"
            for query in filter(str.strip, script.read_text("utf-8").split(";")):
                self._set_up(query)
        elif found := PROCEDURE.match(text):
            self._register(found[1], _signature(found[2]), _signature(found[3]), step.table)
        elif text == "parameters are:":
            self.parameters = {name: read(value) for name, value in step.table}
        elif text in ("executing query:", "executing control query:"):
            if self.has_setup and text == "executing query:":
                self.before = self._graph()
            self._execute(step.doc)
        elif found := ERROR.match(text):
            self._expect_error(*found.groups())
        elif self.error is not None:
            raise self.error
        elif text.startswith("the result should be"):
            self._expect_result(step)
        elif text in ("no side effects", "the side effects should be:"):
            _expect("side effects", {name: int(count) for name, count in step.table if int(count)}, self._changes())
        elif text not in ("an empty graph", "any graph"):
            raise ValueError(f"unknown step: {text}")

    def _set_up(self, query: str) -> None:
        self.has_setup = True
        self.database.execute(query, {})

    def _register(self, name: str, inputs: list[tuple], outputs: list[tuple], table: Table) -> None:
        """Register a procedure that returns the rows of ``table`` whose input columns equal its arguments."""
        rows = [dict(zip(table[0], map(read, row), strict=True)) for row in table[1:] if row]

        def key(value: Value) -> str:
            return canonical(float(value) if type(value) is int else value)

        def call(*arguments: Value) -> list[dict[str, Value]]:
            matching = [row for row in rows if [key(row[column]) for column, _ in inputs] == list(map(key, arguments))]
            return [{column: row[column] for column, _ in outputs} for row in matching]

        self.database.register_procedure(name, inputs, outputs, call)

    def _execute(self, query: str) -> None:
        try:
            result = self.database.execute(query, self.parameters)
            self.columns, self.rows, self.error = list(result.columns), [list(row) for row in result.rows], None
        except MemoraDBError as error:
            self.error = error

    def _expect_error(self, kind: str, phase: str, detail: str) -> None:
        error = self.error
        assert error is not None, f"error: expected {kind} ({detail}), got the rows {self.rows}"
        expected = (kind, error.phase if phase == "any time" else phase, error.detail if detail == "*" else detail)
        _expect("error", expected, (error.kind, error.phase, error.detail))
        _expect("side effects", {}, self._changes())

    def _expect_result(self, step: Step) -> None:
        header, *cells = step.table or [[]]
        arrange = list if "in order" in step.text else sorted
        sort_lists = "ignoring element order" in step.text
        expected = arrange([canonical(read(cell), sort_lists) for cell in row] for row in cells)
        _expect("columns", header, self.columns)
        _expect("rows", expected, arrange([canonical(value, sort_lists) for value in row] for row in self.rows))

    def _graph(self) -> dict[str, set]:
        """Return the sets that side effects are counted on. A changed property is one removal and one addition."""
        state: dict[str, set] = {metric: set() for metric in METRICS}
        for kind, query in (("nodes", "MATCH (n) RETURN n"), ("relationships", "MATCH ()-[r]->() RETURN r")):
            for (element,) in self.database.execute(query, {}).rows:
                state[kind].add(element.id)
                state["properties"].update((kind, element.id, k, canonical(v)) for k, v in element.properties.items())
                if kind == "nodes":
                    state["labels"].update(element.labels)
        return state

    def _changes(self) -> dict[str, int]:
        after = self._graph()
        added = {f"+{metric}": after[metric] - self.before[metric] for metric in METRICS}
        removed = {f"-{metric}": self.before[metric] - after[metric] for metric in METRICS}
        return {name: len(changed) for name, changed in (added | removed).items() if changed}


def _signature(text: str) -> list[tuple]:
    return [tuple(part.strip() for part in item.split("::")) for item in text.split(",") if item.strip()]


def _expect(what: str, expected: object, actual: object) -> None:
    assert actual == expected, f"{what}: expected {expected}, got {actual}"
