"""However a fact is corrected or removed, the next session is not told the wrong value. The real hook is asked."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.origin import WINDOW_TOOL, Origin
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.cli.command import memoradb as cli
from tests.ports import free_port
from tests.server.mcp.talking import call, talk
from tests.server.served import Served

from .claude_sessions import Client, home  # noqa: F401 - a fixture

LANGUAGES = {
    "English": (
        "The {} database listens on port {}",
        "Our {} database listens on port {}.",
        "Noted: port {}.",
        "Which port does the {} database listen on?",
    ),
    "German": (
        "Die Datenbank {} lauscht auf Port {}",
        "Unsere Datenbank {} lauscht auf Port {}.",
        "Notiert: Port {}.",
        "Auf welchem Port lauscht die Datenbank {}?",
    ),
    "Japanese": (
        "{}のデータベースのポートは{}です",
        "うちの{}のデータベースはポート{}で動いています。",
        "ポート{}ですね。覚えておきます。",
        "{}のデータベースのポートは何番ですか。",
    ),
}
"""The stored fact, the user's words, the reply and a later question."""
NAMES = "kestrel heron osprey plover puffin gannet merlin curlew avocet dunlin petrel fulmar".split()


def ways(place, served):
    """Return each way of changing a memory, given its id and the right text, and whether that text then holds."""

    def tool(name, **arguments):
        return talk(served.mcp_url, lambda client: call(client, name, **arguments))

    def terminal(*arguments):
        done = cli("memory", *arguments, "--data", place.store)
        assert done.exit_code == 0, done.output
        return done.output

    def window(id, text):
        options = Options(origin=Origin("window", WINDOW_TOOL))
        changed = place.db.execute("CALL memory.update($id, $text)", {"id": id, "text": text}, options=options)
        return place.db.execute("CALL memory.repeats($n)", {"n": changed.summary.transaction}, options=options).rows

    def http(id, text):
        changed = served.request("POST", "/api/v1/memory/update", {"id": id, "content": text}).json()
        return served.request("POST", "/api/v1/memory/repeats", {"number": changed["transaction"]}).json()

    def python(id, text):
        return place.db.memory.repeats(place.db.memory.update(id, text).transaction).note

    return {
        "update_memory": (lambda id, text: tool("update_memory", id=id, content=text), True),
        "store_memory": (lambda id, text: tool("store_memory", content=text, supersedes=[id]), True),
        "forget_memory, wrong": (lambda id, _: tool("forget_memory", ids=[id], wrong=True), False),
        "forget_memory": (lambda id, _: tool("forget_memory", ids=[id]), False),
        "correct": (lambda id, text: terminal("correct", id, text), True),
        "remove, wrong": (lambda id, _: terminal("remove", id, "--why", "wrong"), False),
        "remove, outdated": (lambda id, _: terminal("remove", id, "--why", "outdated"), False),
        "remove, do-not-keep": (lambda id, _: terminal("remove", id, "--why", "do-not-keep"), False),
        "Python": (python, True),
        "HTTP": (http, True),
        "window": (window, True),
        "remove, erase": (lambda id, _: terminal("remove", id, "--why", "erase", "--yes"), False),
    }


def recalled(db, question):
    statement = """CALL memory.recall($question) YIELD content, in_reply_to, reply, follow_up, successor
        RETURN in_reply_to.content, content, reply.content, follow_up.content, successor.content"""
    rows = db.execute(statement, {"question": question}, options=Options(caller=Caller(is_model=True))).rows
    return [db.memory.context(question).text, *map(str, rows)]


@pytest.mark.parametrize("language", LANGUAGES)
def test_the_wrong_value_is_absent_or_followed_by_its_correction(home, language, monkeypatch):  # noqa: F811
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    fact, said, reply, question = LANGUAGES[language]
    folder, db = home.repository("shop"), home.db
    config = ServerConfig(
        http_port=free_port(), wire_port=free_port(), mcp_port=free_port(), mcp_tools="core", grace_seconds=0
    )
    with running(db, config) as server, memoradb.open() as second:
        changes = ways(home, Served(db, server))
        for number, ((way, (change, holds)), name) in enumerate(zip(changes.items(), NAMES, strict=True)):
            wrong, right = str(5_544_330 + number), str(6_655_440 + number)
            id = db.memory.store(fact.format(name, wrong)).id
            Client(home, folder).turn(said.format(name, wrong), reply.format(wrong))
            assert wrong in Client(home, folder).ask(question.format(name))
            answer = change(id, fact.format(name, right))
            assert "repeat" in str(answer), way
            told = Client(home, folder).ask(question.format(name))
            assert is_corrected(told, wrong, right) and (right in told) == holds, way

        db.sync.init(home.path / "target")
        second.sync.join(home.path / "target")
        for number, (way, name) in enumerate(zip(changes, NAMES, strict=True)):
            wrong, right, asked = str(5_544_330 + number), str(6_655_440 + number), question.format(name)
            in_shop = {"prompt": asked, "current_project": "example.org/shop", "branch": "work"}
            for text in (*recalled(db, asked), *recalled(second, asked), second.memory.run(remind, in_shop).text):
                assert is_corrected(text, wrong, right), way


def is_corrected(text, wrong, right):
    """Return whether the last mention of a value, if any, is in its withdrawal or before the right value."""
    before, found, after = text.rpartition(wrong)
    line = before.rpartition("\n")[2]
    return not found or right in after or "in part: " in line or "outdated: " in line
