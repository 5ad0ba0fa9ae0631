"""Forgetting holds, whether a message or the hiding came first."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.core.origin import MODEL_TOOL
from memoradb.memory.correcting.wordings import Wording
from tests.memory.editing.sessions import captured, marked, told
from tests.memory.operations.clients import client
from tests.memory.sync.stores import Store, settle

FACT = "The user is being treated for Lyme disease."
SUMMARY = f"We fixed the cart. {FACT} We also tuned the cache."
OTHERS = ["Run the tests", "The tests pass.", "Is the cache warm?", "Yes, the cache is warm."]


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def chatted(db, *texts, **options):
    roles = ["user", "assistant"] * len(texts)
    db.memory.add([{"role": role, "content": text} for role, text in zip(roles, texts, strict=False)], **options)


def hidden(db, text):
    return db.memory.forget(db.memory.store(text).id, "hide")[0]


@pytest.mark.parametrize("say", [captured, chatted])
@pytest.mark.parametrize("hides_first", [True, False])
@pytest.mark.parametrize(
    ("fact", "reply", "is_related", "is_withheld"),
    [
        (FACT, SUMMARY, True, True),
        (FACT, "The cart is fixed now. " * 80 + SUMMARY, False, True),
        ("The user has asthma.", "Done. The user currently has asthma. Bye.", False, True),
        (f"{FACT} I'm so tired.", SUMMARY, False, True),
        (f"{FACT} I'm so tired.", "I'm so tired of this cart.", False, False),
        ("The user has asthma.", "The asthma page loads.", False, False),
        (
            "Der Nutzer wird wegen Borreliose behandelt.",
            "Fertig. Der Nutzer wird wegen Borreliose behandelt.",
            False,
            True,
        ),
        ("The salary is 61,000.", "With 61,000 you can afford it.", True, True),
        ("The salary is 61,000.", "There are 61,000 orders.", False, False),
        ("tests", "I added tests.", True, False),
        ("cache", "I tuned the cache.", True, False),
        ("yes", "yes, it is done.", True, False),
    ],
    ids=lambda value: str(value)[:20],
)
def test_the_order_makes_no_difference(db, say, hides_first, fact, reply, is_related, is_withheld, monkeypatch):
    if not is_related:
        monkeypatch.setattr("memoradb.memory.correcting.occasions.TURN_NS_MAX", 0)
    id = db.memory.store(fact).id
    steps = [lambda: db.memory.forget(id, "hide"), lambda: say(db, *OTHERS, "Sum up the session", reply)]
    for step in steps if hides_first else reversed(steps):
        step()
    assert marked(db) == ([reply] if is_withheld else [])


def test_a_later_reply_returns_with_the_last_memory_that_it_repeats(db):
    first, second = hidden(db, FACT), hidden(db, "Ada is divorcing Bo.")
    captured(db, "Sum up the cart work", f"{SUMMARY} Ada is divorcing Bo.")
    db.memory.revive(first.id)
    assert "tuned" not in str(told(db, "Is the cart fixed?"))
    db.memory.revive(second.id)
    assert "tuned" in str(told(db, "Is the cart fixed?"))


def test_undoing_the_hiding_brings_a_later_reply_back(db):
    forgotten = hidden(db, FACT)
    captured(db, "Sum up the cart work", SUMMARY)
    db.memory.undo(forgotten.transaction)
    assert "tuned" in str(told(db, "Is the cart fixed?"))


def test_what_a_hidden_memory_replaced_stays_out_but_only_in_its_space(db):
    old = db.memory.store(FACT).id
    db.memory.forget(db.memory.store("Ada has recovered.", supersedes=old).id, "hide")
    chatted(db, "Sum up", SUMMARY, space="bo")
    assert SUMMARY not in marked(db)
    chatted(db, "Sum up", SUMMARY)
    assert SUMMARY in marked(db)


def test_a_reply_from_another_machine_is_withheld_on_both(db):
    with memoradb.open() as other:
        files = []
        stores = Store(db, "laptop", files), Store(other, "desktop", files)
        hidden(db, FACT)
        captured(other, "Sum up", SUMMARY)
        settle(*stores)
        assert marked(db) == marked(other) == [SUMMARY]


def test_a_model_cannot_store_it_in_other_words(db):
    hidden(db, FACT)
    model, reworded = client(db, "an assistant", MODEL_TOOL), FACT.replace("is", "is currently", 1)
    assert model.store(reworded).status == model.store(SUMMARY).status == "rejected"
    other = model.store("The user is being treated for heart disease.")
    assert other.status == "created"
    for mode in ("correct", "changed"):
        with pytest.raises(ArgumentError, match="did not want this kept"):
            model.update(other.id, reworded, mode=mode)
    assert db.memory.store(reworded, source="human_curation").status == "created"


def test_a_model_that_names_no_mode_hides_and_hears_what_else_is_withheld(db):
    model, id = client(db, "an assistant", MODEL_TOOL), db.memory.store(FACT).id
    captured(db, "Sum up", SUMMARY)
    (forgotten,) = model.forget(id)
    assert (forgotten.status, forgotten.note) == ("hidden", "Withheld with it: messages that said or repeat it (1).")
    assert [db.memory.get(other).content for other in forgotten.withheld_with] == [SUMMARY]
    assert "Lyme" not in str(told(db, "Is the cart fixed?"))


def test_a_message_is_compared_with_few_of_many_hidden_texts(db, monkeypatch):
    stored = db.memory.store_all([{"content": f"The locker code is {7000 + number}."} for number in range(60)])
    db.memory.forget([memory.id for memory in stored], "hide")
    compared, compare = [], Wording.is_quoted_in
    monkeypatch.setattr(Wording, "is_quoted_in", lambda *given: compared.append(given) or compare(*given))
    chatted(db, "Who changes a locker code?", "The porter. Your locker code is 7042.")
    assert marked(db) == ["The porter. Your locker code is 7042."] and len(compared) < 20


def test_a_later_message_with_most_of_the_words_is_withheld_although_it_quotes_nothing(db):
    chatted(db, *OTHERS, session="chat")
    hidden(db, "The user is seeing a therapist about panic attacks at night.")
    chatted(db, said := "My therapist helps with the panic attacks.", session="chat")
    assert marked(db) == [said]


def test_a_replaced_memory_that_is_locked_is_not_withheld_with_its_successor(db):
    old = db.memory.store("Ada lives in Paris").id
    new = db.memory.store("Ada lives in Lisbon", supersedes=old).id
    db.memory.lock([old])
    assert db.memory.forget(new, "hide")[0].withheld_with == []
