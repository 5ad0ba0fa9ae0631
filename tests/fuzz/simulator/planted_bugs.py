"""Deliberate consensus bugs, every one of which the simulator must detect.

Each function injects its bug with ``plant(object, attribute, replacement)``. The patches are undone afterwards.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

import msgspec

from memoradb.consensus import log_store, member
from memoradb.consensus.member import Member
from memoradb.consensus.raft import core, election, heartbeat, proposal, quorum, read_index, replication, snapshot
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import AppendEntries, Entry, Heartbeat, RequestVote, VoteReply
from memoradb.consensus.raft.progress import Progress
from memoradb.consensus.raft.ready import Write
from memoradb.fuzz.simulator import sessions
from memoradb.fuzz.simulator.cluster import Cluster
from memoradb.fuzz.simulator.memory_host import MemoryHost
from memoradb.fuzz.simulator.node import Node

Plant = Callable[[Any, str, Any], None]

BUGS: Final[dict[str, Callable[[Plant], None]]] = {}


def _bug(function: Callable[[Plant], None]) -> Callable[[Plant], None]:
    BUGS[function.__name__.replace("_", " ")] = function
    return function


@contextmanager
def planted(name: str) -> Iterator[None]:
    """Inject the named bug for the duration of the block."""
    before: list[tuple[Any, str, Any]] = []

    def plant(target: Any, attribute: str, value: Any) -> None:
        before.append((target, attribute, target.__dict__[attribute]))
        setattr(target, attribute, value)

    BUGS[name](plant)
    try:
        yield
    finally:
        for target, attribute, value in reversed(before):
            setattr(target, attribute, value)


# --- elections


@_bug
def a_vote_is_forgotten_by_a_restart(plant: Plant) -> None:
    replace = msgspec.structs.replace
    plant(member, "encode_hard_state", lambda state: log_store.encode_hard_state(replace(state, voted_for=0)))


@_bug
def a_term_is_forgotten_by_a_restart(plant: Plant) -> None:
    plant(member, "encode_hard_state", lambda state: log_store.encode_hard_state(type(state)()))


@_bug
def two_candidates_get_a_vote_in_one_term(plant: Plant) -> None:
    right = election.on_request

    def on_request(core: RaftCore, request: RequestVote) -> None:
        core.voted_for = 0
        right(core, request)

    _handler(plant, RequestVote, on_request)


@_bug
def a_candidate_with_a_shorter_log_gets_votes(plant: Plant) -> None:
    plant(RaftLog, "is_up_to_date", lambda self, last_index, last_term: True)


@_bug
def only_the_length_of_logs_is_compared(plant: Plant) -> None:
    plant(RaftLog, "is_up_to_date", lambda self, last_index, last_term: last_index >= self.last_index)


@_bug
def a_vote_counts_twice_when_it_comes_twice(plant: Plant) -> None:
    right = election.on_reply

    def on_reply(core: RaftCore, reply: VoteReply) -> None:
        if reply.sender in core.votes and reply.granted:
            others = [v for v in core.configuration.voters if v not in core.votes]
            if others:
                core.votes[others[0]] = True
        right(core, reply)

    _handler(plant, VoteReply, on_reply)


@_bug
def one_less_than_a_majority_is_enough(plant: Plant) -> None:
    def agreed(voters: tuple[int, ...], indexes: Any) -> int:
        reached = sorted([indexes.get(voter, 0) for voter in voters])
        return reached[min((len(voters) + 1) // 2, len(voters) - 1)] if voters else quorum.EVERYTHING

    plant(quorum, "agreed", agreed)


# --- replication


@_bug
def entries_of_old_terms_are_committed_by_counting(plant: Plant) -> None:
    def advance_commit(core: RaftCore) -> bool:
        matches = {member: progress.match_index for member, progress in core.progress.items()}
        index = quorum.jointly_agreed(core.configuration.voters, core.configuration.outgoing, matches)
        if index <= core.log.committed:
            return False
        core.log.commit(index)
        return True

    for module in (replication, proposal):
        plant(module, "advance_commit", advance_commit)


@_bug
def heartbeats_tell_more_than_the_follower_has(plant: Plant) -> None:
    right = heartbeat.on_heartbeat

    def on_heartbeat(core: RaftCore, message: Heartbeat) -> None:
        # Act as if the leader had sent its own commit index, although the follower's log may differ there.
        right(core, message)
        core.log.commit(core.log.last_index if message.commit_index else 0)

    _handler(plant, Heartbeat, on_heartbeat)


@_bug
def the_entry_before_is_not_compared(plant: Plant) -> None:
    right = replication.on_append

    def on_append(core: RaftCore, message: AppendEntries) -> None:
        own = core.log.term(message.previous_index)
        right(core, message if own is None else msgspec.structs.replace(message, previous_term=own))

    _handler(plant, AppendEntries, on_append)


@_bug
def conflicting_entries_stay(plant: Plant) -> None:
    def merge(self: RaftLog, entries: Sequence[Entry]) -> None:
        new = [entry for entry in entries if entry.index > self.last_index]
        if new:
            self.append(new)

    plant(RaftLog, "merge", merge)


@_bug
def the_disk_keeps_what_was_cut_off(plant: Plant) -> None:
    """New entries overwrite old ones without truncation, so the old tail reappears after a restart."""
    cut, start = log_store.MemoryLogStore.cut, MemoryHost.start
    old: dict[log_store.MemoryLogStore, list[Entry]] = {}

    def cut_in_memory(self: log_store.MemoryLogStore, index: int, group: int = 0) -> None:
        old[self] = self.entries_held[index - self.base_index :]
        cut(self, index, group)

    def start_with_more(self: MemoryHost, node: Node) -> bool:
        held = self.log.entries_held
        end = self.log.base_index + len(held)
        held += [entry for entry in old.pop(self.log, []) if entry.index > end]
        return start(self, node)

    plant(log_store.MemoryLogStore, "cut", cut_in_memory)
    plant(MemoryHost, "start", start_with_more)


@_bug
def a_follower_commits_what_nobody_compared(plant: Plant) -> None:
    right = replication.on_append

    def on_append(core: RaftCore, message: AppendEntries) -> None:
        right(core, message)
        core.log.commit(min(message.commit_index, core.log.last_index))

    _handler(plant, AppendEntries, on_append)


@_bug
def everything_after_the_last_new_entry_is_dropped(plant: Plant) -> None:
    # A delayed message with old entries truncates the entries after them.
    def merge(self: RaftLog, entries: Sequence[Entry]) -> None:
        if entries[0].index > self.committed:
            self.append(entries)

    plant(RaftLog, "merge", merge)


@_bug
def leaders_of_earlier_terms_are_obeyed(plant: Plant) -> None:
    right = RaftCore.step

    def step(self: RaftCore, message: Any) -> None:
        if isinstance(message, AppendEntries) and message.term < self.term and self.role is not core.Role.LEADER:
            message = msgspec.structs.replace(message, term=self.term)
        right(self, message)

    plant(RaftCore, "step", step)


@_bug
def promises_leave_before_the_disk_has_them(plant: Plant) -> None:
    right = Member._write

    def write(self: Member, write: Write, must_sync: bool) -> None:
        right(self, msgspec.structs.replace(write, replies=()), must_sync)
        for reply in write.replies:
            if reply.to == self.core.id:
                self.core.step(reply)
            else:
                self.outbox.append(reply)

    plant(Member, "_write", write)


@_bug
def a_late_write_passes_for_a_newer_one(plant: Plant) -> None:
    def written(self: RaftLog, index: int, term: int) -> None:
        if self.durable < index <= self.last_index:
            self.durable = index

    plant(RaftLog, "written", written)
    plant(Member, "_written", _written_at_once)


def _written_at_once(self: Member, write: Write) -> None:
    for reply in write.replies:
        if reply.to == self.core.id:
            self.core.step(reply)
        else:
            self.outbox.append(reply)
    if write.last is not None:
        self.core.log.written(*write.last)


@_bug
def entries_are_applied_twice(plant: Plant) -> None:
    right = MemoryHost.apply

    def apply(self: MemoryHost, entries: Sequence[Entry], configuration: Configuration) -> None:
        right(self, entries, configuration)
        if entries[-1].index % 97 == 0:
            right(self, entries[-1:], configuration)

    plant(MemoryHost, "apply", apply)


@_bug
def a_restart_forgets_what_was_applied(plant: Plant) -> None:
    right = MemoryHost.rest

    def rest(self: MemoryHost) -> None:
        # The state is not saved atomically with its applied index.
        before = self._saved
        right(self)
        if self._saved is not before:
            self._saved = msgspec.structs.replace(self._saved, index=before.index, term=before.term)
            self.log.compact(min(self.log.base_index, before.index), self.log.base_term)

    plant(MemoryHost, "rest", rest)


# --- snapshots


@_bug
def a_stale_snapshot_is_taken(plant: Plant) -> None:
    right = snapshot._restore

    def restore(core: RaftCore, found: Any) -> bool:
        if found.index <= core.log.committed:
            core.log.committed = found.index - 1
            core.log.applied = core.log.applying = found.index - 1
        return right(core, found)

    plant(snapshot, "_restore", restore)


@_bug
def sessions_are_missing_in_snapshots(plant: Plant) -> None:
    plant(sessions.Sessions, "encode", lambda self: msgspec.msgpack.encode({}))
    plant(sessions, "is_new", lambda client, newest, number: number > newest)
    plant(sessions.Sessions, "apply", _apply_any)


def _apply_any(self: sessions.Sessions, client: int, number: int, index: int) -> bool:
    newest, _ = self._table.get(client, (0, 0))
    if number <= newest:
        return False
    self._table[client] = (number, index)
    return True


@_bug
def retries_are_done_again(plant: Plant) -> None:
    plant(sessions.Sessions, "done", lambda self, client, number: None)
    plant(sessions.Sessions, "apply", lambda self, client, number, index: True)


@_bug
def a_lost_snapshot_is_waited_for_for_ever(plant: Plant) -> None:
    plant(RaftCore, "_await_snapshots", lambda self: None)


# --- reads


@_bug
def reads_ask_nobody(plant: Plant) -> None:
    def ask(core: RaftCore, context: bytes, sender: int) -> None:
        core.answered.append(read_index.Read(context, core.log.committed))

    plant(read_index, "ask", ask)


@_bug
def a_new_leader_answers_reads_at_once(plant: Plant) -> None:
    right = read_index.ask

    def ask(core: RaftCore, context: bytes, sender: int) -> None:
        term, base = core.log.term, core.term
        if core.role is core_module.Role.LEADER and term(core.log.committed) != base:
            core.rounds.waiting.append(
                read_index._Waiting(core.rounds.number + 1, sender, read_index.Read(context, core.log.committed))
            )
            core.send_heartbeats()
            return
        right(core, context, sender)

    plant(read_index, "ask", ask)


@_bug
def an_answer_to_an_earlier_round_confirms_a_read(plant: Plant) -> None:
    right = read_index.on_round

    def on_round(core: RaftCore, member: int, round: int) -> None:
        right(core, member, core.rounds.number)

    plant(read_index, "on_round", on_round)


@_bug
def reads_do_not_wait_for_the_state(plant: Plant) -> None:
    right = Member.work

    def work(self: Member) -> None:
        right(self)
        self.answers += self._reads
        self._reads = []

    plant(Member, "work", work)


# --- members


@_bug
def learners_count(plant: Plant) -> None:
    right = quorum.jointly_agreed

    def jointly_agreed(voters: tuple[int, ...], outgoing: tuple[int, ...], indexes: Any) -> int:
        return right(tuple(indexes) if len(indexes) > len(voters) else voters, outgoing, indexes)

    plant(replication, "jointly_agreed", jointly_agreed)


@_bug
def a_joint_configuration_needs_the_new_majority_only(plant: Plant) -> None:
    for module in (replication, core, read_index):
        plant(module, "jointly_agreed", lambda voters, outgoing, indexes: quorum.agreed(voters, indexes))
    plant(election, "joint_outcome", lambda voters, outgoing, votes: quorum.outcome(voters, votes))


@_bug
def changes_of_members_overlap(plant: Plant) -> None:
    plant(proposal, "refusal", lambda core, change: None)
    plant(RaftCore, "refusal", lambda self, change: None)


@_bug
def a_lost_disk_comes_back_under_its_old_number(plant: Plant) -> None:
    def replace(self: Cluster, id: int) -> None:
        begins = Configuration(tuple(range(1, self.scenario.size + 1)))
        self.nodes[id].host = MemoryHost(begins, self.scenario.compact)
        self._gone.discard(id)
        self.start(id)

    plant(Cluster, "replace", replace)


@_bug
def who_forgot_something_votes_at_once(plant: Plant) -> None:
    right = RaftCore.__init__

    def init(self: RaftCore, *arguments: Any, **named: Any) -> None:
        right(self, *arguments, **{**named, "doubts": False})

    plant(RaftCore, "__init__", init)


@_bug
def the_leader_counts_what_was_said_before_a_loss(plant: Plant) -> None:
    plant(Progress, "lost", lambda self, losses, index, last_index: setattr(self, "losses", losses))


# --- liveness


@_bug
def a_paused_follower_is_never_sent_to_again(plant: Plant) -> None:
    right = heartbeat.on_reply

    def on_reply(core: RaftCore, reply: Any) -> None:
        progress = core.progress.get(reply.sender)
        was = progress.is_paused if progress is not None else False
        if was and progress is not None:
            progress.is_active = True
            return
        right(core, reply)

    _handler(plant, type_of_heartbeat_reply, on_reply)


@_bug
def a_transfer_that_fails_is_never_given_up(plant: Plant) -> None:
    right = RaftCore.tick

    def tick(self: RaftCore, count: int = 1) -> None:
        wanted = self.transferee
        right(self, count)
        if wanted and self.role is core_module.Role.LEADER:
            self.transferee = wanted

    plant(RaftCore, "tick", tick)


@_bug
def who_is_in_an_earlier_term_gets_no_answer(plant: Plant) -> None:
    plant(RaftCore, "_refuse", lambda self, message: None)


def _handler(plant: Plant, kind: type, function: Any) -> None:
    plant(core, "_HANDLERS", {**core._HANDLERS, kind: function})


core_module = core
type_of_heartbeat_reply = heartbeat.HeartbeatReply
