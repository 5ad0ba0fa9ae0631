"""Which counts become count(*)."""

import pytest


@pytest.mark.parametrize(
    ("item", "fires"),
    [
        ("count(b)", True),
        ("count(p)", True),
        ("count(DISTINCT p)", False),
        ("count(b.age)", False),
    ],
)
def test_a_plain_count_of_a_matched_element_or_path_counts_rows(people, item, fires):
    assert ("count_never_null" in people.checked(f"MATCH p = (a:P)-->(b) RETURN {item}").rules) == fires
