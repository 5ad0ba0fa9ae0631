"""``why`` shows what evidence said when a decision came to rest on it, beside what it says now."""

import random

import msgspec
import pytest

import memoradb
from memoradb.exchange.importing import import_source

OLD, NEW, NEWER = (f"The last ferry leaves at {time}" for time in ("21:40", "19:10", "18:05"))


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def decide(db, text=OLD, **options):
    source = db.memory.store(text, **options).id
    return source, db.memory.store("Book a table", type="decision", based_on=source).id


def compared(db, decision):
    return [(row.said, row.now) for row in db.memory.why(decision) if row.said or row.now]


def as_json(db, decision) -> str:
    return msgspec.json.encode([db.memory.why(decision), db.memory.stale()], enc_hook=str).decode()


@pytest.mark.parametrize("seed", range(3))
def test_each_decision_has_the_text_of_its_own_time(db, seed):
    chance, text, relied_on = random.Random(seed), OLD, {}
    source = db.memory.store(text).id
    for number in range(8):
        relied_on[db.memory.store(f"Book table {number}", type="decision", based_on=source).id] = text
        other = chance.choice([other for other in (OLD, NEW, NEWER) if other != text])
        update = db.memory.update(source, other)
        if chance.random() < 0.3:
            db.memory.undo(update.transaction)
        else:
            text = other
        db.memory.mark_checked([chance.choice(list(relied_on))])
    for decision, said in relied_on.items():
        assert compared(db, decision) == ([] if said == text else [(said, text)])


def test_replaced_evidence_stands_beside_its_last_successor(db):
    source, decision = decide(db)
    db.memory.store(NEWER, supersedes=[db.memory.store(NEW, supersedes=[source]).id])
    assert compared(db, decision) == [(OLD, NEWER)]


@pytest.mark.parametrize("order", [1, -1])
def test_merged_evidence_stands_beside_the_merged_text(db, order):
    source, decision = decide(db)
    merged = db.memory.merge([source, db.memory.store("Boats run late").id][::order], NEW)
    assert compared(db, decision) == [(OLD, NEW)]
    assert (decision in (merged.note or "")) == bool(db.memory.stale()) == (order == 1)


def test_an_undo_names_the_decision_that_it_makes_stale(db):
    source, decision = decide(db)
    update = db.memory.update(source, NEW)
    undone = db.memory.undo(update.transaction)
    assert undone.note is None
    redone = db.memory.undo(undone.transaction)
    assert decision in redone.note
    db.memory.mark_checked([decision])
    assert decision in db.memory.undo(redone.transaction).note


def test_an_undo_of_several_changes_names_the_decision_that_it_makes_stale(db):
    source, decision = decide(db)
    update = db.memory.update(source, NEW)
    db.memory.mark_checked([decision])
    db.memory.undo(update.transaction)
    repair = db.memory.update(source, NEW)
    db.memory.mark_checked([decision])
    assert decision in db.memory.undo_since(repair.transaction).note


def test_an_undone_session_names_the_decision_that_rested_on_it(db):
    _, decision = decide(db, session="trip")
    assert decision in db.memory.undo_session("trip").note


@pytest.mark.parametrize("mode", ["archive", "retract"])
def test_removed_evidence_says_nothing_now(db, mode):
    source, decision = decide(db)
    db.memory.update(source, NEW)
    db.memory.forget([source], mode)
    assert compared(db, decision) == [(OLD, None)]


@pytest.mark.parametrize(("rewritten", "expected"), [(NEW, [(OLD, NEW)]), ("Bring a coat", [])])
def test_a_passage_of_a_note_stands_beside_its_new_wording(db, tmp_path, rewritten, expected):
    note = tmp_path / "Trip.md"
    note.write_text(f"{OLD}\n\nThe first ferry leaves at 21:40")
    import_source(db, note)
    decision = db.memory.store("Book a table", type="decision", based_on=db.memory.read_source("Trip.md")[0].id).id
    note.write_text(f"{rewritten}\n\nThe first ferry leaves at 21:40")
    import_source(db, note)
    assert compared(db, decision) == expected


def test_long_texts_are_cut_around_their_difference(db):
    source, decision = decide(db, "渡轮" * 5_000 + OLD)
    db.memory.update(source, "渡轮" * 5_000 + NEW)
    ((said, now),) = compared(db, decision)
    assert said.endswith(OLD) and now.endswith(NEW) and len(said) < 300


@pytest.mark.parametrize("how", ["erased", "hidden"])
@pytest.mark.parametrize("is_edited", [True, False])
def test_erased_and_hidden_evidence_stays_out(db, how, is_edited):
    source, decision = decide(db, episode=f"Timetable: {OLD}")
    if is_edited:
        db.memory.update(source, NEW)
    assert OLD in as_json(db, decision)
    if how == "erased":
        db.memory.erase(text="21:40")
    else:
        db.memory.forget([source], "hide")
    assert "ferry" not in as_json(db, decision)


@pytest.mark.parametrize("how", ["edited", "replaced", "edited twice"])
@pytest.mark.parametrize("text", ["The password is plumtree88", "Log in with plumtree88"])
def test_a_removed_secret_stays_out(db, how, text):
    source, decision = decide(db, text, episode=f"Ada wrote: {text}", keep_secrets=True)
    if how == "replaced":
        db.memory.store("The password is in the vault", supersedes=[source])
    else:
        db.memory.update(source, "The password is in the vault")
    if how == "edited twice":
        db.memory.update(source, "Ask Ada")
    assert "plumtree88" not in as_json(db, decision)


def test_a_removed_secret_stays_out_of_other_sources_and_their_steps(db):
    text = "The password is plumtree88"
    steps = [{"tool": "read", "result": text}, {"tool": "ask", "result": "Ada agrees"}]
    _, decision = decide(db, "Ada signs in with plumtree88", steps=steps, keep_secrets=True)
    db.memory.update(db.memory.store(text, keep_secrets=True).id, "The password is in the vault")
    assert "plumtree88" not in as_json(db, decision) and "Ada agrees" in as_json(db, decision)


def test_the_steps_of_a_hidden_source_stay_out(db):
    source, decision = decide(db, steps=[{"tool": "read", "result": OLD}])
    db.memory.forget(source, "hide")
    assert OLD not in as_json(db, decision)


@pytest.mark.parametrize("change", ["m.space = 'other'", "m.withheld = true, m.hidden = true"])
def test_a_successor_that_is_hidden_or_in_another_space_stays_out(db, change):
    source, decision = decide(db)
    db.execute(f"MATCH (m:Memory {{id: $id}}) SET {change}", {"id": db.memory.store(NEW, supersedes=[source]).id})
    assert NEW not in as_json(db, decision)


def test_a_later_text_does_not_stand_in_for_one_that_has_expired(tmp_path):
    with memoradb.open(tmp_path, history="1B") as db:
        source, decision = decide(db)
        for text in (NEW, NEWER, NEW, NEWER):
            db.memory.update(source, text)
            db.storage._log.begin_segment()
            db.checkpoint()
        assert db.storage.history.horizon > 0
        assert compared(db, decision) == []
        assert db.memory.why(decision)[0].stale


def test_erasing_evidence_warns_that_its_decision_will_not_be_stale(db):
    source, decision = decide(db)
    assert any("stale" in note for note in db.memory.erase([source], dry_run=True).notes)
    assert not any("stale" in note for note in db.memory.erase([decision], dry_run=True).notes)
