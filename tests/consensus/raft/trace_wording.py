"""Format our core's state, messages and events the way etcd's Raft traces do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.membership import Change, Configuration, Operation, Refusal, Transition
from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Entry,
    EntryKind,
    Heartbeat,
    HeartbeatReply,
    InstallSnapshot,
    Message,
    Proposal,
    ReadReply,
    ReadRequest,
    RequestVote,
    Snapshot,
    TimeoutNow,
    TransferRequest,
    VoteReply,
)
from memoradb.consensus.raft.progress import Flow, Progress
from memoradb.consensus.raft.ready import HardState, Role, Write

LEVELS: Final = ("DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE")

OLD_CHANGE: Final = b"v1"
"""Context that marks a change in etcd's older format, which differs only in its printed name."""

_STATES: Final = {
    Role.FOLLOWER: "StateFollower",
    Role.PRE_CANDIDATE: "StatePreCandidate",
    Role.CANDIDATE: "StateCandidate",
    Role.LEADER: "StateLeader",
}
_FLOWS: Final = {Flow.PROBE: "StateProbe", Flow.REPLICATE: "StateReplicate", Flow.SNAPSHOT: "StateSnapshot"}
_STEPS: Final = {
    Operation.ADD_VOTER: ("v", "ConfChangeAddNode"),
    Operation.ADD_LEARNER: ("l", "ConfChangeAddLearnerNode"),
    Operation.REMOVE: ("r", "ConfChangeRemoveNode"),
    Operation.UPDATE: ("u", "ConfChangeUpdateNode"),
}
_TRANSITIONS: Final = {
    Transition.AUTO: "ConfChangeTransitionAuto",
    Transition.IMPLICIT: "ConfChangeTransitionJointImplicit",
    Transition.EXPLICIT: "ConfChangeTransitionJointExplicit",
}
REFUSALS: Final = {
    Refusal.IN_JOINT: "can't apply simple config change in joint config",
    Refusal.NOT_JOINT: "can't leave a non-joint config",
    Refusal.JOINT_ALREADY: "config is already joint",
    Refusal.NO_VOTER_BEFORE: "can't make a zero-voter config joint",
    Refusal.NO_VOTER_LEFT: "removed all voters",
    Refusal.SEVERAL_VOTERS: "more than one voter changed without entering joint config",
}
"""etcd's error text for each refusal raised while a change is applied."""


def role(value: Role) -> str:
    return _STATES[value]


def configuration(found: Configuration) -> str:
    text = f"voters={_set(found.voters)}"
    if found.outgoing:
        text += f"&&{_set(found.outgoing)}"
    if found.learners:
        text += f" learners={_set(found.learners)}"
    if found.next_learners:
        text += f" learners_next={_set(found.next_learners)}"
    return text + " autoleave" * found.auto_leave


def _set(members: Sequence[int]) -> str:
    return f"({' '.join(map(str, members))})"


def progress(found: Progress, *, is_learner: bool = False) -> str:
    text = f"{_FLOWS[found.flow]} match={found.match_index} next={found.next_index}"
    text += " learner" * is_learner + " paused" * found.is_blocked
    if found.pending_snapshot:
        text += f" pendingSnap={found.pending_snapshot}"
    text += " inactive" * (not found.is_active)
    if found.in_flight:
        text += f" inflight={found.in_flight}" + "[full]" * found.is_full
    return text


# --- entries and messages


def steps(change: Change) -> str:
    return " ".join(f"{_STEPS[step.operation][0]}{step.member}" for step in change.steps)


def entry(found: Entry) -> str:
    if found.kind is EntryKind.MEMBERSHIP:
        change = Change.decode(found.payload)
        name = "EntryConfChange" if change.context == OLD_CHANGE else "EntryConfChangeV2"
        content = steps(change)
    else:
        name = "EntryNormal"
        content = '"' + found.payload.decode().replace('"', '\\"') + '"'
    return f"{found.term}/{found.index} {name} {content}".rstrip(" ")


def entries(found: Sequence[Entry]) -> list[str]:
    return [entry(one) for one in found]


def hard_state(found: HardState) -> str:
    return f"Term:{found.term}" + f" Vote:{found.voted_for}" * bool(found.voted_for) + f" Commit:{found.committed}"


def snapshot(found: Snapshot) -> str:
    members = found.configuration
    lists = (
        ("Voters", members.voters),
        ("VotersOutgoing", members.outgoing),
        ("Learners", members.learners),
        ("LearnersNext", members.next_learners),
    )
    text = " ".join(f"{name}:[{' '.join(map(str, ids))}]" for name, ids in lists)
    return f"Index:{found.index} Term:{found.term} ConfState:{text} AutoLeave:{str(members.auto_leave).lower()}"


def kind(found: Message) -> str:
    """Return etcd's name for the message's type."""
    match found:
        case RequestVote(is_pre_vote=poll):
            return "MsgPreVote" if poll else "MsgVote"
        case VoteReply(is_pre_vote=poll):
            return "MsgPreVoteResp" if poll else "MsgVoteResp"
        case _:
            return _NAMES[type(found)]


_NAMES: Final[dict[type, str]] = {
    AppendEntries: "MsgApp",
    AppendReply: "MsgAppResp",
    Heartbeat: "MsgHeartbeat",
    HeartbeatReply: "MsgHeartbeatResp",
    InstallSnapshot: "MsgSnap",
    TimeoutNow: "MsgTimeoutNow",
    Proposal: "MsgProp",
    ReadRequest: "MsgReadIndex",
    ReadReply: "MsgReadIndexResp",
    TransferRequest: "MsgTransferLeader",
}


def message(found: Message) -> list[str]:
    """Format a Raft message as trace lines."""
    term, index, log_term, commit, rejected, hint = found.term, 0, 0, 0, False, 0
    held: Sequence[Entry] = ()
    more: list[str] = []
    match found:
        case RequestVote():
            index, log_term = found.last_index, found.last_term
        case VoteReply():
            rejected = not found.granted
        case AppendEntries():
            index, log_term, commit = found.previous_index, found.previous_term, found.commit_index
            held = found.entries
        case AppendReply():
            index, rejected, hint, log_term = found.index, found.rejected, found.hint_index, found.hint_term
        case Heartbeat():
            commit = found.commit_index
        case InstallSnapshot():
            more = [f"  Snapshot: {snapshot(found.snapshot)}"]
        case Proposal():
            held = found.entries
        case ReadReply():
            index = found.index
        case _:
            pass
    sender = found.candidate if isinstance(found, TransferRequest) else found.sender
    return envelope(f"{sender}->{found.to}", kind(found), term, log_term, index, rejected, hint, commit, 0, held) + more


def envelope(
    way: str,
    name: str,
    term: int = 0,
    log_term: int = 0,
    index: int = 0,
    rejected: bool = False,
    hint: int = 0,
    commit: int = 0,
    vote: int = 0,
    held: Sequence[Entry] = (),
) -> list[str]:
    """Format the fields of any message as trace lines."""
    text = f"{way} {name} Term:{term} Log:{log_term}/{index}"
    text += f" Rejected (Hint: {hint})" * rejected + f" Commit:{commit}" * bool(commit) + f" Vote:{vote}" * bool(vote)
    if len(held) == 1:
        return [f"{text} Entries:[{entry(held[0])}]"]
    if held:
        return [f"{text} Entries:[", *(f"  {line}" for line in entries(held)), "]"]
    return [text]


def write(member: int, found: Write) -> list[str]:
    """Format a write as a message to the append thread."""
    state = found.hard_state or HardState()
    lines = envelope(
        f"{member}->AppendThread",
        "MsgStorageAppend",
        state.term,
        commit=state.committed,
        vote=state.voted_for,
        held=found.entries,
    )
    if found.snapshot is not None:
        lines.append(f"  Snapshot: {snapshot(found.snapshot)}")
    return lines


# --- events


def log_line(core: RaftCore, event: Event, *facts: object) -> str:
    """Format an event as a log line, prefixed with its level."""
    level, template = _LINES[event]
    log = core.log
    known: dict[str, object] = {
        "id": core.id,
        "term": core.term,
        "leader": core.leader,
        "vote": core.voted_for,
        "last": log.last_index,
        "logterm": log.last_term,
        "first": log.first_index,
        "committed": log.committed,
        "applied": log.applied,
        "config": configuration(core.configuration),
        "state": role(core.role),
        "remaining": core.config.election_ticks - core.election_elapsed,
        "a": facts[0] if facts else "",
        "b": facts[1] if len(facts) > 1 else "",
        "c": facts[2] if len(facts) > 2 else "",
    }
    for name, fact in zip("abc", facts, strict=False):
        match fact:
            case Progress():
                known[name] = progress(fact)
            case Snapshot():
                known |= {"s_index": fact.index, "s_term": fact.term, name: snapshot(fact).partition("ConfState:")[2]}
            case RequestVote():
                known |= {"m": kind(fact), "from": fact.sender, "to": fact.to}
                known |= {"m_term": fact.term, "m_index": fact.last_index, "m_logterm": fact.last_term}
            case VoteReply():
                known |= {"m": kind(fact), "from": fact.sender, "granted": "" if fact.granted else " rejection"}
                known["m_term"] = fact.term
            case AppendEntries():
                known |= {"m": kind(fact), "from": fact.sender, "m_term": fact.term}
                known |= {"m_index": fact.previous_index, "m_logterm": fact.previous_term}
                known["own"] = log.term(fact.previous_index) or 0
            case AppendReply():
                known |= {"m": kind(fact), "from": fact.sender, "m_term": fact.term, "m_index": fact.index}
                known |= {"hint": fact.hint_index, "hint_term": fact.hint_term}
            case Change():
                known[name] = _changes(fact)
            case Refusal():
                known[name] = _refusal(core, fact)
            case _ if type(fact) in _NAMES:
                known |= {"m": kind(fact), "from": fact.sender, "m_term": fact.term}  # pyright: ignore
    if event is Event.STARTED:
        known["peers"] = ",".join(map(str, core.configuration.members))
    if event is Event.WRITE_UNKNOWN:
        is_snapshot = log.snapshot is not None and log.snapshot.index == known["a"]
        known["why"] = "matched unstable snapshot" if is_snapshot else "missing from unstable log"
    if event is Event.SNAPSHOT_BEGUN:
        known["log"] = (
            f"committed={log.committed}, applied={log.applied}, applying={log.applying}, "
            f"unstable.offset={log.durable + 1}, unstable.offsetInProgress={log.writing + 1}, "
            f"len(unstable.Entries)={log.last_index - log.durable}"
        )
    return f"{level} {template.format_map(known)}"


def _changes(change: Change) -> str:
    named = (f" changes:{{type:{_STEPS[step.operation][1]} node_id:{step.member}}}" for step in change.steps)
    return f"transition:{_TRANSITIONS[change.transition]}{''.join(named)}"


def _refusal(core: RaftCore, refusal: Refusal) -> str:
    match refusal:
        case Refusal.UNAPPLIED:
            return f"possible unapplied conf change at index {core.pending_change} (applied to {core.log.applied})"
        case Refusal.IN_JOINT:
            return "must transition out of joint config first"
        case _:
            return "not in joint state; refusing empty conf change"


_VOTER: Final = "{id} [logterm: {logterm}, index: {last}, vote: {vote}]"
_ASKED: Final = "{from} [logterm: {m_logterm}, index: {m_index}] at term {term}"
_LINES: Final = {
    Event.FOLLOWS: ("INFO", "{id} became follower at term {term}"),
    Event.IS_PRE_CANDIDATE: ("INFO", "{id} became pre-candidate at term {term}"),
    Event.IS_CANDIDATE: ("INFO", "{id} became candidate at term {term}"),
    Event.LEADS: ("INFO", "{id} became leader at term {term}"),
    Event.CAMPAIGNS: ("INFO", "{id} is starting a new election at term {term}"),
    Event.LEADS_ALREADY: ("DEBUG", "{id} ignoring MsgHup because already leader"),
    Event.CANNOT_LEAD: ("WARN", "{id} is unpromotable and can not campaign"),
    Event.CANNOT_CAMPAIGN_YET: (
        "WARN",
        "{id} cannot campaign at term {term} since there are still pending configuration changes to apply",
    ),
    Event.ASKS_FOR_VOTE: ("INFO", "{id} [logterm: {logterm}, index: {last}] sent {m} request to {to} at term {term}"),
    Event.VOTE_CAME: ("INFO", "{id} received {m}{granted} from {from} at term {term}"),
    Event.VOTES_COUNTED: ("INFO", "{id} has received {a} {m} votes and {b} vote rejections"),
    Event.VOTES_FOR: ("INFO", f"{_VOTER} cast {{m}} for {_ASKED}"),
    Event.VOTES_AGAINST: ("INFO", f"{_VOTER} rejected {{m}} from {_ASKED}"),
    Event.KEEPS_LEADER: (
        "INFO",
        f"{_VOTER} ignored {{m}} from {_ASKED}: lease is not expired (remaining ticks: {{remaining}})",
    ),
    Event.LEADER_FORGOTTEN: ("INFO", "{id} forgetting leader {leader} at term {term}"),
    Event.LEADER_KEPT_FOR_LEASE: ("ERROR", "ignoring MsgForgetLeader due to ReadOnlyLeaseBased"),
    Event.STEPS_DOWN: ("WARN", "{id} stepped down to follower since quorum is not active"),
    Event.LATER_TERM: (
        "INFO",
        "{id} [term: {term}] received a {m} message with higher term from {from} [term: {m_term}]",
    ),
    Event.EARLIER_TERM: (
        "INFO",
        "{id} [term: {term}] ignored a {m} message with lower term from {from} [term: {m_term}]",
    ),
    Event.EARLIER_WRITE: (
        "INFO",
        "{id} [term: {term}] ignored entry appends from a MsgStorageAppendResp message with lower term [term: {a}]",
    ),
    Event.TRANSFER_BEGINS: ("INFO", "{id} [term {term}] starts to transfer leadership to {a}"),
    Event.TRANSFER_GOES_ON: (
        "INFO",
        "{id} [term {term}] transfer leadership to {a} is in progress, ignores request to same node {a}",
    ),
    Event.TRANSFER_ENDS: ("INFO", "{id} [term {term}] abort previous transferring leadership to {a}"),
    Event.TRANSFER_TO_LEARNER: ("DEBUG", "{id} is learner. Ignored transferring leadership"),
    Event.TRANSFER_TO_SELF: ("DEBUG", "{id} is already leader. Ignored transferring leadership to self"),
    Event.TRANSFER_DROPPED: ("INFO", "{id} no leader at term {term}; dropping leader transfer msg"),
    Event.TIMEOUT_SENT_AT_ONCE: (
        "INFO",
        "{id} sends MsgTimeoutNow to {a} immediately as {a} already has up-to-date log",
    ),
    Event.TIMEOUT_SENT: ("INFO", "{id} sent MsgTimeoutNow to {a} after received MsgAppResp"),
    Event.TIMEOUT_NOW: (
        "INFO",
        "{id} [term {term}] received MsgTimeoutNow from {a} and starts an election to get leadership.",
    ),
    Event.TIMEOUT_IGNORED: ("DEBUG", "{id} [term {term} state {state}] ignored MsgTimeoutNow from {a}"),
    Event.PROPOSAL_WITHOUT_LEADER: ("INFO", "{id} no leader at term {term}; dropping proposal"),
    Event.PROPOSAL_NOT_FORWARDED: (
        "INFO",
        "{id} not forwarding to leader {leader} at term {term}; dropping proposal",
    ),
    Event.PROPOSAL_DURING_TRANSFER: (
        "DEBUG",
        "{id} [term {term}] transfer leadership to {a} is in progress; dropping proposal",
    ),
    Event.PROPOSAL_TOO_MUCH: (
        "WARN",
        "{id} appending new entries to log would exceed uncommitted entry size limit; dropping proposal",
    ),
    Event.READ_WITHOUT_LEADER: ("INFO", "{id} no leader at term {term}; dropping index reading msg"),
    Event.APPEND_REJECTED: (
        "DEBUG",
        "{id} [logterm: {own}, index: {m_index}] rejected MsgApp [logterm: {m_logterm}, index: {m_index}] from {from}",
    ),
    Event.REJECTION_CAME: (
        "DEBUG",
        "{id} received MsgAppResp(rejected, hint: (index {hint}, term {hint_term})) from {from} for index {m_index}",
    ),
    Event.PROGRESS_LOWERED: ("DEBUG", "{id} decreased progress of {a} to [{b}]"),
    Event.UNKNOWN_MEMBER: ("DEBUG", "{id} no progress available for {a}"),
    Event.UNREACHABLE: ("DEBUG", "{id} failed to send message to {a} because it is unreachable [{b}]"),
    Event.CONFLICT: ("INFO", "found conflict at index {a} [existing term: {b}, conflicting term: {c}]"),
    Event.ENTRIES_REPLACED: ("INFO", "replace the unstable entries from index {a}"),
    Event.ENTRIES_CUT: ("INFO", "truncate the unstable entries before index {a}"),
    Event.WRITE_UNKNOWN: ("INFO", "entry at index {a} {why}; ignoring"),
    Event.WRITE_OUTDATED: (
        "INFO",
        "entry at (index,term)=({a},{b}) mismatched with entry at ({a},{c}) in unstable log; ignoring",
    ),
    Event.SNAPSHOT_FOR_ABSENT: ("DEBUG", "ignore sending snapshot to {a} since it is not recently active"),
    Event.SNAPSHOT_NOT_READY: (
        "DEBUG",
        "{id} failed to send snapshot to {a} because snapshot is temporarily unavailable",
    ),
    Event.SNAPSHOT_SENT: (
        "DEBUG",
        "{id} [firstindex: {first}, commit: {committed}] sent snapshot[index: {s_index}, term: {s_term}] to {b} [{c}]",
    ),
    Event.SNAPSHOT_AWAITED: ("DEBUG", "{id} paused sending replication messages to {a} [{b}]"),
    Event.SNAPSHOT_ARRIVED: (
        "DEBUG",
        "{id} recovered from needing snapshot, resumed sending replication messages to {a} [{b}]",
    ),
    Event.SNAPSHOT_REPORTED: ("DEBUG", "{id} snapshot succeeded, resumed sending replication messages to {a} [{b}]"),
    Event.SNAPSHOT_FAILED: ("DEBUG", "{id} snapshot failed, resumed sending replication messages to {a} [{b}]"),
    Event.SNAPSHOT_BEGUN: ("INFO", "log [{log}] starts to restore snapshot [index: {s_index}, term: {s_term}]"),
    Event.SNAPSHOT_RESTORED: (
        "INFO",
        "{id} [commit: {committed}, lastindex: {last}, lastterm: {logterm}] restored snapshot "
        "[index: {s_index}, term: {s_term}]",
    ),
    Event.SNAPSHOT_TAKEN: ("INFO", "{id} [commit: {committed}] restored snapshot [index: {s_index}, term: {s_term}]"),
    Event.SNAPSHOT_IGNORED: ("INFO", "{id} [commit: {committed}] ignored snapshot [index: {s_index}, term: {s_term}]"),
    Event.SNAPSHOT_KNOWN: (
        "INFO",
        "{id} [commit: {committed}, lastindex: {last}, lastterm: {logterm}] fast-forwarded commit to snapshot "
        "[index: {s_index}, term: {s_term}]",
    ),
    Event.CONFIGURED: ("INFO", "{id} switched to configuration {config}"),
    Event.STARTED: (
        "INFO",
        "newRaft {id} [peers: [{peers}], term: {term}, commit: {committed}, applied: {applied}, lastindex: {last}, "
        "lastterm: {logterm}]",
    ),
    Event.ENTRIES_LOST: ("WARN", "{id} was told that {a} has lost entries [{b}]"),
    Event.TRUSTED: ("INFO", "{id} has everything again"),
    Event.CHANGE_REFUSED: ("INFO", "{id} ignoring conf change {a} at config {config}: {b}"),
    Event.LEAVES_JOINT: ("INFO", "initiating automatic transition out of joint configuration {config}"),
    Event.CANNOT_LEAVE_JOINT: (
        "DEBUG",
        "not initiating automatic transition out of joint configuration {config}: raft proposal dropped",
    ),
}
