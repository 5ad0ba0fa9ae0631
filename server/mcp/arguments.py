"""Read a tool's arguments as models send them: placeholders for those they do not need, and lists as JSON text."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec

from memoradb.core.errors import ArgumentError
from memoradb.core.origin import UNSPECIFIED
from memoradb.core.spaces import DEFAULT_SPACE, SPACE

from .forms import CLEAR, CLEARED, FORMS, unlisted_inputs

_OPENINGS: Final = {"[": "array", "{": "object"}
_EMPTY: Final[Mapping[str, Any]] = {"array": [], "object": {}, "integer": 0, "number": 0, "boolean": False}
"""The empty value of each JSON type. Models send the empty string for all types."""


def as_meant(schema: Mapping[str, Any], value: Any, may_name_default: bool = True) -> Any:
    """Return arguments as the inputs of their operation. What does not fit is left for the tool to refuse.

    ``may_name_default`` tells whether the empty string names a space. Otherwise it is a placeholder there too.

    Raises:
        ArgumentError: the value of a form is not one of its words.

    >>> schema = {"type": "object", "properties": {"ids": {"type": "array"}, "limit": {"type": "integer"}}}
    >>> as_meant(schema, {"ids": '["a"]', "limit": 0})
    {'ids': ['a']}
    """
    if isinstance(value, str) and _OPENINGS.get(value.lstrip()[:1], "") == schema.get("type"):
        with suppress(ValueError, RecursionError):  # a name may begin with a bracket
            value = msgspec.json.decode(value)
    if isinstance(value, list) and "properties" in schema.get("items", ()):
        return [as_meant(schema["items"], item, may_name_default) for item in value]
    if isinstance(value, Mapping) and "properties" in schema:
        return _with_inputs_for_forms(schema, _without_placeholders(schema, value, may_name_default))
    return value


def _without_placeholders(
    schema: Mapping[str, Any], arguments: Mapping[str, Any], may_name_default: bool
) -> dict[str, Any]:
    listed = schema["properties"]
    known = listed | unlisted_inputs(schema)
    optional = known.keys() - schema.get("required", ())
    # If a batch names a space, the placeholder of an item must not move it out of there.
    items_may_name_default = may_name_default and not arguments.get(SPACE)
    meant: dict[str, Any] = {}
    for name, given in arguments.items():
        value = as_meant(known.get(name, {}), given, items_may_name_default)
        is_default_space = name == SPACE and value == DEFAULT_SPACE and may_name_default
        if is_default_space or name not in optional or not _is_placeholder(value, listed.get(name, {})):
            meant[name] = value
    return meant


def _is_placeholder(value: Any, schema: Mapping[str, Any]) -> bool:
    """Return whether a value means "not given". An unlisted input has an empty schema, so it keeps false and []."""
    if value is None or value == "":
        return True
    if "enum" in schema:
        return value == UNSPECIFIED
    return value == _EMPTY.get(schema.get("type", ""))


def _with_inputs_for_forms(schema: Mapping[str, Any], arguments: dict[str, Any]) -> dict[str, Any]:
    listed = schema["properties"]
    inputs = dict(arguments)
    if CLEAR in listed and CLEAR in inputs:
        cleared = inputs.pop(CLEAR)
        for name in cleared if isinstance(cleared, list) else [cleared]:
            inputs.setdefault(_one_of(CLEARED, CLEAR, name), [])
    for name, form in FORMS.items():
        if name in listed and name in inputs:
            value = inputs.pop(name)
            inputs[form.input] = form.words[_one_of(tuple(form.words), name, value)] if form.words else value
    return inputs


def _one_of(words: tuple[str, ...], name: str, value: Any) -> str:
    """Return the word that was given for an argument, in any case, or raise ``ArgumentError``."""
    word = str(value).strip().lower()
    if word not in words:
        raise ArgumentError(f"`{name}` is one of {', '.join(words)}, not {value!r}.")
    return word
