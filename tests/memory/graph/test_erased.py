"""Which items are taken for erased ones. Other machines and releases read the marks, so their spelling is fixed."""

import pytest

import memoradb
from memoradb.core.temporal.datetimes import at_instant
from memoradb.memory.graph.erased import Identity, by_id, ids_in, source_of
from memoradb.memory.model import pieces
from tests.memory.graph.marks import marks_in

WHOLE, EXACT = 1_700_000_000 * 10**9, 1_700_000_000 * 10**9 + 1
MESSAGE = {"content": "Five!", "speaker": "user", "space": "ada"}


def having(marks):
    marks_in(notes := {}).add(marks)
    return marks_in(notes)


def said(at_ns=None, places=(), **other):
    return Identity.of(MESSAGE | other, places, at_ns and at_instant(at_ns, 0))


@pytest.mark.parametrize(
    ("item", "is_erased"),
    [
        (said(None, ["other", "chat"], content="Other"), True),
        (said(None, ["other"]), False),
        (said(None, ["chat"], content="Longer"), False),
        (said(None, ["chat"], speaker="Bo"), False),
        (said(None, ["chat"], space="bo"), False),
    ],
)
def test_an_item_without_a_time_is_known_by_place_space_speaker_and_length(item, is_erased):
    assert having(said(None, ["chat"]).marks()).has(item) == is_erased


@pytest.mark.parametrize(
    ("erased", "item", "if_unique", "otherwise", "by_an_earlier_release"),
    [
        (said(WHOLE), said(WHOLE), True, True, True),
        (said(WHOLE), said(WHOLE, speaker="Bo"), False, False, True),
        (said(WHOLE), said(WHOLE, content="Longer"), False, False, False),
        (said(WHOLE), said(WHOLE + 10**9), False, False, False),
        (said(EXACT), said(EXACT), True, True, True),
        (said(EXACT), said(EXACT, content="Longer"), True, False, True),
        (said(EXACT), said(EXACT, speaker="zed"), False, False, False),
        (said(EXACT), said(EXACT, speaker="Bo"), False, False, False),
        (said(EXACT), said(EXACT, space="bo"), False, False, False),
    ],
)
def test_an_item_with_a_time_is_known_by_it_and_by_the_details_that_were_kept(
    erased, item, if_unique, otherwise, by_an_earlier_release
):
    marks, earlier = having(erased.marks()), having(one.time for one in erased.marks_of_time())
    assert (marks.has(item), marks.has_time(item, is_unique=False)) == (if_unique, otherwise)
    assert earlier.has_time(item, is_unique=False) == by_an_earlier_release


def test_each_form_that_a_store_may_have_had_of_a_text_is_looked_up():
    either = said(WHOLE)._replace(lengths=(9, 5))
    assert having(said(WHOLE).marks()).has(either)


def test_the_session_or_file_of_a_new_item_counts_only_if_it_has_no_time():
    timed = MESSAGE | {"at": at_instant(WHOLE, 0), "session": "chat"}
    items = [MESSAGE, MESSAGE | {"session": "chat"}, timed]
    places = [Identity.of_new(item, "file", ["note"]).places for item in items]
    assert places == [("file", "note"), ("chat", "note"), ("note",)]


def test_the_spelling_of_marks_is_as_released():
    assert source_of("times", "ada") == "memory.erased.c07516a3041ba20b6c9ba4d4"
    assert [position for _, position in said(EXACT, ["chat"]).marks()] == ["5", *[f"{EXACT}/True"] * 2, f"{EXACT}/5"]


def test_what_was_said_between_two_times_excludes_both():
    marks = having(said(WHOLE).marks())
    spans = [(WHOLE - 1, WHOLE + 1), (WHOLE, WHOLE + 1), (WHOLE - 1, WHOLE), (0, 5), (WHOLE + 1, WHOLE + 5)]
    assert [marks.has_said("ada", *span) for span in spans] == [True, False, False, False, False]
    assert not marks.has_said("bo", *spans[0])


def test_the_erased_lengths_of_a_place_add_up():
    marks = having([*said(None, ["chat"]).marks(), *said(None, ["chat", "other"], content="Longer").marks()])
    assert marks.characters_beside([said(None, ["chat"]), said(None, ["chat"], content="x")]) == 5 + 6


def test_a_store_has_marks_from_the_moment_that_an_id_is_added():
    marks = marks_in(notes := {})
    assert not marks and by_id("a") not in marks and not marks
    marks.add([by_id("a")])
    assert marks and marks_in(notes)


def test_a_team_learns_only_the_ids_of_its_spaces_and_no_other_note_travels():
    own = [by_id("a"), by_id("b"), (ids_in("team"), "a"), (ids_in("ada"), "b")]
    marks_in(notes := {"other": "x"}).add(own)
    sender, empty = marks_in(notes), marks_in({})
    everything = sender.of_spaces(None)
    assert sender.of_spaces(["team", "unused"]) == {ids_in("team"): ["a"]}
    assert sorted(empty.new(everything | {"other": ["x"]}, None)) == sorted(own) and "other" not in everything
    assert empty.new(everything, ["team"]) == [(ids_in("team"), "a"), by_id("a")]
    assert sender.new(everything, None) == []


def test_an_erasure_rewrites_only_the_last_piece_of_the_marks(monkeypatch):
    monkeypatch.setattr(pieces, "PIECE_CHARACTERS", 60)
    with memoradb.open() as db:
        ids = [stored.id for stored in db.memory.store_all([{"content": f"Fact {n}"} for n in range(30)])]
        db.memory.erase(ids[:-1])
        position = db.storage.position
        db.memory.erase(ids[-1])
        (commit,) = db.storage.history.changes(position)
        assert max(len(note) for name, note in commit.changeset.notes if name.startswith("memory.erased")) < 100
        assert set(pieces.words_in(db.storage.store.notes, "memory.erased.ids")) >= set(ids)
