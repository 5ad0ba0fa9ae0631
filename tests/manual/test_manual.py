"""No example of Neo4j's Cypher manual gives another result than the printed one, except for a known reason."""

import pytest

from tests.external import CYPHER_MANUAL
from tests.manual.examples import DIFFERENT, SAME, known_differences, pages, run_page

SAME_MIN = 506
"""The examples that give the printed result. Fewer would mean that one is now refused."""


@CYPHER_MANUAL.required
@pytest.mark.slow
def test_the_examples_give_the_printed_results():
    examples = [example for page in pages() for example in run_page(page)]
    different = {example.name: example.detail for example in examples if example.verdict == DIFFERENT}
    assert different.keys() == known_differences().keys(), different
    assert sum(example.verdict == SAME for example in examples) >= SAME_MIN
