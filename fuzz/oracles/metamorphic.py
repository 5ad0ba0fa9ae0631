"""Metamorphic oracles, which rerun a query under variations that must not change its result.

* Batch sizes of 1, 2 and 3 rows instead of 16K.
* Each rewrite rule disabled, and all of them.
* A draft, a restart after it, and the full plan (``drafts``).
* Vectorised kernels forced on, and off.
* Indexes created, scanned in order wherever that is possible, and dropped again.
* The database closed and reopened.
* AS OF a transaction that later writes followed, given as an option and in the text.
* A WITH that changes nothing, and a renamed variable (``scoping``).
* Ternary logic partitioning (Rigger and Su 2020): the rows where p is true, false and null add up to all rows.
"""

from __future__ import annotations

import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Final

from msgspec import structs

from memoradb.memql.bind.aggregation import contains_aggregate
from memoradb.memql.cost.constants import Costs
from memoradb.memql.optimize import drafts
from memoradb.memql.rewrite.switches import KERNEL, switches
from memoradb.memql.session import Options
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax.printer import print_query

from ..strategies.queries import Query
from .agreement import Finding
from .drafts import stages
from .engine import CHANGES, Bench, Prepared
from .outcomes import Outcome
from .reference.matching import FUNCTIONS
from .scoping import idle_with, renamed
from .steps import Steps, Variant

PLAIN: Final = tuple(name for name in switches() if not name.startswith(KERNEL))
"""The switches to disable for an unoptimised plan."""

Variants = Iterator[Variant]

BATCH_ROWS: Final = (1, 2, 3)
INDEXES: Final = (
    "CREATE INDEX fuzz_number FOR (n:A) ON (n.x)",
    "CREATE INDEX fuzz_text FOR (n:B) ON (n.s)",
    "CREATE INDEX fuzz_mixed FOR (n:C) ON (n.m)",
    "CREATE INDEX fuzz_numbers FOR (n:A) ON (n.x, n.y)",
    "CREATE INDEX fuzz_text_and_number FOR (n:B) ON (n.s, n.x)",
    "CREATE TEXT INDEX fuzz_parts FOR (n:B) ON (n.s)",
    "CREATE TEXT INDEX fuzz_mixed_parts FOR (n:C) ON (n.m)",
    "CREATE POINT INDEX fuzz_places FOR (n:C) ON (n.m)",
    "CREATE INDEX fuzz_related FOR ()-[r:R]-() ON (r.x)",
    "CREATE TEXT INDEX fuzz_related_parts FOR ()-[r:S]-() ON (r.s)",
    "CREATE INDEX fuzz_related_numbers FOR ()-[r:T]-() ON (r.x, r.y)",
    "CREATE VECTOR INDEX fuzz_cosine FOR (n:A) ON (n.v) OPTIONS {indexConfig: {`vector.dimensions`: 2, "
    "`vector.similarity_function`: 'cosine'}}",
    "CREATE CONSTRAINT fuzz_unique FOR (n:A) REQUIRE n.id IS UNIQUE",
)

SLOW_SORTS: Final = Costs(top_row_ns=1e9, group_row_ns=1e9)
"""Costs under which an ordered index scan is chosen even in a tiny graph."""

EAGER_COSTS: Final = Costs(group_row_ns=1e9, apply_row_ns=1e6)
"""Costs under which eager aggregation is chosen even in a tiny graph, unless one of ``EAGER_RIVALS`` is."""

EAGER_RIVALS: Final = ("factorised_aggregation", "count_by_subtraction")

SLOW_HOPS: Final = Costs(expand_source_ns=1e6)
"""Costs under which hops below a grouping are shared even in a tiny graph, unless one of ``HOP_RIVALS`` is chosen."""

HOP_RIVALS: Final = (*EAGER_RIVALS, "eager_aggregation", "hash_join", "fold_patterns", "memoize", "shared_join")


def batch_bounds(bench: Bench, query: Query) -> Variants:
    """Run the query with very small batch sizes."""
    for rows in BATCH_ROWS:
        yield Variant(f"with batches of {rows}", bench.engine(query, Options(batch_rows=rows)))


def rules_off(bench: Bench, query: Query) -> Variants:
    """Run the query without each rule that fired, without any rule or alternative, and with rarely chosen plans."""
    fired = dict.fromkeys(bench.fired_rules(query))
    for rule in fired:  # without a draft, which would hide the plan that takes the rule's place
        yield Variant(f"without {rule}", bench.engine(query, Options(disabled_rules=(rule, drafts.SWITCH))))
    if fired:
        yield Variant("without rewriting", bench.engine(query, Options(disabled_rules=PLAIN)))
    if "MATCH" in query.text and any(
        word in query.text for word in ("DISTINCT", "count(", "sum(", "avg(", "min(", "max(")
    ):
        yield Variant("with eager aggregation", _with_costs(bench, query, EAGER_COSTS, EAGER_RIVALS))
        yield Variant("with shared hops", _with_costs(bench, query, SLOW_HOPS, HOP_RIVALS))


def kernels(bench: Bench, query: Query) -> Variants:
    """Run the query with vectorised kernels forced on, then off."""
    yield Variant("with kernels everywhere", bench.engine(query, Options(kernels="always")))
    yield Variant("without kernels", bench.engine(query, Options(kernels="never")))


def indexes(bench: Bench, query: Query) -> Variants:
    """Run the query after creating indexes, and again after dropping them."""
    for statement in INDEXES:
        bench.database.execute(statement)
    try:
        bench.fired_rules(query)
        yield Variant("with indexes", bench.engine(query), Steps(INDEXES))
        yield from _in_index_order(bench, query)
    finally:
        for statement in INDEXES:
            bench.database.execute(_dropping(statement))
    yield Variant("with indexes dropped", bench.engine(query), Steps((*INDEXES, *map(_dropping, INDEXES))))


def _dropping(creation: str) -> str:
    name = next(word for word in creation.split() if word.startswith("fuzz_"))
    return f"DROP {'CONSTRAINT' if 'CONSTRAINT' in creation else 'INDEX'} {name}"


def _in_index_order(bench: Bench, query: Query) -> Variants:
    if not any(word in query.text for word in ("LIMIT", "min(", "max(")):
        return
    yield Variant("with ordered index scans", _with_costs(bench, query, SLOW_SORTS, ("factorised_aggregation",)))


def _with_costs(bench: Bench, query: Query, costs: Costs, rivals: tuple[str, ...]) -> Outcome:
    preparation = bench.database.query_engine.preparation
    usual, preparation.costs = preparation.costs, costs
    try:  # disabling a competing alternative also bypasses the plan cache
        bench.fired_rules(query, rivals)
        return bench.engine(query, Options(disabled_rules=(*rivals, drafts.SWITCH)))
    finally:
        preparation.costs = usual


def reopened(bench: Bench, query: Query) -> Variants:
    """Run the query on a closed and reopened database, whose state hash must be unchanged."""
    path = tempfile.mkdtemp(prefix="memoradb-fuzz-")
    try:
        first = Bench(bench.graph, path)
        state = first.database.storage.store.state_hash()
        first.close()
        again = Bench(bench.graph, path)
        try:
            if again.database.storage.store.state_hash() != state:
                yield Variant("reopened: another state", Outcome("another state"))
            yield Variant("reopened", again.engine(query))
            for variant in _looking_back(again, query, again.write_on()):
                yield Variant(f"reopened and {variant.what}", variant.outcome)
        finally:
            again.close()
    finally:
        shutil.rmtree(path, ignore_errors=True)


def past(bench: Bench, query: Query) -> Variants:
    """Run the query AS OF the original state, on a copy that has since been modified."""
    other, transaction = bench.changed()
    yield from _looking_back(other, query, transaction)


def _looking_back(bench: Bench, query: Query, transaction: int) -> Variants:
    if query.writes or not transaction:
        return
    text = f"AS OF TRANSACTION {transaction} {query.text}"
    yield Variant("as of then, in the text", bench.engine(replace(query, text=text)), Steps(after=(*CHANGES, text)))
    yield Variant("as of then", bench.engine(query, Options(as_of=transaction)))


VARIANTS: Final[dict[str, Callable[[Bench, Query], Variants]]] = {
    "batch": batch_bounds,
    "rules": rules_off,
    "drafts": stages,
    "kernels": kernels,
    "index": indexes,
    "past": past,
    "reopen": reopened,
    "with": idle_with,
    "rename": renamed,
}


def partitioning(bench: Bench, prepared: Prepared) -> Finding | None:
    """Check that the filters p, NOT p and p IS NULL partition the rows of a plain MATCH ... WHERE p RETURN query."""
    body = None if prepared.statement is None else prepared.statement.body
    if not isinstance(body, a.SingleQuery) or len(body.clauses) != 2:
        return None
    match, returned = body.clauses
    if not isinstance(match, a.Match) or not isinstance(returned, a.Return) or match.optional or match.where is None:
        return None
    if any(pattern.selector is not None and pattern.selector.kind in FUNCTIONS for pattern in match.patterns):
        return None  # WHERE decides which path is the shortest
    shown = returned.projection
    plain = not (shown.distinct or shown.order_by or shown.skip or shown.limit)
    if not plain or any(contains_aggregate(i.expression) for i in shown.items):
        return None

    def filtered(where: e.Expression | None) -> str:
        return print_query(structs.replace(body, clauses=(structs.replace(match, where=where), returned)))

    predicate = match.where
    texts = tuple(map(filtered, (predicate, e.Unary("NOT", predicate), e.IsNull(predicate, False), None)))
    *parts, whole = (bench.engine(replace(prepared.query, text=text)) for text in texts)
    if any(part.error is not None for part in (whole, *parts)):
        return None
    if Counter(row for part in parts for row in part.rows) == Counter(whole.rows):
        return None
    found = "\n".join(part.text() for part in parts)
    what = "The rows with p, NOT p and p IS NULL are not all rows."
    return Finding("partition", what, whole.text(), found, Steps(after=texts[1:]))
