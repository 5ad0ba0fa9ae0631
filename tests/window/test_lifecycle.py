"""Expiry, holds, summaries and the insight page."""

import pytest
from playwright.sync_api import expect

from tests.memory.operations.ageing import trip
from tests.memory.operations.clients import client
from tests.window.browser import more, settle


@pytest.mark.gate
def test_a_session_is_summarised_and_a_source_expires(db, window, axe) -> None:
    ferry, *_ = trip(db.memory, space="home")
    page = window("timeline")
    page.get_by_role("button", name="Summarise").first.dblclick()
    expect(page.get_by_role("status")).to_contain_text("Proposed a summary that quotes 3 memories.")
    expect(page.get_by_role("article").first).to_contain_text("2025-05-01 Ada: The ferry")
    settle(page)
    page.get_by_role("button", name="Yes, keep it").click()
    expect(page.get_by_text("Kept").first).to_be_visible()

    page = window(f"memories/{ferry}")
    more(page, "Expiry and hold")
    page.get_by_role("button", name="Put on hold").click()
    settle(page)
    page.get_by_role("button", name="Release the hold").click()
    page.get_by_label("Day of expiry").fill("2025-06-01")
    axe(page)
    settle(page)
    page.get_by_role("button", name="Set expiry").click()
    expect(page.get_by_role("button", name="Revive")).to_be_visible()
    page.keyboard.type("gs")
    expect(page.get_by_role("heading", name="Summary of trip")).to_be_visible()

    page.keyboard.type("gi")
    expect(page.get_by_role("row", name="From 28 April 2025").get_by_role("cell")).to_have_text(["5"])
    page.get_by_role("button", name="Conversation").click()
    expect(page.get_by_role("row", name="trip").get_by_role("cell")).to_have_text(["4"])
    axe(page)


def test_statistics_count_what_their_lists_show(db, window) -> None:
    mail = client(db, "Mail")
    given = mail.store("The ferry leaves at nine", proposed=True).id
    page = window("insight?by=client")
    lead = page.locator(".lead")
    expect(lead).to_contain_text("none sent to an assistant")
    client(db, "claude-code").recall("ferry")  # a question changes nothing in the store
    expect(lead).to_contain_text("Assistants were given 1 of them")

    db.memory.set_policy(proposed=True, clients=["Mail"])
    assert db.memory.get(given).status == "pending"
    hidden, wrong = (db.memory.store(text).id for text in ("Ada likes tea", "Bo has a bike"))
    db.memory.forget(hidden, "hide")
    db.memory.forget(wrong, "retract")
    mail.store("The hotel is the Sole")
    expect(lead).to_contain_text("4 memories are stored, in use or not. Assistants were given 1 of them")
    expect(page.get_by_role("columnheader")).to_contain_text(["Given", "Held back", "Wrong", "Not to be kept"])
    for name, cells in (("Mail", ["2", "1", "2", "", ""]), ("A program", ["2", "", "", "1", "1"])):
        expect(page.get_by_role("row", name=name).get_by_role("cell")).to_have_text(cells)
        page.get_by_role("link", name=name).click()
        expect(page.locator("main")).to_contain_text("2 memories")
        page.go_back()
