"""A paragraph keeps its identity through the edits of its folder."""

import os
import random
import re
from collections import Counter
from contextlib import suppress

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.exchange import importing, pairing
from memoradb.exchange.importing import import_source
from tests import campaigns

from .edited_notes import EDITS, Vault

CURRENT = "MATCH (m:Memory {status: 'active'}) WHERE m.path IS NOT NULL RETURN m.id, m.content, m.path, m.lines"


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


def current(db):
    """Return the id, body, path and lines of each paragraph in use."""
    return [(id, content.partition("\n")[2], *place) for id, content, *place in db.execute(CURRENT).rows]


def check_folder(db, vault, folder, hidden):
    """``hidden`` has the texts that no model may get."""
    stored = current(db)
    # A text that a note has twice under one heading is one memory.
    present = {(name, one.heading, one.text) for name, one in vault.all() if one.words not in hidden}
    assert Counter((path, body) for _, body, path, _ in stored) == Counter((name, text) for name, _, text in present)
    for id, body, path, (first, last) in stored:
        assert (folder / path).read_text().split("\n")[first - 1 : last] == [body]
        assert db.memory.get(id).session == f"notes/{path}"
    copies = Counter(one.words for _, one in vault.all())
    for _, paragraph in vault.all():
        text = db.memory.context(paragraph.words, cite=True).text.replace("**", "")
        assert not any(word in text for word in ("outdated", "overrule", "withdrawn", "wrong")), text
        if paragraph.words in hidden:
            assert paragraph.words not in text
        else:
            assert (
                1
                <= text.count(f'{paragraph.words}"')
                <= sum(n for w, n in copies.items() if w.endswith(paragraph.words))
            ), text


@campaigns.seeds(quick=1, long=4, soak=300, is_gate=True)
def test_the_memories_follow_any_edits(tmp_path, seeds):
    for seed in seeds:
        with memoradb.open(None) as db:
            follow_edits(db, tmp_path / "vault", random.Random(seed))


def follow_edits(db, folder, chance):
    vault = Vault(chance)
    for _ in range(4):
        vault.add_note()
    vault.write(folder)
    import_source(db, folder)
    hidden, decisions = set(), {}
    for _ in range(8):
        by_place = {(path, body): id for id, body, path, _ in current(db)}
        lineages = Counter(one.lineage for _, one in vault.all())
        alone = [
            (by_place[name, one.text], one)
            for name, one in vault.all()
            if (name, one.text) in by_place and lineages[one.lineage] == 1
        ]
        for id, paragraph in chance.sample(alone, min(2, len(alone))):
            if chance.random() < 0.25:
                db.memory.forget(id, mode="hide")
                hidden.add(paragraph.lineage)
            else:
                decisions[db.memory.store(f"Decided {vault.word()}", type="decision", based_on=[id]).id] = (
                    id,
                    paragraph,
                    paragraph.words,
                )
        changed = set()
        for kind in chance.choices(EDITS, k=3):
            vault.edit(kind, changed)
        vault.write(folder)
        import_source(db, folder)
        check_folder(db, vault, folder, {one.words for _, one in vault.all() if one.lineage in hidden})

        stale, in_use = {one.id for one in db.memory.stale(limit=100)}, {id for id, *_ in current(db)}
        lineages = Counter(one.lineage for _, one in vault.all())
        for decision, (id, paragraph, words) in list(decisions.items()):
            is_there = any(one is paragraph for _, one in vault.all()) and paragraph.words == words
            if is_there and lineages[paragraph.lineage] == 1 and paragraph.lineage not in hidden:
                assert decision not in stale and id in in_use
            else:  # a copy may take its place
                del decisions[decision]
        position = db.storage.position
        assert import_source(db, folder).memories["added"] == 0
        assert db.storage.position == position


BACKUP = "The backup of Heron runs at 02:30."
LITHIUM = "Ada takes lithium daily. Her doctor is in Lund."


def bring(db, folder, notes, **options):
    """Make a folder have exactly these notes, and import it."""
    folder.mkdir(exist_ok=True)
    for path in folder.rglob("*.md"):
        path.unlink()
    for name, text in notes.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    return import_source(db, folder, **options)


def ids(db):
    return {body: id for id, body, *_ in current(db)}


def test_an_edit_has_a_successor_and_its_undoing_brings_the_first_text_back(db, tmp_path):
    bring(db, tmp_path, {"ops.md": BACKUP})
    (first,) = ids(db).values()
    db.memory.update(first, personal=True)
    decision = db.memory.store("Restart at three", type="decision", based_on=[first]).id
    counts = bring(db, tmp_path, {"ops.md": BACKUP.replace("02:30", "04:00")}).memories
    assert +counts == {"added": 1, "ended": 1}
    ((text, second),) = ids(db).items()
    assert db.execute("MATCH (a)-[:SUPERSEDES]->(b) RETURN a.id, b.id").rows == [(second, first)]
    assert db.memory.get(second).personal and db.memory.get(first).location.lines == []
    assert [(one.said, one.now) for one in db.memory.why(decision)[1:]] == [(BACKUP, text)]

    bring(db, tmp_path, {"ops.md": BACKUP})
    assert ids(db) == {BACKUP: first} and db.memory.stale() == []
    assert db.execute("MATCH (a)-[:SUPERSEDES]->(b) RETURN a.id, b.id").rows == [(first, second)]


def test_a_text_that_returns_in_another_note_leaves_nothing_for_the_next_import(db, tmp_path):
    bring(db, tmp_path, {"ops.md": f"{BACKUP}\n\n{LITHIUM}"})
    bring(db, tmp_path, {"ops.md": LITHIUM})
    bring(db, tmp_path, {"ops.md": LITHIUM, "log.md": BACKUP})
    position = db.storage.position
    import_source(db, tmp_path)
    assert db.storage.position == position and set(ids(db)) == {BACKUP, LITHIUM}


def test_an_edited_paragraph_that_moves_to_another_note_leaves_its_section(db, tmp_path):
    birds, edited = "## Birds\n- Owls hunt at dusk\n- Swifts sleep in flight", BACKUP.replace("02:30", "04:00")
    bring(db, tmp_path, {"ops.md": f"{birds}\n- {BACKUP}"})
    bring(db, tmp_path, {"ops.md": f"{birds}\n- {edited}"})
    bring(db, tmp_path, {"ops.md": birds, "log.md": edited})
    assert '"ops > Birds", all 2 items' in db.memory.context("ops Birds").text


def test_a_message_with_the_old_value_is_corrected_but_no_paragraph_that_the_source_has(db, tmp_path):
    bring(db, tmp_path, {"ops.md": BACKUP, "log.md": BACKUP + " So it did in May."})
    db.memory.add([{"role": "user", "content": "I know that the backup of Heron runs at 02:30, thanks"}], session="s")
    bring(db, tmp_path, {"ops.md": BACKUP.replace("02:30", "04:00"), "log.md": BACKUP + " So it did in May."})
    found = db.memory.recall("When does the backup of Heron run?")
    assert {one.session: bool(one.repeats) for one in found} == {
        "s": True,
        "notes/ops.md": False,
        "notes/log.md": False,
    }


@pytest.mark.parametrize("way", ["update", "retract", "archive", "hide", "erase", "lock"])
@pytest.mark.parametrize(("name", "heading"), [("new name.md", "Backups"), ("ops.md", "Jobs"), ("a/ops.md", "Backups")])
def test_what_a_person_did_moves_with_the_paragraph(db, tmp_path, way, name, heading):
    text = f"## {{}}\n\n{BACKUP}\n\nThe logs are kept for a week."
    bring(db, tmp_path, {"ops.md": text.format("Backups")})
    id = ids(db)[BACKUP]
    match way:
        case "update":
            db.memory.update(id, "ops > Backups\nThe backup of Heron runs at 03:00.")
        case "erase" | "lock":
            getattr(db.memory, way)(id)
        case _:
            db.memory.forget(id, mode=way)
    before = ids(db)
    for more in ("", "\n\nA new paragraph."):
        bring(db, tmp_path, {name: text.format(heading) + more})
        assert ids(db).items() >= before.items() and len(current(db)) == len(before) + bool(more)
    assert {path for _, _, path, _ in current(db)} == {name}


@pytest.mark.parametrize(
    ("edited", "stays"), [(BACKUP + " It takes an hour.", True), ("The backup of Heron runs at 04:00.", False)]
)
def test_a_correction_stays_while_the_note_has_the_wrong_words(db, tmp_path, edited, stays):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(id := ids(db)[BACKUP], "ops\nThe backup of Heron runs at 03:00.")
    bring(db, tmp_path, {"ops.md": edited})
    assert (id in ids(db).values()) == stays and edited in ids(db)
    assert ("03:00" in db.memory.context("When does the backup of Heron run?").text) == stays


def test_a_moved_paragraph_keeps_its_vector_day_and_cues_and_gets_its_new_topic(tmp_path):
    read = "MATCH (m:Memory) RETURN m.id, m.embedding, m.embedder, m.at, m.cues"
    with memoradb.open(None) as db:
        bring(db, tmp_path, {"ops.md": BACKUP})
        db.execute("MATCH (m:Memory) SET m.embedding = [1.0, 0.0], m.embedder = 'a model', m.cues = 'nightly'")
        before = db.execute(read).rows
        assert +bring(db, tmp_path, {"Jobs.md": BACKUP.replace("02:30", "**02:30**")}).memories == {"moved": 1}
        assert db.execute(read).rows == before
        assert db.memory.get(before[0][0]).about == ["Jobs"]


def test_a_note_that_states_another_day_moves_to_it_and_an_edit_keeps_what_tomorrow_meant(db, tmp_path):
    for day in ("2026-03-01", "2026-03-08"):
        bring(db, tmp_path / "a", {"plan.md": f"---\ndate: {day}\n---\nDentist tomorrow"})
    assert db.memory.get(ids(db)["Dentist tomorrow"]).refers_to == ["2026-03-09"]
    note = tmp_path / "todo.md"
    for text, saved in (
        ("Call the plumber tomorrow.", 1_770_033_600),
        ("Call the plumber tomorrow. Pay him.", 1_780_000_000),
    ):
        note.write_text(text)
        os.utime(note, (saved, saved))
        import_source(db, note)
        assert db.memory.get(ids(db)[text]).refers_to == ["2026-02-03"]


@pytest.mark.parametrize("hides_first", [True, False])
def test_copies_and_parts_of_a_hidden_paragraph_are_withheld_and_return_with_it(db, tmp_path, hides_first):
    notes = {"health.md": LITHIUM, "Bo.md": "Bo likes tea."}
    bring(db, tmp_path / "a", notes)
    id = ids(db)[LITHIUM]
    steps = [
        lambda: db.memory.forget(id, mode="hide"),
        lambda: bring(db, tmp_path / "b", {"copy.md": f"# X\n{LITHIUM} Ok."}),
    ]
    for step in steps if hides_first else reversed(steps):
        step()
    bring(db, tmp_path / "a", notes | {"Bo.md": "Bo likes tea. Ada takes lithium daily."})
    assert "lithium" not in db.memory.context("Who takes lithium daily?").text
    db.memory.revive(id)
    assert sum("lithium" in body for body in ids(db)) == 3


def test_a_paragraph_that_an_export_left_out_stays_out_under_another_name(db, tmp_path):
    from memoradb.memory.operations.transfer import omissions, restore_marks

    bring(db, tmp_path, {"health.md": LITHIUM})
    db.memory.forget(ids(db)[LITHIUM], mode="hide")
    with memoradb.open(None) as other:
        other.memory.run(restore_marks, {"marks": db.memory.run(omissions, {}).marks})
        assert +bring(other, tmp_path, {"private.md": f"## Pills\n{LITHIUM}"}).memories == {"forgotten": 1}


def test_notes_of_one_name_share_a_paragraph_until_the_last_one_drops_it(db, tmp_path):
    notes = {"a/index.md": f"Oak\n\n{BACKUP}", "b/index.md": f"Elm\n\nAsh\n\n{BACKUP}"}
    bring(db, tmp_path, notes)
    id = ids(db)[BACKUP]
    assert bring(db, tmp_path, notes | {"a/index.md": "Oak"}).memories["ended"] == 0
    assert (id, BACKUP, "b/index.md", [5, 5]) in current(db)
    bring(db, tmp_path, {"a/index.md": "Oak", "b/index.md": "Elm"})
    assert ids(db).keys() == {"Oak", "Elm"}


def templated(count, prefix):
    return {f"{prefix}{n}.md": f"What went well today?\n\nEntry number {n} of the log." for n in range(count)}


def test_renaming_every_note_keeps_every_id_and_compares_linearly(db, tmp_path, monkeypatch):
    calls, share_in = Counter(), pairing.Paragraph.share_in
    monkeypatch.setattr(pairing.Paragraph, "share_in", lambda *pair: calls.update(["n"]) or share_in(*pair))
    bring(db, tmp_path, templated(100, "day"))
    before = {(path[3:], body): id for id, body, path, _ in current(db)}
    assert +bring(db, tmp_path, templated(100, "log")).memories == {"moved": 200}
    assert {(path[3:], body): id for id, body, path, _ in current(db)} == before
    edited = {name: text.replace("went well", "went badly") for name, text in templated(100, "new").items()}
    assert +bring(db, tmp_path, edited).memories == {"moved": 100, "added": 100, "ended": 100}
    assert calls["n"] <= 4 * 100


@pytest.mark.parametrize("left", [0, 5])
def test_a_folder_that_has_lost_most_notes_changes_nothing_unless_told(db, tmp_path, left):
    bring(db, tmp_path, templated(16, "day"))
    position, rest = db.storage.position, {name: f"{text} More." for name, text in templated(left, "day").items()}
    with pytest.raises(ArgumentError, match=f"{16 - left} of the 16 notes"):
        bring(db, tmp_path, rest)
    assert db.storage.position == position
    assert bring(db, tmp_path, rest, end_deleted=False).memories["ended"] == left
    assert bring(db, tmp_path, rest, end_deleted=True).memories["ended"] == 2 * (16 - left)


@pytest.mark.parametrize("way_back", ["undo", "import"])
@pytest.mark.parametrize("has_moved", [False, True])
def test_a_deleted_note_ends_and_can_return(db, tmp_path, way_back, has_moved):
    folder = tmp_path / "a"
    bring(db, folder, templated(4, "day"))
    before = ids(db).keys(), len(current(db))
    if has_moved:
        folder = folder.rename(tmp_path / "b")
    report = bring(db, folder, templated(3, "day"))
    assert report.memories["ended"] == 2
    if way_back == "undo":
        (advice,) = (remark.advice for what, remark in report.hints.items() if "gone" in what)
        db.memory.undo(int(re.search(r"memory undo (\d+)", advice.for_terminal())[1]))
    else:
        bring(db, folder, templated(4, "day"))
    assert (ids(db).keys(), len(current(db))) == before


@pytest.mark.parametrize("content", [b"\xff\xfe\xfd\x00\x01", b"\0" * 20])
def test_a_note_that_cannot_be_read_is_not_gone(db, tmp_path, content):
    bring(db, tmp_path, {"ops.md": BACKUP, "Bo.md": "Bo likes tea."})
    (tmp_path / "ops.md").write_bytes(content)
    assert import_source(db, tmp_path).memories["ended"] == 0


def test_a_renamed_file_is_the_same_source_and_an_unrelated_one_cannot_replace_it(db, tmp_path):
    (tmp_path / "Garden.md").write_text(f"{BACKUP}\n\nThe roses need water.")
    import_source(db, tmp_path / "Garden.md")
    before = ids(db)
    import_source(db, (tmp_path / "Garden.md").rename(tmp_path / "Yard.md"))
    (source,) = db.memory.sources()
    assert (source.name, ids(db)) == ("Yard.md", before)
    (tmp_path / "Shopping.md").write_text("Buy the milk.")
    with pytest.raises(ArgumentError, match="shares nothing with the source `Yard"):
        import_source(db, tmp_path / "Shopping.md", again=source.id)
    assert db.memory.sources() == [source]


def test_an_upload_of_one_name_is_the_same_source_only_if_it_is_alike(db, tmp_path):
    for number, text in enumerate(("The dentist is on 3 March.", "The dentist is on 10 March.", "Buy milk and eggs.")):
        (tmp_path / "todo.md").write_text(text)
        import_source(db, tmp_path / "todo.md", uploaded_as=f"/upload/{number}/todo.md")
    assert ids(db).keys() == {"The dentist is on 10 March.", "Buy milk and eggs."} and len(db.memory.sources()) == 2


@pytest.mark.parametrize("writes", range(5))
def test_an_import_that_stops_after_any_write_leaks_nothing_and_the_next_completes_it(
    db, tmp_path, monkeypatch, writes
):
    bring(
        db,
        tmp_path,
        {"a.md": f"{BACKUP}\n\nOak floats well.", "m.md": f"{LITHIUM}\n\nElm burns badly.", "x.md": "Gone"},
    )
    before = ids(db)
    db.memory.forget(before.pop(LITHIUM), mode="hide")
    del before["Gone"]
    notes = {
        "a.md": "Oak floats well.",
        "b.md": f"{LITHIUM.replace('daily', 'weekly')}\n\nElm burns badly.",
        "z.md": BACKUP,
    }
    monkeypatch.setattr(importing, "BATCH_MEMORIES", 1)
    run, left = type(db.memory).run, iter(range(writes))

    def run_until_stopped(memory, operation, inputs):
        if operation.writes and next(left, None) is None:
            raise KeyboardInterrupt
        return run(memory, operation, inputs)

    with monkeypatch.context() as patch, suppress(KeyboardInterrupt):
        patch.setattr(type(db.memory), "run", run_until_stopped)
        bring(db, tmp_path, notes)
    assert not any("lithium" in body for body in ids(db))
    bring(db, tmp_path, notes)
    assert ids(db) == before and len(current(db)) == 3


def test_notes_without_locations_or_sources_join_in(db, tmp_path):
    bring(db, tmp_path, {"ops.md": BACKUP, "Bo.md": "Bo likes tea."})
    before = ids(db)
    db.execute("MATCH (m:Memory) REMOVE m.sources, m.source_id, m.path, m.lines, m.position")
    assert bring(db, tmp_path, {"jobs.md": BACKUP, "Bo.md": "Bo likes tea."}).memories["added"] == 0
    assert ids(db) == before


def test_a_folder_does_not_end_a_file_that_was_imported_on_its_own(db, tmp_path):
    (tmp_path / "letter.md").write_text(BACKUP)
    import_source(db, tmp_path / "letter.md")
    assert bring(db, tmp_path, {"Bo.md": "Bo likes tea."}).memories["ended"] == 0


def given(db, question):
    return db.memory.context(question, cite=True).text


def test_a_hidden_list_item_is_not_given_as_the_heading_of_its_children(db, tmp_path):
    item, child = "Ada was diagnosed with lupus in March", "  - Next checkup is at the Elm clinic"
    bring(db, tmp_path, {"Health.md": f"- {item}\n{child}\n- Bo is well"})
    db.memory.forget(ids(db)[item], mode="hide")
    assert ids(db).keys() == {"Bo is well"}
    bring(db, tmp_path, {"Health.md": f"- {item.replace('March', 'May')}\n{child}\n  - Bring the card\n  - Bo is well"})
    assert ids(db) == {}


@pytest.mark.parametrize(
    "part",
    [
        "> [!warning] Ada owes Bo nine thousand euros. Details will follow through the usual weekly family letter.",
        "As everybody has known for many years now, Ada owes Bo nine thousand euros, and details will follow by mail.",
        "Call the bank on Monday about the large new shed, and ask for many other things while you are there.",
    ],
)
def test_a_part_of_a_hidden_paragraph_is_withheld_within_other_words(db, tmp_path, part):
    text = "Call the bank on Monday about the large mortgage of the house. Ada owes Bo nine thousand euros."
    bring(db, tmp_path, {"a.md": text, "b.md": "Oak floats."})
    db.memory.forget(ids(db)[text], mode="hide")
    bring(db, tmp_path, {"b.md": f"Oak floats.\n\n{part}"})
    assert ids(db).keys() == {"Oak floats."}


def test_an_edited_paragraph_does_not_outdate_the_others_because_its_file_is_newer(db, tmp_path):
    note = tmp_path / "Plugins.md"
    text = "# Install a plugin\n1. Select Install.\n\n"
    text += "# Uninstall a plugin\n1. Under Installed plugins, select Uninstall {}."
    for words, saved in (("(trash icon)", 1_700_000_000), ("there", 1_780_000_000)):
        note.write_text(text.format(words))
        os.utime(note, (saved, saved))
        import_source(db, tmp_path)
    text = given(db, "How do I install a plugin?")
    assert "Select Install." in text and "outdated" not in text


def test_a_restored_note_gets_back_exactly_what_it_had(db, tmp_path):
    hidden = "You can migrate notes from Notion using the Importer plugin."
    notes = {"a.md": BACKUP, "b.md": f"{hidden}\n\nEnable the Importer plugin.\n\n{BACKUP}"}
    bring(db, tmp_path, notes)
    db.memory.forget(ids(db)[hidden], mode="hide")
    notes = {"a.md": "Oak floats.", "b.md": notes["b.md"].replace(hidden, f"{hidden} It is free.")}
    bring(db, tmp_path, notes)
    before = ids(db)
    bring(db, tmp_path, {"a.md": notes["a.md"]})
    bring(db, tmp_path, notes)
    assert ids(db) == before


def test_equal_steps_of_several_sections_are_each_replaced_in_their_own(db, tmp_path):
    for step in ("Restart the app", "Restart the app. On a phone, this may need a force quit first."):
        bring(db, tmp_path, {"a.md": "".join(f"# {name}\n- {step}\n" for name in ("Create", "Rename", "Remove"))})
    pairs = db.execute("MATCH (a)-[:SUPERSEDES]->(b) RETURN split(a.content, '\\n')[0] = split(b.content, '\\n')[0]")
    assert pairs.rows == [(True,)] * 3


def test_a_correction_that_stays_is_located_with_the_edited_paragraph(db, tmp_path):
    others = "Oak floats well.\n\nElm burns badly.\n\n"
    bring(db, tmp_path, {"Old.md": others + BACKUP})
    db.memory.update(id := ids(db)[BACKUP], "Old\nThe backup of Heron runs at 03:00.")
    for name, more in (("New.md", ""), ("Newer.md", "Ash is light.\n\n")):
        bring(db, tmp_path, {name: f"{more}{others}On weekdays: {BACKUP}"})
        memory = db.memory.get(id)
        assert (memory.session, memory.location.path) == (f"notes/{name}", name)
        assert memory.location.lines == [7 if more else 5] * 2
        position = db.storage.position
        import_source(db, tmp_path)
        assert db.storage.position == position
    text = given(db, "When does the backup of Heron run?")
    assert "03:00" in text and "perhaps outdated" not in text


def test_a_correction_stays_beside_the_first_edit_when_its_paragraph_is_edited_again(db, tmp_path):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(id := ids(db)[BACKUP], corrected := "ops\nThe backup of Heron runs at 03:00.")
    for start in ("On weekdays:", "On all weekdays:"):
        bring(db, tmp_path, {"ops.md": f"{start} {BACKUP}"})
        assert set(ids(db)) == {f"{start} {BACKUP}", corrected.partition("\n")[2]}
        assert db.memory.get(id).location.lines == [1, 1]


@pytest.mark.parametrize("last", [f"On Sundays: {BACKUP.replace('02:30', time)}" for time in ("03:00", "04:00")])
def test_a_correction_that_has_stayed_gives_way_to_a_later_edit(db, tmp_path, last):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(ids(db)[BACKUP], "ops\nThe backup of Heron runs at 03:00.")
    for text in (f"On weekdays: {BACKUP}", last):
        bring(db, tmp_path, {"ops.md": text})
    assert ids(db).keys() == {last}


@pytest.mark.parametrize("protection", ["lock", "hold"])
def test_a_protected_correction_stays_through_later_edits(db, tmp_path, protection):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(id := ids(db)[BACKUP], "ops\nThe backup of Heron runs at 03:00.")
    bring(db, tmp_path, {"ops.md": f"On weekdays: {BACKUP}"})
    getattr(db.memory, protection)(id)
    bring(db, tmp_path, {"ops.md": f"On weekdays: {BACKUP.replace('02:30', '04:00')}"})
    assert db.memory.get(id).status == "active"


@pytest.mark.parametrize(("edited", "stays"), [(f"Daily: {BACKUP}", True), (BACKUP.replace("02:30", "04:00"), False)])
def test_a_correction_that_only_adds_stays_until_the_note_takes_words_back(db, tmp_path, edited, stays):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(id := ids(db)[BACKUP], f"ops\n{BACKUP} Ask Bo first.")
    bring(db, tmp_path, {"ops.md": edited})
    assert (id in ids(db).values()) == stays and edited in ids(db)


@pytest.mark.parametrize("last", [BACKUP, BACKUP.replace("02:30", "03:00")])
def test_a_correction_that_has_stayed_is_located_when_either_of_its_texts_returns(db, tmp_path, last):
    bring(db, tmp_path, {"ops.md": BACKUP})
    db.memory.update(id := ids(db)[BACKUP], "ops\nThe backup of Heron runs at 03:00.")
    for text in (f"On weekdays: {BACKUP}", f"Oak floats well.\n\n{last}"):
        bring(db, tmp_path, {"ops.md": text})
    assert len(ids(db)) == 2 and db.memory.get(id).location.lines == [3, 3]


def test_a_hidden_paragraph_that_returns_with_a_small_edit_is_withheld(db, tmp_path):
    text = "Ines has bipolar disorder and sees Dr Holm."
    bring(db, tmp_path, {"a.md": f"{text}\n\nOak floats."})
    db.memory.forget(ids(db)[text])
    for first in ("", "Ines has severe bipolar disorder and now sees Dr Holm."):
        bring(db, tmp_path, {"a.md": f"{first}\n\nOak floats."})
    assert ids(db).keys() == {"Oak floats."}


@pytest.mark.parametrize("is_hidden", [False, True])
def test_a_short_paragraph_is_followed_into_another_note_only_if_it_is_hidden(db, tmp_path, is_hidden):
    text, edited = "Ines sees Dr Holm weekly.", "Ines now sees Dr Holm weekly."
    bring(db, tmp_path, {"a.md": f"{text}\n\nOak floats.", "b.md": "Elm burns badly."})
    if is_hidden:
        db.memory.forget(ids(db)[text])
    bring(db, tmp_path, {"a.md": "Oak floats.", "b.md": f"Elm burns badly.\n\n{edited}"})
    assert (edited not in ids(db)) == is_hidden
    assert not db.execute("MATCH ()-[:SUPERSEDES]->() RETURN count(*)").value()


def test_a_hidden_table_withholds_its_rows_but_not_its_header(db, tmp_path):
    head, row = "| Full name | Phone at home |\n| --- | --- |\n", "| Ines Holm | 555 0142 |\n"
    notes = {"a.md": head + row}
    bring(db, tmp_path, notes)
    db.memory.forget(*ids(db).values())
    bring(db, tmp_path, notes | {"b.md": f"{head}| Olsen | 020 7788 |", "c.md": f"{head}| Bo | 11 |\n{row}"})
    assert [path for _, _, path, _ in current(db)] == ["b.md"]


def test_the_short_rows_of_a_hidden_table_stay_hidden_as_a_list(db, tmp_path):
    bring(db, tmp_path, {"a.md": "| Name | Salary |\n|---|---|\n| Carla | 88100 |\n| Dmitri | 77200 |"})
    db.memory.forget(*ids(db).values())
    bring(db, tmp_path, {"a.md": "- Carla: 88100\n- Dmitri: 77200\n- Oak floats."})
    assert ids(db).keys() == {"Oak floats."}


def test_the_child_of_a_hidden_item_hides_nothing_itself(db, tmp_path):
    notes = {"a.md": "- Therapy with Dr Okafor on Mondays\n  - Bring the blue insurance card."}
    bring(db, tmp_path, notes)
    db.memory.forget(ids(db)["Therapy with Dr Okafor on Mondays"], mode="hide")
    bring(db, tmp_path, notes | {"ski.md": "Bring the blue insurance card."})
    assert ids(db).keys() == {"Bring the blue insurance card."}


@pytest.mark.parametrize(
    ("text", "corrected", "more"),
    [
        (BACKUP, BACKUP.replace("02:30", "03:00"), " It takes an hour."),
        ("猫の名前はタマです。", "猫の名前はミケです。", "三歳です。"),
    ],
)
def test_a_correction_outlasts_an_edit_and_its_note_but_then_has_no_lines(db, tmp_path, text, corrected, more):
    bring(db, tmp_path, {"a.md": text})
    db.memory.update(id := ids(db)[text], f"a\n{corrected}")
    for notes, lines in (({"a.md": text + more}, [1, 1]), ({"a.md": "- \n"}, []), ({"a.md": text + more}, [1, 1])):
        bring(db, tmp_path, notes)
        assert (db.memory.get(id).status, db.memory.get(id).location.lines) == ("active", lines)


def test_a_folder_that_is_imported_into_another_project_gets_that_project(db, tmp_path):
    bring(db, tmp_path, {"a.md": BACKUP})
    bring(db, tmp_path, {"a.md": BACKUP}, project="boat")
    assert db.memory.get(ids(db)[BACKUP]).project == "boat"


@pytest.fixture
def machines(tmp_path):
    with memoradb.open(tmp_path / "a") as here, memoradb.open(tmp_path / "b") as there:
        bring(here, tmp_path / "notes", {"a.md": LITHIUM})
        here.sync.init(tmp_path / "shared")
        there.sync.join(tmp_path / "shared")
        yield here, there


def sync(machines):
    for db in machines * 2:
        db.sync.run()


@pytest.mark.parametrize("syncs_between", [True, False])
@pytest.mark.parametrize("importer", [0, 1])
def test_what_one_machine_hides_stays_hidden_when_the_other_imports_its_edit(
    machines, tmp_path, importer, syncs_between
):
    hider = machines[1 - importer]
    hider.memory.forget(ids(hider)[LITHIUM], mode="hide")
    if syncs_between:
        sync(machines)
    bring(machines[importer], tmp_path / "notes", {"a.md": LITHIUM.replace("daily", "each day")})
    sync(machines)
    assert [ids(db) for db in machines] == [{}, {}]


def test_an_edit_that_two_machines_have_imported_is_replaced_by_the_next(machines, tmp_path):
    for text, importers in ((f"{LITHIUM} She is well.", machines), (f"{LITHIUM} She is very well.", machines[:1])):
        before = ids(machines[0])
        for db in importers:
            bring(db, tmp_path / "notes", {"a.md": text})
        sync(machines)
        assert [[body for _, body, *_ in current(db)] for db in machines] == [[text], [text]]
    replaced = "MATCH (:Memory {status: 'active'})-[:SUPERSEDES]->(old) RETURN old.id"
    assert machines[1].execute(replaced).value() in before.values()
