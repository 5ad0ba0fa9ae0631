"""What ``memory.erase`` takes, what it leaves, and what it refuses."""

from datetime import UTC, datetime

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, EntityNotFound, MemQLError
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memql.options import Options
from tests.memory.erasing.graphs import build, left

NUMBER = "The user's phone number is 555-0199"


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def values(db, statement):
    return sorted(value for (value,) in db.execute(statement).rows)


def texts(db):
    return values(db, "MATCH (m:Memory) RETURN m.content")


QUOTE = "Ada left her job"
"""Just long enough not to be repeated by chance."""
MERGED = "status: 'archived', ended_by: 'it'"


@pytest.mark.parametrize(
    ("pattern", "goes", "is_listed"),
    [
        ("(x:Memory:Summary)-[:BASED_ON]->(it)", "a summary of it", None),
        ("(x {distilled: 'run'})-[:DERIVES_FROM]->(it)", "distilled from it", None),
        ("(x)-[:BASED_ON]->(it)", None, "rests on it"),
        ("(it)-[:BASED_ON]->(x:Memory:Summary)", None, None),
        ("(it {distilled: 'run'})-[:BASED_ON]->(x)", None, "its source"),
        ("(it:Memory:Summary)-[:BASED_ON]->(x)", None, "its source"),
        ("(x)-[:ANSWERS]->(it)", "the answer to it", None),
        ("(it)-[:ANSWERS]->(x)", None, None),
        ("(x)-[:COPIED_FROM]->(it)", "a shared copy", None),
        ("(it)-[:COPIED_FROM]->(x)", None, "the original of this copy"),
        (f"(it)-[:SUPERSEDES]->(x {{{MERGED}}})", "merged into it", None),
        (f"(it)-[:SUPERSEDES]->(x {{{MERGED}, withheld: true}})", None, None),
        *(
            (f"(it)-[:SUPERSEDES]->(x {{status: '{one}', ended_by: 'it'}})", None, None)
            for one in ("active", "retracted")
        ),
        *((f"(it)-[:SUPERSEDES]->(x {{status: 'archived', ended_by: '{id}'}})", None, None) for id in "az"),
        ("(x)-[:SUPERSEDES]->(it {status: 'archived', ended_by: 'x'})", None, "it was merged into this"),
        ("(x)-[:SUPERSEDES]->(it)", None, None),
        ("(x {copy_of: 'it'})-[:CONTRADICTS]->(it)", "its version from another machine", None),
        ("(x)-[:CONTRADICTS]->(it {copy_of: 'x'})", "its version from another machine", None),
        *((f"(x {{copy_of: '{id}'}})-[:CONTRADICTS]->(it {{copy_of: '{id}'}})", None, None) for id in "az"),
        ("(it)-[:NEXT]->(x {role: 'assistant'})", None, "the assistant's next message"),
        ("(it)-[:NEXT]->(x {role: 'person'})", None, None),
        ("(x {role: 'assistant'})-[:NEXT]->(it)", None, None),
        (f"(it {{content: '{QUOTE}.'}}), (x {{content: 'So {QUOTE.upper()}!'}})", None, "quotes it"),
        (f"(it {{content: '{QUOTE}'}}), (x:Memory:Summary {{content: 'So {QUOTE}'}})", "quotes it", None),
        (f"(it {{content: '{QUOTE}'}}), (x {{content: '\"{QUOTE}\"', branch: 'main'}})", "quotes it", None),
        (f"(it {{content: '{QUOTE}'}}), (x:Memory:Summary {{content: '{QUOTE}', space: 'bo'}})", None, None),
        (f"(it {{content: '{QUOTE}'}}), (x:Memory:Summary {{content: '{QUOTE}less life'}})", None, None),
        (f"(it {{content: '{QUOTE[:-1]}'}}), (x:Memory:Summary {{content: 'So {QUOTE}'}})", None, None),
        ("(it {content: 'Unmistakably ill'}), (x:Memory:Summary {content: '<unmistakably ill>'})", "quotes it", None),
        (
            "(it {content: 'Ill, I am, gravely'}), (x:Memory:Summary {content: '<ill, I am, gravely>'})",
            "quotes it",
            None,
        ),
        ("(it {content: 'Mail a@b.example'}), (x {content: 'a@b.example'})", None, "has the same number or address"),
        ("(it {content: 'Mail a@b.example'}), (x {content: 'a@b.example', space: 'bo'})", None, None),
    ],
)
def test_another_memory_goes_is_listed_or_is_left_alone(db, pattern, goes, is_listed):
    build(db, pattern)
    plan = db.memory.erase("it", dry_run=True)
    assert [(one.id, one.why) for one in plan.memories] == [("it", "selected"), *([("x", goes)] if goes else [])]
    listed = [one.why for one in plan.related if one.why != "may say the same"]  # which a search finds
    assert listed == ([is_listed] if is_listed else [])


@pytest.mark.parametrize(
    ("pattern", "staying"),
    [
        ("(c)-[:COPIED_FROM]->(b:Memory:Summary)-[:BASED_ON]->(it)-[:NEXT]->(x)", "x"),
        (f"(it {{content: '{QUOTE}'}}), (c)-[:COPIED_FROM]->(b:Memory:Summary {{content: '{QUOTE}'}})", ""),
        ("(it)-[:FROM]->(e:Episode), (it)-[:FROM]->(x), (x)-[:FROM]->(f:Episode)", "f x"),
        ("(t:Trace)-[:DECIDED]->(it), (t)-[:HAS_STEP]->(s:Step), (t)-[:USED]->(x)", "x"),
        ("(it)-[:FROM]->(e:Episode), (c)-[:ANSWERS]->(b)-[:ANSWERS]->(a)-[:ANSWERS]->(it)", ""),
        (f"(it {{content: '{QUOTE}'}}), (e:Episode {{text: 'So {QUOTE}'}}), (f:Episode)", "f"),
        ("(it)-[:ABOUT]->(e:Entity), (it)-[:ABOUT]->(c:Concept), (it)-[:IN_SESSION]->(s:Session)", ""),
        ("(it)-[:ABOUT]->(e:Entity)<-[:ABOUT]-(x), (it)-[:IN_SESSION]->(s:Session)<-[:IN_SESSION]-(x)", "e s x"),
        ("(it)-[:ABOUT]->(e:Entity)<-[:OWNS]-(o:Foreign)", "e o"),
        ("(it)-[:ABOUT]->(e:Entity {aliases: ['A', 'B']}), (a:Entity), (x)-[:ABOUT]->(b:Entity), (c:Entity)", "b c x"),
        ("(it)-[:ABOUT]->(e:Concept {aliases: ['A']}), (a:Entity)", "a"),
        ("(it {predicate: 'p', project: 'q'}), (p:Predicate), (q:MemoryProject), (r:Predicate)", "r"),
        ("(it {predicate: 'p', project: 'q'}), (x {project: 'q'}), (p:Predicate), (q:MemoryProject)", "q x"),
        ("(it {sources: ['r', 's']}), (x {sources: ['r']}), (r:MemorySource), (s:MemorySource)", "r x"),
        ("(it), (d:Distillation {judged: ['it']}), (e:Distillation {judged: ['x']})", "e"),
        ("(it)-[:IN_SESSION]->(s:Session), (d:Distillation {session: 's'}), (e:Distillation {session: 't'})", "e"),
        ("(it)-[:ABOUT]->(s:Entity {id: 's'}), (d:Distillation {session: 's'})", "d"),
    ],
)
def test_what_came_of_it_and_what_only_it_uses_goes_and_nothing_else(db, pattern, staying):
    build(db, pattern)
    db.memory.erase("it")
    assert left(db) == staying


@pytest.mark.parametrize(
    ("pattern", "text", "staying"),
    [
        ("(it {key: '0123456789abcdef0'})", "0123456789", ""),
        ("(it {key: '0123456789abcdef0'})", "0123456789abcdef", ""),
        ("(x {key: '0123456789abcdef0'})", "012345678", "x"),
        ("(x {key: 'import:0123456789'})", "0123456789", "x"),
        ("(x:Entity {key: '0123456789', name: 'Ada'})", "0123456789", "x"),
        ("(x {id: 'quokka'}), (e:Episode {id: 'quokka'})", "quokka", "e x"),
        ("(x)-[:IN_SESSION]->(s:Session {id: 'quokka'})", "quokka", "x"),
        ("(x)-[:IN_SESSION]->(s:Session {title: 'Quokka'})", "quokka", "s x"),
        ("(x)-[:ABOUT]->(e:Entity {name: 'Quokka'})", "quokka", "x"),
        ("(x)-[:ABOUT]->(e:Entity {aliases: ['Quokka']})", "quokka", "e x"),
        ("(s:Session {id: 'quokka', last: 'a'}), (t:Session {id: 'quokkas'})", "quokka", "t"),
    ],
)
def test_a_text_is_sought_in_words_and_chosen_keys_but_not_in_ids_and_hashes(db, pattern, text, staying):
    build(db, f"{pattern}, (found {{content: '{text}'}})")
    db.memory.erase(text=text)
    assert left(db) == staying
    assert not db.execute("MATCH (n) WHERE n.title IS NOT NULL OR n.aliases IS NOT NULL RETURN n").rows


@pytest.mark.parametrize(
    "given", [{}, {"ids": []}, {"text": " "}, {"space": ""}, {"ids": [], "space": "a"}, {"about": "", "space": "a"}]
)
def test_an_empty_selection_is_refused(db, given):
    db.memory.store_all([{"content": "Tea"}, {"content": "Oak", "space": "a"}])
    with pytest.raises(ArgumentError, match="selection is empty"):
        db.memory.erase(**given)


def test_a_refusal_and_a_dry_run_change_nothing(db):
    id = db.memory.store(NUMBER).id
    (copy,) = db.memory.share(id, "team")
    found = db.memory.erase(id, dry_run=True)
    assert [(one.why, one.content) for one in found.memories] == [("selected", NUMBER), ("a shared copy", NUMBER)]
    db.memory.hold(copy.id)
    for given, problem in (
        ({"ids": id}, "on hold"),
        ({"text": "555", "reason": "It had 555"}, "receipt would keep"),
        ({"text": "nowhere"}, "Nothing matches"),
        ({"ids": [id, "typo"]}, "no memory `typo`"),
    ):
        with pytest.raises((ArgumentError, EntityNotFound), match=problem):
            db.memory.erase(**given)
    assert (len(texts(db)), len(db.execute("CALL db.erasures()").rows)) == (2, 0)


def test_a_model_cannot_erase(db):
    db.memory.store(NUMBER)
    with pytest.raises(MemQLError, match="A model cannot"):
        db.query_engine.execute("CALL memory.erase(null, {text: '555'})", options=Options(caller=Caller(is_model=True)))


def test_what_came_of_it_goes_and_what_rests_on_it_is_listed(db):
    first, id, twin, last = (db.memory.store(t, session="s", about="Ada").id for t in ("Hi", NUMBER, "Call me", "Bye"))
    db.memory.update(id, about=["Ada", "Phone"])
    db.memory.summarise(session="s")
    db.memory.merge([id, twin])
    decision = db.memory.store("Use the phone", type="decision", based_on=id).id
    same = db.memory.store("Ring 5550199").id
    found = db.memory.erase(id)
    assert [one.why for one in found.memories] == ["selected", "a summary of it", "merged into it"]
    assert [(one.id, one.content) for one in found.related] == [(decision, None), (same, None)]
    assert texts(db) == ["Bye", "Hi", "Ring 5550199", "Use the phone"]
    assert values(db, "MATCH (a)-[:NEXT]->(b) RETURN [a.id, b.id]") == [[first, last]]
    assert values(db, "MATCH (e:Entity) RETURN e.name") == ["Ada"]
    db.memory.erase(last)
    db.memory.store("Again", session="s")
    assert values(db, "MATCH (a)-[:NEXT]->(b) RETURN [a.content, b.content]") == [["Hi", "Again"]]


@pytest.mark.parametrize("given", [{"about": "bob"}, {"session": "s"}, {"text": "SAILS"}, {}])
def test_other_spaces_and_other_programs_are_left_alone(db, given):
    for space in ("a", "b", None):
        db.memory.store("Robert sails", about="Robert", session="s", space=space)
    db.memory.join_names("Robert", "Bob")
    db.execute("CREATE (:Memory {id: 1, content: 'sails', space: 'a'}), (:Session {id: 'sails', space: 'a'})")
    db.execute("CREATE (:Entity {name: 'sails', space: 'a'})")
    assert db.memory.erase(space="a", **given).total == 1
    assert values(db, "MATCH (n {space: 'a'}) RETURN coalesce(n.content, n.name, n.id)") == ["sails"] * 3
    assert texts(db) == ["Robert sails", "Robert sails", "sails"]


@pytest.mark.parametrize("is_fact", [True, False])
def test_the_value_before_does_not_return(db, is_fact):
    triple = {"subject": "Ada", "predicate": "lives_in"} if is_fact else {}
    old = db.memory.store("Ada lives in Rome", at="2020-01-01", object="Rome" if is_fact else None, **triple).id
    given = triple | {"object": "Oslo"} if is_fact else {"supersedes": old}
    db.memory.erase(db.memory.store("Ada lives in Oslo", at="2021-01-01", **given).id)
    db.memory.declare("lives_in", functional=True)
    assert (db.memory.recall("Where does Ada live?"), texts(db)) == ([], ["Ada lives in Rome"])


def test_a_session_keeps_its_memories_when_its_title_is_erased(db):
    db.memory.store_all([{"content": text, "session": "s"} for text in ("Hi", "Bye")])
    db.execute("MATCH (s:Session) SET s.title = 'Divorce'")
    assert db.memory.erase(text="divorce").others == {"titles, aliases and paths": 1}
    assert values(db, "MATCH (m)-[:IN_SESSION]->(s) WHERE s.title IS NULL RETURN m.content") == ["Bye", "Hi"]


@pytest.mark.parametrize("given", [{"text": "555"}, {"session": "chat"}, {"space": "a"}])
def test_a_chat_goes_on_without_its_erased_messages(db, given):
    messages = [{"role": "user", "content": text} for text in ("Hello", NUMBER, "Thanks", NUMBER.replace("5", "6"))]
    db.memory.add(messages[:3], space="a")
    db.memory.erase(**given | {"space": "a"})
    kept = texts(db)
    for _ in range(2):
        db.memory.add(messages, space="a")
        assert texts(db) == sorted([*kept, messages[3]["content"]])


def test_a_fork_does_not_bring_back_an_erased_message(db):
    def turn(text, second):
        return Turn(messages=[Message("user", text, datetime(2026, 3, 1, 9, 0, second, 5_000, UTC))])

    Capture(db, "s").store([turn(NUMBER, 1)])
    db.memory.erase(session="captured:s")
    assert Capture(db, "fork").store([turn(NUMBER, 1), turn("Hello", 2)]).added == 1
    assert texts(db) == ["Hello"]


def test_the_review_and_the_briefing_ask_about_a_hidden_memory_until_it_is_erased(db):
    id = db.memory.forget(db.memory.store(NUMBER).id, "hide")[0].id
    review, briefing = db.memory.review(), db.memory.briefing().text
    assert (review.total, review.cases[0].kind, review.cases[0].memories[0].id) == (1, "hidden", id)
    assert "erase or revive" in briefing and "555" not in briefing
    db.memory.erase(id)
    assert (db.memory.review().total, db.memory.briefing().text) == (0, "")


def test_a_finding_that_quotes_it_goes_and_another_memory_is_listed(db):
    answer = "Noted. " * 30 + "You said: Ada has left her husband."
    Capture(db, "s").store([Turn(messages=[Message("user", "Hi"), Message("assistant", answer)], is_answered=True)])
    other = db.memory.store("Bo knows that Ada has left her husband").id
    found = db.memory.erase(db.memory.store("Ada has left her husband.").id)
    assert ([one.why for one in found.memories], found.related[0].id) == (["selected", "quotes it"], other)


def test_a_restricted_caller_erases_and_learns_only_within_its_spaces(db):
    hers, his = (db.memory.store(NUMBER, space=name, session="s", about="Cy").id for name in ("ada", "bo"))
    ada = db.restricted("ada")
    assert [one.id for one in ada.memory.erase(text="555", dry_run=True).memories] == [hers]
    with pytest.raises(EntityNotFound):
        ada.memory.erase(his)
    ada.memory.erase(text="555")
    assert values(db, "MATCH (n) RETURN n.space") == ["bo"] * 3


def test_it_works_where_the_history_has_expired():
    with memoradb.open(None, history="2KB") as db:
        db.memory.store_all([{"content": text, "session": "s", "about": text[:3]} for text in ("Hello", NUMBER, "Bye")])
        for _ in range(40):
            db.execute("CREATE (:Filler {text: $text})", {"text": "x" * 100})
        assert db.query_engine.storage.history.horizon > 1
        assert db.memory.erase(text="555").others == {"names": 1}
        assert values(db, "MATCH (a)-[:NEXT]->(b) RETURN [a.content, b.content]") == [["Hello", "Bye"]]


def test_a_memory_that_was_stored_in_the_same_transaction_is_not_overlooked(db):
    db.memory.store(NUMBER)
    with db.transaction() as transaction:
        transaction.memory.store("Ring 555-0199")
        with pytest.raises(ArgumentError, match="before"):
            transaction.memory.erase(text="555")


def test_the_activity_blames_no_other_memory_for_an_erasure(db):
    ids = [db.memory.store(text, session="talk").id for text in ("What number?", NUMBER, "Thank you")]
    db.memory.erase(ids[1])
    db.execute("CALL db.awaitErasures(60)")
    erasure, *earlier = (entry.change for entry in db.memory.activity().entries)
    assert (erasure.effects, erasure.total) == (["erased"], 0)
    assert [one.id for entry in earlier for one in entry.memories] == [ids[2], ids[0]]


def test_erasing_an_empty_space_is_no_error(db):
    db.memory.store("Ada likes tea", space="ada")
    done = db.memory.erase(space="bo")
    assert (done.total, done.erasure, texts(db)) == (0, None, ["Ada likes tea"])


def test_a_reply_goes_with_its_prompt_and_mentions_are_listed_in_the_callers_spaces(db):
    chat = [{"role": "user", "content": "Marta Quill is ill"}, {"role": "assistant", "content": "I hope she recovers"}]
    db.memory.add(chat, space="bo")
    preview = db.memory.erase(text="Marta", dry_run=True)
    assert (preview.total, preview.related) == (2, [])
    assert [one.space for one in db.memory.erase(about="Marta Quill", dry_run=True).related] == ["bo"]
    assert len(db.restricted("cy").memory.erase(about="Marta Quill", dry_run=True).notes) == 1


def test_a_memory_that_only_its_space_selects_says_so(db):
    db.memory.store("I like tea", space="ann")
    db.memory.store("Ann rows", space="ann")
    found = {one.content: one.why for one in db.memory.erase(text="Ann", dry_run=True).memories}
    assert found == {"I like tea": "the name of its space is the text", "Ann rows": "selected"}


def test_recall_by_id_stays_in_the_named_spaces_so_that_their_record_quotes_no_other():
    with memoradb.open() as db:
        id = db.memory.store("Bo rows", space="bo").id
        for spaces in ({"space": "ada"}, {"space": ""}, {"spaces": ["ada", "cy"]}):
            with pytest.raises(memoradb.MemoraDBError, match="There is no memory"):
                db.memory.recall(id=id, **spaces)
        for spaces in ({}, {"space": "bo"}, {"spaces": ["ada", "bo"]}):
            assert db.memory.recall(id=id, **spaces)[0].content == "Bo rows"


@pytest.mark.parametrize("is_one_call", [True, False])
def test_a_raw_text_goes_from_every_memory_that_was_taken_from_it(db, is_one_call):
    episode, contents = "I've lupus", ["Ada is ill", "Ada wrote in English"]
    if is_one_call:
        ids = [one.id for one in db.memory.store_all([{"content": text} for text in contents], episode=episode)]
    else:
        ids = [db.memory.store(text, episode=episode).id for text in contents]
    db.memory.store("Bo is ill", episode=episode, space="bo")
    db.memory.store("Cy rows", episode="I row")
    erased = db.memory.erase(ids[0])
    assert (erased.total, erased.others) == (1, {"wordings": 2})
    kept = db.execute("MATCH (m:Memory) RETURN m.content, [(m)-[:FROM]->(e) | e.text] ORDER BY m.content").rows
    assert list(kept) == [("Ada wrote in English", []), ("Bo is ill", [episode]), ("Cy rows", ["I row"])]


def test_an_edit_after_the_preview_stops_the_erasure():
    with memoradb.open() as db:
        id = db.memory.store("The key is under the feeder").id
        shown = db.memory.erase([id], dry_run=True).digest
        db.memory.update(id, "The key is under the feeder, and the deed is in the safe")
        with pytest.raises(ArgumentError, match="changed since the preview"):
            db.memory.erase([id], expected=shown)
        db.memory.erase([id], expected=db.memory.erase([id], dry_run=True).digest)
        assert db.memory.browse().total == 0
