"""Path searches follow exactly the hops that the pattern, the row and the transaction allow."""

from unittest.mock import Mock

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, lift
from memoradb.core.values import RelationshipRef
from memoradb.memql.exec.paths.hops import Hops, is_uniform, some_moves
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import a_context, a_frame, linked
from tests.memql.work import peak_bytes


@pytest.fixture(scope="module")
def chain():
    with memoradb.open() as db:
        db.execute("CREATE (:Start)-[:R {w: 1}]->({i: 1})-[:R {w: 2}]->({i: 2})-[:R {w: 3}]->({i: 3})")
        yield db


def test_each_row_searches_with_its_own_value_in_the_condition(chain):
    query = """UNWIND range(1, 40) AS most MATCH (:Start)-[r:R WHERE r.w <= most]->+(b)
        WITH most, count(DISTINCT b) AS reached RETURN reached ORDER BY most"""
    assert chain.execute(query).column("reached") == [1, 2, *[3] * 38]


@pytest.mark.parametrize(
    ("condition", "ends"),
    [("all(r IN relationships(p) WHERE r.w < 3)", [1, 2]), ("none(r IN relationships(p) WHERE r.w = 2)", [1])],
)
def test_a_condition_on_the_relationships_of_a_path_tests_each_hop(chain, condition, ends):
    query = f"MATCH p = (:Start)-[*]->(b) WHERE {condition} RETURN b.i AS i ORDER BY i"
    assert chain.execute(query).column("i") == ends


def test_a_bound_end_restricts_the_search_although_nothing_reads_it_later(chain):
    query = "MATCH (a:Start), (b) WITH a, b LIMIT 9 MATCH (a)-[*1..2]->(b) RETURN count(*)"
    assert chain.execute(query).value() == 2


def test_the_relationships_of_a_path_can_be_read_where_duplicates_do_not_matter(chain):
    query = "MATCH (:Start)-[rs*1..2]->() RETURN DISTINCT [r IN rs | r.w] AS weights ORDER BY weights"
    assert chain.execute(query).column("weights") == [[1], [1, 2]]


def test_a_relationship_that_the_transaction_has_deleted_leads_nowhere(chain):
    transaction = chain.begin()
    transaction.execute("MATCH (a)-[r {w: 2}]->() DELETE r CREATE (a)-[:R]->({i: 4})")
    assert transaction.execute("MATCH (:Start)-[*]->(b) RETURN DISTINCT b.i AS i ORDER BY i").column("i") == [1, 4]
    transaction.rollback()


def test_an_undirected_hop_follows_an_uncommitted_self_loop_once(chain):
    transaction = chain.begin()
    transaction.execute("MATCH (a:Start) CREATE (a)-[:R {w: 0}]->(a)")
    weights = transaction.execute("MATCH (:Start)-[r]-() RETURN r.w AS w ORDER BY w").column("w")
    transaction.rollback()
    assert weights == [0, 1]


def test_each_row_has_its_own_bound_on_the_length(chain):
    query = """UNWIND [1, 2] AS most MATCH p = (:Start)-[*]->() WHERE length(p) <= most
        RETURN most, count(*) ORDER BY most"""
    assert chain.execute(query).rows == [(1, 1), (2, 2)]


FIRST = np.array([0])


def parallel_hops(count, used=(0,), **options):
    rows = a_frame(r=list(map(RelationshipRef, used))).argument
    return Hops(None, Direction.OUT, rows, a_context(linked(*[(0, 1)] * count), 3), **options)


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ([999, 999], True),
        ([1, 2], False),
        ([0, None], False),
        ([0.0, -0.0], False),
        (["a"] * 2, True),
        ([1, 1.0], False),
    ],
)
def test_a_column_is_uniform_only_if_no_expression_can_tell_its_rows_apart(values, expected):
    assert is_uniform(lift(values)) is expected


def test_a_constant_is_uniform_without_being_listed():
    assert peak_bytes(lambda: is_uniform(ConstantColumn(1, 100_000))) < 100_000


@pytest.mark.parametrize(("used", "allowed"), [((0, 0), [1]), ((0, 1), [0, 1])])
def test_the_relaxed_hops_keep_only_a_restriction_that_all_rows_share(used, allowed):
    (moves,) = parallel_hops(2, used, avoided=("r",)).relaxed().moves(FIRST, FIRST)
    assert moves.relationship.tolist() == allowed


@pytest.mark.parametrize(("size", "sizes"), [(None, [3, 1]), (2, [2, 2])])
def test_moves_come_in_chunks(size, sizes):
    assert [len(moves.node) for moves in parallel_hops(4).moves(FIRST, FIRST, size)] == sizes


def test_a_condition_is_not_evaluated_when_no_hop_is_left():
    test = Mock(reads=(), reads_ends=False)
    assert not list(parallel_hops(1, avoided=("r",), test=test).moves(FIRST, FIRST)) and not test.holds.called


def test_moves_that_all_pass_are_not_copied():
    (moves,) = parallel_hops(2).moves(FIRST, FIRST)
    assert some_moves(moves, np.arange(2)) is moves
