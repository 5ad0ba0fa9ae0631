"""The wall time of the hook's process, alternating with a bare start of Python."""

from __future__ import annotations

import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from statistics import median

import numpy as np

import memoradb
from bench.assistants.sessions import teams
from bench.memory.run import sentences
from bench.parts import SOURCE, compile_source
from bench.report import Row
from memoradb.sharing.holder import holder_of
from memoradb.sharing.leaving import dismiss

from .knocking import delivered

SCRIPT = "from memoradb.__main__ import main; main()"
NUMPY = "Python with NumPy"
STARTS = {
    "hook": ["-c", SCRIPT],
    "hook, script of an older pip, which imports re": ["-c", f"import re; {SCRIPT}"],
    "hook, python -m": ["-m", "memoradb"],
    "bare Python": ["-c", "pass"],
}
TOOL_CALLS = {
    "command": {"hook_event_name": "PreToolUse", "tool_name": "Bash", "tool_input": {"command": "npm install lodash"}},
    "failed command": {"hook_event_name": "PostToolUseFailure", "error": "--- FAIL: TestRewind (0.1s)"},
}

STORES = {"sessions-words": "without a model", "sessions-english": "English model"}
"""The directory of each store of sessions, and its name in the rows."""
REMINDED = "CALL memory.remind($p, {current_project: [$in]}) YIELD text RETURN text <> ''"
PROMPTS = """
MATCH (m:Memory {project: $project, speaker: 'user'}) WHERE 40 <= size(m.content) <= 400 RETURN m.content ORDER BY m.id
"""


def start_ms(arguments: list[str], given: bytes = b"") -> tuple[float, bytes]:
    """Run Python, and return its wall time and what it printed. Like the commands, it gets one BLAS thread."""
    environment, started = os.environ | {"OPENBLAS_NUM_THREADS": "1"}, time.perf_counter()
    ran = subprocess.run([sys.executable, *arguments], input=given, capture_output=True, check=True, env=environment)
    return 1e3 * (time.perf_counter() - started), ran.stdout


def rows(memories: int = 10_000, prompts: int = 300) -> Iterator[Row]:
    """Time the first prompts and tool calls of briefed sessions, which each get a reminder from this process."""
    compile_source(SOURCE)
    chance, times = random.Random(7), {name: [] for name in (*STARTS, *TOOL_CALLS)}
    texts = sentences(chance, memories, 30)
    with tempfile.TemporaryDirectory() as folder, memoradb.open(folder) as database:
        database.memory.store_all([{"content": text, "session": str(n // 50)} for n, text in enumerate(texts)])
        database.memory.store_all([{"content": "Use pnpm, never npm"}, {"content": "TestRewind needs an author"}])
        for text in chance.sample(texts, 1 + prompts):
            prompt = f"Can you tell me about {' '.join(chance.sample(text.split(), 8))}?"
            for name in times:
                start = STARTS.get(name, STARTS["hook"])
                fields = TOOL_CALLS.get(name, {"hook_event_name": "UserPromptSubmit", "prompt": prompt})
                session = f"{name} {len(times[name])}"  # a session gets each memory once
                _brief(folder, session)
                event = json.dumps({"session_id": session, **fields})
                took_ms, printed = start_ms([*start, "memory", "hook", "--data", folder], event.encode())
                times[name].append(took_ms)
                assert printed or name == "bare Python" or len(times[name]) == 1
    bare = times.pop("bare Python")
    for name, took in times.items():
        for rank in (50, 99):
            ours, reference = np.percentile([took[1:], bare[1:]], rank, axis=1).tolist()  # the first warms up
            yield Row(f"{name}, p{rank}, {memories:,} memories", ours, reference, "bare Python", "ms")


def _brief(store: str, session: str) -> None:
    """Start a session, without the cost of a hook's process."""
    event = {"hook_event_name": "SessionStart", "source": "startup", "session_id": session}
    reply = delivered(store, json.dumps(event).encode())
    assert reply, "the holder did not answer"


def first_rows(entire_clone: str | None, kept: str | None = None, starts: int = 20) -> Iterator[Row]:
    """Time a session's first prompt on stores that nobody holds. ``kept`` has the ``STORES``, or gets them."""
    compile_source(SOURCE)
    with tempfile.TemporaryDirectory() as temporary:
        stores = Path(kept or temporary)
        if entire_clone:
            _build_stores(entire_clone, stores, Path(temporary))
        found = {name: stores / folder for folder, name in STORES.items() if (stores / folder).is_dir()}
        copies = {name: str(shutil.copytree(store, Path(temporary, name))) for name, store in found.items()}
        if copies:  # not the originals, because hooks record their questions
            project, prompts = _reminded_prompts(next(iter(copies.values())), starts)
            for name, store in copies.items():
                yield from _first_hooks(f"sessions, {name}", store, project, prompts)
        if not found:
            texts, store = sentences(random.Random(7), 10_000, 30), str(Path(temporary, "store"))
            with memoradb.open(store) as database:
                database.memory.store_all([{"content": text} for text in texts])
            yield from _first_hooks("10,000 memories", store, temporary, texts[:starts])


def _reminded_prompts(store: str, count: int) -> tuple[str, list[str]]:
    """Return the main project, and prompts that an open store has a reminder for. Others rightly get nothing."""
    with memoradb.open(store) as database:
        project = max(database.memory.projects(), key=lambda project: project.memories).name
        prompts = [text for (text,) in database.execute(PROMPTS, {"project": project}).rows]
        random.Random(7).shuffle(prompts)
        reminded = (text for text in prompts if database.execute(REMINDED, {"p": text, "in": project}).value())
        return project, list(islice(reminded, count))


def _build_stores(entire_clone: str, stores: Path, temporary: Path) -> None:
    """Import the first team's sessions, and embed a copy. Stores that exist are left as they are."""
    words, english = (stores / folder for folder in STORES)
    if not words.exists():
        ((_, transcripts),) = teams(entire_clone, None, temporary)
        start_ms(["-c", SCRIPT, "memory", "import", str(transcripts[0].parents[1]), "--data", str(words)])
    if not english.exists():
        shutil.copytree(words, english)
        start_ms(["-c", SCRIPT, "memory", "reembed", "english", "--data", str(english)])


def _first_hooks(name: str, store: str, folder: str, prompts: list[str]) -> Iterator[Row]:
    ours, reference, given = list[float](), list[float](), 0
    for number, prompt in enumerate(prompts):
        event = {"hook_event_name": "UserPromptSubmit", "session_id": f"first {number}", "cwd": folder}
        reference.append(start_ms(["-c", "import numpy"])[0])
        took_ms, printed = start_ms(
            ["-c", SCRIPT, "memory", "hook", "--data", store], json.dumps(event | {"prompt": prompt}).encode()
        )
        ours.append(took_ms)
        given += bool(printed)
        time.sleep(0 if printed else 2)  # a late holder may not even have the lock yet
        while holder_of(store):
            dismiss(store)
        time.sleep(0.3)  # its process ends after it has let go of the store
    yield Row(f"first hook, {name}, median", median(ours), median(reference), NUMPY, "ms")
    yield Row(f"first hook, {name}, slowest", max(ours), median(reference), NUMPY, "ms")
    yield Row(f"first hook, {name}, gave the reminder", given, len(prompts), "all starts", "starts")
