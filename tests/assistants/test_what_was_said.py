"""What was said stays as it was said. The MCP server makes the changes, and the real hook is asked."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from memoradb.exchange.importing import import_source
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.server.mcp.talking import call, talk
from tests.server.served import Served

from .claude_sessions import Client, home  # noqa: F401 - a fixture


@pytest.fixture
def tool(home):  # noqa: F811
    ports = {name: free_port() for name in ("http_port", "wire_port", "mcp_port")}
    with running(home.db, ServerConfig(**ports, mcp_tools="all", grace_seconds=0)) as server:
        url = Served(home.db, server).mcp_url
        yield lambda name, **arguments: talk(url, lambda client: call(client, name, **arguments))


@pytest.fixture
def session(home):  # noqa: F811
    folder = home.repository("shop")
    return lambda: Client(home, folder)


def test_a_message_is_quoted_with_its_correction(tool, session):
    said = "Flags go in LaunchDarkly, and secrets go in Vault."
    session().turn(said, "Understood.")
    earlier = session()
    assert said in earlier.ask("Where do flags go?")
    ((id,),) = tool("query", query="MATCH (m {message: 'prompt'}) RETURN m.id")["rows"]
    tool("update_memory", id=id, content="Flags go in Unleash.", valid_to="")
    told = session().ask("Do secrets go in Vault?")
    assert told.count(f'"{said}"') == 1 and 'now true: "Flags go in Unleash."' in told
    assert "Unleash" in earlier.ask("Go on")
    assert said in str(tool("recall_memories", question="secrets", project="", since=""))


def retract(tool, client, id, words):
    """Capture a turn in which the user's words make the assistant remove a memory. Return the tool's reply."""
    given = {"ids": json.dumps([id]), "mode": "retract"}
    client.write("user", words)
    client.write("assistant", [{"type": "tool_use", "id": "t", "name": "forget_memory", "input": given}])
    result = json.dumps(tool("forget_memory", **given))
    client.write("user", [{"type": "tool_result", "tool_use_id": "t", "content": result}])
    client.write("assistant", [{"type": "text", "text": "Removed."}])
    client.send("Stop", last_assistant_message="Removed.")
    return result


def test_the_words_that_remove_a_message_are_not_marked_as_withdrawn(tool, session):
    session().turn("Prod is in us-east-1, all managed with Terraform.", "Noted.")
    ((id,),) = tool("query", query="MATCH (m {message: 'prompt'}) RETURN m.id")["rows"]
    words = "My mistake, prod is in eu-west-2 and never was in us-east-1."
    assert "The whole message is removed" in retract(tool, session(), id, words)
    told = session().start()
    assert words in told and "withdrawn" not in told


@pytest.mark.parametrize("change", [{"excluded": "private"}, {"source": "external_tool"}])
def test_a_retraction_is_quoted_while_it_is_the_users_and_may_be_read(tool, session, change):
    id = tool("store_memory", content="The user is allergic to penicillin and shellfish.")["id"]
    session().turn("Can I take amoxicillin?", "No: you are allergic to penicillin and shellfish, so avoid amoxicillin.")
    retracting, words = session(), "The test showed that prawns are fine."
    retract(tool, retracting, id, words)
    told = session().ask("May I take amoxicillin today?")
    assert "wrong in whole or in part: " in told and f'; the user said: "{words}"' in told
    retracting.home.db.execute("MATCH (m {content: $words}) SET m += $change", {"words": words, "change": change})
    told = session().ask("May I take amoxicillin today?")
    assert "wrong in whole or in part: " in told and "prawns" not in told


def test_hiding_reaches_the_replies_that_were_given_the_memory(tool, session):
    id = tool("store_memory", content="The user's girlfriend is Sofia; she loves ceramics")["id"]
    informed, prompt = session(), "Plan an evening that my girlfriend loves"
    assert "Sofia" in informed.ask(prompt)
    informed.turn(prompt, "How about a pottery evening with Sofia?")
    informed.turn("And a present?", "A book on ceramics.")
    session().turn("Which city is Bulgaria's capital?", "It is Sofia.")
    assert "A book on ceramics" in str(tool("forget_memory", ids=[id], mode="hide"))
    texts = str(tool("query", query="MATCH (m:Memory) RETURN m.content"))
    assert "pottery" not in texts and "It is Sofia" in texts


def test_hiding_reaches_what_the_memory_replaced(tool, session):
    old = tool("store_memory", content="The user sees the therapist Dr Okonwick on Mondays")["id"]
    (first := session()).turn("I see my therapist Dr Okonwick on Mondays.", "Understood.")
    new = tool("store_memory", content="The user has therapy on Fridays", supersedes=json.dumps([old]))["id"]
    everything = "MATCH (m:Memory) RETURN m.content, m.status ORDER BY m.id"
    before = tool("query", query=everything)
    assert old in str(tool("forget_memory", ids=[new], mode="hide"))
    assert "Okonwick" not in str(tool("query", query=everything)) + session().ask("When do I see my therapist?")
    first.home.db.memory.revive(new)
    assert tool("query", query=everything) == before


def test_a_turn_that_had_ended_when_its_text_was_erased_stays_out(session):
    ended = session()
    for minutes, prompt in ((5, "My locker opens with quokka4711"), (4, "Which rope holds?")):
        before = (datetime.now(UTC) - timedelta(minutes=minutes)).isoformat()
        ended.write("user", prompt, timestamp=before, sessionId=ended.id)
        ended.write("assistant", [{"type": "text", "text": "I see."}], timestamp=before, sessionId=ended.id)
    session().turn("Is quokka4711 easy to guess?", "No.")
    ended.home.db.memory.erase(text="quokka4711")
    ended.send("Stop")
    import_source(ended.home.db, ended.path)
    assert ended.home.said() == ["Which rope holds?", "I see."]
