"""Lets a test that runs each statement under several options skip compilation steps that would repeat exactly."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from functools import lru_cache

import pytest
from msgspec.structs import replace

from memoradb.memql.bind import statement as binder
from memoradb.memql.optimize.drafts import Draft
from memoradb.memql.optimize.planner import RunState
from memoradb.memql.preparation import Preparation
from memoradb.memql.syntax import parser


class CompileOnce:
    """Reuses recent syntax trees, logical plans and physical plans, across databases too. Errors are not reused.

    The test must keep ``graph`` up to date: equal values promise equal data, schema and procedures. ``statistics``
    names any replacement of the planner's statistics.
    """

    graph: Hashable = None
    statistics: Hashable = None

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        parse, bind, compile = parser.parse, binder.plan_statement, Preparation._compile
        slot = lru_cache(128)(lambda *key: [])

        def once(make: Callable, *key: Hashable):
            if not (made := slot(*key)):
                made.append(make())
            return made[0]

        def parsed(text, pin=None):
            if tree := slot(parse, text):
                return tree[0]
            pinned = []
            statement = parse(text, lambda name: pinned.append(name) or (pin and pin(name)))
            if not pinned:  # with dynamic labels, the tree depends on parameters
                tree.append(statement)
            return statement

        def bound(tree, text, catalog, types=None):
            # The entry holds the tree, so that its id stays unique.
            return once(lambda: (tree, bind(tree, text, catalog, types)), bind, self.graph, id(tree), repr(types))[1]

        def compiled(preparation, text, view, types, parameters, disabled=(), may_draft=False):
            planner = (self.graph, self.statistics, tuple(disabled), may_draft)
            arguments = (preparation, text, view, types, parameters, disabled, may_draft)
            plan = once(lambda: compile(*arguments), compile, planner, text, repr((types, parameters)))
            runs = RunState(watched=plan.runs.watched, is_final=plan.runs.is_final)
            return replace(plan, runs=runs, draft=plan.draft and Draft(plan.draft.price_ns))

        patch.setattr(parser, "parse", parsed)
        patch.setattr(binder, "plan_statement", bound)
        patch.setattr(Preparation, "_compile", compiled)
