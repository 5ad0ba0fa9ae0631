"""A later import ends deleted entries on request, and revives nothing of a chat that was a note."""

import json
import os
from datetime import datetime
from pathlib import Path

import pytest

import memoradb
from memoradb.exchange.importing import import_source

from .app_exports import APP_EXPORTS, activity_page, calendar, enex

EXPORTS = {
    "club.ics": lambda texts: calendar(*(f"SUMMARY:{text}" for text in texts)),
    "notes.enex": lambda texts: enex(*texts),
    "notes.json": lambda texts: json.dumps({"activeNotes": [{"id": text, "content": text} for text in texts]}),
    "backup.txt": lambda texts: json.dumps(
        {"items": [{"uuid": text, "content_type": "Note", "content": {"text": text}} for text in texts]}
    ),
}


def in_use(db, word):
    query = "MATCH (m:Memory) WHERE m.status IN ['active', 'proposed'] AND m.content CONTAINS $word RETURN m.id"
    return [id for (id,) in db.execute(query, {"word": word}).rows]


@pytest.mark.parametrize("name", EXPORTS)
def test_deleted_entries_end_on_request_and_resume(tmp_path, name):
    both, fewer = EXPORTS[name](["Oak", "Elm"]), EXPORTS[name](["Oak"])
    steps = [
        (both, True, 1),
        (fewer, False, 1),
        (both[:-40], True, 1),
        ("", True, 1),
        (fewer, True, 0),
        (both, True, 1),
    ]
    with memoradb.open(None) as db:
        for text, end_deleted, elms in steps:
            (tmp_path / name).write_text(text)
            import_source(db, tmp_path, end_deleted=end_deleted)
            assert (len(in_use(db, "Oak")), len(in_use(db, "Elm"))) == (1, elms)
        (tmp_path / name).unlink()
        (tmp_path / "other.md").write_text("Ash")
        assert import_source(db, tmp_path, end_deleted=True).memories["ended"] == 2


def import_as_note(db, path, monkeypatch):
    with monkeypatch.context() as earlier:
        for recogniser in ("gemini.product_of", "text_chats.app_of", "whatsapp.is_of_signal", "chats.is_chat"):
            earlier.setattr(f"memoradb.exchange.formats.{recogniser}", lambda *_, **__: None)
        import_source(db, path)
    db.execute("MATCH (m:Memory) REMOVE m.sources, m.position")


def withdraw(db, word, way):
    assert in_use(db, word)
    for id in in_use(db, word):
        if way == "erase":
            db.memory.erase(id)
        elif way == "correct":
            db.memory.update(id, "Something else")
        else:
            db.memory.forget(id, mode=way)


@pytest.mark.parametrize("way", ["retract", "erase"])
@pytest.mark.parametrize("app", ["gemini-html", "discord-text", "line", "signal"])
def test_what_was_withdrawn_from_a_note_stays_out_of_its_chat(tmp_path, monkeypatch, app, way):
    ((name, text),) = APP_EXPORTS[app][0].items()
    path = tmp_path / name.rpartition("/")[2]
    path.write_text(text, encoding="utf-8")
    os.utime(path, (1_720_000_000.5, 1_720_000_000.5))
    with memoradb.open(None) as db:
        import_as_note(db, path, monkeypatch)
        withdraw(db, "Café", way)
        for stem in (path.stem, path.stem, "another name"):
            path = path.rename(path.with_stem(stem))
            assert not import_source(db, path).failed
            assert not in_use(db, "Café")


THINGS = ["anchor", "bilge", "quokka", "davit", "ensign", "echidna"]


def write_chat(path, things):
    """Write a message a day, in the form that the path's end names."""
    days = [(day, f"Where did we leave the {thing}") for day, thing in enumerate(things, 13)]
    timed = [(f"2024-03-{day}T09:{day}:00Z", text) for day, text in days]
    posted = {"type": "Default", "isPinned": False, "author": {"name": "Ada"}}
    messages = [posted | {"id": at[8:10], "timestamp": at, "content": text} for at, text in timed]
    forms = {
        "discord.txt": f"{'=' * 62}\nGuild: C\nChannel: general\n{'=' * 62}\n\n"
        + "".join(f"[{day}-Mar-24 10:{day} AM] Ada\n{text}\n\n" for day, text in days),
        "discord.json": json.dumps({"channel": {"id": "7", "name": "general"}, "messages": messages}),
        "gemini.html": activity_page(
            *(f"Prompted\xa0{text}<br>Mar {day}, 2024, 10:{day}:00 AM CET" for day, text in reversed(days))
        ),
        "gemini.json": json.dumps(
            [{"header": "Gemini Apps", "title": f"Prompted {text}", "time": at} for at, text in reversed(timed)]
        ),
    }
    path.write_text(forms[path.name.split()[-1]], encoding="utf-8")
    saved = datetime.fromisoformat(timed[-1][0]).timestamp()
    os.utime(path, (saved, saved))
    return path


@pytest.mark.parametrize("way", ["retract", "hide", "correct", "erase"])
@pytest.mark.parametrize("name", ["discord.txt", "gemini.html"])
@pytest.mark.parametrize("suffix", [None, ".json"])
def test_a_note_is_known_by_its_messages_under_any_name_and_form(tmp_path, monkeypatch, name, suffix, way):
    later = (tmp_path / f"later {name}").with_suffix(suffix or Path(name).suffix)
    with memoradb.open(None) as db:
        import_as_note(db, write_chat(tmp_path / name, THINGS), monkeypatch)
        for word in ("quokka", "echidna"):
            withdraw(db, word, way)
        for _ in range(2):
            assert not import_source(db, write_chat(later, [*THINGS, "fairlead", "galley"])).failed
            assert [len(in_use(db, thing)) for thing in (*THINGS, "galley")] == [1, 1, 0, 1, 1, 0, 1]
        # A message of the next day is in doubt unless the note is cut as before. Gemini's has its newest first.
        assert in_use(db, "fairlead") or later.suffix != ".txt"


def test_another_chat_that_shares_a_message_with_a_note_leaves_both_whole(tmp_path, monkeypatch):
    others = ["anchor", "hatch", "jib", "keel", "quokka", "mast"]
    with memoradb.open(None) as db:
        import_as_note(db, write_chat(tmp_path / "discord.txt", THINGS), monkeypatch)
        withdraw(db, "quokka", "erase")
        assert +import_source(db, write_chat(tmp_path / "discord.json", others)).memories == {"added": 6}
