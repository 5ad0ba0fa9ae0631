"""List a tool's optional arguments so that the empty value of each means "not given".

Many models fill in every argument, with ``""``, ``[]``, ``0``, ``false`` or the first value of an enum. So every
optional enum starts with ``UNSPECIFIED``, and an input whose empty value is an order, such as ``pinned: false``, is
listed in another *form*. Tools still accept such an input under its own name. ``arguments`` reads the forms.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from memoradb.core.origin import UNSPECIFIED


class Form(NamedTuple):
    """A listed argument that stands for an input of some operations."""

    input: str
    operations: tuple[str, ...]
    description: str
    words: Mapping[str, bool] = {}
    """The value of a boolean input for each word. Without words, the form has the input's own type."""


_STORING: Final = ("store", "storeAll")

FORMS: Final[Mapping[str, Form]] = {
    "scope": Form(
        "everywhere",
        _STORING,
        "Where it applies. Facts about the user apply everywhere.",
        {"project": False, "everywhere": True},
    ),
    "permission": Form(
        "permits",
        (*_STORING, "update"),
        "Whether a rule lets an assistant push, deploy, delete, send or pay unasked. It then waits for approval.",
        {"none": False, "granted": True},
    ),
    "cardinality": Form(
        "functional",
        _STORING,
        "With `one`, a new value of this predicate ends the subject's old one. Applies to later facts too.",
        {"one": True, "many": False},
    ),
    "outcome": Form("ok", _STORING, "How it ended.", {"succeeded": True, "failed": False}),
    "pin": Form("pinned", ("update",), "A pinned memory is in every context.", {"pin": True, "unpin": False}),
    "privacy": Form(
        "personal",
        ("update",),
        "Health is personal. In a git repository, the briefing has a personal memory only if it is pinned.",
        {"personal": True, "ordinary": False},
    ),
    "new_about": Form("about", ("update",), "The people, places and things it is about; replaces the old list."),
    "new_concepts": Form("concepts", ("update",), "The topics it belongs to; replaces the old list."),
    "threshold": Form("min_fit", ("context", "remind"), "Give no matches below this `fit`. Use 0.01 for nearly all."),
    "only_space": Form("space", ("statistics",), "Only this space."),
}
"""The forms by their listed names, which no operation with a tool may use for an input of its own."""

CLEAR: Final = "clear"
"""The argument of ``update`` that names the lists to empty."""
CLEARED: Final = ("about", "concepts", "cues")


def listed_schema(operation: str, schema: Mapping[str, Any]) -> dict[str, Any]:
    """Return the schema that a tool lists for the inputs of an operation, or for an object among them."""
    names = {form.input: name for name, form in FORMS.items() if operation in form.operations}
    properties: dict[str, Any] = {}
    for name, own in schema["properties"].items():
        if name in names:
            name = names[name]
            own = _schema_of(FORMS[name], own)
        if "properties" in own.get("items", ()):
            own = own | {"items": listed_schema(operation, own["items"])}
        properties[name] = own if name in schema.get("required", ()) else _with_neutral_value(own)
    if operation == "update":
        items = {"type": "string", "enum": list(CLEARED)}
        properties[CLEAR] = {"type": "array", "items": items, "description": "The lists to empty."}
    return {**schema, "properties": properties}


def _schema_of(form: Form, of_input: dict[str, Any]) -> dict[str, Any]:
    kind = {"type": "string", "enum": list(form.words)} if form.words else of_input
    return kind | {"description": form.description}


def _with_neutral_value(schema: dict[str, Any]) -> dict[str, Any]:
    """Allow the value that means "not given", since a model that must follow the schema would give a real one."""
    if "enum" in schema:
        return schema | {"enum": [UNSPECIFIED, *schema["enum"]]}
    if schema.get("minimum", 0) > 0:
        return schema | {"minimum": 0}
    return schema


def unlisted_inputs(schema: Mapping[str, Any]) -> dict[str, Any]:
    """Return the inputs for which a listed schema has a form, each with the schema of that form."""
    return {FORMS[name].input: own for name, own in schema["properties"].items() if name in FORMS}
