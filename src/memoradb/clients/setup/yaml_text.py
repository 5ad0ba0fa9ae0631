"""Edit the mappings of a YAML document."""

from __future__ import annotations

import json
import math
import textwrap
from typing import Any

import yaml

from . import Keys, append_lines


def load(text: str) -> Any:
    """Parse a document; an empty one is an empty mapping."""
    try:
        document = yaml.safe_load(text)
    except yaml.MarkedYAMLError as error:
        raise ValueError(f"{error.problem}: line {error.problem_mark.line + 1 if error.problem_mark else 1}") from None
    except yaml.YAMLError as error:
        raise ValueError(str(error)) from None
    return {} if document is None else document


def insert(text: str, keys: Keys, value: Any) -> str:
    """Add a key at the end of the document, or at the start of a nested mapping."""
    label, parent = _pair(text, keys[:-1])
    column = label.start_mark.column + 2 if label else 0
    if isinstance(parent, yaml.MappingNode):
        if parent.flow_style:
            at = text.index("{", parent.start_mark.index) + 1
            new = json.dumps({keys[-1]: value}, ensure_ascii=False)[1:-1]
            return text[:at] + new + (", " if parent.value else "") + text[at:]
        column = parent.value[0][0].start_mark.column
    lines = yaml.safe_dump({keys[-1]: value}, sort_keys=False, allow_unicode=True, width=math.inf)
    at = _line_end(text, label.end_mark.index) if label else len(text)
    return append_lines(text[:at], textwrap.indent(lines, " " * column)) + text[at:]


def delete(text: str, keys: Keys) -> str:
    """Remove a key and its value."""
    label, last = _pair(text, keys)
    start = label.start_mark.index
    if _pair(text, keys[:-1])[1].flow_style:
        return text[:start] + text[last.end_mark.index :].removeprefix(", ").removeprefix(",")
    while isinstance(last, yaml.CollectionNode) and not last.flow_style:  # a block's span includes later comments
        last = last.value[-1][1] if isinstance(last, yaml.MappingNode) else last.value[-1]
    return text[: start - label.start_mark.column] + text[_line_end(text, last.end_mark.index - 1) :]


def _pair(text: str, keys: Keys) -> tuple[Any, Any]:
    """Return the nodes of a key and its value. The root has no key."""
    pair: tuple[Any, Any] = None, yaml.compose(text, yaml.SafeLoader)
    for key in keys:
        pair = {label.value: (label, node) for label, node in pair[1].value}[key]
    return pair


def _line_end(text: str, at: int) -> int:
    return text.find("\n", at) + 1 or len(text)
