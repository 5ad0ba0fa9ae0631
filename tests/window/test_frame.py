"""What all views share: keys, live changes and a lost connection."""

from playwright.sync_api import expect


def test_keys_lead_to_pages_and_are_listed(window, axe) -> None:
    page = window("nowhere/%E0")
    expect(page).to_have_title("Memories · MemoraDB")
    page.keyboard.type("gtz")
    expect(page).to_have_title("Timeline · MemoraDB")
    expect(page.get_by_text("There is nothing to undo.")).to_be_visible()
    page.keyboard.press("?")
    expect(page.get_by_role("dialog")).to_contain_text("Undo the last change")
    axe(page)
