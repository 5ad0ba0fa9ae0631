"""The stored fields of memories, computed from the graph. Plain MemQL may have written anything there."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, TypeAlias

import msgspec
import numpy as np
from msgspec import Raw, Struct

from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.datetimes import DAY_NS, DateTime
from memoradb.storage.text.passages import passages
from memoradb.storage.view import Direction, Element, GraphView, HopReader

from ..conflicts.outlines import Glance, Outline, glance_at, outline_of
from ..conflicts.updates import Signature, Statement, statement_of
from ..graph.names import speaker_of
from ..local_time import is_announced, referred
from ..model.conversation import role_of
from ..model.deleted import LATER_DELETED
from ..model.keys import KEY_PREFIX
from ..model.stored_values import as_field_of
from ..outputs import Found
from ..text.patterns import is_standing, names_time
from .values import Computed

TEXT_MAX: Final = 300
"""The most characters of a statement. A longer text says too much to be outdated as a whole."""
LINE_MAX: Final = 200
"""The same for a line of a conversation or of an imported text."""
MARKS: Final = {"time": names_time, "standing": is_standing}
"""The tests of a passage's text that the ranking needs. Each has a bit in ``Stored.marks``, in this order."""
KEYS: Final = (
    *("id", "content", "speaker", "role", "key", "at", "valid_from", "checked_at", LATER_DELETED, "message"),
    *("status", "source", "trust", "project", "space", "cues", "refers_to", "metadata"),
)
"""The properties that are read here."""

_COLUMNS_MIN: Final = 12
"""The nodes from which their properties are read faster as columns than one by one."""
_encode: Final = msgspec.msgpack.Encoder().encode


class Place(Struct, array_like=True, gc=False):
    """The doc values that tell a memory's place in its conversation."""

    part: int
    kind: int
    prompt: int
    reply: int
    after: int


class Shown(Struct, array_like=True, gc=False):
    """The fields of a ``Found`` that no question affects. Its times are not yet in the store's zone."""

    type: str | None
    """None if the node has several, since their order depends on the reader; see ``type_of``."""
    at: DateTime | None
    speaker: str | None
    session: str | None
    status: str
    source: str | None
    trust: int
    project: str | None
    space: str | None
    cues: str | None
    refers_to: list[str]
    has_metadata: bool
    valid_from: DateTime | None
    """If the memory announces that time."""
    later_deleted: DateTime | None
    """Unless the memory was stated, edited or confirmed after that."""


class StoredGlance(Struct, array_like=True, gc=False):
    """All that a ``Glance`` finds."""

    is_change: bool
    has_number: bool
    is_news: bool
    is_claim: bool
    is_plain: bool
    """False for a record, which is in no pair that needs it."""
    terms: frozenset[str]
    numbers: tuple[str, ...]
    signature: Signature


AnyGlance: TypeAlias = Glance | StoredGlance


class Said(Struct, array_like=True, gc=False):
    """A memory that is short enough to change another, or to be changed; see ``ranking.successors``."""

    speaker: str
    time: tuple[int, int]
    """The days since 1970 and the nanoseconds in UTC. As one number they would not always fit 64 bits."""
    is_record: bool
    """Whether it is a line of a conversation or of an imported text. Many of those are close without being changes."""
    is_reply: bool
    """Whether an assistant said it."""
    glance: AnyGlance
    """Enough of its wording to rule out most pairs."""
    slot: int = -1
    text: str = ""
    """These two are not encoded."""

    @property
    def statement(self) -> Statement:
        """Its clauses."""
        return statement_of(self.text, self.speaker)

    @property
    def outline(self) -> Outline:
        """Its wording."""
        return outline_of(self.text, self.speaker)


class _StoredSaid(Said):
    glance: StoredGlance  # pyright: ignore[reportIncompatibleVariableOverride, reportGeneralTypeIssues]


class Stored(Struct, array_like=True, gc=False):
    """The stored fields of one node."""

    id: str | None
    text: str | None
    """Its content, if that is one passage."""
    marks: bytes
    """A byte for each passage; see ``MARKS``."""
    place: Place | None
    """None for a message of an earlier release, whose place is inferred."""
    encoded_shown: Raw
    said_at: tuple[int, int] | None
    """``Said.time``; None if it can be in no pair."""
    encoded_said: Raw


decode: Final = msgspec.msgpack.Decoder(Stored).decode
decode_shown: Final = msgspec.msgpack.Decoder(Shown).decode
decode_said: Final = msgspec.msgpack.Decoder(_StoredSaid).decode


class Properties(dict[str, list[Any]]):
    """The properties of some nodes by key, each read on first use."""

    def __init__(self, view: GraphView, slots: list[int]) -> None:
        self.view, self.slots, self._keys = view, slots, view.property_keys()

    def __missing__(self, key: str) -> list[Any]:
        view, slots = self.view, self.slots
        if key not in self._keys:
            found = [None] * len(slots)
        elif len(slots) < _COLUMNS_MIN:
            found = [view.item(Element.NODE, slot, key) for slot in slots]
        else:
            found = view.property(Element.NODE, np.array(slots), key).values()
        self[key] = found
        return found

    def texts(self, key: str) -> list[str | None]:
        """Return the values that are strings."""
        return [value if type(value) is str else None for value in self[key]]

    def typed(self, key: str) -> list[Any]:
        """Return the values as the field of ``Found`` with that name has them."""
        return as_field_of(Found, key, self[key])


def last_statements(view: GraphView) -> Callable[[int, Any], Any]:
    """Return a function from a memory's slot and its own time to the time of its last repetition, if that is later.

    A repetition only adds an ``Episode``. It leaves ``at`` alone, which is a part of the claim that machines sync. A
    message keeps its time in its conversation.
    """
    if "FROM" not in view.relationship_types():
        return lambda _, at: at
    follow: HopReader | None = None

    def last_stated(slot: int, at: Any) -> Any:
        nonlocal follow
        if view.item(Element.NODE, slot, "message") is not None:
            return at
        follow = follow or view.hop_reader(("FROM",), Direction.OUT)
        if follow(slot, 0) is not None:  # it has no episode
            return at
        episodes = slots_of(view.neighbours(slot, ("FROM",), Direction.OUT))
        times = [at, *view.property(Element.NODE, episodes, "at").values()]
        return max((time for time in times if isinstance(time, DateTime)), key=DateTime.utc_ns, default=at)

    return last_stated


def shown_of(properties: Properties, sessions: Iterable[int]) -> list[Shown]:
    """Return the fields of some memories' results, given the slots of their sessions."""
    view, slots = properties.view, properties.slots
    said = list(map(last_statements(view), slots, properties["at"]))
    starts = zip(properties["valid_from"], properties["at"], strict=True)
    deleted = zip(properties[LATER_DELETED], said, properties["checked_at"], strict=True)
    ids = [view.item(Element.NODE, session, "id") if session >= 0 else None for session in sessions]
    columns = (
        [type_of(labels) if len(labels) <= 2 else None for labels in map(view.node_labels, slots)],
        as_field_of(Found, "at", said),
        properties.typed("speaker"),
        as_field_of(Found, "session", ids),
        *map(properties.typed, ("status", "source", "trust", "project", "space", "cues")),
        map(referred, properties["refers_to"]),
        map(bool, properties["metadata"]),
        [start if start and is_announced({"valid_from": start, "at": at}, 0) else None for start, at in starts],
        [None if time is None else _unless_renewed(time, renewals) for time, *renewals in deleted],
    )
    return list(map(Shown, *columns))


def type_of(labels: Iterable[str]) -> str:
    """Return the type of a memory with these labels."""
    return next(filter("Memory".__ne__, labels), "observation").lower()


def _unless_renewed(time: object, renewals: Iterable[object]) -> DateTime | None:
    if not isinstance(time, DateTime):
        return None
    return None if any(isinstance(other, DateTime) and other.utc_ns() > time.utc_ns() for other in renewals) else time


def said_of(properties: Properties, sessions: Iterable[int]) -> list[Said | None]:
    """Return each memory as a ``Said``, or None if it can be in no pair."""
    last_stated, found = last_statements(properties.view), list[Said | None]()
    texts = map(properties.texts, ("content", "speaker", "role", "key"))
    rows = zip(checked(properties.slots), sessions, properties["valid_from"], properties["at"], *texts, strict=True)
    for slot, session, start, at, text, speaker, role, key in rows:
        is_record = bool(session >= 0 and (speaker or role)) or (key or "").startswith(KEY_PREFIX)
        is_short = text and len(text) <= (LINE_MAX if is_record else TEXT_MAX)
        if text and is_short and isinstance(time := last_stated(slot, start or at), DateTime):
            name, is_reply = speaker_of(speaker, role), role_of(speaker, role) == "assistant"
            found.append(
                Said(name, divmod(time.utc_ns(), DAY_NS), is_record, is_reply, glance_at(text, name), slot, text)
            )
        else:
            found.append(None)
    return found


def places_of(columns: Sequence[Any]) -> list[Place]:
    """Return the places, given an array for each of their fields."""
    return list(map(Place, *(column.tolist() for column in columns)))


def stored_of(values: Computed) -> list[Stored]:
    """Return all stored fields of some nodes."""
    properties, sessions = Properties(values.view, values.slots.tolist()), values["session"].tolist()
    places = places_of([values[name] for name in Place.__struct_fields__])
    rows = zip(
        properties.texts("id"),
        properties.texts("content"),
        places,
        values["is_old"].tolist(),
        shown_of(properties, sessions),
        said_of(properties, sessions),
        strict=True,
    )
    found: list[Stored] = []
    for id, text, place, is_old, shown, said in rows:
        texts = [text[start:stop] for start, stop in passages(text)] if text else []
        marks = bytes([names_time(one) | is_standing(one) << 1 for one in checked(texts)])
        whole = text if texts == [text] else None
        encoded = Raw(_encode(shown)), said and said.time, Raw(_encode(said and _fields_of(said)))
        found.append(Stored(id, whole, marks, None if is_old else place, *encoded))
    return found


def _fields_of(said: Said) -> tuple[object, ...]:
    one = said.glance
    flags = one.is_change, one.has_number, one.is_news, one.is_claim, not said.is_record and one.is_plain
    glance = *flags, sorted(one.terms), one.numbers, one.signature  # sorted, to give the same bytes in each process
    return said.speaker, said.time, said.is_record, said.is_reply, glance
