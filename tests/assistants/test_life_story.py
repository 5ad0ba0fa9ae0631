"""What a model is told does not depend on how the words arrived, or on how it asks.

Each test tells one story by one way in, and judges a whole session for each way out and question.
"""

import textwrap
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from tests import campaigns

from .life_story import (
    CAPTURES,
    PLACES,
    QUESTIONS,
    WAYS_IN,
    WAYS_OUT,
    a_store,
    faults_in,
    sitting_at,
    tell_story,
)

ROOT = Path(__file__).parents[2]
QUICK_CAPTURES = ("captured from claude-code", "captured from hermes")
"""A client with a transcript, and one whose plugin sends the turn."""
QUICK_WAYS = [way for way in WAYS_IN if way in QUICK_CAPTURES or way not in CAPTURES]
OTHER_WAYS = [way for way in WAYS_IN if way not in QUICK_WAYS]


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
    "docs/memory/hooks.md",
    "The briefing has no later words: they come with the first prompt that matches the memory.",
)
"""A session on another subject knows only the stored value. One that asks for it must still get the change."""

EXCEPTIONS: dict[Cell, Documented] = {
    Cell(way_in, "repository", way_out): STORED_IN_BRIEFING
    for way_in, way_out in product(("memory.store", "store_memory"), WAYS_OUT)
}


def check_cells(desk, way_in, place):
    """Fail with the texts of all cells whose faults are not exactly the documented ones."""
    report = []
    for way_out, play in WAYS_OUT.items():
        exception = EXCEPTIONS.get(Cell(way_in, place, way_out))
        excused = exception.faults if exception else set()
        found = set()
        for question, given in zip(QUESTIONS, play(desk), strict=True):
            faults = faults_in(given, question)
            found.update(faults)
            if unexcused := [fault for fault in faults if fault not in excused]:
                report.append(f"{way_out}, {question!r}: {', '.join(unexcused)}")
                report.append(textwrap.indent(str(given), "    "))
        if needless := excused - found:
            report.append(f"{way_out}: no exception is needed for {sorted(needless)}")
    if report:
        pytest.fail("\n".join(report), pytrace=False)


def check_story(home, way_in, place):
    with a_store(home) as db, sitting_at(db, home, place) as desk:
        tell_story(WAYS_IN[way_in](desk))
        check_cells(desk, way_in, place)


@pytest.mark.gate
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("way_in", QUICK_WAYS)
def test_every_way_gives_the_same_facts_and_corrections(tmp_path, way_in, place):
    check_story(tmp_path.resolve() / "ada", way_in, place)


@campaigns.SAMPLED
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("way_in", campaigns.sample(OTHER_WAYS, every=6))
def test_every_other_client_gives_them_too(tmp_path, way_in, place):
    check_story(tmp_path.resolve() / "ada", way_in, place)


def test_each_exception_has_its_sentence_in_the_manual_and_excuses_no_wrong_quote():
    for cell, exception in EXCEPTIONS.items():
        assert cell.way_in in WAYS_IN and cell.place in PLACES and cell.way_out in WAYS_OUT
        page = " ".join((ROOT / exception.page).read_text("utf-8").split())
        assert exception.sentence in page, cell
        assert all(fault.startswith(("lacks", "briefs")) for fault in exception.faults), cell
