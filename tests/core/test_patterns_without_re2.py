"""Regular expressions where RE2 is not installed."""

import sys

import pytest

from memoradb.core.patterns.pattern import Pattern


@pytest.mark.parametrize("repeats", [5_000, 2_000_000], ids=["in this process", "in a child"])
def test_the_other_engines_take_what_is_too_costly_for_a_plain_match(repeats, monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    pattern = Pattern("a*b*a*c")
    assert pattern.matches("a" * repeats + "bac") and not pattern.matches("b" + "a" * repeats + "d")
