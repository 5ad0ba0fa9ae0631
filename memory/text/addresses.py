"""Find the parts of a text that say where something is: the paths of addresses and files, and ids in queries.

A shared document's id looks exactly like a key. Only its place tells them apart, so ``secrets`` asks here.
"""

from __future__ import annotations

import re
from typing import Final

_LETTERS: Final = r"\w\u00c0-\u052f"
"""Latin, Greek and Cyrillic. Scripts without spaces are left out, since a sentence may go on right after an address."""

_HOST: Final = r"(?:(?:[A-Za-z\d-]{1,63}\.){1,9}[a-z]{2,24}|localhost|\d{1,3}(?:\.\d{1,3}){3})"
_SCHEME: Final = r"(?i:https?|s?ftp|smb|s3a?|gs|file|notion|obsidian|vscode)://(?:[a-z][a-z\d_.-]{0,62})?"
_COMMA: Final = r",(?=[a-z]{1,2}_|[\d.-]{1,20}z?[,/])"
"""A comma between the options of a picture or the coordinates of a map. Any other may end a column."""
_SIGN: Final = r"[/.~%+@!-]|[:=](?![\w+-]{32})|#(?=!?(?:[a-z]{3,20})?/)"
"""A long value after a name is no part of the path. A fragment is, if it looks like one."""
_WEB_PATH: Final = rf"(?:[{_LETTERS}]|{_SIGN}|{_COMMA}|\[secret\]|\([\w%-]{{1,80}}\))*"

_FOLDER: Final = r"\.?[A-Za-z][a-z]{2,20}(?:[._-][A-Za-z][a-z]{0,20}|[A-Z][a-z]{2,20}){0,3}[/\\]"
"""A folder that is named in words. Keys in Base64 have slashes too, so one such folder alone does not make a path."""
_FILE_PATH: Final = rf"[{_LETTERS}/\\.~%@-]"
_ROOT: Final = r"(?:~|\.\.?|\$[A-Z_]{1,40}|[A-Za-z]:(?=\\)|/(?:home|Users|Volumes|data|media|mnt|opt|srv|tmp|var))[/\\]"
_BEFORE_SUFFIX: Final = rf"(?={_FILE_PATH}{{1,300}}\.[a-z][a-z\d]{{1,6}}\b)"
_PATH_START: Final = rf"{_ROOT}|/?(?:[a-z._-]{{3,30}}/){{2}}|/?{_FOLDER}(?:{_FOLDER}{_FOLDER}|{_BEFORE_SUFFIX})"
"""A root, two folders in lower case, any three, or one folder and a file's suffix."""

_ID_NAME: Final = r"(?i:id|v|list|[cem]id|resid|(?:doc|document|file|folder|page|playlist|channel|video|place)[_-]?id)"
_IN_ADDRESS: Final = rf"(?<![\w+.-])(?:{_SCHEME}|{_HOST})(?::\d{{1,5}})?(/{_WEB_PATH})"
_OF_FILE: Final = rf"(?<![\w+/\\.-])((?:{_PATH_START}){_FILE_PATH}*)"
_IN_QUERY: Final = rf"(?:[?&]|&amp;){_ID_NAME}=([\w-]+=*)"
ENCODED: Final = r"(?i:https?%3A%2F%2F)(?:[\w%.~+-]|\[secret\])*"
"""An address within another, as in a redirection. ``secrets`` judges it in its decoded form."""
_LOCATION: Final = f"({ENCODED})|{_IN_ADDRESS}|{_OF_FILE}|{_IN_QUERY}"

REACH: Final = 500
"""Characters that are read on each side of a position. This keeps the time linear in a text without spaces."""


def is_in_location(text: str, position: int) -> bool:
    """Test whether a character belongs to a path or an id. Schemes, users and hosts do not.

    >>> text = "See docs.example.com/d/7?id=42&key=k, or ~/plans"
    >>> "".join(text[position] for position in range(len(text)) if is_in_location(text, position))
    '/d/742~/plans'
    """
    start = max(0, position - REACH)
    start = max(start, text.rfind(" ", start, position), text.rfind("\n", start, position))
    for match in re.compile(_LOCATION, re.ASCII).finditer(text, start, position + REACH):
        if match.end() > position:
            return match.start(match.lastindex or 0) <= position
    return False
