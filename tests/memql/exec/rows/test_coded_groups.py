"""Grouping by dictionary code gives the same groups as the general hash table, even for mixed input."""

from collections import Counter

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import memoradb
from memoradb.memql.exec.rows import coded_groups
from memoradb.memql.session import Options

TEXT = "MATCH (n:N) RETURN n.name AS name, count(*), count(n.x), sum(n.x), avg(n.x), min(n.x), max(n.name)"


@pytest.fixture(autouse=True)
def always(monkeypatch):
    """Force the fast path, which these small graphs would not trigger."""
    monkeypatch.setattr(coded_groups, "ROWS_MIN", 0)
    monkeypatch.setattr(coded_groups, "CODES_SHARE", 1 << 20)


@settings(deadline=None, max_examples=30, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    st.lists(
        st.tuples(st.sampled_from(["a", "b", "c", None, *"defgh"]), st.sampled_from([1, 2, 3, None])), max_size=30
    ),
    st.sampled_from([None, 7]),
)
def test_groups_by_code_are_those_by_number(rows, other):
    with memoradb.open(None) as database:
        made = [{"name": name, "x": x} for name, x in rows] + [{"name": other, "x": 1}] * 2
        database.execute("UNWIND $rows AS row CREATE (n:N) SET n = row", {"rows": made})
        expected = Counter(database.execute(TEXT, options=Options(kernels="never")).rows)
        for bound in (1, 2, 3, None):
            assert Counter(database.execute(TEXT, options=Options(batch_rows=bound)).rows) == expected


def test_a_dictionary_that_grows_while_rows_come_is_no_matter():
    with memoradb.open(None) as database:
        database.execute("UNWIND range(1, 9) AS i CREATE (:N {name: 'n' + toString(i % 3)})")
        text = "MATCH (n:N) CREATE (:M {name: 'm' + toString(id(n))}) RETURN n.name AS name, count(*) ORDER BY name"
        assert database.execute(text, options=Options(batch_rows=2)).rows == [("n0", 3), ("n1", 3), ("n2", 3)]
