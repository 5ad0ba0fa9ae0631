"""The review and the graph of topics, in a browser."""

import re

from playwright.sync_api import expect

from memoradb.sample import memories
from tests.window.browser import settle


def test_each_case_is_decided_with_one_key_and_can_be_undone(db, window, axe):
    memories.load(db)
    page = window("review")
    question, menu = page.get_by_role("region", name="The question"), page.get_by_role("navigation", name="Pages")

    def press(key, shown, waiting):
        page.keyboard.press(key)
        expect(question).to_contain_text(shown)
        expect(menu).to_contain_text(f"{waiting} waiting")

    expect(question).to_contain_text("Given to Desktop chat")
    axe(page)
    press("2", "sleeps badly", 6)
    assert "21:40" not in str([found.content for found in db.memory.recall(memories.FERRY_QUESTION)])
    page.keyboard.press("e")
    page.get_by_role("textbox").first.fill("Robin sleeps well.")
    press("Control+Enter", "sleeps well", 6)
    press("y", "Is this the same?", 5)
    press("z", "sleeps well", 6)
    press("n", "Is this the same?", 5)
    press("1", "Golden Anchor", 4)

    db.memory.store("<img src=x onerror=alert(1)> שלום " + "x" * 1_000_000, proposed=True)
    expect(menu).to_contain_text("5 waiting")
    expect(question).to_contain_text("Golden Anchor")
    press("m", "<img src=x", 1)
    expect(question).to_contain_text("Show all 1,000,034 characters")
    page.keyboard.press("a")
    expect(page.get_by_role("heading", name="Nothing waits for you")).to_be_visible()


def test_the_policy_holds_a_memory_back_until_it_is_kept(db, window, axe):
    db.execute("CREATE (:Memory {id: '00', content: 'An old guess', status: 'proposed', space: 'work'})")
    page = window("review")
    page.get_by_role("link", name="What needs approval").click()
    page.get_by_label("Somebody else").check()
    expect(page.get_by_text("Policy saved.")).to_be_visible()
    axe(page)
    db.memory.store("The shop opens at 9")
    db.memory.store("The shop opens at 10")
    db.memory.store("Bo rows", source="external_tool")
    page.get_by_role("link", name="Back to the review").click()
    page.get_by_role("link", name="Held back").click()
    question = page.get_by_role("region", name="The question")
    expect(question).to_contain_text("May assistants use this?")
    assert not db.memory.recall("Bo rows")
    page.keyboard.press("y")
    expect(question).to_contain_text('One says "9"')
    axe(page)
    page.keyboard.press("r")
    expect(page.get_by_role("heading", name="Nothing waits for you")).to_be_visible()
    assert [memory.content for memory in db.memory.recent()] == ["Bo rows", "The shop opens at 10"]
    page.get_by_role("link", name="1 expired").click()
    expect(question).to_contain_text("An old guess")


def test_the_graph_of_topics_grows_by_nine(db, window, axe):
    page = window("concepts")
    expect(page.get_by_text("No topics yet")).to_be_visible()
    items = [{"content": f"No. {i}", "about": "Ada", "concepts": f"<b>{i}"} for i in range(30)]
    db.memory.store_all([*items, {"content": "Far away", "concepts": ["<b>0", "far/#?"]}])
    sized = re.compile(r", \d+ memor(y|ies)$")  # lines are buttons too
    expect(page.get_by_role("group", name="The map of topics").get_by_role("button", name=sized)).to_have_count(32)
    page.get_by_role("link", name="Explore from here").click()
    circles = page.get_by_role("group", name="Topics that share memories").get_by_role("button", name=sized)
    expect(circles).to_have_count(10)
    axe(page)
    page.get_by_role("button", name="Show 9 more").click()
    expect(circles).to_have_count(19)
    page.get_by_role("button", name="<b>0, 2 memories", exact=True).press("Enter")
    expect(circles).to_have_count(20)
    expect(page.get_by_role("link", name="Far away")).to_be_visible()
    page.keyboard.press("h")
    expect(circles).to_have_count(19)
    page.get_by_role("searchbox", name="Find a topic").fill("FAR")
    page.get_by_role("link", name="far/#?").click()
    expect(circles).to_have_count(2)


def test_a_hidden_memory_is_erased_or_restored_with_a_key(db, window, axe):
    db.memory.forget([db.memory.store(text).id for text in ("Bo rows", "Ada is ill")], "hide")
    page = window("review")
    question, dialog = (
        page.get_by_role("region", name="The question"),
        page.get_by_role("dialog", name="Erase for good"),
    )
    expect(question).to_contain_text("Ada is ill")
    page.keyboard.press("x")
    expect(dialog).to_contain_text("Erase 1 memory for good?")
    expect(dialog).to_contain_text("transcripts")
    axe(page)
    page.keyboard.press("Shift+Tab")  # from Cancel
    page.keyboard.press("Enter")
    expect(dialog).to_contain_text("The files are purged.")
    page.keyboard.press("Escape")
    expect(question).to_contain_text("Bo rows")
    page.keyboard.press("r")
    expect(question).to_contain_text("Is this right?")
    assert [memory.content for memory in db.memory.browse(state="all").memories] == ["Bo rows"]


def test_the_memories_that_say_the_same_can_be_erased_in_one_step(db, window):
    db.memory.store("Call me on 415-555-0173")
    db.memory.forget(db.memory.store("My number is 415-555-0173").id, "hide")
    page = window("review")
    expect(page.get_by_role("region", name="The question")).to_contain_text("My number")
    page.keyboard.press("x")
    dialog = page.get_by_role("dialog", name="Erase for good")
    dialog.get_by_role("button", name="Erase these too").click()
    expect(dialog).to_contain_text("Erase 2 memories for good?")
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")
    assert db.memory.browse(state="all").memories == []


def test_what_is_held_back_is_removed_with_the_same_dialog(db, window):
    db.memory.set_policy(sources=["external_tool"])
    db.memory.store_all([{"content": text, "source": "external_tool"} for text in ("Bo rows", "Ada is ill")])
    page = window("review")
    for key, left in (("d", 1), ("o", 0)):
        page.get_by_role("link", name="Held back").first.click()
        page.get_by_role("button", name="Remove…").click()
        page.keyboard.press(key)
        expect(page.get_by_role("link", name="Held back")).to_have_count(left)
    assert [db.memory.browse(state=state).total for state in ("hidden", "archived")] == [1, 1]


def test_one_gesture_decides_one_case_and_undo_names_it(db, window):
    db.memory.set_policy(sources=["external_tool"])
    texts = ("Bo rows", "Tea is at five", "The office is in Rome", "Branches may be deleted")
    db.memory.store_all([{"content": text, "source": "external_tool"} for text in texts])
    page = window("review")
    page.get_by_role("button", name="Yes, keep it").click()
    expect(page.get_by_text("3 memories wait")).to_be_visible()
    settle(page)
    page.mouse.down(click_count=2)  # on the card that has taken its place
    page.mouse.up(click_count=2)
    page.keyboard.down("y")
    expect(page.get_by_text("2 memories wait")).to_be_visible()
    settle(page)
    page.keyboard.down("y")  # held
    page.keyboard.up("y")
    page.keyboard.press("z")
    expect(page.get_by_role("status")).to_contain_text("Undone: Kept: “The office is in Rome”")
    assert [memory.content for memory in db.memory.recent()] == ["Branches may be deleted"]


def test_a_waiting_memory_is_corrected_and_the_review_keeps_its_place(db, window):
    db.memory.set_policy(sources=["external_tool"])
    db.memory.store("Bo rows", source="external_tool")
    db.memory.store_all([{"content": text} for text in ("The shop opens early", "Tea is at five", "Ada likes Rome")])
    page = window("review")
    question = page.get_by_role("region", name="The question")

    def correct(text):
        page.keyboard.press("e")
        page.locator("textarea").fill(text)
        page.keyboard.press("Control+Enter")
        expect(page.locator("textarea")).to_have_count(0)
        settle(page)

    expect(question).to_contain_text("Bo rows")
    correct("Bo sails")
    assert [memory.content for memory in db.memory.browse(state="pending").memories] == ["Bo sails"]
    page.get_by_role("link", name="Tea is at five").click()
    expect(question).to_contain_text("Tea is at five")
    correct("Tea is at six")
    expect(question).to_contain_text("The shop opens early")
    page.keyboard.press("m")
    expect(page.get_by_role("status")).to_contain_text("Kept 2 new memories.")


def test_a_correction_that_is_typed_at_once_after_a_decision_goes_to_the_next_case(db, window):
    db.memory.set_policy(types=["decision"])
    for text in ("Buy a boat", "Sell the car", "Paint the house"):
        db.memory.store(text, type="decision")
    page = window("review")
    expect(page.get_by_role("button", name="Yes, keep it")).to_be_visible()
    page.keyboard.type("ye any day")
    expect(page.get_by_role("textbox").first).to_have_value(re.compile(r"(boat|car|house) any day$"))
    assert len(db.memory.review().cases) == 2
