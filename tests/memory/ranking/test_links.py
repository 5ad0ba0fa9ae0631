import random

import pytest

import memoradb
from memoradb.memory.operations.remind import remind

ALLERGIES = [f"{name} is allergic to {what}" for name, what in [("Tom", "cats"), ("Priya", "dust"), ("Omar", "bees")]]
SISTER = "What is my sister allergic to?"


@pytest.fixture
def memory():
    with memoradb.open(None) as db:
        db.memory.store_all([{"content": text, "about": text.split()[0]} for text in ALLERGIES])
        yield db.memory


def texts(found):
    return [hit.content for hit in found]


@pytest.mark.parametrize("first", ["Ines", None])
@pytest.mark.parametrize("second", ["Ines", None])
def test_a_name_leads_to_the_rest_of_the_question(memory, first, second):
    memory.store("Ines is allergic to walnuts", about=second, at="2020-01-01")
    memory.store("Ines is my sister", about=first)
    found = memory.recall(SISTER)
    assert set(texts(found[:2])) == {"Ines is my sister", "Ines is allergic to walnuts"}
    (answer,) = [hit for hit in found if "walnuts" in hit.content]
    assert answer.parts["link"] > 0
    assert 'reached from "Ines is my sister" through Ines' in answer.why
    assert answer.match > found[-1].match
    assert "walnuts" in memory.context(SISTER).text


def test_the_hook_follows_links(memory):
    memory.store("Ines is allergic to walnuts", about="Ines", at="2020-01-01")
    memory.store("Ines is my sister", about="Ines")
    assert "walnuts" in memory.run(remind, {"prompt": SISTER}).text


@pytest.mark.parametrize(
    ("start", "answer", "others", "name", "question"),
    [
        ("我的妹妹叫李小美", "李小美对核桃过敏", "{}对花粉过敏", "李小美", "我的妹妹对什么过敏"),
        ("my sister is ines", "ines is allergic to walnuts", "{} is allergic", "Ines", SISTER),
        ("Мою сестру зовут Инна", "Инне нельзя орехи", "{} нельзя пыль", "Инна", "Что нельзя сестре?"),
        ("אחותי היא נועה", "נועה אלרגית לאגוזים", "{} אלרגית", "נועה", "למה אחותי אלרגית"),
    ],
)
def test_entities_are_names_without_capitals(memory, start, answer, others, name, question):
    memory.store(answer, about=name, at="2020-01-01")
    memory.store_all([{"content": start}, *({"content": others.format(number)} for number in range(4))])
    assert set(texts(memory.recall(question, limit=2))) == {start, answer}


def test_a_word_is_not_the_entity_of_that_name(memory):
    memory.store("Rose is allergic to walnuts", about="Rose")
    memory.store("My sister Ines planted a rose")
    assert not any("link" in hit.parts for hit in memory.recall(SISTER))


def test_facts_lead_on_for_two_steps(memory):
    memory.store("Acme is based in Porto", subject="Acme", predicate="based_in", object="Porto")
    memory.store_all([{"content": f"{name} is based abroad", "about": name} for name in ("Initech", "Globex")])
    memory.store("Ines joined Acme as a nurse", subject="Ines", predicate="works_at", object="Acme")
    memory.store("Ines is my sister", about="Ines")
    found = memory.recall("Where is the employer of my sister based?", limit=3)
    (answer,) = [hit for hit in found if "Porto" in hit.content]
    assert "through Ines, then from" in answer.why
    assert answer.why.count("through Acme") == 1


@pytest.mark.parametrize("question", ["What was behind the outage?", "Why the outage?"])
def test_a_relation_leads_to_a_memory_without_any_shared_word(memory, question):
    cause = memory.store("The certificate had expired")
    memory.store("The outage lasted all Friday", relates=[{"relation": "caused_by", "id": cause.id}])
    first, second = memory.recall(question)
    assert (second.id, second.why) == (cause.id, f'reached from "{first.content}" through caused_by')


def test_only_the_hit_that_tells_who_is_meant_leads_to_memories_without_the_rest(memory):
    memory.store("The user's sister Ines lives in a village near Porto", about="Ines")
    memory.store("Ines cannot eat walnuts", about="Ines")
    memory.store_all([{"content": f"Omar read book {number}", "about": "Omar"} for number in range(8)])
    text = memory.context(SISTER).text
    assert "walnuts" in text
    assert "book" not in text
    assert not any("link" in hit.parts for hit in memory.recall("Who is allergic to bees?"))


def test_a_memory_is_found_by_what_it_is_about(memory):
    memory.store("She cannot eat walnuts", about="Ines")
    (hit,) = memory.recall("Ines")
    assert (hit.fit, hit.match, hit.why) == (1.0, 1.0, "is about what the question names")


def test_joined_names_lead_to_each_other_until_they_are_split(memory):
    memory.store("Roberta is allergic to walnuts", about="Roberta", at="2020-01-01")
    memory.store("Bobbie is my sister", about="Bobbie")
    for change, is_found in [(None, False), (memory.join_names, True), (memory.split_name, False)]:
        if change:
            change(*["Bobbie", "Roberta"][: 1 + is_found])
        for question in (SISTER, "What is Bobbie allergic to?"):
            assert ("Roberta is allergic to walnuts" in texts(memory.recall(question, limit=2))) == is_found


@pytest.mark.parametrize("hidden", ["start", "answer"])
@pytest.mark.parametrize("how", ["space", "retract", "hide", "expired", "metadata", "project"])
def test_no_link_shows_or_uses_what_may_not_be_recalled(memory, hidden, how):
    options = {"space": "other", "project": "other", "metadata": {"user": "bo"}}
    own = {"metadata": {"user": "ada"}, "project": "own"}
    for part, text in [("start", "Ines is my sister"), ("answer", "Ines is allergic to walnuts")]:
        other = {how: options[how]} if how in options else {"valid_to": "2020-01-01"} if how == "expired" else {}
        stored = memory.store(text, about="Ines", **own | (other if part == hidden else {}))
        if part == hidden and how in ("retract", "hide"):
            memory.forget(stored.id, how)
    (hit,) = memory.recall(SISTER, **own)
    assert "link" not in hit.parts
    assert ("sister" if hidden == "start" else "walnuts") not in hit.content + hit.why


@pytest.mark.parametrize("how", ["retract", "hide"])
def test_the_speaker_of_a_removed_memory_changes_no_score(memory, how):
    memory.store_all([{"content": "Ines is my sister"}, {"content": "Ines is allergic to walnuts"}])
    before = [hit.parts for hit in memory.recall(SISTER)]
    assert any("link" in parts for parts in before)
    memory.forget(memory.store("Good morning", speaker="Ines").id, how)
    assert [hit.parts for hit in memory.recall(SISTER)] == before


def test_a_link_passes_through_what_an_option_leaves_out(memory):
    memory.store("Ines is my sister", about="Ines", at="2019-01-01")
    memory.store("Ines is allergic to walnuts", about="Ines", at="2020-01-01")
    found = texts(memory.recall(SISTER, since="2019-06-01"))
    assert found[0] == "Ines is allergic to walnuts"
    assert "Ines is my sister" not in found


def test_an_entity_with_many_memories_leads_only_to_those_with_the_rest(memory):
    memory.store("Ines is allergic to walnuts", about="Ines", at="2020-01-01")
    memory.store_all([{"content": f"Ines read book {number}", "about": "Ines"} for number in range(400)])
    memory.store("Ines is my sister", about="Ines")
    found = texts(memory.recall(SISTER))
    assert set(found[:2]) == {"Ines is my sister", "Ines is allergic to walnuts"}
    assert len(found) == 5


@pytest.mark.parametrize("seed", range(3))
def test_cycles_end_and_a_limit_gives_the_first_of_everything(memory, seed):
    chance, names, words = random.Random(seed), "Ana Ben Cy Dee Eli".split(), "lake dog ski vet trip tea".split()
    ids = []
    for number in range(25):
        text = f"{' '.join(chance.sample(words, 2))} with {chance.choice(names)} {number}"
        relates = [{"relation": "references", "id": id} for id in chance.sample(ids, min(2, len(ids)))]
        ids.append(memory.store(text, about=chance.sample(names, 2), relates=relates).id)
    for _ in range(10):
        question = " ".join(chance.sample(words + names, 4))
        everything = memory.recall(question, limit=100)
        assert len({hit.id for hit in everything}) == len(everything)
        assert all(hit.why.count("through") <= 2 and hit.match <= hit.fit <= 1 for hit in everything)
        assert all(hit.score == pytest.approx(sum(hit.parts.values()), abs=0.01) for hit in everything)
        assert [hit.score for hit in memory.recall(question, limit=2)] == [hit.score for hit in everything[:2]]


def test_names_follow_renamed_and_deleted_entities_and_a_transaction():
    with memoradb.open(None) as db:
        db.memory.store("She cannot eat walnuts", about="Ines")
        assert db.memory.recall("Ines")
        db.execute("MATCH (e:Entity) SET e.name = 'Agnes', e.aliases = ['Aggie', 'Ness']")
        assert [len(db.memory.recall(name)) for name in ("Ines", "Agnes", "Ness")] == [0, 1, 1]
        with db.begin() as transaction:
            transaction.execute("CALL memory.store('He likes tea', {about: 'Omar'})")
            assert len(list(transaction.execute("CALL memory.recall('Omar')"))) == 1
            transaction.rollback()
        db.execute("MATCH (e:Entity) DETACH DELETE e")
        assert not db.memory.recall("Agnes Omar")


def test_relations_are_followed_without_any_entity_and_for_two_steps_at_most(monkeypatch):
    monkeypatch.setattr("memoradb.memory.ranking.links.SECOND_STEP", 1.0)  # so that the weight does not end the path
    chain = ["the outage lasted long", "a certificate expired", "renewal failed", "nobody paid"]
    with memoradb.open() as db:
        relates = []
        for text in reversed(chain):
            relates = [{"relation": "caused_by", "id": db.memory.store(text, relates=relates).id}]
        assert texts(db.memory.recall("Why the outage?")) == chain[:3]
