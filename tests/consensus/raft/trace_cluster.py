"""A cluster that executes the commands of a trace file step by step and prints what happens."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.log import RaftLog, limited
from memoradb.consensus.raft.membership import Change, Configuration, MemberStep, Operation, Transition
from memoradb.consensus.raft.messages import NOBODY, Entry, EntryKind, InstallSnapshot, Message, Snapshot
from memoradb.consensus.raft.ready import HardState, Ready, Write
from memoradb.core.errors import ConsensusError, PeerNotFound
from tests.consensus.raft import trace_wording as wording
from tests.consensus.raft.trace_files import Directive

UNLIMITED = 1 << 62

DROPPED = "raft proposal dropped"
"""The message printed for any dropped proposal."""


@dataclass(frozen=True)
class Done:
    """A completion notice from a member's append or apply thread."""

    to: int
    work: Write | Sequence[Entry]

    def lines(self) -> list[str]:
        if isinstance(self.work, Write):
            index, term = self.work.last or (0, 0)
            return wording.envelope(
                f"AppendThread->{self.to}", "MsgStorageAppendResp", self.work.term, log_term=term, index=index
            )
        return wording.envelope(f"ApplyThread->{self.to}", "MsgStorageApplyResp", held=self.work)


class Store:
    """An in-memory log store."""

    def __init__(self, snapshot: Snapshot) -> None:
        self.base = snapshot.index
        self.held: list[Entry] = []
        self.states = [snapshot]
        """The state after each entry that was applied."""

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        return limited(self.held[first - self.base - 1 : last - self.base], size)

    def term(self, index: int) -> int:
        return self.held[index - self.base - 1].term

    def snapshot(self) -> Snapshot:
        return self.states[-1]

    def write(self, write: Write) -> None:
        if write.snapshot is not None:
            self.base, self.held = write.snapshot.index, []
        elif write.entries:
            del self.held[write.entries[0].index - self.base - 1 :]
            self.held.extend(write.entries)

    def compact(self, index: int) -> None:
        del self.held[: index - self.base]
        self.base = index


@dataclass
class Node:
    """A member with its store and the work queued for its threads."""

    core: RaftCore
    store: Store
    is_threaded: bool
    writes: list[Write] = field(default_factory=list)
    applies: list[Sequence[Entry]] = field(default_factory=list)


class TraceCluster:
    """Members 1, 2, 3, ... and the messages between them."""

    def __init__(self) -> None:
        self.nodes: dict[int, Node] = {}
        self.messages: list[Message | Done] = []
        self.level = 0
        self._output: list[str] = []
        self._indent = ""

    def run(self, directive: Directive) -> str:
        """Execute a command and return its output."""
        self._output = []
        error = ""
        try:
            getattr(self, "do_" + directive.command.replace("-", "_"))(directive)
        except ConsensusError:
            error = DROPPED
        if self._is_quiet:
            return error or "ok"
        return "\n".join([*self._output, *([error] if error else [])]) or "ok"

    # --- output

    @property
    def _is_quiet(self) -> bool:
        return self.level == len(wording.LEVELS) - 1

    def say(self, *lines: str) -> None:
        if not self._is_quiet:
            self._output.extend(self._indent + line for line in lines)

    @contextmanager
    def under(self, title: str) -> Iterator[None]:
        self.say(title)
        before, self._indent = self._indent, self._indent + "  "
        yield
        self._indent = before

    def observer(self, id: int):
        def observe(event: Event, *facts: object) -> None:
            core = self._starting if id not in self.nodes else self.nodes[id].core
            level = wording.log_line(core, event, *facts).partition(" ")[0]
            if wording.LEVELS.index(level) >= self.level:
                self.say(wording.log_line(core, event, *facts))

        return observe

    # --- members

    def do_add_nodes(self, directive: Directive) -> None:
        voters, learners = (tuple(map(int, directive.values(name))) for name in ("voters", "learners"))
        index = int((directive.values("index") or ("0",))[0])
        content = "".join(directive.values("content")).strip('"').encode()

        def flag(name: str) -> bool:
            return directive.values(name) == ("true",)

        def number(name: str) -> int:
            return int((directive.values(name) or (str(UNLIMITED),))[0])

        config = Config(
            election_ticks=3,
            heartbeat_ticks=1,
            pre_vote=flag("prevote"),
            check_quorum=flag("checkquorum"),
            lease_reads=directive.values("read-only") == ("lease-based",),
            lease_ticks=2,
            forward_proposals=True,
            step_down_when_removed=flag("step-down-on-removal"),
            check_changes=not flag("disable-conf-change-validation"),
            applies_unwritten=not flag("async-storage-writes"),
            message_bytes=UNLIMITED,
            window_messages=number("inflight"),
            window_bytes=0,
            uncommitted_bytes=UNLIMITED,
            apply_bytes=number("max-committed-size-per-ready"),
        )
        term = int(index > 0)
        snapshot = Snapshot(index, term, Configuration(voters, (), learners), content)
        for _ in range(directive.numbers[0]):
            id = len(self.nodes) + 1
            store = Store(snapshot)
            observe = self.observer(id)
            log = RaftLog(
                store,
                index,
                term,
                applying_bytes=config.apply_bytes,
                applies_unwritten=config.applies_unwritten,
                observer=observe,
            )
            self._starting = core = RaftCore.__new__(RaftCore)
            core.__init__(id, config, log, snapshot.configuration, HardState(), lambda limit: 0, observe)
            self.nodes[id] = Node(core, store, not config.applies_unwritten)

    def do_campaign(self, directive: Directive) -> None:
        self.nodes[directive.numbers[0]].core.campaign()

    def do_propose(self, directive: Directive) -> None:
        member, text = (name for name, _ in directive.arguments)
        self.nodes[int(member)].core.propose((Entry(0, 0, EntryKind.COMMAND, text.encode()),))

    def do_propose_conf_change(self, directive: Directive) -> None:
        is_old = directive.values("v1") == ("true",)
        transition = Transition[(directive.values("transition") or ("auto",))[0].upper()]
        change = Change(member_steps(directive.input), transition, wording.OLD_CHANGE if is_old else b"")
        core = self.nodes[directive.numbers[0]].core
        core.propose((Entry(0, 0, EntryKind.MEMBERSHIP, change.encode()),))

    def do_transfer_leadership(self, directive: Directive) -> None:
        (sender,), (candidate,) = directive.values("from"), directive.values("to")
        self.nodes[int(sender)].core.transfer(int(candidate))

    def do_forget_leader(self, directive: Directive) -> None:
        self.nodes[directive.numbers[0]].core.forget_leader()

    def do_report_unreachable(self, directive: Directive) -> None:
        member, other = directive.numbers
        self.nodes[member].core.unreachable(other)

    def do_tick_election(self, directive: Directive) -> None:
        core = self.nodes[directive.numbers[0]].core
        for _ in range(core.config.election_ticks):
            core.tick()

    def do_tick_heartbeat(self, directive: Directive) -> None:
        core = self.nodes[directive.numbers[0]].core
        for _ in range(core.config.heartbeat_ticks):
            core.tick()

    def do_set_randomized_election_timeout(self, directive: Directive) -> None:
        (ticks,) = directive.values("timeout")
        self.nodes[directive.numbers[0]].core.election_timeout = int(ticks)

    def do_compact(self, directive: Directive) -> None:
        member, index = directive.numbers
        self.nodes[member].core.log.compact(index)
        self.nodes[member].store.compact(index)
        self.do_raft_log(directive)

    def do_send_snapshot(self, directive: Directive) -> None:
        member, other = directive.numbers
        core, store = self.nodes[member].core, self.nodes[member].store
        message = InstallSnapshot(member, other, core.term, store.snapshot())
        self.messages.append(message)
        self.say(*wording.message(message))

    # --- inspection

    def do_log_level(self, directive: Directive) -> None:
        self.level = wording.LEVELS.index(directive.arguments[0][0].upper())

    def do_raft_log(self, directive: Directive) -> None:
        store = self.nodes[directive.numbers[0]].store
        if store.held:
            self.say(*wording.entries(store.held))
        else:
            self.say(f"log is empty: first index={store.base + 1}, last index={store.base}")

    def do_raft_state(self, directive: Directive) -> None:
        for id, node in self.nodes.items():
            core = node.core
            voter = "Voter" if core.configuration.is_voter(id) else "Non-Voter"
            self.say(f"{id}: {wording.role(core.role)} ({voter}) Term:{core.term} Lead:{core.leader}")

    def do_status(self, directive: Directive) -> None:
        core = self.nodes[directive.numbers[0]].core
        for member, progress in sorted(core.progress.items()):
            self.say(f"{member}: {wording.progress(progress, is_learner=member in core.configuration.learners)}")

    # --- Ready processing

    def _each(self, directive: Directive, title: str, work: str) -> None:
        members = directive.numbers
        for member in members:
            if len(members) > 1:
                with self.under(f"> {member} {title}"):
                    getattr(self, work)(member)
            else:
                getattr(self, work)(member)

    def do_process_ready(self, directive: Directive) -> None:
        self._each(directive, "handling Ready", "process_ready")

    def process_ready(self, id: int) -> None:
        node = self.nodes[id]
        core = node.core
        ready = core.ready()
        write = ready.write
        replies = write.replies if write is not None else ()
        messages: list[Message | Done] = list(ready.messages)
        if not node.is_threaded:
            messages += [reply for reply in replies if reply.to != id]
        self._tell_ready(id, ready, messages, node.is_threaded)
        self.messages += messages
        if node.is_threaded:
            if write is not None:
                node.writes.append(write)
            if ready.committed:
                node.applies.append(ready.committed)
            return
        if write is not None:
            node.store.write(write)
            if write.snapshot is not None:
                node.store.states.append(write.snapshot)
        self._apply(node, ready.committed)
        for reply in replies:
            if reply.to == id:
                core.step(reply)
        if write is not None:
            core.written(write)
        if ready.committed:
            core.applied(ready.committed)

    def _tell_ready(self, id: int, ready: Ready, messages: list[Message | Done], is_threaded: bool) -> None:
        lines: list[str] = []
        write = ready.write
        if ready.role is not None:
            lines.append(f"Lead:{ready.leader} State:{wording.role(ready.role)}")
        if write is not None and write.hard_state is not None:
            lines.append(f"HardState {wording.hard_state(write.hard_state)}")
        if ready.reads:
            told = " ".join(f"{{{read.index} {list(read.context)}}}".replace(",", "") for read in ready.reads)
            lines.append(f"ReadStates [{told}]")
        if write is not None and write.entries:
            lines += ["Entries:", *wording.entries(write.entries)]
        if write is not None and write.snapshot is not None:
            lines.append(f"Snapshot {wording.snapshot(write.snapshot)}")
        if ready.committed:
            lines += ["CommittedEntries:", *wording.entries(ready.committed)]
        said = [line for message in messages for line in lines_of(message)]
        if is_threaded:
            if write is not None:
                said += with_responses(
                    wording.write(id, write), [line for m in answers(id, write) for line in lines_of(m)]
                )
            if ready.committed:
                apply = wording.envelope(f"{id}->ApplyThread", "MsgStorageApply", held=ready.committed)
                said += with_responses(apply, Done(id, ready.committed).lines())
        if said:
            lines += ["Messages:", *said]
        if lines:
            self.say(f"Ready MustSync={str(ready.must_sync).lower()}:", *lines)
        else:
            self.say("<empty Ready>")

    def _apply(self, node: Node, entries: Sequence[Entry]) -> None:
        for entry in entries:
            last = node.store.states[-1]
            configuration, data = last.configuration, entry.payload
            if entry.kind is EntryKind.MEMBERSHIP:
                configuration, data = node.core.change(Change.decode(entry.payload)), b""
            node.store.states.append(Snapshot(entry.index, entry.term, configuration, last.data + data))

    # --- the threads

    def do_process_append_thread(self, directive: Directive) -> None:
        self._each(directive, "processing append thread", "process_append")

    def process_append(self, id: int) -> None:
        node = self.nodes[id]
        if not node.writes:
            self.say("no append work to perform")
            return
        write = node.writes.pop(0)
        node.store.write(write)
        if write.snapshot is not None:
            node.store.states.append(write.snapshot)
        replies = answers(id, write)
        self.say(
            "Processing:", *wording.write(id, write), "Responses:", *(line for m in replies for line in lines_of(m))
        )
        self.messages += replies

    def do_process_apply_thread(self, directive: Directive) -> None:
        self._each(directive, "processing apply thread", "process_apply")

    def process_apply(self, id: int) -> None:
        node = self.nodes[id]
        if not node.applies:
            self.say("no apply work to perform")
            return
        entries = node.applies.pop(0)
        self.say("Processing:", *wording.envelope(f"{id}->ApplyThread", "MsgStorageApply", held=entries))
        self._apply(node, entries)
        done = Done(id, entries)
        self.say("Responses:", *done.lines())
        self.messages.append(done)

    # --- messages

    def do_deliver_msgs(self, directive: Directive) -> None:
        kind = (directive.values("type") or ("",))[0]
        count = sum([self.deliver(member, kind) for member in directive.numbers])
        count += sum([self.deliver(int(member), kind, drop=True) for member in directive.values("drop")])
        if not count:
            self.say("no messages")

    def deliver(self, id: int, kind: str = "", *, drop: bool = False) -> int:
        taken = [m for m in self.messages if m.to == id and not (drop and is_local(m)) and kind in ("", name_of(m))]
        self.messages = [m for m in self.messages if not any(m is other for other in taken)]
        for message in taken:
            lines = lines_of(message)
            if drop:
                self.say(f"dropped: {lines[0]}", *lines[1:])
                continue
            self.say(*lines)
            try:
                self._step(self.nodes[id].core, message)
            except PeerNotFound:
                self.say("raft: cannot step as peer not found")
            except ConsensusError:
                self.say(DROPPED)
        return len(taken)

    def _step(self, core: RaftCore, message: Message | Done) -> None:
        if not isinstance(message, Done):
            core.check_sender(message)  # etcd also checks the replies that a storage thread sends to its own member
            core.step(message)
        elif isinstance(message.work, Write):
            core.written(message.work)
        else:
            core.applied(message.work)

    def do_stabilize(self, directive: Directive) -> None:
        level = self.level
        for name in directive.values("log-level"):
            self.level = wording.LEVELS.index(name.upper())
        members = directive.numbers or list(self.nodes)
        while self._settle(members):
            pass
        if self._is_quiet:
            self._output.clear()
        self.level = level

    def _settle(self, members: list[int]) -> bool:
        """Run one round of processing; return whether anything happened."""
        busy = False
        for id in members:
            if self.nodes[id].core.is_ready:
                with self.under(f"> {id} handling Ready"):
                    self.process_ready(id)
                busy = True
        for id in members:
            if any(message.to == id for message in self.messages):
                with self.under(f"> {id} receiving messages"):
                    self.deliver(id)
                busy = True
        for name, thread in (("writes", "append"), ("applies", "apply")):
            for id in members:
                if getattr(self.nodes[id], name):
                    with self.under(f"> {id} processing {thread} thread"):
                        while getattr(self.nodes[id], name):
                            getattr(self, f"process_{thread}")(id)
                    busy = True
        return busy


def answers(id: int, write: Write) -> list[Message | Done]:
    """Return the responses to an asynchronous write: its replies, then a completion notice if needed."""
    done = [Done(id, write)] if write.last is not None or write.snapshot is not None else []
    return [*write.replies, *done]


def lines_of(message: Message | Done) -> list[str]:
    return message.lines() if isinstance(message, Done) else wording.message(message)


def name_of(message: Message | Done) -> str:
    return lines_of(message)[0].split()[1]


def is_local(message: Message | Done) -> bool:
    return isinstance(message, Done) or message.sender == message.to != NOBODY


def with_responses(lines: list[str], responses: list[str]) -> list[str]:
    """Format a message to a storage thread together with its responses."""
    if not responses:
        return lines
    return [*lines[:-1], lines[-1] + " Responses:[", *("  " + line for line in responses), "]"]


def member_steps(text: str) -> tuple[MemberStep, ...]:
    """Parse steps such as ``v1 l2 r3``: add a voter, add a learner, remove a member."""
    kinds = {"v": Operation.ADD_VOTER, "l": Operation.ADD_LEARNER, "r": Operation.REMOVE, "u": Operation.UPDATE}
    return tuple(MemberStep(kinds[word[0]], int(word[1:])) for word in text.split())
