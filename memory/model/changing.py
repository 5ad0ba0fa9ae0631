"""The one path on which stored memories change: check locks and holds, raise the version, write, and derive.

``store_all`` plans the ends of its own batch, and ``sync`` merges what another store has checked already.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import TracebackType
from typing import Any, Final, Self

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError

from ..call import Call
from ..graph.facts import Topic, settle_again
from ..graph.validity import Affected, settle_successions
from ..schema import FORGOTTEN
from .access import MODEL_PIN
from .cues import without_old_cues
from .former import FORMER, former_in
from .reach import REACH
from .withdrawals import How, withdrawal_by

_STATE: Final = """\
UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node
RETURN node, m {.id, .locked, .held, .version, .content, .cues, .cued, .subject, .predicate, .space, .project,
  .status, .withheld, .hidden, .former, .reach}"""
_SET: Final = "UNWIND $rows AS row MATCH (m:Memory) WHERE id(m) = row.node SET m += row.values"
_OF_SUCCESSION: Final = frozenset(("status", "at", "valid_from", "valid_to", "ended_by", "locked"))
"""The properties that decide when a memory ends those that it supersedes, and when it is ended."""
_OF_TRUST: Final = frozenset(("trust", "own_trust"))


def check_lock(id: str, locked: object) -> None:
    """Raise ``ArgumentError`` if a memory that is about to change is locked."""
    if locked:
        raise ArgumentError(f"Memory `{id}` is locked.", hint="Its owner can unlock it in `memoradb window`.")


def check_hold(id: str, held: object) -> None:
    """Raise ``ArgumentError`` if a memory that is about to be forgotten or to get an expiry is on hold."""
    if held:
        raise ArgumentError(f"Memory `{id}` is on hold.", hint="Its owner can release it in `memoradb window`.")


def version_of(memory: Mapping[str, Any]) -> int:
    """Return a memory's version. A new one has no such property."""
    version = memory.get("version")
    return version if type(version) is int else 1


def topic_of(memory: Mapping[str, Any]) -> Topic | None:
    """Return the subject, predicate, space and project of a fact, or None for another memory."""
    if memory.get("subject") is None or memory.get("predicate") is None:
        return None
    return memory["subject"], memory["predicate"], memory.get("space"), memory.get("project")


class Edit:
    """Changes to memories, given by their node ids. What follows from them is derived when the ``with`` block ends."""

    def __init__(self, call: Call, *, disputes: bool = True) -> None:
        """``disputes`` is whether a memory that is retracted counts as untrue wherever else it is said."""
        self._call = call
        self._disputes = disputes
        self._successions: set[str] = set()
        self._unlocked: set[str] = set()
        self._trusts: set[str] = set()
        self._topics: dict[Topic, None] = {}
        self.restored: list[str] = []
        """After the block: the ids of the facts that are no longer ended."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: object, traceback: TracebackType | None) -> None:
        if kind is None:
            self.restored = list(self.settle(list(self._topics)))

    def check(self, nodes: Iterable[int], *, overrides_lock: bool = False, ends: bool = False) -> None:
        """Raise ``ArgumentError`` if one of the memories is locked or, if the change ``ends`` them, on hold."""
        for memory in self._read(nodes).values():
            _check(memory, overrides_lock, ends)

    def set(
        self, changes: Mapping[int, Mapping[str, Any]], *, overrides_lock: bool = False, keeps_version: bool = False
    ) -> None:
        """Set properties of memories, or raise ``ArgumentError``. None removes a property.

        A new text removes the cues, unless its changes name them.

        Args:
            changes: the new values, by node id. Even with none, the version rises.
            overrides_lock: whether the caller may change a locked memory in this way.
            keeps_version: whether the change leaves ``expected`` valid, as forgetting and a part of an edit do.
        """
        rows: list[dict[str, Any]] = []
        for node, memory in checked(list(self._read(changes).items())):
            values = without_old_cues(memory, changes[node])
            _check(memory, overrides_lock, _ends(values))
            if "pinned" in values:
                values.setdefault(MODEL_PIN, True if values["pinned"] and self._call.is_by_model else None)
            if memory[REACH] is not None and values.get("project", memory["project"]) != memory["project"]:
                values.setdefault(REACH, None)  # or it would count again when the memory returns to its project
            if not keeps_version:
                values["version"] = max(version_of(memory) + 1, version_of(values))
            if "revision" in values or values.get("valid_to"):
                self._call.revised.add(str(memory["id"]))
            if withdrawal := withdrawal_by(memory, values):
                self._call.withdrawals.append(withdrawal)
                if withdrawal.how is How.REMOVED and not values.get("removed"):
                    removal = {"removed_ns": self._call.context.now_ns, "is_disputed": self._disputes}
                    values.setdefault(FORMER, former_in(memory[FORMER]).stored(**removal))
            self._note(memory, values)
            rows.append({"node": node, "values": values})
        if rows:
            self._call.rows(_SET, rows=rows)

    def unsettle(
        self, *, successions: Iterable[str] = (), trusts: Iterable[str] = (), topics: Iterable[Topic | None] = ()
    ) -> None:
        """Note the memories whose ``SUPERSEDES`` or sources have changed, and the topics whose facts have."""
        self._successions.update(successions)
        self._trusts.update(trusts)
        self._topics |= dict.fromkeys(topic for topic in topics if topic is not None)

    def settle(self, topics: list[Topic]) -> dict[str, Topic]:
        """Derive what was noted, except for other topics. Return the topic of each fact that is no longer ended."""
        call = self._call
        if self._unlocked:  # a locked memory has kept its validity, whatever its links
            Affected(call, self._unlocked).settle(keeps_ends=True)
        if self._successions:
            settle_successions(call, self._successions)
        if self._trusts:
            from ..provenance.derivation import settle_trust, slots_of  # loads NumPy

            settle_trust(call, slots_of(call, sorted(self._trusts)))
        for noted in (self._unlocked, self._successions, self._trusts):
            noted.clear()
        for topic in topics:
            self._topics.pop(topic, None)
        return settle_again(call, topics) if topics else {}

    def _read(self, nodes: Iterable[int]) -> dict[int, Any]:
        wanted = list(nodes)
        rows: list[Any] = self._call.rows(_STATE, nodes=wanted) if wanted else []
        return dict(rows)

    def _note(self, memory: Mapping[str, Any], values: Mapping[str, Any]) -> None:
        self.unsettle(topics=[topic_of(memory), topic_of({**memory, **values})])
        id = memory["id"]
        if not isinstance(id, str):  # plain MemQL may have written anything
            return
        if values.keys() & _OF_SUCCESSION:
            self._successions.add(id)
        if memory["locked"] and not values.get("locked", True):
            self._unlocked.add(id)
        if values.keys() & _OF_TRUST:
            self._trusts.add(id)


def settle(call: Call, *, trusts: Iterable[str] = (), topics: Iterable[Topic | None] = ()) -> list[str]:
    """Derive what follows from a change to names, predicates or links. Return the facts that are no longer ended."""
    with Edit(call) as edit:
        edit.unsettle(trusts=trusts, topics=topics)
    return edit.restored


def _check(memory: Mapping[str, Any], overrides_lock: bool, ends: bool) -> None:
    if not overrides_lock:
        check_lock(memory["id"], memory["locked"])
    if ends:
        check_hold(memory["id"], memory["held"])


def _ends(values: Mapping[str, Any]) -> bool:
    """Return whether a change forgets a memory or gives it an expiry, other than by releasing its hold."""
    gives_expiry = values.get("valid_to") is not None and not values.get("ended_by")
    return "held" not in values and (gives_expiry or values.get("status") in FORGOTTEN)
