"""Run the cases of golden plan files: ``graph`` builds a graph; ``explain`` and ``logical`` print a plan."""

from __future__ import annotations

from collections import Counter

from msgspec import Struct

import memoradb
from memoradb.memql.explain.lines import logical_lines, physical_lines
from memoradb.memql.rewrite.switches import all_but
from memoradb.memql.session import Options
from memoradb.storage.view import HasTypes
from tests import campaigns
from tests.golden import Case

BOUNDS = (1, 2, 3)


class PlanCases:
    """Answers the cases of one file, over the graph that its last ``graph`` case made.

    A case may say ``expect=rule`` or ``expect-not=rule``. Each text is also run: with and without the rule it names,
    with this rule alone and with none, at batch bounds 1, 2, 3 and the usual, with kernels on every batch and on none;
    its rows may not depend on any of it. In a sampled test, a case takes the usual way and one of ``every`` others.
    """

    def __init__(self, every: int = 1) -> None:
        self._every = every
        self._turn = 0
        self._setup = ""
        self._database: memoradb.Database | None = None
        self._parameters: dict[str, object] = {"id": 7, "name": "n7", "k": 3, "list": [1, 2], "vector": [1.0, 0.0]}

    def answer(self, case: Case) -> str:
        """Run one case and return its plan as text."""
        if case.kind == "graph":
            self._setup = case.text
            self._database = self._fresh()
            return ""
        assert self._database is not None, "a file begins with its graph"
        engine = self._database.query_engine
        plan = engine.prepare(case.text, self._database.storage.snapshot()).plan
        if rule := case.options.get("expect"):
            assert rule in plan.rules, f"{rule} does not fire: {case.text}"
        if rule := case.options.get("expect-not"):
            assert rule not in plan.rules, f"{rule} fires: {case.text}"
        self._run(case)
        if case.kind == "logical":
            lines = [f"{'  ' * x.depth}{x.name}  {x.details}" for x in logical_lines(plan.rewritten)]
        elif "estimates" in case.options:
            lines = [
                f"{'  ' * x.depth}{x.name}  {x.details}  [{0.0 if x.rows_estimated is None else x.rows_estimated:,.0f}]"
                for x in physical_lines(plan.root)
            ]
        else:
            lines = [f"{'  ' * x.depth}{x.name}  {x.details}" for x in physical_lines(plan.root)]
        if plan.facts:
            lines.append("Facts: " + ", ".join(sorted(map(_fact, plan.facts))))
        return "\n".join(lines)

    def _fresh(self) -> memoradb.Database:
        database = memoradb.open(None)
        for statement in self._setup.split(";"):
            if statement.strip():
                database.execute(statement)
        return database

    def _run(self, case: Case) -> None:
        rules = [r for r in (case.options.get("expect"), case.options.get("expect-not")) if r is not None]
        others = [Options(disabled_rules=disabled) for disabled in (rules, all_but(rules), all_but(()))]
        others += [Options(batch_rows=b) for b in BOUNDS]
        others += [Options(kernels="always"), Options(kernels="never")]
        self._turn += 1
        ways = [Options(), *campaigns.sample(others, every=self._every, start=self._turn)]
        expected: object = None
        for number, options in enumerate(ways):
            database = self._fresh() if "writes" in case.options else self._database
            assert database is not None
            rows = Counter(map(repr, database.execute(case.text, self._parameters, options=options)))
            found = (rows, _state(database) if "writes" in case.options else None)
            if number == 0:
                expected = found
            assert found == expected, f"{options} changes the answer of {case.text}"


def _state(database: memoradb.Database) -> object:
    nodes = Counter(
        (repr(r[0]), repr(sorted(r[1].items()))) for r in database.execute("MATCH (n) RETURN labels(n), properties(n)")
    )
    between = "MATCH (a)-[r]->(b) RETURN type(r), properties(r), labels(a), labels(b)"
    return nodes, Counter(repr(r) for r in database.execute(between))


def _fact(fact: Struct) -> str:
    if isinstance(fact, HasTypes):  # a set has no fixed order
        return f"HasTypes({fact.key}, {'|'.join(sorted(kind.__name__ for kind in fact.classes))})"
    values = [str(getattr(fact, name)) for name in fact.__struct_fields__]
    return f"{type(fact).__name__}({', '.join(values)})"
