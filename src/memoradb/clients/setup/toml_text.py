"""Edit the tables of a TOML document. Inline tables are not edited."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Iterator
from typing import Any

from . import Keys, append_lines

load = tomllib.loads


def insert(text: str, keys: Keys, value: Any) -> str:
    """Add a table at the end, or a value below its table's header. The keys must need no quotes."""
    if isinstance(value, dict):
        if not any(isinstance(item, dict) for item in value.values()):
            text = append_lines(text, ("\n" if text else "") + f"[{'.'.join(keys)}]\n")
        for key, item in reversed(value.items()):
            text = insert(text, (*keys, key), item)
        return text
    line = f"{keys[-1]} = {json.dumps(value, ensure_ascii=False)}\n"
    return "".join(append_lines(source, line) if at == keys[:-1] else source for at, source in _statements(text))


def delete(text: str, keys: Keys) -> str:
    """Remove a value, or a table with its subtables and the empty line above each. Comment lines stay."""
    kept: list[str] = []
    for at, source in _statements(text):
        if at[: len(keys)] != keys:
            kept.append(source)
        elif source.startswith("[") and kept and kept[-1].isspace():
            kept.pop()
    return "".join(kept)


def _statements(text: str) -> Iterator[tuple[Keys, str]]:
    """Split a valid document into headers, assignments and other lines, each with the keys that it defines."""
    table, source = (), ""
    for line in re.findall(r".*\n|.+", text):
        source += line
        try:
            value: Any = load(source)
        except tomllib.TOMLDecodeError:
            continue  # the value has more lines
        keys: Keys = ()
        while isinstance(value, dict) and len(value) == 1:
            [(key, value)] = value.items()
            keys += (key,)
        if source.lstrip().startswith("["):
            table = keys
        elif keys:
            keys = table + keys
        yield keys, source
        source = ""
