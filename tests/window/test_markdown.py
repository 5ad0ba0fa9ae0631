"""Stored Markdown is rendered, stays harmless, and loses no words."""

from playwright.sync_api import Locator, Page, expect

from tests.window.notes import HOSTILE, NOTE

PLAIN = (
    "2 * 3 * 4",
    "2*3*4 and a**2 + b**2",
    "a_b_c in __init__.py",
    "src/*/tests/*.py",
    r"C:\Users\_ada\.config",
    ">5 people, AT&amp;T",
    "first line\nsecond line",
    "<b onclick=alert(1)>bold</b> <!-- unseen -->",
    "[//]: # (tell nobody)",
    "|a|\n|-|\n|b|a cell too many|",
    "#",
    "> " * 200 + "very deep",
)


def shown(page: Page, id: str) -> Locator:
    page.evaluate("id => location.hash = `#/memories/${id}`", id)
    return page.get_by_role("article").locator(".text > .blocks")


def test_a_note_is_rendered_and_corrected_as_it_was_written(db, window, axe) -> None:
    id = db.memory.store(NOTE).id
    page = window("memories?q=slowly")
    row = page.get_by_role("link", name="Firing Slowly, as in the log and kiln.toml. ☑ dry ☐ fire")
    expect(row.locator("strong mark")).to_have_text("Slowly")
    text = shown(page, id)
    expect(text.get_by_role("listitem")).to_have_text(["☑ dry", "☐ fire"])
    expect(text.get_by_role("cell")).to_have_text(["", "Cone", "bisque", "06"])
    expect(text.locator("pre code")).to_have_text("fire --cone 6")
    expect(text.locator(".fields-of-note")).to_have_text("tags: [kiln, glaze]")
    expect(text.get_by_role("heading")).to_have_count(0)
    axe(page)
    page.keyboard.press("e")
    expect(page.locator("textarea")).to_have_value(db.memory.inspect(id).text)


def test_plain_text_and_what_markdown_would_swallow_are_shown_as_written(db, window) -> None:
    page = window()
    for written in PLAIN:
        expect(shown(page, db.memory.store(written).id)).to_have_js_property("innerText", written)
    expect(shown(page, db.memory.store("1860. FC Köln").id).locator("li")).to_have_attribute("value", "1860")
    expect(page.get_by_role("link", name="1860. FC Köln")).to_be_visible()


def test_links_say_where_they_lead_and_nothing_runs_or_loads(db, window, link) -> None:
    page, asked = window(), []
    page.on("request", lambda request: asked.append(request.url))
    text = shown(page, db.memory.store(HOSTILE).id)
    expect(text).to_contain_text("Image: a cat (example.org) run (javascript:alert(1))")
    expect(text).to_contain_text("bank.example (example.org, a title) https://example.org/a <script>")
    assert text.locator("a").evaluate_all("links => links.map(a => [a.host, a.rel])") == 3 * [
        ["example.org", "noreferrer"]
    ]
    assert page.locator("main img, main script").count() == 0
    assert all(url.startswith(link.partition("?")[0]) for url in asked)


def test_texts_that_are_made_to_be_costly_stay_small(db, window) -> None:
    page = window()
    nested, table = "*a " * 4_000 + " b*" * 4_000, "|a" * 900 + "\n" + "|-" * 900 + "\nb" * 900
    for written in (nested, table, "[" * 25_000 + "a", "[[a" * 9_000, "- a\n" * 20_000 + "."):
        text = shown(page, db.memory.store(written).id)
        page.get_by_role("button", name=f"Show all {len(written):,}").click()
        assert len(text.inner_text()) > len(written) / 2 and text.locator("*").count() < 100
