"""The LDBC benchmark has a consistent network and notices different answers. With its clones, the queries run too."""

from datetime import datetime
from decimal import Decimal

import numpy as np
import pytest

import memoradb
from bench import datasets
from bench.ldbc import queries
from bench.ldbc.answers import canonical
from bench.ldbc.layouts import tables_for
from bench.ldbc.network import generate
from bench.ldbc.run import Benchmark
from bench.manual import pages
from bench.public.comparing import agree, is_outrun, rows_with_ratios
from bench.public.files import import_files, save
from bench.saved import load


@pytest.fixture(scope="module")
def tiny():
    return Benchmark(0.02)


def test_the_network_is_seeded_and_every_query_has_parameters(tiny):
    assert generate(tiny.scale) == tiny.network
    assert list(tiny.parameters) == [*queries.SUITES["interactive"], *queries.SUITES["bi"]]


def test_a_reply_comes_after_its_parent_and_shares_its_thread(tiny):
    messages = tiny.network["Message"]
    replies = messages.filter(messages["ParentMessageId"].is_valid())
    parents = messages.take(replies["ParentMessageId"])
    for column in ("MessageId", "creationDate"):
        assert np.all(parents[column].to_numpy() < replies[column].to_numpy())
    for column in ("RootPostId", "RootPostLanguage", "ContainerForumId"):
        assert parents[column] == replies[column]


def test_answers_may_differ_in_form_but_not_in_order():
    def same(query, mine, theirs):
        return agree(canonical(query, mine), canonical(query, theirs))

    assert same("bi1", [(1_000, 0.1 + 0.2)], [(datetime(1970, 1, 1, second=1), Decimal("0.3"))])
    assert same("complex12", [(1, "", "", ["b", "a"])], [(1, "", "", "a;b")])
    assert not same("bi5", [(1,), (2,)], [(2,), (1,)])
    heavy, tied, light = ([1, 2], 2.0), ([1, 3], 2.0), ([1, 4], 0.5)
    assert same("complex14", [heavy, tied, light], [tied, heavy, light])
    assert not same("complex14", [heavy, light], [light, heavy])
    assert canonical("bi11", [(0,)]) == canonical("bi15", [(-1.0,)]) == []


@pytest.mark.parametrize(("seconds", "answer", "expected"), [(1, 7, ["duckdb"]), (5, 7, []), (1, 8, [])])
def test_only_a_far_quicker_peer_with_the_same_answer_outruns_a_peer(seconds, answer, expected):
    slow = [{"warm": 10, "answers": [[(7,)]]}]
    runs = {"memoradb": slow, "duckdb": slow, "ladybug": [{"warm": seconds, "answers": [[(answer,)]]}]}
    assert [name for name in runs if is_outrun(name, runs)] == expected


def test_the_readme_leads_with_the_means_and_says_if_a_query_is_left_out():
    figures = {f"q{ms}": {"memoradb": {"warm": ms}, "duckdb": {"warm": 4}, "ladybug": "fails"} for ms in (1, 4)}
    table = rows_with_ratios(figures, pages.MEAN_TITLES["interactive"])
    figures["q4"]["memoradb"] = "over 10 s"
    table += rows_with_ratios(figures, pages.MEAN_TITLES["bi"])
    saved = {result["name"]: result["table"] for result in load(pages.SAVED)["rows"]}
    lines = pages.markdown(pages._summary(saved | {"ldbc": table})).splitlines()
    assert "all 2 reads | 0.5 times" in lines[2]
    assert "1 of 2 reads | 0.25 times" in lines[3]


@pytest.mark.skipif(
    not all(map(datasets.is_cloned, ("bi", "interactive", "interactive-2"))),
    reason="needs `make data ONLY=bi,interactive,interactive-2`",
)
@pytest.mark.parametrize("suite", queries.SUITES)
def test_the_cypher_gives_the_rows_of_the_sql(tiny, suite, tmp_path):
    duckdb = pytest.importorskip("duckdb")
    save(tables_for(tiny.network, suite, "memoradb"), tmp_path / "data")
    with memoradb.open() as database, duckdb.connect(config={"threads": 1}) as connection:
        import_files(database, tmp_path / "data")
        for name, table in tables_for(tiny.network, suite, "duckdb").nodes.items():
            connection.from_arrow(table).create(name)
        connection.execute(queries.sql_preparation(suite))
        for query, sql in tiny.texts("duckdb", queries.SUITES[suite]).items():
            if projection := queries.projection(query):
                database.execute(projection)
            rows = canonical(query, database.execute(queries.cypher(query), tiny.cypher_values[query]).rows)
            assert rows, query
            assert sorted(rows) == sorted(canonical(query, connection.execute(sql).fetchall())), query
