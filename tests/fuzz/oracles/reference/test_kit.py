"""The reference interpreter passes every scenario of the openCypher kit."""

from memoradb.fuzz.oracles.reference.interpreter import Reference
from tests import campaigns
from tests.external import OPENCYPHER_KIT
from tests.kit.kit_queries import kit_scenarios
from tests.kit.runner import failures


class ReferenceDatabase(Reference):
    def register_procedure(self, *declaration):
        self.procedures.register(*declaration)

    def close(self):
        pass


@campaigns.SAMPLED
@OPENCYPHER_KIT.required
def test_every_scenario_passes_strictly():
    failed = failures(campaigns.sample(kit_scenarios(), every=3), ReferenceDatabase)
    assert not failed, "\n".join(failed[:20])
    assert len(kit_scenarios()) > 3_000
