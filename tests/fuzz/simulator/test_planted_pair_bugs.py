"""The simulator notices when a rule between voter and engine is broken.

Each bug names the faults that expose it, because a search over all scenarios with storage would be slow. Where voter
and engine both guard a rule, the bug removes both guards.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import Any, Final

import pytest
from msgspec.structs import replace

from memoradb.cluster import engine_messages
from memoradb.cluster.log_mirror import LogMirror
from memoradb.cluster.management.leader import Leader
from memoradb.cluster.replica import Replica
from memoradb.cluster.roster import Roster
from memoradb.cluster.voter import Voter
from memoradb.cluster.voting.feed import Feed
from memoradb.cluster.voting.queued_log import QueuedLog
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.membership import Operation
from memoradb.consensus.raft.messages import FORMAT
from memoradb.core.errors import ProposalDropped
from memoradb.fuzz.simulator.campaign import run
from memoradb.fuzz.simulator.faults import Fault
from memoradb.fuzz.simulator.scenario import Scenario
from memoradb.fuzz.simulator.schedule import MILLISECOND, SECOND
from memoradb.storage.following import LogFollower
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.store.requests import RequestTable

Plant = Callable[[type, str, Callable[..., Any]], None]
"""Replaces a method or a property by a function that receives the right one as its first argument."""
Bug = Callable[[Plant], None]

SEEDS: Final = 200
BUGS: Final[dict[str, tuple[Bug, Callable[[int], Scenario]]]] = {}


def exposed_by(*kinds: str, first: int = 0, level: float = 0.0, **settings: Any) -> Callable[[Bug], None]:
    """Register a bug. ``first`` is a seed that is known to find it, and ``settings`` are those of ``Scenario``."""

    def scenario(attempt: int) -> Scenario:
        choice = random.Random(first + attempt)
        faults = tuple(
            Fault(
                kind,
                choice.randrange(SECOND // 3, SECOND),
                choice.randrange(SECOND // 2),
                (choice.randint(1, settings.get("size", 3)),),
                level or choice.uniform(0, 0.9),
            )
            for kind in kinds
        )
        usual = Scenario(first + attempt, storage=True, length=3 * SECOND // 2, pause_us=50 * MILLISECOND)
        return replace(usual, faults=faults, **settings)

    return lambda bug: BUGS.update({bug.__name__.replace("_", " "): (bug, scenario)})


@pytest.fixture
def plant(monkeypatch: pytest.MonkeyPatch) -> Plant:
    def plant(target: type, name: str, wrong: Callable[..., Any]) -> None:
        right = getattr(target, name)
        if isinstance(right, property):
            monkeypatch.setattr(target, name, property(lambda self: wrong(right.fget, self)))
        else:
            monkeypatch.setattr(target, name, lambda *arguments, **named: wrong(right, *arguments, **named))

    return plant


# --- sessions


@exposed_by("slow link", "killed engine", "killed engine", first=1)
def an_engine_obeys_what_was_said_to_its_predecessor(plant: Plant) -> None:
    plant(Replica, "connect", lambda right, self, session: (right(self, session), setattr(self, "_is_welcome", True)))


@exposed_by("killed engine")
def the_voter_counts_from_its_own_position(plant: Plant) -> None:
    plant(
        Feed, "__init__", lambda right, self, core, say, session, _: right(self, core, say, session, core.log.applied)
    )


# --- grants


@exposed_by(*["slow link", "mistake", "mistake"] * 5, level=0.2, size=2, config=Config(check_quorum=False), first=1)
def a_proposal_of_an_ended_grant_is_appended(plant: Plant) -> None:
    plant(Voter, "_fits", lambda right, self, word: True)


@exposed_by("slow disk", "killed voter", "comparison", "comparison")
def an_engine_writes_before_it_has_the_whole_log(plant: Plant) -> None:
    plant(Voter, "_may_grant", lambda right, self, feed: self.leads)
    plant(Voter, "_fits", lambda right, self, word: self._grant is not None and word.grant == self._grant.grant)


@exposed_by("comparison")
def the_voter_appends_without_taking_the_grant_back(plant: Plant) -> None:
    def steer(right: Any, self: Voter) -> None:
        grant, self._grant = self._grant, None
        right(self)
        self._grant = grant

    plant(Voter, "_steer", steer)
    plant(Voter, "_fits", lambda right, self, word: self._grant is not None and word.grant == self._grant.grant)


# --- changes that are applied but not committed


@exposed_by()
def a_write_is_acknowledged_when_it_is_proposed(plant: Plant) -> None:
    plant(Replica, "outcome", lambda right, self, position: right(self, 0))


@exposed_by()
def readers_see_a_change_before_its_commit(plant: Plant) -> None:
    plant(
        Replica,
        "outcome",
        lambda right, self, position: self.engine.pipeline.publish(position) or right(self, position),
    )


@exposed_by("exile", "killed voter", first=3)
def an_entry_of_another_leader_passes_for_the_own(plant: Plant) -> None:
    plant(Replica, "_own", lambda right, self, entries: sum(e.index <= self._log.tail.index for e in entries))


@exposed_by("exile", "killed voter", first=3)
def an_overwritten_change_stays_in_the_graph(plant: Plant) -> None:
    plant(Replica, "_rebuild", lambda right, self: self._give_up(ProposalDropped, ""))


@exposed_by("slow disk", "delay", "killed voter", first=5)
def changes_count_as_dropped_when_the_voter_dies(plant: Plant) -> None:
    plant(Replica, "disconnect", lambda right, self: (right(self), self._is_ahead and self._rebuild()))


# --- retries


@exposed_by()
def a_retry_is_not_looked_up(plant: Plant) -> None:
    plant(RequestTable, "find", lambda right, *_: None)


@exposed_by("killed engine", "killed engine", size=1, compact=1, clients=12, pause_us=200 * MILLISECOND, first=6)
def checkpoints_lack_the_request_table(plant: Plant) -> None:
    plant(RequestTable, "dump", lambda right, self: [])


# --- reads


@exposed_by("slow link", "slow link", level=0.3, first=10)
def a_read_shares_an_earlier_question(plant: Plant) -> None:
    def read_at(right: Any, self: Replica, word: engine_messages.ReadAt) -> None:
        self._asked, self._unasked = self._asked + self._unasked, []
        right(self, word)

    plant(Replica, "_read_at", read_at)


@exposed_by("slow link", "slow link", level=0.3)
def a_read_does_not_wait_for_the_engine(plant: Plant) -> None:
    plant(Replica, "_read_at", lambda right, self, word: right(self, replace(word, index=0)))


@exposed_by("slow link")
def staleness_counts_from_the_answer(plant: Plant) -> None:
    plant(Replica, "_freshen", lambda right, self, _, read: right(self, self._clock.monotonic_ns(), read))


# --- who leads


@exposed_by("killed engine", "partition", "partition", level=1.0, first=1)
def a_voter_stands_although_its_engine_is_behind(plant: Plant) -> None:
    plant(Voter, "_reluctance", lambda right, self: 0)


@exposed_by("stalled engine", level=1.0, clients=1, pause_us=SECOND, first=15)
def a_stuck_engine_keeps_its_leadership(plant: Plant) -> None:
    plant(Feed, "is_silent", lambda right, self: False)


# --- disks and checkpoints


@exposed_by("coup")
def the_log_is_not_synced(plant: Plant) -> None:
    plant(LogWriter, "sync", lambda right, self: None if self.group().term else right(self))


@exposed_by("full disk", "full disk", "coup", padding=100_000, first=9)
def records_that_did_not_fit_count_as_written(plant: Plant) -> None:
    plant(QueuedLog, "_not_written", lambda right, self, _: self._written(self.appended))


@exposed_by("partition", "partition", compact=1, first=1)
def an_engine_does_not_load_an_installed_checkpoint(plant: Plant) -> None:
    plant(
        LogFollower, "replace_store", lambda right, self, store, checkpointed=None: checkpointed or right(self, store)
    )


@exposed_by("partition", "partition", compact=5, pause_us=20 * MILLISECOND, first=1)
def an_engine_collects_files_while_its_voter_receives_them(plant: Plant) -> None:
    def hear(right: Any, self: Replica, word: engine_messages.Word) -> None:
        right(self, word)
        self._log.takes_checkpoints |= isinstance(word, engine_messages.Freeze)

    plant(Replica, "_hear", hear)


@exposed_by("partition", "partition", compact=1, first=1)
def an_engine_computes_another_audit_chain_than_its_voter(plant: Plant) -> None:
    plant(LogMirror, "add", lambda right, self, entry: right(self, replace(entry, time_us=0)))


# --- management


@exposed_by("command", level=0.8, managed=True, older=1)
def an_upgrade_is_finalised_before_all_members_have_it(plant: Plant) -> None:
    plant(Leader, "_finalize", lambda _, self: self._propose(Operation.UPDATE, 1, replace(self.roster, format=FORMAT)))


@exposed_by("lost disk", managed=True, first=1)
def a_repeated_join_gets_another_number(plant: Plant) -> None:
    plant(Leader, "_join", lambda right, self, command: right(self, replace(command, ticket="")))


@exposed_by("members", managed=True)
def a_removed_member_stays_in_the_roster(plant: Plant) -> None:
    plant(Roster, "without", lambda right, self, number: self)


@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_found(name: str, plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    bug, scenario = BUGS[name]
    bug(plant)
    for case in map(scenario, range(SEEDS)):
        if error := run(case)[1]:
            break
    else:
        pytest.fail(f"not found by {SEEDS} seeds")
    print(f"{name}: seed {case.seed}: {error}")
    assert not error.startswith(("AttributeError", "NameError", "TypeError")), "the planted code itself is broken"
    monkeypatch.undo()
    assert run(case)[1] is None
