"""A corrected claim is marked wherever it is quoted, and its new text is given only where its memory applies."""

import random

import pytest

import memoradb
from memoradb.memory.call import Call
from memoradb.memory.correcting.claims import Claim, TermFinder, sentences_in
from memoradb.memory.correcting.corrector import Checked, Corrector
from memoradb.memory.model.reach import Extent, Reach
from memoradb.memory.text.everyday import COMMON
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from tests.memory.correcting.claims import CLAIM, QUESTION, SAID, corrected, lines, remind, say

SHOP = "example.org/shop"
PLACES = {
    "home": {"current_project": []},
    "folder": {"current_project": ["/work/notes"], "branch": "/work/notes"},
}


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def with_reach(db, id, extent, project, folder=None):
    reach = Reach(extent, project, folder).stored()
    db.execute("MATCH (m:Memory {id: $id}) SET m.reach = $reach", {"id": id, "reach": reach})


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("said", [SAID, "Priya says that the staging database is on 5544."])
@pytest.mark.parametrize("how", ["correct", "replace", "wrong"])
def test_a_text_without_a_project_is_marked_for_a_change_in_any(db, place, said, how):
    say(db, said)
    id = db.memory.store(CLAIM.format(5544), project=SHOP, type="fact").id
    if how == "wrong":
        db.memory.forget(id, "retract")
    else:
        db.memory.update(id, CLAIM.format(6655), **({"mode": "changed"} if how == "replace" else {}))
    context = db.memory.context(QUESTION, current_project=PLACES["folder"]["current_project"]).text
    reminder = remind(db, **PLACES[place])
    assert "5544" in reminder and "6655" not in reminder and "shop" not in reminder
    for text in (reminder, context):  # the search of `context` finds the memories of all projects
        (line,) = lines(text)
        assert "withdrawn" in line and "6655" not in line


@pytest.mark.parametrize("place", PLACES)
def test_a_personal_correction_is_given_where_it_applies(db, place):
    say(db, SAID)
    with_reach(db, corrected(db, project=SHOP), Extent.PERSONAL, SHOP)
    (line,) = lines(remind(db, **PLACES[place]))
    assert "now true" in line


@pytest.mark.parametrize(
    ("said_in", "said_folder", "extent", "is_corrected"),
    [
        ("/home/ada/thesis", None, Extent.PROJECT, True),
        ("/home/ada/thesis/figures", None, Extent.PROJECT, True),
        ("/Users/ada/thesis", "thesis", Extent.PROJECT, True),
        ("/Users/ada/thesis/figures", "thesis/figures", Extent.PROJECT, True),
        ("/Users/bo/thesis", None, Extent.PROJECT, False),
        ("/home/ada/thesis2", "thesis2", Extent.PROJECT, False),
        ("/home/ada/taxes", "taxes", Extent.PERSONAL, True),
        (SHOP, None, Extent.PERSONAL, False),
    ],
)
def test_a_text_in_a_project_gets_the_corrections_that_apply_there(db, said_in, said_folder, extent, is_corrected):
    said = say(db, SAID, project=said_in)
    with_reach(db, said, Extent.PROJECT, said_in, said_folder)
    with_reach(db, corrected(db, project="/home/ada/thesis"), extent, "/home/ada/thesis", "thesis")
    (found,) = [memory for memory in db.memory.recall("Who has the keys?") if memory.id == said]
    assert bool(found.successor) == is_corrected


@pytest.mark.parametrize("other", ["Deploy the billing worker with [secret]", "[secret] opens the garage for Priya"])
@pytest.mark.parametrize("how", ["correct", "archive", "retract", "hide"])
def test_two_texts_share_nothing_by_their_masks(db, other, how):
    said = say(db, other)
    stored = db.memory.store("The printer password is plumtree88", session="chat", keep_secrets=how == "correct")
    if how == "correct":
        db.memory.update(stored.id, "The printer password is in the vault")
    else:
        db.memory.forget(stored.id, how)
    (found,) = [memory for memory in db.memory.recall(other) if memory.id == said]
    assert not (found.successor or found.repeats)
    assert not lines(remind(db, other))


def test_a_mask_in_a_question_finds_nothing(db):
    db.memory.store("The printer password is plumtree88")
    assert not db.memory.recall("Deploy with [secret]")


WORDS = """buy bought Buying party parties flies fly family tried go went use uses like year the staging Priya myPriya \
12,000 12k 12000 007 two zwei 2nd 16mg mg v2 port-5544 [secret] isn't café 木曜 . ! \n""".split(" ")


def sentence(chance, size):
    return " ".join(chance.choices(WORDS, k=chance.randint(1, size)))


def test_the_term_finder_misses_no_term_of_a_text():
    chance = random.Random(1)
    for text in [*WORDS, *COMMON.split(), *(sentence(chance, 50) for _ in range(100))]:
        for said, _ in sentences_in(text, frozenset()):
            assert TermFinder(said).find(text) >= said, text


def test_the_texts_that_are_ruled_out_early_need_no_correction(db, monkeypatch):
    chance = random.Random(1)
    texts = [sentence(chance, chance.choice((4, 8, 50))) + " ok" for _ in range(80)]
    items = [{"content": text, "speaker": chance.choice(("Bo", None)), "session": "chat"} for text in texts]
    ids = [stored.id for stored in db.memory.store_all(items)]
    for _ in range(3):
        subject = sentence(chance, 4)
        id = db.memory.store(f"{subject} {sentence(chance, 2)}", based_on=chance.sample(ids, 2)).id
        db.memory.update(id, f"{subject} elsewhere")
    db.memory.forget(db.memory.store("Priya likes tea").id, "retract")

    def checked():
        with db.query_engine.context_of(make_procedure("test", (), (), list), Options()) as context:
            call = Call(context, db.backend.local().memory_layer())
            return list(map(Corrector(call, "Where is staging?").check, ids, texts))

    quick = checked()
    monkeypatch.setattr(Corrector, "_may_be_affected", lambda *_: True)
    monkeypatch.setattr(Claim, "may_be_in", lambda *_, **__: True)
    assert quick == checked() and 10 < quick.count(Checked()) < 70
