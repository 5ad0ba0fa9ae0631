"""The benchmark of stored lists asks the same in Cypher and SQL, also after its writes."""

import pytest

import memoradb

duckdb = pytest.importorskip("duckdb")
tagged = pytest.importorskip("bench.lists.tagged")  # it needs pyarrow

SCANS = [question for questions in tagged.SCANS.values() for question in questions.values()]
CASES = {
    "lists": (tagged.tagged, [*SCANS, tagged.STRING_SCAN], ()),
    "lists after writes": (tagged.tagged, SCANS, tagged.WRITES),
    "texts": (tagged.priced, tagged.CHAINS.values(), ()),
}


@pytest.mark.parametrize("case", CASES)
def test_cypher_and_sql_agree(case):
    generate, questions, writes = CASES[case]
    table = generate(1_200)
    with memoradb.open() as database, duckdb.connect() as peer:
        database.import_arrow(table, label="T")
        peer.from_arrow(table).create("T")
        for write in writes:
            database.execute(write.cypher)
            peer.execute(write.sql)
        for question in questions:
            expected = sorted(peer.execute(question.sql).fetchall(), key=repr)
            assert expected != [(0,)], question.sql
            assert sorted(map(tuple, database.execute(question.cypher)), key=repr) == expected, question.cypher
