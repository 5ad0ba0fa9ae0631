"""A filter selects the same memories in every operation that takes it. The tests find filters and operations."""

from functools import partial
from typing import Any, get_args, get_type_hints

import numpy as np
import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.memory import selection
from memoradb.memory.call import Call
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.memory import OPERATIONS, Memory
from memoradb.memory.schema import CURRENT
from memoradb.memory.selecting.corpus import Corpus
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure

pytestmark = pytest.mark.gate

SPACES = ["", "ada"]
MEMORIES: dict[str, dict[str, Any]] = {
    "sharp": {"speaker": "Weiß", "session": "monday", "at": "2020-01-01", "importance": 1, "type": "decision"},
    "capitals": {"speaker": "WEISS", "at": "2021-01-01T00:00+02:00", "confidence": 5, "project": "shop"},
    "accent": {"speaker": "Zoë", "session": "Monday", "importance": 5, "type": "skill", "metadata": {"team": "a"}},
    "plain": {"speaker": "Zoe", "confidence": 1, "source": "external_tool", "metadata": {"team": "b", "ticket": 4}},
    "greek": {"speaker": "Οδυσσεύς", "role": "assistant", "project": "Shop", "about": "Ithaca", "source": "computed"},
    "elsewhere": {"speaker": "weiß", "role": "user", "space": "ada", "session": "monday in ada", "project": "shop"},
    "bare": {},
    "foreign": {},
    "unmarked": {},
    "expired": {"valid_from": "2019-01-01", "valid_to": "2020-01-01"},
    "archived": {"speaker": "Weiß"},
}
EDITS = (
    "MATCH (m:Memory {content: 'Zebra bare'}) REMOVE m.at, m.importance, m.confidence, m.source, m.trust",
    "MATCH (m:Memory {content: 'Zebra foreign'}) SET m.importance = 0, m.confidence = 9",
    "MATCH (m:Memory {content: 'Zebra unmarked'}) REMOVE m.status",
    "MATCH (m:Memory {content: 'Zebra elsewhere'}) SET m.importance = 4.0, m.confidence = 1.5",
    "MATCH (m:Memory {content: 'Zebra archived'}) SET m.status = 'archived'",
    "MATCH (m:Memory {content: 'Zebra greek'}) SET m.client = 'editor'",
)
NOT_CURRENT = {"expired", "archived"}
ALL = set(MEMORIES) - NOT_CURRENT

EXPECTED: dict[str, list[tuple[Any, set[str]]]] = {
    "speaker": [
        ("WEISS", {"sharp", "capitals", "elsewhere"}),
        ("weiß", {"sharp", "capitals", "elsewhere"}),
        ("ZOË", {"accent"}),
        ("zoe", {"plain"}),
        ("ΟΔΥΣΣΕΎΣ", {"greek"}),
    ],
    "session": [("monday", {"sharp", "elsewhere"}), ("Monday", {"accent"}), ("monday in ada", {"elsewhere"})],
    "since": [("2020-12-31T22:00Z", ALL - {"sharp", "bare"})],
    "until": [("2020-12-31T22:00Z", {"sharp"}), ("2999-01-01", ALL - {"bare"})],
    "types": [(["Decision", "skill"], {"sharp", "accent"}), ([], ALL)],
    "type": [("Skill", {"accent"})],
    "space": [("ada", {"elsewhere"}), ("", ALL - {"elsewhere"})],
    "spaces": [(["ada"], {"elsewhere"}), ([], set())],
    "project": [("shop", {"capitals", "elsewhere"}), ("", ALL - {"capitals", "elsewhere", "greek"})],
    "importance": [(1, ALL), (3, ALL - {"sharp"}), (4, {"accent", "elsewhere"})],
    "confidence": [(2, ALL - {"plain"}), (5, {"capitals"})],
    "statuses": [(["active"], ALL), (["ended", "archived"], NOT_CURRENT), ([], ALL)],
    "metadata": [
        ({"team": ["a", "b"]}, {"accent", "plain"}),
        ({"team": ["a", "b"], "ticket": 4}, {"plain"}),
        ({}, ALL),
    ],
    "about": [("ithaca", {"greek"})],
}
"""For a filter, some values and what each selects. Any other filter must compare the property of its name."""


def declared_filters(operation) -> type | None:
    """Return the class of ``selection`` that an operation takes as its further options."""
    for hint in get_type_hints(operation.function).values():
        for argument in get_args(hint):
            if getattr(argument, "__module__", None) == selection.__name__:
                return argument
    return None


DECLARED = {operation.method: kind for operation in OPERATIONS.values() if (kind := declared_filters(operation))}
CASES = [(operation, name) for operation, kind in DECLARED.items() for name in get_type_hints(kind)]


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as db:
        for name, options in MEMORIES.items():
            db.memory.store(f"Zebra {name}", concepts="animals", **options)
        for edit in EDITS:
            db.execute(edit)
        yield db


def cases_of(db, name: str) -> list[tuple[Any, set[str]]]:
    if name in EXPECTED:
        return EXPECTED[name]
    selected: dict[Any, set[str]] = {}
    for content, value in db.execute(f"MATCH (m:Memory) RETURN m.content, m.{name}").rows:
        value = 3 if name == "trust" and value is None else value
        if value is not None:
            selected.setdefault(value, set()).add(content.removeprefix("Zebra "))
    assert selected, f"give some of MEMORIES a `{name}`, or add its cases to EXPECTED"
    return [(value, names - NOT_CURRENT) for value, names in selected.items()]


def read(db, operation: str, filters: dict[str, Any]) -> set[str]:
    """Return the names of the memories that an operation gives."""
    memory = db.memory
    if DECLARED[operation] is selection.Selection and filters.keys().isdisjoint(("space", "spaces")):
        filters = {"spaces": SPACES, **filters}
    match operation:
        case "recall":
            found = memory.recall("zebra", limit=50, **filters)
            assert {one.id for one in memory.recall(limit=50, **filters)} == {one.id for one in found}
        case "context":
            found = map(memory.get, memory.context("zebra", min_fit=0, **filters).ids)
        case "recent":
            found = memory.recent(limit=50, **filters)
        case "concepts":
            found = memory.concepts("animals", limit=50, **filters)
        case "browse":
            page = memory.browse(**filters)
            found = page.memories
            assert db.execute(page.memql).column("id") == [one.id for one in found]
            assert page.total == len(found)
        case _:
            raise AssertionError(f"say here how to call `{operation}`")
    return {one.content.removeprefix("Zebra ") for one in found}


def test_the_operations_with_filters_are_found():
    assert DECLARED.keys() >= {"recall", "context", "recent", "concepts", "browse", "statistics"}


@pytest.mark.parametrize(("operation", "name"), CASES)
def test_a_filter_selects_the_same_in_every_operation(db, operation, name):
    cases = cases_of(db, name)
    assert any(expected != ALL for _, expected in cases), "an operation that ignores the filter must fail"
    for value, expected in cases:
        if operation == "statistics":
            # It also counts the memories that are no longer current.
            everything = db.memory.browse(state="all", **{name: value}).total
            assert db.memory.statistics(**{name: value}).total.learned == everything, value
        else:
            assert read(db, operation, {name: value}) == expected, value


@pytest.mark.parametrize("declared", sorted(set(DECLARED.values()), key=lambda kind: kind.__name__))
def test_the_mask_of_each_condition_agrees_with_its_predicate(db, declared):
    engine = db.backend.query_engine
    procedure = make_procedure("masks", (), (), list)
    operation = OPERATIONS[next(name for name, kind in DECLARED.items() if kind is declared)]
    required = {parameter.name: "zebra" for parameter in operation.parameters if parameter.is_required}
    cases = [{name: value} for name in selection.meanings_in(declared) for value, _ in cases_of(db, name)]
    with engine.storage.begin() as transaction, engine.context_of(procedure, Options(), transaction) as context:
        call = Call(context, MemoryLayer(engine=engine))
        corpus = Corpus(call, SPACES, (*CURRENT, "archived"))
        rows = np.arange(corpus.version.count)
        ids = np.array(corpus.property(rows, "id").values())
        for filters in cases:
            for condition in selection.read_conditions(call, declared, operation.checked(required | filters)):
                text, parameters = condition.predicate(call)
                by_statement = {id for (id,) in call.rows(f"MATCH (m:Memory) WHERE {text} RETURN m.id", **parameters)}
                assert set(ids[condition.mask(corpus)(rows)]) == by_statement, filters


def test_only_browse_takes_an_empty_speaker_for_none(db):
    assert read(db, "browse", {"speaker": ""}) == {"bare", "foreign", "unmarked"}
    assert [read(db, operation, {"speaker": ""}) for operation in ("recall", "context", "recent")] == [set()] * 3


def test_browse_counts_the_spellings_of_a_speaker_together(db):
    counts = db.memory.browse().counts["speaker"]
    assert [count for name, count in counts.items() if name.casefold() == "weiss"] == [3]


def test_a_model_may_give_a_short_name_of_a_project_to_each_part_of_context():
    with memoradb.open(None) as db:
        pinned = db.memory.store("Deploy on Mondays", project="example.org/ada/shop").id
        db.memory.pin(pinned)
        model = Memory(partial(db.execute, options=Options(caller=Caller(is_model=True))))
        assert model.context("zebra", project="shop").ids == [pinned]
