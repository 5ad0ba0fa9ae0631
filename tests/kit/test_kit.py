"""MemoraDB passes every scenario of the openCypher kit, under each option that must not change results.

Outside the soak, the options take turns, so that each scenario runs plainly and under one of them.
One outline is held to the opposite outcome: ``runner.ACCEPTED``.
"""

from functools import partial

import pytest

from memoradb.fuzz import thresholds
from tests import campaigns
from tests.external import OPENCYPHER_KIT
from tests.kit.engines import ConfiguredDatabase
from tests.kit.kit_queries import kit_scenarios
from tests.kit.runner import failures

OPTIONS = ["batch_1", "batch_2", "batch_3", "rules_off", "kernels_off", "kernels_always", "scrambled", "compiled"]


@OPENCYPHER_KIT.required
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("names", "every"),
    [pytest.param(["plain"], 1, marks=pytest.mark.gate), pytest.param(OPTIONS, len(OPTIONS), marks=campaigns.SAMPLED)],
    ids=["plain", "options"],
)
def test_every_scenario_passes_strictly(names, every):
    openers = [partial(ConfiguredDatabase, name) for name in names]
    failed = []
    for turn, opener in enumerate(openers):
        scenarios = campaigns.sample(kit_scenarios(), every=every, start=turn)
        failed += [f"{line} with {opener}" for line in failures(scenarios, opener)]
    assert not failed, "\n".join(failed[:20])
    assert len(kit_scenarios()) == 3_897


@OPENCYPHER_KIT.required
@campaigns.SAMPLED
def test_every_scenario_passes_with_tiny_thresholds():
    with thresholds.tiny(list(thresholds.TINY)):
        failed = failures(campaigns.sample(kit_scenarios(), every=14, start=7), partial(ConfiguredDatabase, "plain"))
    assert not failed, "\n".join(failed[:20])
