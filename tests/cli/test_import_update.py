"""`memoradb import --update` in a directory and on a server, where it has the caller's rights."""

import re
import shlex
from pathlib import Path

import pytest

import memoradb as package
from memoradb.server.access.tokens import add_token
from tests.cli.command import memoradb
from tests.server.served import serve

NAMES = "MATCH (p:People) RETURN p.name ORDER BY p.name"


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(*names):
    Path("people.csv").write_text("id,name\n" + "".join(f"{number},{name}\n" for number, name in enumerate(names)))


@pytest.fixture(params=["directory", "holder", "http", "wire"])
def place(request):
    """The options that name a database."""
    if request.param == "directory":
        yield ["--data", "store"]
        return
    with serve(path="store") as served:
        yield ["--data", "store"] if request.param == "holder" else ["--url", getattr(served, f"{request.param}_url")]


def test_each_refusal_names_an_option_that_goes_on(place):
    def run(*options):
        return memoradb("import", "people.csv", *place, *options)

    def advised(*options):
        hint = run(*options).exception.hint
        return [*options, *shlex.split(re.search(r"--[^.]*", hint)[0])]

    save(*range(30))
    assert "Imported 30 nodes" in run("--index").stderr and "imported already" in run().stderr
    memoradb("query", *place, "MATCH (p {id: 9}) SET p.name = -1 CREATE (p)-[:OWN]->(:Own)")
    assert "overwrite 1 edit of `name`" in run("--update", "--dry-run").stdout
    save("Ada", "Bo")
    options = []
    for _ in range(4):
        options = advised(*options)
    assert options == ["--update", "--retype", "name", "--delete-many", "--delete-links"]
    assert "This would change 2 nodes, delete 28 nodes and 1 relationship." in run(*options, "--dry-run").stdout
    assert "Changed 2 nodes, deleted 28 nodes and 1 relationship in" in run(*options).stderr
    assert "Changed nothing" in run("--update").stderr
    assert memoradb("query", *place, "--format", "csv", NAMES).stdout.split() == ["p.name", "Ada", "Bo"]


def test_a_refused_source_leaves_nothing(place):
    save("Ada")
    Path("knows.csv").write_text(":START_ID,:END_ID\n0,7\n")
    refused = memoradb("import", "people.csv", "knows.csv", *place)
    assert "Nothing was imported" in refused.exception.hint
    assert memoradb("query", *place, "--format", "csv", NAMES).stdout.split() == ["p.name"]


def test_a_caller_has_its_rights_and_knows_only_the_sources_of_its_spaces():
    package.open("store").close()
    tokens = {name: memoradb("token", "add", name, "--data", "store", "--space", name).stdout.strip() for name in "ab"}
    tokens["reader"], tokens["owner"] = add_token("store", "reader", read_only=True), add_token("store", "owner")
    with serve(path="store") as served:

        def run(name, *options):
            return memoradb("import", "people.csv", "--url", served.http_url, "--token", tokens[name], *options)

        def query(name, text):
            with package.connect(served.http_url, token=tokens[name]) as client:
                return [row[0] for row in client.execute(text).rows]

        save("Ada", "Bo")
        assert run("reader").exit_code == 1
        assert "--index has no effect" in run("a", "--index").stderr
        assert query("b", "CALL bulk.notes()") == []
        save("Cy")
        assert run("b", "--update").exit_code == 0
        assert (query("a", NAMES), query("b", NAMES)) == (["Ada", "Bo"], ["Cy"])
        assert run("a", "--update").exit_code == 0 and query("owner", NAMES) == ["Cy", "Cy"]
        with pytest.raises(package.MemoraDBError):
            query("owner", "CALL bulk.swapNote('erasures', null, 'x')")


def test_two_clients_cannot_both_commit_the_record_of_a_source():
    swap = "CALL bulk.swapNote('source:x', null, 'record')"
    with package.open(None) as db:
        first, second = db.begin(isolation="snapshot"), db.begin(isolation="snapshot")
        first.execute(swap), second.execute(swap)
        first.commit()
        with pytest.raises(package.WriteConflict, match="Another import"):
            second.commit()
