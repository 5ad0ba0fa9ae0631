"""Actions on many memories change what the page has shown, and say what they did."""

import random
import re
from urllib.parse import urlencode

import pytest
from playwright.sync_api import expect

from tests.window.browser import more, settle

WORDS = ("art", "party", "Martin", "hikes", "ferry", "tea")
SEARCHES = ("art", "hike", "art ferry", "ferry zeppelin", "mart", "")
PAGE = 50


def fill(db, rng):
    items = [
        {"content": f"Note {number} on {' and '.join(rng.sample(WORDS, 2))}", "space": rng.choice((None, None, "work"))}
        for number in range(130)
    ]
    ids = [stored.id for stored in db.memory.store_all(items)]
    db.memory.forget(rng.sample(ids, 25), "archive")
    db.memory.forget(rng.sample(ids, 10), "retract")
    db.memory.pin(rng.sample(ids, 20))
    current = [memory.id for memory in db.memory.browse(limit=200).memories]
    db.memory.lock(rng.sample(current, 6))
    db.memory.hold(rng.sample(current, 4))


def state(db):
    listed = db.memory.browse(state="all", limit=200).memories
    return {memory.content: (memory.status, memory.pinned, memory.locked) for memory in listed}


def differing(before, after):
    return {text for text in before if after.get(text) != before[text]}


def listed_in(dialog):
    """Read all pages of a confirmation."""
    texts = []
    further = dialog.get_by_role("button", name="Further ones")
    while True:
        texts += re.findall(r"Note \d+ on \w+ and \w+", " ".join(dialog.locator("li .said").all_inner_texts()))
        if not further.count() or further.get_attribute("aria-disabled") == "true":
            return texts
        first = dialog.locator("li").first.inner_text()
        further.click()
        expect(dialog.locator("li").first).not_to_have_text(first, use_inner_text=True)


def show_search(page, db, rng):
    """Show a random search that has hits, and return them."""
    while True:
        search, space, status = rng.choice(SEARCHES), rng.choice((None, "", "work")), rng.choice(("current", "all"))
        if hits := db.memory.browse(search=search or None, space=space, state=status, limit=200).memories:
            break
    given = {"q": search, "space": {None: "", "": "-"}.get(space, space), "state": status}
    page.evaluate(
        "address => location.hash = address", "#/memories?" + urlencode({k: v for k, v in given.items() if v})
    )
    expect(page.get_by_text(re.compile(rf"^1 to \d+ of {len(hits)}$"))).to_be_visible()
    settle(page)
    expect(page.get_by_text("at least one of them")).to_have_count(int(search == "ferry zeppelin"))
    return hits


def select_all(page, hits):
    page.get_by_label("Select the whole page").check()
    if len(hits) > PAGE:
        page.get_by_role("button", name=f"Select all {len(hits)}").click()
    expect(page.get_by_text(f"{len(hits)} selected")).to_be_visible()


@pytest.mark.parametrize("seed", range(2))
def test_each_bulk_action_changes_what_was_shown_and_is_undone(seed, db, window):
    rng = random.Random(seed)
    fill(db, rng)
    page = window()
    status, before = page.get_by_role("status"), state(db)
    for action in rng.sample(("Outdated", "Wrong", "Do not keep", "Revive", "Pin", "Lock"), 6):
        hits = show_search(page, db, rng)
        removed = {hit.content for hit in hits if hit.status != "active"}
        if action == "Revive" and not removed:
            continue
        select_all(page, hits)
        if action == "Revive":
            page.get_by_role("button", name="Revive").click()
            expected = removed
        elif action in ("Pin", "Lock"):
            more(page, action, "More for the selected")
            expected = {hit.content for hit in hits if not (hit.pinned if action == "Pin" else hit.locked)}
        else:
            page.get_by_role("group", name="Selected memories").get_by_role("button", name="Remove").click()
            dialog = page.get_by_role("dialog")
            assert listed_in(dialog) == [hit.content for hit in hits]
            reached = {"Outdated": ("active",), "Wrong": ("active", "archived")}.get(action)
            free = [hit for hit in hits if not (hit.locked or hit.held)]
            expected = {hit.content for hit in free if reached is None or hit.status in reached}
            button = dialog.get_by_role("button", name=action)
            if len(expected) < len(hits):
                expect(button).to_contain_text(f"({len(expected)} of them)")
            button.click()
        expect(page.get_by_text(re.compile(r"\d+ selected"))).to_have_count(0)
        settle(page)
        assert differing(before, state(db)) == expected
        expect(status).to_contain_text(f": {len(expected)} memories." if len(expected) > 1 else ". ")
        page.keyboard.press("z")
        expect(status).to_contain_text("Undone: ")
        assert state(db) == before

    hits = show_search(page, db, rng)
    page.get_by_role("button", name="Remove all").click()
    page.get_by_role("button", name="Erase for good").click()
    dialog = page.get_by_role("dialog", name="Erase for good")
    expected = {hit.content for hit in hits if not hit.held}
    expect(dialog).to_contain_text(f"Erase {len(expected)} memories for good?")
    assert set(listed_in(dialog)) >= expected  # those that stay may follow
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")
    assert differing(before, state(db)) == expected
    page.keyboard.press("Escape")
    page.keyboard.press("z")
    expect(status).to_contain_text(f"The last change cannot be undone. It was: Erased {len(expected)} memories")


def test_a_selection_ends_with_its_search_and_a_changed_memory_is_refused(db, window):
    allergy = db.memory.store("I am allergic to peanuts").id
    db.memory.store_all([{"content": f"Hike {number}"} for number in range(3)])
    page = window()
    page.get_by_label("Select: I am allergic").check()
    page.get_by_role("searchbox").fill("hike")
    expect(page.get_by_text("3 memories found.")).to_be_visible()
    expect(page.get_by_text("1 selected")).to_have_count(0)

    page.get_by_role("searchbox").fill("peanuts")
    expect(page.get_by_text("1 memory found.")).to_be_visible()
    page.get_by_role("button", name="Remove all").click()
    expect(page.get_by_role("dialog")).to_contain_text("allergic")
    db.memory.update(allergy, "I am very allergic to peanuts")
    page.keyboard.press("w")
    expect(page.get_by_role("status")).to_contain_text("Memory “I am very allergic to peanuts” has changed")

    page.get_by_role("button", name="Erase every trace").click()
    dialog = page.get_by_role("dialog", name="Erase for good")
    expect(dialog).to_contain_text("Erase 1 memory for good?")
    db.memory.store("Bo grows peanuts")
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("has changed since the preview")
    expect(dialog).to_contain_text("Erase 2 memories for good?")
    assert db.memory.browse().total == 5


def test_a_lock_and_a_hold_can_be_lifted_where_they_are_met(db, window, axe):
    locked, held = (db.memory.store(text).id for text in ("Bo rows", "Bo sails"))
    db.memory.lock(locked)
    db.memory.hold(held)
    page = window(f"memories/{locked}?q=Bo")
    expect(page.get_by_role("article")).to_contain_text("Locked")
    page.keyboard.press("w")
    expect(page.get_by_role("status")).to_contain_text("Memory “Bo rows” is locked. Unlock it")

    page.get_by_role("button", name="Remove all").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("button", name="Wrong")).to_be_disabled()
    axe(page)
    dialog.get_by_role("button", name="Unlock").click()
    expect(dialog).to_contain_text("Wrong (1 of them)")
    dialog.get_by_role("button", name="Release the hold").click()
    expect(dialog).not_to_contain_text("of them")
    dialog.get_by_role("button", name="Wrong").click()
    expect(page.get_by_role("status")).to_contain_text("Removed as wrong: 2 memories.")


def test_the_list_keeps_its_place_and_leaves_a_page_that_has_become_empty(db, window):
    db.memory.store_all([{"content": f"Note {number}"} for number in range(151)])
    page = window("memories?page=3")
    expect(page.get_by_text("101 to 150 of 151")).to_be_visible()
    settle(page)
    rows = page.locator(".rows")
    rows.evaluate("rows => rows.scrollTo(0, 700)")
    page.wait_for_function("history.state?.rows === 700")
    page.reload()
    expect(rows).to_have_js_property("scrollTop", 700)
    page.get_by_role("link", name="Sources").click()
    expect(rows).to_have_count(0)
    page.go_back()
    expect(rows).to_have_js_property("scrollTop", 700)
    page.get_by_label("Previous page").click()
    expect(page.get_by_text("51 to 100 of 151")).to_be_visible()

    page.evaluate("location.hash = '#/memories?page=4'")
    page.get_by_label("Select: Note 0").check()
    page.keyboard.type("ro")
    expect(page.get_by_text("101 to 150 of 150")).to_be_visible()
    page.get_by_label("Previous page").click(timeout=2_000)  # the message does not cover it


def test_keys_belong_to_the_selection_and_each_press_counts(db, window):
    ids = [db.memory.store(f"Hike {number}").id for number in range(5)]
    page = window(f"memories/{ids[4]}")
    expect(page.get_by_role("article")).to_contain_text("1 of 5")
    page.keyboard.type("xjxjw")
    expect(page.get_by_role("dialog", name="Why remove 2 memories?")).to_contain_text("Hike 3")
    page.evaluate("location.hash = '#/sources'")
    expect(page.get_by_role("dialog")).to_have_count(0)

    page.go_back()
    expect(page.get_by_role("article")).to_contain_text("3 of 5")
    page.keyboard.type("pjpjpzz")
    settle(page)
    expect(page.get_by_role("status")).to_contain_text("Undone: Pinned: “Hike 1”")
    assert [memory.content for memory in db.memory.browse(state="pinned").memories] == ["Hike 2"]
