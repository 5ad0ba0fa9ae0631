"""Replays a team's sessions in the order of time, and records what the hook's procedures give for some prompts.

It must also run with the MemoraDB of release 5c8d172.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

import memoradb
from bench.memory.sessions import BRIEFING_BYTES
from bench.parts import part
from memoradb.clients.reading.records import text_at
from memoradb.core.clock import ManualClock
from memoradb.core.origin import PROGRAM
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn, read_turns
from memoradb.memory.operations.remind import briefing, remind
from memoradb.memory.reminding.asking import AT_START

from .sessions import records

PROJECT: Final = "example.org/team/project"


class Transcript(NamedTuple):
    session: str
    turns: list[Turn]
    compactions: list[datetime]
    plans: dict[str, Message]
    """By the id of its turn, the prompt that Claude Code wrote for an approved plan. Capture leaves it out."""

    def prompt_of(self, turn: Turn) -> Message:
        """Return the prompt that begins a turn; it is empty if there is none."""
        return self.plans.get(turn.id, turn.messages[0] if turn.messages[0].speaker == "user" else Message("user", ""))


class Prompt(NamedTuple):
    """The prompt that begins a turn."""

    at: datetime
    transcript: Transcript
    number: int

    @property
    def turn(self) -> Turn:
        return self.transcript.turns[self.number]


def read(path: Path) -> Transcript:
    """Read a session as one of ``PROJECT``, on whichever machine it took place."""
    turns = [turn for turn in read_turns(str(path)) if turn.messages and turn.ended]
    turns = [replace(turn, folder="/project", remote=f"https://{PROJECT}.git") for turn in turns]
    transcript = Transcript(path.stem, turns, [], {})
    for record in records(path.read_bytes()):
        at = datetime.fromisoformat(record["timestamp"])
        if record.get("isCompactSummary"):
            transcript.compactions.append(at)
        elif record.get("planContent"):
            transcript.plans[record["uuid"]] = Message("user", text_at(record, "message.content planContent"), at)
    return transcript


def prompts_of(transcripts: Sequence[Transcript]) -> list[Prompt]:
    """Return the prompts in the order of time, without those that a forked session repeats."""
    found: dict[str, Prompt] = {}
    for transcript in transcripts:
        for number, turn in enumerate(transcript.turns):
            if at := transcript.prompt_of(turn).at:
                found.setdefault(turn.id, Prompt(at, transcript, number))
    return sorted(found.values(), key=lambda prompt: prompt.at)


class Replay:
    """A database that has, at each prompt, the turns that had ended by then."""

    def __init__(self, transcripts: Sequence[Transcript]) -> None:
        self._transcripts, self._clock = transcripts, ManualClock()
        self.database = memoradb.open(clock=self._clock)
        self._stored = {transcript.session: 0 for transcript in transcripts}
        self._last_prompts: dict[str, datetime] = {}

    def given(self, prompt: Prompt) -> tuple[str, float]:
        """Return the briefing since the session's last prompt with the reminder, and the latter's processor time."""
        self._clock.advance(round(prompt.at.timestamp() * 1e9) - self._clock.now_ns())
        self._capture_until(prompt.at)
        session, run = prompt.transcript.session, self.database.memory.run
        setting = {"session": session, "current_project": [PROJECT], "branch": prompt.turn.branch or "main"}
        last = self._last_prompts.get(session)
        self._last_prompts[session] = prompt.at
        is_compacted = last is not None and any(last < at <= prompt.at for at in prompt.transcript.compactions)
        lines: list[str] = []
        if last is None or is_compacted:
            lines += run(briefing, {"budget": BRIEFING_BYTES, "compacted": is_compacted, **setting}).text.splitlines()
        words, began = prompt.transcript.prompt_of(prompt.turn).text, time.process_time()
        lines += run(remind, {"prompt": words, **setting}).text.splitlines()
        return "\n".join(line for line in lines if line != AT_START), time.process_time() - began

    def _capture_until(self, now: datetime) -> None:
        for session, turns, *_ in self._transcripts:
            ended = [turn for turn in turns if turn.ended and turn.ended < now]
            if len(ended) > (stored := self._stored[session]):
                Capture(self.database, session, is_here=False).store(ended[max(0, stored - 1) :])
                self._stored[session] = len(ended)


def replayed(transcripts: Sequence[Transcript], held_from: int, start: int, count: int) -> Iterator[dict[str, Any]]:
    """Yield ``count`` prompts with their texts, from number ``start`` of those in ``transcripts[held_from:]``."""
    PROGRAM.set("claude-code hook")
    prompts, replay = prompts_of(transcripts[held_from:])[: start + count], Replay(transcripts)
    start = max(0, len(prompts) - count)  # earlier, if too few follow
    sessions = {prompt.transcript.session for prompt in prompts[start:]}
    with replay.database:
        for prompt in prompts[:start]:
            if prompt.transcript.session in sessions:  # a session is not given the same memory twice
                replay.given(prompt)
        for prompt in prompts[start:]:
            text, seconds = replay.given(prompt)
            turns = [(prompt.transcript.prompt_of(turn).text, _reply(turn)) for turn in prompt.transcript.turns]
            place = {"at": f"{prompt.at:%Y-%m-%d %H:%M}", "branch": prompt.turn.branch, "number": prompt.number}
            yield {"text": text, "seconds": seconds, "turns": turns, **place}


def _reply(turn: Turn) -> str:
    return next((message.text for message in reversed(turn.messages) if message.speaker == "assistant"), "")


@part
def replay_files(paths: list[str], held_from: int, start: int, count: int) -> list[dict[str, Any]]:
    return list(replayed([read(Path(path)) for path in paths], held_from, start, count))
