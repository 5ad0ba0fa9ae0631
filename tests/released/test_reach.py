"""Where a memory applies does not change when a store is upgraded."""

import inspect
import shutil

import pytest

import memoradb
from memoradb.core.host.repository import place_of
from tests import campaigns
from tests.exchange.claude_records import Transcript
from tests.released.running import RELEASE_0_8, RELEASES, release_process
from tests.repositories import a_repository
from tests.storage.archives import unpack

FOLDERS = {
    "home": "",
    "thesis": "thesis",
    "chapter": "thesis/chapter",
    "letters": "letters",
    "shop": "shop",
    "garden": "garden",
}
"""The places by name, with their paths from a home folder. The last two are repositories, the first with a remote."""
EVERYWHERE = set(FOLDERS)
REPOSITORIES = {"shop", "garden"}
NOTES = "MATCH (m:Memory) WHERE m.content STARTS WITH 'Note mark' AND m.space IS NULL RETURN m.id, m.content"


def move_into(home, monkeypatch):
    """Make a home folder this process's, and return the inputs that the hook gives in each of its places."""
    for path in FOLDERS.values():
        (home / path).mkdir(parents=True, exist_ok=True)
    if not (home / "shop/.git").exists():
        a_repository(home / "shop", "https://example.org/shop.git")
        a_repository(home / "garden")
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("USERPROFILE", str(home))
    places = {name: place_of(str(home / path)) for name, path in FOLDERS.items()}
    return {name: {"current_project": list(place.projects), "branch": place.branch} for name, place in places.items()}


# The release runs the next three functions too, so they import what they need.


def sent_to(db, places, prompt, word):
    """Return the places in which the briefing or the reminder for a prompt has a word."""
    from memoradb.memory.operations.remind import remind

    found = []
    for name, place in places.items():
        texts = db.memory.briefing(**place).text, db.memory.run(remind, {"prompt": prompt, **place}).text
        if any(word in text for text in texts):
            found.append(name)
    return found


def store_as_model(db, text, **inputs):
    from memoradb.core.caller import Caller
    from memoradb.core.origin import MODEL_TOOL, Origin
    from memoradb.memory.memory import Memory
    from memoradb.memql.options import Options

    options = Options(origin=Origin("assistant", MODEL_TOOL), caller=Caller(is_model=True))
    return Memory(lambda query, parameters: db.execute(query, parameters, options=options)).store(text, **inputs).id


def import_session(db, path):
    from memoradb.exchange.importing import import_source

    import_source(db, path)


class Release:
    """Calls those functions in the release, on its store."""

    def __init__(self, evaluate):
        self.evaluate = evaluate
        for function in (sent_to, store_as_model, import_session):
            evaluate(f"exec({inspect.getsource(function)!r}, globals())")

    def call(self, function, *arguments, **inputs):
        return self.evaluate(f"{function.__name__}(db, *{arguments!r}, **{inputs!r})")


def a_session(folder, prompt):
    session = Transcript(folder, f"session-in-{folder.name}")
    session.turn(prompt, f"Understood, in {folder.name}.")  # equal records would be those of a fork
    return str(session.path)


@campaigns.SAMPLED
@pytest.mark.parametrize("release", campaigns.sample(RELEASES[: RELEASES.index(RELEASE_0_8) + 1], every=4, start=3))
def test_in_the_sample_of_each_release_every_memory_applies_where_it_did(release, tmp_path, monkeypatch):
    unpack(f"{release}-closed", tmp_path)
    shutil.copytree(tmp_path / "db", tmp_path / "old")
    places = move_into(tmp_path.resolve() / "ada", monkeypatch)
    with release_process(RELEASE_0_8, tmp_path) as evaluate:
        old = Release(evaluate)
        notes = evaluate(f"list(db.execute({NOTES!r}).rows)")[::3]
        before = {id: old.call(sent_to, places, text, id) for id, text in notes}
    # The samples have no projects, so only chats are kept from any place.
    reaches = [set(found) for found in before.values() if found]
    assert len(reaches) >= 4 and all(reach in (EVERYWHERE, EVERYWHERE - REPOSITORIES) for reach in reaches)
    with memoradb.open(tmp_path / "db", create=False) as db:
        assert list(db.execute("MATCH (m:Memory) RETURN DISTINCT m.project, m.reach").rows) == [(None, None)]
        for home in ("ada", "bo"):
            places = move_into(tmp_path.resolve() / home, monkeypatch)
            assert {id: sent_to(db, places, text, id) for id, text in notes} == before


def test_in_a_store_of_0_8_0_every_memory_applies_where_it_did(tmp_path, monkeypatch):
    home = tmp_path.resolve() / "ada"
    places = move_into(home, monkeypatch)
    project = {name: next(iter(place["current_project"]), None) for name, place in places.items()}
    # A prompt, the word that answers it, and its places under this home and under another.
    cases = [
        ("Which citation style do we use?", "Vancouver", {"thesis", "chapter"}, set()),
        ("Which payment provider do we use?", "Mollie", {"shop"}, {"shop"}),
        ("Which moisture sensor do we use?", "Chirp", {"garden"}, set()),
        ("What am I allergic to?", "peanuts", {"shop"}, {"shop"}),
        ("What is my blood group?", "rhesus", {"letters"}, set()),
        ("Where is my bicycle parked?", "cellar", EVERYWHERE, EVERYWHERE),
        ("What is my dentist called?", "Okafor", {"home"}, {"home"}),
        ("What is the staging server called?", "heron", {"garden"}, set()),
        ("When does the ferry leave?", "nine", EVERYWHERE - REPOSITORIES, EVERYWHERE - REPOSITORIES),
    ]
    with release_process(RELEASE_0_8, tmp_path) as evaluate:
        old = Release(evaluate)
        old.call(store_as_model, "We use the citation style Vancouver", type="decision", project=project["thesis"])
        old.call(store_as_model, "We use the payment provider Mollie", type="decision", project=project["shop"])
        old.call(store_as_model, "We use the moisture sensor Chirp", type="decision", project=project["garden"])
        old.call(store_as_model, "The user is allergic to peanuts", personal=True, project=project["shop"])
        old.call(store_as_model, "The user's blood group is A, rhesus plus", personal=True, project=project["letters"])
        old.call(store_as_model, "The user's bicycle is parked in the cellar")
        old.call(import_session, a_session(home, "My dentist is called Okafor."))
        old.call(import_session, a_session(home / "garden", "The staging server is called heron."))
        evaluate("db.memory.add([{'role': 'user', 'content': 'The ferry leaves at nine.'}], session='chat').ids")
        for prompt, word, expected, _ in cases:
            assert set(old.call(sent_to, places, prompt, word)) == expected, prompt

    with memoradb.open(tmp_path / "old") as db:
        for prompt, word, expected, _ in cases:
            assert set(sent_to(db, places, prompt, word)) == expected, prompt
        places = move_into(home.with_name("bo"), monkeypatch)
        for prompt, word, _, expected in cases:
            assert set(sent_to(db, places, prompt, word)) == expected, prompt
