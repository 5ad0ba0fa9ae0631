"""Assistants, commands and programs that start and end around each other on one store."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path
from random import Random

import memoradb
from tests import campaigns
from tests.cli.assistant import GREETING, Assistant

AT_ONCE = 4
CALLS = 4
"""Tool calls of each assistant, half of which write."""

COMMAND = ("-m", "memoradb", "memory", "recall", "tea", "--data")
PROGRAM = ("-c", "import memoradb, sys; db = memoradb.open(sys.argv[1]); db.memory.recall('tea')")
"""It ends without closing the store."""


def visit(store: Path, seed: int) -> list[str]:
    """Run one assistant, perhaps after another process, and return the texts that it has stored."""
    random = Random(seed)
    if other := random.choice([None, None, COMMAND, PROGRAM]):
        environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
        subprocess.run([sys.executable, *other, str(store)], env=environment, check=True, capture_output=True)
    texts = [f"Assistant {seed} likes tea number {number}." for number in range(CALLS // 2)]
    with closing(Assistant(store, "--tools", "core")) as assistant:
        asked = [assistant.say("initialize", **GREETING)]
        for text in texts:
            time.sleep(random.choice([0, 0, random.random()]))
            asked.append(assistant.say("tools/call", name="store_memory", arguments={"content": text}))
            asked.append(assistant.say("tools/call", name="recall_memories", arguments={"question": "tea"}))
        if ends_early := random.random() < 0.5:
            assistant.end_input()
        for id in asked:
            answer = assistant.hear(id)
            assert not answer.get("isError"), answer
            assert "reinforced" not in str(answer), "a write ran twice"
        if not ends_early:
            random.choice([assistant.end_input, assistant.process.terminate, assistant.process.kill])()
        assistant.process.wait()
    return texts


@campaigns.seeds(quick=0, long=8, soak=200 // CALLS)
def test_no_call_fails_and_no_write_is_lost_or_doubled(tmp_path: Path, seeds: range) -> None:
    memoradb.open(store := tmp_path / "store").close()
    with ThreadPoolExecutor(AT_ONCE) as pool:
        texts = [text for stored in pool.map(partial(visit, store), seeds) for text in stored]
    with memoradb.open(store) as database:
        assert sorted(database.execute("MATCH (m:Memory) RETURN m.content AS text").column("text")) == sorted(texts)
