"""Time and memory of importing a generated ChatGPT export. Linux only.

    python -m bench assistants importing [--conversations 10000]

The store's own memory is measured twice: in the importing process when the import is done, and in a new process that
has read every text and recalled once. A reopened store is smaller, because it maps its files.
"""

from __future__ import annotations

import argparse
import json
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from itertools import accumulate
from pathlib import Path
from typing import Any
from uuid import UUID

from bench.parts import ROOT
from bench.report import Row, publish

CONVERSATIONS, MESSAGES, WORDS = 10_000, 20, 60
TARGET_SECONDS, TARGET_MB = 150, 150

IMPORT = """
import atexit
from memoradb.cli import memory_import
from memoradb.__main__ import main
from bench.parts import resident_bytes
memory_import.say = lambda text, *_, **__: print(text, "Open:", resident_bytes() // 1024)
atexit.register(lambda: print(open("/proc/self/status").read()))
main()"""
HOLD = """
import sys, memoradb
with memoradb.open(sys.argv[1]) as db:
    ((text,),) = db.execute("MATCH (m:Memory) RETURN max(m.content)").rows
    assert db.memory.recall(text[:50])
    print(open("/proc/self/status").read())"""


def generate(count: int) -> Iterator[dict[str, Any]]:
    """Yield conversations whose words follow Zipf's law."""
    chance = random.Random(1)
    vocabulary = ["".join(chance.choices("etaoinshrdlucmfwyp", k=chance.randint(2, 9))) for _ in range(50_000)]
    weights = list(accumulate(1 / rank for rank in range(1, len(vocabulary) + 1)))
    for number in range(count):
        ids = [str(UUID(int=chance.getrandbits(128))) for _ in range(MESSAGES + 1)]
        mapping = {ids[0]: {"id": ids[0], "message": None, "parent": None, "children": ids[1:2]}}
        for turn, id in enumerate(ids[1:]):
            text = " ".join(chance.choices(vocabulary, cum_weights=weights, k=WORDS)).capitalize() + "?."[turn % 2]
            message = {
                "id": id,
                "author": {"role": ("user", "assistant")[turn % 2], "name": None, "metadata": {}},
                "create_time": 1.7e9 + 3600 * number + turn + chance.random(),
                "content": {"content_type": "text", "parts": [text]},
                "status": "finished_successfully",
                "metadata": {"model_slug": "gpt-4o"},
                "recipient": "all",
            }
            mapping[id] = {"id": id, "message": message, "parent": ids[turn], "children": ids[turn + 2 : turn + 3]}
        yield {"id": ids[0], "title": f"Conversation {number}", "mapping": mapping, "current_node": ids[-1]}


def run(program: str, *arguments: str | Path) -> tuple[float, str]:
    """Run a Python program, and return its wall time in seconds and its output."""
    started = time.perf_counter()
    output = subprocess.check_output([sys.executable, "-c", program, *arguments], text=True, cwd=ROOT)
    return time.perf_counter() - started, output


def megabytes(status: str, field: str) -> float:
    """Read a size from a process's status."""
    return int(status.partition(f"{field}:")[2].split()[0]) * 1024 / 1e6


def rows(conversations: int = CONVERSATIONS) -> Iterator[Row]:
    """Import the export twice with the command."""
    with tempfile.TemporaryDirectory() as folder:
        export, store = Path(folder, "conversations.json"), Path(folder, "store")
        with export.open("w", encoding="utf-8") as file:
            file.writelines(("," if n else "[") + json.dumps(one) for n, one in enumerate(generate(conversations)))
            file.write("]")
        seconds, first = run(IMPORT, "memory", "import", export, "--data", store)
        seconds_again, second = run(IMPORT, "memory", "import", export, "--data", store)
        peak, held = megabytes(first, "VmHWM"), megabytes(run(HOLD, store)[1], "VmRSS")
    assert f" {conversations * MESSAGES:,} added" in first and " 0 added" in second
    yield Row(f"import {conversations:,} ChatGPT conversations", seconds, TARGET_SECONDS, "target", "s")
    yield Row("import them again", seconds_again, seconds, "the first import", "s")
    yield Row("import: peak memory", peak, held, "the reopened store's", "MB")
    for state, own in (("still open", megabytes(first, "Open")), ("reopened", held)):
        yield Row(f"import: peak memory above the store's, {state}", peak - own, TARGET_MB, "target", "MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--conversations", type=int, default=CONVERSATIONS)
    publish("import", "Importing a ChatGPT export", list(rows(parser.parse_args().conversations)), write=False)
