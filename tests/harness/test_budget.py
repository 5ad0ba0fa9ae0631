"""The recorded costs of this project's tests stay within CI's budget, and every run has its gates."""

import pytest

from tests.harness.costs import read_table
from tests.harness.rotation import FIXED_SECONDS_MAX, SLICE_SECONDS_MAX, SLICES, divide
from tests.harness.tree import ROOT

TABLE = read_table(ROOT)
GATES = {
    "the plain TCK": "tests/kit/test_kit.py",
    "the stored data of all releases": "tests/storage/test_stored.py",
    "the pages that the last release's manual shares with today's": "tests/docs/test_examples.py",
    "generated pages": "tests/docs/test_reference.py",
    "the cost of short statements": "tests/memql/test_small_statements.py",
    "kills": "tests/storage/test_kill.py",
    "disk faults": "tests/storage/test_sweep.py",
    "generated queries": "tests/fuzz/test_campaign.py",
    "the cluster simulator": "tests/fuzz/simulator/test_campaign.py",
    "an installed wheel": "tests/end_to_end/test_packaging.py",
    "the web UI in Chromium": "tests/window/test_lifecycle.py",
    "what retention must keep": "tests/memory/retention/test_choosing.py",
    "reclaiming memory": "tests/storage/store/test_reclaimer.py",
    "vectors of old snapshots": "tests/storage/vector/test_versions.py",
    "the count of missing matches": "tests/memory/ranking/test_missing.py",
    "a saved import plan": "tests/cli/test_import_plan.py",
    "one life story by every way": "tests/assistants/test_life_story.py",
    "further answers, and what was only said": "tests/memory/threads/test_remarks.py",
}
"""The subjects of which some tests run every time, and the file that has those."""
GATE_FILES = {
    "structures that grow with turnover": "tests/test_turnover.py",
    "reads of the memory that grow with the store": "tests/memory/test_growth.py",
    "errors from values outside a statement's matches": "tests/fuzz/oracles/test_poison.py",
    "every background job": "tests/storage/background/test_every_job.py",
    "finalizers, signals and forks anywhere": "tests/reentry/test_sweep.py",
    "threads and handles": "tests/test_threads_and_handles.py",
    "values shared with the caller": "tests/test_ownership.py",
    "a memory's whole life": "tests/memory/life/test_life.py",
    "modules that a start loads": "tests/test_imports.py",
    "clocks and randomness that are not injected": "tests/test_determinism.py",
}
"""The files that each find a whole class of faults. None of their tests may rotate, whatever it costs."""


def test_the_fixed_part_is_within_its_budget():
    seconds = sum(costs.fixed_seconds for costs in TABLE.values())
    assert 0 < seconds <= FIXED_SECONDS_MAX, "Make cheap tests or gates cheaper, or let a gate rotate."


def test_the_slices_are_equal_and_within_their_budget():
    seconds = {file: costs.rotating_seconds for file, costs in TABLE.items()}
    slices = divide(seconds)
    totals = [sum(seconds[file] for file in seconds if slices[file] == name) for name in SLICES]
    assert max(totals) <= SLICE_SECONDS_MAX, "Make slow tests cheaper, move cases to the soak, or add a slice."
    assert max(totals) <= 1.05 * min(totals), "Split the dearest file."


@pytest.mark.parametrize("subject", GATES)
def test_every_run_has_a_gate_for_each_subject(subject):
    assert TABLE[GATES[subject]].gates, "Give one of its tests the mark `gate`, and run `make costs`."


@pytest.mark.parametrize("subject", GATE_FILES)
def test_no_test_that_guards_a_class_of_faults_rotates(subject):
    costs = TABLE[GATE_FILES[subject]]
    assert costs.gates and not costs.slow, "Give the file `pytestmark = pytest.mark.gate`, and run `make costs`."
