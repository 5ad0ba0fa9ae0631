"""Find the names in a text: those of known entities, in any script, and others by their capitals."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.concurrency.pieces import checked
from memoradb.core.text.lazy_patterns import lazy_pattern
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, GraphView

from ..memo import memoized
from ..text.everyday import COMMON, FILLER

Terms: TypeAlias = tuple[str, ...]
Analyze: TypeAlias = Callable[[str], list[str]]

TERMS_MAX: Final = 12
"""Longer names are not looked for in texts."""

_WORD: Final = r"[A-ZÀ-ÖØ-ÞĆČĐİŁŚŞŠŻŽΑ-ΩА-ЯЁІЄ][\w'’-]*"  # noqa: RUF001
_CAPITALISED: Final = lazy_pattern(
    rf"(?<!\w){_WORD}(?:(?:(?<=\b\w)\.)? (?:(?:of|the|v[ao]n|bin|la|al|d[aei]l?) )*{_WORD})*"
)
_EVERYDAY: Final = frozenset(f"{COMMON} {FILLER}".split())
_QUALIFIER: Final = lazy_pattern(r"\s+\([^()]*\)$")
"""What tells namesakes apart in a title, as in "Mercury (planet)"."""


class Name(Struct, gc=False):
    """A name in a text."""

    spelled: str
    entities: tuple[int, ...] = ()
    """The slots of the entities that it stands for; none if only its capitals make it a name."""


class Entities:
    """The names and aliases of all entities, by their terms. Later statements use it again, and only add to it."""

    def __init__(self, stamp: object = None) -> None:
        self._stamp, self._slots = stamp, BitMap()
        self._names: dict[Terms, Name] = {}
        self._longest: dict[str, int] = {}
        """The most terms of a name, by its first term."""
        self.terms: dict[int, tuple[Terms, ...]] = {}
        """The terms of each entity's name and aliases."""

    def of(self, view: GraphView, analyze: Analyze, spaces: Collection[str] | None = None) -> Entities:
        """Return the entities of some spaces or all: these if they still hold, completed, or else new ones."""
        slots = view.nodes_with_label("Entity")
        stamp = view.property_stamp(("key", "name", "aliases", "space")) if isinstance(view, Snapshot) else None
        if stamp is not None and stamp == self._stamp and slots == self._slots:
            return self
        known = self if stamp is not None and stamp == self._stamp and self._slots <= slots else Entities(stamp)
        new = np.array((slots - known._slots).to_array(), np.int64)
        # Other programs give their entities no key.
        new = new.compress([key is not None for key in view.property(Element.NODE, new, "key").values()])
        if spaces is not None:
            new = new.compress([(own or "") in spaces for own in view.property(Element.NODE, new, "space").values()])
        names, aliases = (view.property(Element.NODE, new, key).values() for key in ("name", "aliases"))
        for slot, name, others in checked(list(zip(new.tolist(), names, aliases, strict=True))):
            known._add(slot, [name, *others] if type(others) is list else [name], analyze)
        known._slots = slots.copy()
        return known

    def _add(self, slot: int, names: list[object], analyze: Analyze) -> None:
        own: list[Terms] = []
        for name in names:
            if type(name) is str and 0 < len(terms := tuple(analyze(name := _QUALIFIER.sub("", name)))) <= TERMS_MAX:
                known = self._names.get(terms) or Name(name)
                self._names[terms] = Name(known.spelled, tuple({*known.entities, slot}))
                self._longest[terms[0]] = max(len(terms), self._longest.get(terms[0], 0))
                own.append(terms)
        self.terms[slot] = tuple(own)

    def __getitem__(self, terms: Terms) -> Name:
        return self._names[terms]

    def among(self, terms: list[str]) -> Iterator[tuple[Terms, Name]]:
        """Yield the names in a sequence of terms, except those within a longer one."""
        longest, end = self._longest, 0
        for start in [place for place, term in enumerate(terms) if term in longest]:
            for stop in range(min(len(terms), start + longest[terms[start]]), max(start, end), -1):
                if name := self._names.get(found := tuple(terms[start:stop])):
                    yield found, name
                    end = stop
                    break


@memoized
def _capitalised(text: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(_CAPITALISED.findall(text)))


def capitalised_names(text: str, analyze: Analyze) -> dict[Terms, Name]:
    """Return the names that a text marks by capitals."""
    runs = [run for run in _capitalised(text) if run.lower() not in _EVERYDAY]
    return {own: Name(run) for run in runs if (own := tuple(analyze(run)))}


def entities_in(text: str, terms: list[str], entities: Entities, analyze: Analyze) -> dict[Terms, Name]:
    """Return the names of entities in a text that has these terms. If it uses capitals, "rose" is not Rose."""
    if not (found := dict(entities.among(terms))) or text[1:].islower():
        return found
    capitals = set().union(*map(analyze, _capitalised(text)))
    return {own: name for own, name in found.items() if own[0] in capitals or not name.spelled[:1].isupper()}
