"""A new user's few memories, and prompts as people type them."""

import re

import pytest
from msgspec.structs import replace

import memoradb
from memoradb.memory.activity.conversations import REPEAT_NS, Conversation
from memoradb.memory.call import Call
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.operations.remind import remind
from memoradb.memory.packing.offer import Offer, Reason
from memoradb.memory.schema import CURRENT
from memoradb.memory.selecting.corpus import Corpus
from memoradb.memory.selecting.workspace import Workspace
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from tests.memory.ranking import chats

FACTS = {
    "Ada likes green tea.": [
        "can you suggest a drink for Ada's birthday?",
        "hey, what should i get ada as a present",
        "Who likes tea?",
        "The train was cancelled, my umbrella broke and the shops shut in an hour. Anyway, what does Ada drink?",
        "```\n" + "x = 1\n" * 200_000 + "```\nWhat does Ada like?",
    ],
    "I am allergic to peanuts.": ["could you give me a recipe with peanut sauce please"],
    "We deploy to staging with make ship, never on Fridays.": ["ok let's deploy this"],
    "The billing service uses Postgres 16.": ["add a migration for the invoices table in billing"],
    "My name is Sam.": ["what's my name?"],
    "My sister Maria lives in Lisbon.": ["I'm flying to Lisbon next week, any tips?"],
    "Use pnpm instead of npm in this project.": ["npm install fails"],
    "The dog is called Bruno and needs a long walk every day.": ["find a hotel that allows dogs"],
    "Commit messages should be short.": ["write a commit message"],
    "Thanks to Bob, the import bug is fixed and looks good.": ["draft an email to Bob"],
    "Die Katze ist bei der Nachbarin und frisst nur Fisch.": ["Was soll ich für die Katze kaufen?"],
    "小明喜欢喝绿茶。": ["小明喜欢喝什么"],
}
UNRELATED = [
    *("", "ok thanks", "yes", "looks good, go ahead", "fix it", "continue", "/clear", "make the button green"),
    *("what is the capital of Peru?", "I'd like a short poem about autumn", "why is this function called twice?"),
    *("How long should I boil an egg?", "rename the variable and use a better name", "what is 16 times 3"),
    *("Wie ist das Wetter und wo ist der Bahnhof?", "今天天气怎么样", "what should I cook today?"),
    "import tea\ndef walk(dog):\n    return dog.name\nbilling = walk(ada)",
    "why does this crash?\n```js\nconst tea = green(dog)\n```",
]


def reminded(database, prompt):
    return database.memory.run(remind, {"prompt": prompt}).text


@pytest.mark.parametrize("count", [1, len(FACTS)])
def test_a_small_store_reminds_of_what_fits_and_of_nothing_else(count):
    facts = list(FACTS)[:count]
    expected = {prompt: [fact] for fact in facts for prompt in FACTS[fact]} | {prompt: [] for prompt in UNRELATED}
    with memoradb.open(None) as database:
        assert not reminded(database, "Who likes tea?")
        database.memory.store_all([{"content": fact} for fact in facts])
        texts = {prompt: reminded(database, prompt) for prompt in expected}
    assert not {p[-70:]: text for p, text in texts.items() if [fact for fact in facts if fact in text] != expected[p]}


def test_a_speaker_is_a_topic():
    with memoradb.open(None) as database:
        database.memory.store("I like green tea.", speaker="Ada")
        assert reminded(database, "What does Ada like?") and reminded(database, "suggest a drink for Ada's birthday")


def test_a_reminder_has_five_lines_within_the_clients_limits():
    with memoradb.open(None) as database:
        database.memory.store_all([{"content": f"Ada {n} tea\n" + "é" * 3_000} for n in range(9)])
        text = reminded(database, "Does Ada like tea?")
    assert text.count("\n- ") == text.count(" partial]") == 5 and len(text.encode()) <= 6_000


def test_a_prompt_is_new_in_another_turn_or_after_a_while():
    add = Conversation().is_new
    assert [add(1, None, 0), add(1, "a", 1), add(1, None, REPEAT_NS)] == [True, False, True]
    assert [add(2, "a", 0), add(2, "b", 0), add(2, "b", 2 * REPEAT_NS)] == [True, True, False]


@pytest.mark.parametrize("later", ["Isla's swimming has moved to Wednesdays at 6pm.", "Isla has quit swimming."])
@pytest.mark.parametrize("others", [0, 3])
def test_a_question_about_a_date_marks_what_has_changed(later, others):
    with memoradb.open(None) as database:
        database.memory.store("Isla has swimming lessons on Tuesdays at 5pm.", at="last month")
        database.memory.store_all([{"content": f"Club {number} meets on Mondays"} for number in range(others)])
        database.memory.store(later, at="last week")
        text = reminded(database, "what's coming up next week?")
    assert re.search("Tuesdays.*perhaps outdated", text)
    assert others or text.index("Tuesdays") < text.index(later)


@pytest.mark.parametrize(("batches", "is_marked"), [([[1, 0]], False), ([[1], [1, 0]], True), ([[0]], True)])
def test_an_earlier_memory_is_marked_unless_its_later_word_is_in_its_list(batches, is_marked):
    with memoradb.open(None) as database:
        database.memory.store_all([{"content": "Ada has a bicycle"}, {"content": "Bo has a canoe"}])
        earlier, later = (database.memory.recall(word)[0] for word in ("bicycle", "canoe"))
        memories = [replace(earlier, followed_by=later.id), later]
        engine, procedure = database.backend.local().query_engine, make_procedure("offer", (), (), list)
        with engine.storage.begin() as transaction, engine.context_of(procedure, Options(), transaction) as context:
            call = Call(context, MemoryLayer())
            offer = Offer(call, Corpus(call, "", CURRENT), Workspace([""], (), None, None), Conversation())
            for batch in batches:
                offer.add_memories(Reason("this", ""), [memories[place] for place in batch], 5, 4_000)
            assert ("perhaps outdated" in offer.hand_over()[0]) == is_marked


SENTENCES = {
    "My sister Marta lives in Porto.": "Plan a weekend in Porto.",
    "I drive a blue Skoda Octavia.": "Which tyres fit an Octavia?",
    "My daughter plays the cello.": "Find a cello teacher nearby.",
    "The garden has clay soil.": "Which shrubs like clay?",
    "My landlord is called Brandt.": "Draft a letter to my landlord.",
    "I use Neovim with a dark theme.": "Set up a debugger in Neovim.",
    "Our dog is afraid of fireworks.": "When do the fireworks start tonight?",
    "I keep my savings at Triodos.": "Split my savings between funds and bonds.",
}


@pytest.mark.parametrize("others", [0, 40, 300])
def test_a_sentence_that_is_given_as_a_remark_is_given_if_it_was_stored(others):
    given = {}
    for is_stored in False, True:
        with chats.opened()[0] as db:
            notes = [{"content": f"Crate c{n} holds w{n % 37} and w{n % 11}x."} for n in range(others)]
            db.memory.store_all(notes, similar=False)
            for text in SENTENCES:
                db.memory.store(text) if is_stored else chats.chat(db.memory, chats.FRIDAY, text, "Got it.")
            given[is_stored] = {text for text, prompt in SENTENCES.items() if text in chats.reminded(db, prompt)}
    assert given[False] and given[False] <= given[True]
