"""Raft's safety invariants (paper, Figure 3), checked incrementally after every event.

election safety         A term has at most one leader, elected by a majority, and no node follows another.
leader completeness     A new leader has every entry committed in earlier terms.
commitment              A leader commits only up to an entry of its own term that a majority has on disk (5.4.2).
reads                   A read sees every entry committed before it was requested.
state machine safety    Only one entry is committed per index, and all state machines are equal after applying it.
durability              Votes, terms and acknowledged entries survive a restart. Committed entries are never
                        retracted, and truncated entries never reappear.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.membership import Change, Configuration
from memoradb.consensus.raft.messages import NOBODY, AppendReply, Entry, EntryKind, VoteReply
from memoradb.consensus.raft.ready import Role

if TYPE_CHECKING:
    from .node import Node


class Violation(AssertionError):
    """An invariant does not hold."""


def _is_majority(members: Collection[int], configuration: Configuration) -> bool:
    """Return whether ``members`` contains a majority of both the incoming and the outgoing voters."""
    halves = (configuration.voters, configuration.outgoing)
    return all(not half or 2 * len([v for v in half if v in members]) > len(half) for half in halves)


class _Seen:
    """The last observed state of a node."""

    __slots__ = ("acknowledged", "committed", "configuration", "leader", "promised", "role", "term")

    def __init__(self, configuration: Configuration) -> None:
        self.role: Role | None = None
        self.leader = NOBODY
        self.term = 0
        self.committed = 0
        self.configuration = configuration
        self.promised = 0
        """The latest term in which the node granted a vote or replied to AppendEntries."""
        self.acknowledged = 0
        """The highest index that the node acknowledged in that term."""


class Invariants:
    """Observes all nodes of a group and raises Violation when an invariant is broken."""

    def __init__(self, nodes: Mapping[int, Node], begins: Configuration) -> None:
        self._nodes = nodes
        self.newest = 0
        """The highest index of an entry that was ever committed."""
        self.committed: dict[int, Entry] = {}
        """Every entry that was ever committed, by index."""
        self.configurations = [(0, begins)]
        """Every configuration that was committed, with the index of its entry."""
        self._newest: dict[int, int] = {}
        """For each term, the highest index first seen committed during it."""
        self._leaders: dict[int, int] = {}
        self._votes: dict[tuple[int, int], int] = {}
        self._hashes: dict[int, bytes] = {}
        self._seen: dict[int, _Seen] = {}

    def started(self, node: Node) -> None:
        """Check that a restarted node kept its term, vote and acknowledged entries."""
        core, seen = node.member.core, self._seen.get(node.id)
        fresh = self._seen[node.id] = _Seen(core.configuration)
        if seen is None:
            return
        terms = [entry.term for entry in core.log.entries(core.log.first_index, core.log.last_index, 1 << 62)]
        if terms != sorted(terms):
            raise Violation(f"Node {node.id} has entries of earlier terms after later ones after a restart: {terms}.")
        if core.term < seen.promised:
            raise Violation(
                f"Node {node.id} promised something in term {seen.promised}, and is in {core.term} after a restart."
            )
        voted_for = self._votes.get((node.id, core.term), core.voted_for)
        if core.voted_for != voted_for:
            raise Violation(f"Node {node.id} voted for {voted_for} in term {core.term}, and a restart forgot it.")
        fresh.promised = seen.promised
        if core.term == seen.promised and not core.doubts:
            fresh.acknowledged = seen.acknowledged
            if core.log.last_index < seen.acknowledged:
                raise Violation(
                    f"Node {node.id} said that it has entry {seen.acknowledged}, and has {core.log.last_index} after a "
                    "restart."
                )

    def sent(self, message: PeerMessage) -> None:
        """Record the vote or acknowledgement in an outgoing message, and check for double votes."""
        if isinstance(message, AppendReply):
            seen = self._seen[message.sender]
            if message.term != seen.promised:
                seen.promised, seen.acknowledged = message.term, 0
            if not message.rejected and message.index > seen.acknowledged:
                seen.acknowledged = message.index
        elif isinstance(message, VoteReply) and message.granted and not message.is_pre_vote:
            seen = self._seen[message.sender]
            if message.term != seen.promised:
                seen.promised, seen.acknowledged = message.term, 0
            voted_for = self._votes.setdefault((message.sender, message.term), message.to)
            if voted_for != message.to:
                raise Violation(
                    f"Node {message.sender} voted for {voted_for} and for {message.to} in term {message.term}."
                )

    def look(self, node: Node) -> None:
        """Check a node's commit index, role and leader after it handled an event."""
        core, seen = node.member.core, self._seen[node.id]
        committed = core.log.committed
        if committed != seen.committed:
            if committed < seen.committed:
                raise Violation(f"Node {node.id} had committed {seen.committed}, and now only {committed}.")
            if core.role is seen.role is Role.LEADER and core.term == seen.term and committed > self.newest:
                self._agree(node, committed, seen.configuration)
            self._commit(node, max(seen.committed, core.log.base_index) + 1, committed)
            seen.committed = committed
        before, seen.configuration = seen.configuration, core.configuration
        if core.role is not seen.role or core.term != seen.term:
            seen.role, seen.term = core.role, core.term
            if core.role is Role.LEADER:
                self._lead(node, before)
        if core.leader != seen.leader:
            seen.leader = core.leader
            leader = self._leaders.get(core.term, core.leader)
            if core.leader not in (leader, NOBODY):
                raise Violation(f"Node {node.id} follows {core.leader} in term {core.term}, in which {leader} leads.")

    def _agree(self, node: Node, index: int, before: Configuration) -> None:
        """Check that a leader was allowed to advance its commit index to ``index``."""
        core = node.member.core
        term = core.log.term(index)
        if term is None or term != core.term:
            raise Violation(f"Node {node.id} committed entry {index} of term {term} by itself in term {core.term}.")
        # The entry may be a membership change that is already applied, so accept either configuration.
        if not (self._has_majority(index, term, before) or self._has_majority(index, term, core.configuration)):
            raise Violation(f"Node {node.id} committed entry {index}, which no majority has on disk.")

    def _has_majority(self, index: int, term: int, configuration: Configuration) -> bool:
        voters = {*configuration.voters, *configuration.outgoing}
        return _is_majority({voter for voter in voters if self._holds(voter, index, term)}, configuration)

    def _holds(self, voter: int, index: int, term: int) -> bool:
        """Return whether a node has an entry on disk. A node that has lost data is assumed to have had it."""
        member = self._nodes[voter].member
        log = member.core.log
        if member.core.losses or log.base_index >= index:
            return True
        return log.term(index) == term and member.has_written(index)

    def _commit(self, node: Node, first: int, last: int) -> None:
        known = self.committed
        for entry in node.member.core.log.entries(first, last, 1 << 62) if first <= last else ():
            other = known.get(entry.index)
            if other is None:
                known[entry.index] = entry
                self.newest = max(self.newest, entry.index)
                self._newest[node.member.core.term] = entry.index
                if entry.kind is EntryKind.MEMBERSHIP:
                    following = self.configurations[-1][1].after(Change.decode(entry.payload))
                    self.configurations.append((entry.index, following))
            elif other.term != entry.term or other.payload != entry.payload:
                raise Violation(
                    f"Node {node.id} committed another entry at {entry.index} (term {entry.term}) than was committed "
                    f"before (term {other.term})."
                )

    def _lead(self, node: Node, before: Configuration) -> None:
        core = node.member.core
        voted = {voter for (voter, term), candidate in self._votes.items() if (term, candidate) == (core.term, node.id)}
        if not any(_is_majority({*voted, node.id}, configuration) for configuration in (before, core.configuration)):
            raise Violation(f"Node {node.id} leads in term {core.term} by the votes of {sorted(voted)} and its own.")
        leader = self._leaders.setdefault(core.term, node.id)
        if leader != node.id:
            raise Violation(f"Nodes {leader} and {node.id} both lead in term {core.term}.")
        # A candidate that wins late may lack entries committed in later terms, so only earlier terms count.
        newest = max([index for term, index in self._newest.items() if term < core.term], default=0)
        # By the Log Matching property, comparing the last entry suffices.
        if newest and newest > core.log.base_index and core.log.term(newest) != self.committed[newest].term:
            raise Violation(f"Node {node.id} leads in term {core.term} without the committed entry {newest}.")

    def read(self, node: Node, index: int, newest: int) -> None:
        """Check that a read reflects ``newest``, the highest index committed when it was requested."""
        if min(index, node.host.applied) < newest:
            raise Violation(f"Node {node.id} answers a read as of entry {index}; {newest} was committed before it.")

    def applied(self, node: Node, index: int, hashed: bytes) -> None:
        """Check that all nodes have the same state hash after applying ``index``."""
        if self._hashes.setdefault(index, hashed) != hashed:
            raise Violation(f"Node {node.id} has another state after entry {index} than others had.")
