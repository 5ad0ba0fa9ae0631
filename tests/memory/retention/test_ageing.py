"""Nothing new or still to come is due."""

import pytest

from memoradb.exchange import json_lines
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from tests.memory.retention.stores import Clock, opened, texts, turn
from tests.repositories import a_repository, git

NEW = "stored lately, or with a later date"


def a_memory(db, folder):
    db.memory.store("The office is in Rome", at="2019-06-01")


def a_memory_in_a_session(db, folder):
    db.memory.store("The office is in Rome", at="2019-06-01", session="talk", speaker="Ada")


def a_note(db, folder):
    (folder / "office.md").write_text("---\ncreated: 2020-01-01\n---\nThe office is in Rome.\n")
    import_source(db, folder / "office.md")


def a_commit(db, folder):
    repository = a_repository(folder / "shop", "https://example.org/shop.git")
    message = "Move the office\n\nThe office is in Rome, because the rent is lower there."
    git(repository, "commit", "--allow-empty", "--date", "2020-01-01T00:00:00Z", "-m", message)
    import_source(db, repository / ".git")


def an_export(db, folder):
    with opened(folder / "other", Clock(-900)) as other, (folder / "export.jsonl").open("wb") as file:
        other.memory.store("The office is in Rome")
        json_lines.write(other, file, Remarks())
    import_source(db, folder / "export.jsonl")


@pytest.mark.parametrize("arrive", [a_memory, a_memory_in_a_session, a_note, a_commit, an_export])
def test_what_has_an_old_date_ages_from_when_it_was_stored(arrive, db, after, tmp_path):
    db.memory.set_retention(30)
    arrive(db, tmp_path)
    assert db.memory.set_retention(30, dry_run=True).spared == {NEW: 1}
    assert (after(0), after(29), after(2)) == (0, 0, 1)


@pytest.mark.parametrize(
    "store",
    [
        lambda memory: memory.store("Renew the passport on 1 September 2027", type="intention"),
        lambda memory: memory.store("The rent is 900 euros", valid_from="2027-09-01"),
        lambda memory: memory.store("The rent is 900 euros", valid_to="2027-09-01"),
        lambda memory: memory.expire(memory.store("The rent is 900 euros").id, days=243),
        lambda memory: memory.update(memory.store("The rent is 900 euros").id, review_by="2027-09-01"),
    ],
)
def test_a_memory_ages_from_the_last_date_that_it_carries(store, db, after):
    db.memory.set_retention(30)
    store(db.memory)
    assert (after(31), after(240), after(5)) == (0, 0, 1)


def test_a_date_in_the_year_9999_keeps_only_its_own_memory(db, after):
    db.memory.set_retention(30)
    for key in ("at", "valid_from", "valid_to"):
        db.memory.store(f"Licence {key}", **{key: "9999-12-31T00:00Z"})
    damaged = db.memory.store("Odd").id
    db.execute("MATCH (m:Memory {id: $id}) SET m.refers_to = ['soon', '9999-12-31'], m.review_by = 1", {"id": damaged})
    db.memory.add(turn("My permit ends on 31 December 9999"))
    assert after(31) == 2
    assert db.memory.set_retention(30, dry_run=True).spared == {NEW: 3} and len(texts(db)) == 4


def test_a_proposed_memory_waits_for_its_review(db, after):
    db.memory.set_retention(30)
    id = db.memory.store("Bo may like jazz", proposed=True).id
    assert after(31) == 0
    assert db.memory.set_retention(30, dry_run=True).spared == {"proposed, and not yet reviewed": 1}
    db.memory.decide(id, "keep")
    assert after(31) == 1


@pytest.mark.parametrize("idle_days", [0, 40])
def test_a_clock_that_is_behind_the_log_ages_nothing(idle_days, tmp_path, manual_jobs):
    with opened(tmp_path / "db", Clock()) as db:
        db.memory.set_retention(30)
    with opened(tmp_path / "db", Clock(-3_650)) as db:
        db.memory.store("The office is in Rome")
        db.memory.add(turn("My cat is called Miso"))
        assert "The clock is behind" in db.memory.set_retention(30, dry_run=True).warnings[-1]
    with opened(tmp_path / "db", clock := Clock(idle_days)) as db:
        deleted = []
        for days in (0, 4, 25, 6):
            clock.pass_days(days)
            deleted.append(db.memory.apply_retention().deleted)
        assert deleted == [0, 0, 0, 3]


def test_a_preview_counts_what_only_the_change_makes_due(db, clock):
    db.memory.set_retention(30)
    db.memory.set_retention(90, types="fact")
    db.memory.store("The office is in Rome", type="fact")
    db.memory.store("It rains")
    clock.pass_days(31)
    preview = db.memory.set_retention(remove=True, types="fact", dry_run=True)
    assert (preview.due, preview.newly_due) == (2, 1)
    assert [example.content for example in preview.examples] == ["The office is in Rome"]
