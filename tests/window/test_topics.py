"""The map of topics, in a browser."""

from playwright.sync_api import expect


def test_a_circle_its_list_and_the_search_agree_and_a_line_shows_what_is_shared(db, window, axe):
    things = ["lamp"] * 3 + ["ladder"] * 21
    db.memory.store_all(
        [
            {"content": f"I lent {day} {thing} to Ingrid", "at": f"2024-03-{day:02}T12:00Z", "session": "chat"}
            for day, thing in enumerate(things, 1)
        ]
    )
    page = window("concepts")
    panel = page.get_by_role("region", name="The chosen topic")
    page.get_by_role("button", name="Ingrid, 24 memories", exact=True).press("Space")
    expect(panel).to_contain_text("24 memories")
    expect(panel).to_contain_text("1 March 2024 24 March 2024")

    db.memory.store("She likes tea", about="Ingrid", at="2020-01-01")
    expect(page.get_by_role("button", name="Ingrid, 25 memories", exact=True)).to_be_visible()
    expect(panel.get_by_role("list", name="Current facts")).to_contain_text("She likes tea")
    panel.get_by_role("button", name="More memories").click()
    expect(panel.get_by_role("listitem")).to_have_count(25)
    page.get_by_role("searchbox", name="Find a topic").fill("ingr")
    expect(page.get_by_role("link", name="Ingrid 25", exact=True)).to_be_visible()
    axe(page)

    page.get_by_role("button", name="Ingrid and lamp, 3 memories in common").press("Enter")
    expect(panel.get_by_role("heading", level=2)).to_have_text("Ingrid and lamp")
    expect(panel.get_by_role("listitem")).to_contain_text(["3 lamp", "2 lamp", "1 lamp"])
    expect(panel.get_by_role("listitem")).to_have_count(3)

    db.memory.store("Good morning", speaker="Ingrid")
    page.get_by_role("searchbox").fill("ingri")
    page.keyboard.press("Enter")
    expect(panel).to_contain_text("26 memories · 1 said by Ingrid · 1 tagged")


def test_exploring_keeps_a_line_of_the_map_and_hides_what_a_neighbour_opened(db, window):
    for text in ("My sister Ingrid lives in Lisbon", "I call Ingrid on Sundays", "I fly to Lisbon with Pedro"):
        db.memory.store(text)
    db.memory.store("I met Pedro at work")
    page = window("concepts/Ingrid")
    nodes = page.locator(".node")
    page.get_by_role("button", name="Lisbon, 2 memories", exact=True).press("Enter")
    expect(nodes).to_have_count(3)
    page.get_by_role("button", name="Ingrid, 2 memories", exact=True).press("Enter")
    page.keyboard.press("h")
    expect(nodes).to_have_count(1)
