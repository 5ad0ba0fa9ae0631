"""Times systems, or versions of MemoraDB, in turn. Each has its own process, and stores that it wrote itself."""

from __future__ import annotations

import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import batched
from os import environ
from pathlib import Path
from typing import Final

from bench.operations import stores as exports
from bench.parts import SOURCE, alone, answering
from bench.report import alternate

from . import worker
from .texts import Texts
from .workload import STORES, Step, steps

QUIET: Final = "quiet"
WRITTEN: Final = "after a write"
STATES: Final = (QUIET, WRITTEN)
BLOCK: Final = 10
"""The questions after which the next system takes its turn."""
QUESTIONS: Final = {"recall": 40, "restricted recall": 40, "context": 20, "reminder": 20}
"""By read, the number of questions in each state and round."""
_FIRST_ANSWER: Final = """\
import sys, time
import memoradb
with memoradb.open(sys.argv[1]) as db:
    db.memory.recall(sys.argv[2])
    print(1e3 * time.process_time())"""

type Ask = Callable[[str, Sequence[Step]], tuple[list[float], list[float], float]]
"""Sends a read and its steps to ``worker.answer_steps``."""


@dataclass(frozen=True)
class Contender:
    """A system, or one version of MemoraDB."""

    name: str
    system: str = "MemoraDB"
    source: Path = SOURCE

    @property
    def environment(self) -> dict[str, str]:
        return {"PYTHONPATH": str(self.source)}


CHECKOUT: Final = Contender("checkout")
FTS5: Final = Contender("FTS5", "FTS5")


@dataclass
class Samples:
    """The times of one contender in one state, in milliseconds, with a list for each round."""

    reads: list[list[float]] = field(default_factory=list)
    writes: list[list[float]] = field(default_factory=list)
    steps: list[list[float]] = field(default_factory=list)
    """For each block, the mean of a write, a read and the background work that they cause."""


def median(rounds: Sequence[Sequence[float]]) -> float:
    """Return the median of the rounds' medians."""
    return statistics.median(map(statistics.median, rounds))


def percentile_95(rounds: Sequence[Sequence[float]]) -> float:
    return statistics.quantiles([time for times in rounds for time in times], n=20, method="inclusive")[-1]


def _take_turns(askers: dict[Contender, Ask], read: str, asked: list[Step], found: dict[Contender, Samples]) -> None:
    """Add a round to ``found``."""
    for samples in found.values():
        samples.reads.append([])
        samples.writes.append([])
        samples.steps.append([])
    order = list(askers)
    for block in batched(asked, BLOCK, strict=True):
        order = order[1:] + order[:1]
        for contender in order:
            reads, writes, total = askers[contender](read, block)
            found[contender].reads[-1] += reads
            found[contender].writes[-1] += writes
            found[contender].steps[-1].append(total / BLOCK)


@dataclass(frozen=True)
class Timing:
    """The measurements at one size."""

    folder: Path
    """Keeps the filled stores. Only copies of them are opened."""
    size: int
    rounds: int

    def original(self, contender: Contender, store: str) -> Path:
        """Return the folder of a store, which the contender fills on first use."""
        original = self.folder / contender.name / f"{store}-{self.size}"
        if not original.exists():
            with self._scratch() as scratch:
                filled = scratch / "store"
                filled.mkdir()
                arguments = contender.system, str(filled), store, self.size
                alone(worker.__name__, "fill_store", *arguments, env=contender.environment)
                original.parent.mkdir(exist_ok=True)
                filled.rename(original)
        return original

    def index_bytes(self, contender: Contender, store: str) -> float:
        """Return the size on disk of the memory's index, for each memory."""
        files = self.original(contender, store).glob("nodes/index-stored*")
        return sum(file.stat().st_size for file in files) / STORES[store].memories(self.size)

    def reads(self, contenders: Sequence[Contender], store: str, read: str) -> dict[str, dict[Contender, Samples]]:
        """Return the times by state. Each round opens the stores in new processes, and times every question."""
        found = {state: {contender: Samples() for contender in contenders} for state in STATES}
        for contender in contenders:
            self.original(contender, store)  # now, so that no process idles with an open store meanwhile
        for number in range(self.rounds):
            with ExitStack() as stack:
                askers = {contender: stack.enter_context(self._opened(contender, store)) for contender in contenders}
                for state in STATES:
                    asked = steps(store, self.size, f"{state} {number}", QUESTIONS[read], writes=state == WRITTEN)
                    _take_turns(askers, read, asked, found[state])
        return found

    def first_answer(self, versions: Sequence[Contender], store: str) -> dict[str, float]:
        """Time a new process until its first recall has returned."""
        asked = steps(store, self.size, "first", self.rounds, writes=False)
        waiting = {version: iter(asked) for version in versions}

        def measure(version: Contender) -> float:
            with self._copy(version, store) as copy:
                command = [sys.executable, "-c", _FIRST_ANSWER, copy, next(waiting[version]).question]
                return float(subprocess.check_output(command, env=environ | version.environment))

        return alternate({version.name: partial(measure, version) for version in versions}, self.rounds)

    def imports(self, versions: Sequence[Contender], what: str) -> dict[str, float]:
        """Time the import of ``facts``, ``notes`` or ``chats`` into a new store."""
        with self._scratch() as scratch:
            path = self._write_input(scratch, what)

            def measure(version: Contender) -> float:
                with self._scratch() as target:
                    arguments = str(target / "store"), path, self.size
                    return alone(worker.__name__, "time_import", *arguments, env=version.environment)

            return alternate({version.name: partial(measure, version) for version in versions}, self.rounds)

    def _write_input(self, folder: Path, what: str) -> str | None:
        if what == "facts":
            return None
        if what == "chats":
            return str(exports.write_export(folder / "conversations.json", max(20, self.size // 5), exports.Texts(0)))
        texts = Texts(0)
        for number in range(max(1, self.size // 100)):
            (folder / f"note-{number}.md").write_text(f"# {texts.fact()}\n\n{texts.document()}\n", "utf-8")
        return str(folder)

    @contextmanager
    def _scratch(self) -> Generator[Path]:
        self.folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.folder) as scratch:
            yield Path(scratch)

    @contextmanager
    def _copy(self, contender: Contender, store: str) -> Generator[Path]:
        with self._scratch() as scratch:
            yield shutil.copytree(self.original(contender, store), scratch / "store")

    @contextmanager
    def _opened(self, contender: Contender, store: str) -> Generator[Ask]:
        with self._copy(contender, store) as copy:
            part = worker.__name__, "answer_steps", contender.system, str(copy), store
            with answering(contender.source, *part) as ask:
                ask("recall", [])  # waits until the store is open
                yield ask
