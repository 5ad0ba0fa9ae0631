"""The manual builds into a site, which is searched from files alone."""

from pathlib import PurePosixPath

from docs.build_site import ROOT, build, navigation, pages_in
from playwright.sync_api import expect

SEARCHES = {
    "delete a memory": "correction",
    "uninstall": "installing",
    "coming from Mem0": "from-mem0",
    "undo an import": "sources",
    "two laptops": "sync",
    "stop capturing": "capture",
    "encrpyt my memories": "encryption",
    "hook not working": "not-remembering",
    "why does it remember irrelevant things": "too-much",
    "turn off reminders": "too-much",
    "move to a new computer": "sync",
    "forget everything about my ex": "erasing",
    "query planner": "explain-profile",
    "ChatGPT connector": "web-and-phone",
}
"""What people look for, and the page that must be among the first three."""


def is_for_contributors_or_a_list_of_names(page):
    return page.parent.name in ("design", "contributing") or page.stem in ("optimizer", "apoc-names", "gds-names")


def test_the_navigation_has_every_page_for_users_once():
    listed = [page for page in pages_in(navigation()) if page.startswith("docs/")]
    pages = (page for page in (ROOT / "docs").rglob("*.md") if not is_for_contributors_or_a_list_of_names(page))
    assert sorted([*listed, "docs/index.md"]) == sorted(page.relative_to(ROOT).as_posix() for page in pages)


def found(page, words):
    """Return the pages of a search's results, best first."""
    page.reload()
    page.get_by_role("button", name="Search").first.click()
    page.keyboard.insert_text(words)
    results = page.get_by_role("dialog").get_by_role("link")
    expect(results.first).to_be_visible()
    return [PurePosixPath(path) for path in results.evaluate_all("links => links.map(link => link.pathname)")]


def test_the_site_is_searched_without_a_network(tmp_path, context):
    first, asked = build(tmp_path), []
    context.set_offline(True)
    context.on("request", lambda request: asked.append(request.url))
    page = context.new_page()
    page.goto(first.as_uri())
    best = {words: [result.stem for result in found(page, words)[:3]] for words in SEARCHES}
    assert {words: pages for words, pages in best.items() if SEARCHES[words] not in pages} == {}
    for words in ("Raft", "pageRank", "apoc"):
        assert not any(map(is_for_contributors_or_a_list_of_names, found(page, words)))
    found(page, "change the encryption key")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", level=1)).to_contain_text("Encryption at rest")
    assert [url for url in asked if not url.startswith(("file:", "blob:", "data:", "about:"))] == []
