"""Summarise how a dry run has read its input: speakers, days and samples."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any, Final

from msgspec import Struct, field

from memoradb.core.temporal import calendar
from memoradb.memory.model.masking import mask_inputs

SAMPLES_MAX: Final = 8
SAMPLE_CHARACTERS: Final = 200


class Sample(Struct):
    """The start of a memory, as it would be stored."""

    place: str
    at: datetime | None
    speaker: str | None
    content: str


class Summary(Struct):
    """The items that were read, whether they are new, known or repeated."""

    items: int = 0
    undated: int = 0
    first: datetime | None = None
    last: datetime | None = None
    speakers: Counter[str] = field(default_factory=Counter[str])
    spaces: Counter[str] = field(default_factory=Counter[str])
    samples: list[Sample] = []
    """Spread evenly over the input."""
    zone: str | None = None
    """The store's zone, in which the times are given."""

    def add(self, item: Mapping[str, Any], place: str, *, keep_secrets: bool) -> None:
        """Count an item, and keep it if it is due as a sample."""
        speaker = item.get("speaker") or item.get("role")
        if speaker:
            self.speakers[str(speaker)] += 1
        if space := item.get("space"):
            self.spaces[str(space)] += 1
        if isinstance(at := item.get("at"), str):  # a note states its date without a zone
            with suppress(ValueError):
                at = datetime.fromisoformat(at)
        if isinstance(at, datetime):
            if at.tzinfo and self.zone:
                at = at.astimezone(calendar.zone(self.zone))
            self.first = min(self.first or at, at, key=_as_written)
            self.last = max(self.last or at, at, key=_as_written)
        else:
            at = None
            self.undated += 1
        stride = 1 << (self.items // SAMPLES_MAX).bit_length()  # it doubles whenever the samples are halved
        if self.items % stride == 0:
            self.samples.append(Sample(place, at, speaker, _shown(str(item["content"]), keep_secrets)))
            if len(self.samples) > SAMPLES_MAX:
                del self.samples[1::2]
        self.items += 1


def _shown(content: str, keep_secrets: bool) -> str:
    inputs = {"content": content}
    if not keep_secrets:
        mask_inputs(inputs)
    content = inputs["content"]
    return content if len(content) <= SAMPLE_CHARACTERS else f"{content[:SAMPLE_CHARACTERS]}..."


def _as_written(time: datetime) -> datetime:
    """Make times with and without a zone comparable."""
    return time.replace(tzinfo=None)
