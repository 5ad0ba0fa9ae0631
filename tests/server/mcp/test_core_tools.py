"""The small tool set, and the project that the server works out for every tool set."""

import json
import sys
import threading
from pathlib import Path

import mcp_types as types
import pytest
from mcp.client.stdio import StdioServerParameters

import memoradb
from memoradb.cli.mcp import _folder
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.mcp.app import _tool
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.core_tools import INSTRUCTIONS, brief, outside_sections
from memoradb.server.mcp.relay import Client
from tests.memory.distilling.sessions import texts, typed
from tests.ports import free_port
from tests.repositories import a_repository, git
from tests.server.mcp.talking import call, refused, talk
from tests.server.served import Served, serve

LEDGER, SHOP = "example.org/ledger", "example.org/shop"


def test_six_tools_fit_in_8_500_characters_and_the_instructions_name_only_them():
    tools = tools_of(Client("core"))
    assert len(tools) == 6
    assert len(json.dumps([_tool(tool).model_dump(by_alias=True, exclude_none=True) for tool in tools])) < 8_500
    assert {word for word in INSTRUCTIONS.split() if "_" in word} <= {tool.name for tool in tools}
    assert len(INSTRUCTIONS) < 512


@pytest.mark.parametrize("tools", ["core", "all"])
def test_no_tool_shows_an_internal_input(tools):
    for tool in tools_of(Client(tools)):
        is_placed = tool.writes and tool.name != "learn_rules"
        internal = ("current_project", "current_session", "branch", "brief", "keep_secrets", *["project"] * is_placed)
        assert not [name for name in internal if f'"{name}":' in json.dumps(tool.input_schema)]


def test_a_model_gives_cues_and_other_words_and_corrects_cues():
    async def work(client):
        note = {"content": "Ada cannot eat walnuts", "cues": "dessert", "pinned": True, "personal": True}
        id = (await call(client, "store_memory", **note))["id"]
        assert "walnuts" in (await call(client, "get_briefing"))["text"]
        await call(client, "update_memory", id=id, cues=["allergy", "nuts"])
        (found,) = (await call(client, "recall_memories", question="Dinner?", other_words="allergy"))["memories"]
        assert (found["id"], "cues" in found) == (id, False)
        assert (await call(client, "recall_memories", id=id))["memories"][0]["cues"] == "allergy, nuts"

    with serve(mcp=True, mcp_tools="core") as served:
        talk(served.mcp_url, work)


def test_replies_have_only_what_a_model_can_use():
    async def work(client):
        first = await call(client, "store_memory", content="Ada lives in Paris", source="user_input")
        assert first == {"id": first["id"], "status": "created", "holds": "everywhere"}
        second = await call(client, "store_memory", content="Ada lives in Rome")
        assert second["similar"] == [{"id": first["id"], "content": "Ada lives in Paris", "trust": 4}]
        await call(client, "update_memory", id=second["id"], pinned=True)
        found = await call(client, "recall_memories", question="Rome")
        minute = str(served.database.memory.recent()[0].at)[:16].removesuffix("T00:00")
        hit = {"id": second["id"], "content": "Ada lives in Rome", "at": minute, "match": 1.0}
        assert found == {"memories": [hit], "fit": 1.0}
        assert "Rome" in (await call(client, "get_briefing"))["text"]
        assert "Paris" in str(await call(client, "remind", prompt="Does Ada live in Paris?"))
        assert "Paris" not in str(await call(client, "remind", prompt="<private>Ada lives in Paris?</private>"))
        assert "Did you mean `question`?" in await refused(client, "recall_memories", query="Rome")
        assert "takes no `project`" in await refused(client, "store_memory", content="x", project="other")
        assert (await call(client, "store_memory", content="The password is hunter2"))["masked"] == 1
        assert "takes no `keep_secrets`" in await refused(client, "store_memory", content="x", keep_secrets=True)
        assert "no tool" in await refused(client, "query", query="RETURN 1")

    with serve(mcp=True, mcp_tools="core") as served:
        talk(served.mcp_url, work)
        assert served.database.memory.projects() == []


@pytest.mark.parametrize("tools", ["core", "standard"])
def test_a_single_change_is_told_how_many_messages_repeat_it(tools):
    async def work(client):
        old, new = (f"The staging database listens on port {port}" for port in (5544, 6655))
        served.database.memory.add([{"role": "user", "content": f"Mind you: {text}."} for text in (old, new)])
        id = (await call(client, "store_memory", content=old))["id"]
        assert "what it said (1)" in (await call(client, "update_memory", id=id, content=new))["note"]
        assert "note" not in await call(client, "update_memory", id=id, content=f"{new}, as of today")
        wrong = {"wrong": True} if tools == "core" else {"mode": "retract"}
        (removed,) = (await call(client, "forget_memory", ids=[id], **wrong))["memories"]
        assert "what it said (1)" in removed["note"] and removed.get("repeats") == (None if tools == "core" else 1)

    with serve(mcp=True, mcp_tools=tools) as served:
        talk(served.mcp_url, work)


def test_a_former_value_returns_only_if_the_new_one_was_wrong():
    async def work(client):
        old = (await call(client, "store_memory", content="Bo's number is 555-0101"))["id"]
        wrong = (await call(client, "store_memory", content="Bo's number is 555-0102", supersedes=[old]))["id"]
        assert (await call(client, "forget_memory", ids=[wrong], wrong=True))["memories"][0]["restored"] == [old]
        new = (await call(client, "store_memory", content="Bo's number is 555-0199", supersedes=[old]))["id"]
        (hidden,) = (await call(client, "forget_memory", ids=[new]))["memories"]
        assert hidden["status"] == "hidden" and hidden["note"] == "Withheld with it: memories that it had replaced (1)."
        assert [other["id"] for other in hidden["same"]] == [wrong]
        assert (await call(client, "recall_memories", question="Bo's number"))["memories"] == []
        again = await call(client, "store_memory", content="Bo's number is 555-0199", supersedes=[new])
        assert again["status"] == "rejected" and "did not want" in again["similar"][0]["why"]

    with serve(mcp=True, mcp_tools="core") as served:
        talk(served.mcp_url, work)


@pytest.mark.parametrize("tools", ["core", "standard"])
def test_recall_says_when_it_had_to_do_without_the_embedder(tools):
    released = threading.Event()

    def late(texts):
        released.wait()
        return [[1.0, 0.0]] * len(texts)

    async def work(client):
        try:
            return await call(client, "recall_memories", question="What is my job?")
        finally:
            released.set()

    config = ServerConfig(http_port=0, wire_port=0, mcp_port=free_port(), mcp_tools=tools)
    with memoradb.open(embedder=late) as db, running(db, config) as server:
        db.execute("CREATE (:Memory {id: 'a', content: 'Ada works as a nurse', status: 'active'})")
        found = talk(Served(db, server).mcp_url, work)
    assert found["memories"] == [] and "only words" in found["note"]


def test_the_server_stores_and_recalls_in_the_project_of_its_folder(tmp_path):
    ledger, shop = (a_repository(tmp_path / name, f"https://example.org/{name}") for name in ("ledger", "shop"))
    roots = [shop]

    def server(tools):
        arguments = ["-m", "memoradb", "mcp", "--data", str(tmp_path / "data"), "--tools", tools]
        environment = {"PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
        return StdioServerParameters(command=sys.executable, args=arguments, env=environment, cwd=ledger)

    async def list_roots(context):
        return types.ListRootsResult(roots=[types.Root(uri=folder.as_uri()) for folder in roots])

    async def by_roots(client):
        await call(client, "store_memories", items=[{"content": "Test with vitest", "project": "other"}])
        roots.clear()
        await client.session.send_notification(types.RootsListChangedNotification())
        await call(client, "store_memory", content="Test with pytest")
        context = str(await client.get_prompt("memory_context", {"topic": "test"}))
        assert SHOP in context and LEDGER not in context
        reminder = str(await call(client, "remind", prompt="test with what?"))
        assert "pytest" in reminder and "vitest" not in reminder

    async def by_directory(client):
        await call(client, "store_memory", content="Ada rows", everywhere=True)
        await call(client, "store_memory", content="Ada likes tea", type="preference")
        await call(client, "store_memory", content="Ada lives in Rome", supersedes=[paris])
        memory.rename_project(LEDGER, "books")
        found = (await call(client, "recall_memories", question="test"))["memories"]
        assert [(one["content"], one.get("project")) for one in found] == [
            ("Test with pytest", None),
            ("Test with vitest", SHOP),
        ]
        captured = {"project": "books", "session": "captured:1"}
        memory.store("Why are the sums wrong?", speaker="user", **captured)
        note = memory.store("The sums were rounded twice", speaker="assistant", **captured).id
        db.execute("MATCH (m:Memory {id: $id}) SET m.branch = 'sums'", {"id": note})
        assert "rounded" not in (await call(client, "get_briefing"))["text"]
        git(ledger, "checkout", "-b", "sums")
        assert "rounded" in (await call(client, "get_briefing"))["text"]

    with memoradb.open(tmp_path / "data", durability="relaxed") as db:
        memory = db.memory
        paris = memory.store("Ada lives in Paris").id
        talk(server("all"), by_roots, list_roots_callback=list_roots, mode="legacy")
        talk(server("core"), by_directory)
        assert {one.content for one in memory.recent(project="")} == {"Ada rows", "Ada likes tea", "Ada lives in Rome"}


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("CLAUDE_PROJECT_DIR", "a", "a"),
        ("WORKSPACE_FOLDER_PATHS", "a,b", "a"),
        ("PLUGIN_ROOT", "a", ""),
        ("PLUGIN_ROOT", "", None),
    ],
)
def test_a_client_that_starts_the_server_elsewhere_says_so(tmp_path, monkeypatch, name, value, expected):
    monkeypatch.chdir(tmp_path)
    for other in ("CLAUDE_PROJECT_DIR", "WORKSPACE_FOLDER_PATHS"):
        monkeypatch.delenv(other, raising=False)
    monkeypatch.setenv(name, str(tmp_path / value))
    assert _folder() == ("" if expected is None else str(tmp_path / expected))


def test_a_team_shares_and_sees_the_space_of_each_result():
    async def work(client):
        own = (await call(client, "store_memory", content="Standups start at ten"))["id"]
        await call(client, "share_memories", ids=[own], space="team")
        await call(client, "store_memory", content="Standups are short", space="team")

    with serve(mcp=True, mcp_tools="team") as served:
        talk(served.mcp_url, work)
        assert [one.space for one in served.database.memory.recall("standups", space="team")] == ["team"] * 2


def test_an_assistant_fetches_whole_batches_of_a_named_project():
    async def work(client):
        assert '"/shop"' in (await client.get_prompt("learn_rules")).messages[0].content.text
        first = (await client.get_prompt("learn_rules", {"project": "shop"})).messages[0].content.text
        assert 'learn_rules with {"project": "shop"}' in first
        again = (await client.call_tool("learn_rules", {"project": "shop", "again": True})).content[0].text
        assert again == first and 20_000 < len(json.dumps(again)) < 30_000
        assert "prompts wait" not in (await client.call_tool("learn_rules", {"project": "shop"})).content[0].text

    with serve(mcp=True, mcp_tools="core") as served, memoradb.connect(served.http_url) as db:
        typed(db, *(f"{text} {text}" for text in texts(70)))
        talk(served.mcp_url, work)


SECTION = {"heading": "Release\nSteps:", "items": [{"id": "item", "content": "Tag it."}]}


@pytest.mark.parametrize(
    ("id", "content", "is_kept"),
    [("item", "Tag it.", False), ("lead", "Steps:", False), ("other", "Fridays only.", True)],
)
def test_a_text_that_a_section_shows_is_not_repeated(id, content, is_kept):
    result = {"id": id, "content": content}
    assert ("content" in brief(result | {"section": SECTION}, ())) is is_kept
    assert outside_sections([SECTION | {"id": "section"}, result]) == ([0, 1] if is_kept else [0])


@pytest.mark.parametrize(
    ("tools", "tool", "arguments"),
    [
        ("core", "recall_memories", {"question": "Which books have I read?"}),
        ("core", "recall_memories", {"types": ["experience"]}),
        ("all", "list_recent_memories", {}),
        ("all", "search_memories_by_concept", {"names": ["books"]}),
        ("all", "recall_similar", {"to": "The user finished reading volume 99."}),
    ],
)
def test_a_cut_list_says_so_and_its_pages_have_every_match(tools, tool, arguments):
    books = {f"The user finished reading volume {number}." for number in range(14)}

    async def work(client):
        for text in books:
            await call(client, "store_memory", content=text, type="experience", about=["books"])
        first = await call(client, tool, **arguments)
        assert first["next_skip"] == 10 and "about 4 more" in first["note"]
        last = await call(client, tool, **arguments, skip=10)
        assert not {"next_skip", "note"} & last.keys()
        assert {memory["content"] for memory in first["memories"] + last["memories"]} == books

    with serve(mcp=True, mcp_tools=tools) as served:
        talk(served.mcp_url, work)
