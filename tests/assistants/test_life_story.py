"""What a model is told does not depend on how the words arrived, on how it asks, or on whether the store is a copy.

Each test tells one story by one way in and in one place, and judges a whole session for each way out and question. It
then asks in other places, and in copies of the store under other home folders.
"""

import difflib
import json
import re
import shutil
import textwrap
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from tests import campaigns

from .life_story import (
    COPIES,
    PLACES,
    QUESTIONS,
    REPOSITORIES,
    TEAM,
    TEAM_QUESTIONS,
    WAYS_IN,
    WAYS_OUT,
    Captured,
    a_store,
    at_first_prompt,
    faults_in,
    sitting_at,
    team_answers,
    tell_story,
    tell_team_story,
)

ROOT = Path(__file__).parents[2]
STORING = ("memory.store", "store_memory")
STORY_WORDS = (
    "peanuts",
    "shellfish",
    "penicillin",
    "heron",
    "egret",
    "courtyard",
    "forty",
    "sixty",
    "Zephyr",
    "Quokka",
)


class Run(NamedTuple):
    """One telling of the story, with the copies and the other places in which it is asked for too."""

    way_in: str
    place: str
    copies: tuple[str, ...] = tuple(COPIES)
    elsewhere: tuple[str, ...] = tuple(PLACES)

    def __str__(self) -> str:
        return f"{self.way_in}-{self.place}"


QUICK_RUNS = [
    Run("memory.store", "repository without remote", ("restore",), ("folder",)),
    Run("memory.store", "home", ("export",), ()),
    Run("store_memory", "folder", ("sync",), ("home",)),
    Run("store_memory", "repository", ("export",), ("repository without remote",)),
    Run("memory.add", "home", ("sync",), ("repository",)),
    Run("memory.add", "folder", ("restore",), ()),
    Run("within an order", "repository", ("sync",), ("home",)),
    Run("imported", "repository without remote", ("export",), ("repository",)),
    Run("captured from claude-code", "home", ("restore",), ("repository without remote",)),
    Run("captured from claude-code", "folder", ("export",), ("repository",)),
    Run("captured from claude-code", "repository without remote", ("sync",), ()),
    Run("captured from hermes", "repository", ("restore",), ("folder",)),
]
"""Each place with each copy. Of the clients, one has a transcript, and the plugin of the other sends the turn."""
ALL_RUNS = [Run(way_in, place) for way_in, place in product(WAYS_IN, PLACES)]


class Cell(NamedTuple):
    way_in: str
    place: str
    way_out: str


class Documented(NamedTuple):
    """What the sessions of a cell lack, and the sentence of the manual that says why."""

    faults: set[str]
    page: str
    sentence: str


STORED_IN_BRIEFING = Documented(
    {"briefs heron without egret"},
    "docs/reference/guarantees/scope.md",
    "The briefing has no later words: they come with the first prompt that matches the memory.",
)
"""A session on another subject knows only the stored value. One that asks for it must still get the change."""

EXCEPTIONS: dict[Cell, Documented] = {
    Cell(way_in, place, way_out): STORED_IN_BRIEFING
    for way_in, place, way_out in product(STORING, ("folder", *REPOSITORIES), WAYS_OUT)
}


def ask_all(db, home, place):
    """Return the sessions of each way out."""
    with sitting_at(db, home, place) as desk:
        return {way_out: list(play(desk)) for way_out, play in WAYS_OUT.items()}


def wrong_cells(sessions, run):
    """Yield the texts of all cells whose faults are not exactly the documented ones."""
    for way_out, answers in sessions.items():
        exception = EXCEPTIONS.get(Cell(run.way_in, run.place, way_out))
        excused = exception.faults if exception else set()
        found = set()
        for question, given in zip(QUESTIONS, answers, strict=True):
            faults = faults_in(given, question)
            found.update(faults)
            if unexcused := [fault for fault in faults if fault not in excused]:
                yield f"{way_out}, {question!r}: {', '.join(unexcused)}"
                yield textwrap.indent(str(given), "    ")
        if needless := excused - found:
            yield f"{way_out}: no exception is needed for {sorted(needless)}"


def words_kept_from(other, run):
    """Return the words that nothing sends to another place. What is told at home has no project."""
    if run.place != "home":
        return STORY_WORDS
    if other in REPOSITORIES and run.way_in not in STORING:
        return tuple(word for word in STORY_WORDS if word != "sixty")  # the one fact that is always stored
    return ("Zephyr", "Quokka")


def leaks(db, home, run):
    """Yield what the hook sends in other places. A tool's search covers all projects."""
    for other in run.elsewhere:
        if other == run.place:
            continue
        with sitting_at(db, home, other) as desk:
            for question, given in zip(QUESTIONS, at_first_prompt(desk), strict=True):
                if words := [word for word in words_kept_from(other, run) if word in str(given)]:
                    yield f"{home.name}, {other}, {question!r}: has {', '.join(words)}"
                    yield textwrap.indent(str(given), "    ")


def comparable(given, homes):
    """Return the lines of a session, without the ids of sessions and the paths of homes."""
    text = re.sub(r"\d{8}-0000-0000-0000-0{12}", "SESSION", str(given))
    for home in homes:
        text = text.replace(json.dumps(str(home))[1:-1], "~").replace(str(home), "~")
    return text.replace(', "', ',\n"').splitlines()


def differences(original, copied, homes):
    """Yield how the sessions in a copy differ."""
    for way_out in WAYS_OUT:
        for question, *both in zip(QUESTIONS, original[way_out], copied[way_out], strict=True):
            first, second = (comparable(given, homes) for given in both)
            if homes[-1].name == "export":  # it leaves the hidden memories out, so none waits in the copy
                first = [line for line in first if not line.startswith("MemoraDB remembers that hidden memories")]
            if first != second:
                yield f"{homes[-1].name}, {way_out}, {question!r}: differs"
                yield from difflib.unified_diff(first, second, n=0, lineterm="")


def check_story(folder, run):
    home = folder / "ada"
    with a_store(home) as db:
        with sitting_at(db, home, run.place) as desk:
            tell_story(WAYS_IN[run.way_in](desk))
        for copy in run.copies:
            (folder / copy).mkdir()
            COPIES[copy](home, folder / copy)
        original = ask_all(db, home, run.place)
        report = [*wrong_cells(original, run), *leaks(db, home, run)]
    for copy in run.copies:
        with a_store(folder / copy) as db:
            report += differences(original, ask_all(db, folder / copy, run.place), (home, folder / copy))
            report += leaks(db, folder / copy, run)
    if report:
        pytest.fail("\n".join(report), pytrace=False)


@pytest.mark.gate
@pytest.mark.parametrize("run", QUICK_RUNS, ids=str)
def test_every_way_gives_the_same_facts_and_corrections(tmp_path, run):
    check_story(tmp_path.resolve(), run)


@campaigns.SAMPLED
@pytest.mark.parametrize("run", campaigns.sample(ALL_RUNS, every=13), ids=str)
def test_every_client_gives_them_in_every_place_and_copy(tmp_path, run):
    check_story(tmp_path.resolve(), run)


def test_the_quick_runs_have_each_place_with_each_copy():
    assert {(run.place, copy) for run in QUICK_RUNS for copy in run.copies} == set(product(PLACES, COPIES))


def test_each_exception_has_its_sentence_in_the_manual_and_excuses_no_wrong_quote():
    for cell, exception in EXCEPTIONS.items():
        assert cell.way_in in WAYS_IN and cell.place in PLACES and cell.way_out in WAYS_OUT
        page = " ".join((ROOT / exception.page).read_text("utf-8").split())
        assert exception.sentence in page, cell
        assert all(fault.startswith(("lacks", "briefs")) for fault in exception.faults), cell


@pytest.mark.gate
@pytest.mark.skipif(not shutil.which("git"), reason="needs git")
def test_a_second_person_is_never_the_user_and_a_second_machine_always_is(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    for variable in ("GIT_CONFIG_GLOBAL", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(variable, raising=False)
    people = {"bo-laptop": "Bo", "ada-laptop": "Ada", "bo-desktop": "Bo"}
    answers, recalled = {}, {}
    for machine, person in people.items():
        home = tmp_path / machine
        with a_store(home) as db, sitting_at(db, home, "repository", (TEAM,)) as desk:
            (home / ".gitconfig").write_text(f"[user]\nname = {person}\nemail = {person}@example.org\n")
            if person == "Ada":  # before Bo's change, which would otherwise follow it
                Captured(desk).state("The staging server is called heron.")
                db.execute("MATCH (m:Memory) SET m.at = m.at - duration('P2D')")
            if machine == "bo-laptop":
                tell_team_story(desk)
                db.sync.init(tmp_path / "target", spaces=[TEAM], name=machine)
            else:
                db.sync.join(tmp_path / "target", name=machine)
            answers[machine] = team_answers(desk)
            calls = [{"question": question} for question in TEAM_QUESTIONS]
            recalled[machine] = []
            for reply, words in zip(desk.call_each("recall_memories", calls), TEAM_QUESTIONS.values(), strict=True):
                found = [memory for memory in reply["memories"] if words in json.dumps(memory)]
                assert found, (machine, reply)
                recalled[machine] += found

    def lines_with_story(machine):
        for way, text in answers[machine].items():
            for line in text.splitlines():
                if any(words in line for words in TEAM_QUESTIONS.values()):
                    yield way, line.removeprefix("- ").strip()

    of_ada = list(lines_with_story("ada-laptop"))
    for way, line in of_ada:
        assert line.startswith("Bo: ") or (line.startswith("about: ") and "by=Bo" in line), (way, line)
    assert all(any(words in line for _, line in of_ada) for words in TEAM_QUESTIONS.values())
    for way, text in answers["ada-laptop"].items():
        for heading in ("remarks of the user", "later words that", "user wants respected", "store a rule based_on"):
            assert heading not in text, (way, text)
    assert "Bo" not in answers["ada-laptop"]["where work stopped"]
    assert "pnpm" in answers["ada-laptop"]["tool call"] and "heron" in answers["ada-laptop"]["learning"]
    for memory in recalled["ada-laptop"]:
        assert memory["author"] == "Bo" and memory.get("speaker") in (None, "Bo", "Bo's assistant")

    assert not any(re.search(r"\bBo\b|bo-laptop", text) for text in answers["bo-desktop"].values())
    for heading in ("remarks of the user", "user wants respected", "store a rule based_on"):
        for machine in ("bo-laptop", "bo-desktop"):
            assert any(heading in text for text in answers[machine].values()), (machine, heading)
    for memory in recalled["bo-desktop"]:
        assert "author" not in memory and memory.get("speaker") in (None, "user", "assistant")
