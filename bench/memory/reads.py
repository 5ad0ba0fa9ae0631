"""The table ``reads`` of ``bench against``: what an assistant's session asks of a large store and of a small one.

The stores have LoCoMo's messages, and the coding sessions of ``bench years``. No run repeats a question.
"""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import count, cycle, islice
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.datasets import clone
from bench.years import stores as years

from .data import Conversation, locomo
from .sessions import Place, begin

SIZES: Final = 30_000, 1_000
_HERE: Final = Place(years.PROJECTS[0])
_FIRST_RECALL: Final = """\
import sys
sys.path.insert(0, sys.argv[1])
import memoradb
with memoradb.open(sys.argv[2]) as db:
    db.memory.recall(sys.argv[3])"""


def _in_transaction(isolation: Any, db: memoradb.Database, text: str) -> object:
    with db.transaction(isolation=isolation) as transaction:
        return transaction.memory.recall(text)


READS: Final[dict[str, Callable[[memoradb.Database, str], object]]] = {
    "recall": lambda db, text: db.memory.recall(text),
    "context": lambda db, text: db.memory.context(text),
    "briefing": lambda db, _: db.memory.briefing(**_HERE.setting),
}
OTHERS: Final[dict[str, Callable[[memoradb.Database, str], object]]] = {
    "store": lambda db, text: db.memory.store(f"I like {text}"),
    "recall in a serializable transaction": partial(_in_transaction, "serializable"),
    "recall under snapshot isolation": partial(_in_transaction, "snapshot"),
}


def messages_of(conversations: Sequence[Conversation]) -> Iterator[dict[str, Any]]:
    """Yield messages without end. Each pass has its own sessions, and texts that differ by trailing dots."""
    for repetition in count():
        for number, conversation in enumerate(conversations):
            for message in conversation.messages:
                text, session = message.text + "." * repetition, f"{repetition}-{number}-{message.session}"
                yield {"content": text, "speaker": message.speaker, "session": session, "at": message.at}


def _fill(size: int, folder: Path) -> None:
    chats = min(size // 2, 3_000)
    years.fill(folder, (size - chats) // (2 * years.TURNS_A_SESSION), years.turns(clone("beam")))
    with memoradb.open(folder) as db:
        db.memory.store_all(list(islice(messages_of(locomo(clone("locomo"))), chats)))


def _add_turn(db: memoradb.Database, texts: Iterator[str]) -> None:
    turn = [{"role": "user", "content": next(texts)}, {"role": "assistant", "content": next(texts)}]
    db.memory.add(turn, project=_HERE.project)


def _processor_seconds() -> float:
    """Return the processor time of this thread, and of the processes that it has waited for."""
    import resource  # Windows lacks it

    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.thread_time() + children.ru_utime + children.ru_stime


def workload(stores: Stores, scale: float, **_: object) -> Workload:
    """Return the statements, for ``bench against``."""
    questions = [question.text for conversation in locomo(clone("locomo")) for question in conversation.questions]

    def texts() -> Iterator[str]:
        prompts = (turn.prompt.partition(" ")[2] for turn in islice(years.turns(clone("beam")), 0, None, 7))
        for pair in zip(cycle(questions), prompts):
            yield from pair

    @contextmanager
    def reading(size: int, read: Callable[..., object], asked: Iterator[str], writes: bool) -> Generator[Run]:
        db, text = stores.opened(f"reads-{size}", partial(_fill, size)), next(asked)
        if writes:
            _add_turn(db, asked)
        yield lambda: [read(db, text)]

    @contextmanager
    def reminding(size: int, asked: Iterator[str], writes: bool) -> Generator[Run]:
        db = stores.opened(f"reads-{size}", partial(_fill, size))
        text = next(asked)
        session = begin(db, _HERE)
        if writes:  # after the briefing, which would otherwise pay for the write
            _add_turn(db, asked)
        yield lambda: [session.remind(text)]

    @contextmanager
    def starting(size: int, asked: Iterator[str]) -> Generator[Run]:
        folder = stores.original(f"reads-{size}-closed", partial(_fill, size))
        command = [sys.executable, "-c", _FIRST_RECALL, Path(memoradb.__file__).parents[1], folder, next(asked)]
        yield lambda: [subprocess.run(command, check=True)]

    statements: dict[str, Any] = {}
    for size in round(SIZES[0] * scale), SIZES[1]:
        for name, read in (READS | OTHERS).items():
            statements[f"{size} messages, {name}"] = partial(reading, size, read, texts(), False)
        for name, read in READS.items():
            statements[f"{size} messages, {name} after a write"] = partial(reading, size, read, texts(), True)
        statements[f"{size} messages, reminder"] = partial(reminding, size, texts(), False)
        statements[f"{size} messages, reminder after a write"] = partial(reminding, size, texts(), True)
    statements["a first recall in a new process"] = partial(starting, round(SIZES[0] * scale), texts())
    return Workload(
        statements, float("inf"), sample_runs_max=4, samples_a_round=3, compares_rows=False, clock=_processor_seconds
    )
