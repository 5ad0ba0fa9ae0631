"""Readers, history and the request table stay right when a member's state is replaced."""

import pytest

from memoradb.core.errors import DuplicateRequest
from memoradb.core.origin import Origin
from memoradb.server.readers.process import Follower
from tests.cluster.replicas import GRAPH, PATH, Replicas, adding, values


@pytest.mark.parametrize("by_checkpoint", [False, True])
@pytest.mark.parametrize("lost", [1, 30])
def test_a_deposed_leader_ends_up_with_the_groups_past(by_checkpoint: bool, lost: int) -> None:
    group = Replicas()
    old = group.elect(1)
    group.write(1, 0)
    reader = Follower(group.disks[1], PATH, GRAPH)
    group.cut = {1}
    old.write(adding(-1), Origin(request="lost"))
    group.write(1, *[-1] * lost)
    assert reader.reach(old.engine.position)
    new = group.elect(2)
    first = new.write(adding(1), Origin(request="kept", answer=b"yes"))
    group.settle()
    for value in (2, 3, 4):
        group.write(2, value)
        if by_checkpoint:
            new.replica.checkpoint()
    group.cut = set()
    group.wait(60)
    group.elect(1)
    group.write(1, 5, 6)

    assert reader.reach(old.engine.position)
    assert values(reader.engine.snapshot()) == values(old) == list(range(7))
    for _ in range(2):
        engine, history = group[1].engine, group[1].engine.history
        assert (group[1].voter.log.archive.oldest > 1) == by_checkpoint
        for transaction in range(8):
            assert values(history.at(history.position_of_transaction(transaction))) == list(range(transaction))
        assert history.position_at(group.clock.now_ns() // 1_000) == engine.position
        with pytest.raises(DuplicateRequest):
            group[1].write(adding(1), Origin(request="kept", after=1))
        kept = engine.pipeline.outcome("kept")
        assert (kept.position, kept.answer) == (first.result(0), b"yes")
        assert engine.pipeline.outcome("lost", 1) is None
        group.restart(1)
        group.wait(100)
