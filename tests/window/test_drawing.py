"""The drawing of a graph, handled with the mouse, fingers and the keyboard."""

import math
from itertools import combinations
from urllib.parse import urlsplit
from xml.etree import ElementTree

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.window.console import button, centre, drag, editor, run, until

PATHS = "MATCH p = ()-->() RETURN p"
FILM = """
CREATE (a:Person {name: 'Ada'})-[:ACTED {n: 1}]->(f:Film {name: 'Tide'}), (a)-[:WROTE {n: 2}]->(f),
    (f)-[:THANKS {n: 3}]->(a), (a)-[:QUOTES {n: 4}]->(a), (a)-[:QUOTES {n: 5}]->(a)
"""
_MIDDLES = """paths => paths.map(path => {
    const {x, y} = path.getPointAtLength(path.getTotalLength() / 2).matrixTransform(path.getScreenCTM());
    return [x, y];
})"""


def drawing(page: Page) -> Locator:
    return page.get_by_role("group", name="The result as a graph")


def until_apart(page: Page, pixels: float) -> None:
    """Wait until the two nodes are further apart than ``pixels``."""
    until(page, lambda: math.dist(*map(centre, page.locator(".node").all())) > pixels)


def test_the_mouse_chooses_drags_and_zooms_and_the_keyboard_does_too(db, context, window, axe) -> None:
    db.execute(FILM)
    hosts = set()
    context.on("request", lambda request: hosts.add(urlsplit(request.url).netloc))
    page = window("console")
    page.set_viewport_size({"width": 1366, "height": 768})
    run(page, PATHS)
    ada, tide = (drawing(page).get_by_role("button", name=name, exact=True) for name in ("Ada", "Tide"))
    (x, y), still = centre(ada), centre(tide)
    box = drawing(page).bounding_box()
    assert box["width"] * box["height"] > 1366 * 768 / 2

    middles, values = page.locator(".edges path").evaluate_all(_MIDDLES), []
    assert min(math.dist(a, b) for a, b in combinations(middles, 2)) > 10
    for middle in middles:
        page.mouse.click(*middle)
        values.append(page.get_by_role("group", name="Chosen relationship").get_by_role("definition").inner_text())
        button(page, "Close").click()
    assert sorted(values) == list("12345")

    drag(page, ada, -90, 40)
    until(page, lambda: centre(ada) == pytest.approx((x - 90, y + 40), abs=1))
    assert centre(tide) == pytest.approx(still, abs=1)
    expect(ada).to_have_attribute("aria-pressed", "false")
    ada.press("ArrowRight")
    until(page, lambda: centre(ada) == pytest.approx((x - 70, y + 40), abs=1))
    apart = math.dist(centre(ada), still)
    page.mouse.wheel(0, -300)
    until_apart(page, 1.2 * apart)

    tide.press("Space")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.get_by_role("group", name="Chosen relationship")).to_contain_text("Tide")
    expect(drawing(page).get_by_role("button", pressed=True)).to_be_focused()
    axe(page)
    assert hosts == {urlsplit(page.url).netloc}


def test_a_finger_chooses_and_two_zoom(db, browser, link) -> None:
    db.execute(FILM)
    with browser.new_context(has_touch=True, viewport={"width": 390, "height": 844}) as phone:
        page = phone.new_page()
        page.goto(f"{link}#/console?overview=1")
        button(page, "Ada").tap()
        button(page, "Close").tap()
        apart = math.dist(centre(button(page, "Ada")), centre(button(page, "Tide")))
        y = drawing(page).bounding_box()["y"] + 15
        screen = phone.new_cdp_session(page)
        for kind, spread in (("touchStart", 30), ("touchMove", 60), ("touchMove", 90)):
            fingers = [{"x": 195 - spread, "y": y}, {"x": 195 + spread, "y": y}]
            screen.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": fingers})
        until_apart(page, 1.4 * apart)


def test_the_overview_survives_a_reload_and_a_found_node_is_shown_beside_its_text(db, window) -> None:
    db.execute(r"UNWIND range(10, 39) AS i CREATE (:Stop {name: 'Stop ' + i, note: 'It\'s\nhere'})")
    page = window("console?overview=1")
    nodes, panel = page.locator(".node"), page.get_by_role("group", name="Chosen node")
    expect(nodes).to_have_count(30)
    page.reload()
    expect(nodes).to_have_count(30)
    expect(page.get_by_text("no Undo")).to_be_in_viewport()

    rightmost = max(nodes.all(), key=centre)
    name = rightmost.get_attribute("aria-label")
    page.get_by_role("searchbox", name="Find in the drawing").fill(name)
    page.keyboard.press("Enter")
    expect(panel.get_by_role("definition")).to_have_text([name, "It's here"])
    rightmost.hover()  # fails if the panel covers it

    editor(page).fill("RETURN 1")
    page.wait_for_url("**/console")
    page.reload()
    expect(editor(page)).to_have_text("RETURN 1")


def test_a_label_keeps_its_colour_in_other_results_and_after_a_reload(db, window) -> None:
    db.execute("CREATE " + ", ".join(f"(:L{i} {{name: 'n{i}'}})" for i in range(12)))
    page = window("console")

    def colours(ending: str, count: int) -> dict[str, str]:
        run(page, f"MATCH (n) RETURN n ORDER BY n.name {ending}")
        circles = drawing(page).locator("circle[fill]")
        expect(circles).to_have_count(count)
        return dict(circles.evaluate_all("all => all.map(c => [c.parentNode.ariaLabel, c.getAttribute('fill')])"))

    first = colours("", 12)
    assert len(set(first.values())) == 12
    page.reload()
    assert colours("DESC LIMIT 5", 5).items() <= first.items()


def test_a_huge_hub_is_captioned_found_expanded_and_hidden(db, window) -> None:
    db.execute("CREATE (h:Hub {name: 'Zoë'}) WITH h UNWIND range(1, 100000) AS i CREATE (h)<-[:IN]-(:Leaf)")
    page = window("console")
    run(page, f"{PATHS} LIMIT 20000")
    expect(page.locator(".drawn")).to_contain_text("1,000 of at least 10,001 nodes drawn")
    expect(page.locator(".drawn")).to_contain_text("first 10,000 of 20,000 rows")
    expect(page.locator(".captions text").first).to_have_text("Zoë")
    page.get_by_placeholder("Find in the drawing").fill("zoe")
    page.keyboard.press("Enter")
    page.get_by_text("Hide 999 neighbours").click()
    expect(page.locator(".node")).to_have_count(1)
    button(page, "Zoë").dblclick()
    expect(page.get_by_text("25 of 100,000 relationships shown")).to_be_visible()
    button(page, "Hide node").click()
    expect(page.locator(".node")).to_have_count(25)
    expect(page.locator(".edges path")).to_have_count(0)


def test_text_stays_text_on_the_page_and_in_a_saved_picture(db, window, axe) -> None:
    page = window("console?overview=1")
    expect(page.get_by_text("No rows.")).to_be_visible()
    whole = ["</text><script>", "]]>&amp;<img src=x>", "שלום עולם!", "知识图谱"]
    db.execute(
        "CREATE (h:`<a>\x01`) WITH h UNWIND $names AS name CREATE (h)-[:`<b>` {name: name}]->(:T {name: name})",
        {"names": [*whole, "i" * 10_000, "\x00\uffff", " ", ""]},
    )
    run(page, PATHS)
    cut = "i" * 39 + "…"
    with page.expect_download() as download:
        button(page, cut).wait_for()
        button(page, "Save picture").click()
    shapes = [(shape.tag.partition("}")[2], shape.text) for shape in ElementTree.parse(download.value.path()).iter()]
    assert {tag for tag, _ in shapes} == {"svg", "title", "rect", "g", "path", "circle", "text"}
    assert {*whole, cut, "<b>", "T"} <= {text for tag, text in shapes if tag == "text"}
    button(page, cut).click()
    assert page.get_by_role("group", name="Chosen node").evaluate("panel => panel.scrollWidth <= panel.clientWidth")
    expect(page.locator("main img, main script")).to_have_count(0)
    axe(page)
