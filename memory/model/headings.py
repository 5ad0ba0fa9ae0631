"""The heading path of a note's item, such as ``Tart > Ingredients``.

It is the first line of the stored text, so it is searched, embedded, masked and synced with it, also in the stores of
earlier releases. Only a correction that leaves this line out moves it to the property ``heading``.

An item of an instruction file always has that property, where further lines may follow the path; see ``lists``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from .cues import tidied

SEPARATOR: Final = " > "
HEADING_MAX: Final = 480
"""Characters of a path."""
TITLE_WORDS_MAX: Final = 5
HAS_TIME: Final = "m.content =~ '(?s).*[0-9][:.][0-5][0-9].*'"
"""The MemQL predicate on ``m`` for an item with a time of day, as those of a chat have that was read as a note."""


def is_note(session: object) -> bool:
    """Return whether a session is named like that of a note or document. The name of its space may come first."""
    return isinstance(session, str) and (session.startswith("notes/") or "/notes/" in session)


def heading_of(content: object, session: object, key: object, stored: object = None) -> str | None:
    r"""Return the path of an imported note's item, or None for another memory. ``stored`` is its ``heading``.

    >>> heading_of("Tart > Pastry\n1 egg", "notes/Tart.md", "import:x")
    'Tart > Pastry'
    """
    if isinstance(stored, str):
        return stored
    if not (is_note(session) and isinstance(content, str) and str(key).startswith("import:")):
        return None
    first, has_text, _ = content[: HEADING_MAX + 1].partition("\n")
    # A heading without any text is itself an item of the heading above.
    return (first if has_text else first.rpartition(SEPARATOR)[0]) or None


def listed_heading(content: object, session: object, key: object, stored: object, sources: object) -> str | None:
    r"""Return the path of a note's item, or of a rule from a file such as AGENTS.md, for lists that people read.

    Such a rule has no session, and may have no path either. So its first line counts only if it looks like one.

    >>> listed_heading("Shop > Tests\nRun make", None, "import:x", None, ["source/place"])
    'Shop > Tests'
    >>> listed_heading("Run make.\nThen wait.", None, "import:x", None, ["source/place"])
    """
    is_in_document = isinstance(sources, list) and any("/" in str(entry) for entry in sources)
    if session or stored or not (is_in_document and isinstance(content, str)):
        return heading_of(content, session, key, stored)
    first, has_text, _ = content[: HEADING_MAX + 1].partition("\n")
    is_title = len(first.split()) <= TITLE_WORDS_MAX and first[-1:].isalnum()
    return first if has_text and (SEPARATOR in first or is_title) else None


def own_text(content: str, heading: str | None) -> str:
    """Return an item's text without its path."""
    for mark in ("\n", SEPARATOR):
        if heading and content.startswith(heading + mark):
            return content[len(heading + mark) :]
    for line in heading.split("\n") if heading else ():  # an item of an instruction file may have only some of them
        content = content.removeprefix(f"{line}\n")
    return content


def kept_heading(old: Mapping[str, Any], new: Mapping[str, Any], session: object) -> dict[str, Any]:
    """Return the properties that keep a corrected item under its heading, and let it be found by those words."""
    heading = heading_of(old["content"], session, old.get("key"), old.get("heading"))
    if heading is None:
        return {}
    written = heading_of(new["content"], session, old.get("key"))
    if written:
        has_title = written.split(SEPARATOR)[0] == heading.split(SEPARATOR)[0]
        if has_title or own_text(new["content"], written) == own_text(old["content"], heading):
            return {"heading": None}
    return {"heading": heading, "cues": tidied(new.get("cues"), *heading.split(SEPARATOR))[0]}
