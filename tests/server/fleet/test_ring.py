from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from memoradb.server.fleet.ring import Ring, _points

NAMES = [f"customer-{number}" for number in range(300)]
GOLDEN = "322213132133312313121213313233333212333133311133233223321332"
servers = st.dictionaries(st.text("ab.:01", min_size=1, max_size=6), st.integers(1, 3), min_size=2, max_size=8)


def test_the_owners_are_the_same_in_every_release():
    ring = Ring({"10.0.0.1:7600": 1, "10.0.0.2:7600": 1, "10.0.0.3:7600": 2})
    assert "".join(ring.owner(name)[7] for name in ["system", *NAMES[:59]]) == GOLDEN


@settings(max_examples=30)
@given(servers)
def test_only_the_share_of_a_server_that_comes_or_goes_moves(weights):
    gone, *others = weights
    with_it, without = Ring(weights), Ring({name: weights[name] for name in reversed(others)})
    assert all(with_it.owner(name) in (gone, without.owner(name)) for name in NAMES)


@settings(max_examples=30)
@given(servers)
def test_a_higher_weight_moves_databases_only_to_that_server(weights):
    grown = next(iter(weights))
    before, after = Ring(weights), Ring({**weights, grown: weights[grown] + 1})
    assert all(after.owner(name) in (grown, before.owner(name)) for name in NAMES)


def test_a_share_follows_the_weight():
    ring = Ring({"a:1": 1, "b:1": 3})
    assert Counter(ring.owner(f"d{number}") for number in range(10_000))["b:1"] == pytest.approx(7_500, rel=0.04)


def test_the_fullest_of_ten_servers_has_at_most_115_percent_of_the_mean():
    ring = Ring({f"10.0.0.{number}:7600": 1 for number in range(1, 11)})
    assert max(Counter(ring.owner(f"customer-{number}") for number in range(100_000)).values()) <= 11_500


def test_a_ring_of_1000_servers_hashes_only_the_new_one():
    weights = {f"server-{number}:7600": 1 for number in range(1_000)}
    Ring(weights)
    hashed = _points.cache_info().misses
    Ring({**weights, "new-server:7600": 1})
    assert _points.cache_info().misses == hashed + 1
