"""What was erased stays out of its own source, under any name, and costs no item of another."""

import os
import random

import pytest

import memoradb
from memoradb.exchange.importing import import_source
from memoradb.memory.graph.erased import Identity
from tests.campaigns import seeds


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def read(db, path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    os.utime(path, ns=(1_700_000_000_123_000_000,) * 2)
    import_source(db, path, dates="day-first")


def texts(db):
    return sorted(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def chat(messages):
    return "".join(f"{day}/03/2024, 09:0{minute} - {speaker}: {text}\n" for day, minute, speaker, text in messages)


def random_chat(rng, other, letter):
    """Return a chat whose times and lengths are those of every other, and in which two people take turns."""
    days = [13, 13, 13, 14, 15, 15]
    speakers = ["Me", other] if rng.random() < 0.5 else [other, "Me"]
    return [(day, place, speakers[place % 2], f"{letter}{place}") for place, day in enumerate(days)]


@seeds(quick=4, soak=100)
def test_erasing_a_chat_costs_no_message_of_another_and_it_stays_out_under_a_new_name(seeds, tmp_path):
    for seed in seeds:
        rng = random.Random(seed)
        erased, other = random_chat(rng, "Ana", "a"), random_chat(rng, "Bo", "b")
        gone = erased if rng.random() < 0.5 else rng.sample(erased, 2)
        with memoradb.open() as db:
            read(db, tmp_path / f"{seed}/WhatsApp Chat with Ana.txt", chat(erased))
            for *_, text in gone:
                db.memory.erase(text=text)
            read(db, tmp_path / f"{seed}/WhatsApp Chat with Bo.txt", chat(other))
            later = (16, 0, "Ana", "Later")
            name = rng.choice(["WhatsApp Chat with Ana.txt", "WhatsApp Chat with Ana (2).txt", "boat.txt"])
            (tmp_path / f"{seed}/WhatsApp Chat with Ana.txt").unlink()
            read(db, tmp_path / str(seed) / name, chat([*erased, later]))
            expected = {message[3] for message in (*other, *erased, later) if message not in gone}
            assert set(texts(db)) == expected, seed


def test_the_marks_of_an_earlier_release_cost_no_single_message_of_another_chat(db, tmp_path, monkeypatch):
    erased = chat([(13, 0, "Ana", "Hello"), (13, 1, "Me", "The code is 4711")])
    read(db, tmp_path / "Ana.txt", erased)
    with monkeypatch.context() as patch:
        patch.setattr(Identity, "marks", lambda it: [*it.marks_of_places(), *(m.time for m in it.marks_of_time())])
        db.memory.erase(source="Ana.txt")
    read(db, tmp_path / "Bo.txt", chat([(13, 0, "Bo", "Howdy"), (13, 1, "Me", "Hi")]))
    read(db, tmp_path / "Ana again.txt", erased)
    assert texts(db) == ["Hi", "Howdy"]


def test_a_row_of_another_table_may_have_the_same_day_and_length(db, tmp_path):
    read(db, tmp_path / "trees.csv", "content,at\nElm sinks,2024-01-02\n")
    db.memory.erase(text="Elm sinks")
    read(db, tmp_path / "boats.csv", "content,at\nOak holds,2024-01-02\n")
    read(db, tmp_path / "trees.csv", "content,at\nElm sinks,2024-01-02\nAsh bends,2024-01-03\n")
    assert texts(db) == ["Ash bends", "Oak holds"]


def test_another_note_may_have_been_saved_at_the_same_time(db, tmp_path):
    read(db, tmp_path / "Ada.md", "Her locker is wombat.\n\nShe rows.\n")
    db.memory.erase(text="wombat")
    read(db, tmp_path / "Cy.md", "His kettle is crimson.\n\nHe sails at dawn.\n")
    assert texts(db) == ["Ada\nShe rows.", "Cy\nHe sails at dawn.", "Cy\nHis kettle is crimson."]


def test_the_preview_says_what_another_source_has_too(db, tmp_path):
    for folder in ("boat", "shed"):
        read(db, tmp_path / folder / f"{folder}.csv", f"content\nThe {folder} is red\n{folder} keys\nAsk Ada first\n")
    going = db.memory.erase(source="boat.csv", dry_run=True).memories
    assert [memory.content for memory in going if "another source" in memory.why] == ["Ask Ada first"]
