"""No example of the manuals of Cypher and APOC gives another result than the printed one, but for a known reason."""

from tests.external import APOC_MANUAL, CYPHER_MANUAL
from tests.manual import apoc
from tests.manual.examples import DIFFERENT, SAME, known_differences, pages, run_page

SAME_MIN = 506
"""The examples that give the printed result. Fewer would mean that one is now refused."""


@CYPHER_MANUAL.required
def test_the_examples_give_the_printed_results():
    examples = [example for page in pages() for example in run_page(page)]
    different = {example.name: example.detail for example in examples if example.verdict == DIFFERENT}
    assert different.keys() == known_differences().keys(), different
    assert sum(example.verdict == SAME for example in examples) >= SAME_MIN


@APOC_MANUAL.required
def test_the_examples_of_apoc_give_the_printed_results():
    examples = apoc.examples()
    different = {example.name: example.detail for example in examples if example.detail}
    assert different.keys() == known_differences(apoc.DIFFERENCES).keys(), different
    assert sum(example.verdict == SAME for example in examples) >= 408
