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


@pytest.mark.parametrize("users", [3, 9], ids=["all are ids of films too", "some are not"])
def test_tables_shaped_like_movielens_become_users_who_rate_films_with_the_printed_command(users):
    films = range(1, 6)
    tables = {
        "movies": ["movieId,title,genres", *(f"{film},Film {film} (1995),Comedy|Drama" for film in films)],
        "links": ["movieId,imdbId,tmdbId", *(f"{film},011470{film},86{film}" for film in films)],
        "ratings": ["userId,movieId,rating,timestamp"],
        "tags": ["userId,movieId,tag,timestamp", "2,1,funny,1445714994", "2,1,long,1445714996", "3,4,sad,1445715000"],
    }
    for user in range(1, users + 1):
        tables["ratings"] += (f"{user},{film},3.5,964982703" for film in films)
    Path("ml").mkdir()
    for name, lines in tables.items():
        Path(f"ml/{name}.csv").write_text("\n".join(lines))
    again = memoradb(*shlex.split(memoradb("import", "ml").stderr.splitlines()[-1])[1:])
    assert again.exit_code == 0 and "start over" not in again.stderr
    with package.open("graph-2.memoradb") as db:
        rated = db.execute("MATCH (u:User)-[r:RATINGS]->(:Movies) RETURN count(DISTINCT u), sum(r.rating)")
        assert rated.rows == [(users, users * 5 * 3.5)]
        assert db.execute("MATCH (:User)-[:TAGS]->(:Movies)<--(:Links) RETURN count(*)").value() == 3
        assert db.execute("MATCH (u:User) RETURN count(*)").value() == users


def test_no_command_is_printed_that_would_leave_out_the_same_rows_again():
    Path("people.csv").write_text("id,name\n1,Ana\n2,Bo\n")
    Path("knows.csv").write_text("source,target\n1,2\n2,9\n")
    Path("pets.csv").write_text("name,person_id\nRex,2\n")
    result = memoradb("import", ".")
    assert result.exit_code == 3 and "correct the bad rows" in result.stderr and "memoradb import" not in result.stderr
