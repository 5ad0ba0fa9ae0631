"""The campaign of stores that sync, and the planted bugs that it must find."""

import pytest

from memoradb.fuzz.sync import STEPS, run
from memoradb.memory.graph.said import said
from tests.campaigns import seeds


@pytest.fixture(autouse=True)
def no_background_rounds(monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")


@seeds(quick=0, long=1, soak=500)
def test_stores_become_equal_and_lose_nothing(seeds):
    for seed in seeds:
        faults = run(seed)
        assert not faults, "\n".join([f"seed {seed}", *faults])


def test_a_session_follows_a_deletion_from_before_the_group():
    assert not run(1798400121)


def test_an_old_copy_of_a_memory_whose_successor_was_deleted_is_outdated():
    assert not run(1305, steps=0)


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(1332, id="an edit between two groups"),
        pytest.param(1547, id="a merged memory loses one of two successors"),
        pytest.param(1639, id="a text is retracted in a project and learned for all"),
        pytest.param(2238, id="a successor is deleted before it was sent"),
    ],
)
def test_a_rare_history_has_no_fault(seed):
    assert not run(seed)


def without_retractions(labels, properties):
    return said(labels, properties | {"status": "active"} if properties.get("status") == "retracted" else properties)


PLANTED = {
    "text lost": ("memory.sync.replica.copies", lambda *_: ()),
    "stores differ": ("memory.sync.replica.derive", lambda *_: set()),
    "retracted text in use": ("memory.sync.nodes.said", without_retractions),
    "removed memory present": ("memory.sync.removals.Removal.run", lambda *_: False),
    "old text returned": ("memory.sync.versions.outdated", lambda *_: frozenset()),
    "given to a model": ("memory.sync.undecided._HIDING", {}),
    "erased text in the target": ("sync.files.Files.delete", lambda *_: None),
    "not quiet": ("sync.syncer._lacks", lambda *_: True),
}
"""For each fault, a function and the replacement that causes it."""
SHORT = {
    "text lost": [(2, STEPS)],
    "stores differ": [(2, 20)],
    "retracted text in use": [(6, 20)],
    "removed memory present": [(9, 20)],
    "old text returned": [(4, 0)],  # begins with a copy
    "given to a model": [(26, 1)],  # begins with the erasure of most memories
    "erased text in the target": [(10, 20)],
    "not quiet": [(2, 3)],
}
"""Seeds and steps of histories that show a fault early. If a change of the generator spoils one, longer ones follow."""


@pytest.mark.parametrize("fault", PLANTED)
def test_a_planted_bug_is_found(fault, monkeypatch):
    name, bug = PLANTED[fault]
    monkeypatch.setattr(f"memoradb.{name}", bug)
    histories = [*SHORT.get(fault, ()), *((seed, STEPS) for seed in range(1, 6))]
    assert any(line.startswith(fault) for history in histories for line in run(*history))
