"""No tool, hook, prompt or resource gives a model what the policy withholds, or what is hidden."""

import pytest

from memoradb.memory.schema import Status
from memoradb.server.mcp import catalogue
from tests.server.mcp.talking import call, talk
from tests.server.served import serve


@pytest.mark.parametrize("verdict", [None, "retract", "keep", "hide"])
def test_a_text_is_given_only_once_it_is_kept(verdict, monkeypatch):
    monkeypatch.setattr(catalogue, "_STANDARD", {**catalogue._STANDARD, **catalogue._MORE})
    with serve(mcp=True) as served:
        memory, text = served.database.memory, "Ada breeds zebras"
        source = memory.store("Ada has a farm", session="s").id
        memory.set_policy(sources="external_tool")
        triple = {"subject": "Ada", "predicate": "breeds", "object": "zebras"}
        held = memory.store(text, source="external_tool", session="s", episode=text, based_on=source, **triple)
        resting = memory.store("Buy hay", type="decision", based_on=held.id).id
        memory.pin(held.id)
        if verdict == "hide":
            memory.decide(held.id, "keep")
            memory.set_policy(sources=[])
            held = memory.forget(held.id, "hide")[0]
        elif verdict:
            memory.decide(held.id, verdict)
        inputs = dict.fromkeys(("question", "task", "prompt", "to", "content"), "Ada breeds") | {
            **dict.fromkeys(("names", "start"), "Ada"),
            **{"statuses": list(Status.NAMES), "depth": 4, "which": "all", "expected": 99},
            **{"query": "MATCH (n) RETURN n", "number": held.transaction, "session": "s"},
        }

        async def leaks(client):
            answers = {"prompt": await client.get_prompt("memory_context", {"topic": "Ada breeds"})}
            for tool in (await client.list_tools()).tools:
                names = tool.input_schema["properties"]
                for id in (source, held.id, resting)[: 3 if "id" in names else 1]:
                    given = {name: value for name, value in (inputs | {"id": id}).items() if name in names}
                    answers[f"{tool.name} {id}"] = await client.call_tool(tool.name, given)
            for uri in (*(one.uri for one in catalogue.RESOURCES), f"memoradb://memories/{held.id}"):
                try:
                    answers[uri] = await client.read_resource(uri)
                except Exception as error:
                    answers[uri] = error
            for statement in ("MATCH (n) RETURN n", "CALL db.changes(0)", "AS OF TRANSACTION 4 MATCH (n) RETURN n"):
                answers[statement] = await call(client, "query", query=statement)
                assert "farm" in str(answers[statement])
            memory.set_policy(allow_query=True)
            assert "zebra" in str(await call(client, "query", query="MATCH (n) RETURN n"))
            return {name.split()[0] for name, answer in answers.items() if "zebra" in str(answer)}

        found = talk(served.mcp_url, leaks)
        assert found >= {"prompt", "remind", "recall_memories", "memory_impact"} if verdict == "keep" else not found
