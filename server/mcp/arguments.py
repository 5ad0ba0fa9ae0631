"""Read a tool's arguments as models send them: empty strings for those they do not need, and lists as JSON text."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec

_MAY_BE_EMPTY: Final = frozenset(("space",))
"""The empty string is the name of the default space."""
_OPENINGS: Final = {"[": "array", "{": "object"}


def as_meant(schema: Mapping[str, Any], value: Any) -> Any:
    """Return a value in the form that its JSON schema describes. What does not fit is left for the tool to refuse.

    >>> schema = {"type": "object", "properties": {"ids": {"type": "array"}, "since": {"type": "string"}}}
    >>> as_meant(schema, {"ids": '["a"]', "since": ""})
    {'ids': ['a']}
    """
    if isinstance(value, str) and _OPENINGS.get(value.lstrip()[:1], "") == schema.get("type"):
        with suppress(ValueError, RecursionError):  # a name may begin with a bracket
            value = msgspec.json.decode(value)
    if isinstance(value, list) and "properties" in schema.get("items", ()):
        return [as_meant(schema["items"], item) for item in value]
    if not (isinstance(value, Mapping) and "properties" in schema):
        return value
    inputs, meant = schema["properties"], dict[str, Any]()
    optional = inputs.keys() - schema.get("required", ()) - _MAY_BE_EMPTY
    for name, given in value.items():
        if not (name in optional and given == ""):
            meant[name] = as_meant(inputs.get(name, {}), given)
    return meant
