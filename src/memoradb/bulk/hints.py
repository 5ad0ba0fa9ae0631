"""Notes and errors name the options of ``memoradb import``: quoted for a shell, or as arguments for Python."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

_RENAMED: Final = {"from": "source", "to": "target", "foreign-key": "foreign_keys", "vector": "vectors"}
_SWITCHES: Final = "guess-types|guess-links|index|dry-run|trim|multiline-fields|resume"
_QUOTED: Final = r""""[^"]*"|'[^']*'(?:"'"'[^']*')*"""
_OPTION: Final = re.compile(
    rf"(?<![\w'`-])--(?:(no-)?({_SWITCHES})|(nodes|relationships|match|key|from|to|foreign-key|label|delimiter|encoding"
    r"|skip-lines|null|id-property|id-type|dates|vector|bad-tolerance|quote|array-delimiter)"
    rf"""(?: ({_QUOTED}|\d+|[A-Z]{{4,}}(?![=\w])|\w+-first|string|integer|[^\s=]+=\w+(?:\.[A-Z]+)?))?)(?![\w-])"""
)


def quoted(text: str) -> str:
    """Quote a word for a shell. Double quotes come first, since Windows knows no others."""
    return shlex.quote(text) if re.search(r'["$`!]|\\(?:\\|$)', text) else f'"{text}"'


def shell_word(text: str) -> str:
    """Quote a word for a shell if it needs that."""
    return text if re.fullmatch(r"[\w./:-]+", text) else quoted(text)


def option(name: str, value: str) -> str:
    """Write an option so that it can be pasted.

    >>> print(option("key", "Bo's id"), option("key", "US$"))
    --key "Bo's id" --key 'US$'
    """
    return f"--{name} {quoted(value)}"


def counted_rows(count: int) -> str:
    """Put a number of rows into words."""
    return "1 row" if count == 1 else f"{count:,} rows"


def no_effect(given: str, reason: str) -> str:
    """Return the note for an option that the import cannot obey."""
    return f"{given} has no effect: {reason}"


def did_you_mean(word: object, known: Iterable[str], noun: str) -> str:
    """Return a hint with the known name that is most like a word, or else with all of them."""
    known = list(dict.fromkeys(known))
    by_lower_case = {name.lower(): name for name in known}
    for alike in get_close_matches(str(word).lower(), by_lower_case, n=1):
        return f"Did you mean `{by_lower_case[alike]}`?"
    return f"The {noun} are {', '.join(f'`{name}`' for name in known)[:500]}." if known else f"There are no {noun}."


def in_python(text: str) -> str:
    """Return a message with arguments in place of options.

    >>> in_python('Pass --nodes LABEL=FILE, --skip-lines 2, --from "a" or --no-trim; see --null.')
    'Pass nodes={"LABEL": "FILE"}, skip_lines=2, source="a" or trim=False; see `null`.'
    """
    return _OPTION.sub(_argument, text)


def _argument(found: re.Match[str]) -> str:
    negation, switch, option, value = found.groups()
    name = _RENAMED.get(option, switch or option).replace("-", "_")
    if switch:
        return f"{name}={not negation}"
    if value is None:
        return f"`{name}`"
    if value.isdigit():
        return f"{name}={value}"
    if value.startswith(("'", '"')):
        (value,) = shlex.split(value) if value[0] == "'" else [value[1:-1]]
    key, mark, item = value.partition("=")
    if mark and name in ("nodes", "relationships", "match"):
        return f"{name}={json.dumps({key: item}, ensure_ascii=False)}"
    return f"{name}={json.dumps(value, ensure_ascii=False)}"
