"""The manual builds into a site with every page, which is searched from files alone."""

import pytest
from docs.build_site import ROOT, build, navigation
from playwright.sync_api import expect


def pages_in(entry):
    if isinstance(entry, str):
        return [entry]
    return [page for part in (entry.values() if isinstance(entry, dict) else entry) for page in pages_in(part)]


def test_the_navigation_has_every_page_once():
    listed = [page for page in pages_in(navigation()) if page.startswith("docs/")]
    assert sorted(listed) == sorted(page.relative_to(ROOT).as_posix() for page in (ROOT / "docs").rglob("*.md"))


@pytest.mark.slow
def test_the_site_is_searched_without_a_network(tmp_path, context):
    first, asked = build(tmp_path), []
    context.set_offline(True)
    context.on("request", lambda request: asked.append(request.url))
    page = context.new_page()
    page.goto(first.as_uri())
    page.get_by_role("button", name="Search").first.click()
    page.keyboard.type("rekey")
    page.locator("a", has_text="Changing the key").first.click()
    expect(page.get_by_role("heading", level=1)).to_contain_text("Encryption at rest")
    assert [url for url in asked if not url.startswith(("file:", "blob:", "data:", "about:"))] == []
