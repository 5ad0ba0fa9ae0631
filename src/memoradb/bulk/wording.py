"""Notes and errors name the options of ``memoradb import``. Rewrite them as arguments for callers in Python."""

from __future__ import annotations

import re
from typing import Final

_RENAMED: Final = {"from": "source", "to": "target", "foreign-key": "foreign_keys"}
_SWITCHES: Final = "guess-types|trim|multiline-fields|resume"
_OPTION: Final = re.compile(
    rf"(?<![\w'`-])--(?:(no-)?({_SWITCHES})|(nodes|relationships|match|key|from|to|foreign-key|label|delimiter|encoding"
    r"|skip-lines|null|id-property|dates)"
    r'(?: ("[^"]*"|\d+|[A-Z]{4,}(?![=\w])|\w+-first|[^\s=]+=\w+(?:\.[A-Z]+)?))?)(?![\w-])'
)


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
    if value.isdigit() or value.startswith('"'):
        return f"{name}={value}"
    key, _, item = value.partition("=")
    return f'{name}={{"{key}": "{item}"}}' if item else f'{name}="{value}"'
