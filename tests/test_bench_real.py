"""The benchmark on real graphs reads Debian's format, has valid statements, and notices different answers."""

import memoradb
from bench.public.comparing import summarise
from bench.real import graphs
from bench.real.statements import STATEMENTS

INDEX = """Package: a
Section: games
Pre-Depends: b++ (>= 1:2)
Depends: virtual, c.1:any | a, b++ (<< 3)
Description: a game
 Depends: a

Package: b++
Section: libs
Recommends: a

Package: c.1
Section: libs
"""


def test_a_package_depends_once_on_each_first_alternative_that_exists():
    depends, recommends = (table.to_pydict() for *_, table in graphs.debian(INDEX).edges)
    assert depends == {"src": [0, 0], "dst": [1, 2]}
    assert recommends == {"src": [1], "dst": [0]}


def test_the_statements_are_valid():
    with memoradb.open() as database:
        for statements in STATEMENTS.values():
            for statement in statements:
                database.execute(statement.cypher)


def test_the_peers_are_compared_even_if_memoradb_exceeds_its_limit():
    def rounds(answer):
        return [{"cold": 0.002, "warm": 0.001, "answers": ([[answer]], [(answer,)])}]

    found = summarise("query", {"memoradb": ["over 2 s"], "ladybug": rounds(1), "duckdb": rounds(2)})
    assert found == {"memoradb": "over 2 s", "ladybug": {"warm": 1, "cold": 2}, "duckdb": "differs"}
