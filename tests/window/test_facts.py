"""Facts by time, splitting a memory, and undoing a span."""

from playwright.sync_api import expect

from tests.memory.operations.moves import lives
from tests.window.browser import settle


def test_facts_are_listed_by_time(db, window, axe) -> None:
    for place, since in (("Paris", "2019"), ("Rome", "2024"), ("Oslo", "2024"), ("Bonn", "2021")):
        lives(db, place, since)
    page = window("facts")
    rows = page.locator(".fact")
    expect(rows).to_contain_text(["Contradicted", "Contradicted"])
    page.get_by_role("button", name="Past facts").click()
    expect(rows).to_contain_text(["1 January 2021 to 1 January 2024", "1 January 2019 to 1 January 2021"])
    rows.get_by_role("link", name="Ada", exact=True).first.click()
    expect(rows).to_have_count(4)
    axe(page)
    page.get_by_role("button", name="Current facts").click()
    page.get_by_label("True on").fill("2020-05-01")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text("Paris")
    page.get_by_label("As believed at").fill("2020-05-01T10:00")
    expect(page.get_by_text("No facts match")).to_be_visible()


def test_a_merge_is_split_and_a_span_is_undone(db, window, axe) -> None:
    ids = [db.memory.store(text).id for text in ("Ada likes tea", "Bo likes tea")]
    db.memory.merge(ids, "They like tea")
    page = window(f"memories/{ids[0]}")
    expect(page.get_by_role("list", name="Wordings")).to_contain_text("Bo likes tea")
    page.get_by_role("button", name="Split all").click()
    expect(page.get_by_role("list", name="Wordings")).to_have_count(0)
    assert {memory.content for memory in db.memory.recent()} == {"Ada likes tea", "Bo likes tea"}

    page.get_by_role("link", name="Activity").click()
    page.get_by_role("link", name="Log", exact=True).click()
    page.get_by_role("button", name="Undo a span").click()
    page.get_by_label("From").fill("2020-01-01T00:00")
    page.get_by_label("Until").fill("2020-01-02T00:00")
    settle(page)
    page.locator("form").get_by_role("button", name="Undo").click()
    expect(page.get_by_role("alert")).to_contain_text("There is no change left")
    axe(page)
    page.get_by_label("Until").fill("")
    settle(page)
    page.locator("form").get_by_role("button", name="Undo").click()
    expect(page.locator(".entry").first).to_contain_text("You undid")
    expect(page.get_by_role("status")).to_contain_text("Undid 4 changes to 2 memories.")
    assert db.memory.recent() == []


def test_a_part_of_a_name_finds_its_facts(db, window) -> None:
    for name in ("Zoë Lund", "Zoë", "Bo Berg"):
        lives(db, "Rome", subject=name, content=f"{name} lives in Rome")
    page = window("facts")
    names = page.locator(".fact p.said > a")
    for search, found in (("Lund", ["Zoë Lund"]), ("berg", ["Bo Berg"]), ("Zoe Lund", ["Zoë Lund"])):
        page.get_by_label("About").fill(search)
        page.keyboard.press("Enter")
        expect(names).to_have_text(found)
    page.get_by_label("About").fill("Zoë")
    page.keyboard.press("Enter")
    expect(names).to_have_text(["Zoë", "Zoë Lund"])
    names.first.click()
    expect(names).to_have_text(["Zoë"])
