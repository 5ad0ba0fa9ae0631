"""Read a memory that is about to be changed or copied."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value

from ..call import Call
from ..graph.facts import Topic
from ..graph.said import expiry_of
from ..model.changing import check_lock, topic_of, version_of
from ..model.status import status_of
from ..model.visibility import check_visible, no_memory
from ..schema import CURRENT, MemoryType
from ..storing.keys import key_after_edit, named_times

_MEMORY: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})
RETURN id, id(m), m {.*}, labels(m), [(m)-[:ABOUT]->(e:Entity) | e.name], [(m)-[:ABOUT]->(c:Concept) | c.name]"""
_VERSIONS: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id, m {.version}"


def check_versions(call: Call, ids: Iterable[str], expected: list[int] | None) -> None:
    """Raise ``ArgumentError`` if a memory is not at its ``expected`` version. Without those, nothing is checked."""
    if expected is None:
        return
    ids = list(ids)
    if len(expected) != len(ids):
        raise ArgumentError("`expected` has one version for each of the `ids`.")
    rows: list[Any] = call.rows(_VERSIONS, ids=ids)
    versions = {id: version_of(values) for id, values in rows}
    for id, version in zip(ids, expected, strict=True):
        if versions.get(id) != version:
            StoredMemory(call, id).check(version, overrides_lock=True)


class StoredMemory:
    """A memory as it was when it was read. A model cannot read one that the guard keeps from it."""

    def __init__(self, call: Call, id: str, row: Sequence[Any] | None = None) -> None:
        """``row`` is for ``all``, which has read it already."""
        if not (row := row or next(iter(call.rows(_MEMORY, ids=[id])), None)):
            raise no_memory(call, id)
        _, node, values, labels, about, concepts = row
        check_visible(call, id, node)
        self._call = call
        self.id = id
        self.node: int = node
        self.values: dict[str, Any] = values
        self.types: list[str] = [label for label in labels if label.lower() in MemoryType.NAMES]
        self.names: dict[str, list[str]] = {"about": about, "concepts": concepts}
        self.version = version_of(values)
        self.status = status_of(call, node)
        """The status that all operations show."""

    @staticmethod
    def all(call: Call, ids: Iterable[str]) -> list[StoredMemory]:
        """Read memories with one statement."""
        wanted = list(ids)
        rows = {row[0]: row for row in reversed(call.rows(_MEMORY, ids=wanted))}
        return [StoredMemory(call, id, rows.get(id)) for id in checked(wanted)]

    @property
    def type(self) -> str | None:
        """The name of its type, if it has one."""
        return self.types[0].lower() if self.types else None

    @property
    def topic(self) -> Topic | None:
        """The subject, predicate, space and project, or None if the memory is not a fact."""
        return topic_of(self.values)

    @property
    def is_current(self) -> bool:
        """Whether the memory holds."""
        return self.status in CURRENT

    @property
    def is_current_or_lapsed(self) -> bool:
        """Whether nobody has replaced, forgotten or withheld the memory. It may have expired."""
        return self.values.get("status", "active") in CURRENT

    @property
    def expiry(self) -> DateTime | None:
        """The end that it was given, unless another memory has ended it."""
        end = expiry_of(self.values) if self.is_current or "ended_by" not in self.values else None
        return end if isinstance(end, DateTime) else None

    @property
    def own_expiry(self) -> DateTime | None:
        """When it expires, or would without its hold. A copy has no hold, so it gets this end."""
        end = self.expiry or self.values.get("held_expiry")
        return end if isinstance(end, DateTime) else None

    def check(self, expected: int | None, overrides_lock: bool) -> None:
        """Raise ``ArgumentError`` if the memory is no longer in use at the ``expected`` version, or is locked."""
        if expected is not None and expected != self.version:
            raise ArgumentError(
                f"Memory `{self.id}` has changed: it is no longer at version {expected} but at {self.version}.",
                hint=f"It says now: {self.values['content'][:200]}",
            )
        if expected is not None and not self.is_current_or_lapsed and self.status != "pending":
            raise ArgumentError(
                f"Memory `{self.id}` is now {self.status}.", hint="Omit `expected` to change it anyway."
            )
        if not overrides_lock:
            check_lock(self.id, self.values.get("locked"))

    def named_times(self) -> tuple[str, ...] | None:
        """Return the names of the time properties hashed into the key, or None for a caller-supplied key."""
        return named_times(self.values)

    def key_for(self, values: dict[str, Any], further_times: Iterable[str] = ()) -> Value:
        """Return the key that the memory has with these properties."""
        return key_after_edit(self.values, values, self._call.zone, further_times)
