"""The forms of a pattern's repetitions that join ordering may choose from."""

import pytest

from memoradb.memql.optimize.spellings import UNROLLED_MAX, spellings
from memoradb.memql.plan.expr import TRUE, Variable
from memoradb.memql.plan.pattern import SEARCHED_LOW_MAX, Length, PatternGraph, PatternNode, PatternRelationship

RECHECKS = (Variable("ab"),)
TOO_LONG = SEARCHED_LOW_MAX + 1


def hop(ends, *length, types=("R",), **fields):
    """Return a relationship that is named after its endpoints, such as ``ab``."""
    if length:
        fields |= {"length": Length(*length), "hop_variable": f"{ends} hop"}
    return PatternRelationship(ends, *ends, types, **fields)


def forms(people, hops, *, read=(), as_set=True, is_whole=True, disabled=(), labels=(), groups=None, by=None):
    """Return the forms that the switch ``by`` makes. The node ``a`` is always read, and ``b`` has the ``labels``."""
    names = [r.variable for r in hops]
    nodes = tuple(PatternNode(name, labels if name == "b" else ()) for name in sorted(set("".join(names))))
    graph = PatternGraph(nodes, tuple(hops), uniqueness=tuple(map(frozenset, groups or [names])))
    found = spellings(graph, frozenset({"a", *read}), as_set, is_whole, people.catalog(disabled))
    return [form for form, trial in found if (by in trial.used if by else not trial.used)]


@pytest.mark.parametrize(
    ("hops", "options", "suffice"),
    [
        ([hop("ab", 1, 5)], {}, True),
        ([hop("ab", 1, 5)], {"as_set": False}, False),
        ([hop("ab", 1, 5)], {"disabled": ["reachability"]}, False),
        ([hop("ab", 1, 5)], {"read": ["ab"]}, False),
        ([hop("ab")], {}, False),
        ([hop("ab", TOO_LONG, None)], {}, False),
        ([hop("ab", 1, 2)], {}, True),
        ([hop("ab", 2, 2)], {}, False),
        ([hop("ab", 2, 3)], {}, True),
        ([hop("ab", 1, 2), hop("bc")], {}, False),
        ([hop("ab", 1, 5, shortest="one")], {"as_set": False}, True),
        ([hop("ab", 1, 5, shortest="all")], {"as_set": False}, False),
        ([hop("ab", 1, 5, shortest="all")], {}, True),
        ([hop("ab", 1, 5, length_only=True)], {"read": ["ab"]}, True),
        ([hop("ab", 1, 5, length_only=True)], {"read": ["ab"], "as_set": False}, False),
        ([hop("ab", 1, 2, length_only=True)], {"read": ["ab"]}, False),
        ([hop("ab", 1, TOO_LONG, length_only=True)], {"read": ["ab"]}, False),
        ([hop("ab", 1, None, length_only=True)], {"read": ["ab"]}, False),
    ],
)
def test_ends_suffice_where_a_search_can_replace_the_trails(people, hops, options, suffice):
    assert forms(people, hops, **options)[0].relationships[0].ends_only == suffice


@pytest.mark.parametrize(
    ("hops", "options", "is_offered"),
    [
        ([hop("ab", 1, 5, rechecks=RECHECKS)], {}, True),
        ([hop("ab", 1, 5)], {}, False),
        ([hop("ab", 2, 5, rechecks=RECHECKS)], {}, False),
        ([hop("ab", 1, 5, rechecks=RECHECKS)], {"as_set": False}, False),
        ([hop("ab", 1, 5, rechecks=RECHECKS)], {"read": ["ab"]}, False),
        ([hop("ab", 1, 5, rechecks=RECHECKS), hop("bc")], {}, False),
    ],
)
def test_one_witness_is_offered_if_only_a_recheck_reads_the_paths(people, hops, options, is_offered):
    assert any(form.relationships[0].shortest for form in forms(people, hops, **options)) == is_offered


@pytest.mark.parametrize(
    ("hops", "options", "sizes"),
    [
        ([hop("ab", 3, 3), hop("bc")], {}, [4]),
        ([hop("ab", UNROLLED_MAX, UNROLLED_MAX)], {}, [UNROLLED_MAX]),
        ([hop("ab", UNROLLED_MAX, UNROLLED_MAX), hop("bc")], {}, []),
        ([hop("ab", 3, 3)], {"disabled": ["unroll_repetition"]}, []),
        ([hop("ab", 3, 3)], {"read": ["ab"]}, []),
        ([hop("ab", 3, 3, hop_predicate=TRUE)], {}, []),
        ([hop("ab", 3, 3, shortest="one")], {}, []),
        ([hop("ab", 2, 3)], {}, []),
        ([hop("ab", 0, 0)], {}, []),
    ],
)
def test_a_plain_repetition_of_a_fixed_length_is_unrolled(people, hops, options, sizes):
    assert [len(form.relationships) for form in forms(people, hops, by="unroll_repetition", **options)] == sizes


def test_unrolled_hops_must_differ_only_within_their_own_match(people):
    hops = [hop("ab", 2, 2), hop("bc"), hop("cd"), hop("de")]
    (form,) = forms(people, hops, groups=[["ab", "bc"], ["cd", "de"]], by="unroll_repetition")
    assert sorted(map(sorted, form.uniqueness)) == [["ab@hop1", "ab@hop2", "bc"], ["cd", "de"]]


CHAIN = [hop("ab", 1, 3), hop("bc")]
SINGLES = [hop("ab"), hop("bc"), hop("cd")]


@pytest.mark.parametrize(
    ("hops", "options", "length"),
    [
        (CHAIN, {}, Length(2, 4)),
        (CHAIN, {"is_whole": False}, Length(2, 4)),
        (CHAIN, {"labels": ("P",)}, Length(2, 4)),
        (SINGLES, {}, Length(3, 3)),
        ([hop("ab", 0, None), hop("bc")], {}, Length(1, None)),
        ([hop("ab"), hop("bc", 2, None)], {}, Length(3, None)),
    ],
)
def test_like_hops_through_unread_nodes_are_contracted(people, hops, options, length):
    (form,) = forms(people, hops, by="contract_chain", **options)
    assert [r.length for r in form.relationships] == [length]
    assert [node.variable for node in form.nodes] == ["a", hops[-1].target]


@pytest.mark.parametrize(
    ("hops", "options"),
    [
        (CHAIN, {"as_set": False}),
        (CHAIN, {"disabled": ["contract_chain"]}),
        (CHAIN, {"read": ["b"]}),
        (CHAIN, {"read": ["bc"]}),
        (CHAIN, {"labels": ("City",)}),
        (CHAIN, {"groups": [["ab"], ["bc"]]}),
        (SINGLES, {"is_whole": False}),
        (SINGLES, {"read": ["c"]}),
        ([*CHAIN, hop("bd")], {}),
        ([hop("ab", 0, 3), hop("bc")], {"labels": ("P",)}),
        ([hop("ab", 1, 3), hop("bb")], {}),
        ([hop("ab", 1, 3), hop("cb")], {}),
        ([hop("ab", 1, 3), hop("bc", types=("R", "IN"))], {}),
        ([hop("ab", 1, 5), hop("bc", 1, 0)], {}),
    ],
)
def test_other_chains_are_not_contracted(people, hops, options):
    assert not forms(people, hops, by="contract_chain", **options)
