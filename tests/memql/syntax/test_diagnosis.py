"""Hints for misplaced numbers."""

import pytest

from memoradb.core.errors import MemQLSyntaxError
from memoradb.memql.syntax.parser import parse


def hint_of(text):
    with pytest.raises(MemQLSyntaxError) as caught:
        parse(text)
    return caught.value.hint or ""


@pytest.mark.parametrize(
    ("text", "lacks_star"),
    [
        ("MATCH ()-[:R 2]->() RETURN 1", True),
        ("MATCH ()-[:R ..2]->() RETURN 1", True),
        ("MATCH ()-[:R 'x']->() RETURN 1", False),
        ("MATCH (n 2) RETURN 1", False),
        ("RETURN [1 2]", False),
    ],
)
def test_only_a_length_inside_a_relationship_is_said_to_lack_its_star(text, lacks_star):
    assert ("begins with a star" in hint_of(text)) == lacks_star


@pytest.mark.parametrize(
    ("expression", "is_name"),
    [
        ("2nd", True),
        ("{12th: 1}", True),
        ("12th", False),
        ("1.5x", False),
        ("0xZ", False),
    ],
)
def test_backticks_are_suggested_only_for_a_number_that_looks_like_a_name(expression, is_name):
    assert ("backticks" in hint_of(f"RETURN {expression}")) == is_name
