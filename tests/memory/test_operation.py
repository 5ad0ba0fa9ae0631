"""An operation's procedure, schema and method are derived from its signature."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
import pytest

import memoradb
from memoradb.core.errors import ArgumentError, MemQLError, TypeMismatch
from memoradb.core.temporal.datetimes import DateTime
from memoradb.memory.fields import Choice, Level
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.memory import OPERATIONS, Memory
from memoradb.memory.operation import operation
from memoradb.memql.result import StatementResult, Summary
from memoradb.result import Result
from memoradb.storage.view import Counters


class Colour(Choice):
    NAMES = ("red", "green")


class Weight(Level):
    NAMES = ("light", "medium", "heavy")


class Part(msgspec.Struct):
    name: str


class Thing(msgspec.Struct):
    id: Annotated[str, "Its id."]
    weight: Weight | None = None
    at: DateTime | None = None
    parts: list[Part] = []


@operation(writes=True)
def make(
    call: Any,
    name: Annotated[str, "What it is called."],
    *,
    colour: Annotated[Colour | None, "How it looks."] = None,
    weight: Annotated[Weight | None, "How heavy it is."] = None,
    at: Annotated[DateTime | None, "When it was made."] = None,
    tags: Annotated[list[str] | None, "Words to find it by."] = None,
    count: Annotated[int, "How many."] = 1,
) -> Thing:
    """Make a thing.

    It stays.
    """
    return Thing(name, weight, at, [Part(tag) for tag in tags or []])


@operation(rows="things")
def find(call: Any, names: Annotated[list[str], "What they are called."]) -> list[Thing]:
    """Find things."""
    return [Thing(name) for name in names]


def test_positional_parameters_are_arguments_and_the_others_are_options():
    procedure = MemoryLayer().procedure(make)
    assert procedure.signature == (
        "memory.make(name :: STRING, options :: MAP?) :: (id :: STRING, weight :: INTEGER?, at :: DATETIME?, "
        "parts :: LIST)"
    )
    assert (procedure.mode, procedure.optional, procedure.description) == ("WRITE", 1, "Make a thing.")
    assert MemoryLayer().procedure(find).signature.startswith("memory.find(names :: LIST) ::")


def test_inputs_are_read_as_people_and_models_write_them():
    given = {"name": "cup", "colour": " Red", "weight": "3", "at": "2026-03-01 10:30", "tags": "tea", "count": "2"}
    read = make.checked(given)
    assert (read["colour"], read["weight"], str(read["at"])) == ("red", 3, "2026-03-01T10:30Z")
    assert (read["tags"], read["count"]) == (["tea"], 2)
    assert make.checked({"name": "cup", "weight": "heavy", "colour": None})["weight"] == 3
    assert make.checked({"name": "cup"})["count"] == 1


@pytest.mark.parametrize(
    ("given", "error", "says"),
    [
        ({}, ArgumentError, "`memory.make` needs `name`: What it is called."),
        ({"name": 3}, TypeMismatch, "`name` of `memory.make`: It takes string, not INTEGER."),
        ({"name": "a", "colour": "gren"}, ArgumentError, "It is one of red, green, not 'gren'.\nDid you mean `green`?"),
        ({"name": "a", "weight": 4}, ArgumentError, "a number from 1 to 3 or one of light, medium, heavy, not 4"),
        (
            {"name": "a", "at": "soon"},
            ArgumentError,
            "It is a time such as 2026-03-01T10:30:00Z, yesterday or next Friday, not 'soon'.",
        ),
        ({"name": "a", "tags": [1]}, TypeMismatch, "It takes string, not INTEGER."),
        ({"name": "a", "color": "red"}, ArgumentError, "takes no `color`.\nDid you mean `colour`?"),
    ],
)
def test_a_wrong_input_is_named_with_what_is_allowed(given, error: type[MemQLError], says: str):
    with pytest.raises(error) as caught:
        make.checked(given)
    assert says in str(caught.value)


def test_schemas_are_flat_and_without_null():
    schema = make.input_schema()
    assert schema["required"] == ["name"]
    assert schema["properties"]["colour"] == {
        "type": "string",
        "enum": ["red", "green"],
        "description": "How it looks.",
    }
    assert schema["properties"]["tags"]["items"] == {"type": "string"}
    assert find.output_schema()["properties"]["things"]["items"]["required"] == ["id"]
    assert make.output_schema()["properties"]["parts"]["items"]["properties"] == {"name": {"type": "string"}}


def test_a_method_runs_the_statement_and_types_its_rows():
    seen = []

    columns = {"id": ["1"], "weight": [3], "at": [None], "parts": [[{"name": "lid"}]]}
    answer = Result(StatementResult(tuple(columns), list(columns.values()), 1, Summary("", "r", Counters())))

    class Things(Memory):
        make = make

    things = Things(lambda text, parameters: seen.append((text, parameters)) or answer)
    assert things.make("cup", tags=["tea"]) == Thing("1", Weight(3), None, [Part("lid")])
    assert seen == [(make.statement, {"name": "cup", "options": {"tags": ["tea"]}})]
    assert make.json([{"id": "1", "weight": None, "parts": []}]) == {"id": "1"}
    with pytest.raises(TypeError, match="unexpected keyword argument 'colr'"):
        things.make("cup", colr="red")  # pyright: ignore[reportCallIssue]


def test_an_operation_without_options_rejects_an_unknown_input():
    with pytest.raises(ArgumentError, match="takes no `mod`"):
        Memory.forget.statement_parameters({"ids": "a", "mod": "archive"})


def test_an_unknown_input_is_named_before_a_missing_one():
    with pytest.raises(ArgumentError, match="takes no `query`") as refused:
        OPERATIONS["recall"].statement_parameters({"query": "tea"})
    assert refused.value.hint == "Did you mean `question`?"
    with pytest.raises(ArgumentError, match="takes no `options`"):
        OPERATIONS["recall"].statement_parameters({"question": "tea", "options": {"limit": 1}})
    with memoradb.open() as db, pytest.raises(TypeError, match=r"'limt'\. Did you mean `limit`\?"):
        db.memory.recall("tea", limt=1)


def test_methods_are_in_snake_case():
    for name, declared in OPERATIONS.items():
        assert declared.method.islower()
        assert getattr(Memory, declared.method) is declared
        assert name == declared.method or not hasattr(Memory, name)


def test_a_write_also_runs_on_a_release_whose_procedure_has_fewer_columns():
    with memoradb.open(None) as db:
        inputs, outputs = [("name", "STRING"), ("options", "MAP")], [("id", "STRING")]
        db.register_procedure("earlier.make", inputs, outputs, lambda name, options: [{"id": name}])
        memory = Memory(lambda text, parameters: db.execute(text.replace("memory.", "earlier."), parameters))
        assert memory.run(make, {"name": "cup"}) == Thing("cup")
