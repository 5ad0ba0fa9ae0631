"""Check that the window's types follow the operations' output schemas; ``make generate`` regenerates them.

The file is committed, because the window is built at install time, when MemoraDB cannot be imported yet.
"""

import json
import os
from pathlib import Path

from memoradb.memory.memory import OPERATIONS

ANSWERS = Path(__file__).parent.parent / "ui/src/lib/answers.ts"
COMMAND = "make generate"
HEAD = f"""\
// Made from the operations' output schemas by `{COMMAND}`: do not edit.

/** What each memory operation answers. A field is optional if it can be null or empty, since answers omit those. */
// prettier-ignore
export interface Answers """
SCALARS = {"string": "string", "integer": "number", "number": "number", "boolean": "boolean"}


def typescript(schema, indent=""):
    """Return the TypeScript type for a JSON Schema. A kind of schema that is not known here raises ``KeyError``."""
    if schema.keys() <= {"description"}:
        return "unknown"
    if "enum" in schema:
        return " | ".join(map(json.dumps, schema["enum"]))
    if schema["type"] == "array":
        item = typescript(schema["items"], indent)
        return f"({item})[]" if "enum" in schema["items"] else f"{item}[]"
    if schema["type"] != "object":
        return SCALARS[schema["type"]]
    if "properties" not in schema:  # the schemas say nothing about the values of a map
        return "Record<string, any>"
    lines = ["{"]
    for name, field in schema["properties"].items():
        optional = "" if name in schema["required"] else "?"
        lines.append(f"{indent}  {name}{optional}: {typescript(field, indent + '  ')};")
    lines.append(indent + "}")
    return "\n".join(lines)


def test_the_window_has_the_types_that_the_operations_declare():
    schemas = {name: OPERATIONS[name].output_schema() for name in sorted(OPERATIONS)}
    made = HEAD + typescript({"type": "object", "properties": schemas, "required": list(schemas)}) + "\n"
    if os.environ.get("MEMORADB_REWRITE_GOLDEN"):
        ANSWERS.write_text(made, "utf-8")
    assert ANSWERS.read_text("utf-8") == made, f"run {COMMAND}"


def test_a_schema_becomes_a_type():
    fields = {
        "id": {"type": "integer"},
        "kinds": {"type": "array", "items": {"type": "string", "enum": ["a", "b"]}},
        "counts": {"type": "object"},
        "value": {"description": "Anything."},
    }
    row = {"type": "object", "properties": fields, "required": ["id"]}
    assert typescript({"type": "array", "items": row}).splitlines() == [
        "{",
        "  id: number;",
        '  kinds?: ("a" | "b")[];',
        "  counts?: Record<string, any>;",
        "  value?: unknown;",
        "}[]",
    ]
