"""Expiry, holds, summaries and the insight page."""

import pytest
from playwright.sync_api import expect

from tests.memory.operations.ageing import trip
from tests.window.browser import more


@pytest.mark.gate
def test_a_session_is_summarised_and_a_source_expires(db, window, axe) -> None:
    ferry, *_ = trip(db.memory, space="home")
    page = window("timeline")
    page.get_by_role("button", name="Summarise").first.click()
    expect(page.get_by_role("article").first).to_contain_text("2025-05-01 Ada: The ferry")
    page.get_by_role("button", name="Yes, keep it").click()
    expect(page.get_by_text("Kept").first).to_be_visible()

    page = window(f"memories/{ferry}")
    more(page, "Expiry and hold")
    page.get_by_role("button", name="Put on hold").click()
    page.get_by_role("button", name="Release the hold").click()
    page.get_by_label("Day of expiry").fill("2025-06-01")
    axe(page)
    page.get_by_role("button", name="Set expiry").click()
    expect(page.get_by_role("button", name="Revive")).to_be_visible()
    page.keyboard.type("gs")
    expect(page.get_by_role("heading", name="Summary of trip")).to_be_visible()

    page.keyboard.type("gi")
    expect(page.get_by_role("row", name="From 28 April 2025").get_by_role("cell")).to_have_text(["5"])
    page.get_by_role("button", name="Conversation").click()
    expect(page.get_by_role("row", name="trip").get_by_role("cell")).to_have_text(["4"])
    axe(page)
