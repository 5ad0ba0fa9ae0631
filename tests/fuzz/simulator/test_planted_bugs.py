"""The simulator detects every planted bug, which shows that its checks are effective."""

import pytest

from memoradb.fuzz.simulator.campaign import run
from memoradb.fuzz.simulator.scenario import scenario
from tests.fuzz.simulator.planted_bugs import BUGS, planted

SEEDS = 1_000
KNOWN = {
    "a follower commits what nobody compared": 29,
    "a joint configuration needs the new majority only": 17,
    "a lost disk comes back under its old number": 10,
    "a lost snapshot is waited for for ever": 21,
    "an answer to an earlier round confirms a read": 77,
    "conflicting entries stay": 9,
    "leaders of earlier terms are obeyed": 17,
    "learners count": 51,
    "only the length of logs is compared": 78,
    "reads do not wait for the state": 54,
    "sessions are missing in snapshots": 57,
    "the disk keeps what was cut off": 97,
    "the entry before is not compared": 29,
    "the leader counts what was said before a loss": 82,
    "who forgot something votes at once": 50,
}
"""Known seeds for bugs that are slow to find. If one stops working, the search continues from seed 2."""


@pytest.mark.parametrize("name", sorted(BUGS))
def test_a_planted_bug_is_found(name: str) -> None:
    with planted(name):
        for seed in (KNOWN.get(name, 1), *range(2, SEEDS)):
            _, error = run(scenario(seed))
            if error is not None:
                assert not error.startswith(("AttributeError", "NameError", "TypeError")), "the planted code is broken"
                return
    pytest.fail(f"not found by {SEEDS} seeds")


def test_without_them_the_same_seeds_find_nothing() -> None:
    for seed in {1, *KNOWN.values()}:
        assert run(scenario(seed))[1] is None
