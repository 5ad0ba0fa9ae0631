"""The shell in a terminal: completion, colours, history, the pager and missing directories."""

import os
import subprocess
import sys

import pytest

from memoradb.memql.syntax.completion import Names, complete
from tests.cli.command import memoradb

NAMES = Names(["Person", "Pet shop"], ["PAYS"], ["price"], ["pi", "point.distance"], ["db.labels"], ["pin"])


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("ma", ["MATCH"]),
        ("MATCH (n:p", ["Person", "`Pet shop`"]),
        ("MATCH ()-[:A|", ["PAYS"]),
        ("MATCH (n {pr", ["price"]),
        ("MATCH (n) WHERE n.p", ["n.price"]),
        ("MATCH (pal:Person) RETURN p", ["pal", "pi", "point.distance"]),
        ("MATCH (n) RETURN n ORDER ", ["BY"]),
        ("MATCH (n) d", ["DELETE", "DETACH"]),
        ("CALL db.", ["db.labels"]),
        ("RETURN $", ["$pin"]),
        ("RETURN 'ma", []),
    ],
)
def test_completion_follows_grammar_and_schema(text, words):
    assert complete(text, NAMES)[1] == words


def test_every_prefix_can_be_completed():
    for text in (
        "AS OF TRANSACTION 1 MATCH (a)-[r*1..2]->(b) SEARCH a IN (VECTOR INDEX i FOR $v LIMIT 1) RETURN [x IN r | x]))",
        "CREATE CONSTRAINT c IF NOT EXISTS FOR (n:A) REQUIRE n.x IS :: LIST<STRING>",
        "LOAD CSV WITH HEADERS FROM 'f' AS r CALL (r) { SHOW INDEXES } IN TRANSACTIONS OF 1 ROWS",
    ):
        assert all(complete(text[:end], NAMES)[0] <= end for end in range(len(text)))


def test_a_misspelt_directory_is_not_made_in_silence(tmp_path):
    memoradb("query", "--data", tmp_path / "people", "CREATE (:Person {age: 1})")
    assert "(:Person) 1 nodes {age: INTEGER}" in memoradb("shell", tmp_path / "people", stdin=":schema;").stdout
    hint = f"Did you mean {tmp_path / 'people'}?"
    assert hint in memoradb("shell", tmp_path / "peple").stderr and not (tmp_path / "peple").exists()
    assert hint in memoradb("query", "--data", tmp_path / "peple", "RETURN 1").stderr


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no pseudo-terminals")
def test_a_session_in_a_terminal(tmp_path):
    ours, theirs = os.openpty()
    settings = {"TERM": "xterm", "XDG_STATE_HOME": str(tmp_path), "PROMPT_TOOLKIT_NO_CPR": "1", "NO_COLOR": ""}
    settings |= {"PAGER": "sed s/rows/paged/", "LINES": "24"}
    command = [sys.executable, "-m", "memoradb", "shell", str(tmp_path / "new")]

    def send(keys, *awaited):
        os.write(ours, keys.encode())
        seen = b""
        for text in awaited:
            while text.encode() not in seen:
                seen += os.read(ours, 4096)
            seen = seen.partition(text.encode())[2]

    with subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs, env=os.environ | settings) as shell:
        os.close(theirs)
        try:
            send("", "Create a new one?")
            send("y\n", "memql>")
            send("CREATE (n:Person)\rRETURN n; // done\r", "1mCREATE", "(:Person)", "memql>")
            send("\x1b[A", "RETURN")
            send("\r", "1 node created", "memql>")
            send("MATCH (n:Pe\t", "rson")
            send(") UNWIND range(1, 50) AS i RETURN i;\r", "100 paged", "memql>")
            send("quit\r")
            assert shell.wait() == 0
        finally:
            shell.kill()
            os.close(ours)
