"""Published Claude Code sessions of two teams, each on one project.

| | repository on GitHub | licence |
|---|---|---|
| first team | `entireio/cli` | MIT |
| second team | `PackmindHub/context-evaluator` | Apache-2.0 |

They are read from a clone with the branch ``entire/checkpoints/v1``, and never stored here. Only the earlier two thirds
of each team's sessions are used for tuning, so that ``blind`` can check the result on the rest.
"""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from bench.datasets import SOURCES
from memoradb.clients.reading.records import json_object

COMMITS = {
    "first team": SOURCES["entire"].commit,
    "second team": "63679d4764ce74bb41f8e5794f6183d43ea9ee88",
}
TRANSCRIPT_BYTES_LIMIT = 4 * 2**20
"""The published results lack transcripts of this size or more, so a complete clone must leave them out too."""


class Session(NamedTuple):
    start: str
    id: str
    blob: str


def tuned_count(count: int) -> int:
    """Return how many of a team's sessions may be used for tuning."""
    return count * 2 // 3


def teams(
    entire_clone: str | None, packmind_clone: str | None, folder: Path, with_held_back: bool = False
) -> Iterator[tuple[str, list[Path]]]:
    """Yield the name of each team whose clone is given, and its transcripts in the order in which they began.

    They are written to ``FOLDER/TEAM/projects/-project/SESSION.jsonl``, as Claude Code keeps them.
    """
    for (team, commit), clone in zip(COMMITS.items(), (entire_clone, packmind_clone), strict=True):
        if not clone:
            continue
        project = folder / team / "projects" / "-project"
        project.mkdir(parents=True)
        sessions, paths = _sessions(clone, commit), []
        for session in sessions if with_held_back else sessions[: tuned_count(len(sessions))]:
            paths.append(project / f"{session.id}.jsonl")
            paths[-1].write_bytes(_git(clone, "cat-file", "blob", session.blob))
        yield team, paths


def records(transcript: bytes) -> Iterator[dict[str, Any]]:
    """Yield the records of the user and the assistant. Damaged lines and other clients' formats are skipped."""
    for line in transcript.splitlines():
        record = json_object(line.decode(errors="replace"))
        if record.get("type") in ("user", "assistant") and {"sessionId", "timestamp", "message"} <= record.keys():
            yield record


def _sessions(clone: str, commit: str) -> list[Session]:
    """Return the distinct sessions. Files that begin with the same record are copies, of which the longest counts."""
    blobs = set[tuple[int, str]]()
    for line in _git(clone, "ls-tree", "-rl", commit).decode().splitlines():
        _, _, blob, size, path = line.split(maxsplit=4)
        is_present = size.isdigit()  # a partial clone lacks some files
        if path.endswith("/full.jsonl") and is_present and int(size) < TRANSCRIPT_BYTES_LIMIT:
            blobs.add((int(size), blob))
    found, ids = dict[str, Session](), set[str]()
    for _, blob in sorted(blobs, reverse=True):
        first = next(records(_git(clone, "cat-file", "blob", blob)), None)
        if first and first["uuid"] not in found:
            id = first["uuid"] if first["sessionId"] in ids else first["sessionId"]
            found[first["uuid"]] = Session(first["timestamp"], id, blob)
            ids.add(id)
    return sorted(found.values())


def _git(clone: str, *arguments: str) -> bytes:
    return subprocess.run(["git", "-C", clone, *arguments], capture_output=True, check=True).stdout
