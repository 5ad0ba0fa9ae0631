"""Steps whose lines another step would often give too. Each has a case in which the text lacks something without it."""

from contextlib import contextmanager

import pytest

import memoradb
from memoradb.exchange.importing import import_source
from memoradb.memory.operations.remind import remind
from memoradb.memory.recipes.briefing import BRIEFING
from memoradb.memory.recipes.context import CONTEXT
from memoradb.memory.recipes.reminder import REMINDER
from tests.assistants.installing import put
from tests.memory.ranking.chats import MONDAY, chat
from tests.memory.threads.conversations import REPORT, ROUNDING, captured

HERE = {"current_project": "/shop", "branch": "rounding"}
ERROR = "KeyError: 'warehouse_code' in allocate_pallets"
ITEMS = [f"Pack the {thing} in the {n}th bag, below what is needed first" for n, thing in enumerate("abcdefghijkl", 4)]


@pytest.fixture
def db():
    with memoradb.open() as opened:
        yield opened


@contextmanager
def without(recipe, name):
    steps = list(recipe)
    recipe[:] = [step for step in steps if step.name != name]
    try:
        yield
    finally:
        recipe[:] = steps


def refund_thread(db, _):
    captured(db, ROUNDING)
    for number in range(8):
        db.memory.store(f"The refund export of shop {number} rounds totals differently from the ledger.")
    return lambda words: db.memory.context(REPORT, words=words).text


def long_answer(db, _):
    captured(db, ROUNDING)
    db.memory.store(f"{REPORT} It began in March, when the finance team moved its books to another provider.")
    db.memory.store("The refund export rounds totals differently.")
    return lambda words: db.memory.context(REPORT, words=words).text


def packing_list(db, folder):
    items = "\n".join(f"- {item}" for item in ["Take the red tent stove to Lofoten", *ITEMS])
    import_source(db, put(folder / "notes/trip.md", f"# Luggage\n\n{items}\n"))
    db.memory.store("Ada has lent us her red tent and a stove, for the whole of June.")
    db.memory.store("The ferry to Lofoten leaves at nine, and the tickets are in the glove box.")
    return lambda words: db.memory.context("red tent stove Lofoten", words=words).text


def guest_list(db, _):
    seats = [
        f"Put {name} on the invitation too, near the window." for name in ("Odile", "Priya", "Yusuf", "Zora", "Anselm")
    ]
    turns = [text for seat in seats for text in (seat, "Whom else?")]
    chat(db.memory, MONDAY, "Draft the invitation for the Harlow regatta dinner.", "Whom shall it name?", *turns)
    for year in range(1950, 1970):
        db.memory.store(f"The Harlow regatta dinner of {year} had an invitation.")
    return lambda words: db.memory.context("invitation for the Harlow regatta dinner", words=words).text


def few_payments(db, _):
    for amount in range(6):
        db.memory.store(f"I spent ${amount}.25 on parking.")
    return lambda words: db.memory.context("parking", words=words).text


def solved_error(db, _):
    captured(db, [f"Have a look:\n{ERROR}", "The import skipped a column. I added it to the mapping."])
    prompt = f"Please redesign the checkout page with a calmer palette, larger buttons and fewer fields.\n{ERROR}"
    return lambda _: db.memory.run(remind, {"prompt": prompt, **HERE}).text


def many_rules(db, _):
    captured(db, ROUNDING, branch="rounding")
    rules = [{"content": f"Always name queue {n} after its consumer.", "type": "preference"} for n in range(150)]
    db.memory.store_all([rule | {"project": "/shop"} for rule in rules], similar=False)
    return lambda size: db.memory.briefing(budget=size, **HERE).text


def many_pins(db, folder):
    pins = [{"content": f"The user keeps key {n} in the top drawer.", "pinned": True} for n in range(40)]
    db.memory.store_all(pins, similar=False)
    return many_rules(db, folder)


def no_rules(db, _):
    captured(db, ROUNDING, branch="rounding")
    return lambda size: db.memory.briefing(budget=size, **HERE).text


@pytest.mark.parametrize(
    ("recipe", "step", "case", "budget", "needed"),
    [
        (CONTEXT, "leading matches", long_answer, 48, "The invoice export"),
        (CONTEXT, "threads", refund_thread, 82, "Changed to half down"),
        (CONTEXT, "short turns", guest_list, 180, "Yusuf"),
        (CONTEXT, "notice", guest_list, 180, "Incomplete"),
        (CONTEXT, "other matches", refund_thread, 400, "shop 2"),
        (CONTEXT, "last matches", few_payments, 48, "$0.25"),
        (CONTEXT, "close matches", packing_list, 75, "The ferry"),
        (CONTEXT, "sections", packing_list, 180, "Pack the b"),
        (CONTEXT, "matches beside sections", packing_list, 195, "The ferry"),
        (CONTEXT, "bare items", packing_list, 15, "[partial]"),
        (REMINDER, "solved errors", solved_error, None, "added it to the mapping"),
        (BRIEFING, "where work stopped", many_rules, 4_000, "half down"),
        (BRIEFING, "pinned", many_pins, 2_000, "key 22"),
        (BRIEFING, "own rules", many_rules, 4_000, "queue 120"),
        (BRIEFING, "further stopped work", no_rules, 1_000, "half down"),
    ],
)
def test_a_step_gives_what_no_other_does(db, tmp_path, recipe, step, case, budget, needed):
    read = case(db, tmp_path)
    assert needed in read(budget)
    with without(recipe, step):
        assert needed not in read(budget)


def test_rules_stand_before_the_stopped_work_although_it_gets_its_room_first(db, tmp_path):
    text = many_rules(db, tmp_path)(4_000)
    assert text.index("Always name") < text.index("half down")
