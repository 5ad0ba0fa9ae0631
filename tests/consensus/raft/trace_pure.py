"""Run the traces that test pure functions: quorums and membership changes."""

from __future__ import annotations

from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Change, Configuration, Refusal, Transition
from memoradb.consensus.raft.proposal import configure
from memoradb.consensus.raft.quorum import EVERYTHING, joint_outcome, jointly_agreed
from memoradb.consensus.raft.ready import HardState
from memoradb.core.errors import MembershipRefused
from tests.consensus.raft import trace_wording as wording
from tests.consensus.raft.trace_cluster import member_steps
from tests.consensus.raft.trace_files import Directive


class MembershipTrace:
    """Applies a series of membership changes, growing the log by one entry for each."""

    def __init__(self) -> None:
        log = RaftLog(None)  # pyright: ignore[reportArgumentType]
        self._core = RaftCore(99, Config(), log, Configuration(), HardState(), lambda limit: 0)

    def run(self, directive: Directive) -> str:
        core = self._core
        steps = member_steps(directive.input)
        try:
            if directive.command == "simple":
                configure(core, core.configuration.changed(steps), steps)
            elif directive.command == "enter-joint":
                leaves = directive.values("autoleave") == ("true",)
                core.change(Change(steps, Transition.IMPLICIT if leaves else Transition.EXPLICIT))
            else:
                core.change(Change())
        except MembershipRefused as error:
            return wording.REFUSALS[Refusal[error.reason]]
        finally:
            core.log.last_index += 1
        learners = core.configuration.learners
        members = [
            f"{member}: {wording.progress(progress, is_learner=member in learners)}"
            for member, progress in sorted(core.progress.items())
        ]
        return "\n".join([wording.configuration(core.configuration), *members])


def quorum_output(directive: Directive) -> str:
    """Return the output of a command in a quorum trace."""
    voters = tuple(map(int, directive.values("cfg")))
    joint = directive.values("cfgj")
    outgoing = () if joint == ("zero",) else tuple(map(int, joint))
    everybody = list(dict.fromkeys((*voters, *outgoing)))
    if directive.command == "vote":
        votes = dict(zip(everybody, directive.values("votes"), strict=True))
        result = joint_outcome(voters, outgoing, {v: vote == "y" for v, vote in votes.items() if vote != "_"})
        return f"Vote{result.value.title()}"
    given = dict(zip(everybody, directive.values("idx"), strict=True))
    indexes = {voter: int(index) for voter, index in given.items() if index != "_"}
    index = jointly_agreed(voters, outgoing, indexes)
    if index == EVERYTHING:
        return "<empty majority quorum>∞"
    return "\n".join([*_bars(sorted(everybody), indexes), str(index)])


def _bars(voters: list[int], indexes: dict[int, int]) -> list[str]:
    """Draw a bar for each voter, showing how many voters have a lower index."""
    width = len(voters)
    lines = [" " * width + "    idx"]
    for voter in voters:
        index = indexes.get(voter, 0)
        behind = sum(indexes.get(other, 0) < index for other in voters)
        bar = "x" * behind + ">" + " " * (width - behind) if voter in indexes else "?" + " " * width
        lines.append(f"{bar} {index:5d}    (id={voter:x})")
    return lines
