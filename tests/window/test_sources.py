"""Sources: an upload is previewed, read, imported again and removed."""

import re
import threading

from playwright.sync_api import expect

from memoradb.exchange import importing
from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.importing import Import
from tests.window.browser import settle, upload

NOTE = "## Recipe\n- feldspar\n- silica &lt;b&gt;\n## Firing\n- cone six\n"
CHAT = "02/11/2020, 09:14 - Ana: The boat is ready\n02/11/2020, 09:15 - Bo: Bring the oars\n"


def test_a_note_is_previewed_read_removed_and_brought_back(db, window, axe) -> None:
    page = window("sources")
    main = page.get_by_role("main")
    main.get_by_role("button", name="Import a file").click()
    upload(page, "Glaze.md", NOTE, "Preview")
    expect(page.get_by_role("list", name="Samples")).to_contain_text("feldspar")
    expect(page.get_by_role("dialog")).to_contain_text("3 memories would be stored.")
    assert db.memory.browse().total == 0
    upload(page, "Glaze.md", NOTE, "Import")
    expect(page.get_by_role("dialog")).to_contain_text("3 memories stored.")
    upload(page, "Glaze.md", NOTE.replace("- feldspar\n", ""), "Preview")
    expect(page.get_by_role("dialog")).to_contain_text("0 memories would be stored. 2 already there. 1 would end.")
    page.keyboard.press("Escape")
    page.keyboard.press("z")
    expect(page.get_by_text("The last change cannot be undone. It was: Imported Glaze.md.")).to_be_visible()
    main.get_by_text("Report on the import of").click()
    page.get_by_role("link", name="Read it, or remove it").click()
    expect(main.get_by_role("heading")).to_have_text(["Glaze.md", "Glaze", "Recipe", "Firing"])
    main.get_by_role("button", name="Remove…").click()
    expect(main).to_contain_text("This removes 3 memories.")
    listed = main.get_by_role("list", name="Memories to remove").get_by_role("listitem")
    expect(listed).to_contain_text(["feldspar", "silica", "cone six"])
    axe(page)
    main.get_by_role("button", name="Remove", exact=True).click()
    expect(main).to_contain_text("3 removed")
    assert db.memory.recall("feldspar") == []
    settle(page)
    page.keyboard.press("z")
    expect(main).to_contain_text("3 memories in use")
    page.get_by_role("link", name="Memories", exact=True).click()
    row = main.get_by_role("link", name="cone six")
    expect(row.get_by_title("Glaze > Firing")).to_be_visible()
    expect(row.locator(".said")).to_have_text("cone six")
    row.click()
    expect(page.get_by_role("article")).to_contain_text(re.compile(r"It is from Glaze\.md, line \d+\."))


def test_importing_again_corrects_the_order_of_dates(db, window) -> None:
    page = window("sources")
    main = page.get_by_role("main")
    main.get_by_role("button", name="Import a file").click()
    upload(page, "chat.txt", CHAT, "Import")
    expect(page.get_by_role("dialog")).to_contain_text("Choose “Day first” or “Month first”.")
    page.keyboard.press("Escape")
    for button, order, day in (("Import a file", "month-first", "11 February"), ("again", "day-first", "2 November")):
        main.get_by_role("button", name=button).click()
        page.get_by_label("Order of dates").select_option(order)
        page.get_by_role("combobox", name="Project").fill("boats" if button == "again" else "")
        upload(page, "chat.txt", CHAT, "Import")
        expect(page.get_by_role("dialog")).to_contain_text("fill in “Your name in chats”")
        page.get_by_role("link", name="Read it, or remove it").click()
        expect(main.get_by_role("heading", name=day)).to_be_visible()
    assert db.memory.browse().total == db.memory.browse(project="boats").total == 2


def test_a_rule_of_a_memory_file_has_a_caption_and_is_marked_in_its_document(db, window, tmp_path) -> None:
    rules = "".join(f"- Keep **shelf {number}** of the kiln clean\n" for number in range(250))
    (tmp_path / "AGENTS.md").write_text(f"# Pottery\n\n## Rules\n\n### Kiln\n\n{rules}")
    Import(db, Reading(), lambda *_: None).run(tmp_path / "AGENTS.md")
    page = window("memories?q=240")
    row = page.get_by_role("link", name="shelf 240")
    expect(row.locator(".said")).to_have_text("Keep shelf 240 of the kiln clean")
    row.click()
    expect(page.locator(".passage .said")).to_contain_text([f"shelf {number}" for number in range(237, 244)])
    page.get_by_role("link", name="The whole note").click()
    expect(page.get_by_role("heading", name="Pottery")).to_be_attached()
    expect(page.locator(".marked")).to_be_in_viewport()
    page.get_by_text("shelf 241", exact=True).click()
    expect(page.get_by_role("article").locator(".text")).to_contain_text("shelf 241")

    page.get_by_role("link", name="Sources").click()
    page.get_by_role("searchbox").fill("230")
    page.locator("a[href$='q=230']").click()
    expect(page.locator(".marked")).to_contain_text("shelf 230")
    expect(page.locator(".marked")).to_be_in_viewport()
    page.get_by_role("searchbox").fill("clean")
    expect(page.get_by_text("Match 1 of 250")).to_be_visible()
    page.get_by_role("button", name="Previous match").click()
    expect(page.locator(".marked")).to_contain_text("shelf 249")
    page.get_by_role("button", name="Remove…").click()
    page.get_by_role("button", name="Next", exact=True).click()
    expect(page.get_by_role("list", name="Memories to remove")).to_contain_text("shelf 19")


def test_a_long_import_shows_its_progress_outside_its_dialog_and_is_cancelled(db, window, axe, monkeypatch) -> None:
    may_go_on = threading.Event()
    monkeypatch.setattr(importing, "BATCH_MEMORIES", 2)
    monkeypatch.setattr(importing, "give_back_freed_memory", lambda: may_go_on.wait(60))  # it follows each batch
    chat = "".join(f"2{day}/03/2025, 09:14 - Ana: Boat {day} is ready\n" for day in range(1, 8))
    page = window("sources")
    page.set_viewport_size({"width": 390, "height": 800})
    main = page.get_by_role("main")
    main.get_by_role("button", name="Import a file").click()
    upload(page, "chat.txt", chat, "Import")
    expect(page.get_by_role("dialog")).to_contain_text("2 memories so far.")
    page.keyboard.press("Escape")
    expect(main).to_contain_text("The counts below are not final.")
    axe(page)
    with page.expect_response(re.compile("import/cancel")):
        main.get_by_role("button", name="Cancel").click()
    may_go_on.set()
    expect(main.get_by_role("alert")).to_contain_text("The import was cancelled. What was stored until then stays.")
    expect(main.get_by_text("2 memories stored.")).to_be_visible()
    assert db.memory.browse().total == 2
