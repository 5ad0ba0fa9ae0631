"""The notice that a hook gives by itself, if the holder is too busy with changes from other machines to answer."""

from __future__ import annotations

import json
import os
from pathlib import Path

from memoradb.server.hook import NOTHING_SAID, SAID


def notice(store: str, raw: bytes) -> bytes:
    """Return what the holder would reply to an event while it applies changes, or nothing if none have arrived."""
    if not _has_arrivals(Path(store, "metadata")):
        return b""
    # Imported only now, since they take processor time from the starting holder.
    from memoradb.memory.search.lines import POSTPONED, remark_line
    from memoradb.server.hook.events import parse

    event = parse(raw)
    if not event.reaches_model or not (event.is_start or event.is_prompt):
        return b""
    return event.delivery + (SAID if event.has_said else NOTHING_SAID) + event.reply(remark_line(POSTPONED)).encode()


def _has_arrivals(metadata: Path) -> bool:
    """Return whether a folder in the register of copies has a file that the rounds of ``sync.syncer`` have not read."""
    read = {name for file in metadata.glob("sync-*.json") for name in json.loads(file.read_bytes())["stamps"]}
    for file in metadata.glob("copy-target-*.json"):
        target = json.loads(file.read_bytes())
        if os.path.isabs(target["name"]) and not target["is_given_up"]:
            files = (path for path in Path(target["name"]).glob("segments/*") if path.suffix in (".segment", ".base"))
            if any(f"segments/{path.name}" not in read for path in files):
                return True
    return False
