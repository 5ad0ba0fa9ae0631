"""The list of memories and the page of one memory, in a browser."""

import re

from playwright.sync_api import expect

from tests.memory.distilling.sessions import typed
from tests.window.browser import more

FERRY = "The last ferry leaves at 21:40."


def test_a_wrong_answer_is_traced_mended_and_undone(db, window, axe):
    db.memory.store("Is there a boat after dinner?", session="Island", speaker="Ada")
    id = db.memory.store(FERRY, session="Island", source="external_tool", about="ferry").id
    page = window()
    page.request.post(page.url.split("/window")[0] + "/api/v1/memory/recall", data={"question": "last ferry?"})
    page.get_by_label("Search the memories").fill("ferr")
    expect(page.get_by_text("1 memory found.")).to_be_visible()
    page.get_by_role("link", name=FERRY).click()
    memory = page.get_by_role("article")
    expect(memory).to_contain_text("Is there a boat after dinner?")
    page.keyboard.press("l")
    expect(memory).to_contain_text("locked it")
    page.keyboard.press("e")
    memory.locator("textarea").fill(FERRY.replace("21:40", "20:10"))
    memory.get_by_label("Why").fill("Winter timetable")
    page.keyboard.press("Enter")
    expect(memory.locator("del, ins")).to_have_text(["21:40", "20:10"])
    expect(memory).to_contain_text("Winter timetable")
    memory.get_by_role("button", name="Ask again").click()
    expect(memory.locator(".question .note")).to_contain_text("20:10")
    axe(page)
    page.keyboard.press("z")
    expect(memory).to_contain_text("undid a change")
    assert db.memory.inspect(id).text == FERRY


def test_a_fact_follows_its_corrected_text_unless_it_was_edited_itself(db, window):
    fact, right = {"subject": "ferry", "predicate": "leaves"}, FERRY.replace("21:40", "20:10")
    id = db.memory.store(FERRY, object="21:40", **fact).id
    page = window(f"memories/{id}")
    page.get_by_role("button", name="Correct").click()
    for text, value in ((right, "20:10"), (f"{FERRY} Be early.", "21:40"), ("Ask Ines", "21:40"), (right, "20:10")):
        page.locator("textarea").fill(text)
        expect(page.get_by_label("As a fact")).to_have_value(value)
    page.get_by_label("As a fact").fill("8:10 pm")
    page.locator("textarea").fill(right.replace("20:10", "ten past eight"))
    page.keyboard.press("Control+Enter")
    expect(page.locator("textarea")).to_have_count(0)
    assert db.memory.inspect(id).details["object"] == "8:10 pm"


def test_cues_are_shown_and_corrected(db, window, axe):
    id = db.memory.store(FERRY, cues="boat, train").id
    page = window(f"memories/{id}")
    expect(page.get_by_text("Also found by: boat, train")).to_be_visible()
    more(page, "Words to find it by")
    page.get_by_label("Cues", exact=True).fill("boat; timetable")
    axe(page)
    page.keyboard.press("Enter")
    expect(page.get_by_text("Also found by: boat, timetable")).to_be_visible()
    more(page, "Mark as personal")
    expect(page.get_by_text("Personal", exact=True)).to_be_visible()
    assert db.memory.get(id).personal


def test_an_edit_survives_a_reload_a_lost_server_and_another_edit(db, window):
    id = db.memory.store(FERRY).id
    page = window(f"memories/{id}")
    page.get_by_role("button", name="Correct").click()
    page.locator("textarea").fill("Mine")
    page.reload()
    page.route("**/memory/update", lambda route: route.abort(), times=1)
    page.locator("textarea").press("Control+Enter")
    expect(page.get_by_role("alert")).to_contain_text("Your text is kept")
    page.route("**/memory/update", lambda route: (db.memory.update(id, "Theirs"), route.continue_()), times=1)
    page.locator("textarea").press("Control+Enter")
    expect(page.get_by_role("alert")).to_contain_text("Theirs")
    page.get_by_role("button", name="Save mine").click()
    expect(page.locator("textarea")).to_have_count(0)
    assert [one.after["content"] for one in db.memory.history(id).revisions] == ["Mine", "Theirs", FERRY]


def test_many_are_paged_merged_and_revived_and_text_stays_text(db, window, axe):
    page = window()
    expect(page.get_by_text("Nothing is remembered yet")).to_be_visible()
    markup = "<img src=x onerror=alert(1)><script>alert(1)</script>"
    texts = [markup, "שלום עולם", "long text " * 100_000, *(f"Note {number}" for number in range(50))]
    db.memory.store_all([{"content": text} for text in texts])
    page.get_by_label("Next page").click()
    expect(page.get_by_text("51 to 53 of 53")).to_be_visible()
    page.get_by_label("Select the whole page").check()
    more(page, "Merge", "More for the selected")
    axe(page)
    page.get_by_role("button", name=markup).click()
    page.get_by_label("Status").select_option(label="Outdated (2)")
    page.set_viewport_size({"width": 390, "height": 800})
    page.get_by_role("link", name="long text").click()
    expect(page.get_by_role("button", name="Show all 1,000,000 characters")).to_be_visible()
    assert page.locator("article .body").evaluate("body => body.scrollWidth") <= 390
    page.get_by_role("button", name="Revive").click()
    expect(page.get_by_role("status")).to_contain_text("Revived")
    assert db.memory.browse().total == 52


def test_projects_are_filtered_renamed_and_moved_between(db, window, axe):
    for name in ("ledger", "shop"):
        db.memory.store(f"Test the {name} with make", project=f"example.org/ada/{name}")
    page = window()
    page.get_by_label("Project", exact=True).select_option("example.org/ada/ledger")
    expect(page.get_by_text("1 memory found.")).to_be_visible()
    page.get_by_role("button", name="Rename…").click()
    page.get_by_label("New name").fill("books")
    axe(page)
    page.keyboard.press("Enter")
    expect(page.get_by_label("Project", exact=True)).to_have_value("books")
    page.get_by_label("Select the whole page").check()
    more(page, "Move", "More for the selected")
    page.get_by_label("To the project").fill("example.org/ada/shop")
    page.keyboard.press("Enter")
    expect(page.get_by_text("No memories here")).to_be_visible()
    page.get_by_role("link", name="Clear").click()
    page.get_by_role("link", name="Test the ledger with make").click()
    more(page, "Move")
    page.get_by_role("button", name="Applies to all projects").click()
    expect(page.get_by_text("Moved. It applies to all projects.")).to_be_visible()
    assert [(one.name, one.memories) for one in db.memory.projects()] == [("example.org/ada/shop", 1)]


def test_what_a_model_was_told_not_to_keep_is_found_and_revived(db, window):
    db.memory.forget(db.memory.store(FERRY).id, "hide")
    page = window("memories?state=hidden")
    page.get_by_role("link", name=FERRY).click()
    expect(page.get_by_role("article")).to_contain_text("Not to be kept.")
    page.get_by_role("button", name="Revive").click()
    expect(page.get_by_role("button", name="Correct")).to_be_visible()
    page.keyboard.press("Delete")
    page.get_by_role("button", name="Do not keep").click()
    expect(page.get_by_role("article")).to_contain_text("Not to be kept.")
    assert db.memory.browse(state="hidden").total == 1


def test_all_hits_are_selected_and_a_question_gets_an_assistants_answer(db, window):
    db.memory.store_all([{"content": f"Ferry note {number}"} for number in range(60)] + [{"content": "Tea at five"}])
    page = window("memories?q=ferry")
    page.get_by_label("Select the whole page").check()
    page.get_by_role("button", name="Select all 60").click()
    expect(page.get_by_text("60 selected")).to_be_visible()
    page.keyboard.type("ro")
    expect(page.get_by_role("status")).to_contain_text("60 memories")
    page.get_by_role("searchbox").fill("When is tea?")
    (found,) = db.memory.recall("When is tea?")
    expect(page.get_by_role("list", name="What an assistant would get")).to_contain_text(found.why)


def test_the_briefing_is_edited_and_a_correction_says_what_rests_on_it(db, window):
    liked = db.memory.store("Likes tea", type="preference").id
    db.memory.store("Order a teapot", type="decision", based_on=[liked])
    page = window("briefing")
    page.get_by_role("button", name="Correct").click()
    page.get_by_role("textbox", name="text").fill("Likes coffee")
    page.route("**/memory/inspect", lambda route: None)  # held until the route is removed
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("status")).to_contain_text("1 memory rests on it and may be stale: “Order a teapot”")
    expect(page.get_by_role("button", name="Leave out")).to_be_disabled()  # it would name the old version
    page.unroute("**/memory/inspect")
    expect(page.get_by_role("link", name=f"Review {db.memory.review().total + 1} waiting")).to_be_visible()
    page.get_by_role("button", name="Leave out").click()
    expect(page.get_by_text("The briefing has no memories")).to_be_visible()
    page.get_by_role("button", name="New line").click()
    page.get_by_role("textbox", name="text").fill("Call me Ada")
    page.get_by_role("button", name="Store").click()
    expect(page.locator("pre")).to_contain_text("Call me Ada")
    assert "Call me Ada" in db.memory.briefing().text


def test_a_rule_shows_its_prompts_and_takes_one_key(db, window):
    (first,) = typed(db, "open it as a draft")
    id = db.memory.store("Open pull requests as drafts", type="preference", based_on=[first]).id
    (again,) = typed(db, "a draft, I said")
    db.execute("MATCH (a:Memory {id: $a}), (b:Memory {id: $b}) CREATE (a)-[:BASED_ON]->(b)", {"a": id, "b": again})
    page = window("briefing")
    page.get_by_text("From 2 prompts; you had to say it again once").click()
    expect(page.locator("blockquote")).to_contain_text(["open it as a draft", "a draft, I said"])
    page.keyboard.press("r")
    expect(page.get_by_role("dialog", name="Why remove this?")).to_contain_text("Open pull requests as drafts")
    page.keyboard.press("Escape")
    page.get_by_text("From 2 prompts").click()
    page.keyboard.press("e")
    expect(page.get_by_role("textbox", name="text")).to_have_value("Open pull requests as drafts")


def test_one_remove_asks_why_and_takes_one_key(db, window, axe):
    id = db.memory.store(FERRY).id
    page = window(f"memories/{id}")
    for key, state in (("o", "archived"), ("w", "retracted"), ("d", "hidden")):
        page.get_by_role("button", name="Remove R").click()
        expect(page.get_by_role("dialog", name="Why remove this?")).to_contain_text(FERRY)
        page.keyboard.press(key)
        expect(page.get_by_role("button", name="Revive")).to_be_visible()
        assert db.memory.browse(state=state).total == 1
        page.get_by_role("button", name="Revive").click()
        expect(page.get_by_role("button", name="Correct")).to_be_visible()
    page.keyboard.press("r")
    axe(page)
    page.keyboard.press("e")
    expect(page.get_by_role("dialog")).to_contain_text("Erase 1 memory for good?")
    page.keyboard.press("Escape")
    assert db.memory.browse().total == 1


def test_the_hits_of_a_search_are_removed_together(db, window):
    db.memory.store_all([{"content": f"Ferry note {number}"} for number in range(60)] + [{"content": "Tea at five"}])
    page = window("memories?q=ferry")
    page.get_by_role("button", name="Remove all").click()
    page.get_by_role("dialog", name="Why remove 60 memories?").get_by_role("button", name="Wrong").click()
    expect(page.get_by_role("status")).to_contain_text("Removed as wrong: 60 memories.")
    assert db.memory.browse().total == 1


def test_rows_begin_where_they_differ_or_have_what_is_searched(db, window):
    start = "Before you change anything in this repository, read the guide for contributors, and then always "
    db.memory.store_all([{"content": start + end} for end in ("run the tests", "ask first")])
    page = window()
    expect(page.locator(".rows .said")).to_have_text([f"{start}ask first", re.compile("^… .* always run the tests$")])
    page.get_by_role("searchbox").fill("ask")
    expect(page.locator(".rows .said")).to_have_text([re.compile("^… .* always ask first$")])


def test_a_correction_tells_of_the_messages_that_repeat_it_and_they_show_their_mark(db, window):
    id = db.memory.store(FERRY).id
    (message,) = db.memory.add(FERRY).ids
    page = window(f"memories/{id}")
    page.get_by_role("button", name="Correct").click()
    page.locator("textarea").fill(FERRY.replace("21:40", "20:10"))
    page.keyboard.press("Control+Enter")
    expect(page.get_by_role("status")).to_contain_text("Messages that repeat what it said (1)")
    expect(window(f"memories/{message}").get_by_text("This repeats what was taken back")).to_be_visible()


def test_next_follows_an_assistants_answer_and_the_history_speaks_plainly(db, window):
    db.memory.store_all([{"content": f"The ferry takes {number} cars and when"} for number in range(15)])
    answer = db.memory.recall("When is the ferry?")
    page = window(f"memories/{answer[0].id}?q=When is the ferry?")
    article = page.get_by_role("article")
    expect(article).to_contain_text(f"1 of {len(answer)}")
    page.keyboard.press("j")
    expect(article.locator(".text").first).to_contain_text(answer[1].content)
    page.keyboard.type("rd")
    expect(article).to_contain_text("removed it as not to be kept")
    expect(article).not_to_contain_text("→")
    expect(page.get_by_role("status")).to_contain_text("Removed as not to be kept")
    expect(page.get_by_role("dialog")).to_have_count(0)
    page.keyboard.press("e")
    expect(page.get_by_role("status")).to_contain_text("Only a memory in use can be corrected.")
