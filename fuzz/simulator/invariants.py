"""What must be true of a Raft group after every event, checked where something has changed (paper, Figure 3).

election safety         one leader a term, by the votes of a majority, whom all others follow
leader completeness     a new leader has all that was committed in earlier terms
commitment              a majority's disks have it, and the newest entry of it is of the leader's own term (5.4.2)
reads                   they see all that was committed when they were asked for
state machine safety    one entry is committed at an index, and all machines are equal after it
durability              who restarts remembers its promises: votes, terms, entries; nothing committed is taken back, and
                        nothing that was cut off comes back
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import NOBODY, AppendReply, Entry, VoteReply
from memoradb.consensus.raft.ready import Role

if TYPE_CHECKING:
    from .node import Node


class Violation(AssertionError):
    """An invariant does not hold."""


def _is_majority(members: Collection[int], configuration: Configuration) -> bool:
    """Of both halves of a configuration."""
    halves = (configuration.voters, configuration.outgoing)
    return all(not half or 2 * len([v for v in half if v in members]) > len(half) for half in halves)


class _Seen:
    """What was last seen of a node."""

    __slots__ = ("acknowledged", "committed", "configuration", "leader", "promised", "role", "term")

    def __init__(self, configuration: Configuration) -> None:
        self.role: Role | None = None
        self.leader = NOBODY
        self.term = 0
        self.committed = 0
        self.configuration = configuration
        self.promised = 0
        """The latest term in which it promised something."""
        self.acknowledged = 0
        """The last entry that it said to have in that term."""


class Invariants:
    """Of one group."""

    def __init__(self, nodes: Mapping[int, Node]) -> None:
        self._nodes = nodes
        self.newest = 0
        """The highest index of an entry that was ever committed."""
        self.committed: dict[int, Entry] = {}
        """Every entry that was ever committed, by index."""
        self._newest: dict[int, int] = {}
        """The highest index of them by the term in which it was seen first."""
        self._leaders: dict[int, int] = {}
        self._votes: dict[tuple[int, int], int] = {}
        self._hashes: dict[int, bytes] = {}
        self._seen: dict[int, _Seen] = {}

    def started(self, node: Node) -> None:
        """A node was started on what its disk has."""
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
        """A message leaves a node."""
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
        """Something happened to a node."""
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
        """A leader counted who has an entry."""
        core = node.member.core
        term = core.log.term(index)
        if term is None or term != core.term:
            raise Violation(f"Node {node.id} committed entry {index} of term {term} by itself in term {core.term}.")
        # The entry may change the members, and be applied already.
        if not (self._has_majority(index, term, before) or self._has_majority(index, term, core.configuration)):
            raise Violation(f"Node {node.id} committed entry {index}, which no majority has on disk.")

    def _has_majority(self, index: int, term: int, configuration: Configuration) -> bool:
        voters = {*configuration.voters, *configuration.outgoing}
        return _is_majority({voter for voter in voters if self._holds(voter, index, term)}, configuration)

    def _holds(self, voter: int, index: int, term: int) -> bool:
        """Whether a node's disk has an entry, or had it before it was damaged."""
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
        # A candidate that wins late may have missed what leaders of later terms have committed meanwhile.
        newest = max([index for term, index in self._newest.items() if term < core.term], default=0)
        # Equal at one index means equal before it: the last one tells of all.
        if newest and newest > core.log.base_index and core.log.term(newest) != self.committed[newest].term:
            raise Violation(f"Node {node.id} leads in term {core.term} without the committed entry {newest}.")

    def read(self, node: Node, index: int, newest: int) -> None:
        """A read is answered that was asked for when ``newest`` was committed."""
        if min(index, node.member.core.log.applied) < newest:
            raise Violation(f"Node {node.id} answers a read as of entry {index}; {newest} was committed before it.")

    def applied(self, node: Node, index: int, hashed: bytes) -> None:
        """A node's machine has an entry, and this hash."""
        if self._hashes.setdefault(index, hashed) != hashed:
            raise Violation(f"Node {node.id} has another state after entry {index} than others had.")
