import pytest

from memoradb.memory.distilling.prompts import EXAMPLE_CUES
from tests.memory.distilling.scripted import fact, lines_of
from tests.memory.distilling.sessions import db as on_sessions  # noqa: F401
from tests.memory.distilling.sessions import said, work

WALNUTS = "I cannot eat walnuts"
TOKEN = "ghp_" + "a1B2c3D4e5" * 3 + "f6G7h8"


@pytest.fixture
def db(on_sessions, model):  # noqa: F811
    on_sessions.memory.model("small", endpoint=model.url)
    model.otherwise = lambda request: [{"number": one["number"], "cues": "dessert"} for one in lines_of(request)]
    return on_sessions


def asked(model):
    return sorted(one["text"] for request in model.requests for one in lines_of(request))


def test_a_fact_comes_with_cues_and_a_fix_is_a_skill(db, model):
    said(db, "The build hung until I cleared the cache")
    text = "If the build hangs, clear the cache."
    model.answers = [[fact(text, "cleared the cache", type="skill", cues=["stuck", f"key {TOKEN}", "CI", 7])]]
    work(db), work(db)
    (found,) = db.memory.recall("stuck", types="skill")
    assert (found.content, found.cues, len(model.requests)) == (text, "stuck, CI", 1)
    assert all(word in model.sent for word in ("exceptions", "fixes", "procedures"))
    assert "memory_cues" in [name for (name,) in db.execute("SHOW INDEXES YIELD name").rows]


def test_a_fact_without_cues_costs_no_second_request(db, model):
    said(db, WALNUTS)
    model.answers = [[fact("The user cannot eat walnuts", "eat walnuts")]]
    work(db), work(db)
    assert len(model.requests) == 1


def test_older_memories_get_cues_once_and_a_run_can_be_taken_back(db, model):
    id, corrected = db.memory.store(WALNUTS).id, db.memory.store("I avoid sugar").id
    work(db, minutes=1)
    assert (model.requests, db.memory.distilling().unfinished) == ([], 0)
    work(db), work(db)
    assert (db.memory.get(id).cues, db.memory.get(id).version, len(model.requests)) == ("dessert", 1, 1)
    assert len(db.memory.recall("A dessert?")) == 2
    db.memory.update(corrected, cues="sweets")
    (run,) = db.memory.distilling().runs
    assert (run.task, run.stored) == ("cues", 2)
    assert db.memory.undo_run(run.id).cues == 1
    work(db)
    assert ([db.memory.get(one).cues for one in (id, corrected)], len(model.requests)) == ([None, "sweets"], 1)


def test_storing_can_still_be_undone(db, model):
    stored = db.memory.store(WALNUTS)
    work(db)
    db.memory.undo(stored.transaction)
    assert db.memory.get(stored.id).status == "retracted"


def test_what_is_private_or_settled_is_not_sent(db, model):
    memory = db.memory
    memory.model("small", endpoint=model.url, tasks="cues", since="2026-01-01")
    memory.store("An old note", at="2025-01-01")
    memory.store("I have asthma", personal=True)
    memory.store("I like tea", cues="drink")
    memory.update(memory.store("I like jazz", cues="music").id, cues="")
    memory.lock(memory.store("The rent is due monthly").id)
    memory.forget(memory.store("My neighbour is ill").id, "hide")
    said(db, "A message")
    memory.store("A finding", session="captured:one", speaker="assistant")
    memory.store(f"The key is {TOKEN}", keep_secrets=True)
    work(db), work(db)
    assert asked(model) == ["The key is [secret]"]


def test_spaces_are_asked_about_apart(db, model):
    db.memory.store(WALNUTS, space="ada"), db.memory.store("I avoid sugar")
    work(db)
    assert [len(lines_of(request)) for request in model.requests] == [1, 1]


def test_under_a_policy_of_approval_no_memory_is_changed(db, model):
    db.memory.store(WALNUTS)
    db.memory.set_policy(models=True)
    work(db)
    assert model.requests == []


def test_a_backlog_takes_half_of_the_budget(db, model):
    db.memory.model("small", endpoint=model.url, requests=4)
    db.memory.store_all([{"content": f"Note {number}"} for number in range(50)])
    work(db), work(db)
    assert (len(asked(model)), db.memory.distilling().busy) == (40, False)
    work(db, minutes=24 * 60)
    assert len(asked(model)) == 50


def test_a_text_that_is_corrected_meanwhile_is_asked_about_again(db, model):
    id = db.memory.store(WALNUTS).id

    def correcting(request):
        db.memory.update(id, "I cannot ride a bicycle")
        return [{"number": 1, "cues": "dessert"}]

    model.answers = [correcting, [{"number": "1", "cues": ["cycling"]}]]
    work(db)
    assert db.memory.get(id).cues == "cycling"


@pytest.mark.parametrize("answer", ["No.", [{"number": 9, "cues": "x"}], [{"number": 1, "cues": 5}, None]])
def test_useless_answers_set_the_job_aside(db, model, answer):
    db.memory.store(WALNUTS)
    model.otherwise = answer
    work(db), work(db)
    assert (len(model.requests), db.memory.distilling().set_aside) == (3, 1)


def test_a_corrected_text_gets_new_cues_and_undo_brings_back_the_old_ones(db, model):
    id = db.memory.store(WALNUTS).id
    work(db)
    corrected = db.memory.update(id, "I cannot ride a bicycle")
    assert db.memory.get(id).cues is None
    model.answers = [[{"number": 1, "cues": "cycling"}]]
    work(db)
    assert db.memory.get(id).cues == "cycling"
    db.memory.undo(corrected.transaction)
    assert (db.memory.get(id).content, db.memory.get(id).cues) == (WALNUTS, "dessert")


@pytest.mark.parametrize(
    "copied",
    [
        EXAMPLE_CUES.capitalize(),
        EXAMPLE_CUES.split(", ")[::-1],
        EXAMPLE_CUES.replace(",", "") + ".",
        "Porto, nuts, food, recipe, dessert",
        f"Porto, Portugal, city, home, address, travel, moving, north, {EXAMPLE_CUES}",
    ],
)
def test_cues_that_repeat_the_example_are_refused(db, model, copied):
    good = "nuts, food, snack, restaurant, dessert, baking, satay, anaphylaxis, ingredients, menu"
    said(db, "I moved to Lisbon")
    db.memory.store("The user lived in Porto"), db.memory.store("The user is allergic to peanuts")

    def cueing(request):
        return [one | {"cues": good if "peanuts" in one["text"] else copied} for one in lines_of(request)]

    model.answers = [[fact("The user lives in Lisbon", "moved to Lisbon", cues=copied)], cueing]
    work(db), work(db)
    assert [one.content for one in db.memory.recall("Suggest a dessert")] == ["The user is allergic to peanuts"]


def test_a_model_writes_no_cues_while_all_its_facts_were_invented(db, model):
    id = db.memory.store(WALNUTS).id
    said(db, "I moved to Lisbon")
    model.answers = [[fact("The user lives in Porto", "lives in Porto")]]
    work(db), work(db)
    assert (db.memory.get(id).cues, len(model.requests), db.memory.distilling().waiting) == (None, 1, 0)
    said(db, f"{WALNUTS} at all")
    model.answers = [[fact(WALNUTS, "cannot eat walnuts")]]  # known, and so dropped, but true
    work(db), work(db)
    assert db.memory.get(id).cues == "dessert"
