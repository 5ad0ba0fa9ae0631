"""Count the sessions that get their rules while the machine is busy, as it is when several assistants build and test.

    make bench-manual ONLY=busy     # a few minutes, in which the machine is hardly usable

It stores rules and a few weeks of turns, starts busy processes, and sends the real hook each session's start and three
prompts. Every other session finds no holder.
"""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from itertools import product
from typing import Final, NamedTuple

import memoradb
from bench.parts import SOURCE, compile_source

from .pages import Table

LOOPS: Final = (3, 6)
"""The busy processes for each core, in each row."""
SESSIONS: Final = 10
PROMPTS: Final = 3
RULES: Final = 60
RULES_MIN: Final = 20
"""A session counts as briefed once it has had this many rules. Reminders alone give fewer."""

_PROJECT: Final = "example.org/team/shop"
_PARTS: Final = (
    "invoice",
    "basket",
    "catalogue",
    "login",
    "search",
    "export",
    "thumbnail",
    "payment",
    "refund",
    "shipping",
    "voucher",
    "newsletter",
)
_INSTRUCTIONS: Final = (
    "write the test first",
    "update the changelog",
    "keep functions short",
    "log failures as warnings",
    "run the linter before you finish",
    "use the shared fixtures",
    "give network calls a timeout",
    "ask before adding a dependency",
    "explain the cause before the fix",
    "open the pull request as a draft",
)
_TROUBLES: Final = (
    "is slow",
    "loses its state",
    "shows wrong totals",
    "fails on Mondays",
    "ignores the locale",
    "leaks connections",
)
_LOOP: Final = "import time\nend = time.monotonic() + 600\nwhile time.monotonic() < end: pass"


class _Reply(NamedTuple):
    is_briefed: bool
    seconds: float


def _fill(store: str, rules: list[str], rng: random.Random) -> None:
    with memoradb.open(store) as database:
        for session in range(100):
            turns: list[dict[str, str]] = []
            for _ in range(8):
                part, trouble = rng.choice(_PARTS), rng.choice(_TROUBLES)
                turns.append({"role": "user", "content": f"The {part} page {trouble} in build {rng.randrange(9999)}."})
                cause = f"The {part} code waited for the {rng.choice(_PARTS)} service."
                turns.append({"role": "assistant", "content": f"{cause} I changed {rng.randrange(999)} lines."})
            database.memory.add(turns, session=f"earlier-{session}", project=_PROJECT)
        for rule in rules:
            database.memory.store(rule, type="decision", project=_PROJECT, source="user_input")


def _command(home: str, *words: str, text: str = "") -> str:
    homes = {f"XDG_{kind}_HOME": f"{home}/{kind}" for kind in ("DATA", "CONFIG", "CACHE", "STATE")} | {"HOME": home}
    line = [sys.executable, "-m", "memoradb", *words, "--data", f"{home}/store"]
    return subprocess.run(line, input=text, capture_output=True, text=True, cwd=home, env=os.environ | homes).stdout


@contextmanager
def _load(loops: int) -> Generator[None]:
    with ExitStack() as stack:
        for _ in range(loops * (os.cpu_count() or 1)):
            # Linux may share the cores by session, so that all loops of one session would count as one.
            loop = stack.enter_context(subprocess.Popen([sys.executable, "-c", _LOOP], start_new_session=True))
            stack.callback(loop.kill)
        yield


def _session(home: str, number: int, rules: list[str], rng: random.Random) -> list[_Reply]:
    if number % 2 == 0:
        _command(home, "stop")
    events = [{"hook_event_name": "SessionStart", "source": "startup"}]
    for _ in range(PROMPTS):
        prompt = f"The {rng.choice(_PARTS)} page {rng.choice(_TROUBLES)}."
        events.append({"hook_event_name": "UserPromptSubmit", "prompt": prompt})
    told, replies = "", list[_Reply]()
    for event in events:
        text = json.dumps(event | {"session_id": f"new-{number}", "cwd": f"{home}/shop"})
        began = time.monotonic()
        told += _command(home, "memory", "hook", "--client", "claude-code", text=text)
        replies.append(_Reply(sum(rule in told for rule in rules) >= RULES_MIN, time.monotonic() - began))
        time.sleep(1)
    return replies


def _row(loops: int) -> list[object]:
    rng = random.Random(1)
    chosen = rng.sample(list(product(_PARTS, _INSTRUCTIONS)), RULES)
    rules = [f"When changing the {part} code, {instruction}." for part, instruction in chosen]
    with tempfile.TemporaryDirectory() as home:
        subprocess.run(["git", "init", "-q", "-b", "main", f"{home}/shop"], check=True)
        subprocess.run(["git", "-C", f"{home}/shop", "remote", "add", "origin", f"https://{_PROJECT}.git"], check=True)
        _fill(f"{home}/store", rules, rng)
        _command(home, "query", "RETURN 1")  # a checkout may lack the parser's tables, which a wheel includes
        try:
            with _load(loops):
                sessions = [_session(home, number, rules, rng) for number in range(SESSIONS)]
        finally:
            _command(home, "stop")
    briefed = [f"{sum(replies[event].is_briefed for replies in sessions)} of {SESSIONS}" for event in (0, 1, PROMPTS)]
    start_seconds = max(replies[0].seconds for replies in sessions)
    prompt_seconds = max(reply.seconds for replies in sessions for reply in replies[1:])
    return [loops, *briefed, start_seconds, prompt_seconds]


def table() -> Table:
    """Measure each load."""
    compile_source(SOURCE)
    briefed = ["Briefed at the start", "By the first prompt", "By the third"]
    return [["Busy processes per core", *briefed, "Longest start, s", "Longest prompt, s"], *map(_row, LOOPS)]
