"""The titles by which people know conversations, notes and sources, whose ids and file names tell them little."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import PurePath
from typing import Any, Final

from ..model.conversation import DIALOGUES, Part
from ..model.headings import HEADING_MAX, SEPARATOR, listed_heading
from ..model.typed import without_context
from ..schema import CAPTURED

TITLE_MAX: Final = 80
"""Characters of a text that stands in for a title."""
OPENING: Final = f"left(toStringOrNull(m.content), {HEADING_MAX + 1}), m.key, m.heading, m.sources"
"""The columns of ``m`` from which ``heading_in`` tells its heading path."""

Rows = Callable[..., list[Any]]
"""Runs a statement with named parameters, as ``Call.rows`` does."""

_SESSIONS: Final = """\
UNWIND $nodes AS node MATCH (s:Session) WHERE id(s) = node
RETURN node, toStringOrNull(s.id), toStringOrNull(s.title), s.kind"""
_MAY_BE_TITLE: Final = "m.excluded IS NULL AND m.hidden IS NULL"
_FIRST: Final = f"""\
UNWIND $nodes AS node
CALL (node) {{
  MATCH (s)<-[:IN_SESSION]-(m:Memory) WHERE id(s) = node AND {_MAY_BE_TITLE}
  WITH m ORDER BY coalesce(m.message, '') <> '{Part.PROMPT}', m.at, id(m) LIMIT 1 RETURN m
}}
RETURN node, {OPENING}"""
_SINGLE: Final = f"UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node AND {_MAY_BE_TITLE} RETURN node, {OPENING}"
_SESSION_FOLDERS: Final[dict[tuple[str, ...], str]] = {
    (".claude", "projects"): "Claude Code sessions",
    (".codex", "sessions"): "Codex sessions",
    (".gemini", "tmp"): "Gemini CLI sessions",
}


def heading_in(opening: Iterable[Any], session: str | None) -> str | None:
    """Return the heading path of a memory, given its columns ``OPENING``."""
    content, *place = opening
    return listed_heading(content, session, *place)


def session_titles(rows: Rows, nodes: Iterable[int]) -> dict[int, str]:
    """Return by node id each session's own title, or else that of its note, its first prompt, or its name."""
    titles: dict[int, str] = {}
    untitled: dict[int, tuple[str, bool]] = {}
    for node, name, title, kind in rows(_SESSIONS, nodes=list(nodes)):
        titles[node] = title or name or ""
        if name and not title:
            untitled[node] = name, kind in DIALOGUES
    for node, *opening in rows(_FIRST, nodes=list(untitled)) if untitled else ():
        name, is_dialogue = untitled[node]
        content, *_, sources = opening
        if heading := heading_in(opening, name):
            titles[node] = heading.partition(SEPARATOR)[0]
        elif content and (name.startswith(f"{CAPTURED}:") or (is_dialogue and sources)):
            # The name that a caller gave its own session stays. These were named by a program.
            titles[node] = shortened(without_context(content) or content)
    return titles


def document_titles(rows: Rows, nodes: Iterable[int]) -> dict[int, str]:
    """Return the titles of documents without a session, such as AGENTS.md, by the node ids of their first memories."""
    titles: dict[int, str] = {}
    for node, *opening in rows(_SINGLE, nodes=list(nodes)):
        heading = heading_in(opening, None)
        titles[node] = heading.partition("\n")[0].partition(SEPARATOR)[0] if heading else shortened(opening[0] or "")
    return titles


def source_title(name: str, path: str | None) -> str:
    """Return a source's name, unless it is the folder in which an assistant keeps its sessions.

    >>> source_title("projects", "/home/ada/.claude/projects"), source_title("projects", "/home/ada/projects")
    ('Claude Code sessions', 'projects')
    """
    return _SESSION_FOLDERS.get(PurePath(path or "").parts[-2:], name)


def shortened(text: str) -> str:
    """Return the start of a text as one line that fits a title."""
    line = " ".join(text.split())
    if len(line) <= TITLE_MAX:
        return line
    last_space = line.rfind(" ", TITLE_MAX // 2, TITLE_MAX + 1)  # some scripts have none
    return f"{line[: last_space if last_space > 0 else TITLE_MAX]}…"
