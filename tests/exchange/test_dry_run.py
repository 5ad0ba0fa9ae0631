"""A dry run reports what the import then does, and changes nothing."""

import re
import zipfile

import pytest

import memoradb
from memoradb.core.errors import Cancelled
from memoradb.exchange import importing
from memoradb.exchange.advice import Step
from memoradb.exchange.importing import import_source
from ui.build import UI

from .source_files import SOURCES, write_all

NOTE = "The roses need water.\n\nThe shed is red.\n\nThe roses need water.\n\nOak floats well."


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


def previewed(db, path, **options):
    """Import a path after a dry run that must agree, and return the counts."""
    position = db.storage.position
    planned = import_source(db, path, dry_run=True, **options)
    assert db.storage.position == position and not planned.has_changes
    done = import_source(db, path, **options)
    assert (+planned.memories, planned.read) == (+done.memories, done.read)
    assert (planned.skipped, planned.warnings, planned.failed) == (done.skipped, done.warnings, done.failed)
    return +done.memories


@pytest.mark.parametrize("name", SOURCES)
def test_a_file_of_each_format_is_previewed_as_new_known_and_removed(db, tmp_path, name):
    path = write_all(tmp_path) / name
    assert previewed(db, path, dates="day-first")["added"]
    assert not previewed(db, path, dates="day-first")["added"]
    db.memory.remove_source(name)
    assert previewed(db, path, dates="day-first")["added"]


def test_repeated_edited_moved_and_deleted_paragraphs_are_previewed(db, tmp_path):
    (tmp_path / "Garden.md").write_text(NOTE)
    (tmp_path / "Boat.md").write_text("The oars are in the car.")
    assert previewed(db, tmp_path)["added"] == 4
    (tmp_path / "Garden.md").write_text("The roses need water.\n\nThe shed is blue.")
    assert previewed(db, tmp_path) == {"added": 1, "known": 2, "ended": 2}
    (tmp_path / "Boat.md").unlink()
    assert previewed(db, tmp_path)["ended"] == 1
    assert previewed(db, tmp_path, again=db.memory.sources()[0].id, project="home")["moved"]


def test_a_cancelled_import_reports_exactly_what_it_has_stored(db, tmp_path, monkeypatch):
    monkeypatch.setattr(importing, "BATCH_MEMORIES", 2)
    for number in range(6):
        (tmp_path / f"{number}.md").write_text(f"Shelf {number} is full.")
    report = importing.Report()
    with pytest.raises(Cancelled):
        import_source(db, tmp_path, report=report, is_cancelled=lambda: report.has_changes)
    assert report.memories["added"] == db.memory.browse().total == 2
    assert previewed(db, tmp_path) == {"added": 4, "known": 2}


@pytest.mark.parametrize("uploaded_as", ["", "/upload/1/chats.zip"])
def test_an_uploaded_file_of_an_archive_does_not_rename_its_source(db, tmp_path, uploaded_as):
    chat = tmp_path / "chat.txt"
    chat.write_text("21/03/2025, 10:00 - Ada: The kiln is hot\n21/03/2025, 10:01 - Bo: Mind the door\n")
    with zipfile.ZipFile(tmp_path / "chats.zip", "w") as archive:
        archive.write(chat, "chat.txt")
    import_source(db, tmp_path / "chats.zip", uploaded_as=uploaded_as)
    assert previewed(db, chat, uploaded_as="/upload/2/chat.txt") == {"known": 2}
    assert [source.name for source in db.memory.sources()] == ["chats.zip"]


def test_an_upload_that_replaces_a_source_under_another_name_ends_what_it_lacks(db, tmp_path):
    (tmp_path / "Garden.md").write_text(NOTE)
    (tmp_path / "Yard.md").write_text("The roses need water.\n\nBuy a hose.")
    (source,) = import_source(db, tmp_path / "Garden.md", uploaded_as="/upload/1/Garden.md").sources
    previewed(db, tmp_path / "Yard.md", uploaded_as="/upload/2/Yard.md", again=source, end_deleted=True)
    assert [(source.name, source.memories) for source in db.memory.sources()] == [("Yard.md", 2)]


def test_an_upload_that_is_unlike_its_namesake_names_that_source(db, tmp_path):
    reports = []
    for number, text in enumerate(("Dentist: 3 March", "Dentist: 10 April")):
        (tmp_path / "todo.md").write_text(text)
        reports.append(import_source(db, tmp_path / "todo.md", uploaded_as=f"/upload/{number}/todo.md"))
    (remark,) = reports[1].warnings.values()
    assert (remark.advice.step, [*remark.advice.values]) == (Step.REPLACE_SOURCE, reports[0].sources)


def test_the_web_ui_words_every_step_of_advice():
    words = (UI / "src/views/start/advice.ts").read_text("utf-8").partition("const WORDS")[2]
    assert set(re.findall(r"^  (\w+): ", words, re.MULTILINE)) == set(Step)


def test_a_preview_has_its_times_in_the_zone_of_the_store(tmp_path):
    (tmp_path / "chat.jsonl").write_text('{"content": "Tea at five", "at": "2025-03-20T23:30:00Z"}')
    with memoradb.open(None, timezone="Asia/Tokyo") as db:
        preview = import_source(db, tmp_path / "chat.jsonl", dry_run=True).preview
    assert f"{preview.samples[0].at:%d %H:%M}" == "21 08:30"
