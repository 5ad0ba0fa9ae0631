"""Management commands on simulated voters and engines, while clients read and write."""

from memoradb.cluster.management.messages import Command
from memoradb.consensus.raft.messages import FORMAT
from memoradb.fuzz.simulator.cluster import Cluster
from memoradb.fuzz.simulator.pair.operator import submit
from memoradb.fuzz.simulator.scenario import Scenario
from memoradb.fuzz.simulator.schedule import SECOND
from tests.consensus.simulation import fault, simulate


def test_a_late_request_to_join_does_not_bring_a_removed_member_back() -> None:
    cluster = Cluster(Scenario(1, storage=True, managed=True, clients=1, length=3 * SECOND))
    join = Command("join", ticket="4")
    for step, command in enumerate((join, Command("remove", 4), join), 1):
        cluster.schedule.run(step * 2 * SECOND // 3)
        submit(cluster, cluster.nodes[1], command)
    cluster.run()
    members = [set(configuration.members) for _, configuration in cluster.watch.configurations]
    assert {1, 2, 3, 4} in members
    assert members[-1] == {1, 2, 3}


def test_a_rolling_upgrade_ends_in_the_new_format() -> None:
    upgrades = [fault("upgrade", 500 * id, 100, id) for id in (1, 2, 3)]
    too_early, in_time = (fault("command", at, 0, 1, level=0.8) for at in (800, 2_200))  # this level finalises
    cluster = simulate(1, *upgrades, too_early, in_time, length=3_000, storage=True, managed=True, older=3, clients=1)
    assert [cluster.nodes[id].host.voter.roster.format for id in (1, 2, 3)] == [FORMAT] * 3
