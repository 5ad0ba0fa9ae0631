"""Walk through every view and dialog of the window, narrow and wide, light and dark, and report what is unsound.

``python -m tests.window.every_view STORE`` does so on any store, which it does not change.
"""

import sys
from collections.abc import Iterator
from urllib.parse import quote, urlsplit

from playwright.sync_api import Page, expect

import memoradb
from tests.window.browser import chromium, served, settle, violations, watch
from ui import build

WIDTHS = (390, 1440)
SOURCES_MAX = 4

_OVERFLOWING = """[...document.querySelectorAll('html, main, dialog[open], article .body, .rows')]
    .filter(box => box.scrollWidth > box.clientWidth).map(box => `too wide: ${box.tagName} ${box.className}`)"""
_LONGEST = """\
MATCH (m:Memory) WITH m, coalesce([(m)-[:IN_SESSION]->(s) | s.id][0], '') AS session
WHERE {} RETURN m.id ORDER BY size(m.content) DESC, m.id LIMIT 1"""
_KINDS = {
    "a note": "session CONTAINS 'notes/'",
    "a rule of a memory file": "session = '' AND m.sources IS NOT NULL",
    "a chat message": "m.speaker IS NOT NULL AND NOT session STARTS WITH 'captured:'",
    "a turn of a session": "session STARTS WITH 'captured:'",
    "a decision": "m:Decision",
}


def faults_of(page: Page) -> list[str]:
    """Return what is wrong with the page as it is, at each width."""
    faults: list[str] = []
    for width in WIDTHS:
        page.set_viewport_size({"width": width, "height": 800})
        settle(page)
        found = [*violations(page), *page.evaluate(_OVERFLOWING)]
        found += page.locator("main img[src], main script, main [role=alert].error").evaluate_all(
            "all => all.map(element => element.outerHTML)"
        )
        faults += [f"{width} px: {' '.join(fault.split())}" for fault in found]
    return faults


def _go(page: Page, address: str) -> None:
    page.evaluate("address => location.hash = address", address)
    page.evaluate("() => new Promise(requestAnimationFrame)")
    expect(page.get_by_role("main").get_by_text("Loading…", exact=True)).to_have_count(0)
    settle(page)


def _addresses(page: Page, links: str) -> list[str]:
    return page.locator(links).evaluate_all("links => links.map(link => link.hash)")


def stops(page: Page, db: memoradb.Database) -> Iterator[str]:
    """Show one view or dialog after the other, and name each. The places and tabs are those that the page offers."""
    for place in _addresses(page, "nav[aria-label=Pages] a"):
        _go(page, place)
        for tab in _addresses(page, "header nav a") or [place]:
            _go(page, tab)
            yield tab
    newest = db.memory.browse(limit=1).memories[0]
    word = quote(max(newest.content.split(), key=len))
    addresses = ["review?policy=1", "review?retention=1"]
    addresses += [f"memories?q={word}&as=assistant", f"memories?q={word}&as=words"]
    addresses += [f"concepts/{quote(topic.name, safe='')}" for topic in db.memory.topics(limit=1).topics]
    addresses += [f"activity/{session.number}" for session in db.memory.activity(by_session=True, limit=2).sessions]
    addresses += ["facts", "stale", "insight?by=session"]  # the first two have no tabs while they are empty
    for source in db.memory.sources(limit=SOURCES_MAX):
        (document,) = db.memory.sources(within=source.id, limit=1)
        addresses += [f"sources/{source.id}", f"sources/{quote(document.id, safe='')}"]
    for address in addresses:
        _go(page, f"#/{address}")
        yield address
    for kind, condition in _KINDS.items():
        for (id,) in db.execute(_LONGEST.format(condition)).rows:
            _go(page, f"#/memories/{id}")
            yield kind
            for whole in _addresses(page, "a:text('The whole note')"):
                _go(page, whole)
                expect(page.locator(".marked")).to_be_visible()
                yield f"the document of {kind}"
    _go(page, "#/memories")
    page.get_by_role("button", name="Filters").click()
    page.get_by_label("Select the whole page").check()
    yield "filters and a selection"
    page.keyboard.press("Escape")
    _go(page, f"#/memories/{newest.id}")
    yield from _dialogs(page)


def _dialogs(page: Page) -> Iterator[str]:
    page.get_by_role("button", name="More actions").click()
    yield "the menu of a memory"
    page.keyboard.press("Escape")
    page.keyboard.press("e")
    expect(page.locator("textarea")).to_be_visible()
    yield "the editor"
    page.keyboard.press("Escape")
    for key, typed, name in (
        ("r", "", "Why remove"),
        ("r", "e", "Erase for good"),
        ("+", "", "New memory"),
        ("?", "", "Keys"),
        ("Control+k", "", "Commands"),
        ("Control+k", "import\n", "Import"),
        ("Control+k", "connect\n", "Connect"),
    ):
        page.keyboard.press(key)
        expect(page.get_by_role("dialog")).to_be_visible()
        page.keyboard.type(typed)
        expect(page.get_by_role("dialog", name=name)).to_be_visible()
        yield f"the dialog {name}"
        page.keyboard.press("Escape")
        expect(page.get_by_role("dialog")).to_be_hidden()


def walk(page: Page, db: memoradb.Database) -> dict[str, list[str]]:
    """Return the faults of each stop, including its console errors and requests to other origins."""
    noticed: list[str] = []
    home = urlsplit(page.url).netloc
    watch(page, noticed)
    page.on("request", lambda sent: None if urlsplit(sent.url).netloc == home else noticed.append(f"asked {sent.url}"))
    settle(page)
    faults: dict[str, list[str]] = {}
    for stop in stops(page, db):
        faults[stop] = faults_of(page) + noticed
        noticed.clear()
    return faults


def main(store: str) -> int:
    build.build()
    expect.set_options(timeout=60_000)
    with memoradb.open(store) as db, served(db) as link, chromium() as browser:
        page = browser.new_page()
        page.goto(link)
        faults = walk(page, db)
        print(f"{db.memory.statistics().memories:,} memories, {len(faults)} stops")
    for stop, found in faults.items():
        print(stop, *(found or ["sound"]), sep="\n    " if found else ": ")
    return int(any(faults.values()))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
