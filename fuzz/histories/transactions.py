"""Checks the serializability of transactions over append-only lists.

Each value is appended once, so a read reveals both the version order and the writer of each version. That yields the
dependencies between transactions (Kingsbury and Alvaro, "Elle", 2020). If they are acyclic, any topological order
explains every read.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise

from .cycles import NEVER, Dependencies, Order, find_cycles
from .operations import Append, Scalar, Transaction
from .text import json_of
from .verdict import Verdict
from .versions import Versions


def check_transactions(history: Sequence[Transaction], order: Order = "realtime") -> Verdict[Transaction]:
    """Check that the transactions have an equivalent serial order.

    The verdict contains the first anomaly of each kind:

    ==================  ==========================================================================
    internal            a read contradicts the transaction's own reads or writes
    G1a                 a read sees the write of a failed transaction
    G1b                 a read sees an intermediate version of another transaction
    unwritten element   a read contains a value that was never appended
    duplicate element   a read contains a value twice
    vanished element    a read lacks a value that was present earlier
    incompatible order  neither of two reads of a list is a prefix of the other
    lost update         two transactions read the same version of a list and both appended to it
    G0, G1c, ...        a dependency cycle; see ``cycles.py``
    ==================  ==========================================================================

    Args:
        history: transactions in any order. Those of one process must not overlap.
        order: the additional order to enforce; ``realtime`` checks strict serializability.

    Raises:
        ArgumentError: a value is appended to a list twice.
    """
    versions = Versions(history)
    for name, cycle in find_cycles(dependencies_of(versions), order):
        _report_lost_update(versions)
        _report_cycle(versions, name, cycle)
    anomalies = tuple(versions.anomalies.values())
    return Verdict("invalid" if anomalies else "valid", anomalies)


# --- dependencies ------------------------------------------------------------


def dependencies_of(versions: Versions) -> Dependencies:
    """Build the dependency graph from the version order of each list and the order within each process."""
    history = versions.history
    found = Dependencies(
        [transaction.invoked for transaction in history],
        [t.returned if t.outcome == "ok" else NEVER for t in history],
    )
    for key, authors in versions.authors.items():
        found.ww += [(first, second) for first, second in pairwise(authors) if first != second]
        after_all = _unread(found, versions.unread[key])
        if authors:
            found.ww += [(authors[-1], node) for node in after_all(authors[-1])]
        for length, reader in versions.reads.get(key, ()):
            if length:
                found.wr.append((authors[length - 1], reader))
            if length == len(authors):
                found.rw += [(reader, node) for node in after_all(reader)]
            elif authors[length] != reader:
                found.rw.append((reader, authors[length]))
    last: dict[int, int] = {}
    for number in sorted(range(len(history)), key=lambda n: (history[n].invoked, history[n].returned)):
        if versions.committed[number]:
            transaction = history[number]
            before = last.get(transaction.process)
            if before is not None and history[before].returned <= transaction.invoked:
                found.process.append((before, number))
            if transaction.outcome == "ok":
                last[transaction.process] = number
    return found


def _unread(found: Dependencies, authors: Sequence[int]) -> Callable[[int], list[int]]:
    """Return a function giving the successors of a transaction that read or wrote a key's last observed version.

    These are all other ``authors``, whose appends were never read. To avoid quadratically many edges, hub nodes
    represent each prefix and suffix of ``authors``. An author then needs two edges, and any other transaction one.
    """
    if len(authors) < 2:
        return lambda transaction: [author for author in authors if author != transaction]
    start = len(found.invoked) + found.hubs
    middle = start + len(authors)
    found.hubs += 2 * len(authors)
    for place, author in enumerate(authors):
        found.ww += [(start + place, author), (middle + place, author)]
    found.ww += [(hub + 1, hub) for hub in range(start, middle - 1)]
    found.ww += [(hub, hub + 1) for hub in range(middle, middle + len(authors) - 1)]
    places = {author: place for place, author in enumerate(authors)}

    def after_all(transaction: int) -> list[int]:
        place = places.get(transaction)
        if place is None:
            return [middle]
        before = [start + place - 1] if place else []
        return before + ([middle + place + 1] if place + 1 < len(authors) else [])

    return after_all


# --- explaining --------------------------------------------------------------


def _report_cycle(versions: Versions, name: str, cycle: Sequence[int]) -> None:
    """Report a cycle with an explanation of each edge."""
    lines = ["These have no order."]
    for place, (first, second) in enumerate(pairwise(cycle), 2):
        a, b = versions.history[first], versions.history[second]
        reasons = dict(_reasons(versions, first, second))
        if name.endswith("-realtime") and place == len(cycle):
            reasons = {"realtime": f"it had returned at {a.returned}, before the other began at {b.invoked}"}
        elif name.endswith(("-process", "-realtime")) and a.process == b.process and a.returned <= b.invoked:
            reasons["process"] = f"p{a.process} ran it first"
        kind = next(kind for kind in ("ww", "wr", "process", "rw", "realtime") if kind in reasons)
        lines.append(f"  T{first} before T{second} ({kind}): {reasons[kind]}")
    versions.report(name, "\n".join(lines), *sorted(cycle[:-1]))


def _reasons(versions: Versions, first: int, second: int) -> Iterator[tuple[str, str]]:
    """Yield the kind and an explanation of each data dependency from ``first`` to ``second``."""
    before, after = _by_key(versions.history[first]), _by_key(versions.history[second])
    for key in before:
        if key not in after or key not in versions.order:
            continue
        (read, wrote), (then_read, then_wrote), name = before[key], after[key], json_of(key)
        places = {value: place for place, value in enumerate(versions.order[key])}
        last = len(places)
        for old in wrote:
            for new in then_wrote:
                if places.get(old, last) < places.get(new, last):
                    yield "ww", f"it appended {json_of(old)} to {name}, the other {json_of(new)} after that"
            if then_read is not None and old in then_read:
                yield "wr", f"it appended {json_of(old)} to {name}, and the other read that"
        for new in then_wrote:
            if read is not None and new not in read:
                yield "rw", f"it read {name} without {json_of(new)}, which the other appended"


def _by_key(transaction: Transaction) -> dict[Scalar, tuple[tuple[Scalar, ...] | None, list[Scalar]]]:
    """Map each key to the transaction's first read of it and the values it appended."""
    found: dict[Scalar, tuple[tuple[Scalar, ...] | None, list[Scalar]]] = {}
    for step in transaction.steps:
        read, wrote = found.get(step.key, (None, []))
        if isinstance(step, Append):
            wrote = [*wrote, step.value]
        elif read is None:
            read = step.values
        found[step.key] = read, wrote
    return found


def _report_lost_update(versions: Versions) -> None:
    """Report the first two transactions that read the same version of a list and both appended to it."""
    for key, reads in versions.reads.items():
        writers = set(versions.authors[key]).union(versions.unread[key])
        by_version: dict[int, int] = {}
        for length, reader in reads:
            if reader in writers and by_version.setdefault(length, reader) != reader:
                what = f"Both appended to the same version of {json_of(key)}."
                return versions.report("lost update", what, by_version[length], reader)
    return None
