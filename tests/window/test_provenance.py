"""An assistant acts on something wrong through MCP, and a person traces and corrects it in the window."""

from concurrent.futures import ThreadPoolExecutor

from playwright.sync_api import expect

from memoradb.server.access.owner_token import ensure_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.server.mcp.talking import call, talk

FERRY, TABLE = "The last ferry leaves at 21:40.", "Book a table for 19:30."


async def learns_and_acts(client):
    episode = "<b>Summer 2019</b>: last departure 21:40"
    ferry = await call(client, "store_memory", content=FERRY, source="external_tool", episode=episode)
    await call(client, "recall_memories", question="When is the last ferry?")
    time = await call(client, "store_memory", content="There is time for dinner.", based_on=[ferry["id"]])
    steps = [{"thought": "Two hours are enough.", "tool": "reserve", "arguments": {"at": "19:30"}, "result": "Done"}]
    decision = {"type": "decision", "based_on": [time["id"]], "task": "Plan Saturday", "steps": steps}
    table = await call(client, "store_memory", content=TABLE, **decision)
    assert await call(client, "list_stale_decisions") == {"memories": []}
    return ferry["id"], table["id"]


async def sees_the_correction(client):
    assert "20:10" in (await call(client, "recall_memories", question="last ferry?"))["memories"][0]["content"]
    (table,) = (await call(client, "list_stale_decisions"))["memories"]
    path = (await call(client, "explain_memory", id=table["id"]))["memories"]
    assert [row.get("problem") for row in path] == [None, None, "corrected"]
    assert not any("said" in row for row in path)


def test_a_wrong_decision_is_traced_to_its_source_and_becomes_stale(db, context, axe):
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=free_port(), grace_seconds=0)
    address = f"http://127.0.0.1:{config.mcp_port}/mcp"
    with running(db, config), ThreadPoolExecutor(1) as assistant, context.new_page() as page:
        ferry, table = assistant.submit(talk, address, learns_and_acts).result()
        assert [(one.client, one.times) for one in db.memory.recipients(ferry)] == [("an assistant", 1)]
        page.goto(f"http://127.0.0.1:{config.http_port}/?token={ensure_token(db.storage.path)}#/memories/{table}")
        sources = page.get_by_role("list", name="What it rests on")
        expect(sources).to_contain_text("<b>Summer 2019</b>")
        sources.get_by_role("link", name=FERRY).click()
        expect(page.get_by_role("list", name="What rests on it")).to_contain_text(TABLE)
        page.keyboard.press("e")
        page.locator("textarea").fill(FERRY.replace("21:40", "20:10"))
        page.keyboard.press("Control+Enter")
        expect(page.locator("textarea")).to_have_count(0)
        expect(page.get_by_role("list", name="What rests on it").locator(".tag")).to_have_text(["Stale", "Stale"])
        assistant.submit(talk, address, sees_the_correction).result()

        page.get_by_role("link", name="Review").click()
        page.get_by_role("link", name="Stale 1").click()
        expect(page.get_by_role("article")).to_contain_text("Corrected since")
        expect(page.locator(".reworded .said")).to_have_text([FERRY, FERRY.replace("21:40", "20:10")])
        axe(page)
        page.get_by_role("button", name="It is still valid").click()
        expect(page.get_by_role("status")).to_contain_text("” as still valid.")
        expect(page.get_by_role("heading", name="No decision is stale")).to_be_visible()
        page.get_by_role("button", name="Undo Z").click()
        page.get_by_role("link", name="See why").click()
        expect(page.get_by_role("article")).to_contain_text("Its evidence has changed")
        expect(sources.locator(".reworded .said")).to_have_text([FERRY, FERRY.replace("21:40", "20:10")])
        axe(page)


def test_a_distilled_fact_leads_to_its_message_and_is_corrected(db, window, axe):
    chat = [{"role": "user", "content": "We took Miso home today"}, {"role": "assistant", "content": "How nice."}]
    message = db.memory.add(chat, space="ada").ids[0]
    fact = db.memory.store("The user has a dog", type="fact", source="llm_inference", space="ada", based_on=message).id
    db.execute("MATCH (m:Memory {id: $id}) SET m.distilled = 'a run'", {"id": fact})
    page = window(f"memories/{fact}")
    expect(page.get_by_role("article")).to_contain_text("distilled it from the messages")
    expect(page.get_by_role("article")).not_to_contain_text("without a conversation")
    axe(page)
    page.get_by_role("list", name="What it rests on").get_by_role("link", name="We took Miso").click()
    expect(page.get_by_role("article")).to_contain_text("How nice.")
    page.get_by_role("list", name="What rests on it").get_by_role("link", name="has a dog").click()
    expect(page.get_by_role("article")).to_contain_text("distilled it from the messages")
    page.keyboard.press("e")
    page.locator("textarea").fill("The user has a cat")
    page.keyboard.press("Control+Enter")
    expect(page.locator("textarea")).to_have_count(0)
    assert [hit.id for hit in db.memory.recall("cat", space="ada")] == [fact]
