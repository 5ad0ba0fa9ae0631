"""The later of two statements on one subject comes first, and the earlier is marked."""

import numpy as np
import pytest

import memoradb
from memoradb.memory.embed.embedder import FunctionEmbedder
from memoradb.memory.embed.questions import Questions
from memoradb.memory.embed.scale import Scale
from memoradb.memory.embed.upkeep import VectorUpkeep
from memoradb.memory.operations.remind import remind

CHANGED = """\
My favorite football player is Ronaldo | My current favorite football player is Messi
The user's favourite colour is green | My favorite colour is blue now
We use Redis for caching | Redis is gone
We use Redis for caching | We switched from Redis to Memcached
We use Redis for caching | We no longer use Redis
Ada lives in Paris | Ada moved to Lisbon last week
User works at Acme | The user works at Globex as a nurse
I drink tea in the morning | I now drink coffee in the morning
I eat meat | I don't eat meat anymore
The standup is at 9:30 | The standup is at 10:00
The dentist appointment is on Tuesday | The dentist appointment was moved to Friday
The billing service uses Postgres 15 | The billing service uses Postgres 16
The rent is 900 euros a month | Good news! The rent is now 850 euros a month.
Tom likes jazz | Tom hates jazz
Tom drives a Golf | Tom now drives a Tesla
My manager is Priya | My new manager is Carl
I have a Vespa | I sold my Vespa
Team standup is at 9:15 | Standup is now at 9:45
Rent is £1,450 a month | Landlord is putting the rent up to £1,520
User sits at desk 14 | User moved to desk 22
Dentist appointment on 15 December at 10am | Dentist moved to 30 December at 2pm
Leo wears size 33 shoes | Leo has outgrown his trainers and is a size 34 now
Biscuit eats chicken kibble | Switched Biscuit to salmon kibble
Nora works at the city library | Nora started a new job at the university archive today
The deployment runs on Heroku | We migrated the deployment to Fly.io
Unit tests are written with Jest | Switched the unit tests from Jest to Vitest
Releases are cut on Fridays | Releases are cut on Tuesdays instead of Fridays
Jo drives a Fiat | Jo sold the Fiat and now drives a Volvo
My dentist is Dr. Weber. | My dentist is now Dr. Kaya, in Pankow.
Billing uses MySQL as its database | Billing was migrated and now uses Postgres as its database
Ines takes 50 micrograms of thyroxine each morning | Dr Moss upped Ines's thyroxine to 75 micrograms
Cache totals in Redis | Drop Redis; totals now come from a view
The user likes aisle seats | The user now prefers window seats"""
BOTH_HOLD = """\
Ines is allergic to walnuts | Tom is allergic to cats
Ines is allergic to walnuts | Ines is allergic to cats
Ines is allergic to walnuts | Ines is now also allergic to cats
My sister lives in Rome | My brother lives in Oslo
Ada lives in Paris | Ada's mother lives in Lisbon
Ada lives in Paris | Ada lived in Lisbon
Ada lives in Paris | Does Ada live in Lisbon?
Ada lives in Paris | Ada might move to Lisbon
Ada lives in Paris | Ada lives in Paris with Bo
She lives in Paris | She lives in Lisbon
Ada likes tea | Ada likes coffee
Ada likes tea | Ada does not like coffee
Ada is a nurse | Ada is tired now
Meeting room 12 is free | Meeting room 13 is free
I ran 5 km | I ran 7 km
My favorite film is Alien | My favorite book is Dune
My sister likes tea | My sister now plays chess
Tom Lee works nights | Tom Ray now works days
I have a dog | I have a new bike
I like it | I sold it
I want to sing | I want to eat now
Ada has a Vespa | Tom sold his Vespa
We use Redis for caching | Redis is not gone
Leo wears size 33 shoes | Mia is a size 36 now
Leo wears size 33 shoes | Leo is 8 now
Leo swims on Tuesday | Leo now goes to bed at 8pm
Atlas budget is £80,000 | Beacon budget is now £35,000
Tom pays £40 for the gym | Tom now earns £900
Biscuit eats chicken kibble | Switched Biscuit to a longer lead
The user prefers dark mode | The user now prefers window seats
The API rate limit is 100 | The API timeout is now 30
The mobile client is written in Kotlin | The mobile client now supports offline mode
Mia is allergic to nuts | Dropped Mia at school
The user's mother lives in Leeds | The user moved from Leeds to Bristol
We order pizza on Fridays | Moved the standup from Fridays to Mondays
Jo bought a Fiat in 2019 | Jo sold the Fiat
Unit tests are written in TypeScript | Switched the unit tests from Jest to Vitest
We use Redis for caching | We will replace Redis once the queue has moved
Gran takes 20 mg of atorvastatin at night | Gran takes 500 mg of metformin with meals
Ines takes 50 micrograms of thyroxine | Dr Moss put Tom on 75 micrograms of thyroxine
Ines takes 50 micrograms of thyroxine | Dr Moss put Ines on 400 micrograms of folate
The piano costs 2000 euros | The piano tuning costs 80 euros
Sam drives a Golf | Sam is left-handed"""
LIKELY = """\
The marketing site is hosted on Netlify | Marketing site lives on Cloudflare these days | Where is the site hosted?
Hannah is the lead of the payments squad | Tobias took over as lead of the payments squad | Who leads the squad?
CI runs on Jenkins | All pipelines were ported from Jenkins to Buildkite | What runs on Jenkins?
The default branch is master | The default branch of all repositories is main | What is the default branch?
Ella is a vegetarian | Ella eats meat again | Is Ella a vegetarian?"""
UNRELATED = """\
Ada likes tea | Ada likes hiking | Does Ada like tea?
Oscar has football on Mondays | Freya now has football on Fridays | When does Oscar have football?
The billing service uses Postgres | The search service moved to Elasticsearch | What does the billing service use?
Wendy lives in Cork | Wendy switched from tea to matcha | Where does Wendy live?
Oscar has football on Mondays | Bins are collected on Thursdays rather than Mondays | When does Oscar have football?"""
FIAT, VOLVO = "Jo drives a Fiat", "Jo sold the Fiat and bought a Volvo"


@pytest.fixture
def memory():
    with memoradb.open() as db:
        yield db.memory


def marks(memory, question="Who drives?", **selection):
    return [(found.content, bool(found.outdated_by)) for found in memory.recall(question, **selection)]


@pytest.mark.parametrize("lines", [CHANGED, BOTH_HOLD], ids=["changed", "both hold"])
def test_only_statements_that_compete_are_marked(memory, lines):
    for space, line in enumerate(lines.split("\n")):
        old, new = line.split(" | ")
        memory.store_all([{"content": old, "at": "2025-01-01"}, {"content": new}], space=str(space))
        assert dict(marks(memory, old, space=str(space)))[old] == (lines == CHANGED), line


@pytest.mark.parametrize("lines", [LIKELY, UNRELATED], ids=["likely", "unrelated"])
def test_a_pair_that_is_not_sure_only_changes_the_order(memory, lines):
    for space, line in enumerate(lines.split("\n")):
        old, new, question = line.split(" | ")
        ids = [memory.store(text, space=str(space)).id for text in (old, new)]
        found = marks(memory, question, space=str(space))
        assert found[0][0] == (new if lines == LIKELY else old) and not any(dict(found).values()), line
        if lines == LIKELY:
            assert memory.context(question, space=str(space)).ids == ids[::-1]
    assert "outdated" not in {case.kind for case in memory.review().cases}


def test_the_later_comes_first_although_only_the_earlier_matches(memory):
    old, new = (stored.id for stored in memory.store_all([{"content": FIAT}, {"content": VOLVO, "session": "cars"}]))
    first, second = memory.recall("Who drives?")
    assert (first.id, first.session, first.match, second.outdated_by) == (new, "cars", second.match, new)
    assert memory.context("Who drives?").ids == memory.run(remind, {"prompt": "Who drives?"}).ids == [new, old]


@pytest.mark.parametrize("aside", ["", "What a week. It rained all day! "], ids=["brief", "long"])
@pytest.mark.parametrize(
    ("later", "is_change"), [("Jo bought a red kayak", False), ("Jo has switched to a red kayak", True)]
)
def test_only_a_stated_change_is_put_before_a_note_of_many_sentences(memory, aside, later, is_change):
    old = memory.store(f"Jo paddles a blue kayak. {aside}", at="2025-01-01").id
    new = memory.store(later).id
    followed_by = {found.id: found.followed_by for found in memory.recall("Which kayak does Jo paddle?")}
    assert followed_by[old] == (new if is_change or not aside else None)


@pytest.mark.parametrize("aside", ["", "What a week. It rained all day! ", "What a week. Will it ever stop raining? "])
def test_a_stated_change_among_the_hits_comes_first_whatever_else_a_note_says(memory, aside):
    old = memory.store(f"Jo paddles a blue kayak. {aside}", at="2025-01-01").id
    new = memory.store("Jo has switched to a red kayak").id
    assert [found.id for found in memory.recall("Which kayak does Jo paddle?")] == [new, old]


BOSS = {"content": "Ines's boss is Graham Pell", "at": "2025-01-01", "cues": "manager, supervisor, work"}
REPORTS = {"content": "Since the spring, the whole of her group answers to Fiona Adeyemi in the northern office"}


@pytest.mark.parametrize(
    ("earlier", "later"),
    [({}, {"cues": "Ines, boss, manager, supervisor"}), ({"about": ["Ines", "Acme"], "cues": None}, None)],
    ids=["cues", "names"],
)
def test_cues_and_names_give_a_subject_but_mark_nothing(memory, earlier, later):
    memory.store("The printer is on the second floor", cues="paper, toner")
    memory.store("The boiler is a Bosch", cues="heating, repair")
    old = memory.store(**BOSS | earlier).id
    new = memory.store(**REPORTS, **later or {"about": ["Ines", "Acme"], "cues": "boss, Ines"}).id
    first, second = memory.recall("Who is Ines's boss?")
    assert (first.id, second.followed_by, second.outdated_by) == (new, new, None)
    assert memory.run(remind, {"prompt": "email Ines's boss"}).ids == [new, old]
    assert {case.kind for case in memory.review().cases} == {"new"}


def test_shared_cues_do_not_lift_a_note_that_lacks_what_was_asked(memory):
    memory.store("The boiler is a Bosch", cues="heating, repair")
    old = memory.store("Oscar has football on Mondays", cues="after school, club, schedule").id
    memory.store("Oscar likes his chess teacher", cues="after school, club, game")
    assert memory.recall("When is Oscar's football?")[0].id == old


def test_cues_find_a_change_that_the_question_does_not(memory):
    memory.store("The boiler is a Bosch", cues="heating, repair")
    old = memory.store("Jo eats chicken most nights", cues="diet, dinner, recipes, food").id
    new = memory.store("Jo has gone vegetarian", cues="diet, meals, recipes, food").id
    assert [found.id for found in memory.recall("chicken")] == [old, new]


@pytest.mark.parametrize(
    ("old", "new", "question"),
    [
        ("CI runs on Jenkins", "All pipelines were ported from Jenkins to Buildkite", "What does CI run on?"),
        ("Jo eats chicken most nights", "Jo has gone vegetarian", "chicken"),
    ],
)
def test_a_guess_that_does_not_match_follows_with_its_own_score(memory, old, new, question):
    ids = [memory.store(text, cues="diet, meals, recipes, food" if "Jo" in text else None).id for text in (old, new)]
    match, guess = memory.recall(question)
    assert [match.id, guess.id] == ids and match.followed_by == guess.id
    assert guess.score < match.score and guess.match < match.match / 2
    assert set(memory.context(question).ids) == set(ids)


def test_another_decision_does_not_overtake_the_answer(memory):
    orders = memory.store("We close same-day orders at 16:00.", type="decision", at="2025-01-01").id
    memory.store("We decided to keep logs for 30 days.", type="decision")
    best, *others = memory.recall("same-day orders")
    assert best.id == orders and all(other.match < 1 for other in others)


EVENTS = """\
I spent $# on parking.|I paid $# for parking.|The user spent $# on parking.|Parking cost $#.|I swam # laps in the pool.
Lunch cost me $# at the canteen.|I have spent $# on parking.|I've paid $# for parking today.|I drank # cups of tea.
We sold # tickets for the show.|My expenses today: $# for lunch.|I withdrew # dollars of cash.|I walked # steps."""
STATES = """\
I take # micrograms of levothyroxine.|The user takes # mg of sertraline.|The rent is $#.|I pay $# for rent.
Coffee costs $#.|Tickets cost $#.|The upload limit is # MB.|Uploads are limited to # MB.|I charge $# per hour."""


@pytest.mark.parametrize("is_spoken", [False, True])
@pytest.mark.parametrize("texts", [EVENTS, STATES], ids=["events", "states"])
def test_another_amount_outdates_a_state_but_no_event(memory, texts, is_spoken):
    for space, text in enumerate(texts.replace("\n", "|").split("|")):
        for day, amount in enumerate(["12", "9", "15"], 1):
            voice = {"speaker": "user", "session": f"chat {space} {day}"} if is_spoken else {}
            memory.store(text.replace("#", amount), at=f"2025-01-0{day}", space=str(space), **voice)
        found = marks(memory, text.replace("#", ""), space=str(space))
        assert sorted(mark for _, mark in found) == [False, texts == STATES, texts == STATES], text


def test_a_name_that_many_notes_have_links_no_change_to_another_subject(memory):
    texts = [
        "Mateo's Tally project targets Python 3.9",
        "Mateo builds Tally's pipeline on Travis",
        "Mateo's Tally project requires Python 3.12",
        "Mateo moved Tally's pipeline to Buildkite",
    ]
    for text in texts:
        memory.store(text)
    assert [found.content for found in memory.recall("Which Python does Tally need?", limit=2)] == [texts[2], texts[0]]


def test_cues_that_every_memory_has_give_no_subject(memory):
    texts = ["Jo sings", "The long grey garden wall behind the old village school belongs to Jo", "Tom is tall"]
    for text in texts:
        memory.store(text, cues="user, note, fact")
    assert memory.recall("Jo")[0].content == texts[0]


def test_notes_that_answer_equally_well_come_in_the_order_of_time(memory):
    texts = ["Our electricity comes from Octopus", "Ovo supplies the electricity for the flat"]
    old, new = (memory.store(text).id for text in texts)
    assert marks(memory, "electricity") == [(texts[1], False), (texts[0], False)]
    memory.decide([old, new], "keep")
    assert memory.recall("electricity")[0].id == old


@pytest.mark.parametrize(
    "texts",
    [
        ("The family drives a 2016 Skoda Octavia diesel", "We sold the Skoda and picked up a Kia Niro EV last week"),
        ("Ines takes 50 micrograms of thyroxine each morning", "Dr Moss upped Ines's thyroxine to 75 micrograms"),
    ],
)
def test_the_review_asks_about_a_change_that_shares_few_words(memory, texts):
    ids = [memory.store(text).id for text in texts]
    (case,) = memory.review().cases
    assert (case.kind, [listed.id for listed in case.memories]) == ("outdated", ids)


def test_a_later_memory_that_is_not_selected_or_not_current_is_not_given(memory):
    memory.store(FIAT, type="fact", metadata={"user": 1})
    new = memory.store(VOLVO).id
    assert marks(memory, types="fact") == marks(memory, metadata={"user": 1}) == [(FIAT, False)]
    for mode in ("retract", "archive", "hide"):
        (forgotten,) = memory.forget(new, mode=mode)
        assert marks(memory) == [(FIAT, False)]
        memory.undo(forgotten.transaction)
        assert marks(memory) == [(VOLVO, False), (FIAT, True)]
    memory.update(new, content="Jo washed the car", mode="correct")
    assert marks(memory) == [(FIAT, False)]


@pytest.mark.parametrize(
    "later",
    [{"space": "other"}, {"source": "external_tool", "trust": 5}, {"valid_to": "2025-03-01", "at": "2025-02-01"}],
)
def test_another_space_a_trusted_tool_and_what_has_expired_outdate_nothing(memory, later):
    memory.store(FIAT, at="2025-01-01")
    memory.store(VOLVO, **later)
    assert marks(memory, spaces=["", "other"]) == [(FIAT, False)]


@pytest.mark.parametrize("later", [{"proposed": True}, {"valid_from": "2999-01-01"}])
def test_a_guess_and_an_announcement_are_given_but_mark_nothing(memory, later):
    memory.store(FIAT)
    memory.store(VOLVO, **later)
    assert marks(memory) == [(FIAT, False), (VOLVO, False)]
    assert marks(memory, "Who has a Fiat?") == [(VOLVO, False), (FIAT, False)]


def test_what_is_said_again_is_no_longer_outdated(memory):
    for text in (FIAT, VOLVO, FIAT):
        memory.store(text)
    assert marks(memory) == [(FIAT, False)]


def test_a_model_finds_a_change_that_shares_no_word(monkeypatch):
    def embed(texts):
        return np.array([["commute" in text or "cycle" in text, "cello" in text] for text in texts], np.float32) + 0.01

    with memoradb.open() as db:
        texts = ["I commute by train", "I cycle these days", "I play the cello now"]
        for text in texts:
            db.memory.store(text)
        assert marks(db.memory, "Train?") == [(texts[0], False)]
        upkeep = VectorUpkeep(db, FunctionEmbedder(embed))
        while upkeep.step() is not None:
            pass
        questions = Questions(FunctionEmbedder(embed))
        questions.vector("first")
        questions.scale = Scale(0.0, 1.0, np.ones((1, 2), np.float32))
        db.backend.local().memory_layer().embedders.passed = questions
        assert marks(db.memory, "Train?")[:2] == [(texts[1], False), (texts[0], False)]


def test_a_meeting_of_another_day_does_not_fully_answer_a_dated_question(memory):
    memory.store("The budget meeting with Carla was on 12 March 2026", at="2026-03-12")
    asked = "What happened in the budget meeting with Carla on {} 2026?"
    right, wrong = (memory.recall(asked.format(day))[0].fit for day in ("12 March", "3 June"))
    assert 0.3 <= wrong < 0.55 < right


def test_the_review_asks_once_and_either_answer_can_be_undone(memory):
    old, new = (memory.store(text).id for text in (FIAT, VOLVO))
    for ids, verdict, left in (([new, old], "supersede", []), ([old, new], "keep", [(FIAT, False)])):
        (case,) = memory.review().cases
        assert (case.kind, [listed.id for listed in case.memories]) == ("outdated", [old, new])
        decided = memory.decide(ids, verdict)
        assert marks(memory) == left and memory.review().cases == []
        memory.undo(decided.transaction)
        assert marks(memory) == [(VOLVO, False), (FIAT, True)]


def test_the_latest_comes_first_in_recall_and_last_in_a_text_and_nothing_ends(memory):
    texts = ["is Ronaldo", "is now the young Lamine Yamal", "is Messi of Inter Miami"]
    old, new, middle = (
        memory.store(f"My favorite football player {text}", at=at).id
        for text, at in zip(texts, ("2025-01-01", "2025-03-01", "2025-02-01"), strict=True)
    )
    question = "Who is my favorite football player?"
    found = memory.recall(question)
    assert found[0].id == new and {one.id: one.outdated_by for one in found} == {new: None, old: new, middle: new}
    assert "perhaps outdated" in found[1].why and {one.status for one in found} == {"active"}
    assert found[0].score >= found[1].score and sum(found[0].parts.values()) == pytest.approx(found[0].score, abs=0.01)
    assert [memory.recall(question, limit=1, skip=skip)[0].id for skip in range(3)] == [one.id for one in found]
    for text in (memory.context(question).text, memory.run(remind, {"prompt": question}).text):
        lines = text.split("\n- ")[1:]
        assert "Yamal" in lines[-1] and ["perhaps outdated" in line for line in lines] == [True, True, False]
    assert [(one.id, one.outdated_by) for one in memory.recall(question, until="2025-01-15")] == [(old, None)]


def test_a_reminder_of_the_earlier_statement_brings_the_later(memory):
    memory.store("We use Redis for caching the product pages", at="2025-01-01")
    new = memory.store("Redis is gone", at="2025-02-01").id
    assert memory.run(remind, {"prompt": "add Redis caching to the product pages"}).ids[0] == new


@pytest.mark.parametrize(
    ("later", "is_marked"),
    [
        ({}, True),
        ({"speaker": "Bo"}, False),
        ({"role": "assistant"}, False),
        ({"project": "other"}, False),
        ({"source": "external_tool"}, False),
        ({"at": "2025-01-01"}, False),
    ],
)
def test_who_said_it_and_when_matters(memory, later, is_marked):
    memory.store("I live in Paris", speaker="Ann", at="2025-01-01")
    memory.store("I live in Lisbon", **{"speaker": "Ann", "at": "2025-02-01", **later})
    assert any(one.outdated_by for one in memory.recall("live")) == is_marked


def test_a_short_message_outdates_one_of_an_earlier_session():
    with memoradb.open() as db:
        old = db.memory.store("I live in Paris", speaker="Ada", session="spring", at="2025-03-01T10:00:00Z")
        new = db.memory.store("I live in Lisbon now", speaker="Ada", session="autumn", at="2025-10-01T10:00:00Z")
        found = db.memory.recall("Where does Ada live?")
        assert [(hit.id, hit.outdated_by) for hit in found] == [(new.id, None), (old.id, new.id)]
