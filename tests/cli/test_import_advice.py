"""What `memoradb import` advises works when it is pasted."""

import shlex
from pathlib import Path

import pytest

import memoradb as package
from tests.cli.command import memoradb


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MEMORADB_DATA", str(tmp_path / "own"))


@pytest.mark.parametrize("column", ["customer id", "Bo's customer id", 'the "$1" customer id', "a=b:\ncustomer id"])
def test_the_printed_command_links_the_tables_in_a_new_directory(column):
    Path("Bo's shop").mkdir()
    Path("Bo's shop/customers.csv").write_text("id;name\n1;Ana\n")
    Path("Bo's shop/my orders.csv").write_text('item;"{}"\ntea;1\ntea;1\nrice;NULL\n'.format(column.replace('"', '""')))
    command = memoradb("import", "Bo's shop", "--delimiter", ";", "--no-trim").stderr.splitlines()[-1]
    assert "--delimiter" in command and "--no-trim" in command
    again = memoradb(*shlex.split(command)[1:])
    assert again.exit_code == 0 and "4 nodes and 2 relationships" in again.stderr and "To link" not in again.stderr
    with package.open("graph-2.memoradb") as db:
        assert db.execute("MATCH (:MyOrders)-->(c) RETURN c.name").rows == [("Ana",), ("Ana",)]


def test_importing_again_appends_and_says_how_to_start_over():
    Path("nodes.csv").write_text("Id,Label\n0,Ana\n1,Bo\n")
    Path("edges.csv").write_text("Source,Target\n1,0\n")
    assert "start over" not in memoradb("import", ".").stderr
    said = memoradb("import", ".").stderr
    assert "2 nodes and 1 relationship" in said and "To start over, add --data graph-2.memoradb, or delete" in said
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH (:Nodes)-[:EDGES]->() RETURN count(*)").value() == 2


def test_a_query_that_misses_a_label_in_the_own_store_names_the_graph_beside_it():
    Path("customers.csv").write_text("name\nAna\n")
    memoradb("import", "customers.csv")
    memoradb("query", "CREATE (:Note)")
    assert "For ./graph.memoradb, add --data graph.memoradb" in memoradb("query", "MATCH (c:Customers) RETURN c").stderr
    assert "graph.memoradb" not in memoradb("query", "MATCH (n:Note) RETURN n").stderr
    assert "add --data" not in memoradb("query", "--data", "graph.memoradb", "MATCH (n:Note) RETURN n").stderr
