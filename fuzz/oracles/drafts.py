"""Runs a read on its draft, on a draft that stops half-way, and on the full plan that has replaced it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.preparation import Prepared

from .. import thresholds
from ..strategies.queries import Query
from .engine import Bench
from .steps import Variant

EARLY_BATCHES: Final = 2.5
"""A draft with the price of this many batches stops after its scan has begun."""


def drafted(database: memoradb.Database, query: Query, stops_early: bool) -> Prepared | None:
    """Empty the plan cache, and enter a draft of a read however small its pattern is. Return None if it gets none."""
    if query.writes or "MATCH" not in query.text:
        return None
    engine = database.query_engine
    engine.forget_plans()
    try:
        given = normalise_parameters(query.parameters)
        with thresholds.tiny(["memql.optimize.drafts.NODES_MIN"]):
            prepared = engine.prepare(query.text, database.snapshot(), given=given, may_draft=True)
    except MemoraDBError:
        return None
    if prepared.plan.draft is None:
        return None
    if stops_early:
        prepared.plan.draft.price_ns = EARLY_BATCHES * prepared.plan.costs.operator_ns
    return prepared


def stages(bench: Bench, query: Query) -> Iterator[Variant]:
    """Run the query in both stages, and across a restart."""
    prepared = drafted(bench.database, query, stops_early=False)
    if prepared is None:
        return
    bench.fired.update(prepared.plan.rules)
    yield Variant("from a draft", bench.engine(query))
    drafted(bench.database, query, stops_early=True)
    yield Variant("after a draft has stopped", bench.engine(query))
    yield Variant("from the plan that has replaced a draft", bench.engine(query))
