"""On DuckDB, each reading query of the openCypher kit gives the kit's answer or is refused."""

from tests.campaigns import seeds
from tests.external import OPENCYPHER_KIT
from tests.kit.kit_queries import kit_scenarios
from tests.memql.lower.judge import duck, run_kit

pytestmark = OPENCYPHER_KIT.required


def test_the_queries_about_clauses_give_the_expected_answers(tmp_path):
    counts, failures = run_kit((s for s in kit_scenarios() if s.id.startswith("clauses/")), duck(), tmp_path)
    assert not failures, "\n".join(failures)
    assert counts["equal"] >= 340, counts


@seeds(quick=0, soak=1)
def test_the_other_queries_give_the_expected_answers(seeds, tmp_path):
    counts, failures = run_kit((s for s in kit_scenarios() if not s.id.startswith("clauses/")), duck(), tmp_path)
    assert not failures, "\n".join(failures)
    assert counts["equal"] >= 1700, counts
