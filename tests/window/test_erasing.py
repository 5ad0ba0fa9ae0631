"""The dialog for erasing offers what an erasure leaves or refuses by default, in a browser."""

from urllib.parse import quote

from playwright.sync_api import expect

from tests.memory.operations.clients import current

STORED = "JSON.stringify([localStorage, sessionStorage]).toLowerCase()"


def ask_to_erase(page):
    page.get_by_role("button", name="Erase every trace").click()
    return page.get_by_role("dialog", name="Erase for good")


def test_a_longer_word_and_further_spaces_are_included_only_on_request(db, window):
    db.memory.store_all([{"content": text} for text in ("Ann rows", "Bo planned it", "Tea is hot")])
    for space in ("a", "b"):
        db.memory.store("Cy sails", about="Cy", space=space)

    dialog = ask_to_erase(window("memories?q=Ann"))
    expect(dialog).to_contain_text("Erase 1 memory for good?")
    expect(dialog).to_contain_text("Bo planned it")
    dialog.get_by_role("button", name="Include these").click()
    expect(dialog).to_contain_text("Erase 2 memories for good?")
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")

    dialog = ask_to_erase(window("memories?about=Cy"))
    expect(dialog).to_contain_text("several spaces")
    dialog.get_by_role("button", name="Include all spaces").click()
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")
    assert current(db) == ["Tea is hot"]


def test_the_browser_keeps_nothing_of_an_erased_text(db, window):
    id = db.memory.store("I was diagnosed with zorblaxitis").id
    page = window("console?query=" + quote("MATCH (m) WHERE m.content CONTAINS 'Zorblaxitis' RETURN count(*) AS n"))
    page.get_by_role("button", name="Run", exact=False).first.click()
    page.wait_for_function(f"{STORED}.includes('zorblaxitis')")
    page.evaluate("address => location.hash = address", f"#/memories/{id}?q=zorblaxitis")
    page.get_by_role("button", name="Correct").click()
    page.locator("textarea").fill("I was cured of zorblaxitis")
    page.reload()
    expect(page.locator("textarea")).to_have_value("I was cured of zorblaxitis")

    dialog = ask_to_erase(page)
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")
    expect(page.locator("textarea")).to_have_count(0)
    assert "zorblaxitis" not in page.evaluate(STORED)
    page.evaluate("dispatchEvent(new Event('beforeunload'))")
    assert "zorblaxitis" not in page.evaluate(STORED)
