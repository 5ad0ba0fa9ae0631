"""The page of the memory layer's operations, made from their declarations.

The examples are run one after the other on one store; what each of them runs in MemQL is written down as it does.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, get_args
from unittest.mock import patch

from memoradb.memory.call import Call
from memoradb.memory.fields import described, json_schema, plain, record_of
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation import Operation, Written
from memoradb.memory.selection import Selection
from tests.docs.doc_rendering import result_text
from tests.docs.doc_runner import steady_database

EXAMPLES = {
    "store": """\
CALL memory.store('Ada drinks green tea in the morning', {speaker: 'Ada', about: 'tea', type: 'preference'})
YIELD status, similar""",
    "storeAll": """\
CALL memory.storeAll([
  {content: 'The office is in Rome', subject: 'office', predicate: 'is in', object: 'Rome', functional: true},
  {content: 'Ada works at the office', about: ['Ada', 'office']}
])
YIELD status""",
    "recall": """\
CALL memory.recall('What does Ada drink?', {limit: 1})
YIELD content, score, fit, why""",
    "similar": """\
CALL memory.similar('Ada drinks black tea')
YIELD content, score, why""",
    "context": """\
CALL memory.context('Make breakfast for Ada', {words: 50})
YIELD text""",
    "update": """\
MATCH (m:Memory) WHERE m.content STARTS WITH 'Ada drinks'
CALL memory.update(m.id, 'Ada drinks white tea now', {mode: 'changed', reason: 'She said so.'})
YIELD status, version, ended
RETURN status, version, size(ended) AS ended""",
    "forget": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.forget(m.id, 'retract', 'She left.')
YIELD status
RETURN status""",
    "undo": """\
CALL memory.undo(4, 'She did not leave.')
YIELD undone""",
    "recent": """\
CALL memory.recent({limit: 2, types: ['fact', 'preference']})
YIELD type, content, about""",
    "concepts": """\
CALL memory.concepts('office')
YIELD content""",
    "explore": """\
CALL memory.explore('office')
YIELD source, relation, target
RETURN source.text, relation, target.text""",
    "statistics": """\
CALL memory.statistics()
YIELD memories, types, statuses""",
}
"""In the order of the operations."""


@contextmanager
def written_down() -> Iterator[dict[str, None]]:
    """The statements that operations run meanwhile."""
    texts: dict[str, None] = {}
    rows = Call.rows

    def noted(call: Call, text: str, **parameters: Any) -> Any:
        texts[text] = None
        return rows(call, text, **parameters)

    with patch.object(Call, "rows", noted):
        yield texts


def _type(hint: Any) -> str:
    """A type as JSON names it."""
    kind, _ = plain(hint)
    schema = json_schema(kind, of_input=True)
    if "enum" in schema:
        return ", ".join(f"`{name}`" for name in schema["enum"])
    if schema.get("type") == "array":
        return f"list of {_type(get_args(kind)[0])}"
    return schema.get("type", "any")


def _fields(kind: Any) -> dict[str, Any]:
    record = record_of(kind)
    assert record is not None
    return record.fields


SELECTION = _fields(Selection)


def _row(name: str, hint: Any, note: str = "") -> str:
    return f"| `{name}` | {_type(hint)} | {described(hint)['description']}{note} |"


def _section(operation: Operation[..., Any], shown: str, texts: dict[str, None]) -> Iterator[str]:
    yield from (f"## {operation.name}", "", operation.description, "")
    yield from ("| Input | Type | |", "|---|---|---|")
    selects = SELECTION.keys() <= {parameter.name for parameter in operation.parameters}
    for parameter in operation.parameters:
        if selects and parameter.name in SELECTION:
            continue
        default = "" if parameter.default is None else f" By default `{str(parameter.default).lower()}`."
        yield _row(parameter.name, parameter.type, " *Needed.*" if parameter.is_required else default)
    if selects:
        yield "| ... | | [which memories](#which-memories) |"
    yield from ("", "| Answer | Type | |", "|---|---|---|")
    fields = _fields(operation.result)
    own = [name for name in fields if name not in Written.__struct_fields__]
    yield from (_row(name, fields[name]) for name in (*own, *(fields.keys() - own)))
    yield from ("", "```memql", EXAMPLES[operation.name], "```", "", "```text", *shown.split("\n"), "```", "")
    if texts:
        yield from ("It runs:", "", "```text", *"\n\n".join(texts).split("\n"), "```", "")


def memory_page(note: str) -> str:
    """The page of all operations."""
    lines = [
        "# Operations of the memory layer",
        "",
        note,
        "",
        "Each one is a method, `db.memory.store(...)`; a procedure, `CALL memory.store(...)`; an address,",
        "`POST /api/v1/memory/store`; a command, `memoradb memory store`; and most are",
        "[tools for assistants](../operations/mcp.md). The inputs are the same everywhere. Over HTTP all of them are",
        "members of one JSON object; a procedure takes those that a method takes by position, and then a map of the",
        "others.",
        "",
        "One text may stand for a list of one, a level is a number from 1 to 5 or a name, and a time may be a text",
        "such as `2026-03-01 10:30`. An operation that fails changes nothing.",
        "",
    ]
    with steady_database() as database, written_down() as texts:
        for name, operation in OPERATIONS.items():
            texts.clear()
            lines += _section(operation, result_text(database.execute(EXAMPLES[name])), texts)
    lines += [
        "## Which memories",
        "",
        "Operations that find memories take these, too; all that are given must hold.",
        "",
    ]
    lines += ["| Input | Type | |", "|---|---|---|", *(_row(name, hint) for name, hint in SELECTION.items()), ""]
    return "\n".join(lines)


assert set(EXAMPLES) == set(OPERATIONS), "each operation has an example"
