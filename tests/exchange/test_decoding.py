"""Invalid bytes refuse a person's file, but are mere damage in a transcript or where the encoding is named."""

import json

import pytest

import memoradb
from memoradb.clients.reading.records import read_records
from memoradb.exchange import decoding
from memoradb.exchange.importing import import_source


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


def texts(db):
    return sorted(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def prompt(number, text):
    record = {"sessionId": "s", "timestamp": f"2025-01-0{number}T10:00:00Z", "uuid": f"u{number}", "type": "user"}
    return json.dumps(record | {"message": {"role": "user", "content": text}}, ensure_ascii=False).encode() + b"\n"


FIRST, NEXT, LAST = "Doğan keeps bees in Muğla.", "The hives face south.", "Zoë sells the honey on Fridays."
DAMAGE = [b"\xfd\xfe\xff\n", prompt(2, "ğ")[:-5] + b"\n"]


@pytest.mark.parametrize("place", range(4))
@pytest.mark.parametrize("damage", DAMAGE)
@pytest.mark.parametrize("named", [None, "cp1252"])
def test_a_damaged_line_of_a_transcript_costs_only_itself(db, tmp_path, place, damage, named):
    lines = [prompt(1, FIRST), prompt(3, NEXT), prompt(4, LAST)]
    lines.insert(place, damage)
    (path := tmp_path / "s.jsonl").write_bytes(b"".join(lines))
    captured = [record["message"]["content"] for _, record in read_records(str(path), lambda _: None, 0) if record]
    assert captured == [FIRST, NEXT, LAST]
    if place >= 2:  # the first two lines tell an import that the file has JSON lines
        import_source(db, path, encoding=named)
        assert texts(db) == [FIRST, NEXT, LAST]


def test_zeros_at_the_start_of_a_transcript_are_not_taken_for_utf32(tmp_path):
    (path := tmp_path / "s.jsonl").write_bytes(b"\0" * 63 + b"\n" + prompt(1, FIRST))
    assert [record["uuid"] for _, record in read_records(str(path), lambda _: None, 0) if record] == ["u1"]


@pytest.mark.parametrize("name", ["a.md", "a.html"])
def test_damage_is_replaced_and_reported_only_if_utf8_is_named(db, tmp_path, name):
    (path := tmp_path / name).write_bytes(FIRST.encode() + b" Zo\xeb")
    assert "utf-8 reads the rest" in str(import_source(db, path).failed) and not texts(db)
    assert "invalid characters replaced" in import_source(db, path, encoding="utf-8").warnings
    assert texts(db) == [f"a\n{FIRST} Zo\ufffd"]


def test_a_folder_of_both_kinds_fails_until_the_code_page_is_named(db, tmp_path):
    (tmp_path / "a.md").write_bytes(FIRST.encode())
    (tmp_path / "chat.txt").write_bytes("13/03/2024, 09:00 - Ana: Doğan geldi\n".encode("cp1254"))
    assert import_source(db, tmp_path).exit_status == 3
    assert import_source(db, tmp_path, encoding="cp1254").exit_status == 0
    assert texts(db) == ["Doğan geldi", f"a\n{FIRST}"]


def test_a_code_page_that_shows_late_in_a_stream_is_never_garbled(db, tmp_path, monkeypatch):
    monkeypatch.setattr(decoding, "HEAD_BYTES", 64)
    monkeypatch.setattr("memoradb.exchange.recognising._START_BYTES", 64)
    monkeypatch.setattr("memoradb.exchange.files.CHUNK_BYTES", 64)
    contents = [*(f"Hive {number} is empty." for number in range(9)), FIRST]
    lines = "".join(json.dumps({"content": content}, ensure_ascii=False) + "\n" for content in contents)
    (path := tmp_path / "a.jsonl").write_bytes(lines.encode("cp1254"))
    assert "line 10: the text is not UTF-8" in str(import_source(db, path).failed)
    assert set(texts(db)) <= set(contents)
    assert not import_source(db, path, encoding="cp1254").failed
    assert texts(db) == sorted(contents)
