"""Renders a report as JSON-compatible values, for ``Summary.plan_tree`` and the network protocols.

An operator has these fields. A subquery's heading has no ``id``.

    id, operator, details, depth    number, name, arguments, distance from the root
    rows_estimated, cost_ns         estimated rows, and estimated nanoseconds including children
    adjacency, taken                how it reads relationships; the physical alternatives that it uses
    rows, batches, q_error          PROFILE: actual output; ``q_error`` is omitted if unknown
    time_ms, total_ms, bytes_held   PROFILE: own time, time including children, peak memory
    arguments, drained              PROFILE: number of outer rows, if not 1; whether all output was consumed
    alternatives, why               VERBOSE: the rejected alternatives (``cost_ns`` is null if disabled), and the reason
    children                        input operators

The root also has ``statement``, with these fields:

    rules, taken                    rewrite rules and physical alternatives; VERBOSE adds ``before`` and ``after``
    facts, statistics               facts about the graph, as sentences; VERBOSE: the statistics that were asked
    corrections, revision           correction factors learned from earlier runs; number of replans
    costs                           "default", or "calibrated" after ``memoradb calibrate``
    bytes_held, disk_bytes          PROFILE: the statement's peak memory and size of temporary files
    stage                           PROFILE: "draft", or "restarted" after one; omitted if only the full plan ran
    surprises                       PROFILE: ids of the operators with a q-error above 10, worst first
"""

from __future__ import annotations

from math import isfinite
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.values import Value

from .lines import PlanLine
from .report import Report, numbered, why
from .wording import SWITCHED_OFF_NS, clean

NESTING_MAX: Final = 100
"""The maximum nesting depth. Deeper operators become siblings; their ``depth`` field keeps the true level."""


def tree_of(report: Report) -> dict[str, Value]:
    """Return the root operator as a nested map, with statement-wide information under ``statement``."""
    roots: list[Value] = []
    below: list[list[Value]] = [roots]
    for number, line in numbered(report.physical):
        item = _operator(number, line, report)
        del below[min(line.depth, NESTING_MAX) + 1 :]
        below[-1].append(item)
        children: list[Value] = []
        item["children"] = children
        below.append(children)
    root = roots[0]
    assert isinstance(root, dict)
    return {**root, "statement": _statement(report)}


def _operator(number: int, line: PlanLine, report: Report) -> dict[str, Value]:
    check_cancelled()
    item: dict[str, Value] = {"operator": line.name, "details": clean(line.details), "depth": line.depth}
    if number:
        item["id"] = number
    if line.rows_estimated is not None:
        item["rows_estimated"] = _finite(line.rows_estimated)
    if line.cost_ns is not None:
        item["cost_ns"] = _cost(line.cost_ns)
    if line.adjacency:
        item["adjacency"] = line.adjacency
    if line.switches:
        item["taken"] = list(line.switches)
    measured = line.measured
    if measured is not None:
        item |= {
            "rows": measured.rows,
            "batches": measured.batches,
            "time_ms": measured.time_ns / 1e6,
            "total_ms": measured.total_ns / 1e6,
            "bytes_held": measured.bytes_most,
            "drained": measured.drained,
        }
        if measured.arguments != 1:
            item["arguments"] = measured.arguments
        if line.q_error is not None:
            item["q_error"] = _finite(line.q_error)
    if report.verbose and line.alternatives:
        item["alternatives"] = [
            {"description": clean(x.description), "rows_estimated": _finite(x.rows), "cost_ns": _cost(x.cost)}
            for x in line.alternatives
        ]
        item["why"] = why(line)
    return item


def _statement(report: Report) -> dict[str, Value]:
    rules: list[Value] = []
    for rule in report.rules:
        shown: dict[str, Value] = {"name": rule.name, "sentence": rule.sentence}
        if report.verbose:
            shown |= {"before": [clean(x) for x in rule.before], "after": [clean(x) for x in rule.after]}
        rules.append(shown)
    found: dict[str, Value] = {
        "rules": rules,
        "taken": [{"name": name, "sentence": sentence} for name, sentence in report.taken.items()],
        "facts": [clean(fact) for fact in report.facts],
        "corrections": {clean(part): _finite(factor) for part, factor in report.corrections.items()},
        "revision": report.revision,
        "costs": "calibrated" if report.calibrated else "default",
    }
    if report.verbose:
        found["statistics"] = [{"of": clean(s.of), "known": clean(s.known)} for s in report.statistics]
    if report.stage != "full":
        found["stage"] = report.stage
    if report.profiled:
        found |= {"bytes_held": report.bytes_most, "disk_bytes": report.disk_bytes_most}
        found["surprises"] = [number for number, _ in report.surprises]
    return found


def _cost(cost: float) -> Value:
    """Return the cost in nanoseconds, or None for a disabled alternative."""
    return None if cost >= SWITCHED_OFF_NS else _finite(cost)


def _finite(number: float) -> Value:
    """Replace infinity and NaN, which JSON cannot represent, with None."""
    return number if isfinite(number) else None
