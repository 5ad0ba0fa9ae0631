"""Text that repeats an old claim comes with the present state, and that state reveals nothing else."""

import pytest

import memoradb
from memoradb.memory.correcting import corrector as corrections
from memoradb.memory.writing.lines import without_own_text
from tests.memory.correcting.claims import CLAIM, MODEL, QUESTION, SAID, corrected, lines, remind, say


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def test_ten_corrections_give_one_line_with_the_present_state(db):
    id = corrected(db)
    say(db, SAID)
    for port in range(7001, 7010):
        db.memory.update(id, CLAIM.format(port))
    text = remind(db)
    (line,) = lines(text)
    assert line.startswith(f'- now true: "{CLAIM.format(7009)}" [{id} 20') and f"[{id} corrected=20" in text
    assert "Priya" in text and "6655" not in text and not without_own_text(text).strip()
    db.memory.update(id, CLAIM.format(5544))
    assert "Priya" in remind(db) and not lines(remind(db))


@pytest.mark.parametrize(
    ("old", "new", "said", "count"),
    [
        ("The staging databse is small", "The staging database is small", "The staging databse is small", 0),
        ("The export job makes 2 retries", "The export job makes 5 retries", "Wizard step 2 is done", 0),
        ("Staging is small and runs Debian", "Staging is small", "Staging runs Debian", 1),
        ("The quota is 1200 calls", "The quota is 600 calls", "We nearly hit 1,200 on Monday", 1),
        ("Prefer tabs over spaces", "Prefer spaces over tabs", "Prefer spaces over tabs", 1),
        ("The dog gets 16 mg of Apoquel", "The dog gets 8 mg of Apoquel", "One 16mg tablet", 1),
        ("Die Miete ist 1450 Euro", "Die Miete ist 900 Euro", "Krause bekommt 1.450 €", 1),
        ("母は札幌に住んでいる", "母は仙台に住んでいる", "札幌なら飛行機が早いです", 1),
    ],
)
def test_a_message_stays_and_gets_at_most_one_line(db, old, new, said, count):
    message = say(db, said)
    db.memory.update(db.memory.store(old).id, new)
    context = db.memory.context(said)
    assert message in context.ids and len(lines(context.text)) == count


def test_no_budget_parts_a_quotation_from_its_correction(db):
    corrected(db)
    say(db, SAID)
    for words in range(10, 80, 7):
        context = db.memory.context("Has Priya the keys?", words=words)
        assert context.words <= words and ("5544" not in context.text or lines(context.text))


def test_recall_ranks_the_correction_first_and_leaves_out_the_bare_claim(db):
    id, message, bare = corrected(db), say(db, SAID), say(db, "Noted, 5544.")
    first, second = db.memory.recall("Priya keys 5544")
    assert (first.id, second.id, second.repeats, second.successor.id) == (id, message, id, id)
    assert {memory.id for memory in db.memory.recent() if memory.repeats == id} == {message, bare}


def test_a_personal_correction_is_not_quoted_in_a_repository(db):
    id, message = corrected(db, personal=True), say(db, SAID, project="host/shop")
    text = remind(db, "Has Priya the keys?", current_project="host/shop", branch="main")
    assert lines(text) == [f"- [{id} withdrawn; quoted in {message}]"] and "6655" not in text


def test_a_hidden_successor_is_not_quoted(db):
    db.memory.forget(db.memory.update(corrected(db), CLAIM.format(7766), mode="changed").id, "hide")
    say(db, SAID)
    assert not remind(db)  # a message is withheld with what was replaced, as if it had come first
    db.memory.store(SAID)
    text = remind(db)
    assert lines(text) and "7766" not in text + str(db.memory.recall(QUESTION))


@pytest.mark.parametrize(
    ("place", "ada", "bo"), [("space", "a", "b"), ("project", "a", "b"), ("metadata", {"user": 1}, {"user": 2})]
)
def test_a_correction_stays_in_its_place(db, place, ada, bo):
    corrected(db, **{place: ada})
    say(db, SAID, **{place: bo})
    assert [memory.successor for memory in db.memory.recall(QUESTION, **{place: bo})] == [None]
    assert "6655" not in db.memory.context(QUESTION, **{place: bo}).text


def test_the_line_of_a_long_memory_has_the_sentence_that_changed(db):
    start = "This sentence only takes up room. " * 50
    db.memory.update(db.memory.store(start + CLAIM.format(5544)).id, start + CLAIM.format(6655))
    say(db, SAID)
    assert "6655" in lines(db.memory.context("Priya").text)[0]


def test_a_message_with_a_password_that_was_taken_out_stays_out(db):
    db.memory.update(db.memory.store("The wiki password is hunter22", keep_secrets=True).id, "Ask Ada for wiki access")
    message = say(db, "I opened the wiki with hunter22.")
    for call in ("remind('wiki opened')", "context('wiki')", "recall('wiki')", "recent()", f"recall('{message}')"):
        assert "hunter22" not in str(db.execute(f"CALL memory.{call}", options=MODEL).rows)


def test_a_stored_mark_gets_its_correction_or_keeps_the_message_out(db):
    id, message = corrected(db), say(db, "Priya took the usual one")
    mark = "MATCH (a {id: $message}), (b {id: $id}) CREATE (a)-[:REPEATS {after: 'correction'}]->(b)"
    db.execute(mark, {"message": message, "id": id})
    assert "6655" in db.memory.context("Priya").text
    db.execute("MATCH (m:Memory) REMOVE m.former")
    assert not db.memory.context("Priya").text


def test_an_outdated_text_that_is_stored_again_holds(db):
    db.memory.forget(db.memory.store(CLAIM.format(5544)).id, "archive")
    say(db, SAID)
    assert lines(remind(db))[0].startswith("- outdated")
    db.memory.store(CLAIM.format(5544))
    assert not lines(remind(db))


def test_the_index_survives_unrelated_commits(db, monkeypatch):
    corrected(db)
    remind(db)
    monkeypatch.delattr(corrections, "ClaimIndex")
    say(db, SAID)
    assert lines(remind(db))


def turn(db, prompt, reply):
    db.memory.add([{"role": "user", "content": prompt}, {"role": "assistant", "content": reply}], session="turn")


def test_a_reply_takes_its_subject_from_its_prompt(db):
    id = db.memory.update(db.memory.store("The retry limit of exports is 2").id, "The retry limit of exports is 5").id
    turn(db, "What is the retry limit of exports?", "Priya chose 2.")
    assert [memory.content for memory in db.memory.recent() if memory.repeats == id] == ["Priya chose 2."]


def test_a_long_reply_takes_no_subject_from_its_prompt(db):
    db.memory.update(db.memory.store("The retry limit of exports is 2").id, "The retry limit of exports is 5")
    turn(db, "What is the retry limit of exports?", "I could not find it. " * 10 + "The folder has 2 files.")
    assert not any(memory.repeats for memory in db.memory.recent())


def test_a_question_that_got_the_current_value_needs_no_line(db):
    db.memory.update(db.memory.store("The hallway is painted ochre").id, "The hallway is painted sage")
    turn(db, "What rug suits the hallway?", "Jute goes well with sage walls.")
    text = db.memory.context("hallway rug").text
    assert "Jute" in text and not lines(text)


def test_recall_gives_the_day_of_a_correction(db):
    corrected(db)
    say(db, SAID)
    memory, message = db.memory.recall(QUESTION)
    assert memory.corrected == message.corrected and f"corrected={memory.corrected}" in remind(db)


def test_an_observation_of_an_entity_is_followed_by_its_correction(db):
    entity = {"name": "Staging", "entityType": "database", "observations": ["Listens on port 5544"]}
    db.execute("CALL memory.changeEntities('create_entities', [$entity])", {"entity": entity})
    corrected(db)
    (read,) = db.execute("CALL memory.readEntities() YIELD entities", options=MODEL).value()
    said, line = read["observations"]
    assert said == "Listens on port 5544" and line.startswith(f'now true: "{CLAIM.format(6655)}"')


def test_a_reader_without_ids_is_told_which_text_repeats_a_removed_message(db):
    said = [("user", "My cat is called Miso"), ("assistant", "Miso is a good name."), ("user", "Miso hates the vet")]
    id = db.memory.add([{"role": role, "content": text} for role, text in said]).ids[0]
    db.memory.update(id, "My cat is called Mochi")
    db.memory.forget(id, "archive")
    text = db.memory.context("What is my cat called?", recent=True).text
    assert '- repeats a withdrawn claim: "Miso' in text and id not in text and "Mochi" not in text


@pytest.mark.parametrize("count", [1, 12])
def test_only_the_turns_of_texts_that_resemble_a_claim_are_read(db, monkeypatch, count):
    corrected(db)
    for number in range(count):
        say(db, f"Priya planted tulip x{number}")
    read, messages = [], corrections.Messages
    monkeypatch.setattr(corrections, "Messages", lambda *given: read.append(given) or messages(*given))
    assert len(db.memory.recall("Priya", limit=20)) == count and not read
    said = say(db, SAID)
    assert [hit.id for hit in db.memory.recall("Priya", limit=20) if hit.successor] == [said] and read
