"""Exports of chat, note and calendar apps are read rightly or refused, and can be tried first."""

import sys
from pathlib import Path

import pytest

from memoradb.documents import pages
from memoradb.exchange.layouts import Layout
from tests.cli.histories import db, said
from tests.cli.importing import archive, bring, current, samples, write
from tests.exchange.app_exports import APP_EXPORTS, activity_page, calendar, enex

__all__ = ["db"]


@pytest.mark.parametrize("name", APP_EXPORTS)
def test_an_export_is_stored_as_its_dry_run_shows_and_only_once(db, name):
    files, texts = APP_EXPORTS[name]
    assert samples(archive(files)) == texts and not current(db)
    bring("export.zip")
    assert said(db, "m.content, toString(date(m.at))") == [(text, "2024-03-21") for text in texts]
    assert "0 added" in bring("export.zip")


def test_a_dry_run_names_the_month_masks_secrets_and_makes_no_store():
    chat = write("a.txt", "02/11/2020, 10:00 - Bo: password: hunter2X9\n" * 100)
    shown = bring(chat, "--dry-run", "--dates", "day-first", to=("--data", "new"))
    assert "100 added" in shown and "2 November 2020 10:00, Bo" in shown and "hunter" not in shown
    assert not Path("new").exists()


def test_a_dry_run_says_what_would_end(db):
    bring(write("a.md", "Oak floats.\n\nThe shed is red."))
    assert "0 added, 1 already there, 1 ended" in bring(write("a.md", "Oak floats."), "--dry-run")
    assert len(current(db)) == 2


@pytest.mark.parametrize(
    "time",
    [
        "21.03.2024, 10:14:00 MEZ",
        "21. 3. 2024 10:14:00 SEČ",
        "21 de mar. de 2024, 06:14:00 BRT",
        "2024. 3. 21. 오후 6:14:00 KST",
        "21 Mar 2024, 14:44:00 GMT+05:30",
    ],
)
def test_gemini_in_html_is_the_same_as_in_json_and_its_answers_are_a_models(db, time):
    bring(archive(APP_EXPORTS["gemini-json"][0]))
    assert "0 added, 2 already" in bring(write("a.html", activity_page(f"Prompted Café?<br>{time}<br><p>Yes</p>")))
    assert said(db, "m.source") == ["user_input", "llm_inference"]


REFUSED = {
    "search.html": (activity_page("Searched", product="Search"), "other products"),
    "time.html": (activity_page("Prompted Tea?<br>21 maaliskuuta"), "export JSON"),
    "sigtop.txt": ("Conversation: Bo\n\nFrom: Bo\nType: incoming\nSent: Thu, 21 Mar 2024\n\nTea?", "chats in no"),
    "desktop.txt": ("2024.03.21 Thursday\n09:14 Ada Tea?\n09:15 Bo Yes\n", "chats in no"),
    "copied.txt": ("Ada — 03/21/2024 9:14 AM\nTea?\nBo — Today at 9:15 AM\nYes\n", "chats in no"),
    "bomb.enex": ('<!DOCTYPE en-export [<!ENTITY a "aa">]><en-export>&a;</en-export>', "entities"),
    "backup.txt": ('{"items": [{"uuid": "a", "content_type": "Note", "content": "004:ab"}]}', "decrypt"),
    "day.ics": (calendar("SUMMARY:Tea\nDTSTART:soon"), "Tea"),
}


@pytest.mark.parametrize("name", REFUSED)
def test_what_cannot_be_read_rightly_is_refused(db, name):
    text, advice = REFUSED[name]
    assert advice in bring(write(name, text), status=1) and not current(db)


def test_a_missing_extra_is_named(monkeypatch):
    monkeypatch.setitem(sys.modules, "icalendar", None)
    assert "Install the extra `documents` with: " in bring(write("a.ics", calendar()), status=1)


def test_a_file_that_is_cut_off_keeps_its_whole_entries():
    assert samples(write("a.enex", enex("Oak", "Elm").partition("Elm")[0]), status=3) == ["Boat\nOak"]
    assert samples(write("a.ics", calendar("SUMMARY:Oak", "SUMMARY:Elm").partition("Elm")[0]), status=3) == ["Oak"]


def test_plain_text_counts_in_an_archive_but_neither_its_trash_nor_its_no_time():
    assert samples(archive({"a.txt": "Oak", "Trash/b.md": "Gone"}), "at") == [None]


def test_an_endless_series_is_one_memory_and_a_changed_event_replaces_its_text(db):
    event = "SUMMARY:Regatta\nDTSTART;VALUE=DATE:29990321\nDTEND;VALUE=DATE:29990323\nORGANIZER:mailto:bo@example.com"
    bring(write("a.ics", calendar(f"{event}\nRRULE:FREQ=SECONDLY")))
    assert list(current(db)) == ["Regatta, 21 March 2999 to 22 March 2999, repeated every second"]
    bring(write("a.ics", calendar(f"{event}\nSTATUS:CANCELLED")))
    assert said(db, "m.content, m.trust") == [("Cancelled: Regatta, 21 March 2999 to 22 March 2999", 2)]


def test_a_typed_message_with_whatsapps_mark_is_kept():
    texts = ["The boat is ready", "Bo left", "Missed voice call", "Is this group on?", "sticker omitted"]
    chat = "".join(f"[21/03/2024, 14:05:00] Bo: \u200e{text}\n" for text in texts)
    assert samples(write("a.txt", chat)) == ["The boat is ready", "Is this group on?"]


def test_html_keeps_powers_and_ticks_and_what_was_retracted_without_them_stays_out(db, monkeypatch):
    page = "<p>10<sup>2</sup>, 2<sup>n+1</sup>, 1<sup>st</sup></p><p>5 m<sup>3</sup></p>"
    write("a.html", f"{page}<ul><li><input type=checkbox checked> Oars<li><input type=checkbox><p>Sail</ul>")
    with monkeypatch.context() as earlier:
        earlier.setattr(pages, "_spell_out", lambda _: None)
        bring("a.html")
    db.memory.forget(current(db)["a\n5 m3"], "retract")
    bring("a.html")
    assert list(current(db)) == ["a\n10², 2^(n+1), 1st", "a\n[x] Oars", "a\n[ ] Sail"]


@pytest.mark.parametrize("name", ["bear", "keep"])
@pytest.mark.parametrize("removal", [None, "forget", "erase"])
def test_a_right_reading_replaces_that_of_earlier_releases(db, monkeypatch, name, removal):
    files, texts = APP_EXPORTS[name]
    with monkeypatch.context() as earlier:
        earlier.setattr(Layout, "as_bundle", lambda *_: None)
        bring(archive({name: text for name, text in files.items() if not name.endswith((".json", ".txt"))}))
    if removal == "erase":
        db.memory.erase(text=texts[0].split()[-1])
    elif removal:
        db.memory.forget(next(id for text, id in current(db).items() if "Oa" in text), "retract")
    bring(archive(files))
    assert list(current(db)) == ([] if removal else texts)
