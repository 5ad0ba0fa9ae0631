"""Every control that writes runs its operation once for one gesture, and the page then agrees with the store."""

import re
import shutil
from contextlib import contextmanager, suppress
from urllib.parse import quote

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.exchange.importing import import_source
from memoradb.memory.memory import OPERATIONS
from tests.memory.operations.clients import client
from tests.window.browser import served
from tests.window.controls import WRITING_STATEMENT, Driver, written_by
from ui.build import UI

LASTING = ("undo", "undoSince", "undoSpan", "store", "summarise")
"""The operations after whose undoing the pages have other controls than before."""
SETTINGS = """[...document.querySelectorAll('main :is(input[type=checkbox], select)')]
    .filter(field => !/^Select/.test(field.ariaLabel)).map(field => field.checked ?? field.value)"""


def fill(db, folder):
    """Store something for every control, and return the pages that have the controls."""
    memory, mail = db.memory, client(db, "Mail")
    for text in ("The ferry takes cars", "The ferry has a bar", "The ferry is blue"):
        mail.store(text, session="Boats", about="ferry")
    for time in ("21:40", "20:10"):
        fact = {"subject": "ferry", "predicate": "leaves", "object": time, "valid_from": "2024-01-01"}
        mail.store(f"The last ferry leaves at {time}", functional=True, **fact)
    memory.store("Call me Robin", type="preference", pinned=True)
    memory.store("Likes short mails", type="preference")
    plain, removed, merged, twin, hidden = (
        memory.store(text, project="boats").id
        for text in ("Bo rows", "Ada sails", "Cy swims daily", "Each day Cy swims", "Di is ill")
    )
    memory.merge([merged, twin])
    memory.forget(removed, "archive")
    memory.forget(hidden, "hide")
    memory.set_policy(sources=["external_api"])
    pending = memory.store("Branches may be deleted", source="external_api").id
    basis = memory.store("The harbour is shallow").id
    memory.store("Take the small boat", type="decision", based_on=[basis])
    memory.update(basis, "The harbour is deep")
    (folder / "Orchard.md").write_text("# Orchard\n\nPrune the pears.")
    import_source(db, folder / "Orchard.md")
    source = next(source for source in memory.sources() if "Orchard" in source.name)
    conflict = next(case for case in memory.review().cases if len(case.memories) == 2)
    return [
        "memories?project=boats",
        *(f"memories/{id}" for id in (plain, removed, merged)),
        "memories?q=rows",
        *(f"review/{id}" for id in (pending, hidden, conflict.memories[0].id)),
        "review?policy=1",
        "stale",
        "timeline",
        f"sources/{source.id}",
        "log",
        "log?client=Mail",
        "briefing",
        "concepts/ferry",
        f"console?query={quote(WRITING_STATEMENT)}",
    ]


def double_click(driver, control):
    """The second click comes as late as it can: when the page shows the outcome of the first."""
    element = driver.element(control)
    element.click()
    driver.settle()
    driver.page.mouse.down(click_count=2)
    driver.page.mouse.up(click_count=2)


def choose(driver, control):
    """The browser owns the gestures on a list of options, and reports one choice."""
    driver.use(control)


def hold_key(driver, control):
    key = control.key
    if not key:
        element = driver.element(control)
        element.focus()
        key = "Space" if element.evaluate("control => control.type") == "checkbox" else "Enter"
    for _ in range(3):
        driver.page.keyboard.down(key)
        driver.settle()
    driver.page.keyboard.up(key)


def gestures_of(control):
    if control.name.startswith("list "):
        return [choose]
    return [hold_key] if control.key else [hold_key, double_click]


def use_without_server(driver, control):
    """Use a control while no request gets an answer, and return the writes that it has tried."""
    attempts = []
    driver.page.route("**/api/**", refuse := lambda route: route.abort())
    driver.page.on("request", note := lambda request: written_by(request) and attempts.append(request))
    driver.use(control)
    driver.page.remove_listener("request", note)
    driver.page.unroute("**/api/**", refuse)
    return attempts


def lines(page):
    return {line.strip() for line in re.split(r"[\n\t]", page.get_by_role("main").inner_text())}


@contextmanager
def driving(context, store, copy, *, lets_writes_pass):
    """Drive a page on a fresh copy of a store."""
    shutil.copytree(store, copy)
    with memoradb.open(copy, durability="relaxed") as db, served(db) as link, context.new_page() as page:
        yield Driver(page, link, lets_writes_pass=lets_writes_pass), db
    shutil.rmtree(copy)


def operations_in_sources():
    """Return the writing operations that the sources of the web UI name as an argument or a type."""
    sources = " ".join(path.read_text("utf-8") for path in (UI / "src").rglob("*.*") if path.name != "answers.ts")
    writing = (name for name, operation in OPERATIONS.items() if operation.writes)
    return {name for name in writing if re.search(rf"\b(change|call|apply|mark)\(\s*'{name}'", sources)}


def faults_of(driver, control, operation, gesture):
    """Yield what is wrong after a gesture."""
    page = driver.page
    shown, settings = lines(page), page.evaluate(SETTINGS)
    if (written := list(map(written_by, driver.written))) != [operation]:
        yield f"{gesture.__name__} on {control} ran {written}"
    if operation == "console/run":  # its page shows an answer, and not the store
        return
    driver.open(page.url.partition("#/")[2])
    if (missing := lines(page) - shown) or page.evaluate(SETTINGS) != settings:
        yield f"after {gesture.__name__} on {control}, the page lacks {missing or 'a setting'}"


def undo(db, answer):
    """Take back the transaction that an answer names. Return false if that is impossible."""
    found = re.search(r'"transaction": ?(\d+)', answer)
    with suppress(ArgumentError):  # it has changed no memory
        return found and db.memory.undo(int(found[1]))
    return False


@pytest.mark.timeout(2_400)
def test_each_control_writes_once_for_one_gesture_and_the_page_then_agrees_with_the_store(context, tmp_path):
    store, copy = tmp_path / "store", tmp_path / "copy"
    with memoradb.open(store) as db:
        addresses = fill(db, tmp_path)
    faults = []
    with driving(context, store, copy, lets_writes_pass=False) as (driver, _):
        found = list(driver.writing_controls(addresses))
        for control, _ in found:
            driver.lead_to(control)
            settings = driver.page.evaluate(SETTINGS)
            if len(use_without_server(driver, control)) > 1 or driver.page.evaluate(SETTINGS) != settings:
                faults.append(f"without a server, {control} wrote twice, or shows an unsaved setting")
    only_previewed = {"setRetention"}
    faults += operations_in_sources() - only_previewed - {operation for _, operation in found}

    trials = [(control, operation, gesture) for control, operation in found for gesture in gestures_of(control)]
    while trials:
        with driving(context, store, copy, lets_writes_pass=True) as (driver, db):
            is_restored = True
            while trials and is_restored:
                control, operation, gesture = trials.pop()
                driver.lead_to(control)
                gesture(driver, control)
                driver.settle()
                answers = [request.response().text() for request in driver.written]
                faults += faults_of(driver, control, operation, gesture)
                is_restored = operation not in LASTING and all(undo(db, answer) for answer in reversed(answers))
    assert not faults, "\n".join(faults)
