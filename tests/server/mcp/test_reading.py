"""``recall_memories`` opens, lists and takes a project, and an excerpt does not replace a whole text."""

import pytest

from memoradb.core.origin import PROGRAM
from memoradb.memory.operations.remind import remind
from tests.memory.ranking.captured_sessions import CORRECTION, LINT, PLAN, captured, linting, rounding
from tests.server.mcp.talking import call, refused, talk
from tests.server.served import serve

STEPS = "\n".join(f"Step {n}: turn valve{n} to the left, and wait for gauge{n} to settle." for n in range(40))


@pytest.fixture(params=["core", "standard"])
def served(request):
    with serve(mcp=True, mcp_tools=request.param) as running:
        yield running


async def recalled(client, **arguments):
    return [memory["content"] for memory in (await call(client, "recall_memories", **arguments))["memories"]]


def test_an_excerpt_is_opened_whole_and_cannot_replace_the_text(served):
    id = served.database.memory.store(STEPS).id

    async def work(client):
        (excerpt,) = await recalled(client, question="valve17")
        assert await recalled(client, id=id) == await recalled(client, question=id) == [STEPS] != [excerpt]
        assert "no memory `x`" in await refused(client, "recall_memories", id="x")
        mended = excerpt.replace("left", "right", 1)
        assert "`expected`: 1" in await refused(client, "update_memory", id=id, content=mended)
        assert "would be lost" in await refused(client, "store_memory", content=mended, supersedes=[id])
        assert "note" not in await call(client, "update_memory", id=id, content=STEPS.replace("left", "right"))
        assert "characters" in (await call(client, "update_memory", id=id, content=STEPS[:900], expected=2))["note"]
        await call(client, "store_memory", content="The valves are automatic now", supersedes=[id])
        assert (await call(client, "recall_memories", id=id))["memories"][0]["status"] == "ended"
        served.database.memory.forget(id, mode="hide")
        assert "hidden" in await refused(client, "recall_memories", id=id)

    talk(served.mcp_url, work)


def test_a_very_long_text_is_read_page_by_page(served):
    text = STEPS * 8 + '\u2028"\x01\U0001f600' * 3_000
    id = served.database.memory.store(text).id

    async def work(client):
        pieces, reply = [], {"next_skip": 0}
        while "next_skip" in reply:
            reply = await call(client, "recall_memories", id=id, skip=reply["next_skip"])
            pieces += [memory["content"] for memory in reply["memories"]]
        return "".join(pieces)

    assert talk(served.mcp_url, work) == text


def test_it_lists_without_a_topic_and_finds_a_project_by_its_short_name(served):
    memory = served.database.memory
    for project in ("example.org/acme/ledger", "example.org/acme/shop", "/home/ada/shop", "example.org/old-name", None):
        memory.store(f"Fact of {project}", project=project)
    memory.rename_project("example.org/old-name", "books")

    async def work(client):
        for question in ("", "What do you know about me?", "list all memories"):
            assert len(await recalled(client, question=question)) == 5
        assert (await call(client, "recall_memories", limit=3))["next_skip"] == 3
        assert "next_skip" not in await call(client, "recall_memories", limit=3, skip=3)
        assert "no `question`" in (await call(client, "recall_memories", question="zebras"))["note"]
        assert await recalled(client, question="fact", project="Ledger") == ["Fact of example.org/acme/ledger"]
        assert await recalled(client, project="acme/shop") == ["Fact of example.org/acme/shop"]
        assert await recalled(client, project="old name") == ["Fact of example.org/old-name"]
        assert "`/home/ada/shop`" in await refused(client, "recall_memories", project="shop")
        assert "`books`" in await refused(client, "recall_memories", project="edger")

    talk(served.mcp_url, work)
    assert memory.recall(project="ledger") == []


def test_a_message_is_opened_with_its_thread(served):
    report, plan, *_ = rounding(served.database)

    async def work(client):
        opened, earlier, later, *_ = (await call(client, "recall_memories", id=plan))["memories"]
        assert (opened["content"], earlier["id"], later["content"]) == (PLAN, report, CORRECTION)
        assert (earlier["why"], later["why"]) == ("earlier in its thread", "later in its thread")

    talk(served.mcp_url, work)


def test_a_stored_turn_that_was_off_the_record_is_not_given_quoted_or_opened(served):
    secret = ("user", "I keep a quokka. Please don't remember that."), ("assistant", "The quokka stays between us.")
    *_, reply = captured(served.database, "s", ("user", "How do I lint?"), ("assistant", LINT, True), *secret)

    async def work(client):
        for arguments in ({"question": "quokka"}, {"question": "How do I lint?"}, {}):
            assert "quokka" not in str(await call(client, "recall_memories", **arguments))
        assert "did not want" in await refused(client, "recall_memories", id=reply)
        assert "kept_out" in str(await call(client, "forget_memory", keep_out="turn"))

    talk(served.mcp_url, work)


def test_the_one_session_whose_turn_is_under_way_is_left_out(served):
    db = served.database
    linting(db)

    def prompt(session, client="assistant hook", **setting):
        token = PROGRAM.set(client)
        db.memory.run(remind, {"prompt": "Go on", "session": session, **setting})
        PROGRAM.reset(token)

    async def work(client):
        async def is_given():
            return LINT in await recalled(client, question="linter")

        assert await is_given()
        named = await client.call_tool("recall_memories", {"question": "linter"}, meta={"threadId": "lint"})
        assert named.structured_content["memories"] == []
        prompt("lint")
        prompt("of another client", "other hook")
        prompt("of another project", current_project="shop")
        assert not await is_given()
        prompt("parallel")
        assert await is_given()
        captured(db, "parallel", ("user", "Go on"), ("assistant", "Done."))
        assert not await is_given()

    talk(served.mcp_url, work)
