"""Plan statements on a small graph, for tests that assert one decision of the optimizer rather than a whole plan."""

from collections import Counter

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.memql.cost.constants import DEFAULT_COSTS
from memoradb.memql.explain.lines import logical_lines, physical_lines
from memoradb.memql.optimize.catalog import PlanningCatalog
from memoradb.memql.options import Options
from memoradb.memql.rewrite.switches import all_but

PEOPLE = (
    "CREATE INDEX FOR (p:P) ON (p.id)",
    "CREATE (c:City {id: 20}) WITH c UNWIND range(0, 9) AS i CREATE (:P {id: i, age: i % 3})-[:IN]->(c)",
    "MATCH (a:P), (b:P) WHERE b.id - a.id IN [1, 2, -9] CREATE (a)-[:R {w: b.id + 1}]->(b)",
)
"""Ten people in one city. Each points to the next two, and the last to the first."""


def operators(root):
    """Yield an operator and all below it, top first."""
    yield root
    for child in root.children:
        yield from operators(child)


class SmallPlans:
    """A database that plans each statement afresh, without the switches ``disabled``."""

    def __init__(self, setup, costs=DEFAULT_COSTS, disabled=()):
        self.db = memoradb.open(None, clock=ManualClock(0))
        for statement in setup:
            self.db.execute(statement)
        self.db.query_engine.preparation.costs = self.costs = costs
        self._disabled = disabled

    def close(self):
        self.db.close()

    def catalog(self, disabled=()):
        return PlanningCatalog(self.db.snapshot(), disabled=disabled, costs=self.costs)

    def plan(self, text, disabled=(), **parameters):
        engine = self.db.query_engine
        engine.forget_plans()
        return engine.prepare(text, self.db.snapshot(), (*self._disabled, *disabled), given=parameters).plan

    def checked(self, text, **parameters):
        """Return the plan, after asserting that a read gives the same rows with every switch off."""
        plan = self.plan(text, **parameters)
        if plan.logical.read_only:
            assert self._rows(text, parameters, self._disabled) == self._rows(text, parameters, all_but(()))
        return plan

    def logical(self, text, **parameters):
        """Return the checked logical plan after rewriting, with one line for each node."""
        lines = logical_lines(self.checked(text, **parameters).rewritten)
        return "\n".join(f"{line.name} {line.details}" for line in lines)

    def physical(self, text, **parameters):
        """Return the checked physical plan, with one line for each operator."""
        lines = physical_lines(self.checked(text, **parameters).root)
        return "\n".join(f"{line.name} {line.details}" for line in lines)

    def operator(self, name, text, disabled=(), **parameters):
        """Return the topmost operator of a kind."""
        found = list(operators(self.plan(text, disabled, **parameters).root))
        names = [operator.name for operator in found]
        assert name in names, names
        return found[names.index(name)]

    def _rows(self, text, parameters, disabled):
        return Counter(map(repr, self.db.execute(text, parameters, options=Options(disabled_rules=disabled)).rows))
