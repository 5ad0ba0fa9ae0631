"""The loading scripts of Neo4j's example graphs run whole."""

import memoradb
from tests.cli.command import memoradb as cli
from tests.external import MOVIES, NORTHWIND


def loaded(script, folder, *options):
    done = cli("shell", str(folder), *options, stdin=script)
    assert done.exit_code == 0, done.output
    with memoradb.open(folder) as db:
        return db.execute("RETURN COUNT { () }, COUNT { ()-->() }").rows[0]


@MOVIES.required
def test_movies(tmp_path):
    assert loaded((MOVIES.path / "scripts/movies.cypher").read_text("utf-8"), tmp_path) == (171, 253)


@NORTHWIND.required
def test_northwind(tmp_path):
    script = (NORTHWIND.path / "scripts/northwind.cypher").read_text("utf-8")
    script = script.replace("https://data.neo4j.com/northwind/", "file:///")
    assert loaded(script, tmp_path, "--import-directory", str(NORTHWIND.path / "import")) == (1_035, 3_139)
