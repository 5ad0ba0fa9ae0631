"""Generate the memory operations page from the operations' declarations.

The examples run in order on one store, and the MemQL statements they execute are recorded in a golden file.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any, NamedTuple, get_args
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
    "add": """\
CALL memory.add([{role: 'user', content: 'I row on Sundays'}, {role: 'assistant', content: 'Where?'}], {space: 'cy'})
YIELD ids, known
RETURN size(ids) AS added, known""",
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
CALL memory.forget(m.id, 'retract', 'She never worked there.')
YIELD status
RETURN status""",
    "undo": """\
CALL memory.undo(5, 'She does work there.')
YIELD undone""",
    "repeats": """\
CALL memory.repeats(5)
YIELD count""",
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
    "facts": """\
CALL memory.facts('office')
YIELD predicate, object, valid_from, valid_to""",
    "merge": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.store('Ada has a desk at the office') YIELD id AS other
CALL memory.merge([m.id, other]) YIELD merged
RETURN size(merged) AS merged""",
    "pin": """\
MATCH (m:Memory {content: 'The office is in Rome'})
CALL memory.pin(m.id) YIELD ids
RETURN size(ids) AS pinned""",
    "lock": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.lock(m.id, {reason: 'Checked with Ada.'}) YIELD ids
RETURN size(ids) AS locked""",
    "revive": """\
MATCH (m:Memory {status: 'archived'})
CALL memory.revive(m.id) YIELD ids
RETURN size(ids) AS revived""",
    "browse": """\
CALL memory.browse({search: 'office'})
YIELD total, counts
RETURN total, counts.state""",
    "inspect": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.inspect(m.id) YIELD about, neighbours
RETURN about, neighbours[0].memory.content AS nearest""",
    "history": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.history(m.id, {limit: 1}) YIELD revisions
RETURN revisions[0].after AS change, revisions[0].reason AS reason""",
    "questions": """\
CALL memory.questions({client: 'Phone'})
YIELD question, total""",
    "askAgain": """\
CALL memory.questions({limit: 1}) YIELD number
CALL memory.askAgain(number) YIELD content
RETURN content""",
    "recordQuestions": """\
CALL memory.recordQuestions(false)
YIELD recording""",
    "activity": """\
CALL memory.activity({kind: 'stored', limit: 2}) YIELD entries
UNWIND entries AS entry
RETURN entry.change.operation, entry.change.total""",
    "timeline": """\
CALL memory.store('The train leaves at 9:10', {session: 'travel'}) YIELD id
CALL memory.timeline({limit: 2}) YIELD conversations
UNWIND conversations AS c
RETURN c.session, c.total""",
    "undoSession": """\
CALL memory.undoSession('travel') YIELD retracted
RETURN size(retracted)""",
    "undoSince": """\
CALL memory.activity({kind: 'stored', limit: 1}) YIELD entries
CALL memory.undoSince(entries[0].change.transaction) YIELD undone
RETURN size(undone)""",
    "undoSpan": """\
CALL memory.questions({client: 'Phone', limit: 1}) YIELD at
CALL memory.undoSpan(at, null, {client: 'Phone'}) YIELD undone
RETURN size(undone)""",
    "split": """\
CALL memory.storeAll([{content: 'Bo likes Polish'}, {content: 'Bo likes polish'}]) YIELD id
WITH DISTINCT id
CALL memory.split(id) YIELD ids
RETURN size(ids) AS separated""",
    "declare": """\
CALL memory.declare('works at')
YIELD names""",
    "approve": """\
CALL memory.store('Bo may row on Monday', {proposed: true}) YIELD id
CALL memory.approve(id, 'Bo rows on Friday') YIELD ids
RETURN size(ids) AS approved""",
    "review": """\
CALL memory.review({limit: 1}) YIELD cases, total
RETURN cases[0].kind AS kind, total""",
    "decide": """\
CALL memory.store('Ada may like jazz', {proposed: true}) YIELD id
CALL memory.decide(id, 'keep') YIELD ids
RETURN size(ids) AS kept""",
    "policy": "CALL memory.policy() YIELD proposed, days RETURN proposed, days",
    "setPolicy": "CALL memory.setPolicy({types: ['emotion']}) YIELD withheld RETURN withheld",
    "retention": "CALL memory.retention() YIELD days RETURN count(days) AS rules",
    "setRetention": "CALL memory.setRetention(90, {types: ['message'], dry_run: true}) YIELD due RETURN due",
    "applyRetention": "CALL memory.applyRetention() YIELD deleted RETURN deleted",
    "keepAll": """\
CALL memory.review() YIELD newest
CALL memory.keepAll(newest) YIELD ids
CALL memory.review() YIELD total
RETURN total""",
    "topics": """\
CALL memory.topics({limit: 1})
YIELD topics, total""",
    "topic": """\
CALL memory.store('I lent the lamp to Ingrid') YIELD id
CALL memory.topic(['Ingrid', 'lamp']) YIELD total
RETURN total""",
    "why": """\
CALL memory.store('The shop closes at six') YIELD id AS shop
CALL memory.store('Leave at five', {type: 'decision', based_on: shop}) YIELD id
CALL memory.why(id) YIELD content, distance
RETURN distance, content""",
    "impact": """\
MATCH (m:Memory {content: 'The shop closes at six'})
CALL memory.impact(m.id) YIELD type, content
RETURN type, content""",
    "stale": """\
MATCH (m:Memory {content: 'The shop closes at six'})
CALL memory.update(m.id, 'The shop closes at seven') YIELD id
CALL memory.stale() YIELD content, because
RETURN content, because[0].problem AS problem""",
    "markChecked": """\
CALL memory.stale() YIELD id
CALL memory.markChecked(id, 'Five is still early enough.') YIELD ids
RETURN size(ids) AS checked""",
    "recipients": """\
MATCH (m:Memory {content: 'Leave at five'})
CALL memory.recipients(m.id) YIELD client, times
RETURN client, times""",
    "expire": """\
MATCH (m:Memory {content: 'Leave at five'})
CALL memory.expire(m.id, '2099-01-01') YIELD ids
RETURN size(ids) AS changed""",
    "hold": """\
MATCH (m:Memory {content: 'Leave at five'})
CALL memory.hold(m.id) YIELD ids
RETURN size(ids) AS held""",
    "lifecycle": """\
MATCH (m:Memory {content: 'Leave at five'})
CALL memory.lifecycle(m.id) YIELD strength, held, expires
RETURN strength, held, expires""",
    "summarise": """\
CALL memory.summarise({topic: 'office'}) YIELD status, sources
RETURN status, size(sources) AS quoted""",
    "briefing": """\
CALL memory.store('Run the tests with make check', {project: 'example.org/ada/ledger'}) YIELD id
CALL memory.briefing({current_project: 'example.org/ada/ledger'}) YIELD ids
RETURN id IN ids AS given""",
    "sources": """\
CALL memory.store('Oak floats.', {session: 'captured:monday'}) YIELD status
CALL memory.sources() YIELD name, memories
RETURN name, memories""",
    "readSource": "CALL memory.readSource('captured:monday') YIELD content, status",
    "learn": "CALL memory.learn({current_project: 'example.org/ada/ledger'}) YIELD prompts, waiting",
    "removeSource": "CALL memory.removeSource('captured:monday') YIELD removed, kept",
    "projects": "CALL memory.projects() YIELD name, memories",
    "renameProject": "CALL memory.renameProject('example.org/ada/ledger', 'ledger') YIELD project, moved",
    "share": """\
CALL memory.store('Standups start at ten.', {space: 'ada'}) YIELD id AS original
CALL memory.share(original, 'team') YIELD status
RETURN status""",
    "erase": "CALL memory.erase(null, {text: 'standups', dry_run: true}) YIELD total",
    "move": """\
MATCH (m:Memory {project: 'ledger'})
CALL memory.move(m.id, {everywhere: true}) YIELD moved
RETURN moved""",
    "get": """\
MATCH (m:Memory {content: 'Ada works at the office'})
CALL memory.get(m.id) YIELD content, about
RETURN content, about""",
    "model": "CALL memory.model('qwen3:8b', {endpoint: 'http://localhost:11434/v1', requests: 0}) YIELD model",
    "distil": "CALL memory.distil() YIELD model",
    "distilling": "CALL memory.distilling() YIELD waiting, today, budget, tokens_in, tokens_out",
    "undoRun": """\
CALL memory.distilling({limit: 1}) YIELD runs
CALL memory.undoRun([run IN runs | run.id]) YIELD retracted
RETURN retracted""",
    "joinNames": "CALL memory.joinNames('Ada', 'Ada Lovelace') YIELD names",
    "splitName": "CALL memory.splitName('Ada Lovelace') YIELD names",
}
"""One example per operation, in declaration order."""


@contextmanager
def written_down() -> Iterator[dict[str, None]]:
    """Record the statements that memory operations run inside the block."""
    texts: dict[str, None] = {}
    rows = Call.rows

    def noted(call: Call, text: str, **parameters: Any) -> Any:
        texts[text] = None
        return rows(call, text, **parameters)

    with patch.object(Call, "rows", noted):
        yield texts


def _type(hint: Any) -> str:
    """Describe a type hint in JSON Schema terms."""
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


COMMON_FROM = 3
"""The number of operations from which an input or output with the same description is described once."""


class Entry(NamedTuple):
    """An input or output of an operation."""

    name: str
    kind: str
    description: str
    note: str = ""
    """That it is required, or its default. Operations that share an entry may differ in this."""

    @staticmethod
    def of(name: str, hint: Any, note: str = "") -> Entry:
        return Entry(name, _type(hint), described(hint)["description"], note)

    def without_note(self) -> Entry:
        return self._replace(note="")

    def label(self) -> str:
        return f"`{self.name}` ({self.note})" if self.note else f"`{self.name}`"


def _selects(operation: Operation[..., Any]) -> bool:
    return SELECTION.keys() <= {parameter.name for parameter in operation.parameters}


def _inputs(operation: Operation[..., Any]) -> Iterator[Entry]:
    """Yield an operation's inputs, without the filters if it has them all."""
    for parameter in operation.parameters:
        if parameter.name in SELECTION and _selects(operation):
            continue
        default = "" if parameter.default is None else f"default `{str(parameter.default).lower()}`"
        yield Entry.of(parameter.name, parameter.type, "required" if parameter.is_required else default)


def _outputs(operation: Operation[..., Any]) -> Iterator[Entry]:
    fields = _fields(operation.result)
    for name in sorted(fields, key=lambda name: name in Written.__struct_fields__):
        yield Entry.of(name, fields[name])


def _common(entries_of: Callable[[Operation[..., Any]], Iterable[Entry]]) -> list[Entry]:
    """Choose the most frequent entry of each name, so that a name alone is unambiguous."""
    counts = Counter(entry.without_note() for operation in OPERATIONS.values() for entry in entries_of(operation))
    common: dict[str, Entry] = {}
    for entry, count in counts.most_common():
        if count >= COMMON_FROM:
            common.setdefault(entry.name, entry)
    return sorted(common.values())


def _table(title: str, entries: Iterable[Entry]) -> list[str]:
    rows = [f"| {entry.label()} | {entry.kind} | {entry.description} |" for entry in entries]
    return [f"| {title} | Type | Description |", "|---|---|---|", *rows, ""]


def _own_and_common(title: str, entries: list[Entry], common: list[Entry]) -> Iterator[str]:
    """Describe the entries that are an operation's own, and name the others."""
    if own := [entry for entry in entries if entry.without_note() not in common]:
        yield from _table(title, own)
    if named := [entry.label() for entry in entries if entry not in own]:
        yield from (f"[Common {title.lower()}s](#common-{title.lower()}s): {', '.join(named)}.", "")


def _section(operation: Operation[..., Any], shown: str, inputs: list[Entry], outputs: list[Entry]) -> Iterator[str]:
    yield from (f"## {operation.method}", "", operation.description, "")
    if positional := [f"`{parameter.name}`" for parameter in operation.parameters if not parameter.is_option]:
        yield from (f"Positional arguments: {', '.join(positional)}.", "")
    yield from _own_and_common("Input", list(_inputs(operation)), inputs)
    if _selects(operation):
        yield from ("It also takes the [filters](#filters).", "")
    yield from _own_and_common("Output", list(_outputs(operation)), outputs)
    yield from ("```memql", EXAMPLES[operation.name], "```", "", "```text", *shown.split("\n"), "```", "")


@cache
def _outcomes() -> dict[str, tuple[str, list[str]]]:
    """Run the examples. Return each one's printed result, and the statements that it ran."""
    outcomes = {}
    with steady_database() as database, written_down() as texts:
        for name in OPERATIONS:
            texts.clear()
            outcomes[name] = result_text(database.execute(EXAMPLES[name])), list(texts)
    return outcomes


def memory_statements() -> str:
    """List each statement once, under the first example that runs it."""
    parts = {
        "# The statements behind the examples of docs/reference/memory-operations.md, each where it first runs.": None
    }
    for name, (_, texts) in _outcomes().items():
        parts |= dict.fromkeys([f"# {name}", *texts])
    return "\n\n".join(parts) + "\n"


def memory_page(note: str) -> str:
    """Generate the page."""
    lines = [
        "# Operations of the memory layer",
        "",
        note,
        "",
        "Each operation is a method, `db.memory.store(...)`; a procedure, `CALL memory.store(...)`; an HTTP route,",
        "`POST /api/v1/memory/store`; a command, `memoradb memory store`; and most are",
        "[tools for assistants](../memory/mcp.md). The inputs are the same everywhere. Over HTTP they are",
        "fields of one JSON object. A procedure takes the method's positional arguments, followed by a map of the",
        "keyword arguments. The method `store_all` is the command `store-all`, and the procedure and route `storeAll`.",
        "",
        "List inputs also accept a single string. A level is a name or a number from 1 to 5. A time can be a string",
        "such as `2026-03-01 10:30`. An operation that fails changes nothing.",
        "",
        "The examples run in order on one small database. No assistant or language model uses it, so the examples",
        "about their activity, such as `learn`, `recipients` and `undo_span`, find nothing.",
        "",
    ]
    inputs = _common(_inputs)
    outputs = _common(_outputs)
    for name, (shown, _) in _outcomes().items():
        lines += _section(OPERATIONS[name], shown, inputs, outputs)
    lines += [
        "## Filters",
        "",
        "Search operations also accept these filters. A memory must match all the filters given.",
        "",
    ]
    lines += _table("Input", (Entry.of(name, hint) for name, hint in SELECTION.items()))
    lines += ["## Common inputs", "", "Each operation names those of these that it takes.", ""]
    lines += _table("Input", inputs)
    lines += ["## Common outputs", "", "Each operation names those of these that it returns.", ""]
    lines += _table("Output", outputs)
    return "\n".join(lines)


assert set(EXAMPLES) == set(OPERATIONS), "each operation has an example"
