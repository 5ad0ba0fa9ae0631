"""Generate the reference pages from the code: functions, procedures, errors, limits and keywords.

``make generate`` writes them, along with the optimizer and memory pages.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable, Iterator
from pathlib import Path

from memoradb import Database
from memoradb.core import errors, limits
from memoradb.core.error_table import FAULTS
from memoradb.memql.functions import registry
from memoradb.memql.functions.registry import FunctionDefinition
from memoradb.memql.syntax.tokens import RESERVED
from memoradb.server.observing.metrics import kind_of
from memoradb.server.observing.metrics_help import HELP
from memoradb.server.settings import SETTINGS
from tests.docs.doc_blocks import read_page
from tests.docs.doc_commands import commands_page
from tests.docs.doc_function_examples import EXAMPLES
from tests.docs.doc_memory import memory_page, memory_statements
from tests.docs.doc_optimizer import optimizer_page
from tests.docs.doc_python import python_page
from tests.docs.doc_rendering import result_text
from tests.docs.doc_runner import PEOPLE, ROOT, steady_database

NOTE = "<!-- Made from the code's declarations by `make generate`: do not edit. -->"

FAMILIES = {
    "aggregate": (
        "Aggregating functions",
        "These compute one value from a group of rows: see [Aggregates](../../memql/reading.md#aggregates).",
    ),
    "numeric": ("Numbers", "Integers and floats; a result that does not fit 64 bits is an error."),
    "text": ("Strings", "Positions are zero-based character offsets."),
    "lists": ("Lists", "`size`, `reverse` and `isEmpty` also accept strings."),
    "graph": ("Graph elements and maps", "Nodes, relationships, paths, and their properties."),
    "temporal": ("Temporal functions", "See [Temporal values](../../memql/expressions.md#dates-times-and-durations)."),
    "vector": (
        "Vectors and points",
        "See [Vectors](../../memql/search.md#vectors) and [Points](../../memql/expressions.md#points).",
    ),
    "conversion": ("Conversion", "A string that cannot be parsed gives null; an unsupported type is an error."),
    "ai": ("Embedding", "Text to vectors: see [Embed text](../../memql/search.md#embed-text)."),
}


def _prose(docstring: str) -> str:
    """A docstring's text as Markdown."""
    return docstring.strip().replace("``", "`")


def _people() -> Database:
    database = steady_database()
    for block in read_page(PEOPLE).examples:
        if "graph" in block.flags:
            database.execute(block.text)
    return database


# --- functions ---------------------------------------------------------------


def family_of(definition: FunctionDefinition) -> str:
    """Return the name of the page that documents a function."""
    if definition.aggregate:
        return "aggregate"
    if definition.name.startswith("ai."):
        return "ai"
    return definition.evaluate.__module__.rpartition(".")[2].replace("collections", "lists")


def functions(database: Database) -> Iterator[tuple[FunctionDefinition, list[str]]]:
    """Yield each function with its aliases, skipping operators, which have no description."""
    found: dict[object, tuple[FunctionDefinition, list[str]]] = {}
    for definition in database.query_engine.functions:
        if not definition.description or registry.family_of(definition.name):
            continue
        key = definition.name if definition.aggregate else definition.evaluate
        if key in found and definition.name in EXAMPLES:
            other = found[key]
            found[key] = (definition, [*other[1], other[0].name])
        elif key in found:
            found[key][1].append(definition.name)
        else:
            found[key] = (definition, [])
    yield from sorted(found.values(), key=lambda f: f[0].name.lower())


def function_page(family: str, database: Database) -> str:
    """Generate the page for one function family."""
    title, text = FAMILIES[family]
    lines = [f"# {title}", "", NOTE, "", text, ""]
    if family == "aggregate":
        lines += ["Null arguments are ignored.", ""]
    else:
        lines += ["A `?` marks an optional argument. A null argument gives a null result, unless the"]
        lines += ["function says otherwise.", ""]
    for definition, aliases in functions(database):
        if family_of(definition) != family:
            continue
        lines += [f"## {definition.name}", "", f"`{definition.signature}`", "", _prose(definition.description)]
        if aliases:
            lines[-1] += f" Also called {', '.join(f'`{a}`' for a in sorted(aliases))}."
        if not definition.null_propagates and not definition.aggregate:
            lines[-1] += " Accepts null arguments."
        example = EXAMPLES.get(definition.name)
        if example is None:
            raise LookupError(f"{definition.name} has no example in tests/docs/doc_function_examples.py")
        shown = result_text(database.execute(example))
        lines += [
            "",
            *_people_directive(lines),
            "```memql",
            example,
            "```",
            "",
            "```text",
            *shown.split("\n"),
            "```",
            "",
        ]
    return "\n".join(lines)


def _people_directive(lines: list[str]) -> list[str]:
    if any(line.startswith("<!-- database") for line in lines):
        return []
    return [
        "To follow these examples, [load the people graph](../../memql/people.md).",
        "",
        "<!-- database: people -->",
        "",
    ]


# --- procedures --------------------------------------------------------------


def procedures_page(database: Database) -> str:
    """Generate the page of built-in procedures."""
    lines = ["# Procedures", "", NOTE, ""]
    lines += ["[CALL](../memql/reading.md#call-a-procedure) runs a procedure as part of the calling statement."]
    lines += [
        "A `?` marks a nullable type. The [mode](../memql/reading.md#call-a-procedure) says whether a procedure writes",
        "in the caller's transaction. `READ` procedures such as `sync.join` still write files or commit on their own.",
        "",
    ]
    for procedure in database.query_engine.procedures:
        if procedure.name.startswith("memory.") or registry.family_of(procedure.name):  # they have their own pages
            continue
        if procedure.is_internal:
            continue
        lines += [f"## {procedure.name}", "", procedure.description, "", f"Mode: `{procedure.mode}`.", ""]
        for what, fields in (("Input", procedure.inputs), ("Yields", procedure.outputs)):
            if not fields:
                continue
            lines += [f"| {what} | Type |", "|---|---|"]
            for i, field in enumerate(fields):
                left_out = what == "Input" and i >= len(fields) - procedure.optional
                lines.append(f"| `{field.name}` | `{field.type_text}`{', optional' if left_out else ''} |")
            lines.append("")
    return "\n".join(lines)


def names_page(family: str, database: Database) -> str:
    """Generate the list of the names of APOC or GDS."""
    lines = [
        f"# {family.upper()}: all names",
        "",
        NOTE,
        "",
        f"[{family.upper()}](../memql/{family}.md) says how they are used.",
    ]
    engine = database.query_engine
    for title, declared in (("Functions", engine.functions), ("Procedures", engine.procedures)):
        lines += ["", f"## {title}", ""]
        lines += [
            f"- `{d.signature}` {_prose(d.description)}" for d in declared if registry.family_of(d.name) == family
        ]
    return "\n".join([*lines, ""])


# --- errors ------------------------------------------------------------------


def _error_classes(root: type[errors.MemoraDBError]) -> Iterator[tuple[int, type[errors.MemoraDBError]]]:
    def walk(kind: type[errors.MemoraDBError], depth: int) -> Iterator[tuple[int, type[errors.MemoraDBError]]]:
        yield depth, kind
        for below in sorted(kind.__subclasses__(), key=lambda c: inspect.getsourcelines(c)[1]):
            if below.__module__ == errors.__name__ and below.__bases__[0] is kind:
                yield from walk(below, depth + 1)

    yield from walk(root, 0)


def errors_page() -> str:
    """Generate the page of errors."""
    lines = [
        "# Errors and their codes",
        "",
        NOTE,
        "",
        "Every error has a `code` for drivers, a `gqlstatus` and a message. Where possible, it also has a position",
        "(line and column) and a `hint` that suggests a fix. A failed statement has no effect.",
        "",
        "```memql error",
        "MATCH (friend:Person) WHERE freind.age > 30 RETURN friend",
        "```",
        "",
        "```text",
        *_message("MATCH (friend:Person) WHERE freind.age > 30 RETURN friend").split("\n"),
        "```",
        "",
        "Errors form a class hierarchy, shown by indentation. A *retryable* error is transient:",
        "run the transaction again.",
        "",
        "| Class | Code | GQLSTATUS | Meaning |",
        "|---|---|---|---|",
    ]
    for depth, kind in _error_classes(errors.MemoraDBError):
        meaning = _prose(kind.__doc__ or "").split("\n")[0]
        if kind.retryable:
            meaning += " Retryable."
        indent = "&nbsp;&nbsp;" * depth
        code = kind.code.removeprefix("Neo.")
        lines.append(f"| {indent}`{kind.__name__}` | `Neo.{code}` | `{kind.gqlstatus}` | {meaning} |")
    lines += [
        "",
        "Codes have Neo4j's format, whose second part tells a driver whether to retry. Some, such as `OutOfDisk` and",
        "`DatabaseLocked`, are MemoraDB's own. A program ported from Neo4j must also allow for these differences:",
        "",
        "| MemoraDB | Neo4j |",
        "|---|---|",
        f"| `{errors.TransactionError.code}` | `Neo.ClientError.Transaction.Terminated` |",
        f"| `{errors.MemQLError.code}` | `Neo.DatabaseError.Statement.ExecutionFailed` |",
        "| `Neo.ClientError.Schema.ConstraintCreationFailed` | `Neo.DatabaseError.Schema.ConstraintCreationFailed` |",
        f"| `{errors.StorageError.code}` | `Neo.DatabaseError.General.StorageDamageDetected` |",
        "",
        "## Statement error details",
        "",
        "A statement error also has openCypher's `kind`, `phase` and `detail`, which determine its",
        "GQLSTATUS.",
        "",
        "| Kind | Phase | Detail | GQLSTATUS |",
        "|---|---|---|---|",
    ]
    lines += [f"| {f.kind} | {f.phase} | `{f.detail}` | `{f.gqlstatus}` |" for f in FAULTS]
    return "\n".join([*lines, ""])


def _message(query: str) -> str:
    try:
        steady_database().execute(query)
    except errors.MemoraDBError as error:
        return str(error)
    raise AssertionError("the example does not fail")


# --- limits ------------------------------------------------------------------


def documented_constants(module: object) -> Iterator[tuple[str, object, str]]:
    """Yield (name, value, docstring) for a module's constants, in source order."""
    tree = ast.parse(inspect.getsource(module))  # pyright: ignore[reportArgumentType]
    for node, following in zip(tree.body, tree.body[1:], strict=False):
        if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name) and isinstance(following, ast.Expr):
            if isinstance(following.value, ast.Constant) and isinstance(following.value.value, str):
                name = node.target.id
                yield name, getattr(module, name), " ".join(following.value.value.split())


def limits_page() -> str:
    """Generate the page of limits."""
    lines = ["# Limits", "", NOTE, "", "Exceeding a limit raises an error that names it.", ""]
    lines += ["| Limit | Value | Meaning |", "|---|---|---|"]
    for name, value, text in documented_constants(limits):
        shown = f"{value:,}" if isinstance(value, int) else str(value)
        lines.append(f"| `{name}` | {shown} | {_prose(text)} |")
    return "\n".join([*lines, ""])


# --- keywords ----------------------------------------------------------------


def keywords_page() -> str:
    """Generate the page of keywords from ``grammar/keywords.txt``."""
    words: dict[str, list[tuple[str, str]]] = {"reserved": [], "contextual": []}
    for line in (ROOT / "grammar" / "keywords.txt").read_text("utf-8").split("\n"):
        if line and not line.startswith("#"):
            word, kind, reason = line.split(None, 2)
            words[kind].append((word, reason))
    if {word for word, _ in words["reserved"]} != RESERVED:
        raise LookupError("grammar/keywords.txt and the tokenizer disagree about the reserved words")
    lines = [
        "# Keywords",
        "",
        NOTE,
        "",
        "Keywords are case-insensitive.",
        "",
        "## Reserved words",
        "",
        "A reserved word is a name wherever it cannot be read as a keyword: `MATCH (order)-->(end) RETURN end`.",
        "Where it can, as in `RETURN not - 1`, a name needs backticks. So do variables called `true`, `false`, `null`.",
        "",
        "```memql",
        "WITH {match: 1, `order by`: 2} AS x RETURN x.match AS return, x.`order by` AS `a name`",
        "```",
        "",
        "```text",
        "return | a name",
        "-------+-------",
        "1      | 2",
        "```",
        "",
        *_word_table(words["reserved"]),
        "## Contextual keywords",
        "",
        "Outside the listed contexts, these words are ordinary names.",
        "",
        *_word_table(words["contextual"]),
    ]
    return "\n".join(lines)


def _word_table(words: list[tuple[str, str]]) -> list[str]:
    rows = [f"| `{word}` | {reason.replace('|', chr(92) + '|')} |" for word, reason in words]
    return ["| Word | Where |", "|---|---|", *rows, ""]


# --- the server ----------------------------------------------------------------


def _table_page(title: str, lead: str, head: str, rows: list[str]) -> str:
    return "\n".join([f"# {title}", "", NOTE, "", lead, "", head, "|---|---|---|", *rows, ""])


def settings_page() -> str:
    words = {"None": "", "True": "true", "False": "false"}
    rows = [f"| `{s.name}` | {words.get(str(s.default), s.default)} | {s.help} |" for s in SETTINGS.values()]
    lead = "`memoradb serve` takes these from [a flag, the environment or a file](../operating/running.md#settings)."
    return _table_page("Settings", lead, "| Setting | Default | Meaning |", rows)


def metrics_page() -> str:
    rows = [f"| `{name}` | {kind_of(name)} | {HELP[name]} |" for name in sorted(HELP)]
    lead = "A server has [those that apply to it](../operating/monitoring.md#metrics). In the Prometheus format, the "
    lead += "histogram `statement_seconds`\nalso has the time of statements by protocol, from 0.5 ms to 60 s."
    return _table_page("Metrics", lead, "| Name | Kind | Meaning |", rows)


# --- all of them -------------------------------------------------------------


def pages() -> dict[Path, Callable[[], str]]:
    """Map each generated page's path to its generator."""
    folder = ROOT / "docs" / "reference"
    found: dict[Path, Callable[[], str]] = {
        folder / "functions" / f"{family}.md": lambda family=family: function_page(family, _people())
        for family in FAMILIES
    }
    for family in registry.FAMILIES:
        found[folder / f"{family}-names.md"] = lambda family=family: names_page(family, _people())
    return found | {
        folder / "procedures.md": lambda: procedures_page(_people()),
        folder / "errors.md": errors_page,
        folder / "limits.md": limits_page,
        folder / "keywords.md": keywords_page,
        folder / "settings.md": settings_page,
        folder / "metrics.md": metrics_page,
        folder / "commands.md": lambda: commands_page(NOTE),
        folder / "python.md": lambda: python_page(NOTE),
        folder / "optimizer.md": lambda: optimizer_page(NOTE),
        folder / "memory-operations.md": lambda: memory_page(NOTE),
        ROOT / "tests" / "golden" / "memory_statements.memql": memory_statements,
    }
