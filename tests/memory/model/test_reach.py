"""A memory applies where the manual says: after a move, as a personal detail, and under another home."""

from itertools import count

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.host.folders import path_from_home
from memoradb.core.host.repository import Place
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memql.options import Options

FACT, QUESTION = "I am allergic to peanuts.", "What am I allergic to?"
MODEL = Options(caller=Caller(is_model=True))
NUMBERS = count()
EVERY_PLACE = {"home", "thesis", "figures", "garden", "shop", "blog"}
OUTSIDE_REPOSITORIES = {"home", "thesis", "figures", "garden"}
WITH_SUBFOLDERS = {"thesis": {"thesis", "figures"}}


def places(home):
    thesis = f"{home}/thesis"
    return {
        "home": Place((), home),
        "thesis": Place((thesis,), thesis),
        "figures": Place((f"{thesis}/figures", thesis), f"{thesis}/figures"),
        "garden": Place((f"{home}/garden",), f"{home}/garden"),
        "shop": Place(("example.org/shop", f"{home}/shop"), "main"),
        "blog": Place((f"{home}/blog",), "main"),
    }


class Machine:
    """A store, and the home folder of the person who uses it."""

    def __init__(self, db, monkeypatch):
        self.db = db
        self._monkeypatch = monkeypatch
        self.move_to("/home/ada")

    def move_to(self, home):
        self._monkeypatch.setenv("HOME", home)
        self.places = places(home)

    def by_tool(self, place, content=FACT, options=MODEL, **inputs):
        inputs |= {"project": self.places[place].project}
        statement = "CALL memory.store($content, $inputs) YIELD id RETURN id"
        return self.db.execute(statement, {"content": content, "inputs": inputs}, options=options).value()

    def by_capture(self, place, content=FACT):
        own = self.places[place]
        turn = Turn(str(next(NUMBERS)), folder=own.projects[-1] if own.projects else own.branch)
        if own.is_repository:
            turn.branch = "main"
            turn.remote = "https://example.org/shop.git" if place == "shop" else ""
        turn.add(Message("user", content))
        turn.add(Message("assistant", "Understood."))
        Capture(self.db, f"said-{next(NUMBERS)}", is_here=False).store([turn])
        return self.db.execute("MATCH (m:Memory {content: $text}) RETURN m.id", {"text": content}).value()

    def by_chat(self, place):
        messages = [{"role": "user", "content": FACT}, {"role": "assistant", "content": "Understood."}]
        return self.db.memory.add(messages, project=self.places[place].project).ids[0]

    def told(self, place, prompt=QUESTION, options=None):
        """Return the briefing and the reminder for a later prompt."""
        own = self.places[place]
        setting = {"session": f"s{next(NUMBERS)}", "current_project": list(own.projects), "branch": own.branch}
        texts = []
        for call in ("briefing($setting)", "remind('ok', $setting)", "remind($prompt, $setting)"):
            parameters = {"setting": setting, "prompt": prompt}
            texts.append(self.db.execute(f"CALL memory.{call} YIELD text", parameters, options=options).value())
        return "\n".join(texts)

    def where(self, word="peanuts", options=None):
        return {place for place in self.places if word in self.told(place, options=options)}


@pytest.fixture
def machine(monkeypatch):
    with memoradb.open() as db:
        yield Machine(db, monkeypatch)


@pytest.mark.parametrize("way", ["by_tool", "by_capture", "by_chat"])
@pytest.mark.parametrize("place", ["home", "thesis", "shop", "blog"])
def test_a_move_reaches_its_target_and_an_undo_takes_it_back(machine, way, place):
    id = getattr(machine, way)(place)
    before = machine.where()
    assert place in before

    moved = machine.db.memory.move([id], everywhere=True)
    assert machine.where() == EVERY_PLACE and moved.moved == (before != EVERY_PLACE)
    assert machine.db.memory.move([id], everywhere=True).moved == 0
    to_garden = machine.db.memory.move([id], project="/home/ada/garden")
    assert machine.where() == {"garden"}

    machine.db.memory.undo(to_garden.transaction)
    assert machine.where() == EVERY_PLACE
    if moved.moved:
        machine.db.memory.undo(moved.transaction)
    assert machine.where() == before


@pytest.mark.parametrize("place", ["thesis", "shop", "blog"])
def test_a_personal_detail_also_applies_outside_repositories(machine, place):
    id = machine.by_tool(place, personal=True, pinned=True)
    assert machine.where() == OUTSIDE_REPOSITORIES | {place}
    for name, own in machine.places.items():
        text = machine.db.memory.context("Hello", current_project=list(own.projects), branch=own.branch).text
        assert ("peanuts" in text) == (name in OUTSIDE_REPOSITORIES | {place}), name
    machine.db.memory.move([id], project=machine.places[place].project)
    assert machine.where() == WITH_SUBFOLDERS.get(place, {place})


@pytest.mark.parametrize(
    "inputs", [{"everywhere": False}, {"speaker": "user", "session": "chat"}, {"options": Options()}], ids=str
)
def test_other_personal_memories_keep_their_project(machine, inputs):
    machine.by_tool("shop", personal=True, **inputs)
    assert machine.where() == {"shop"}


def test_a_repetition_does_not_spread_an_earlier_memory(machine):
    machine.by_tool("shop")
    machine.by_tool("shop", personal=True)
    assert machine.where() == {"shop"}


@pytest.mark.parametrize("is_personal", [False, True])
@pytest.mark.parametrize("how", ["supersede", "change", "correct"])
def test_a_correction_applies_where_the_outdated_memory_did(machine, is_personal, how):
    id = machine.by_tool("shop", personal=is_personal)
    before = machine.where()
    new = "I am allergic to cashews."
    if how == "supersede":
        machine.by_tool("garden", new, personal=True, supersedes=id)
    else:
        machine.db.memory.update(id, new, mode="changed" if how == "change" else "correct")
    assert machine.where("cashews") == before


@pytest.mark.parametrize("project", ["example.org/other", None])
@pytest.mark.parametrize("value", ["kept", "['everywhere']", "7"])
def test_a_project_that_memql_sets_overrides_the_reach(machine, project, value):
    id = machine.by_capture("shop") if project else machine.by_tool("shop", personal=True)
    if project:
        machine.db.memory.move([id], everywhere=True)
    change = "" if value == "kept" else f", m.reach = {value}"
    machine.db.execute(f"MATCH (m:Memory {{id: $id}}) SET m.project = $project{change}", {"id": id, "project": project})
    assert machine.where() == (set() if project else EVERY_PLACE)


def test_renaming_a_project_keeps_the_reach_of_its_memories(machine):
    machine.by_tool("shop", personal=True)
    machine.by_tool("thesis", "I am allergic to dust.")
    machine.db.memory.rename_project("example.org/shop", "shop")
    machine.db.memory.rename_project("/home/ada/thesis", "thesis")
    machine.by_tool("thesis", "I am allergic to mould.")
    for home in ("/home/ada", "/Users/ada"):
        machine.move_to(home)
        assert machine.where() == OUTSIDE_REPOSITORIES | {"shop"}
        assert machine.where("dust") == machine.where("mould") == {"thesis", "figures"}


@pytest.mark.parametrize("way", ["by_tool", "by_capture", "by_chat"])
@pytest.mark.parametrize("place", ["thesis", "blog"])
def test_a_folder_is_the_same_project_under_another_home(machine, way, place):
    getattr(machine, way)(place)
    before = machine.where()
    machine.move_to("/Users/ada")
    assert machine.where() == before == WITH_SUBFOLDERS.get(place, {place})
    project = machine.places[place].project
    assert machine.db.memory.recall(QUESTION, project=project)
    recalled = machine.db.execute("CALL memory.recall($text) YIELD project", {"text": QUESTION}, options=MODEL)
    assert set(recalled.column("project")) == {project}


def test_every_filter_by_project_finds_a_folder_under_both_homes(machine):
    old = machine.by_tool("thesis")
    machine.by_tool("garden", "The hedge is cut in March.")
    machine.move_to("/Users/ada")
    memory, project = machine.db.memory, machine.places["thesis"].project
    statement = "CALL memory.recall($text, {project: $project}) YIELD id"
    assert machine.db.execute(statement, {"text": QUESTION, "project": project}, options=MODEL).column("id") == [old]
    new = machine.by_tool("thesis", "The defence is in the small hall.")
    page = memory.browse(project=project)
    assert {one.id for one in page.memories} == {old, new} and page.total == 2
    assert {one.id for one in memory.recent(project=project)} == {old, new}
    assert {one.id for one in memory.erase(project=project, dry_run=True).memories} == {old, new}


def test_later_words_under_another_home_follow_a_memory(machine):
    machine.by_tool("thesis", "The examiner of my thesis is Halloran.", at="2020-01-01")
    machine.move_to("/Users/ada")
    machine.by_capture("thesis", "Halloran retired, Mbeki took over.")
    assert "Mbeki" in machine.told("thesis", "Write to the examiner of my thesis")


def test_a_memory_without_a_reach_stays_under_its_home(machine):
    machine.by_tool("thesis")
    machine.db.execute("MATCH (m:Memory) REMOVE m.reach")
    machine.move_to("/Users/ada")
    machine.by_tool("thesis", "The thesis has five chapters.")
    assert machine.where() == set()


@pytest.mark.parametrize("is_remote", ["writer", "reader"])
def test_a_server_knows_no_home_of_its_clients(machine, is_remote):
    client = Options(caller=Caller(is_local=False))
    machine.by_tool("thesis", options=client if is_remote == "writer" else MODEL)
    machine.move_to("/home/bo")
    assert machine.where(options=client if is_remote == "reader" else None) == set()


@pytest.mark.parametrize("came_by", ["store", "share", "MemQL"])
def test_two_people_with_the_same_folder_share_no_project_through_a_space(machine, came_by):
    id = machine.by_tool("thesis", personal=True, space="team" if came_by == "store" else None)
    if came_by == "share":
        machine.db.memory.share(id, "team")
    elif came_by == "MemQL":
        machine.db.execute("MATCH (m:Memory) SET m.space = 'team'")

    def where():
        briefings = {
            name: machine.db.memory.briefing(space="team", current_project=list(own.projects), branch=own.branch)
            for name, own in machine.places.items()
        }
        return {name for name, briefing in briefings.items() if "peanuts" in briefing.text}

    assert where() == {"thesis", "figures"}
    machine.move_to("/home/bo")
    assert where() == set()


def test_a_folder_that_becomes_a_repository_keeps_its_memories_under_another_home(machine):
    machine.by_tool("garden")
    machine.move_to("/Users/ada")
    machine.places["garden"] = Place(("example.org/garden", "/Users/ada/garden"), "main")
    assert machine.where() == {"garden"}


@pytest.mark.parametrize(
    ("folder", "home", "path"),
    [
        ("/home/ada/work/thesis/", "/home/ada", "work/thesis"),
        ("C:\\Users\\Ada\\work\\thesis", "C:\\Users\\Ada", "work/thesis"),
        ("c:/users/ada/Thesis", "C:\\Users\\Ada", "Thesis"),
        ("/Users/ada/the\u0300se", "/Users/ada", "th\u00e8se"),
        ("/home/ada", "/home/ada", None),
        ("/home/adam/thesis", "/home/ada", None),
        ("/home/Ada/thesis", "/home/ada", None),
        ("D:\\thesis", "C:\\Users\\Ada", None),
        ("/srv/thesis", "/", None),
        ("example.org/shop", "/home/ada", None),
    ],
)
def test_the_path_from_a_home_is_spelled_alike_on_all_systems(folder, home, path):
    assert path_from_home(folder, home) == path
