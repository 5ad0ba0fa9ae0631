"""Show how a path would be imported, without a store: counts, speakers, days and samples."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from msgspec import Struct, field

from memoradb.memory.model.masking import mask_inputs
from memoradb.memory.transfer.declarations import Document

from . import json_lines
from .capturing import with_following, worth_keeping
from .files import File
from .formats.documents import Reading
from .recognising import OFF_RECORD, PathReader
from .transcripts import Turn

SAMPLES_MAX: Final = 8
SAMPLE_CHARACTERS: Final = 200


class Sample(Struct):
    """The start of a memory, as it would be stored."""

    place: str
    at: datetime | None
    speaker: str | None
    content: str


class Summary(Struct):
    """What was read. Only a store can tell how much of it is new."""

    memories: int = 0
    undated: int = 0
    first: datetime | None = None
    last: datetime | None = None
    speakers: Counter[str] = field(default_factory=Counter[str])
    spaces: Counter[str] = field(default_factory=Counter[str])
    samples: list[Sample] = []
    """Spread evenly over the input."""


class Preview:
    """A sink that keeps only a ``summary``."""

    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        self._stride = 1
        self.summary = Summary()

    def run(self, path: Path, progress: Callable[[str, float], None]) -> None:
        """Read everything at a path."""
        with ExitStack() as stack:
            PathReader(path, stack, self._reading, self, progress).run()
        self._reading.report.memories["found"] = self.summary.memories

    def add_document(self, document: Document, place: str, left_out: list[Any]) -> None:
        """Count the items of a document."""
        self._reading.report.skipped.add(OFF_RECORD, count=len(left_out))
        for item in document["items"]:
            self._count(item, place)

    def add_session(self, name: str, turns: Iterator[Turn], file: File) -> None:
        """Count the messages of an assistant's session."""
        read = list(turns)
        is_kept_out = any(turn.ends_capture for turn in read)
        for turn, following in with_following(read):
            if is_kept_out or turn.is_off_record:
                self._reading.report.skipped.add(OFF_RECORD, count=len(turn.messages))
                continue
            for position in sorted(worth_keeping(turn, following)):
                message = turn.messages[position]
                self._count({"content": message.text, "at": message.at, "role": message.speaker}, str(file.name))

    def restore(self, line: dict[str, Any]) -> None:
        """Count a line of MemoraDB's own export, if it is a memory."""
        if line["memoradb"] == "node" and "content" in (values := json_lines.read_node(line)["properties"]):
            self._count(values, self._reading.place)

    def end_note(self, file: File) -> None:
        """Do nothing, as there is no store."""

    def _count(self, item: Any, place: str) -> None:
        summary = self.summary
        speaker = item.get("speaker") or item.get("role")
        if speaker:
            summary.speakers[str(speaker)] += 1
        if space := item.get("space"):
            summary.spaces[str(space)] += 1
        if isinstance(at := item.get("at"), str):  # a note states its date without a zone
            with suppress(ValueError):
                at = datetime.fromisoformat(at)
        if isinstance(at, datetime):
            summary.first = min(summary.first or at, at, key=_as_written)
            summary.last = max(summary.last or at, at, key=_as_written)
        else:
            at = None
            summary.undated += 1
        if summary.memories % self._stride == 0:
            summary.samples.append(Sample(place, at, speaker, self._shown(str(item["content"]))))
            if len(summary.samples) > SAMPLES_MAX:
                del summary.samples[1::2]
                self._stride *= 2
        summary.memories += 1

    def _shown(self, content: str) -> str:
        inputs = {"content": content}
        if not self._reading.keep_secrets:
            mask_inputs(inputs)
        content = inputs["content"]
        return content if len(content) <= SAMPLE_CHARACTERS else f"{content[:SAMPLE_CHARACTERS]}..."


def _as_written(time: datetime) -> datetime:
    """Make times with and without a zone comparable."""
    return time.replace(tzinfo=None)
