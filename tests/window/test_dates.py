"""Dates are shown and entered in the store's zone, wherever the browser is."""

from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect

from memoradb.memql.time_zone import set_zone
from tests.memory.operations.clients import client
from tests.memory.operations.moves import lives
from tests.window.browser import more, settle, watch

ZONE = "Europe/Berlin"
NOTICE = f"zone, {ZONE}."


# Each time is on another day in that browser's zone.
@pytest.mark.parametrize(("browser_zone", "time"), [("America/Los_Angeles", "00:30"), ("Asia/Tokyo", "23:30")])
def test_every_page_has_the_days_of_the_store(db, browser, link, axe, browser_zone, time) -> None:
    set_zone(db.execute, ZONE)
    lives(db, "Paris", "2019-01-01", at="2019-01-01")
    lives(db, "Rome", "2024-01-01", at="2024-01-01")
    ferry = db.memory.store("The ferry leaves at nine", at=f"2024-03-21T{time}", about="ferry").id
    client(db, "Phone").recall("ferry")
    asked = datetime.fromisoformat(str(db.memory.questions()[0].at)).astimezone(ZoneInfo(ZONE))
    errors: list[str] = []
    with browser.new_context(timezone_id=browser_zone) as context:
        page = context.new_page()
        watch(page, errors)
        main = page.locator("main")

        def go(address: str) -> None:
            page.evaluate("address => location.hash = address", f"/{address}")

        page.goto(f"{link}#/memories")
        expect(page.get_by_text(NOTICE)).to_be_visible()
        expect(main.locator("time").first).to_have_text("21 Mar 2024")
        axe(page)
        go("timeline?day=2024-03-21")
        expect(main.locator("section").first).to_contain_text(f"21 March 2024 {time}")
        go("insight?by=day")
        expect(main.get_by_role("rowheader")).to_have_text(["21 March 2024", "1 January 2024", "1 January 2019", "All"])
        go("concepts/ferry")
        expect(main).to_contain_text("On 21 March 2024")
        go("activity")
        expect(main.get_by_role("article").locator("time").first).to_have_text(f"{asked:%H:%M}")

        go("facts?at=2023-12-31")
        expect(main.locator(".fact")).to_contain_text("1 January 2019 to 1 January 2024")
        page.get_by_label("True on").fill("2024-01-01")
        expect(main.locator(".fact")).to_contain_text("From 1 January 2024")
        page.get_by_label("As believed at").fill(f"2024-03-21T{time}")
        expect(main).to_contain_text(f"As believed on 21 March 2024 at {time}")

        go(f"memories/{ferry}")
        expect(main.get_by_role("article")).to_contain_text(f"21 March 2024 at {time}")
        more(page, "Expiry and hold")
        page.get_by_label("Day of expiry").fill("2999-01-01")
        page.get_by_role("button", name="Set expiry").click()
        expect(main).to_contain_text("It expires on 1 January 2999 at 00:00")
        assert str(db.memory.lifecycle(ferry).expires) == "2999-01-01T00:00+01:00"

        # In the browser's zone, this minute would be hours before or after all changes.
        stored = datetime.fromisoformat(str(db.memory.activity().entries[0].change.at)).astimezone(ZoneInfo(ZONE))
        go("log")
        expect(main.locator(".entry > time").first).to_have_text(f"{stored:%H:%M}")
        page.get_by_role("button", name="Undo a span").click()
        page.get_by_label("From").fill(f"{stored:%Y-%m-%dT%H:%M}")
        page.get_by_label("Until").fill(f"{stored + timedelta(minutes=1):%Y-%m-%dT%H:%M}")
        settle(page)
        page.locator("form").get_by_role("button", name="Undo").click()
        expect(main.locator(".entry").first).to_contain_text("You undid")

        set_zone(db.execute, browser_zone)
        expect(page.get_by_text("Times are in the")).to_have_count(0)
    assert errors == []
