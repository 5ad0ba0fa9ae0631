"""The record of erasures, in the graph's notes: ids, time, principal and reason, and never how they were selected."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

import numpy as np
from msgspec import Struct, json
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import WriteConflict
from memoradb.core.numeric.array_sets import difference_of
from memoradb.core.values import Value

from ..view import ERASURES, Erased

_PREFIX: Final = "erasure."
_FILES: Final = "erasure_files."
_SPARED: Final = "erasure_spared."
_REOPENED: Final = "reopened erasures"


class Erasure(Struct, frozen=True):
    """One erasure. They are numbered from 1."""

    number: int
    time_us: int
    principal: str | None
    reason: str | None
    nodes: IntArray
    relationships: IntArray


NONE_ERASED: Final = Erased(frozenset(), frozenset())


class Reopened(Struct, frozen=True):
    """A span of erasures that a machine of a sync group has undone, by keeping their elements."""

    group: str
    machine: str
    after: int
    last: int | None = None
    """None while later erasures belong to it too."""
    erased_by: int | None = None
    """The erasure by which all that was kept is gone again."""
    nodes: list[int] = []
    """The kept memories that have reached this store, until they are gone again."""


def latest(notes: Mapping[str, Any]) -> int:
    """Return the number of the latest erasure, or 0."""
    return notes.get(ERASURES, 0)


def erasures(notes: Mapping[str, Any], after: int = 0) -> list[Erasure]:
    """Return the erasures after a number, oldest first."""
    return [_decode(number, notes[f"{_PREFIX}{number}"]) for number in range(after + 1, latest(notes) + 1)]


def recorded_in(notes: Iterable[tuple[str, Any]]) -> list[Erasure]:
    """Return the erasures among some notes, such as those of a changeset."""
    return [_decode(int(name.removeprefix(_PREFIX)), note) for name, note in notes if name.startswith(_PREFIX)]


def _decode(number: int, note: Any) -> Erasure:
    time_us, principal, reason, nodes, relationships = note
    return Erasure(number, time_us, principal, reason, np.frombuffer(nodes, "<i8"), np.frombuffer(relationships, "<i8"))


def files_note(number: int, paths: list[str]) -> tuple[str, Value]:
    """Return the name and value of the note that ``files`` reads."""
    return f"{_FILES}{number}", [*paths]


def files(notes: Mapping[str, Any], number: int) -> list[str]:
    """Return the files of other programs that still had what an erasure took."""
    return notes.get(f"{_FILES}{number}", [])


def spared_note(number: int, count: int) -> tuple[str, Value]:
    """Return the name and value of the note that ``spared`` reads."""
    return f"{_SPARED}{number}", count


def spared(notes: Mapping[str, Any], number: int) -> int:
    """Return the number of elements that an erasure left because they only nearly matched its selection."""
    return notes.get(f"{_SPARED}{number}", 0)


def reopened(notes: Mapping[str, Any]) -> list[Reopened]:
    """Return the spans of erasures that were undone, oldest first."""
    return json.decode(notes.get(_REOPENED, "[]"), type=list[Reopened])


def reopened_note(spans: list[Reopened]) -> tuple[str, Value]:
    """Return the name and value of the note that ``reopened`` reads."""
    return _REOPENED, json.encode(spans).decode()


def outstanding(spans: Iterable[Reopened], number: int) -> tuple[int, list[str]]:
    """Return the erasure that a copy must have followed to be clean of this one, and the machines that have kept it."""
    keepers: set[str] = set()
    for span in spans:
        if span.after < number and (span.last is None or number <= span.last):
            if span.erased_by is None:
                keepers.add(span.machine)
            else:
                number = span.erased_by
    return number, sorted(keepers)


def receipt(notes: Mapping[str, Value], new: Erasure, reused: Erased) -> tuple[Erasure, dict[str, Value]] | None:
    """Give an erasure its number, without what is erased already. Return it and its notes, or None if it is empty.

    The ``reused`` elements are not erased already, although a receipt has their ids.
    """
    number = latest(notes) + 1
    earlier_nodes, earlier_relationships = ids_of(erasures(notes))
    nodes = difference_of(new.nodes, difference_of(earlier_nodes, list(reused.nodes)))
    relationships = difference_of(new.relationships, difference_of(earlier_relationships, list(reused.relationships)))
    if not len(nodes) and not len(relationships):
        return None
    note = [new.time_us, new.principal, new.reason, *(ids.astype("<i8").tobytes() for ids in (nodes, relationships))]
    return replace(new, number=number, nodes=nodes, relationships=relationships), {
        f"{_PREFIX}{number}": note,
        ERASURES: number,
    }


def check_numbers(notes: Mapping[str, Value], changed: Iterable[tuple[str, Value]]) -> None:
    """Raise WriteConflict if a concurrent erasure has taken the number of a new one."""
    if any(name.startswith(_PREFIX) and name in notes for name, _ in changed):
        raise WriteConflict("Another erasure committed first.", hint="Run it again.")


def ids_of(some: list[Erasure]) -> tuple[IntArray, IntArray]:
    """Return the ids of the nodes and of the relationships that some erasures cover."""
    none = np.zeros(0, np.int64)
    return np.concatenate([none, *(e.nodes for e in some)]), np.concatenate([none, *(e.relationships for e in some)])
