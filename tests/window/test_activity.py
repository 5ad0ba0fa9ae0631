"""Sessions, the log and the timeline, and the walk from a wrong answer to a right one."""

import csv
import json
from concurrent.futures import ThreadPoolExecutor

import mcp.server  # noqa: F401 - or the client and the server would import its circular modules in two threads at once
from playwright.sync_api import expect

from memoradb.exchange.importing import import_source
from memoradb.memory.operations.remind import remind
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.memory.operations.clients import client, current
from tests.ports import free_port
from tests.server.mcp.talking import talk
from tests.window.browser import settle

WRONG, RIGHT = "The last ferry leaves at 21:40", "The last ferry leaves at 20:10"
QUESTION = "When does the last ferry leave?"


def test_a_person_finds_out_why_an_answer_was_wrong_and_mends_it(db, context, axe) -> None:
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=free_port(), grace_seconds=0)

    def assistant(work):
        with ThreadPoolExecutor() as pool:  # Playwright occupies this thread's event loop
            return pool.submit(talk, f"http://127.0.0.1:{config.mcp_port}/mcp", work).result()

    def answer() -> str:
        reply = assistant(lambda tools: tools.call_tool("recall_memories", {"question": QUESTION}))
        return reply.structured_content["memories"][0]["content"]

    id = client(db, "Mail").store(WRONG).id
    with running(db, config), context.new_page() as page:
        page.goto(f"http://127.0.0.1:{config.http_port}/?token={ensure_token(db.path)}#/log")
        expect(page.locator(".entry")).to_contain_text("Mail stored")
        assert answer() == WRONG
        asked = page.locator(".entry", has_text=QUESTION).last
        expect(asked).to_contain_text("an assistant asked")
        asked.get_by_role("link", name=WRONG).click()

        page.get_by_role("button", name="Correct").click()
        page.locator("textarea").fill(RIGHT)
        page.keyboard.press("Control+Enter")
        expect(page.locator("textarea")).to_have_count(0)

        page.go_back()
        expect(page.locator(".entry").first).to_contain_text("You corrected")
        expect(asked).to_contain_text(f"{WRONG} now says {RIGHT}")
        asked.get_by_role("button", name="Ask again").click()
        expect(asked.locator(".note", has_text="Now it would be given:")).to_contain_text(RIGHT)
        assert answer() == RIGHT

        assistant(lambda tools: tools.call_tool("query", {"query": "MATCH (m:Memory) RETURN m"}))
        assistant(lambda tools: tools.read_resource(f"memoradb://memories/{id}"))
        page.evaluate("""fetch('api/memory/recall', {method: 'POST', body: '{"question": "ferry"}'})""")
        assert [q.operation for q in db.memory.questions(memory=id)] == ["resource", "query", "recall", "recall"]
        axe(page)


def test_the_pages_tell_what_each_assistant_got_and_when(db, window, tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("CLAUDE_CONFIG_DIR", str(tmp_path))
    (tmp_path / "CLAUDE.md").write_text("- Always answer in short sentences\n")
    import_source(db, tmp_path / "CLAUDE.md")
    db.memory.store(WRONG)
    hook = client(db, "claude-code hook")
    hook.run(remind, {"prompt": QUESTION, "session": "s", "late": True})
    hook.run(remind, {"prompt": "ok thanks", "session": "s"})
    client(db, "memoradb memory").recent()

    page = window("activity")
    expect(page.get_by_role("article")).to_contain_text(f"You wrote {QUESTION} Late:")
    page.get_by_role("link", name="Statistics").click()
    expect(page.locator(".lead")).to_contain_text("Assistants were given 1 of them. 1 was only printed in a terminal.")
    page.get_by_role("link", name="Briefing").click()
    expect(page.get_by_text("that Claude Code loads itself")).to_be_visible()
    page.get_by_label("Assistant", exact=True).select_option("codex")
    expect(page.locator("pre")).to_contain_text("short sentences")


def test_a_session_shows_what_it_was_given_and_why_and_one_key_corrects_it(db, window, axe) -> None:
    page = window("activity")
    expect(page.get_by_role("heading", name="No assistant was given anything yet")).to_be_visible()
    db.memory.store("Answer in **short** sentences", type="preference")
    db.memory.store(WRONG)
    hook = client(db, "codex hook")
    hook.briefing(session="first")
    hook.run(remind, {"prompt": QUESTION, "session": "first"})
    session = page.get_by_role("article")
    expect(session.get_by_role("heading", level=3)).to_contain_text(["The session began", f"You wrote {QUESTION}"])
    expect(session.locator(".given")).to_contain_text(["Why: a preference", 'Why: fits the prompt; says "last"'])
    axe(page)

    hook.briefing(session="second")
    listed = page.get_by_role("region", name="Sessions").get_by_role("link")
    expect(listed).to_contain_text(["1 memory", "2 memories"])
    page.keyboard.type("jje")
    page.get_by_label("The memory’s text").fill(RIGHT)  # noqa: RUF001
    page.keyboard.press("Control+Enter")
    expect(session.locator(".given").last).to_contain_text(f"{WRONG} now says {RIGHT}")
    settle(page)
    page.keyboard.type("kr")
    page.get_by_role("dialog").get_by_role("button", name="Outdated").click()
    expect(listed.last).to_contain_text("2 changed since")
    assert current(db) == [RIGHT]

    page.set_viewport_size({"width": 390, "height": 800})
    listed.first.click()
    expect(session.locator(".given")).to_contain_text(["removed"])
    axe(page)
    page.get_by_role("link", name="All sessions").click()
    expect(session).to_be_hidden()


def test_a_memory_is_erased_by_keys_after_a_question(db, window) -> None:
    page = window(f"memories/{db.memory.store('The staging database uses port 5433.').id}")
    expect(page.get_by_role("button", name="Correct")).to_be_visible()
    page.keyboard.type("re")
    expect(page.get_by_role("button", name="Cancel")).to_be_focused()
    page.get_by_role("button", name="Erase, with no undo").click()
    expect(page.get_by_role("article", name="One memory")).to_have_count(0)


def test_an_erased_question_is_not_offered_again(db, window) -> None:
    kept = db.memory.store("The staging database uses port 5433.").id
    client(db, "Phone").recall("staging database of Quokka")
    db.memory.erase(text="Quokka")
    page = window(f"memories/{kept}")
    expect(page.get_by_text("the request has been erased")).to_be_visible()
    expect(page.get_by_role("button", name="Ask again")).to_have_count(0)


def test_the_trail_is_filtered_paged_saved_and_undone(db, window) -> None:
    mail = client(db, "Mail")
    texts = ["=1+1", '<img src=x onerror=alert(1)>, "a"\nb', "שלום עולם", *(f"Note {n}" for n in range(29))]
    for text in texts:
        mail.store(text)
    db.memory.store("Mine")
    page = window("activity?kind=stored")  # its earlier address
    page.get_by_role("button", name="Everything").click()
    page.get_by_label("Who").select_option("Mail")
    expect(page.locator(".entry").first).to_contain_text("Note 28")

    def saved(name: str) -> list[str]:
        with page.expect_download() as download:
            page.get_by_role("button", name=name).click()
        return download.value.path().read_text("utf-8-sig").splitlines(keepends=True)

    assert [json.loads(line)["memories"][0]["content"] for line in saved("JSON lines")] == texts[::-1]
    assert [row["content"] for row in csv.DictReader(saved("CSV"))][::-1] == ["'=1+1", *texts[1:]]
    page.get_by_role("button", name="Undo all down to here").nth(1).click()
    expect(page.get_by_role("status")).to_contain_text("Undid 2 changes to 2 memories.")
    expect(page.get_by_text("undone", exact=True)).to_have_count(2)
    page.keyboard.press("]")
    expect(page.locator(".entry")).to_contain_text(["<img src=x", "=1+1"])
    settle(page)
    page.locator(".entry").last.get_by_role("button", name="Undo", exact=True).click()
    expect(page.locator(".entry").last).to_contain_text("undone")
    expect(page.get_by_role("status")).to_contain_text("Undone: Mail stored “=1+1”.")
    assert current(db) == sorted(["Mine", *texts[1:-2]])


def test_a_conversation_is_undone_and_brought_back(db, window, axe) -> None:
    page = window("timeline")
    expect(page.get_by_text("Nothing is remembered yet.")).to_be_visible()
    db.memory.store("Earlier", at="2024-03-01")
    db.memory.store_all([{"content": f"Stop {n}", "session": "Trip"} for n in range(7)])
    page.get_by_role("button", name="2 more").click()
    page.get_by_role("button", name="Undo conversation").click()
    expect(page.get_by_text("removed", exact=True)).to_have_count(7)
    axe(page)
    page.keyboard.press("z")
    expect(page.get_by_text("removed", exact=True)).to_have_count(0)
    page.get_by_label("Go to").fill("2024-03-05")
    expect(page.locator("article")).to_have_count(1)


def test_the_log_names_a_setting_and_its_switch_ends_the_undo_stack(db, window) -> None:
    db.memory.set_policy(models=True)
    db.memory.set_retention(30)
    page = window("log")
    entries, status = page.locator(".entry"), page.get_by_role("status")
    expect(entries).to_contain_text(["changed the rules of retention", "changed what needs approval"])
    page.get_by_role("button", name="Turn off the query log").dblclick(delay=100)
    expect(status).to_contain_text("Turned off the query log.")
    settle(page)
    expect(entries).to_have_count(3)
    page.keyboard.press("z")
    expect(status).to_contain_text("The last change cannot be undone. It was: Turned off the query log.")
