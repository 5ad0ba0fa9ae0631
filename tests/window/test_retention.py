"""The rules of retention with their preview, and erasing what they have deleted, in a browser."""

import pytest
from playwright.sync_api import expect

from memoradb.memory.operations.erasing import LOSES_RESTORE_POINTS
from memoradb.memory.retention import running
from memoradb.storage.erasure.deletions import note_of
from tests.memory.retention.stores import Clock, opened, turn
from tests.traces import traces


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def db(tmp_path, clock, monkeypatch):
    monkeypatch.setattr(running, "FIRST_SECONDS", 3_600.0)  # the job must not delete what is due
    with opened(tmp_path / "store", clock, history="7d") as database:
        yield database


def test_the_rules_are_shown_with_what_is_due_kept_and_put_off(db, clock, window, axe):
    page = window("review")
    page.get_by_role("link", name="How long memories are kept").click()
    view = page.get_by_role("main")
    expect(view).to_contain_text("Nothing is deleted for its age.")

    db.memory.set_retention(90)
    db.restricted("bo").memory.add(turn("My cat is called <b>Miso</b>"))
    db.memory.pin(db.memory.store("The office is in Rome").id)
    clock.pass_days(31)
    db.restricted("cy").memory.store("Cy rows on Sundays")
    clock.jump(40)
    db.memory.set_retention(30)
    expect(page.get_by_role("table", name="Rules")).to_contain_text("30")
    expect(view).to_contain_text("The next run deletes 2 memories.")
    expect(page.get_by_role("list", name="Due memories")).to_contain_text("My cat is called <b>Miso</b>")
    expect(view).to_contain_text("1 memory stays until 16 March 2027")
    expect(page.get_by_role("table", name="Kept")).to_contain_text("pinned, locked or held")
    axe(page)
    assert db.execute("MATCH (m:Memory) RETURN count(*)").value() == 4

    db.restricted("bo").memory.pin(db.memory.browse(search="Miso").memories[0].id)
    expect(view).to_contain_text("Nothing is due.")


@pytest.mark.parametrize("is_recorded", [True, False])
def test_a_space_that_has_only_deleted_memories_is_purged(is_recorded, db, clock, window, tmp_path):
    db.memory.store_all([{"content": f"Fact {number} about rowing", "space": "ada"} for number in range(60)])
    db.restricted("bo").memory.add(turn("I was diagnosed with zorblaxitis"))
    db.execute("CALL db.checkpoint()")
    db.execute("MATCH (n {space: 'bo'}) DETACH DELETE n")
    if not is_recorded:  # as release 0.8.0 left it
        with db.storage.begin(exclusive=True) as transaction:
            transaction.overlay.put_note(note_of("bo"), None)
            transaction.commit()
    for _ in range(3):
        clock.pass_days(8)
        db.execute("CREATE (:Tick)")
        db.execute("CALL db.checkpoint()")
    assert traces(tmp_path / "store", ["zorblaxitis"])

    page = window("memories?space=bo")
    page.get_by_role("button", name="Erase every trace").click()
    dialog = page.get_by_role("dialog", name="Erase for good")
    if not is_recorded:
        expect(dialog).to_contain_text("That space has no memories")
        expect(dialog).to_contain_text("files may still have their text")
        dialog.get_by_role("button", name="Purge anyway").click()
    expect(dialog).to_contain_text("remains of memories that were deleted earlier")
    expect(dialog).to_contain_text(LOSES_RESTORE_POINTS)
    assert not db.execute("CALL db.erasures()").rows
    dialog.get_by_role("button", name="Erase, with no undo").click()
    expect(dialog).to_contain_text("The files are purged.")
    assert not traces(tmp_path / "store", ["zorblaxitis"])
