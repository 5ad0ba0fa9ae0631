"""The files of ``bench/results``, which only this module writes.

Each row records when, at which commit and on what it was measured. Rows and files carry a digest of their contents, so
that a test notices an edit by hand.
"""

from __future__ import annotations

import hashlib
import json
import os
import platform
import subprocess
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from .parts import ROOT

RESULTS = Path(__file__).parent / "results"

Record = dict[str, Any]


def commit() -> str:
    """Return the checked-out commit, with ``-dirty`` if a tracked file other than the figures has changed."""

    def git(*arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=True).stdout.strip()

    try:
        head = git("rev-parse", "--short=8", "HEAD")
        generated = (
            ":!bench/results",
            ":!bench/reports",
            ":!docs/performance",
            ":!docs/operating/storage.md",
            ":!README.md",
        )
        changed = git("diff", "--name-only", "HEAD", "--", ".", *generated)
    except OSError, subprocess.CalledProcessError:  # a source archive
        return "unknown"
    return f"{head}-dirty" if changed else head


def stamp() -> Record:
    """Describe this run."""
    return {
        "taken": datetime.now(UTC).strftime("%Y-%m-%d"),
        "commit": commit(),
        "machine": f"{platform.machine()} with {os.cpu_count()} cores and Python {platform.python_version()}",
    }


def sealed(record: Record) -> Record:
    """Return a record as JSON stores it, with the digest of its other fields."""
    fields = json.loads(json.dumps(record))
    fields.pop("digest", None)
    digest = hashlib.sha256(json.dumps(fields, sort_keys=True).encode()).hexdigest()
    return fields | {"digest": digest[:12]}


def is_intact(record: Record) -> bool:
    return record.get("digest") == sealed(record)["digest"]


def load(path: Path) -> Record:
    """Return a file's contents, or no rows if it does not exist."""
    return json.loads(path.read_text("utf-8")) if path.exists() else {"rows": []}


def save(path: Path, rows: list[Record], details: Record | None = None, *, partial: bool = False) -> None:
    """Stamp and write the rows of a run. A ``partial`` run replaces only the rows and details that it has."""
    run = stamp()
    measured = [sealed(row | run) for row in rows]
    earlier = load(path) if partial else {"rows": []}
    if earlier["rows"] and not is_intact(earlier):  # a new digest would hide the edit
        raise SystemExit(f"{path} was edited by hand. Restore it with git, or run the whole benchmark.")
    body = earlier | (details or {}) | {"rows": _merged(earlier["rows"], measured)}
    path.parent.mkdir(exist_ok=True)
    path.write_text(json.dumps(sealed(body), indent=1) + "\n", "utf-8")


def _key(row: Record) -> tuple[str | None, str]:
    return row.get("part"), row["name"]


def _merged(earlier: list[Record], measured: list[Record]) -> list[Record]:
    """Put each new row in the place of an earlier one of its name, or else at the end. Names may repeat."""
    replaced = {_key(row) for row in measured}
    waiting = list(measured)
    rows = []
    for row in earlier:
        if _key(row) not in replaced:
            rows.append(row)
        elif successor := next((new for new in waiting if _key(new) == _key(row)), None):
            waiting.remove(successor)
            rows.append(successor)
    return rows + waiting
