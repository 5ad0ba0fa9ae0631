"""A later import ends deleted entries on request, and revives nothing of a chat that was a note."""

import json

import pytest

import memoradb
from memoradb.exchange.importing import import_source

from .app_exports import APP_EXPORTS, calendar, enex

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


@pytest.mark.parametrize("erases", [False, True])
@pytest.mark.parametrize("app", ["gemini-html", "discord-text", "line", "signal"])
def test_what_was_withdrawn_from_a_note_stays_out_of_its_chat(tmp_path, monkeypatch, app, erases):
    ((name, text),) = APP_EXPORTS[app][0].items()
    path = tmp_path / name.rpartition("/")[2]
    path.write_text(text, encoding="utf-8")
    with memoradb.open(None) as db:
        with monkeypatch.context() as earlier:
            for recogniser in ("gemini.product_of", "text_chats.app_of", "whatsapp.is_of_signal", "chats.is_chat"):
                earlier.setattr(f"memoradb.exchange.formats.{recogniser}", lambda _: None)
            import_source(db, path)
        for id in in_use(db, "Café"):
            if erases:
                db.memory.erase(id)
            else:
                db.memory.forget(id, mode="retract")
        for _ in range(2):
            assert not import_source(db, path).failed
            assert not in_use(db, "Café")
