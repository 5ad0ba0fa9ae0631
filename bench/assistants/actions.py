"""How often the hook speaks when an assistant acts, on the tool calls of real sessions.

The calls are sent to the holder as Claude Code's events, in the order of their time. Each turn is captured when it has
ended, and the team's own CLAUDE.md is imported first. A delegated task counts as a call that starts a subagent.
"""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

import memoradb
from bench.report import Row
from memoradb.clients.reading.records import text_at
from memoradb.core.host.repository import place_of
from memoradb.exchange.capturing import Capture
from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.importing import Import
from memoradb.exchange.transcripts import Turn, read_turns

from .knocking import delivered
from .sessions import records, teams

RULES_COMMITS = {
    "first team": "f446dcfc09fda981a5c373a5f47c54363761fa6e",
    "second team": "94f7c40ead7ca6c666babdc2d8523e60f4c91d68",
}
"""The commits whose CLAUDE.md is imported."""
SHARE_MAX = 1 / 50
KINDS = {"PreToolUse": "a rule", "PostToolUseFailure": "a fix", "SubagentStart": "a subagent's briefing"}
HOOKED = ("Bash", "Edit", "MultiEdit", "Write", "NotebookEdit")


class Step(NamedTuple):
    """A tool call with the events that it causes, or the end of a turn."""

    at: datetime
    session: str
    events: list[dict[str, Any]]
    turn: Turn | None = None


def rows(entire_clone: str | None, packmind_clone: str | None) -> Iterator[Row]:
    """Count the calls that get any text. With the variable SHOW, also print each text."""
    clones = dict(zip(RULES_COMMITS, (entire_clone, packmind_clone), strict=True))
    with tempfile.TemporaryDirectory() as temporary:
        for team, transcripts in teams(entire_clone, packmind_clone, Path(temporary)):
            folder = Path(temporary).resolve() / team / "project"
            subprocess.run(["git", "init", "-q", folder], check=True)
            show = ["git", "-C", str(clones[team]), "show", f"{RULES_COMMITS[team]}:CLAUDE.md"]
            (folder / "CLAUDE.md").write_bytes(subprocess.check_output(show))
            counts = _replay(sorted(_steps(transcripts, str(folder)), key=lambda step: step.at), folder)
            calls = counts["calls"]
            yield Row(f"{team}: calls with any text", counts["any"], int(calls * SHARE_MAX), "1 in 50", "calls")
            for name, kind in KINDS.items():
                yield Row(f"{team}: calls with {kind}", counts[name], calls, "all calls", "calls")


def _replay(steps: list[Step], folder: Path) -> Counter[str]:
    counts, store = Counter[str](), str(folder.with_name("store"))
    briefed = set[str]()
    with memoradb.open(store, durability="relaxed") as database:
        reading = Reading(project=place_of(str(folder)).project)
        Import(database, reading, lambda *_: None).run(folder / "CLAUDE.md")
        for step in steps:
            if step.turn:
                Capture(database, step.session, str(folder)).store([step.turn])
                continue
            place = {"session_id": step.session, "cwd": str(folder)}
            if step.session not in briefed:
                briefed.add(step.session)
                _text(store, {"hook_event_name": "SessionStart", "source": "startup"} | place)
            answered = [event["hook_event_name"] for event in step.events if _text(store, event | place)]
            counts.update(["calls", *answered])
            counts["any"] += bool(answered)
    return counts


def _text(store: str, event: dict[str, Any]) -> str:
    reply = delivered(store, json.dumps(event).encode())
    assert reply, "the holder did not answer"
    text = text_at(json.loads(reply[2:] or "{}"), "hookSpecificOutput.additionalContext")
    if text and os.environ.get("SHOW"):
        cause = text_at(event, "error tool_input.command tool_input.file_path")
        print(f"\n{event['hook_event_name']} {cause[-500:]!r}\n{text}", flush=True)
    return text


def _steps(transcripts: list[Path], folder: str) -> Iterator[Step]:
    seen = set[str]()  # a forked session repeats the records of another
    for path in transcripts:
        for turn in read_turns(str(path)):
            if turn.messages and (end := turn.messages[-1].at):
                yield Step(end, path.stem, [], turn)
        yield from _calls(path, folder, seen)


def _calls(transcript: Path, folder: str, seen: set[str]) -> Iterator[Step]:
    calls: dict[str, Step] = {}
    for record in records(transcript.read_bytes()):
        content = record["message"].get("content")
        for part in content if isinstance(content, list) else []:
            if part["type"] == "tool_use" and part["id"] not in seen:
                seen.add(part["id"])
                events = _events_before(part, record.get("cwd") or folder, folder)
                calls[part["id"]] = Step(datetime.fromisoformat(record["timestamp"]), transcript.stem, events)
            elif part.get("is_error") and (call := calls.get(part["tool_use_id"])):
                if call.events and call.events[0].get("tool_name") == "Bash":
                    failure = {"hook_event_name": "PostToolUseFailure", "error": str(part["content"])}
                    call.events.append(call.events[0] | failure)
    return iter(calls.values())


def _events_before(call: dict[str, Any], its_folder: str, folder: str) -> list[dict[str, Any]]:
    if call["name"] in ("Task", "Agent"):
        return [{"hook_event_name": "SubagentStart", "agent_id": call["id"]}]
    if call["name"] not in HOOKED:
        return []
    path = text_at(call, "input.file_path").replace(its_folder, folder)
    inputs = {"command": text_at(call, "input.command"), "file_path": path}
    return [{"hook_event_name": "PreToolUse", "tool_name": call["name"], "tool_input": inputs}]
