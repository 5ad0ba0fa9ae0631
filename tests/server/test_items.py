"""Which statements the simple API runs, and how it ranks and validates."""

import asyncio
from contextlib import closing
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.items import DIMENSIONS, Items
from memoradb.server.options import RequestOptions
from memoradb.server.session import Session

DIMS = [1.0] * DIMENSIONS


@pytest.fixture
def run():
    with asyncio.Runner() as runner:
        yield runner.run


@pytest.fixture
def session():
    with memoradb.open() as database, closing(Endpoint(database, ServerConfig())) as endpoint:
        yield Session(endpoint, "test")


@pytest.fixture
def items(run, session):
    items = Items(session)
    run(items.insert_node({"id": 1}))
    assert len(session.indexes()) == 2
    return items


def test_only_a_heavy_or_keyed_item_needs_a_batch_once_the_schema_exists(run, session, items):
    keyed = Items(Session(session.server, "test", options=RequestOptions(key="once")))
    items.batch = keyed.batch = batch = Mock(wraps=items.batch)
    before = session.server.core.served.statements
    run(items.insert_node({"id": 2}))
    run(items.insert_edge({"from": 1, "to": 2}))
    assert not batch.called
    run(items.insert_node({"id": 3, "numbers": [0] * 50_000}))
    run(keyed.insert_node({"id": 4}))
    assert batch.call_count == 2 and session.server.core.served.statements == before + 4


def test_a_caller_that_may_not_change_the_schema_writes_without_it(run, session, monkeypatch):
    monkeypatch.setattr(Session, "may", lambda *_: False)
    assert run(Items(session).insert_node({"id": 1}))["nodes"] == 1 and not session.indexes()


@pytest.mark.parametrize("dims", [None, DIMS[1:], ["1"] * DIMENSIONS])
def test_a_vector_must_be_a_list_of_as_many_numbers_as_the_index_has(run, items, dims):
    with pytest.raises(ArgumentError, match="`dims` must be"):
        run(items.insert_vector({"id": 1, "dims": dims}))


def test_a_missing_node_is_an_error_and_a_missing_vector_is_not(run, items):
    assert run(items.query_similar(1))["similar"] == []
    with pytest.raises(EntityNotFound):
        run(items.node(2))


def test_a_distant_similar_node_ranks_before_a_near_one_and_that_before_an_unrelated_one(run, items):
    run(
        items.batch(
            {
                "nodes": [{"id": id} for id in (2, 3, 4)],
                "edges": [{"from": 1, "to": 2}, {"from": 2, "to": 3}],
                "vectors": [{"id": id, "dims": DIMS} for id in (1, 3, 4)],
            }
        )
    )
    assert [node["id"] for node in run(items.query_hybrid(1))["results"]] == [3, 2, 4]
