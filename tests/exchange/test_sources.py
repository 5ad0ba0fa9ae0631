"""Sources can be removed and read again, and an item is one memory wherever it is imported."""

import inspect
import pkgutil
import random
import re
import sys
import tarfile
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, Cancelled, EntityNotFound
from memoradb.exchange import formats, importing, json_lines, note_files, recognising
from memoradb.exchange.earlier_reading import Forms
from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from tests.campaigns import seeds

from .source_files import ADA, CHAT, SOURCES, write_all
from .stored.write import ERASED, IMPORTED, RETRACTED

IN_USE = """\
MATCH (m:Memory) WHERE m.status IN ['active', 'proposed', 'conflict']
RETURN m.content, m.space, m.status, m.speaker, m.trust, [(m)-[:IN_SESSION]->(s) | s.id] ORDER BY m.content, m.key"""


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    with ExitStack() as stack:
        yield lambda name=None: stack.enter_context(
            memoradb.open(tmp_path / name, durability="relaxed") if name else memoradb.open(None)
        )


@pytest.fixture
def db(store):
    return store()


@pytest.fixture
def files(tmp_path):
    return write_all(tmp_path / "files")


@pytest.fixture
def copies(tmp_path):
    return write_all(tmp_path / "copies", modified=1_710_000_000)


@pytest.fixture
def pair(store, tmp_path):
    a, b = store(), store()
    a.sync.init(tmp_path / "shared", name="a")
    b.sync.join(tmp_path / "shared", name="b")
    return a, b


def read(db, path=None, **options):
    report = import_source(db, path, **({"dates": "day-first"} if path else {}) | options)
    assert not report.failed
    return report


def in_use(db):
    return db.execute(IN_USE).rows


def text(db):
    return " | ".join(content for content, *_ in in_use(db))


def id_of(db, words):
    return db.execute("MATCH (m:Memory {status: 'active'}) WHERE m.content CONTAINS $w RETURN m.id", {"w": words}).rows[
        0
    ][0]


def settle(*stores):
    for db in stores * 3:
        db.sync.run()


def readers():
    """Yield each public function of a format's module that gives documents."""
    for module in pkgutil.iter_modules(formats.__path__, f"{formats.__name__}."):
        for name, function in inspect.getmembers(import_module(module.name), inspect.isfunction):
            if not name.startswith("_") and "[Document]" in str(function.__annotations__.get("return")):
                yield function


def test_the_sources_of_the_property_tests_reach_every_reader(files):
    called, reading, before = set(), Reading(dates="day-first"), sys.getprofile()
    sys.setprofile(lambda frame, *_: called.add(frame.f_code))
    try:
        for name in SOURCES:
            Forms(files / name, reading)
    finally:
        sys.setprofile(before)
    assert not [f"{reader.__module__}.{reader.__name__}" for reader in readers() if reader.__code__ not in called]
    assert not {format.name for format in formats.FORMATS} - reading.report.read.keys()
    assert not {*note_files.BINARY_SUFFIXES} - {".htm"} - {path.suffix for path in files.rglob("*")}


@pytest.mark.parametrize("name", SOURCES)
def test_import_remove_and_import_again_leaves_what_one_import_leaves(db, files, name):
    first = read(db, files / name)
    once, (source,) = in_use(db), db.memory.sources()
    assert (source.name, source.memories, [source.id]) == (name, len(once), first.sources)
    assert db.memory.remove_source(name).removed == len(once) > 0
    assert not in_use(db) and {item.status for item in db.memory.read_source(source.id)} == {"removed"}
    assert read(db, again=source.id).memories == first.memories
    assert in_use(db) == once and db.memory.sources() == [source]


@pytest.mark.parametrize("name", ["vault", "session.jsonl"])
def test_an_import_that_was_undone_can_be_done_again(db, files, name):
    read(db, files / name)
    once = in_use(db)
    db.memory.undo(1)
    assert not in_use(db)
    read(db, files / name)
    db.memory.undo(db.memory.remove_source(name).transaction)
    assert in_use(db) == once


@seeds(quick=2, soak=300)
def test_two_machines_end_with_what_one_import_leaves_in_any_order(store, tmp_path, seeds):
    for seed in seeds:
        print("seed", seed)
        folder = tmp_path / str(seed)
        with store() as alone, store() as a, store() as b:
            a.sync.init(folder / "shared")
            b.sync.join(folder / "shared")
            check_any_order(random.Random(seed), alone, (a, b), folder)


def test_a_note_that_another_machine_has_removed_keeps_the_name_of_its_session(store, tmp_path):
    test_two_machines_end_with_what_one_import_leaves_in_any_order(store, tmp_path, [20261238])


def test_two_machines_that_both_import_every_format_have_each_memory_once(pair, files, copies):
    for name in SOURCES:
        for machine, folder in zip(pair, (files, copies), strict=True):
            read(machine, folder / name)
    once = in_use(pair[0])
    settle(*pair)
    assert in_use(pair[0]) == in_use(pair[1]) == once


@pytest.mark.parametrize("removing", [(0,), (1,), (0, 1)])
def test_a_session_that_two_machines_import_and_remove_returns_once(pair, files, removing):
    for machine in pair:
        read(machine, files / "session.jsonl")
    once = in_use(pair[0])
    for place in removing:
        pair[place].memory.remove_source("session.jsonl")
    settle(*pair)
    for machine in pair:
        read(machine, files / "session.jsonl")
    settle(*pair)
    assert in_use(pair[0]) == in_use(pair[1]) == once


def assert_same_in_use(machine, db):
    found, expected = in_use(machine), in_use(db)
    if any(source.removed for source in machine.memory.sources()):
        # A removed memory keeps its session, so a note of that name from an unrecognised copy gets one with an id.
        assert len({tuple(row[-1]) for row in found}) == len({tuple(row[-1]) for row in expected})
        found = [(*row[:-1], [re.sub(r"^notes/[0-9a-f]{10}/", "notes/", id) for id in row[-1]]) for row in found]
    assert found == expected


def check_any_order(rng, db, pair, root):
    files = write_all(root / "files")
    machines = list(zip(pair, (files, write_all(root / "copies", modified=1_710_000_000)), strict=True))
    names = ["vault", rng.choice(SOURCES)]
    for _ in range(10):
        machine, folder = rng.choice(machines)
        step = rng.choice(["import", "import", "import", "sync", "sync", "edit", "remove"])
        if step == "import":
            read(machine, folder / rng.choice(names))
        elif step == "sync":
            machine.sync.run()
        elif step == "edit":
            changed = ADA.replace("Lisbon", rng.choice(["Lisbon", "Porto", "Faro"]))
            for _, folder in machines:
                (folder / "vault/Ada.md").write_text(changed)
        elif sources := machine.memory.sources():
            machine.memory.remove_source(rng.choice(sources).id)
    settle(*pair)
    for machine, folder in [(db, files), *rng.sample(machines, rng.randint(1, 2))]:
        for name in names:
            read(machine, folder / name)
    settle(*pair)
    for machine in pair:
        assert_same_in_use(machine, db)
    # Imports on both machines at once can leave a source under two ids. The next import joins them.
    read(pair[0], files / "vault")
    settle(*pair)
    for machine in pair:
        assert_same_in_use(machine, db)
        # One that was removed before it was recognised as a copy stays listed, for a text that no import has again.
        sources = [source for source in machine.memory.sources() if source.memories or not source.removed]
        assert len(sources) == len(db.memory.sources())


@pytest.mark.parametrize("first", [0, 1])
def test_a_note_stays_in_one_session_when_two_ids_of_its_source_are_joined(db, pair, files, copies, first):
    machines = list(zip(pair, (files / "vault", copies / "vault"), strict=True))
    read(*machines[0])
    for _, vault in machines:
        (vault / "Ada.md").write_text(ADA.replace("Lisbon", "Porto"))
    read(*machines[1])
    settle(*pair)
    read(*machines[first])
    read(*machines[1 - first])
    settle(*pair)
    read(db, files / "vault")
    assert in_use(pair[0]) == in_use(pair[1]) == in_use(db)


def test_the_merged_duplicate_of_a_deleted_line_does_not_rename_the_session_of_its_note(db, pair, files, copies):
    read(pair[0], files / "vault")
    read(pair[1], copies / "vault")
    settle(*pair)
    (files / "vault/Ada.md").write_text(ADA.replace("Lisbon", "Porto"))
    for machine in (db, pair[0], pair[0]):
        read(machine, files / "vault")
    assert in_use(pair[0]) == in_use(db)


def test_a_note_of_two_machines_ends_on_both_and_keeps_its_correction(pair, files, copies):
    a, b = pair
    read(a, files / "vault")
    read(b, copies / "vault")
    a.memory.update(id_of(a, "rows"), "Ada\nShe sails.")
    settle(a, b)
    (copies / "vault/Ada.md").write_text(ADA.replace("Lisbon", "Porto").replace("She rows.", ""))
    assert read(b, copies / "vault").memories["ended"] == 1
    settle(a, b)
    assert text(a) == text(b) and "sails" in text(a) and "Lisbon" not in text(a) and "rows" not in text(a)


@pytest.mark.parametrize("upload", ["", "/upload/1/chat.txt"])
def test_corrected_dates_replace_the_reading_and_keep_what_a_person_did(db, files, upload):
    read(db, files / "chat.txt", dates="month-first", uploaded_as=upload)
    db.memory.update(id_of(db, "boat"), "The yacht is ready")
    db.memory.forget(id_of(db, "oars"), "retract")
    db.memory.erase(text="quokka")
    assert +read(db, files / "chat.txt", uploaded_as=upload).memories == {"moved": 2, "forgotten": 1}
    assert not read(db, files / "chat.txt", uploaded_as=upload).memories["added"]
    assert text(db) == "The yacht is ready | We leave at dawn tomorrow"
    for item in db.memory.read_source("chat.txt"):
        assert "2020-11" in str(item.at) and "2020-11" in item.session


@pytest.mark.parametrize("option", [{"space": "work"}, {"project": "boat"}, {"encoding": "cp1251"}])
def test_reading_again_with_another_option_equals_a_first_reading_with_it(db, store, files, option):
    (files / "vault/Bo.md").write_bytes("\n\n".join(["Привет, мир.", "Увидимся."]).encode("cp1251"))
    read(db, files / "vault", encoding="cp1252")
    assert read(db, again="vault", **option).memories["moved"]
    read(fresh := store(), files / "vault", **{"encoding": "cp1252"} | option)
    assert in_use(db) == in_use(fresh) and len(db.memory.sources()) == 1
    assert not db.execute("MATCH (a)--(b) WHERE coalesce(a.space, '') <> coalesce(b.space, '') RETURN a").rows


def test_naming_an_encoding_replaces_what_an_earlier_release_guessed(db, store, files):
    chat = files / "old.txt"
    chat.write_bytes("13/03/2024, 09:00 - Ana: Doğan geldi\n13/03/2024, 09:01 - Bo: Muğla güzel\n".encode("cp1254"))
    with patch.object(recognising, "decode", lambda chunks, *_: iter([b"".join(chunks).decode("cp1252")])):
        read(db, chat)
    assert read(db, chat, encoding="cp1254").memories["moved"] == 2
    read(fresh := store(), chat, encoding="cp1254")
    assert in_use(db) == in_use(fresh)


def test_a_corrected_name_moves_the_users_trust(db, store, files):
    read(db, files / "chat.txt", me="Bo")
    assert read(db, again="chat.txt", me="Ana").memories["corrected"] == 4
    read(fresh := store(), files / "chat.txt", me="Ana")
    assert in_use(db) == in_use(fresh)


@pytest.mark.parametrize("option", [{"space": "work"}, {"dates": "month-first"}])
def test_a_corrected_reading_reaches_the_other_machine(pair, files, option):
    a, b = pair
    read(a, files / "chat.txt")
    settle(a, b)
    assert read(a, again="chat.txt", **option).memories["moved"] == 4
    moved = in_use(a)
    settle(a, b)
    assert in_use(a) == in_use(b) == moved


def test_what_was_erased_stays_out_of_a_moved_folder_until_the_person_asks(pair, files, copies):
    a, b = pair
    read(a, files / "vault")
    a.memory.erase(text="wombat")
    settle(a, b)
    moved = (files / "vault").rename(files / "moved")
    (moved / "Ada.md").write_text("New.\n\n" + ADA.replace("Lisbon", "Porto"))
    read(a, moved)
    assert "wombat" not in text(a) and "Lisbon" not in text(a)
    assert [source.name for source in a.memory.sources()] == ["moved"]
    assert read(a, moved, erased=True).memories["added"] == 1
    settle(a, b)
    assert "wombat" in text(b)


def test_what_was_erased_stays_out_of_a_second_upload(db, files):
    read(db, files / "vault/Ada.md", uploaded_as="/upload/1/Ada.md")
    db.memory.erase(text="wombat")
    (files / "vault/Ada.md").write_text(ADA.replace("Lisbon", "Porto") + "\nMore.")
    assert +read(db, files / "vault/Ada.md", uploaded_as="/upload/2/Ada.md").memories == {
        "added": 2,
        "known": 2,
        "ended": 1,
    }


def test_what_was_erased_does_not_return_through_another_machine(pair, store, files, copies, tmp_path):
    (a, b), late = pair, store()
    messages = [{"role": "user", "content": content} for content in ("I row daily", "My locker is numbat")]
    for name in ("vault", "chat.txt"):
        read(a, files / name)
        read(late, copies / name)
    a.memory.add(messages, session="bot")
    settle(a, b)
    for word in ERASED:
        a.memory.erase(text=word)
    left = in_use(a)
    settle(a, b)
    assert not b.memory.add(messages, session="bot").ids
    late.sync.join(tmp_path / "shared", name="late")
    settle(a, b, late)
    assert in_use(a) == in_use(b) == in_use(late) == left


@pytest.mark.parametrize(("commit", "is_removed_first"), [*((commit, False) for commit in IMPORTED), ("14e83bd", True)])
def test_importing_again_what_a_release_imported_doubles_and_revives_nothing(
    db, store, copies, tmp_path, commit, is_removed_first
):
    with tarfile.open(Path(__file__).parent / "stored" / f"{commit}.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    old = store("store")
    assert sum(source.memories for source in old.memory.sources()) == len(in_use(old))
    if is_removed_first:
        for source in old.memory.sources():
            old.memory.remove_source(source.id)
        assert text(old) == "Is allergic to walnuts"
    for name in IMPORTED[commit]:
        read(old, copies / name)
        read(db, copies / name)
    db.memory.update(id_of(db, "peanuts"), "Is allergic to walnuts")
    expected = [row[:2] for row in in_use(db) if not any(word in row[0] for word in RETRACTED + ERASED)]
    assert [row[:2] for row in in_use(old)] == expected
    assert {source.name for source in old.memory.sources() if source.memories} == {*IMPORTED[commit]}


def test_removing_keeps_what_was_corrected_shared_or_built_on_it(db, files):
    read(db, files / "vault")
    (files / "Ada.md").write_text("She likes green tea.")
    read(db, files / "Ada.md")
    db.memory.update(id_of(db, "rows"), "She sails")
    db.memory.store("Visit her", based_on=id_of(db, "Lisbon"))
    result = db.memory.remove_source("vault")
    assert (result.kept, result.shared, result.resting) == (1, 1, 1)
    db.memory.remove_source("Ada.md")
    assert text(db) == "She sails | Visit her"


def test_removing_restores_the_fact_that_the_import_had_ended(db, files):
    db.memory.store("In Oslo", subject="ada", predicate="lives_in", object="oslo", functional=True, at="2020-01-01")
    read(db, files / "mem0.json")
    once = text(db)
    db.memory.remove_source("mem0.json")
    assert text(db) == "In Oslo" and "Oslo" not in once
    read(db, files / "mem0.json")
    assert text(db) == once


def test_two_different_files_of_one_name_are_two_sources(db, files):
    (first,) = read(db, files / "chat.txt").sources
    (files / "chat.txt").write_text(CHAT.replace("2020", "2021"))
    read(db, files / "chat.txt")
    with pytest.raises(ArgumentError, match="2 sources are called"):
        db.memory.remove_source("chat.txt")
    with pytest.raises(EntityNotFound):
        db.restricted("bo").memory.remove_source(first)
    assert db.memory.remove_source(first).removed == len(in_use(db)) == 4


def test_removing_a_source_stops_its_import(db, files, monkeypatch):
    monkeypatch.setattr(importing, "BATCH_MEMORIES", 2)
    monkeypatch.setattr(importing, "give_back_freed_memory", lambda: db.memory.remove_source("chat.txt"))
    with pytest.raises(Cancelled, match="removed while"):
        read(db, files / "chat.txt")
    assert not in_use(db)


def test_an_export_is_a_source_and_its_differences_are_counted(db, store, tmp_path):
    def transfer():
        with (tmp_path / "export.jsonl").open("wb") as file:
            json_lines.write(other, file, Remarks())
        return read(db, tmp_path / "export.jsonl")

    other = store()
    id = other.memory.store("Oak floats").id
    transfer()
    assert db.memory.remove_source("export.jsonl").removed == transfer().memories["added"] == 1
    assert not transfer().warnings
    other.memory.pin(id)
    assert [remark.count for what, remark in transfer().warnings.items() if "differ" in what] == [1]


def test_undoing_a_conversation_spares_corrections_and_what_went_with_its_source(db, files):
    read(db, files / "chat.txt", dates="day-first")
    first, *others = db.memory.read_source("chat.txt")
    db.memory.update(first.id, content="The ferry is ready")
    removed = db.memory.remove_source("chat.txt").removed
    assert not any(conversation.is_undoable for conversation in db.memory.timeline().conversations)
    with pytest.raises(ArgumentError, match="nothing left to undo"):
        db.memory.undo_session(first.session)
    assert read(db, files / "chat.txt", dates="day-first").memories["added"] == removed == len(others)
    assert any(conversation.is_undoable for conversation in db.memory.timeline().conversations)
    assert db.memory.undo_session(first.session).kept == [first.id]


def test_a_removal_takes_no_more_than_its_dry_run_has_listed(db, files):
    read(db, files / "chat.txt", dates="day-first")
    listed = db.memory.remove_source("chat.txt", dry_run=True).ids
    assert [item.id for item in db.memory.read_source("chat.txt", ids=listed[1:])] == listed[1:]
    with pytest.raises(ArgumentError, match="nothing was removed"):
        db.memory.remove_source("chat.txt", expected=listed[1:])
    assert db.memory.remove_source("chat.txt", expected=listed).removed == len(listed) == 4
