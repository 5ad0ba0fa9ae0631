"""The registry of optimisations that can be disabled by name.

There are three kinds, and none may change a result. A *rule* rewrites the logical plan (``driver``). A *physical
alternative* is another way to execute part of a plan, chosen by cost. A *kernel* evaluates an expression on a whole
column. ``Options.disabled_rules`` accepts names of all three. Tests compare each against the reference interpreter, as
the only one disabled and as the only one enabled (``tests/memql/rewrite/each_switch.py``).

Register a new alternative here, and make the planner check ``catalog.enabled(name)`` before considering it.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import cache
from typing import Final

ALTERNATIVES: Final[dict[str, str]] = {
    "fold_patterns": "Count the unused parts of a pattern instead of producing their rows.",
    "hash_join": "Match two halves of a pattern separately and combine them with a hash join.",
    "range_join": "Join on inequalities by sorting one side, instead of comparing all pairs.",
    "derived_bounds": "In a range join, also find the candidates of an open end, a difference or its `abs`.",
    "nearest_join": "In a range join, find only the matches next to a bound that a Top, `min`, `max` or EXISTS needs.",
    "nearest_collect": "Find only the nearest matches of a range join for the first items of a sorted `collect`.",
    "nearest_by_denial": "Find only the nearest matches of a range join if `NOT EXISTS` denies a nearer one.",
    "nearest_expansion": "Sort the neighbours of a node that many rows expand, to find only those next to a bound.",
    "join_from_anchor": "Match a cycle in both directions from a node that a key finds, and join the halves.",
    "index_union": "Find the matches of an OR, or of a choice of labels or types, with one lookup or join per arm.",
    "or_shares": "Test what an OR across several elements implies for each of them before the rest is matched.",
    "ordered_index_scan": "Read a range index in order, and stop once a Top, `min` or `max` has enough rows.",
    "type_scan": "Start a pattern from the relationships of a rare type instead of from its nodes.",
    "multiway_intersection": "Find a node by intersecting the adjacency lists of its bound neighbours.",
    "node_sets": "Combine the neighbours of hubs as bitmaps, in the runs in which their degrees favour that.",
    "filter_adjacency": "Apply a condition on one relationship and its ends to the lists that are intersected.",
    "expand_into": "Close a cycle with ExpandInto even if an intersection could (off: only as a fallback).",
    "expand_halves": "Expand to a part of a pattern even if a hash join could reach it (off: only as a fallback).",
    "factorised_aggregation": "Compute aggregates over a tree pattern by message passing.",
    "count_by_subtraction": "Count a pattern without its `<>` or `NOT (a)--(b)`, and subtract what that excludes.",
    "eager_aggregation": "Below a grouping, merge equal rows, zip independent branches, and carry dependent keys.",
    "first_nodes": "Pass only the best-ranked nodes to a Top that sorts by a per-node aggregate.",
    "merge_by_key": "Find the matches of a MERGE by an index or a hash join instead of filtering them for each row.",
    "plan_by_names": "Group rows by their dynamic labels and types, and plan the pattern for each group.",
    "batch_updates": "Run the body of a FOREACH or an updating CALL for many rows at once.",
    "waves": "Run such a body for rows that may depend on each other in waves, which keep the order of conflicts.",
    "run_once": "Run an uncorrelated subquery once instead of once per row.",
    "memoize": "Run a subquery or an OPTIONAL MATCH once for each distinct argument, and repeat its rows.",
    "shared_join": "Match an inner pattern once for each value of the arguments that rows share, and join on the rest.",
    "shared_hops": "Below a grouping, run hops that reject most of their rows once for each node that they start from.",
    "shared_expressions": "Compute an expensive expression once if it is both tested and returned.",
    "outer_join": "Evaluate an OPTIONAL MATCH once for all rows and combine them with an outer join.",
    "semijoin_exists": "Evaluate EXISTS over a tree pattern rooted at one node as a semijoin with a node set.",
    "bidirectional_selector": "Search from both bound ends for the shortest paths over one quantified relationship.",
    "smaller_end": "Search for the paths of a selector from the end that has fewer nodes.",
    "reachability": "Find each endpoint of a variable-length pattern once, when only the endpoints are used.",
    "contract_chain": "Search a chain of like hops as one repeated relationship, when only its distinct ends are used.",
    "unroll_repetition": "Match a repeated relationship of a fixed length as single hops.",
    "length_bound": "Stop listing paths that are too long for a Top that sorts by their length.",
    "score_bounds": "Estimate the similarities that a Top sorts by, and compute only those that can be among its rows.",
    "draft_plan": "Run a wide pattern on a greedy plan at first, which stops if it costs more than full planning.",
    "straight_line": "Compile a short statement into one Python function: a point statement at once, others when hot.",
}
"""The physical alternatives, each with the description that EXPLAIN shows."""

KERNEL: Final = "kernel "
"""Prefix of kernel switches: ``kernel CONTAINS`` names the kernel of the CONTAINS operator."""


@cache
def kernels() -> tuple[str, ...]:
    """Return the switch names of all expression kernels."""
    from ..kernels.compile import kernel_names

    return tuple(KERNEL + name for name in kernel_names())


@cache
def switches() -> tuple[str, ...]:
    """Return every name that can be disabled: rules, alternatives and kernels."""
    from .driver import RULES

    return (*(rule.__name__ for rule in RULES), *ALTERNATIVES, *kernels())


def all_but(names: Collection[str]) -> tuple[str, ...]:
    """Return the switches to disable so that only ``names`` stay enabled."""
    return tuple(name for name in switches() if name not in names)
