"""Compare each rule, physical alternative and kernel against the reference interpreter.

``biased`` generates queries that trigger the switch. Each runs with only that switch disabled and with only that switch
enabled, under varying batch sizes and kernel modes. The test fails if the switch fires too rarely or too many
queries are errors.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

import pytest

from memoradb.core.errors import MemoraDBError
from memoradb.fuzz.oracles.agreement import Comparison, Verdict
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.metamorphic import EAGER_COSTS, SLOW_SORTS
from memoradb.fuzz.oracles.reference.clauses import updates_in
from memoradb.fuzz.oracles.reference.run import Exhausted
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import generate_graph
from memoradb.fuzz.strategies.queries import Query, generate_parameters
from memoradb.memql.cost.constants import Costs
from memoradb.memql.exec.paths import common_neighbours, deep, intersect
from memoradb.memql.exec.ranges import expansion_join
from memoradb.memql.exec.runtime.context import KernelUse
from memoradb.memql.exec.sets import algebra, evaluation
from memoradb.memql.kernels import compile as compiler
from memoradb.memql.kernels import lists, numeric
from memoradb.memql.kernels.operands import TYPING
from memoradb.memql.kernels.paths import DEEP_PATHS
from memoradb.memql.kernels.per_value import PER_VALUE
from memoradb.memql.kernels.repeated import REPEATED
from memoradb.memql.optimize import drafts, outer_join, physical, search_start, shared_hops, sharing, subtracting
from memoradb.memql.optimize.patterns import lookups, or_shares, ranges, repetitions
from memoradb.memql.optimize.sets import planning, sites
from memoradb.memql.rewrite.switches import KERNEL, all_but
from memoradb.memql.session import Options
from memoradb.memql.syntax import parser
from tests import campaigns
from tests.memql.compile_once import CompileOnce
from tests.memql.rewrite.biased import BIASED, SCHEMA, Pieces

QUERIES_PER_GRAPH = 20
NEED_INDEXES = ("ordered_index_scan", "join_from_anchor", "order_by_distance_to_knn")
NEEDS = {
    "join_from_anchor": ("hash_join", "expand_halves"),
    "derived_bounds": ("range_join",),
    "nearest_join": ("range_join", "order_by_limit_to_top"),
    "nearest_collect": ("range_join", "nearest_join"),
    "nearest_by_denial": ("range_join", "nearest_join"),
    "nearest_expansion": ("range_join", "nearest_join", "order_by_limit_to_top"),
}
LOOKS_EVERY = 5
FIRED_SHARE = 0.1
ANSWERED_SHARE = 0.4
CHEAP_JOINS = Costs(operator_ns=0.0, seek_ns=0.0, scan_row_ns=1e6, into_row_ns=1e6, intersect_row_ns=1e6)
BOUNDS = (None, 1, 2, 3)
KERNELS: tuple[KernelUse, ...] = ("auto", "always", "never")


def generated(name: str, seeds: range, once: CompileOnce) -> Iterator[tuple[Bench, Prepared]]:
    """Graphs and queries for one switch."""
    bench: Bench | None = None
    try:
        for number in seeds:
            if number % QUERIES_PER_GRAPH == 0 or bench is None:
                if bench is not None:
                    bench.close()
                graph = generate_graph(RandomDraw(f"graph {name} {number}"), 3, 7)
                once.graph = ("filling", number)
                bench = Bench(graph.statement())
                if name == "ordered_index_scan":
                    bench.database.query_engine.preparation.costs = SLOW_SORTS
                if name == "eager_aggregation":
                    bench.database.query_engine.preparation.costs = EAGER_COSTS
                if name == "join_from_anchor":
                    bench.database.query_engine.preparation.costs = CHEAP_JOINS
                if number // QUERIES_PER_GRAPH % 2 == 0 or name in NEED_INDEXES:
                    for statement in SCHEMA:
                        bench.database.execute(statement)
                once.graph = number
            draw = RandomDraw(f"query {name} {number}")
            text = BIASED[name](Pieces(draw))
            statement = parser.parse(text)
            yield bench, Prepared(Query(text, generate_parameters(draw, text), updates_in(statement.body)), statement)
    finally:
        if bench is not None:
            bench.close()


def rules_of(bench: Bench, prepared: Prepared, disabled: tuple[str, ...] = ()) -> tuple[str, ...]:
    """Return the rules and alternatives used in a query's plan, or () if it does not compile."""
    try:
        engine, view = bench.database.query_engine, bench.database.snapshot()
        return engine.prepare(prepared.query.text, view, disabled, may_draft=True).plan.rules
    except MemoraDBError:
        return ()


class Watched:
    """Records which kernels produced a result."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.seen: set[str] = set()
        whole, large = compiler._kernel, compiler._large_kernel

        def noting(switch, kernel):
            def noted(*columns, **more):
                found = kernel(*columns, **more)
                if found is not None and (switch != TYPING or found is not columns[0]):
                    self.seen.add(KERNEL + switch)
                return found

            return noted

        def watched(name):
            kernel = whole(name)
            return kernel and noting(numeric.NUMERIC if name in numeric.KERNELS else name, kernel)

        def watched_large(name):
            found = large(name)
            return found and (found[0], noting(*found))

        remembered = compiler._remembered

        def remembering(evaluate):
            self.seen.add(KERNEL + REPEATED)
            return remembered(evaluate)

        monkeypatch.setattr(compiler, "_kernel", watched)
        monkeypatch.setattr(compiler, "_large_kernel", watched_large)
        monkeypatch.setattr(compiler, "typed", noting(TYPING, compiler.typed))
        monkeypatch.setattr(compiler, "per_value", noting(PER_VALUE, compiler.per_value))
        monkeypatch.setattr(numeric, "random_floats", noting("rand", numeric.random_floats))
        monkeypatch.setattr(compiler, "_remembered", remembering)
        monkeypatch.setattr(lists.Flattened, "_by_item", noting(lists.BY_ITEM, lists.Flattened._by_item))
        monkeypatch.setattr(deep, "levels", noting(DEEP_PATHS, deep.levels))
        monkeypatch.setattr(deep, "descend", noting(DEEP_PATHS, deep.descend))


def check_switch(name: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    """Check that results are unchanged when the switch is the only one disabled, or the only one enabled."""
    once = CompileOnce(monkeypatch)
    others = all_but((name, *NEEDS.get(name, ())))
    of_kernels = name.startswith(KERNEL)
    if name == "outer_join":  # these graphs are too small for it to win on cost
        monkeypatch.setattr(outer_join, "SAVED_NS_MIN", -math.inf)
    if name in ("memoize", "shared_join"):
        monkeypatch.setattr(sharing, "WORK_NS_MIN", 0.0)
        monkeypatch.setattr(sharing, "MARGIN", 0.0)
    if name == "shared_hops":
        monkeypatch.setattr(physical, "EAGER_NS_MIN", 0.0)
        for threshold in ("WORK_NS_MIN", "WORK_RATIO_MIN", "ROWS_PER_VALUE_MIN"):
            monkeypatch.setattr(shared_hops, threshold, 0.0)
    if name == "count_by_subtraction":
        monkeypatch.setattr(subtracting, "SAVED_NS_MIN", -math.inf)
    if name in ("count_by_subtraction", "multiway_intersection", "filter_adjacency"):
        monkeypatch.setattr(intersect, "pays_off", lambda *_: True)
    if name == "filter_adjacency":  # by turns on the lists and on the matches
        monkeypatch.setattr(intersect, "pays_to_filter", lambda listed, _: listed % 4 != 0)
        monkeypatch.setattr(common_neighbours, "SCANNED_MIN", 0)
    if name == "node_sets":
        monkeypatch.setattr(sites, "HUB_DEGREE_MIN", 0)
        monkeypatch.setattr(algebra, "KEPT_DEGREE_MIN", 2)
        monkeypatch.setattr(evaluation, "SAVED_NS_MIN", -math.inf)
        monkeypatch.setattr(planning, "FURTHER_HOPS_NS_MIN", 0)
    if name in ("range_join", "index_union") or "range_join" in NEEDS.get(name, ()):
        monkeypatch.setattr(ranges, "PAIRS_MIN", 0)
    if name == "nearest_expansion":
        monkeypatch.setattr(expansion_join, "REUSE_MIN", 0)
        monkeypatch.setattr(expansion_join, "EXPANDED_MIN", 0)
    if name == "or_shares":
        monkeypatch.setattr(or_shares, "KEPT_SHARE_MAX", 1.0)
    if name == "type_scan":
        monkeypatch.setattr(lookups, "RARE_NODES_MIN", 0)
        monkeypatch.setattr(lookups, "RARE_RATIO", 0)
    if name == "contract_chain":
        monkeypatch.setattr(repetitions, "LEVEL_OPERATORS", 0)
    if name == KERNEL + DEEP_PATHS:
        monkeypatch.setattr(deep, "DEPTH_MIN", 1)
    if name == drafts.SWITCH:
        monkeypatch.setattr(drafts, "NODES_MIN", 1)
    if name == "smaller_end":
        monkeypatch.setattr(search_start, "SMALLER_RATIO", 0)
    watched = Watched(monkeypatch) if of_kernels else None
    fired = looked = compared = answered = 0
    for number, (bench, prepared) in enumerate(generated(name, seeds, once)):
        try:
            comparison = Comparison(bench, prepared)
        except Exhausted:
            continue
        bound = BOUNDS[number % len(BOUNDS)]
        use: KernelUse = "always" if of_kernels else KERNELS[number % len(KERNELS)]
        if watched is None and number % LOOKS_EVERY == 0:  # inspection may need a plan of its own
            looked += 1
            fired += name in rules_of(bench, prepared, others) or name in rules_of(bench, prepared)
        for how, disabled in (("off", (name,)), ("alone on", others)):
            if watched is not None:
                watched.seen.clear()
            options = Options(disabled_rules=disabled, batch_rows=bound, kernels=use)
            found = bench.engine(prepared.query, options)
            if watched is not None:
                looked += how == "alone on"
                fired += how == "alone on" and name in watched.seen
            assert comparison.judge(found) is not Verdict.WRONG, (
                f"{name} {how}, bound {bound}, kernels {use}:\n{bench.graph}\n\n{prepared.query.text}\n"
                f"{prepared.query.parameters}\nexpected: {comparison.expected.text()}\nfound: {found.text()}"
            )
        compared += 1
        answered += comparison.expected.error is None
    assert answered >= ANSWERED_SHARE * compared, f"only {answered} of {compared} queries are no error"
    if campaigns.SOAK_SEED and campaigns.SOAK_SCALE < 1:
        return  # among a few new queries, the share can be too low by chance
    assert fired >= max(1, FIRED_SHARE * looked), f"{name} fires on {fired} of {looked} queries"
