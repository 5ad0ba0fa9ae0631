"""What all views share: keys, live changes and a lost connection."""

from playwright.sync_api import expect

import memoradb
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.waiting import eventually

PRELOADED = """() => !!document.querySelector('link[href*="/Console-"]') &&
    [...document.querySelectorAll('link[rel=modulepreload], link[rel=stylesheet]')]
        .every(link => performance.getEntriesByName(link.href).length)"""


def test_keys_lead_to_pages_and_are_listed(window, axe) -> None:
    page = window("nowhere/%E0")
    expect(page).to_have_title("Memories · MemoraDB")
    page.keyboard.type("gtz")
    expect(page).to_have_title("Timeline · MemoraDB")
    expect(page.get_by_text("There is nothing to undo.")).to_be_visible()
    page.keyboard.press("?")
    expect(page.get_by_role("dialog")).to_contain_text("Undo the last change")
    axe(page)


def test_seven_tabs_share_one_connection_to_the_feed(db, window) -> None:
    first, *tabs = [window() for _ in range(7)]
    assert first.evaluate("async () => (await navigator.locks.query()).held.length") == 1
    first.close()
    db.memory.store("The ferry leaves at nine")
    for tab in tabs:
        expect(tab.get_by_text("The ferry leaves at nine")).to_be_visible()


def test_a_window_outlasts_its_server_and_keeps_what_was_typed(db, context) -> None:
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    db.memory.store("The bus leaves at ten")
    page = context.new_page()
    with running(db, config):
        page.goto(f"http://127.0.0.1:{config.http_port}/?token={ensure_token(db.storage.path)}")
        expect(page.get_by_text("leaves at ten")).to_be_visible()
        assert "token" not in page.url and page.evaluate("document.cookie") == ""
        eventually(lambda: page.evaluate(PRELOADED))  # or the browser reports the files that it was still fetching
        expect(page.locator("link[href*='/Drawing-']")).to_have_count(0)  # only a view that draws fetches D3
    expect(page.get_by_text("No connection")).to_be_visible()
    page.get_by_role("searchbox").fill("ferry")
    db.memory.store("The ferry leaves at nine")
    with running(db, config):
        expect(page.get_by_text("leaves at nine")).to_be_visible()
        expect(page.get_by_text("No connection")).to_be_hidden()
        expect(page.get_by_role("searchbox")).to_have_value("ferry")


def test_the_window_names_the_other_machines_and_where_a_memory_came_from(db, window, axe, tmp_path) -> None:
    with memoradb.open() as laptop:
        id = laptop.memory.store("The ferry leaves at nine").id
        laptop.sync.init(tmp_path / "carried", name="laptop")
    db.sync.join(tmp_path / "carried", name="desktop")
    page = window(f"memories/{id}")
    expect(page.get_by_text("It came from the machine laptop.")).to_be_visible()
    page.get_by_role("button", name="1 other machine").click()
    expect(page.get_by_text("laptop was last heard")).to_be_visible()
    axe(page)


def test_five_places_hold_every_released_address(db, window) -> None:
    db.memory.store("The ferry leaves at nine")
    page = window()
    menu = page.get_by_role("navigation", name="Pages")
    expect(menu.get_by_role("link")).to_contain_text(["Memories", "Sources", "Review", "Activity", "Console"])
    for address, place, tab in (
        ("stale", "Review", "Stale"),
        ("briefing?space=work", "Activity", "Briefing"),
        ("facts", "Memories", "Facts"),
        ("concepts/Ada", "Memories", "Topics"),
        ("insight?by=day", "Activity", "Statistics"),
        ("timeline", "Memories", "Timeline"),
    ):
        page.evaluate("address => location.hash = `#/${address}`", address)
        expect(menu.locator("[aria-current=true]")).to_contain_text(place)
        expect(page.get_by_role("banner").locator("[aria-current=page]")).to_contain_text(tab)
    expect(page.get_by_text("The ferry leaves at nine")).to_be_visible()
    page.keyboard.press("Control+k")
    page.keyboard.type("query\n")
    expect(page.get_by_role("textbox", name="Query")).to_contain_text("MATCH")
