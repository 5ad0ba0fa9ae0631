"""Import real sessions, and count the refusals whose words are stored as the user's.

A refusal is any failed call whose result has Claude Code's words "the user said:". That includes those which capture
does not believe, because the record does not show who wrote them.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

import memoradb
from bench.report import Row
from memoradb.clients.reading.records import joined_text, list_at
from memoradb.exchange.importing import import_source

from .sessions import records, teams

_TYPED = "MATCH (m:Memory {source: 'user_input', message: 'prompt'}) WHERE m.excluded IS NULL RETURN m.content AS text"


def refusals(transcripts: list[Path]) -> list[str]:
    """Return the words of each refusal. One that a fork repeats counts once."""
    found: dict[str, str] = {}
    for path in transcripts:
        for record in records(path.read_bytes()):
            for part in list_at(record, "message.content"):
                words = joined_text(part.get("content")).partition("the user said:\n")[2].strip()
                if words and part.get("is_error"):
                    found[record["uuid"]] = words
    return list(found.values())


def rows(entire_clone: str | None, packmind_clone: str | None) -> Iterator[Row]:
    """Yield the figure of each team that has refused anything in words."""
    with tempfile.TemporaryDirectory() as folder:
        for team, paths in teams(entire_clone, packmind_clone, Path(folder)):
            if not (refused := refusals(paths)):
                continue
            with memoradb.open() as database:
                import_source(database, paths[0].parent)
                typed = set(database.execute(_TYPED).column("text"))
            stored = sum(words in typed for words in refused)
            yield Row(f"{team}: refusals that are stored as the user's", stored, len(refused), "all refusals", "")
