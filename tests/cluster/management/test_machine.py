"""Management on simulated members."""

from itertools import count
from random import Random

import pytest
from msgspec.structs import replace

from memoradb.cluster import engine_messages
from memoradb.cluster.founding import found
from memoradb.cluster.management.machine import COMMAND_TICKS, REPORT_TICKS, SILENCE_TICKS
from memoradb.cluster.management.messages import Command, Outcome
from memoradb.cluster.management.status import Condition, Status
from memoradb.cluster.roster import Contact, Listing, Membership, Roster
from memoradb.consensus.codec import Note
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import FORMAT, OLDEST_FORMAT
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.superblock import read_superblock, write_superblock
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import Seat, write_identity
from memoradb.storage.opening.salvage import salvage
from tests.cluster.replicas import GRAPH, PATH, Replicas, values

IDS = count()


class Managed(Replicas):
    """Three members, by default in the format of the last release, of which the first leads."""

    def __init__(self, format: int = OLDEST_FORMAT) -> None:
        super().__init__(0)
        roster = Roster(dict.fromkeys((1, 2, 3), Listing()), 4, format)
        for id in roster.members:
            self.disks[id] = MemoryVfs(id)
            found(self.disks[id], PATH, GRAPH, Membership(Configuration((1, 2, 3)), roster))
            self.start(id)
        self.elect(1)
        self.wait(1)

    def run(self, at: int, *command: object) -> Outcome:
        outcomes = []
        self[at].replica.on_managed = lambda word: outcomes.extend(word.outcomes)
        self[at].replica.manage(engine_messages.Manage(next(IDS), Command(*command)))
        for _ in range(COMMAND_TICKS):
            self.wait(5)
            if outcomes:
                break
        ((_, outcome),) = outcomes
        return outcome

    def status(self, at: int) -> Status:
        self.run(at, "status")
        return self[at].voter.management.status()


@pytest.fixture
def group() -> Managed:
    return Managed()


def test_a_joiner_keeps_its_number_under_a_new_leader_and_votes_only_once_it_has_caught_up(group):
    group.write(1, 7)
    assert group.run(2, "join", 0, "ticket").member == 4
    group.restart(1)
    assert group.run(3, "join", 0, "ticket").member == 4
    group.wait(2 * REPORT_TICKS)
    assert group.status(2).role(4) == "learner" and "a learner" in group.run(2, "transfer", 4).message
    group.start(4)
    group.wait(8 * REPORT_TICKS)
    assert group.status(2).role(4) == "follower" and values(group[4]) == [7]


@pytest.mark.parametrize("seed", range(3))
def test_commands_take_effect_once_though_notes_are_lost_and_doubled(group, seed):
    chance = Random(seed)
    group.network = lambda mail: [m for m in mail for _ in range(chance.choice((0, 1, 2, 2)) if type(m) is Note else 1)]
    term = group[1].voter.core.term
    assert [group.run(3, "transfer").member] == group.leaders() != [1]
    assert group.run(1, "join", 0, "ticket").member == 4
    assert (group[1].voter.core.term, group[1].voter.roster.next_number) == (term + 1, 5)


def test_a_drained_member_does_not_lead_until_it_is_resumed(group):
    group.run(1, "drain", 1).check()
    group.run(1, "drain", 2).check()
    assert group.leaders() == [3]
    assert group.run(1, "drain", 3).refusal == group.run(1, "transfer", 1).refusal == "UNFIT"
    group.run(2, "resume", 1).check()
    assert [group.run(2, "transfer").member] == group.leaders() == [1]


def test_no_removal_costs_the_majority(group):
    assert group.run(2, "replace", 3).refusal == "ALIVE"
    group.stop(3)
    assert [group.run(2, "remove", n).refusal for n in (1, 2, 9)] == ["TOO_FEW", "TOO_FEW", "UNKNOWN"]
    assert group.run(2, "replace", 3).check() == group.run(1, "replace", 3)
    group.run(1, "remove", 1).check()
    assert group.run(2, "remove", 2).refusal == "NO_VOTER_LEFT"
    assert group.write(2, 1).result(0) and group.run(2, "join", 0, "ticket").member == 4


def test_status_says_who_lags_and_why_nobody_leads(group):
    group.wait(REPORT_TICKS)
    group[3].is_stalled = True
    group.write(1, 1, 2, 3)
    group.wait(REPORT_TICKS)
    assert [row["lag"] for row in group.status(2).to_dict()["members"]] == [0, 0, 3]
    group.stop(3)
    group.network = lambda mail: [message for message in mail if message.sender != 1]
    group.wait(2 * SILENCE_TICKS)
    reason = group.status(1).to_dict()["problem"]
    assert "1 of 3 voters" in reason and "No answer from member 3. Its messages do not reach member 2." in reason
    assert reason in group.run(1, "remove", 3).message


def test_a_format_is_used_only_when_all_have_it_and_it_is_finalised(group):
    def offer(*formats: int) -> None:
        for id, format in enumerate(formats, 1):
            group[id].replica.manage(engine_messages.Describe(Condition(Contact(f"host{id}:1", format=format))))
        group.wait(4 * REPORT_TICKS)

    offer(FORMAT, FORMAT)
    assert group.run(2, "finalize").refusal == "UNREACHABLE"
    offer(FORMAT, FORMAT, OLDEST_FORMAT)
    assert group.run(2, "finalize").message == f"Upgrade member 3 to format {FORMAT} first."
    offer(FORMAT, FORMAT, FORMAT)
    assert group[3].voter.roster.format == OLDEST_FORMAT and group[2].voter.roster.members[3].contact.peer == "host3:1"
    assert not group[3].replica.engine.has_latest_format()
    group.run(2, "finalize").check()
    group.wait(REPORT_TICKS)
    assert group[3].voter.roster.format == FORMAT and group[3].replica.engine.has_latest_format()
    assert group.run(2, "join", 0, "ticket", Contact(format=OLDEST_FORMAT)).refusal == "TOO_OLD"


def test_a_format_before_that_of_the_last_release_is_raised_to_it():
    group = Managed(format=3)
    assert "one release at a time" in group.run(2, "join", 0, "ticket", Contact(format=OLDEST_FORMAT - 1)).message
    group.wait(2 * REPORT_TICKS)
    assert [group[id].voter.roster.format for id in (1, 2, 3)] == [OLDEST_FORMAT] * 3


def test_a_member_has_not_the_latest_format_until_it_knows_its_roster():
    assert not Roster().has_latest_format()


@pytest.mark.parametrize("id", [1, 4])
@pytest.mark.parametrize("checkpoints", [0, 1, 4])
def test_a_founder_and_a_joiner_can_be_checked_and_salvaged(group, id, checkpoints):
    group.write(1, 1, 2)
    group[1].replica.checkpoint()
    group.run(1, "join", 0, "ticket")
    group.start(4)
    group.wait(4 * REPORT_TICKS)
    group[id].start_engine(history="1KB")
    group.wait(REPORT_TICKS)
    for _ in range(checkpoints):
        group.write(group.leaders()[0], *range(10))
        group[id].replica.checkpoint()
    group.write(group.leaders()[0], 3)
    (state,) = group.states()
    group.stop(id)
    disk = group.disks[id]
    write_identity(disk, PATH, GRAPH, Seat("cluster", id))
    assert salvage(PATH, "/copy", disk).ok and b"crc32c" in disk.read("/copy/memoradb.json")
    Engine.open("/copy", vfs=disk, background=False).close()
    for report in (check(PATH, disk), check("/copy", disk)):
        assert (report.problems, report.state_hash) == ([], state.hex())
    write_superblock(disk, PATH, replace(read_superblock(disk, PATH), doubts=True))
    assert not salvage(PATH, "/incomplete", disk).ok
