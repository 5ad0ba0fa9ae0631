"""Print what ``memoradb memory import --dry-run`` has found."""

from __future__ import annotations

from datetime import datetime
from typing import Final

from memoradb.exchange.previewing import Summary

from .memory_output import say

_NAMES_MAX: Final = 8


def show_preview(summary: Summary) -> None:
    """Print the days, the speakers and the samples."""
    if summary.first and summary.last:
        say(f"From {_day(summary.first)} to {_day(summary.last)}")
    if summary.undated:
        say(f"Without a time, and so dated at the import: {summary.undated:,}")
    for heading, counts in (("Speakers", summary.speakers), ("Spaces", summary.spaces)):
        names = [f"{name} ({count:,})" for name, count in counts.most_common(_NAMES_MAX)]
        if len(counts) > _NAMES_MAX:
            names.append(f"and {len(counts) - _NAMES_MAX:,} more")
        if names:
            say(f"{heading}: {', '.join(names)}")
    if summary.samples:
        say("Samples:", bold=True)
    for sample in summary.samples:
        time = sample.at and f"{_day(sample.at)} {sample.at:%H:%M}"
        say(", ".join(filter(None, (sample.place, time, sample.speaker))), "  ")
        say(sample.content, "    ")


def _day(time: datetime) -> str:
    """Name the month, so that a wrong order of day and month shows."""
    return f"{time.day} {time:%B %Y}"
