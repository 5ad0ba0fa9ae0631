"""Every view and dialog with markup in each field: accessible, free of errors, and no wider than the screen."""

import pytest
from playwright.sync_api import expect

from tests.window.browser import settle, violations

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=alert(1)>"
VIEWS = "memories sources review stale briefing facts timeline concepts activity insight console".split()
OVERFLOWING = (
    "[...document.querySelectorAll('html, main, dialog[open]')].filter(e => e.scrollWidth > e.clientWidth).length"
)


def test_every_view_and_dialog_is_sound_wide_and_narrow(db, window) -> None:
    page, faults = window(), []
    page.get_by_role("button", name="Load the sample").click()
    expect(page.get_by_role("banner")).to_contain_text("Space sample")
    assert db.memory.recall("ferry") == [] and db.memory.recall("ferry", space="sample")
    names = dict.fromkeys(("speaker", "session", "about", "subject", "object"), MARKUP)
    source = db.memory.store(f"{MARKUP} ferry", predicate="is", **names).id
    db.memory.pin(db.memory.store(f"Decided on {MARKUP}", type="decision", based_on=[source]).id)
    db.memory.update(source, content=f"{MARKUP} ferry boat")

    def check(place: str) -> None:
        for width in (390, 1440):
            page.set_viewport_size({"width": width, "height": 800})
            settle(page)
            faults.extend((place, width, fault) for fault in violations(page))
            if page.evaluate(OVERFLOWING) or page.locator("img[src=x]").count():
                faults.append((place, width, "too wide, or markup"))

    for address in (*VIEWS, f"memories/{source}", "review?policy=1", "memories?q=ferry&as=assistant"):
        page.evaluate("address => location.hash = `#/${address}`", address)
        page.wait_for_function("() => !document.querySelector('main').textContent.includes('Loading…')")
        check(address)
    for keys in ("+", "?", "Control+k", "Control+k import", "Control+k connect"):
        key, *command = keys.split()
        page.keyboard.press(key)
        if command:
            page.keyboard.type(f"{command[0]}\n")
            expect(page.get_by_role("dialog", name=command[0])).to_be_visible()
        expect(page.get_by_role("dialog")).to_be_visible()
        check(keys)
        page.keyboard.press("Escape")
        expect(page.get_by_role("dialog")).to_be_hidden()
    page.evaluate("address => location.hash = address", f"#/memories/{source}")
    page.get_by_role("button", name="Remove R").click()
    check("remove")
    page.keyboard.press("e")
    expect(page.get_by_role("dialog")).to_contain_text(MARKUP)
    check("erase")
    assert not faults, "\n".join(map(str, faults))
