"""Sets of spaces obey the laws of sets, and narrowing never grants anything."""

from itertools import product

import pytest

from memoradb.core.errors import ArgumentError
from memoradb.core.spaces import ALL, NONE, Spaces, SpaceSet, bound_to, narrowed

UNIVERSE = {"", "a", "b", "named nowhere"}
LISTED = [SpaceSet.of(names) for names in ([], [""], ["a"], ["a", "b"], ["", "b"])]
SETS = LISTED + [~listed for listed in LISTED]


def members(spaces):
    return {name for name in UNIVERSE if name in spaces}


def test_the_operators_are_those_of_sets():
    assert (members(ALL), members(NONE), members(SpaceSet.of(["a", "b"]))) == (UNIVERSE, set(), {"a", "b"})
    for one, other in product(SETS, SETS):
        assert members(~one) == UNIVERSE - members(one)
        assert members(one & other) == members(one) & members(other)
        assert members(one | other) == members(one) | members(other)
        assert members(one - other) == members(one) - members(other)


def test_null_is_the_default_space_and_what_is_no_string_is_in_no_set():
    for spaces in SETS:
        assert (None in spaces) == ("" in spaces)
        assert not any(value in spaces for value in (0, 1, b"a", ("a",)))


def test_narrowing_allows_only_what_both_allow():
    rights = [Spaces(read, read & write) for read, write in product(SETS[::2], SETS[1::2])]
    for outer, inner in product(rights, rights):
        both = narrowed(outer, inner)
        assert members(both.read) == members(outer.read) & members(inner.read)
        assert members(both.write) == members(outer.write) & members(inner.write)
    assert narrowed(Spaces(read=NONE), Spaces()).write == NONE
    assert narrowed(None, rights[0]) == narrowed(rights[0], None) == rights[0] and narrowed(None, None) is None


@pytest.mark.parametrize(("outer", "inner"), list(product([False, True], repeat=2)))
def test_what_either_side_withholds_stays_withheld(outer, inner):
    assert narrowed(Spaces(hides_withheld=outer), Spaces(hides_withheld=inner)).hides_withheld == (outer or inner)


@pytest.mark.parametrize(
    ("inner", "home"),
    [(Spaces.of("b"), "b"), (Spaces.of(""), ""), (Spaces.of("c"), "c"), (Spaces(), "a"), (Spaces.of((), "b"), "a")],
)
def test_the_inner_home_counts_if_it_was_named_even_where_it_may_not_be_written(inner, home):
    assert narrowed(Spaces.of(["a", "b", ""]), inner).home == home


def test_the_first_written_space_is_the_home_and_all_written_ones_are_read():
    expected = Spaces(SpaceSet.of(["ada", "team", "news"]), SpaceSet.of(["ada", "team"]), "ada")
    assert Spaces.of(["ada", "team"], "news") == bound_to(["ada", "team"], ["news"]) == expected
    assert bound_to([], ["news"]) == Spaces(SpaceSet.of("news"), NONE, "")
    assert bound_to(["ada"], []) == Spaces.of("ada") and bound_to([], []) is None


@pytest.mark.parametrize(("names", "shown"), [(None, "None"), (7, "7"), (["a", 1, 2], "1")])
def test_a_space_is_named_by_a_string(names, shown):
    with pytest.raises(ArgumentError, match=f"not by {shown}\\."):
        Spaces.of(names)
