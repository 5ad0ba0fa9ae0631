"""Every view and dialog with markup in each field: accessible, free of errors, and no wider than the screen."""

from playwright.sync_api import expect

from tests.window.browser import upload
from tests.window.every_view import walk
from tests.window.notes import HOSTILE, NOTE

MARKUP = "<img src=x onerror=alert(1)>"
WIDE = f"{'w' * 200}\n\n```\n{'w' * 200}\n```\n\n{'| cell ' * 40}\n{'|-' * 40}\n\n###### Deep\n[](https://example.org)"


def test_every_view_and_dialog_is_sound_wide_and_narrow(db, window) -> None:
    page = window()
    page.get_by_role("button", name="Load the sample").click()
    expect(page.get_by_role("banner")).to_contain_text("Space sample")
    assert db.memory.recall("ferry") == [] and db.memory.recall("ferry", space="sample")
    page.get_by_role("button", name="Import a file").click()
    upload(page, "Kiln.md", f"{NOTE}\n## {MARKUP}\n\n{HOSTILE}\n\n{WIDE}", "Import")
    page.get_by_role("link", name="Read it, or remove it").click()
    names = dict.fromkeys(("speaker", "session", "about", "subject", "object"), MARKUP)
    source = db.memory.store(f"{MARKUP} ferry", predicate="is", **names).id
    db.memory.pin(db.memory.store(f"Decided on {HOSTILE}\n\n{WIDE}", type="decision", based_on=[source]).id)
    db.memory.update(source, content=f"{NOTE}\n{HOSTILE}\n\n{WIDE}")

    faults = walk(page, db)

    assert {"#/insight", "the document of a note", "a chat message", "a decision"} <= faults.keys()
    assert {stop: found for stop, found in faults.items() if found} == {}
