"""Which path searches become plain patterns."""

import pytest

START = "(a:P {id: 0})"
ENDS = "(a:P {id: 0}), (b:P {id: 5}) MATCH"


@pytest.mark.parametrize(
    ("pattern", "is_plain"),
    [
        (f"{START}((x)-[:R]->(y) WHERE x.age < y.age){{1,3}}(b)", True),
        (f"ANY SHORTEST {START}-[:R]->{{1,3}}(b)", True),
        (f"{ENDS} ALL SHORTEST (a)-[:R]->{{1,3}}(b)", True),
        (f"ALL SHORTEST {START}-[:R]->{{1,3}}(b)", False),
        (f"SHORTEST 2 {START}-[:R]->{{1,3}}(b)", False),
        (f"ANY SHORTEST {START}-[:R]->(b)", False),
        (f"ANY SHORTEST {START}-[:R]->{{1,3}}()-[:R]->(b)", False),
        (f"ANY SHORTEST ({START}-[r:R]->{{1,3}}(b) WHERE size(r) <> 1)", False),
        (f"ACYCLIC {START}-[:R]-{{1,3}}(b)", False),
        (f"REPEATABLE ELEMENTS {START}-[:R]-{{1,3}}(b)", False),
        (f"{START}(()-[:R]->()-[:R]->()){{1,2}}(b)", False),
        (f"{START}((x)-[:R]->(y) WHERE y.id > rand()){{1,3}}(b)", False),
        (f"{START}((x)-[:R]->(y) WHERE apoc.util.validatePredicate(y.id < 0, 'No', [])){{1,3}}(b)", False),
    ],
)
def test_only_a_plain_search_becomes_a_pattern(people, pattern, is_plain):
    assert ("search_to_pattern" in people.checked(f"MATCH {pattern} RETURN b.id").rules) == is_plain
